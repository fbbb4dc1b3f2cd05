#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Kafka's share consumers, and its tools for share groups."""
import os

from confluent_kafka import Producer

from programs import BOOTSTRAP, KAFKA, TOOLS, UNIQUE, run, skip_unless, tool

TOPIC, GROUP = "jobs" + UNIQUE, "workers" + UNIQUE
CONFIGS = TOOLS + "ConfigCommand", "--entity-type", "groups", "--entity-name", GROUP
GROUPS = TOOLS + "consumer.group.ShareGroupCommand"
CONSOLE = TOOLS + "consumer.ConsoleShareConsumer", "--topic", TOPIC, "--group", GROUP, "--formatter-property", "print.delivery=true"


def main():
    producer = Producer({"bootstrap.servers": BOOTSTRAP, "compression.type": "lz4", "linger.ms": 100})
    for number in range(10):
        producer.produce(TOPIC, f"job {number}", partition=0)
    producer.flush(60)
    tool("kafka-configs sets a config of a group", "^Completed", *CONFIGS, "--alter", "--add-config", "share.auto.offset.reset=earliest")
    tool("and describes it", r"share\.auto\.offset\.reset=earliest", *CONFIGS, "--describe")
    tool("kafka-console-share-consumer releases one job", r"^Delivery:1\sjob 0$", *CONSOLE, "--max-messages", "1", "--release",
         "--command-property", "share.acquire.mode=record_limit", "--command-property", "max.poll.records=1")
    tool("and gets it again, with the others", r"^Delivery:[23]\sjob 0\n(Delivery:[12]\sjob \d\n){9}", *CONSOLE, "--max-messages", "10")
    tool("kafka-share-groups lists the group", f"^{GROUP} +Empty", GROUPS, "--list", "--state")
    tool("shows that all jobs are done", rf"^{GROUP} +{TOPIC} +0 +10 +0\b", GROUPS, "--describe", "--group", GROUP)
    tool("and resets it", rf"^{GROUP} +{TOPIC} +0 +0\b", GROUPS, "--reset-offsets", "--to-earliest", "--execute", "--group", GROUP, "--topic", TOPIC)
    tool("kafka-verifiable-share-consumer accepts them again", '"offsets_acknowledged".*"success":true', TOOLS + "VerifiableShareConsumer",
         "--topic", TOPIC, "--group-id", GROUP, "--max-messages", "10", "--acknowledgement-mode", "sync")
    tool("kafka-share-groups deletes the offsets", f"^{TOPIC} +Successful", GROUPS, "--delete-offsets", "--group", GROUP, "--topic", TOPIC)
    tool("kafka-share-consumer-perf-test then gets all jobs", r", 10, \d+$", TOOLS + "ShareConsumerPerformance", "--topic", TOPIC,
         "--group", GROUP, "--num-records", "10", "--timeout", "60000")
    tool("kafka-share-groups deletes the group", "was successful", GROUPS, "--delete", "--group", GROUP)


skip_unless(os.path.join(KAFKA, "pom.xml"), "Maven could not fetch Apache Kafka")
run(main)
