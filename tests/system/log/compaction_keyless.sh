#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-only
# tier: check
# Compaction that is turned on over records without a key keeps them, and the command says so.
. "$(dirname "$0")/../lib.sh"

compacted() { [ "$(kbroker consume "$1" --exit | grep -c old)" = 0 ]; }

# fill TOPIC: lines, an outdated record, and enough to close their segment
fill()
{
	topic_create "$1" --config segment.bytes=16384 --config min.cleanable.dirty.ratio=0
	seq 100 >"/dev/kbroker/$1/0"
	printf 'k:old\nk:new\n' | kbroker produce "$1" -K :
	for _ in 1 2; do
		printf 'big:%010000d\n' 0 | kbroker produce "$1" -K :
	done
}

broker_start --config log.cleaner.backoff.ms=100 --config log.flush.offset.checkpoint.interval.ms=200
fill t
fill u
topic_create keyed
echo k:v | kbroker produce keyed -K :
check_equal "no warning for records with keys" "$(kbroker topic alter keyed --config cleanup.policy=compact 2>&1)" ""
kbroker topic alter t --config cleanup.policy=compact 2>"$T_TMP/err"
check "topic alter warns" grep -q "warning: topic t has records without a key" "$T_TMP/err"
kbroker broker alter --config log.cleanup.policy=compact 2>"$T_TMP/err"
check "broker alter warns" grep -q "warning: topic u has records without a key" "$T_TMP/err"
for topic in t u; do
	check "$topic is compacted" comes_true 60 compacted $topic
	check_equal "and has its lines" "$(kbroker consume $topic --exit --count 101)" "$(seq 100; echo new)"
done
done_testing
