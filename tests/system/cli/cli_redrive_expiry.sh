#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
# clock: simulated
# "kbroker group redrive" remembers its place for longer than offsets.retention.minutes.
. "$(dirname "$0")/../lib.sh"

redrives() { kbroker group redrive workers | grep "^t: $1 job"; }
expired() { sleep 5; ! kbroker group describe readers; }

broker_start --config offsets.retention.minutes=1 --config offsets.retention.check.interval.ms=1000
topic_create t --partitions 1
echo job >/dev/kbroker/t/0
check "a job is rejected" kbroker work t --group workers --count 1 sh -c 'exit 65'
check "redriven" comes_true 60 redrives 1
check "and done" kbroker work t --group workers --count 1 true
check "a consumer group commits later" kbroker group reset-offsets readers --topic t --to-earliest
check "its offsets expire" comes_true 180 expired
check "the job is not redriven again" redrives 0
done_testing
