#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
# clock: real, because the command measures the disk
# timeout: 1800
# allow: WARNING: made up by a test
#
# "kbroker selftest" refuses, fails in the right step, and leaves nothing behind however it ends.
. "$(dirname "$0")/../lib.sh"
. "$(dirname "$0")/selftest_lib.sh"

json_begin
daemon=$(command -v kbrokerd)
broker_start
broker_stop
bin=$T_DIR.bin
mkdir -p "$bin" "$T_TMP"/{memory,disk}
at_end "rm -rf $bin"
# A copy of the command finds the kbrokerd beside it, or none.
cp "$(command -v kbroker)" "$bin"
selftest=(env --default-signal PATH=/usr/bin:/bin "$bin/kbroker" selftest --timeout 5m --dir "$T_DIR")

# said NAME REGEX: the output of the last command has it
said()
{
	grep -qE "$2" "$T_TMP/out" && ok "$1" && return
	not_ok "$1"
	sed 's/^/#   /' "$T_TMP/out"
}
is_clean() { [ "$(traces "$1")" = "$before" ]; }
clean() { check "$1: nothing is left" diff <(echo "$before") <(traces "${2:-$T_DIR}"); }
has_broker() { kbroker broker list --all | grep -q '^selftest-'; }
# begin: start a test in the background, in a process group of its own, and wait for its first broker
begin()
{
	setsid "${selftest[@]}" >"$T_TMP/log" 2>&1 &
	pid=$!
	comes_true 300 has_broker || bail "no broker appears: $(cat "$T_TMP/log")"
}
ends()
{
	wait "$pid"
	check_equal "$1: exit 1" $? 1
	cp "$T_TMP/log" "$T_TMP/out"
}
keeper() { pgrep -P "$pid"; }
# hook N COMMAND: kbrokerd runs that before its Nth start, in the test's namespaces
hook()
{
	: >"$bin/starts"
	cat >"$bin/kbrokerd" <<END
#!/bin/bash
[ "\$1" = --help ] || echo >>$bin/starts
[ "\$(wc -l <$bin/starts)" != $1 ] || { $2; }
exec $daemon "\$@"
END
	chmod +x "$bin/kbrokerd"
}

# ---- refusals ----
before=$(traces "$T_DIR")
status 2 "a timeout that is none" kbroker selftest --timeout soon
check_fails "it needs root" "run this as root" setpriv --reuid 65534 "$bin/kbroker" selftest
check_fails "and the module" "module is not loaded" unshare -m sh -c 'mount -t tmpfs none /sys/module && kbroker selftest'
check_fails "and namespaces" "cannot create a network namespace" setpriv --bounding-set -sys_admin kbroker selftest
check_fails "and a directory" "cannot use directory /nowhere: No such file" kbroker selftest --dir /nowhere
check_fails "which is no file" "Not a directory" kbroker selftest --dir "$bin/kbroker"
clean "refused"

# ---- file systems ----
mkdir "$bin/new"
echo "log.dirs=$bin/new" >"$bin/kbroker.conf"
check_fails "the configured directory stays empty, for the broker's first start" "cannot use directory $bin: Read-only" \
	unshare -m sh -c "mkdir -p /etc/kbroker && mount --bind $bin /etc/kbroker && mount --bind -o ro $bin $bin && kbroker selftest"

mount -t tmpfs -o size=10m none "$T_TMP/memory"
at_end "umount $T_TMP/memory"
before=$(traces "$T_DIR")
check_fails "it needs space" "needs 256.* of free space" kbroker selftest --dir "$T_TMP/memory"
mount -o remount,size=300m,nr_inodes=24 "$T_TMP/memory"
status 1 "a disk that fills up" "${selftest[@]}" --dir "$T_TMP/memory"
said "the step and the cause are named" "step topics failed: .*(disk is full|No space)"
said "and what to do" "kbroker report"
clean "a full disk" "$T_TMP/memory"
status 1 "the same with --keep" "${selftest[@]}" --dir "$T_TMP/memory" --keep
kept=$(echo "$T_TMP"/memory/.kbroker-selftest.*)
said "the directory is named" "$kept is kept"

mount -o remount,nr_inodes=10000 "$T_TMP/memory"
status 1 "tmpfs" "${selftest[@]}" --dir "$T_TMP/memory"
said "the kernel passes, the file system does not" "kernel has passed, but .*tmpfs.* is not suitable"
said "without kbrokerd the cluster is skipped" "^cluster.skipped .*kbrokerd is not installed"
check "a later test leaves a kept directory" test -f "$kept/standalone/meta.properties"
rm -r "$kept"
clean tmpfs "$T_TMP/memory"

# ---- a step that hangs ----
small_disk "$T_TMP/disk" 400M
before=$(traces "$T_DIR")
fsfreeze -f "$T_TMP/disk"
"${selftest[@]}" --dir "$T_TMP/disk" --timeout 2s --json 2>"$T_TMP/out" | cat >"$T_TMP/result"
fsfreeze -u "$T_TMP/disk"
said "a frozen disk ends the step" "step setup failed: timed out after 2 s .*while creating"
check_equal "and the cleaning up" "$(json '*[s["result"] for s in d["steps"]], d["fit"]' <"$T_TMP/result")" "failed failed ok False"
check_equal "a loop device in memory is not fit" "$(json 'd["file_system_fit"], "in memory" in d["file_system_remark"]' <"$T_TMP/result")" "False True"
check "which goes on when the disk does" comes_true 120 is_clean "$T_TMP/disk"

# ---- the kernel's log ----
begin
echo "<4>WARNING: made up by a test" >/dev/kmsg
ends "a warning of the kernel"
said "it is quoted" "failed: the kernel has logged .WARNING: made up"
clean "a warning"

# ---- signals ----
begin
kill -TERM "$pid" "$(keeper)"
ends SIGTERM
said "it says so" "interrupted in step"
clean SIGTERM

begin
kill -KILL -- "-$pid"
check "SIGKILL to the process group: nothing is left" comes_true 120 is_clean "$T_DIR"

begin
kill -KILL "$(keeper)"
ends "SIGKILL to the second process"
check "nothing is left of that" comes_true 120 is_clean "$T_DIR"

begin
kill -STOP "$pid"
kill -KILL "$(keeper)" "$pid"
check "SIGKILL to both: the kernel stops the broker" comes_true 120 eval '! has_broker'
stale=$(echo "$T_DIR"/.kbroker-selftest.*)
check "the directory stays" test -d "$stale"
check "a broker can start beside it" kbroker broker start --dir "$T_DIR" --no-mount
kbroker broker stop
check "and leaves it as it is" test -e "$stale/running"
begin
check "the next test removes it" test ! -e "$stale"
kill -INT -- "-$pid"
ends Ctrl-C
clean Ctrl-C

# ---- the cluster ----
if [ -z "$daemon" ]; then
	skip "the cluster" "kbrokerd is not built"
	done_testing
fi
# shellcheck disable=SC2154 # selftest_lib.sh sets it
selftest=("${unwatched[@]}" "${selftest[@]}")
hook 3 "touch $bin/third; sleep 1000"
begin
wait_for 300 test -e "$bin/third"
check_equal "three brokers run" "$(kbroker broker list --all | grep -c '^selftest-')" 3
kill -INT -- "-$pid"
ends "Ctrl-C in a cluster"
said "the step is named" "interrupted in step cluster"
clean "a cluster"

hook 4 "printf X | dd of=/run/selftest/broker2/records-1/00000000000000000000.log bs=1 seek=67 conv=notrunc status=none"
"${selftest[@]}" >"$T_TMP/out" 2>&1
got=$?
if [ $got = 0 ] && [ ${#unwatched[@]} != 0 ] && dmesg | grep -q "records-1: found corruption at offset 0"; then
	ok "a wrong byte in one replica: the broker was first, and has reported it in the log that the command cannot see"
else
	check_equal "a wrong byte in one replica: exit 1" $got 1
	said "is found" "step failover failed: .*(partition 1|records-1)"
fi
clean "a wrong byte"
done_testing
