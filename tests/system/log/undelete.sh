#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-only
# tier: check
# Deleted topics: listed with the space they take, brought back with their
# records, removed at once on request.
. "$(dirname "$0")/../lib.sh"

json_begin
lines() { kbroker consume "$1" --from-beginning --exit | tr '\n' ' '; }
deleted() { json '[t["topic"] for t in d]' kbroker topic list --deleted --json; }
kept() { find "$T_DIR" -maxdepth 1 -name "*deleted-*" | wc -l; }

broker_start
topic_create orders --partitions 2 --config segment.bytes=1048576 --mode 0640
printf 'one\ntwo\n' >/dev/kbroker/orders/1
check "a topic is deleted" kbroker topic delete orders
check "another of its name can be created at once" kbroker topic create orders
echo new >/dev/kbroker/orders/0
check_equal "the deleted one is listed" \
	"$(json 'd[0]["topic"], d[0]["partitions"], d[0]["bytes"] > 0, d[0]["until_ms"] - d[0]["deleted_ms"]' \
		kbroker topic list --deleted --json)" "orders 2 True 259200000"
check "as a table, too" grep -qP '^orders\t2\t' <(kbroker topic list --deleted)
check_fails "it cannot have the name of the new one" "--as" kbroker topic undelete orders
check "the broker restarts" broker_stop
check "with it" kbroker broker start --dir "$T_DIR"
check "it comes back under another name" kbroker topic undelete orders --as old
check_equal "with its records" "$(lines old)" "one two "
check_equal "its configs and its mode" \
	"$(json 'd[0]["partitions"], d[0]["mode"], d[0]["configs"]["segment.bytes"]' kbroker topic describe old --json)" \
	"2 0640 1048576"
check_equal "the new one is untouched" "$(lines orders)" "new "
check_equal "nothing is left of the deletion" "$(deleted) $(kept)" "[] 0"
check_fails "nor can it come back twice" "list --deleted" kbroker topic undelete orders --as older

check "delete --now" kbroker topic delete old --now
check_equal "keeps nothing" "$(deleted) $(kept)" "[] 0"
check "a deletion" kbroker topic delete orders
check_equal "that is kept" "$(deleted)" "['orders']"
check_equal "its records can be read by hand" \
	"$(kbroker log dump --format '%s\n' "$T_DIR"/orders-0.deleted-*-stray | tr '\n' ' ')" "new "
check "can be completed by --now" kbroker topic delete orders --now
check_equal "afterwards nothing is left" "$(deleted) $(kept)" "[] 0"
status 1 "nor is there anything to delete" kbroker topic delete orders --now

topic_create short --partitions 1
echo x >/dev/kbroker/short/0
kbroker topic delete short
check "a shorter time" kbroker broker alter --config deleted.topic.retention.ms=0
check "removes what was kept" comes_true 60 bash -c '[ "$(kbroker topic list --deleted --json | tr -d " \n")" = "[]" ]'
check "the broker stops" broker_stop
done_testing
