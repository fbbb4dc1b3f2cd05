#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-only
# Options accept a local time that daylight saving time skips or repeats, and warn about it once.
. "$(dirname "$0")/../lib.sh"

export TZ=CET-1CEST,M3.5.0,M10.5.0/3

# accepts ARGUMENT...: the command succeeds, and prints $warning once.
accepts()
{
	kbroker "$@" >"$T_TMP/printed" 2>"$T_TMP/said"
	check_equal "$*" "$? $(grep -cF "$warning" "$T_TMP/said")" "0 1"
}

# try_time skips|repeats LOCAL UTC
try_time()
{
	local topic=$1 time=$2 warning="the local clock $1 '$2'; using $3" ms

	ms=$(date -d "$3" +%s%3N)
	topic_create "$topic" --partitions 1 --config retention.ms=-1
	kbroker produce "$topic" --timestamp $((ms - 1)) <<<before
	accepts produce "$topic" --timestamp "$time" <<<exact
	accepts consume "$topic" --offset "$time" --exit --format '%s %T\n'
	check_equal "both use that time" "$(<"$T_TMP/printed")" "exact $ms"
	accepts consume "$topic" --from-beginning --until "$time"
	check_equal "it ends before that time" "$(<"$T_TMP/printed")" before
	accepts consume "$topic" --offset beginning --offset "e@$time"
	accepts group reset-offsets g --topic "$topic" --to-datetime "$time"
	accepts partition delete-records "$topic" 0 --before-time "$time"
	check_equal "only the earlier record is deleted" "$(cat "/dev/kbroker/$topic/0.now")" exact
}

broker_start
try_time skips "2025-03-30 02:30:00" 2025-03-30T01:30:00.000Z
try_time repeats "2025-10-26 02:30:00" 2025-10-26T01:30:00.000Z
done_testing
