#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-only
# clock: real, because it reads beside a writer that never pauses
# "kbroker log" reads the journal that the module writes, and its advice about a lost one works.
. "$(dirname "$0")/../lib.sh"

log=$T_DIR/t-0
segment=$log/00000000000000000000.log
written=0

has_marker() { compgen -G "$log/journal.*" >/dev/null; }
write_line() { echo $((++written)) >/dev/kbroker/t/0; }
write_until_marked() { write_line; has_marker; }
dumped() { kbroker log dump "$1" --format '%s\n'; }

# crash: the last ten lines are only in the journal. $size is that of the segment without them.
crash()
{
	comes_true 60 write_until_marked || bail "the log does not join the journal"
	for _ in {1..10}; do write_line; done
	kbroker broker stop --crash
	size=$(kbroker log dump "$log" --offset $((written - 10)) --count 1 | awk '$1 ~ /^[0-9]+$/ { print $5 }')
	truncate -s "$size" "$segment"
}

broker_start --config log.flush.offset.checkpoint.interval.ms=3600000
topic_create t --partitions 1
topic_create busy --partitions 1
while :; do echo x; done >/dev/kbroker/busy/0 &
writer=$!
comes_true 60 compgen -G "$T_DIR/busy-0/journal.*" || bail "no journal is created"
for _ in {1..5}; do kbroker log check "$T_DIR"; kbroker log dump "$T_DIR"/journal.[01]; done >"$T_TMP/live" 2>&1
check_equal "a journal that is being written is sound" "$(grep -E 'journal.* (corrupt|missing)' "$T_TMP/live")" ""
check "its entries are listed" grep -q "log busy-0" "$T_TMP/live"
kill $writer
wait $writer

crash
check_equal "a dump has all acknowledged records" "$(dumped "$log")" "$(seq $written)"
check "the check counts what only the journal has" grep -q '^good: .*only in the journal' <(kbroker log check "$log")
cp -a "$T_DIR" "$T_TMP/copy"
check "the broker starts" kbroker broker start --dir "$T_DIR" --config log.flush.offset.checkpoint.interval.ms=3600000
check "it has restored the same records" kbroker log compare "$T_TMP/copy/t-0" "$log"

crash
rm "$T_DIR"/journal.[01]
check_fails "a lost journal is an error" 'its journal in .* is missing' kbroker log check "$T_DIR"
kbroker broker start --dir "$T_DIR"
check_fails "also while the broker runs" 'its journal in .* is missing' kbroker log check "$log"
check_fails "which stops the log" corrupt kbroker consume t --from-beginning --exit
kbroker broker stop
check_fails "the check advises a repair" 'kbroker repair --dir' kbroker log check "$T_DIR"
check "which works" kbroker repair --dir "$T_DIR" --yes
kbroker broker start --dir "$T_DIR"
check_equal "the log then has the other records" "$(kbroker consume t --from-beginning --exit)" \
	"$(seq $((written - 10)))"
done_testing
