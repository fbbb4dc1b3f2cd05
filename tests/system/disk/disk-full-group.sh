#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-only
# The first group and the first transaction on a full disk without a reserve: the broker cannot
# create its own topics.
. "$(dirname "$0")/../lib.sh"

small_disk /run/full 48M
mkdir /run/full/dir
kbroker broker start --dir /run/full/dir || bail "the broker does not start"
at_end "kbroker broker stop"
topic_create t
echo a >/dev/kbroker/t/0
truncate -s 0 /run/full/dir/.reserve
cat /dev/zero >/run/full/filler 2>/dev/null
sync
cat /dev/zero >>/run/full/filler 2>/dev/null

check_fails "a group's device" "No space left" timeout 60 head -n 1 /dev/kbroker/t/@g
check_fails "consume --group" "the disk is full" kbroker consume t --group g --exit
check_fails "reset-offsets" "disk|space" kbroker group reset-offsets g --topic t --to-earliest
check_fails "work" "the disk is full, so the state of the jobs cannot be stored" kbroker work t --group q --idle 100ms true
check_fails "a transaction" "the disk is full" kbroker produce t --transaction <<<b
rm /run/full/filler
sync
check_equal "with room the group reads" "$(kbroker consume t --group g --exit 2>&1)" a
done_testing
