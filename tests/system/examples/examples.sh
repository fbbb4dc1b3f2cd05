#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-only
# timeout: 900
# The examples in Go and Rust have the same commands, so they get the same checks. The command kbroker is their peer.
. "$(dirname "$0")/../lib.sh"

FORMAT='%p %o %k %h %s\n'
# The largest value without key and headers: the default max.message.bytes, less the fields of a batch and a record
LARGEST=$((1048588 - 61 - 11))

example() { timeout 120 "$KBROKER_EXAMPLES/$language" "$@"; }
to_full_disk() { "$@" >/dev/full; }
stored() { kbroker consume "$1" --exit --format "${2:-$FORMAT}"; }
is_large() { stored "$1" %s | cmp - "$T_TMP/large"; }

keys()
{
	local topic=$language-keys key

	topic_create "$topic" --partitions 3
	topic_create "$topic-peer" --partitions 3
	for key in alice bob carol dave alice alice; do
		printf 'for %s' $key | example produce "$topic" $key source=web empty=
		echo "$key:for $key"
	done | kbroker produce "$topic-peer" --key-separator : --header source=web --header empty= 2>/dev/null
	check_equal "$language: keys, headers and partitions are those of the command" \
		"$(stored "$topic" | sort)" "$(stored "$topic-peer" | sort)"

	echo '{"value": null, "headers": ["null", null, "next", "one"], "partition": 0}' |
		kbroker produce "$topic" --input json 2>/dev/null
	status 0 "$language: consume" example consume "$topic"
	check_equal "$language: it prints every record, also one with null fields" "$(sort "$T_TMP/out")" \
		"$(stored "$topic" | sed -E 's/ null[^,]*,/ null=,/' | sort)"

	cp "$T_TMP/out" "$T_TMP/all"
	check_fails "$language: a member fails if it cannot print" '[Nn]o space left' to_full_disk example group "$topic" "$topic" 1
	check_equal "$language: two members in turn get each record once, also that one" \
		"$({ example group "$topic" "$topic" 3 && example group "$topic" "$topic" 4; } | sort)" "$(sort "$T_TMP/all")"
	check_equal "$language: the last record was committed, too" "$(kbroker consume "$topic" --group "$topic" --exit)" ""
	check_fails "$language: a missing topic is named" '/dev/kbroker/typo/all: [Nn]o such file' example produce typo k
	status 2 "$language: a wrong command line" example produce
}

large()
{
	local topic=$language-large

	topic_create "$topic" --partitions 1
	check "$language: the largest record is produced" example produce "$topic" k <"$T_TMP/large"
	check "$language: it is stored whole" is_large "$topic"
	check_fails "$language: one byte more is refused" '[Mm]essage too long' example produce "$topic" kk <"$T_TMP/large"
	echo after >"/dev/kbroker/$topic/0"
	stored "$topic" >"$T_TMP/wanted"
	example consume "$topic" >"$T_TMP/got"
	check "$language: a consumer gets it, and the next one" cmp "$T_TMP/got" "$T_TMP/wanted"
	example group "$topic" "$topic" 2 >"$T_TMP/got"
	check "$language: so does a member" cmp "$T_TMP/got" "$T_TMP/wanted"
}

transactions()
{
	local topic=$language-txn

	topic_create "$topic-1" --partitions 1
	topic_create "$topic-2" --partitions 1
	topic_create "$topic-small" --partitions 1 --config max.message.bytes=1000
	check_fails "$language: a transaction fails at its second topic" "$topic-small/all: [Mm]essage too long" \
		example transaction "$topic-1" "$topic-small" k <"$T_TMP/large"
	check "$language: another one is committed" example transaction "$topic-1" "$topic-2" k <"$T_TMP/large"
	check "$language: the first topic has only its record" comes_true 60 is_large "$topic-1"
	check "$language: the second topic has it, too" is_large "$topic-2"
	check_equal "$language: a marker follows it there" \
		"$(echo next >"/dev/kbroker/$topic-2/0" && stored "$topic-2" '%o ')" "0 2 "
}

queue()
{
	local topic=$language-jobs files=$T_TMP/$language log=$T_TMP/$language.log worker result=0

	topic_create "$topic" --partitions 1
	mkdir -p "$files/blocked"
	example produce "$topic" k <"$T_TMP/large"
	echo rejected | example produce "$topic" .hidden
	echo retried | example produce "$topic" blocked
	example work "$topic" "$topic" "$files" >"$log" 2>&1 &
	worker=$!
	wait_for 120 grep 'job 0/2, attempt 2' "$log"
	check_equal "$language: a worker accepts, rejects and retries" "$(head -n 4 "$log" | cut -d : -f 1,2)" \
		"$(printf 'job 0/%s\n' '0, attempt 1: accepted' '1, attempt 1: rejected' '2, attempt '{1,2}': failed')"
	check "$language: it has saved the largest job" cmp "$files/k" "$T_TMP/large"
	wait_for 60 test -e "/dev/kbroker/dlq.$topic.$topic/all"
	check "$language: the rejected job is a dead letter" timeout 60 grep -q -x rejected "/dev/kbroker/dlq.$topic.$topic/all"
	check "$language: the broker has counted one job as accepted" grep -E 'accepted\s+1\b' <(kbroker group describe "$topic")
	kbroker topic delete "$topic" --now >/dev/null 2>&1
	wait $worker || result=$?
	check_equal "$language: the worker fails when its topic is deleted" "$result $(grep -c "^example: .*/$topic/" "$log")" "1 1"
}

# The short program of programs.rst
go_lines()
{
	local reader

	topic_create logs --partitions 1
	{ echo a; head -c $LARGEST /dev/zero | tr '\0' x; printf '\nb\n'; } >"$T_TMP/wanted"
	cat "$T_TMP/wanted" >/dev/kbroker/logs/0
	echo "from Go" >>"$T_TMP/wanted"
	"$KBROKER_EXAMPLES/go-lines" >"$T_TMP/got" &
	reader=$!
	wait_for 60 grep -q 'from Go' "$T_TMP/got"
	check "go: the short program reads past the largest record" cmp "$T_TMP/got" "$T_TMP/wanted"
	kill $reader
}

broker_start
head -c $((LARGEST - 1)) /dev/urandom >"$T_TMP/large"
for language in go rust; do
	if [ ! -x "$KBROKER_EXAMPLES/$language" ]; then
		skip "$language" "there is no compiler"
		continue
	fi
	keys
	large
	transactions
	queue
	[ $language != go ] || go_lines
done
done_testing
