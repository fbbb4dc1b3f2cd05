#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
# A full disk: deleted topics go one by one, the oldest first, before a writer
# gets ENOSPC.
. "$(dirname "$0")/../lib.sh"

json_begin
broker_start
for topic in first second third last; do
	topic_create $topic --partitions 1 --config segment.bytes=1048576
done
for topic in first second third; do
	check_equal "$topic is written" "$(fill_topic $topic 200)" 200
	check "and deleted" kbroker topic delete $topic
done
check_equal "all are kept" "$(deleted_topics)" "['first', 'second', 'third']"

# 32 MiB are left, and what the broker leaves to other programs
read -r size avail < <(df -B1 --output=size,avail "$T_DIR" | tail -n 1)
at_end "rm -f /var/lib/kbroker/ballast"
fallocate -l $((avail - size / 100 - (32 << 20))) /var/lib/kbroker/ballast || bail "cannot fill the disk"
for _ in {1..100}; do
	[ "$(fill_topic last 20)" = 20 ] || break
	[ "$(deleted_topics)" = "['first', 'second', 'third']" ] || break
done
left=$(deleted_topics)
diag "kept: $left"
# a file system may take a while to have the room that the first one leaves
check "the oldest make room first" test "$left" = "['second', 'third']" -o "$left" = "['third']"
diag "$(fill_topic last 100000) more lines of 64 KiB were taken"
check_equal "then the others" "$(deleted_topics)" "[]"
done_testing
