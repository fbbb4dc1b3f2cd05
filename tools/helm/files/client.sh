#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Writes the settings of a Kafka client. A job's own script follows.
set -euo pipefail
tls=/run/secrets/tls
settings=/tmp/client.properties
{
	echo "security.protocol=$PROTOCOL"
	[ ! -s $tls/ca.crt ] || echo "ssl.ca.location=$tls/ca.crt"
	if [ "$CLIENT_AUTH" != none ]; then
		echo "ssl.certificate.location=$tls/tls.crt"
		echo "ssl.key.location=$tls/tls.key"
	fi
	if [[ $PROTOCOL = SASL* ]]; then
		echo sasl.mechanism=SCRAM-SHA-512
		echo sasl.username=admin
		printf 'sasl.password=%s\n' "${PASSWORD//\\/\\\\}"
	fi
} >$settings
admin() { "$1" --bootstrap-server "$BOOTSTRAP" --command-config $settings "${@:2}" </dev/null; }
await() { cub kafka-ready -b "$BOOTSTRAP" -c $settings "$1" 600; }
