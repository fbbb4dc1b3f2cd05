#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-only
# Replaces Kafka's command of this name (KAFKA_PATH) for librdkafka's tests; KAFKA_JARS has Kafka's classes.
exec java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Xmx256m -cp "$CLASSPATH:$KAFKA_JARS/*" "$@"
