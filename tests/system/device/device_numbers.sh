#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-only
# kernels: 6.1 7.3
# timeout: 600
# Device numbers over a reload of the module: the major stays, and a node that was copied reaches no other topic.
. "$(dirname "$0")/../lib.sh"

[ -z "${KBROKER_SELFTEST_UML:-}" ] || skip_all "a user-mode kernel with KASAN cannot load a module twice"

D=/dev/kbroker copies=/dev/kbroker-copies mark=/var/lib/kbroker-minors
major() { awk '$2 == "kbroker" { print $1 }' /proc/devices; }
minor() { stat -c %Lr "$@"; }
# keep NODE...: copy them, as a container's runtime does
keep() { cp -a --backup=numbered "$@" $copies; }
# the copies that open() does not refuse with ENXIO
reachable()
{
	local node

	for node in "$copies"/*; do
		[[ $( { : <"$node"; } 2>&1) = *"No such device or address" ]] || echo "$node"
	done
}
# reload [PARAMETER]...
reload()
{
	kbroker broker stop --all >/dev/null 2>&1
	comes_true 60 rmmod kbroker || bail "the module stays"
	dmesg >"$T_TMP/before"
	modprobe kbroker "$@" || bail "the module does not load"
}
logged() { dmesg | tail -n +$(($(wc -l <"$T_TMP/before") + 1)) | grep -c "$1"; }
start() { kbroker broker start --dir "${1:-$T_DIR}" >"$T_TMP/start" 2>&1 || bail "$(cat "$T_TMP/start")"; }

mkdir $copies "$T_DIR-other" "$T_DIR-second"
at_end "kbroker broker stop --all; rmmod kbroker; modprobe kbroker; rm -rf $copies $T_DIR-other $T_DIR-second"
reload major=124
check_equal "N9: the parameter sets the major number" "$(major)" 124
broker_start
for topic in web shop audit; do
	topic_create $topic --partitions 1
done
keep $D/*/0
check_equal "a copy of a node works" "$(reachable | wc -l)" 3
exec 3<$D/web/@g
keep $D/web/@g
check_equal "N9b: but not that of a group" "$(reachable | wc -l)" 3
exec 3<&-

reload major=124
start
check_equal "N9a: after a reload no copy reaches a topic" "$(reachable)" ""
keep $D/*/0

reload major=124
start "$T_DIR-other"
topic_create new --partitions 5
check_equal "N9a: nor with another directory" "$(reachable)" ""
keep $D/new/*
ip netns add numbers
at_end "ip netns delete numbers"
second() { nsenter --net=/run/netns/numbers kbroker --broker second "$@"; }
check "a second broker starts" second broker start --dir "$T_DIR-second"
check "with a topic" second topic create t --partitions 1
keep /dev/second/t/*
second broker stop >/dev/null 2>&1
small_disk "$T_TMP/disk" 16M
cp $mark "$T_TMP/disk"
sync -f "$T_TMP/disk"
reload major=124 minors_dir="$T_TMP/disk"
start
check_equal "N9a: nor after several brokers" "$(reachable)" ""

# A copy of a disk that is in use has what a power cut would leave.
cp "$T_TMP/disk.img" "$T_TMP/cut.img"
last=$(minor $D/web/0)
keep $D/*/0
mkdir "$T_TMP/cut"
mount -o loop "$T_TMP/cut.img" "$T_TMP/cut"
at_end "kbroker broker stop; umount $T_TMP/cut"
reload major=124 minors_dir="$T_TMP/cut"
start
check_equal "N9a: nor after a power cut" "$(reachable)" ""
gap=$(($(minor $D/audit/all) - last))
check "the numbers go on above the last one" test $gap -gt 0 -a $gap -le 1024

echo $((2 * 983040 - 2)) >$mark
taken=$(awk '$2 == "misc" { print $1 }' /proc/devices)
reload major="$taken"
check_equal "N9: a major that is taken is reported" "$(logged "cannot use major number $taken .*; using $(major)")" 1
start
check_equal "N9a: after the highest number comes 0" "$(minor $D/*/* | sort -n | sed -n '1p; $p' | xargs)" "0 983039"

reload minors_dir=/nowhere
start
check_equal "a mark that cannot be kept is reported" "$(logged 'next device number in /nowhere/')" 1
check "and the broker works" bash -c "echo one >$D/web/0"
done_testing
