#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-only
# kernels: uml 6.1 7.3
# allow: I/O error|EXT4-fs error|beyond end of device
# ext4 without a journal reports a failed write of shared metadata to another program. The broker
# acknowledges nothing more.
. "$(dirname "$0")/../lib.sh"

disk=/run/bare
small_disk "$disk" 64M -O ^has_journal -e continue
loop=$(findmnt -no SOURCE "$disk")
mkdir "$disk/dir"
start() { kbroker broker start --dir "$disk/dir" &>/dev/null || bail "the broker does not start"; }
write() { echo "$1" >/dev/kbroker/t/0; }

start
at_end "kbroker broker stop"
topic_create t --partitions 1
check "a record is acknowledged" write before
sync
touch "$disk/other"

# The device is too short for a moment.
cp --sparse=always "$disk.img" "$disk.copy"
truncate -s 512 "$disk.img"
losetup -c "$loop"
check_fails "another program gets the error" "Input/output error" sync "$disk/other"
cp --sparse=always "$disk.copy" "$disk.img"
rm "$disk.copy"
losetup -c "$loop"
check_fails "the next record is refused" "Input/output error" write after

kbroker broker stop &>/dev/null
comes_true 60 umount "$disk" || bail "the disk stays busy"
e2fsck -fy "$loop" &>/dev/null
mount "$loop" "$disk"
start
check_equal "after e2fsck the first one is there" "$(head -n 1 /dev/kbroker/t/0)" before
check "and records are acknowledged again" write again
done_testing
