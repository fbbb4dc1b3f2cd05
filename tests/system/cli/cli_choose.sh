#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-only
# "consume" chooses records by key and header, and prints the latest value of each key.
. "$(dirname "$0")/../lib.sh"

broker_start
topic_create t --partitions 1
put() { kbroker produce "$1" -K : "${@:3}" <<<"${2// /$'\n'}"; }
get() { kbroker consume "$1" -f '%k=%s ' "${@:2}" 2>"$T_TMP/err"; }

# --- keys and headers ------------------------------------------------------------
put t "b:1 a:2 ab:3 gone:4" -H from=web -H x=a=b --timestamp -2h
put t "a:5 :6 7" -H from=app -H from=mail -H null -H empty=
put t "gone:" -Z
put t "void:"
check_equal "a key matches as a whole" "$(get t -e --key a)" "a=2 a=5 "
check_equal "one of several keys is enough" "$(get t -e -k ab -k b)" "b=1 ab=3 "
check_equal "an empty key is no null key" "$(get t -e --key '')" "=6 "
check_equal "a header's value may have an equals sign" "$(get t -e --header x=a=b)" "b=1 a=2 ab=3 gone=4 "
check_equal "a name alone matches a null value" "$(get t -e -H null)" "a=5 =6 =7 "
check_equal "an empty value does not" "$(get t -e -H null=)/$(get t -e -H empty=)" "/a=5 =6 =7 "
check_equal "a record needs all headers" "$(get t -e -H from=web -H null)/$(get t -e -H from=mail -H from=app -k a)" "/a=5 "
check_equal "--count counts the printed records" "$(get t -o earliest -k a -c 2)" "a=2 a=5 "
check_equal "--offset counts all records" "$(get t -e -o -5 -k a)" "a=5 "

topic_create busy --partitions 1
while echo other; do sleep 0.05; done >/dev/kbroker/busy/0 &
writer=$!
check "records that are not chosen do not put off the time-out" timeout 60 kbroker consume busy -k a --timeout-ms 1000
kill $writer
wait $writer 2>/dev/null

# --- latest values ---------------------------------------------------------------
check_equal "the latest values are sorted, without the removed key" "$(get t --latest)" "=6 a=5 ab=3 b=1 void= "
check "a record without a key is reported" grep -q 'records without a key (1)' "$T_TMP/err"
check_equal "--key chooses among them" "$(get t --latest -k a -k gone)" "a=5 "
check_equal "--header brings back no old value" "$(get t --latest -H from=web)" "ab=3 b=1 "
check_equal "--count takes the first keys" "$(get t --latest -c 2)/$(get t --latest -c 0)" "=6 a=5 /"
check_equal "--offset leaves out older keys" "$(get t --latest -o 4)" "=6 a=5 void= "
check_equal "--until gives the values of that time" "$(get t --latest --until -1h)" "a=2 ab=3 b=1 gone=4 "
check_equal "JSON has the whole record" "$(kbroker consume t --latest -k a --json)" "$(kbroker consume t -e -o 4 -c 1 --json)"
put t "gone:back"
check_equal "a removed key can return" "$(get t --latest -k gone)" "gone=back "

topic_create two --partitions 2
check "an empty topic has none" kbroker consume two --latest
put two "a:old b:old c:old" -p 1 --timestamp -2h
put two "a:new b:" -p 0 -Z --timestamp -1h
put two "c:last" -p 1 --timestamp -3h
check_equal "timestamps decide between partitions, offsets within one" "$(get two --latest)" "a=new c=last "
check "the command reports such keys" grep -q 'in several partitions (2)' "$T_TMP/err"

# --- tombstones follow their keys ------------------------------------------------
# keys TOPIC: the keys with a value in each partition, as compaction leaves them
keys() { for p in 0 1 2 3; do get "$1" --latest -p $p; done; }
has_early() { [ -n "$(get strays -e -k early)" ]; }
topic_create strays --partitions 3 --config cleanup.policy=compact
put strays "a:1 b:1 c:1 d:1" --partitioner crc32 -z lz4
put strays "e:1 f:1 g:1"
put strays "a:2 kept:2" -p 1
kbroker topic alter strays --partitions 4 >/dev/null
put strays "a: b: c: d: e: f: g:" -Z --json >"$T_TMP/summary"
check "only the input's records are counted" grep -q '"safe": *7,' "$T_TMP/summary"
check_equal "tombstones reach the values of any partitioner" "$(keys strays)" "kept=2 "
check_equal "--latest has no doubt" "$(get strays --latest; cat "$T_TMP/err")" "kept=2 "
put strays "usual:1 usual:" -Z
check_equal "other partitions get none" "$(get strays -e -k usual)" "usual=1 usual= "
for p in 0 1 2 3; do put strays "back:old" -p $p --timestamp -2h; done
put strays "back: back:new" -Z --timestamp -1h
check_equal "a value follows its tombstones at once" "$(get strays --latest -k back)" "back=new "
{
	echo early:
	wait_for 60 has_early
	for p in 0 1 2 3; do put strays "late:1" -p $p; done
	echo late:
} | kbroker produce strays -K : -Z
check_equal "a running command finds new values" "$(keys strays | grep -c late)" 0
for p in 0 1 2 3; do put strays "apart:1" -p $p; done
unshare --net kbroker produce strays -K : -Z <<<apart: 2>"$T_TMP/apart"
check "a command that cannot read the policy says so" grep -q 'cannot read cleanup' "$T_TMP/apart"
check_equal "and deletes the key everywhere" "$(keys strays | grep -c apart)" 0

topic_create many --partitions 1
seq 3000 | sed 's/.*/same:&/' | kbroker produce many -K : -z lz4
check_equal "replaced values take no memory" "$(get many --latest --max-memory 1k)" "same=3000 "
seq 3000 | sed 's/.*/&:&/' | kbroker produce many -K :
check_equal "many keys are printed" "$(kbroker consume many --latest -f '%k\n')" "$(seq 3000 | LC_ALL=C sort; echo same)"
check_equal "beyond the limit the command fails without output" "$(get many --latest --max-memory 64k; echo $?)" 1
check "it names the remedy" grep -q 'raise --max-memory' "$T_TMP/err"
check_equal "other keys take no memory" "$(get many --latest --max-memory 1k -k 7)" "7=7 "

done_testing
