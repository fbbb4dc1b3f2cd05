# SPDX-License-Identifier: GPL-2.0-only
# shellcheck shell=bash
#
# Sourced by the selftests: TAP, and the usual steps with a broker. A test is an executable
# NAME.sh in a folder here (or NAME.py, which does not use this file). It runs as root in a machine
# with the module loaded, an ext4 disk on /var/lib/kbroker and the tools on PATH. What it has
# started and created through this file is removed at its end.
#
#	. "$(dirname "$0")/../lib.sh"
#	broker_start
#	topic_create t --partitions 3
#	check "a line is a record" test "$(...)" = x
#	done_testing
#
# Use wait_for() to wait for something, never a sleep of fixed length.
# shellcheck source=tests/lib/tap.sh
. "${BASH_SOURCE[0]%/*}/../lib/tap.sh"

T_DIR=/var/lib/kbroker/test
T_TMP=$(mktemp -d /run/selftest.XXXXXX)
t_cleanup=()

# check NAME COMMAND...: a result by the command's status; its output if it fails
check()
{
	local name=$1 status=0

	shift
	"$@" >"$T_TMP/out" 2>&1 || status=$?
	if [ $status = 0 ]; then
		ok "$name"
	else
		not_ok "$name"
		diag "exit status $status: $*"
		head -n 20 "$T_TMP/out" | sed 's/^/#   /'
	fi
	return 0
}

# check_fails NAME REGEX COMMAND...: it must fail, and say something that matches
check_fails()
{
	local name=$1 regex=$2 status=0

	shift 2
	"$@" >"$T_TMP/out" 2>&1 || status=$?
	if [ $status = 0 ]; then
		not_ok "$name"
		diag "succeeded: $*"
	elif ! grep -qE -e "$regex" "$T_TMP/out"; then
		not_ok "$name"
		diag "exit status $status, but it did not say $regex:"
		head -n 20 "$T_TMP/out" | sed 's/^/#   /'
	else
		ok "$name"
	fi
	return 0
}

# check_equal NAME GOT WANTED
check_equal()
{
	if [ "$2" = "$3" ]; then
		ok "$1"
	else
		not_ok "$1"
		diag "wanted:"
		printf '%s\n' "$3" | head -n 20 | sed 's/^/#   /'
		diag "got:"
		printf '%s\n' "$2" | head -n 20 | sed 's/^/#   /'
	fi
	return 0
}

# status WANTED NAME COMMAND...: it must exit with that
status()
{
	local wanted=$1 name=$2 got=0

	shift 2
	"$@" >"$T_TMP/out" 2>&1 || got=$?
	[ $got = "$wanted" ] || diag "$(head -n 5 "$T_TMP/out")"
	check_equal "$name: exit $wanted" $got "$wanted"
}

# json_begin: for json(); one interpreter for all of a test, since a start takes
# half a second in an emulated machine
json_begin()
{
	coproc JSON { exec python3 -u -c '
import json, sys
for expression in sys.stdin:
    try:
        with open(sys.argv[1], encoding="utf-8") as text:
            d = json.load(text)
        eval(f"print({expression.strip()})")
    except Exception as error:
        print(repr(error))
' "$T_TMP/json"; }
	exec {t_json_to}>&"${JSON[1]}" {t_json_from}<&"${JSON[0]}"
}

# json EXPRESSION [COMMAND...]: a line of Python over the document d, which the
# command prints or which is the standard input
json()
{
	local expression=$1 answer

	shift
	if [ $# -gt 0 ]; then
		"$@" >"$T_TMP/json" 2>"$T_TMP/err"
	else
		cat >"$T_TMP/json"
	fi
	printf '%s\n' "$expression" >&"$t_json_to"
	IFS= read -r answer <&"$t_json_from"
	printf '%s\n' "$answer"
}

# at_end COMMAND: run at the end, last one first
at_end() { t_cleanup+=("$1"); }

t_end()
{
	local status=$? i

	[ -n "${t_ended:-}" ] && return
	t_ended=1
	for ((i = ${#t_cleanup[@]} - 1; i >= 0; i--)); do
		eval "${t_cleanup[i]}" >/dev/null 2>&1
	done
	# shellcheck disable=SC2046 # pids are words
	kill $(jobs -p) 2>/dev/null
	rm -rf "$T_TMP"
	[ -n "${t_done:-}" ] || bail "the test ran to its end (status $status)"
}
trap t_end EXIT

# small_disk DIR SIZE [OPTION OF MKFS]...: an empty ext4 file system of that size there, in memory, removed at the end
small_disk()
{
	local loop

	# built into the user-mode kernel, where "mount -o loop" does not work
	[ -e /dev/loop0 ] || modprobe loop
	truncate -s "$2" "$1.img"
	mkfs.ext4 -q -F "${@:3}" "$1.img"
	mkdir -p "$1"
	at_end "rm -f $1.img"
	loop=$(losetup --show -f "$1.img") || bail "no loop device"
	at_end "losetup -d $loop"
	mount "$loop" "$1" || bail "cannot mount the disk"
	at_end "umount $1"
}

# deleted_topics: their names, as a list of Python; after json_begin
deleted_topics() { json '[t["topic"] for t in d]' kbroker topic list --deleted --json; }

# fill_topic TOPIC COUNT: so many lines of 64 KiB, or fewer; how many there was room for
fill_topic()
{
	python3 - "$1" "$2" <<'END'
import errno, os, sys
fd = os.open(f"/dev/kbroker/{sys.argv[1]}/0", os.O_WRONLY)
n = 0
try:
    while n < int(sys.argv[2]):
        os.write(fd, b"x" * 65000 + b"\n")
        n += 1
except OSError as error:
    if error.errno != errno.ENOSPC:
        raise
print(n)
END
}

# broker_start [OPTION]...: a broker over an empty directory, stopped at the end
broker_start()
{
	rm -rf "$T_DIR"
	mkdir -p "$T_DIR"
	kbroker broker start --dir "$T_DIR" "$@" >"$T_TMP/start" 2>&1 || {
		sed 's/^/# /' "$T_TMP/start"
		bail "the broker does not start"
	}
	at_end "kbroker broker stop; rm -rf $T_DIR"
}

broker_stop() { kbroker broker stop; }

# topic_create NAME [OPTION]...
topic_create()
{
	kbroker topic create "$@" >"$T_TMP/create" 2>&1 || {
		sed 's/^/# /' "$T_TMP/create"
		bail "cannot create topic $1"
	}
}

# The programs in C beside the tests are here.
PATH=$PATH:${KBROKER_SELFTEST_BIN:-}
