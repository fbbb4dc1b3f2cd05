#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-only
# kernels: 6.1
# With data=journal, ext4 may have a synced record only in its journal and in a dirty page. Recovery
# must not drop that page when it makes sure that it reads from the disk.
. "$(dirname "$0")/lib.sh"

small_disk /run/journal 64M -b 4096
loop=$(findmnt -n -o SOURCE /run/journal)
umount /run/journal
mount -o data=journal,commit=600 "$loop" /run/journal || bail "cannot mount it"
mkdir /run/journal/dir
kbroker broker start --dir /run/journal/dir >"$T_TMP/out" 2>&1 || { diag "$(cat "$T_TMP/out")"; bail "the broker does not start"; }
at_end "kbroker broker stop"
topic_create t --partitions 1
echo synced >/dev/kbroker/t/0
check "the broker crashes" kbroker broker stop --crash

# A second sync without a write would put the page in its place, and the stop may have made one. So the segment
# is written and synced once more. An incomplete append then keeps the page in the journal's running transaction.
segment=/run/journal/dir/t-0/00000000000000000000.log
dd if=$segment of=$segment.new conv=fsync status=none
mv $segment.new $segment
printf torn >>$segment
check "and recovers" kbroker broker start --dir /run/journal/dir
check_equal "the synced record is there" "$(kbroker consume t --exit | head -n 1)" synced
check "the broker stops" kbroker broker stop
umount /run/journal
mount "$loop" /run/journal || bail "cannot mount it again"
check "and starts after a new mount" kbroker broker start --dir /run/journal/dir
check_equal "with the synced record" "$(kbroker consume t --exit | head -n 1)" synced
done_testing
