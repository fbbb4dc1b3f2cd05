#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-only
# tier: long
# needs: build-clients
# timeout: 2400
# Kafka's Java consumer with group.protocol=consumer (KBROKER_KAFKA has its classes, as for java.sh):
# members share the partitions, clients of both protocols are in one group, and Kafka's tools describe it
# and read its records.
. "$(dirname "$0")/lib.sh"

jars=${KBROKER_KAFKA:-}
command -v javac >/dev/null || skip_all "Java is not installed"
[ -d "$jars" ] || skip_all "Maven could not fetch Apache Kafka"
here || skip_all "the test writes to the devices"
listener_start
java=(java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Xmx256m -cp "$T_TMP:$jars/*")
javac -nowarn -d "$T_TMP" -cp "$jars/*" "$(dirname "$0")/Member.java" || bail "Member.java does not compile"

# member NAME PROTOCOL TOPIC: start one; its output is in $T_TMP/NAME
member() { "${java[@]}" Member "$B" "$2" "$3" >"$T_TMP/$1" 2>"$T_TMP/$1.log" & }
# has NAME: partitions that it has now
has() { sed -n 's/^HAS //p' "$T_TMP/$1" | tail -n 1; }
# shared NAME...: together the members have all four partitions, each once, and none is idle
shared()
{
	local name
	for name; do [ -n "$(has "$name")" ] || return 1; done
	[ "$(for name; do has "$name" | tr , '\n'; done | sort | tr -d '\n')" = 0123 ]
}
records() { cat "$T_TMP"/[abc] | grep -c '^GOT'; }
all_read() { [ "$(records)" -ge "$1" ]; }
# stop PID: ask a member to leave
stop() { kill "$1"; wait "$1"; }

topic_create t --partitions 4
for i in 0 1 2 3; do inside "seq 10 >/dev/kbroker/t/$i"; done
member a consumer t
a=$!
check "a consumer reads all partitions" comes_true 240 all_read 40
member b consumer '/t.*/'
b=$!
check "one that subscribes to an expression gets its share" comes_true 240 shared a b
check "the group's type is shown" sh -c 'kbroker group list | grep -qw consumer'
member c classic t
c=$!
check "one of the classic protocol, too" comes_true 240 shared a b c
for i in 0 1 2 3; do inside "seq 11 20 >/dev/kbroker/t/$i"; done
check "all records are read" comes_true 240 all_read 80
"${java[@]}" org.apache.kafka.tools.consumer.group.ConsumerGroupCommand --bootstrap-server "$B" \
	--describe --group g --members --verbose >"$T_TMP/tool" 2>&1
check_equal "Kafka's tool describes its members" "$(grep -c '^g ' "$T_TMP/tool")" 3
stop "$a"
stop "$b"
check "the others of the new protocol leave: the classic member has everything" comes_true 240 shared c
check "the group is a classic one again" sh -c 'kbroker group list | grep -qw classic'
for i in 0 1 2 3; do inside "seq 21 30 >/dev/kbroker/t/$i"; done
check "it goes on where they stopped" comes_true 240 all_read 120
stop "$c"
check_equal "each record was read once" "$(records)" 120
done_testing
