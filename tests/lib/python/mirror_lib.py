# SPDX-License-Identifier: GPL-2.0-only
"""For the tests of mirrors: a Kafka or a kbroker as confluent-kafka sees it."""
import collections
import time

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, ConfigResource, NewPartitions, NewTopic

from waits import wait_for

# timestamp: (its type, ms)
Record = collections.namedtuple("Record", "offset key value headers timestamp")


class Site:
    def __init__(self, bootstrap):
        self.bootstrap = bootstrap

    def settings(self, more=None):
        return {"bootstrap.servers": self.bootstrap, "log_level": 0} | (more or {})

    def producer(self, more=None):
        return Producer(self.settings({"enable.idempotence": True} | (more or {})))

    def consumer(self, group="test-reader", more=None):
        return Consumer(self.settings({"group.id": group, "enable.auto.commit": False, "fetch.wait.max.ms": 50} | (more or {})))

    def administer(self, method, items):
        admin = AdminClient(self.settings())
        return [future.result(60) for future in getattr(admin, method)(items, request_timeout=60).values()]

    def topics(self):
        """{name: partitions}"""
        return {name: len(topic.partitions) for name, topic in AdminClient(self.settings()).list_topics(timeout=60).topics.items()}

    def create(self, topic, partitions=1, configs=None):
        self.administer("create_topics", [NewTopic(topic, partitions, 1, config=configs or {})])
        wait_for(lambda: self.topics().get(topic) == partitions)

    def delete(self, topic):
        self.administer("delete_topics", [topic])
        wait_for(lambda: topic not in self.topics())

    def grow(self, topic, partitions):
        self.administer("create_partitions", [NewPartitions(topic, partitions)])
        wait_for(lambda: self.topics().get(topic) == partitions)

    def alter(self, topic, configs):
        """These replace all of its configs."""
        self.administer("alter_configs", [ConfigResource("topic", topic, configs)])

    def configs(self, topic):
        return {name: entry.value for name, entry in self.administer("describe_configs", [ConfigResource("topic", topic)])[0].items()}

    def commit(self, group, topic, offsets):
        consumer = self.consumer(group)
        consumer.commit(offsets=[TopicPartition(topic, *each) for each in enumerate(offsets)], asynchronous=False)
        consumer.close()

    def committed(self, group, topic, partitions=1):
        consumer = self.consumer(group)
        found = consumer.committed([TopicPartition(topic, number) for number in range(partitions)], 60)
        consumer.close()
        return [each.offset for each in found]

    def read(self, topic, isolation="read_committed"):
        """For each partition: ([Record], the offset at which it ends)"""
        count = self.topics()[topic]
        consumer = self.consumer(more={"enable.partition.eof": True, "isolation.level": isolation, "check.crcs": True})
        consumer.assign([TopicPartition(topic, number, OFFSET_BEGINNING) for number in range(count)])
        records, ends, deadline = [[] for _ in range(count)], {}, time.monotonic() + 240
        while len(ends) < count:
            if time.monotonic() > deadline:
                raise RuntimeError(f"{topic} of {self.bootstrap} does not end")
            message = consumer.poll(1)
            if message is None or message.partition() in ends:
                continue
            if not message.error():
                records[message.partition()].append(
                    Record(message.offset(), message.key(), message.value(), message.headers(), message.timestamp()))
            elif message.error().code() == KafkaError._PARTITION_EOF:
                ends[message.partition()] = message.offset()
            else:
                raise KafkaException(message.error())
        consumer.close()
        return [(records[number], ends[number]) for number in range(count)]


def difference(wanted, got):
    """The first one between two results of read(), or "" """
    if len(wanted) != len(got):
        return f"{len(got)} partitions, not {len(wanted)}"
    for number, ((records, end), (copies, copy_end)) in enumerate(zip(wanted, got)):
        for record, copy in zip(records, copies):
            if record != copy:
                return f"partition {number}: {copy!r:.300}, not {record!r:.300}"
        if (len(records), end) != (len(copies), copy_end):
            return f"partition {number}: {len(copies)} records up to {copy_end}, not {len(records)} up to {end}"
    return ""
