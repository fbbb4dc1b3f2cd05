#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Creates the topics of the values, adds missing partitions, and sets their configs.
field() { jq -r "$1 // empty" <<<"$topic"; }

# described NAME: prints a number from the first line of the topic's description
described()
{
	admin kafka-topics --describe --topic "${name//./\\.}" | sed -nE "s/.*$1: *([0-9]+).*/\1/p"
}

while read -r topic; do
	name=$(field .name) partitions=$(field .partitions) replicas=$(field .replicationFactor)
	mapfile -t configs < <(field '(.config // {} | to_entries[] | "\(.key)=\(.value)")')
	admin kafka-topics --create --if-not-exists --topic "$name" "${configs[@]/#/--config=}" \
		${partitions:+--partitions "$partitions"} \
		${replicas:+--replication-factor "$replicas"}

	present=$(described PartitionCount)
	if ((${partitions:-0} > present)); then
		admin kafka-topics --alter --topic "$name" --partitions "$partitions"
	elif ((${partitions:-$present} < present)); then
		echo "topic $name has $present partitions, and their number can only grow" >&2
		exit 1
	fi
	present=$(described ReplicationFactor)
	if ((${replicas:-$present} > present)); then
		echo "topic $name has $present replicas; to add more, run in a broker's pod:" \
			"kbroker-serve cluster rebalance --replication-factor $replicas" >&2
		exit 1
	fi
	if ((${#configs[@]})); then
		list=$(field '(.config | to_entries | map("\(.key)=[\(.value)]") | join(","))')
		admin kafka-configs --alter --entity-type topics --entity-name "$name" \
			--add-config "$list"
	fi
done < <(jq -c '.[]' <<<"$TOPICS")
