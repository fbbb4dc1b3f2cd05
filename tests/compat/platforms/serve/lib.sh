# SPDX-License-Identifier: GPL-2.0-only
# shellcheck shell=bash
#
# What the tests of kbroker-serve's packages share.
set -uo pipefail
# shellcheck source=tools/build/common.sh
. "$(dirname "${BASH_SOURCE[0]}")/../../../../tools/build/common.sh"
. "$KB_TOP/tests/lib/tap.sh"

[ ! -d /opt/python-environment ] || PATH=/opt/python-environment/bin:$PATH
packages=$KB_BUILD/serve-packages
round_trip='echo hello >/dev/kbroker/t/0 && cat /dev/kbroker/t/all.now'

# check NAME COMMAND...: the command succeeds. Its output stays in "output".
check()
{
	output=$("${@:2}" 2>&1)
	result $? "$1" "$output"
}

# check_equal NAME GOT WANTED
check_equal()
{
	if [ "$2" = "$3" ]; then ok "$1"; else result 1 "$1" "wanted: $3"$'\n'"got: $2"; fi
}

# check_has NAME TEXT PART
check_has() { if [[ $2 = *"$3"* ]]; then ok "$1"; else result 1 "$1" "no '$3' in: $2"; fi; }

# prints TEXT COMMAND...
prints() { [ "$("${@:2}")" = "$1" ]; }

# manual WORDS: the first literal block of the manual's page that has them
manual()
{
	awk -v RS= -v words="$1" '/^  / && index($0, words) { print; found = 1; exit }
		END { if (!found) print "false" }' "$KB_TOP/Documentation/serve/packages.rst"
}

produce() { timeout 120 kcat -b 127.0.0.1:9092 -P -t orders -p 0 <<<"$1"; }
records() { timeout 120 kcat -b 127.0.0.1:9092 -C -t orders -p 0 -e -q | xargs; }

# furnish ROOT: with what every host has
furnish()
{
	mkdir -p "$1"/{dev,proc} && touch "$1/dev/null" && mount --bind /dev/null "$1/dev/null" &&
		mount -t proc proc "$1/proc" || bail "cannot mount in $1"
}

# check_sources PACKAGE DIR SOURCE...: The caller sets "kernel_files".
check_sources()
{
	local name listed missing=''

	listed=$(sed '1,/^SOURCE  /d' "$2/SOURCES" | awk '$2 ~ /^[0-9]/ { print $1 }')
	for name in linux glibc raft bash busybox e2fsprogs librdkafka "${@:3}" $listed; do
		grep -qxF "$name" <<<"$listed" && [ -s "$2/licenses/$name" ] || missing+=" $name"
	done
	check_equal "$1: each bundled work has a version and a licence" "$missing" ""
	check "$1: the kernel's patches and configuration are there" cmp \
		<(cat "$2"/kernel/config; find "$2/kernel" -name '*.patch' -print0 | sort -z |
			xargs -0r cat) <(cat "${kernel_files[@]}")
}

# blob FILE PATH: the file of the descriptor at that path of a JSON file, if it matches
blob()
{
	local sum size file

	read -r sum size < <(jq -r "$2"' | "\(.digest[7:]) \(.size)"' "$1")
	file=oci/blobs/sha256/$sum
	[ "$(sha256sum <"$file") $(stat -c %s "$file")" = "$sum  - $size" ] && echo "$file"
}

# only_inside: ends a test that would change a real machine
only_inside()
{
	[ -e /etc/kbroker-throw-away ] || kb_die "only tests/compat/platforms/serve/run runs this"
	cd "$packages" || exit
}
