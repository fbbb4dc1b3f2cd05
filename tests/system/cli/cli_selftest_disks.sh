#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-only
# kernels: 6.1 6.12 7.3
# timeout: 1800
#
# "kbroker selftest" and "broker start" find all disks below a file system, and count their flushes.
. "$(dirname "$0")/../lib.sh"

modprobe -a loop dm-mod raid1 xfs btrfs
mnt=$T_TMP/mnt
mkdir "$mnt" "$T_DIR"
for name in a b c; do
	truncate -s 400M "$T_DIR/$name"
	declare "$name=$(losetup --show -P -f "$T_DIR/$name")"
done
# shellcheck disable=SC2154 # they are declared above
A=${a##*/} B=${b##*/} C=${c##*/}
at_end "umount $mnt; losetup -d $a $b $c; rm -rf $T_DIR"

cache() { echo "write $2" >"/sys/block/$1/queue/write_cache"; }
ext4() { mkfs.ext4 -q -F -E lazy_itable_init=1,lazy_journal_init=1,nodiscard "$@"; }
use() { mount "$@" "$mnt" || bail "cannot mount $*"; }

# verdict NAME REGEX: what the test says of the file system matches. The steps after "flushes" add nothing to that.
verdict()
{
	local line

	: >"$T_TMP/said"
	while IFS= read -r line; do
		echo "$line" >>"$T_TMP/said"
		[[ $line != flushes* ]] || kill -TERM "$(cat "$T_TMP/pid")"
	done < <(echo $BASHPID >"$T_TMP/pid"; exec kbroker selftest --dir "${dir:-$mnt}" --timeout 10m 2>&1)
	if grep -qE "^file system.*; it $2" "$T_TMP/said"; then
		ok "$1"
	else
		not_ok "$1"
		sed 's/^/#   /' "$T_TMP/said"
	fi
}

# warning NAME WANTED: the reason in the warning of a start, up to the number of syncs
warning()
{
	mkdir -p "$mnt/logs"
	kbroker broker start --dir "$mnt/logs" --no-mount 2>"$T_TMP/said" || bail "$(cat "$T_TMP/said")"
	check_equal "$1: broker start agrees" "$(sed 's/.*) did not flush the write cache of \(.*\) in [0-9].*/\1/' "$T_TMP/said")" "$2"
	broker_stop
}

fit() { verdict "$1 is fit" "flushed its disks in each of 36 syncs"; warning "$1" ""; }
unfit() { verdict "$1 is unfit" "did not flush the write cache of $2 in"; warning "$1" "$2"; }
# dropping DISK COMMAND...: meanwhile that disk drops its flushes, and reports no write cache
dropping() { cache "$1" through; "${@:2}"; cache "$1" back; }

addpart "$a" 1 2048 800000
addpart "$a" 2 802816 16000
ext4 "${a}p1"
use -o noinit_itable "${a}p1"
fit "ext4 in a partition"
echo 0 >"/sys/block/$A/queue/iostats"
# The disk below would give it away whenever Linux writes the loop device's file back by itself.
dropping "$A" dropping vda verdict "without iostats a missing flush cannot be told" \
	"could not be measured on the disk $A, because its queue/iostats is off"
echo 1 >"/sys/block/$A/queue/iostats"
umount "$mnt"
tune2fs -o nobarrier "${a}p1" >/dev/null
use -o noinit_itable "${a}p1"
unfit "nobarrier in the superblock" "${A}p1"
python3 -c 'import os, sys
fd = os.open(sys.argv[1], os.O_WRONLY)
print(flush=True)
while True:
    os.fsync(fd)' "${a}p2" >"$T_TMP/flushing" &
flusher=$!
wait_for 60 test -s "$T_TMP/flushing"
verdict "another partition's flushes do not make it fit" "(could not be measured .* other programs flush|did not flush)"
kill $flusher
wait $flusher
umount "$mnt"
delpart "$a" 1
delpart "$a" 2

ext4 -O journal_dev -b 4096 "$b" 8192
ext4 -b 4096 -J "device=$b" "$a"
use -o noinit_itable "$a"
fit "ext4 with an external journal"
dropping "$B" unfit "a journal without flushes" "$B"
umount "$mnt"

mkfs.xfs -q -f -K -m reflink=0 -l "logdev=$b,size=64m" -r "rtdev=$c" "$a" || bail "cannot make an XFS"
use -o "logdev=$b,rtdev=$c" "$a"
dropping "$C" fit "XFS with a log device, and a realtime device that is not used"
dropping "$B" unfit "a log without flushes" "$B"
rm -r "$mnt/logs"
xfs_io -c "chattr +t" "$mnt"
fit "XFS with realtime files"
dropping "$C" unfit "a realtime device without flushes" "$C"
umount "$mnt"

mkfs.btrfs -q -f -K -d single -m single "$a" "$b" >/dev/null
use -o "device=$b" "$a"
fit "btrfs with two devices"
check "its temporary file is gone" test ! -e "$mnt/logs/.kbroker-probe"
dropping "$B" verdict "one device without flushes is not called fit" "could not be measured on the disk $B"
mount -o remount,nobarrier "$mnt"
unfit "btrfs with nobarrier" "its devices"
umount "$mnt"

# The device mapper on a RAID 1 with a spare
echo md9 >/sys/module/md_mod/parameters/new_array
md=/sys/block/md9/md
at_end "umount $mnt; dmsetup remove --noudevsync stack; echo clear >$md/array_state"
for setting in metadata_version=none level=raid1 raid_disks=2 component_size=400000 resync_start=none \
	new_dev={"$(cat "/sys/block/$A/dev")","$(cat "/sys/block/$B/dev")"} "dev-$A/slot=0" "dev-$B/slot=1" \
	array_state=active "new_dev=$(cat "/sys/block/$C/dev")"; do
	echo "${setting#*=}" >"$md/${setting%%=*}" || bail "cannot set $setting of the RAID"
done
dmsetup create --noudevsync stack --table "0 800000 linear /dev/md9 0"
dm=$(basename /sys/block/md9/holders/*)
ext4 "/dev/$dm"
use -o noinit_itable "/dev/$dm"
fit "ext4 on dm on md"
dropping "$dm" unfit "a layer that drops flushes" "$dm"
dropping "$B" verdict "a mirror without flushes is not called fit" "could not be measured on the disk $B"

own=$(basename "$(findmnt -no SOURCE -T "$T_DIR")")
mount -o remount,nobarrier "${T_DIR%/*}"
unfit "loop devices on a file system with nobarrier" "$own"
mount -o remount,barrier "${T_DIR%/*}"
dir=$T_DIR dropping "$own" verdict "a disk without a cache is believed" "needs no flushes"
done_testing
