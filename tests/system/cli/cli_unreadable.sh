#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-only
# Markers, aborted records and open transactions in exports and in the lag of groups; partitions that a
# group has not touched; the lag in time.
. "$(dirname "$0")/../lib.sh"

json_begin
end_is() { [ "$(json 'd["partitions"][0]["high_watermark"]' kbroker partition describe "$1" 0 --json)" = "$2" ]; }
commit() { echo "$2" | tr ' ' '\n' | kbroker produce "$1" --transaction; }
abort() { kbroker transaction run sh -c "echo $2 | kbroker produce $1; false" 2>/dev/null; }
dump() { kbroker log dump --format '%s,' "$@" 2>"$T_TMP/err" | tr '\0' 0; }
lag() { json '*(d[0][key] for key in ("lag_records", "held_records", "lag_ms", "lag_bytes"))' kbroker group describe "$1" --json; }

broker_start --config offsets.topic.num.partitions=1 --config transaction.state.log.num.partitions=1

# --- lag ---
topic_create t
commit t "a b c"
wait_for 60 end_is t 4
kbroker group reset-offsets g --topic t --to-offset 3 >/dev/null
check_equal "a marker is no lag" "$(lag g)" "0 0 0 0"
check_equal "the committed offset is shown as it is" \
	"$(json 'd[0]["offsets"][0]["current_offset"]' kbroker group describe g --json)" 3
abort t aborted
wait_for 60 end_is t 6
check_equal "nor is an aborted transaction" "$(lag g)" "0 0 0 0"
kbroker broker stop
kbroker broker start --dir "$T_DIR"
check_equal "nor are they after a start" "$(lag g)" "0 0 0 0"
echo d >/dev/kbroker/t/0
check_equal "a record behind them is" "$(lag g | cut -d ' ' -f 1,2)" "1 0"

# --- exports ---
mkfifo "$T_TMP/go"
kbroker transaction run --timeout 10m sh -c "echo open | kbroker produce t; read -r _ <$T_TMP/go" &
running=$!
wait_for 60 end_is t 8
echo e >/dev/kbroker/t/0
check_equal "a dump has the committed records" "$(dump "$T_DIR"/t-0)" "a,b,c,d,e,"
check "and names the open transaction" grep -q "warning: .*1 record.*not ended" "$T_TMP/err"
check_equal "so has that of a segment" "$(dump "$T_DIR"/t-0/*.log)" "a,b,c,d,e,"
check_equal "--uncommitted has all records" "$(dump "$T_DIR"/t-0 --uncommitted)" "a,b,c,aborted,d,open,e,"
for options in --exit "--exit --group h" "--from-beginning --timeout-ms 200" "--timeout-ms 200 --group i"; do
	# shellcheck disable=SC2086 # words
	check_equal "consume $options" "$(kbroker consume t $options -D , 2>"$T_TMP/err"; echo $?)" "a,b,c,d,0"
	check "says what is held back" grep -q "warning: .*open transaction.* 2 record" "$T_TMP/err"
done
check_equal "not if it has all that was asked for" "$(kbroker consume t --exit --count 1 2>&1)" a
echo >"$T_TMP/go"
wait $running
wait_for 60 end_is t 10
check_equal "after the commit nothing is held back" "$(kbroker consume t --exit -D , 2>&1)" "a,b,c,d,open,e,"

topic_create rolls --config segment.bytes=16384
big=$(printf '%010000d' 0)
kbroker transaction run sh -c "echo $big | kbroker produce rolls; echo $big | kbroker produce rolls"
wait_for 60 end_is rolls 3
check_equal "a transaction may end in a later segment" \
	"$(kbroker log dump --format '%o,' "$T_DIR"/rolls-0/00000000000000000000.log 2>&1)" "0,"
cp "$T_DIR"/rolls-0/00000000000000000000.log "$T_TMP/cut.log"
truncate -s 5000 "$T_TMP/cut.log"
check_fails "an export that leaves out what it cannot read fails" "warning: .*incomplete" \
	kbroker log dump --format '%s,' "$T_TMP/cut.log" --uncommitted

# --- partitions that a group has not touched ---
topic_create wide --partitions 4
for i in 0 1 2; do
	seq 1000 >/dev/kbroker/wide/$i
done
# On the simulated clock the records age only during a sleep.
sleep 0.01
kbroker consume wide --group w --count 5 >/dev/null
check_equal "the lag of a group that has read a little" "$(lag w | cut -d ' ' -f 1)" 2995
kbroker group reset-offsets one --topic wide:0 --to-latest >/dev/null
check_equal "and of one that has read one partition" \
	"$(json 'd[0]["lag_records"], d[0]["lag_bytes"] > 2000, d[0]["lag_ms"] > 0' kbroker group describe one --json)" "2000 True True"
check_equal "in top" "$(json '[g["lag_records"] for g in d["groups"] if g["group"] == "one"]' kbroker top --json --count 1)" "[2000]"
check_fails "these have no offsets to delete" "no committed offsets" kbroker group delete one --offsets wide:1

# --- the lag in time is the age of the next record ---
hours() { json 'd[0]["lag_ms"] // 3600000' kbroker group describe "$1" --json; }
stamped() { seq "$2" | kbroker produce "$1" --timestamp="$3"; }
topic_create ages
stamped ages 10 -49h
stamped ages 490 -6h
stamped ages 500 -1s
for offset in 0 10 499 500; do
	kbroker group reset-offsets "at$offset" --topic ages --to-offset $offset >/dev/null
done
check_equal "each group has its own age" \
	"$(hours at0) $(hours at10) $(hours at499) $(hours at500)" "49 6 6 0"
topic_create late --partitions 2
topic_create held --partitions 1 --config retention.hold.groups=untouched \
	--config retention.ms=1h
for age in -49h -6h -1s; do
	stamped held 10 $age
	seq 10 | kbroker produce late --partition 1 --timestamp=$age
done
kbroker group reset-offsets untouched --topic late:0 --to-latest >/dev/null
kbroker partition delete-records late 1 --offset 10 >/dev/null
check_equal "without an offset it is that of the log start" "$(hours untouched)" 6
kbroker partition delete-records held --offset 10 >/dev/null
kbroker broker stop
kbroker broker start --dir "$T_DIR"
# top lists all partitions, which reads no other log start from the disk.
is_held() { kbroker top --json --count 1 | grep -q 'Topic held is held .* is 6.0 h old'; }
check "top has the exact age of a held topic's first record" comes_true 5 is_held
check_equal "both are known after a start" "$(hours at499) $(hours untouched)" "6 6"
done_testing
