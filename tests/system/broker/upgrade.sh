#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-only
# kernels: 6.1 7.3
# timeout: 600
# "kbroker upgrade" replaces the module while a broker runs: what its programs and clients notice, and
# what keeps it from doing so.
. "$(dirname "$0")/../lib.sh"

[ -z "${KBROKER_SELFTEST_UML:-}" ] || skip_all "a user-mode kernel with KASAN cannot load a module twice"

ko=$(modinfo -n kbroker) loaded=/sys/module/kbroker/srcversion
# another build of the module: "srcversion" is a hash of its sources
new_build()
{
	local old

	old=$(modinfo -F srcversion kbroker)
	sed "s/srcversion=$old/srcversion=${old:1}${old:0:1}/" "$ko" >"$ko.new" && mv "$ko.new" "$ko"
}
pid_waits() { [ "$(sed 's/.*) //; s/ .*//' "/proc/$1/stat")" = S ]; }

broker_start --listener APPS=127.0.0.1:9092 --advertised-listener localhost:9092 --listener-user daemon --data-only-listener :9092 --mount /run/devices
at_end "mount | grep -q /run/devices && umount /run/devices; rmdir /run/devices"
# whoever the clients are
topic_create t --partitions 1 --mode 0666
node=/run/devices/t/0
echo one >$node
listeners() { kbroker listener list | cut -f 2-4,11,12; }
listeners=$(listeners)

check "the same module is not loaded again" kbroker upgrade
grep -q "already loaded" "$T_TMP/out"
check_equal "which it says" $? 0
new_build
check_equal "a new build is installed" "$([ "$(cat $loaded)" != "$(modinfo -F srcversion kbroker)" ] && echo yes)" yes

# contain PROPAGATION COMMAND: $contained is a process with a mount namespace of its own, where it has run the command
contain()
{
	unshare --mount --propagation "$1" sh -c "$2 && exec sleep 600" &
	contained=$!
	comes_true 60 grep -qx sleep /proc/$contained/comm || bail "no mount namespace"
}
mount --make-shared /run
at_end "mount --make-private /run"
id=$(printf '3f1c%060d' 0)
mkdir "$T_TMP/bound" "/sys/fs/cgroup/docker-$id.scope"
at_end "rmdir /sys/fs/cgroup/docker-$id.scope"
contain slave "mount --bind /run/devices $T_TMP/bound && echo 0 >/sys/fs/cgroup/docker-$id.scope/cgroup.procs"
bound=$contained
contain private true
copied=$contained
# It stays during the upgrades below: an unmount here reaches it.
contain slave true
minor=$(stat -c %Lr $node)
check_fails "a container that has the devices mounted" \
	"sleep \(pid $bound\) in Docker container ${id:0:12} has the devices mounted on $T_TMP/bound" kbroker upgrade --force
check_equal "and a private copy of the mounts are named" "$(grep -oP 'pid \K\d+' "$T_TMP/out" | xargs)" "$bound $copied"
check_equal "the broker was not stopped" "$(stat -c %Lr $node)" "$minor"
check_equal "'kbroker module' shows them, too" "$(kbroker module | grep -cP "^mount\t.*\t($bound|$copied)\tsleep")" 2
kill $bound $copied
wait $bound $copied

exec 3>$node
check_fails "a program that has a device open for writing" "\(pid $$\) has $node open for writing" kbroker upgrade
check "goes on" bash -c 'echo two >&3'
exec 4<$node
check_fails "a program that does not close its device" "\(pid $$\) still has device t/0 open" kbroker upgrade --force
check "can go on, too: the broker runs with the old module" bash -c 'echo three >&3'
check_equal "a reader is at the end of the file" "$(cat <&4)" ""
exec 3>&- 4<&-

cat $node >"$T_TMP/read" &
reader=$!
(exec 3>$node; echo four >&3; while echo >&3; do sleep 0.05; done) 2>"$T_TMP/error" &
writer=$!
client=
if command -v kcat >/dev/null; then
	kcat -b 127.0.0.1:9092 -C -E -u -t t -o beginning -X reconnect.backoff.max.ms=500 >"$T_TMP/consumed" 2>/dev/null &
	client=$!
	check "a client consumes" comes_true 60 grep -q four "$T_TMP/consumed"
fi
check "a reader waits" comes_true 60 pid_waits $reader
topic_create jobs --partitions 1
echo 600 >/run/devices/jobs/0
kbroker work jobs --group sleepers -j 2 -- sh -c 'echo begun; sleep "$(cat)"' >"$T_TMP/jobs" 2>&1 &
worker=$!
check "a worker is busy" comes_true 60 grep -q begun "$T_TMP/jobs"
check "the module is replaced" kbroker upgrade --force --json
cp "$T_TMP/out" "$T_TMP/upgrade"
check "the worker gets its job again" comes_true 60 awk '/begun/ { n++ } END { exit n != 2 }' "$T_TMP/jobs"
kill -KILL $worker
diag "$(tr -d '\n' <"$T_TMP/upgrade")"
check_equal "by the new build" "$(cat $loaded)" "$(modinfo -F srcversion kbroker)"
check "it says how long the broker was stopped" grep -qE '"pause_ms": [1-9]' "$T_TMP/upgrade"
check "the reader has got the end of the file" wait $reader
wait $writer
check "the writer an error" grep -q "No such device" "$T_TMP/error"
check_equal "the listeners are there again" "$(listeners)" "$listeners"
check "the devices are where they were" bash -c "echo five >$node"
check_equal "with all records" "$(kbroker consume t --exit | grep . | tr '\n' ' ')" "one two three four five "
if [ -n "$client" ]; then
	check "the client consumes again" comes_true 60 grep -q five "$T_TMP/consumed"
	kill $client
fi

new_build
for _ in 1 2 3; do
	until [ -e "$T_TMP/written" ]; do (exec 3>$node; sleep 0.1) 2>/dev/null; done &
done
check "programs that open a device for each record do not hinder it" kbroker upgrade
touch "$T_TMP/written"

new_build
last_is() { [ "$(tail -n 1 $node.now)" = "$1" ]; }
{ echo before; until [ -e "$T_TMP/upgraded" ]; do sleep 0.1; done; echo after; } | kbroker produce t --wait &
producer=$!
comes_true 60 last_is before || bail "the producer does not write"
check "nor does a producer that waits" kbroker upgrade
touch "$T_TMP/upgraded"
check "which goes on" wait $producer
check "with the new module" last_is after

# The mount disappears with the module.
look_old()
{
	echo 0.1.0 >"$T_TMP/version"
	mount --bind "$T_TMP/version" /sys/module/kbroker/version || bail "cannot fake the version"
}
new_build
look_old
check "a module before 0.7.0 is replaced, too" kbroker upgrade
check "so that all commands work" kbroker topic list
look_old
check "a broker of such a module stops" kbroker broker stop
check "its next start replaces the module" kbroker broker start --dir "$T_DIR"
check_equal "and has the records" "$(kbroker consume t --exit | tail -n 1)" after

new_build
check "the broker stops" kbroker broker stop
check "without a broker" kbroker upgrade
check_equal "the module is replaced as well" "$(cat $loaded)" "$(modinfo -F srcversion kbroker)"

# A witness, whose supervisor starts the daemon again before the command does.
if command -v kbrokerd >/dev/null; then
	daemon=$T_TMP/daemon program=$(command -v kbrokerd)
	mkdir -m 700 "$daemon"
	printf '%s\n' cluster.id=AAECAwQFBgcICQoLDA0ODw node.id=1 listen=127.0.0.1:9094 witness=1 bootstrap=1 >"$daemon/daemon.conf"
	(umask 077 && printf '%064d\n' 7 >"$daemon/secret")
	until [ -e "$T_TMP/end" ]; do kbrokerd --dir "$daemon"; sleep 0.01; done 2>"$T_TMP/daemon.log" &
	supervisor=$!
	witness() { kbroker cluster status --daemon-dir "$daemon"; }
	check "a daemon runs" comes_true 60 witness
	cp "$program" "$program.new" && mv "$program.new" "$program"
	old=$(cat "$daemon/pid")
	check "its program is replaced" kbroker upgrade --daemon-dir "$daemon"
	check_equal "the old one has exited" "$(kill -0 "$old" 2>&1 | grep -o 'No such process')" "No such process"
	check "a new daemon runs" comes_true 60 witness
	touch "$T_TMP/end"
	# If the command was first, the supervisor's last attempt may take the place of the daemon that stops.
	stop_daemons() { kbroker cluster stop --daemon-dir "$daemon"; ! kill -0 $supervisor && flock -n "$daemon/pid" true; }
	check "it stops" comes_true 60 stop_daemons
fi
kbroker broker start --dir "$T_DIR" >/dev/null 2>&1
done_testing
