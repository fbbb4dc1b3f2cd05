#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""MirrorMaker 2 copies topics, their configs and the offsets of groups between Apache Kafka and the
broker, in both directions.
"""
import re

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, ConfigResource, NewPartitions, NewTopic

from programs import BOOTSTRAP, KAFKA, UNIQUE, Programs, free_port, run, skip_unless
from tap import equal, say
from waits import comes_true, wait_for

PARTITIONS = 3
GROUP = "readers" + UNIQUE


class Cluster:
    """One end"""

    def __init__(self, name, bootstrap):
        self.name, self.bootstrap = name, bootstrap
        self.admin = AdminClient({"bootstrap.servers": bootstrap, "log_level": 2})

    def topics(self):
        try:
            return self.admin.list_topics(timeout=10).topics
        except KafkaException:
            return {}

    def produce(self, topic, first, last):
        producer = Producer({"bootstrap.servers": self.bootstrap})
        for i in range(first, last + 1):
            producer.produce(topic, f"value {i}", f"key {i}", i % PARTITIONS, headers=[("number", str(i))])
        if producer.flush(60):
            raise RuntimeError("records are not delivered")

    def consume(self, topic, group, enough):
        """Read as a member of a group, which commits, until it has enough(of them) or a minute has passed."""
        consumer = Consumer({"bootstrap.servers": self.bootstrap, "group.id": group, "auto.offset.reset": "earliest",
                             "enable.auto.offset.store": False})
        consumer.subscribe([topic])
        got = set()

        def read():
            message = consumer.poll(0.5)
            if message and not message.error():
                got.add((message.partition(), message.key(), message.value(), tuple(message.headers() or ())))
                consumer.store_offsets(message)
            return enough(got)
        wait_for(read, pause=0.001)
        consumer.close()
        return got

    def committed(self, topic, group):
        """Of a group without members: how many records of the topic are behind it"""
        consumer = Consumer({"bootstrap.servers": self.bootstrap, "group.id": group})
        try:
            offsets = consumer.committed([TopicPartition(topic, i) for i in range(PARTITIONS)], timeout=30)
            return sum(max(0, partition.offset) for partition in offsets)
        finally:
            consumer.close()

    def config(self, topic, name):
        resource = ConfigResource(ConfigResource.Type.TOPIC, topic)
        return self.admin.describe_configs([resource], request_timeout=60)[resource].result(60)[name].value

    def alter(self, topic, **configs):
        resource = ConfigResource(ConfigResource.Type.TOPIC, topic)
        for name, value in configs.items():
            resource.set_config(name.replace("_", "."), value)
        self.admin.alter_configs([resource], request_timeout=60)[resource].result(60)


def records(first, last):
    return {(i % PARTITIONS, b"key %d" % i, b"value %d" % i, (("number", b"%d" % i),)) for i in range(first, last + 1)}


def start_kafka(programs):
    port, controller = free_port(), free_port()
    config = programs.settings("server.properties", PORT=port, CONTROLLER=controller)
    programs.java("format", "kafka.tools.StorageTool", "format", "-t", "AAAAAAAAAAAAAAAAAAAAAQ", "-c", config)
    if programs.running.pop("format").wait(120):
        raise RuntimeError("Kafka's directory is not formatted:\n" + programs.log("format"))
    programs.java("kafka", "kafka.Kafka", config)
    cluster = Cluster("kafka", f"127.0.0.1:{port}")
    wait_for(lambda: programs.ended("kafka") or "Kafka Server started" in programs.log("kafka"), 120)
    if programs.ended("kafka"):
        raise RuntimeError("Kafka does not start")
    return cluster


def direction(source, target, topic, seen):
    """What was there before the mirror, and what comes while it runs. The group has seen some of the records."""
    mirrored, way = f"{source.name}.{topic}", f"from {source.name} to {target.name}"
    say(comes_true(lambda: mirrored in target.topics(), 120), f"{way}: it creates the topic")
    equal("with its partitions", len(target.topics()[mirrored].partitions), PARTITIONS)
    source.produce(topic, 101, 200)
    wanted = records(1, 200)
    equal("it copies records", target.consume(mirrored, "audit", lambda got: len(got) >= 200), wanted)
    say(comes_true(lambda: target.committed(mirrored, GROUP) > 0), "it copies the offsets of a group")
    rest = target.consume(mirrored, GROUP, lambda got: got >= wanted - seen)
    say(rest >= wanted - seen, "the group misses no record there")
    say(len(rest) < 200, "and does not begin again")
    say(comes_true(lambda: target.config(mirrored, "retention.ms") == "7200000", 60), "it copies configs")
    source.alter(topic, retention_ms="10800000")
    say(comes_true(lambda: target.config(mirrored, "retention.ms") == "10800000", 60), "and their changes")
    source.admin.create_partitions([NewPartitions(topic, PARTITIONS + 1)], request_timeout=60)[topic].result(60)
    say(comes_true(lambda: len(target.topics()[mirrored].partitions) == PARTITIONS + 1, 60), "and new partitions")


def main():
    with Programs() as programs:
        kbroker, kafka = Cluster("kbroker", BOOTSTRAP), start_kafka(programs)
        orders, bills = "orders" + UNIQUE, "bills" + UNIQUE
        for cluster, topic in (kafka, orders), (kbroker, bills):
            cluster.admin.create_topics([NewTopic(topic, PARTITIONS, 1, config={
                "retention.ms": "7200000", "compression.type": "lz4", "segment.bytes": "10485760"})],
                request_timeout=60)[topic].result(60)
            cluster.produce(topic, 1, 100)
        seen = [cluster.consume(topic, GROUP, lambda got: len(got) >= 60) for cluster, topic in ((kafka, orders), (kbroker, bills))]
        config = programs.settings("mm2.properties", KAFKA=kafka.bootstrap)
        programs.java("mirror", "org.apache.kafka.connect.mirror.MirrorMaker", config)
        direction(kafka, kbroker, orders, seen[0])
        direction(kbroker, kafka, bills, seen[1])
        # it does not write the offsets of a group that has members at the other end
        complaints = [line for line in re.findall(r".* (?:ERROR|WARN) .*(?:Could not|Unable|failed|Exception).*", programs.log("mirror"))
                      if "Unable to sync offsets" not in line]
        say(not complaints, "it does not complain", "\n".join(complaints))
        say(programs.stop("mirror") is not None, "it stops")


skip_unless(KAFKA, "Maven could not fetch Apache Kafka")
run(main)
