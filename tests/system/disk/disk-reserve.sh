#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-only
# Records get none of the blocks that ext4 keeps for root. The broker's own files do, so that a topic
# can be deleted when root has used some of them.
. "$(dirname "$0")/../lib.sh"

small_disk /run/reserve 48M -m 25
mkdir /run/reserve/dir
kbroker broker start --dir /run/reserve/dir >"$T_TMP/out" 2>&1 || { diag "$(cat "$T_TMP/out")"; bail "the broker does not start"; }
at_end "kbroker broker stop"
topic_create t --partitions 1 --config segment.bytes=4194304
topic_create other --partitions 1

n=$(fill_topic t 2000)
diag "$n lines of 64 KiB were taken"
check "writers get ENOSPC" test "$n" -gt 100 -a "$n" -lt 2000
check "root can still write 10 of its 12 MiB" dd if=/dev/zero of=/run/reserve/root bs=1M count=10 conv=fsync status=none
check_fails "the other topic gets none of the rest" "No space left" bash -c 'echo line >/dev/kbroker/other/0'
check_equal "every record that was taken is read" "$(kbroker consume t --exit | wc -l)" "$n"
check "the topic is deleted" kbroker topic delete t
check "and writing resumes" comes_true 60 bash -c 'echo line >/dev/kbroker/other/0'
done_testing
