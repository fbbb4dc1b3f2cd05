# SPDX-License-Identifier: GPL-2.0-only
# shellcheck shell=bash
# The browser and the machine of tests/system/web/run and tests/system/web/picture. Sourced.

# find_browser: set $chromium, or fail if Chromium or Playwright is missing
find_browser()
{
	export KBROKER_PLAYWRIGHT=$KB_CACHE/npm/playwright/package
	chromium=$(command -v chromium || command -v chromium-browser || command -v google-chrome) || return
	[ -x "$chromium" ] && [ -d "$KBROKER_PLAYWRIGHT" ]
}

# start_machine [ADDRESS:]PORT RUNNER WORD...: run a machine whose command gets the directory $out, and wait
# until it writes "ready" there. $port then leads to its PORT. The file "end" stops it when this shell exits.
start_machine()
{
	rm -rf "${out:?}"
	mkdir -p "$out"
	port=$(python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])')
	"$2" --forward "$port:$1" --share "$out" --timeout 1200 "${@:3}" "$out" >"$out/guest.log" 2>&1 &
	machine=$!
	trap 'touch "$out/end"; wait $machine' EXIT

	while [ ! -e "$out/ready" ] && kill -0 $machine 2>/dev/null; do
		sleep 0.1
	done
	[ -e "$out/ready" ]
}
