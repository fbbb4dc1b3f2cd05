#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-only
# kernels: uml 6.1 7.3
# A write that is flushed changes the time of its segment, which retention and programs that copy files go by.
. "$(dirname "$0")/../lib.sh"

broker_start
topic_create t --partitions 2
segments=("$T_DIR"/t-{0,1}/00000000000000000000.log)

age() { touch -d @1000000000 "${segments[@]}"; }
is_new() { [ "$(stat -c %Y "$1")" -gt 1000000000 ]; }

age
echo one >/dev/kbroker/t/0
check "a write that makes the segment longer" is_new "${segments[0]}"
check_equal "and only that segment" "$(stat -c %Y "${segments[1]}")" 1000000000

# The journal takes frequent small writes, and the segment gets its time when it is flushed.
for i in $(seq 100); do
	echo "$i"
done >/dev/kbroker/t/0
age
echo two >/dev/kbroker/t/0
kbroker broker alter --config log.flush.offset.checkpoint.interval.ms=100 >/dev/null || bail "cannot alter the broker"
check "a write that the journal has taken" comes_true 60 is_new "${segments[0]}"

kbroker topic alter t --config flush.policy=async >/dev/null || bail "cannot alter the topic"
age
echo three | tee /dev/kbroker/t/0 >/dev/kbroker/t/1
check "writes that share a sync" comes_true 60 is_new "${segments[0]}"
check "in both segments" comes_true 60 is_new "${segments[1]}"
done_testing
