# SPDX-License-Identifier: GPL-2.0-only
# shellcheck shell=bash
#
# Starts and stops the launcher of one test, whose directory is KBROKER_SERVE_DATA. Another process
# may stop it than the one that has started it, so these files beside that directory have its state:
#
#   .pid       the running launcher
#   .running   locked until it has ended
#   .errors    what all its starts have printed on standard error
#   .faults    its exit statuses other than 0, and the complaints of its kernels

# launcher_start OPTION...: returns when it is ready
launcher_start()
{
	local data=$KBROKER_SERVE_DATA

	read -r _ < <(
		exec </dev/null 2>>"$data.errors" 9>"$data.running"
		flock 9
		kbroker-serve --json "$@" 9>&- &
		echo $! >"$data.pid"
		wait $! || echo "exit status $?" >>"$data.faults"
		rm "$data.pid"
		grep -E -A 20 "$KB_COMPLAINTS" "$data/kernel.log" >>"$data.faults"
	) && return
	cat "$data.errors" >&2
	return 1
}

launcher_stop()
{
	local data=$KBROKER_SERVE_DATA

	[ ! -e "$data.pid" ] || kill "$(<"$data.pid")"
	flock --timeout 120 "$data.running" true && return
	echo "it does not stop" >>"$data.faults"
	kill -KILL "$(<"$data.pid")"
	flock "$data.running" true
}
