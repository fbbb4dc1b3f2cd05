#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-only
# tier: long
# needs: build-clients
# timeout: 2400
# Kafka's Java consumer with group.protocol=consumer shares a group with a device, and
# kafka-consumer-groups.sh describes both (KBROKER_KAFKA has their classes, as for java.sh).
. "$(dirname "$0")/lib.sh"

jars=${KBROKER_KAFKA:-}
command -v javac >/dev/null || skip_all "Java is not installed"
[ -d "$jars" ] || skip_all "Maven could not fetch Apache Kafka"
here || skip_all "the test reads and writes the devices"
listener_start
json_begin
java=(java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Xmx256m -cp "$T_TMP:$jars/*")
javac -nowarn -d "$T_TMP" -cp "$jars/*" "$(dirname "$0")/Member.java" || bail "Member.java does not compile"

# write ROUND: ten records for each partition
write()
{
	local i
	for i in 0 1 2 3; do
		seq -f "$1-$i-%g" 10 | tee -a "$T_TMP/written" | inside "cat >/dev/kbroker/t/$i"
	done
}
# device: start one; its output is in $T_TMP/device
device() { "${EXEC[@]}" cat /dev/kbroker/t/@g >>"$T_TMP/device" & }
# has: partitions that the consumer has now
has() { sed -n 's/^HAS //p' "$T_TMP/java" | tail -n 1 | tr , '\n'; }
has_count() { [ "$(has | grep -c .)" = "$1" ]; }
java_got() { sed -n 's/^GOT [0-9]* [0-9]* //p' "$T_TMP/java"; }
# consumed: every record is counted or committed, so a member can end without a record coming twice
consumed()
{
	[ "$(json '[one["lag_records"] for one in d[0]["offsets"]]' kbroker group describe g --json)" = "[0, 0, 0, 0]" ]
}
# counts ROUND: how many of its records the consumer and the device have got
counts() { echo "$(java_got | grep -c "^$1-") $(grep -c "^$1-" "$T_TMP/device")"; }
# round ROUND NAME COUNTS
round()
{
	write "$1"
	check "the records of round $1 are consumed" comes_true 240 consumed
	check_equal "$2" "$(counts "$1")" "$3"
}
# describe OPTION...: the rows of kafka-consumer-groups.sh, which only starts this class
describe()
{
	"${java[@]}" org.apache.kafka.tools.consumer.group.ConsumerGroupCommand --bootstrap-server "$B" \
		--describe --group g "$@" >"$T_TMP/tool" 2>&1
	grep '^g ' "$T_TMP/tool" || cat "$T_TMP/tool" >&2
}
stop() { kill "$1"; wait "$1"; }

topic_create t --partitions 4
: >"$T_TMP/java"
device
reader=$!
round 1 "a device reads all partitions" "0 40"
"${java[@]}" Member "$B" consumer t >>"$T_TMP/java" 2>"$T_TMP/java.log" &
consumer=$!
check "a consumer joins it, and gets two partitions" comes_true 240 has_count 2
round 2 "each of them reads half" "20 20"

wanted=$(for i in 0 1 2 3; do
	if has | grep -qx $i; then echo "$i 20 consumer-g-1"; else echo "$i 20 kbroker devices"; fi
done)
check_equal "Kafka's tool shows the end and the member of each partition" \
	"$(describe | awk '{ print $3, $5, ($9 == "devices" ? $8 " " : "") $9 }' | sort)" "$wanted"
check_equal "and both members, with two partitions each" \
	"$(describe --members | awk '{ print ($4 == "devices" ? $3 " " : "") $4, $5 }' | sort)" \
	"$(printf '%s\n' "consumer-g-1 2" "kbroker devices 2")"

stop "$reader"
check "the device's process ends, and the consumer gets all partitions" comes_true 240 has_count 4
round 3 "it reads all of them" "40 0"
device
reader=$!
check "a device joins the consumer, which gives up two partitions" comes_true 240 has_count 2
round 4 "each of them reads half again" "20 20"
stop "$consumer"
round 5 "the consumer leaves, and the device reads all partitions" "0 40"
stop "$reader"
check_equal "each record was read once" "$(java_got | sort - "$T_TMP/device")" "$(sort "$T_TMP/written")"
done_testing
