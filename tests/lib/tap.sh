# SPDX-License-Identifier: GPL-2.0-only
# shellcheck shell=bash
#
# The results of a test, printed as TAP, and waits whose timeout is a result. Shell scripts source
# this file, on the host and in a machine. Python has tap.py and waits.py in tests/lib/python.

t_n=0 t_failed=0

ok() { t_n=$((t_n + 1)); printf 'ok %d - %s\n' $t_n "$*"; }
not_ok() { t_n=$((t_n + 1)) t_failed=1; printf 'not ok %d - %s\n' $t_n "$*"; }
skip() { ok "$1 # SKIP $2"; }
diag() { local text=$*; printf '# %s\n' "${text//$'\n'/$'\n'# }"; }

# result STATUS NAME [DETAIL]: a check that has passed if STATUS is 0. A failure shows DETAIL.
result()
{
	if [ "$1" = 0 ]; then
		ok "$2"
	else
		not_ok "$2"
		[ -z "${3:-}" ] || diag "$3"
	fi
}

# subtest NAME COMMAND...: one check for a command that prints TAP itself
subtest()
{
	if (set -o pipefail; "${@:2}" | sed 's/^/    /'); then ok "$1"; else not_ok "$1"; fi
}

done_testing()
{
	t_done=1
	echo "1..$t_n"
	exit $t_failed
}

# bail REASON: fail, and end the test
bail() { not_ok "$*"; done_testing; }

# skip_all REASON: end a test of which nothing can run here
skip_all()
{
	t_done=1
	echo "1..0 # SKIP $*"
	exit 0
}

# comes_true SECONDS COMMAND...: whether the command succeeds in time
comes_true()
{
	local t_begin=$SECONDS

	until "${@:2}" >/dev/null 2>&1; do
		[ $((SECONDS - t_begin)) -lt "$1" ] || return 1
		# The pauses grow, or polling would be most of what the machine does.
		if [ $((SECONDS - t_begin)) -lt 2 ]; then sleep 0.05; else sleep 0.3; fi
	done
}

# wait_for SECONDS COMMAND...: the test fails and ends unless the command succeeds in time
wait_for()
{
	comes_true "$@" && return
	set -- "timed out after $1 s at ${BASH_SOURCE[1]}:${BASH_LINENO[0]}: ${*:2}"
	[ $BASHPID != $$ ] || bail "$1"
	# A subshell cannot count a result, and its output may be somebody's input.
	diag "$1" >&2
	kill $$
	exit 1
}
