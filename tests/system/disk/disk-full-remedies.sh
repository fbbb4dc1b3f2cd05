#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-only
# On a full disk the first group reads, and a shorter retention makes room within seconds.
. "$(dirname "$0")/../lib.sh"

fill()
{
	cat /dev/zero >>/run/full/filler 2>/dev/null
	sync
	cat /dev/zero >>/run/full/filler 2>/dev/null
}

# The records of these changes need more than the last block of the metadata log.
alter_often()
{
	local n

	for n in 1 2 3 4 5 6 7 8; do
		kbroker topic alter t --config \
			"leader.replication.throttled.replicas=$(seq -s, -f "%g:$n" 150)" || return
	done
}

is_empty() { [ -z "$(find "/run/full/dir/$1-0" -name '*.log*' -size +0)" ]; }

small_disk /run/full 32M
mkdir /run/full/dir
kbroker broker start --dir /run/full/dir || bail "the broker does not start"
at_end "kbroker broker stop"
topic_create t --partitions 1
topic_create big --partitions 1
seq 2 >/dev/kbroker/t/0
check "a topic fills the disk" test "$(fill_topic big 1000)" -lt 1000
fill

check_equal "the first group reads" "$(kbroker consume t --group g --count 1 2>&1)" 1
check_equal "and has committed" "$(kbroker consume t --group g --count 1 2>&1)" 2
check "most of the reserve is left" test "$(stat -c %s /run/full/dir/.reserve)" -gt $((4 << 20))
fill
check_fails "other new topics get none of it" "disk is full|No space|checkpoints" \
	kbroker topic create u
check "configs can be changed" alter_often
check "retention is lowered" kbroker topic alter big --config retention.ms=1000
check "it removes the files within seconds" comes_true 20 is_empty big
check_equal "writing resumes" "$(fill_topic big 20)" 20
check_equal "the other topic keeps its records" "$(kbroker consume t --exit | xargs)" "1 2"
done_testing
