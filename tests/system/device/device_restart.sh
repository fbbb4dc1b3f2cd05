#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-only
# P12: programs that have a device open for writing continue after a restart of the broker.
. "$(dirname "$0")/../lib.sh"

node=/dev/kbroker/t/0 wait=/sys/module/kbroker/parameters/writers_wait
lines() { kbroker consume t --exit | tr '\n' ' '; }

broker_start
topic_create t --partitions 1
exec 3>>$node
check "a line" bash -c 'echo one >&3'
printf 'tw' >&3
check "the broker stops" broker_stop
check "and starts" kbroker broker start --dir "$T_DIR"
check "the unfinished line is finished" bash -c 'echo o >&3'
check_equal "all is there" "$(lines)" "one two "

check "the broker stops again" broker_stop
(echo three >&3) &
writer=$!
sleeping() { [ "$(sed 's/.*) //; s/ .*//' /proc/$writer/stat)" = S ]; }
check "a writer waits for it" comes_true 60 sleeping
check "it starts" kbroker broker start --dir "$T_DIR"
check "the writer has written" wait $writer
check_equal "once" "$(lines)" "one two three "

check "the broker stops for an upgrade" broker_stop
(echo four >&3) 2>"$T_TMP/error" &
writer=$!
check "a writer waits" comes_true 60 sleeping
echo N >$wait
wait $writer
check_equal "and can be told not to" $? 1
check "kbroker module says who has the device open" bash -c "kbroker module | grep -q $$"
echo Y >$wait
check "it starts" kbroker broker start --dir "$T_DIR"
check "a deleted topic" kbroker topic delete t
topic_create t --partitions 1
check_fails "is not mistaken for a new one of its name" "No such device" bash -c 'echo five >&3'
exec 3>&-
done_testing
