#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck disable=SC2154
# Writes records to a new topic with a partition on each broker, and reads them back.
topic=kbroker-helm-test-$EPOCHSECONDS-$RANDOM
count=$((100 * BROKERS))

await "$BROKERS"
admin kafka-topics --create --topic "$topic" --partitions "$BROKERS"
trap 'admin kafka-topics --delete --topic "$topic"' EXIT
seq "$count" | sed 's/.*/&:&/' |
	kafka-console-producer --bootstrap-server "$BOOTSTRAP" --producer.config "$settings" \
		--topic "$topic" --property parse.key=true --property key.separator=:
kafka-console-consumer --bootstrap-server "$BOOTSTRAP" --consumer.config "$settings" \
	--topic "$topic" --from-beginning --max-messages "$count" --timeout-ms 60000 |
	sort -n >/tmp/read
if ! seq "$count" | cmp -s - /tmp/read; then
	echo "$count records were written, but $(sort -u /tmp/read | wc -l) came back" >&2
	exit 1
fi
echo "$count records were written and read back."
