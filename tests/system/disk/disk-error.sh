#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-only
# kernels: 6.1 7.3
# allow: I/O error|EXT4-fs warning
# A disk that returns EIO: no record is acknowledged that is not on the disk.
. "$(dirname "$0")/../lib.sh"

modprobe -a loop dm-mod dm-flakey || skip_all "this kernel has no dm-flakey"
export DM_DISABLE_UDEV=1
truncate -s 128M /run/eio.img
loop=$(losetup --show -f /run/eio.img) || bail "no loop device"
at_end "losetup -d $loop; rm -f /run/eio.img"
size=$(blockdev --getsz "$loop")
good="0 $size linear $loop 0"
dmsetup create eio --table "$good" || bail "no device mapper"
at_end "dmsetup remove -f eio"
swap() { dmsetup suspend --nolockfs eio && printf '%s\n' "$1" | dmsetup load eio && dmsetup resume eio; }
mkfs.ext4 -q -F -b 4096 /dev/mapper/eio
mkdir -p /run/eio
# The journal's own commits flush the whole disk, which would fail, too.
mount -o commit=600 /dev/mapper/eio /run/eio || bail "cannot mount it"
at_end "umount /run/eio"
mkdir /run/eio/dir
kbroker broker start --dir /run/eio/dir >"$T_TMP/out" 2>&1 || { diag "$(cat "$T_TMP/out")"; bail "the broker does not start"; }
at_end "kbroker broker stop"
topic_create t --partitions 1
for i in 1 2 3 4 5; do
	echo "safe $i" >/dev/kbroker/t/0
done
sync

# break_block TOPIC [TARGET]: only the first block of its segment fails. The file system's own writes go
# on, or it would stop before the broker could show what it does. With the target error, flushes succeed.
break_block() {
	block=$(filefrag -v -b4096 "/run/eio/dir/$1-0/00000000000000000000.log" | awk '$1 == "0:" { sub(/\.\..*/, "", $4); print $4 }')
	case $block in
	''|*[!0-9]*) filefrag -v "/run/eio/dir/$1-0"/*.log | sed 's/^/# /'; bail "where the segment is on the disk is not known" ;;
	esac
	first=$((block * 8)) behind=$((block * 8 + 8))
	swap "0 $first linear $loop 0
$first 8 ${2:-flakey $loop $first 0 600 1 error_writes}
$behind $((size - behind)) linear $loop $behind" || bail "cannot break the disk"
}

break_block t
check_fails "a write that can't be synced is EIO" "Input/output error" bash -c 'echo lost >/dev/kbroker/t/0'
check_equal "what was safe is still read" "$(timeout 60 head -n 5 /dev/kbroker/t/0 | tr '\n' ' ')" "safe 1 safe 2 safe 3 safe 4 safe 5 "
swap "$good"
check "writing goes on once the disk works" comes_true 60 bash -c 'echo "safe 6" >/dev/kbroker/t/0'
check "the broker stops" kbroker broker stop
check "and starts" kbroker broker start --dir /run/eio/dir
# what was not acknowledged may be there, or twice if it was tried again
check_equal "every acknowledged record is there, in order" "$(kbroker consume t --exit | grep safe | uniq | tr '\n' ' ')" "safe 1 safe 2 safe 3 safe 4 safe 5 safe 6 "

# The journal has acknowledged records that their segment cannot take, and the cache drops them.
topic_create busy --partitions 1
topic_create late --partitions 1
has_marker() { echo "$2" >"/dev/kbroker/$1/0" && compgen -G "/run/eio/dir/$1-0/journal.*" >/dev/null; }
comes_true 60 has_marker busy x || bail "the broker uses no journal"
for i in 1 2 3 4 5; do
	echo "$i"
done >/dev/kbroker/late/0
sync
break_block late error
check "the journal takes a write whose segment is broken" has_marker late 6
sync
echo 1 >/proc/sys/vm/drop_caches
timeout 120 kbroker consume late --offset 5 --count 1 >"$T_TMP/read" &
reader=$!
check "a reader finds the failed write-back" comes_true 60 bash -c 'dmesg | grep -q "late-0: failed to repair the log"'
check "other partitions go on" has_marker busy x
swap "$good"
wait "$reader"
check_equal "the reader waits for the repair, and gets the record" "$(cat "$T_TMP/read")" 6
check "the broker stops" kbroker broker stop
echo 1 >/proc/sys/vm/drop_caches
check_equal "the segment has all records" "$(kbroker log dump --format '%s ' /run/eio/dir/late-0)" "1 2 3 4 5 6 "
check "and the broker starts" kbroker broker start --dir /run/eio/dir
done_testing
