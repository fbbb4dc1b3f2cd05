# SPDX-License-Identifier: GPL-2.0-only
"""Transforms with --bootstrap-server, against the broker on 127.0.0.1:9092, whichever that is."""
import contextlib
import os
import random
import signal
import threading

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, ConfigResource, NewTopic
from serve_lib import PATIENCE, Launcher, call, proc_file, processes
from tap import diag, equal, say
from waits import wait_for

SERVER = "127.0.0.1:9092"
CLIENT = {"bootstrap.servers": SERVER, "log_level": 0, "reconnect.backoff.max.ms": 200}
READER = CLIENT | {"group.id": "test", "enable.auto.commit": False, "fetch.wait.max.ms": 20,
                   "enable.partition.eof": True}


def create(*topics, partitions=1, **configs):
    """An underscore in the name of a config stands for a dot."""
    admin = AdminClient(CLIENT)
    configs = {name.replace("_", "."): str(value) for name, value in configs.items()}
    for done in admin.create_topics([NewTopic(topic, partitions, config=configs)
                                     for topic in topics]).values():
        done.result(PATIENCE)
    wait_for(lambda: set(topics) <= set(admin.list_topics(timeout=PATIENCE).topics), PATIENCE)


def configs_of(topic):
    admin = AdminClient(CLIENT)
    [done] = admin.describe_configs([ConfigResource("topic", topic)]).values()
    return {name: entry.value for name, entry in done.result(PATIENCE).items()}


def produce(topic, records):
    """Each record is a value, or the arguments of Producer.produce()."""
    failures = []
    producer = Producer(CLIENT | {"enable.idempotence": True, "delivery.report.only.error": True,
                                  "queue.buffering.max.messages": 0,
                                  "on_delivery": lambda error, _: failures.append(error)})
    producer.list_topics(topic, PATIENCE)
    for record in records:
        producer.produce(topic, **(record if isinstance(record, dict) else {"value": record}))
    if producer.flush(PATIENCE) or failures:
        raise RuntimeError(f"cannot produce to {topic}: {failures[:1]}")


def read(topic, take=lambda record: record.value()):
    """Returns a list for each partition, with what @take makes of its committed records."""
    with Consumer(READER) as consumer:
        found = [[] for _ in consumer.list_topics(topic, PATIENCE).topics[topic].partitions]
        consumer.assign([TopicPartition(topic, i, -2) for i in range(len(found))])
        ended = set()
        while len(ended) < len(found):
            for record in consumer.consume(10000, 0.02):
                if not record.error():
                    found[record.partition()].append(take(record))
                elif record.error().name() == "_PARTITION_EOF":
                    ended.add(record.partition())
    return found


@contextlib.contextmanager
def progress_of(group, topic, partitions):
    """Gives a function that returns the sum of the group's offsets."""
    with Consumer(READER | {"group.id": group, "isolation.level": "read_uncommitted"}) as consumer:
        def progress():
            with contextlib.suppress(Exception):
                asked = [TopicPartition(topic, i) for i in range(partitions)]
                return sum(max(at.offset, 0) for at in consumer.committed(asked, 2))
            return 0
        yield progress


def words_of(source, target, *more):
    return "transform", source, target, "-G", source, "--bootstrap-server", SERVER, *more


def transform(source, target, *more, **how):
    """Runs a transform, whose group has the name of its input, until it is idle."""
    return call(*words_of(source, target, "--idle", "100ms", *more), **how)


def start(source, target, *more, **how):
    return Launcher(*words_of(source, target, *more), **how)


def kill_commands(done, pause):
    """Keeps killing the runs of the command."""
    while not done.wait(pause):
        for pid in processes():
            if proc_file(pid, "comm") == "sed\n":
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)


def exactly_once(count, rounds, restart_broker):
    """Numbered records pass two copies, while commands, copies and the broker are killed."""
    def copy():
        return start("numbers", "copied", "--batch-records", max(count // rounds // 40, 1), "--",
                     "sed", "s/^/n/")

    def kill_copy(which):
        ended.append(copies[which].end(signal.SIGKILL))
        copies[which] = copy()

    def suspend_copy(which):
        """The other copy takes its partitions, and it then tries to commit what it has read."""
        copies[which].process.send_signal(signal.SIGSTOP)
        wait_for(lambda: progress() >= fed, PATIENCE, 0.1)
        copies[which].process.send_signal(signal.SIGCONT)

    partitions, ended, done, fed = 4, [], threading.Event(), 0
    faults = [kill_copy, lambda _: restart_broker(), suspend_copy] * rounds
    create("numbers", "copied", partitions=partitions)
    copies = [copy(), copy()]
    threading.Thread(target=kill_commands, args=(done, 0.05), daemon=True).start()
    with progress_of("numbers", "numbers", partitions) as progress:
        for turn, fault in enumerate(faults, 1):
            before, fed = fed, count * turn // len(faults)
            produce("numbers", ({"value": str(n), "partition": n % partitions}
                                for n in range(before, fed)))
            # The fault comes while this part of the records is being transformed.
            wait_for(lambda: progress() > before, PATIENCE, 0.005)  # noqa: B023
            fault(random.randrange(2))
        wait_for(lambda: progress() >= count, PATIENCE, 0.1)
    done.set()
    last = [each.end(signal.SIGTERM) for each in copies]
    diag("".join(said for _, said in ended + last)[-3000:])
    equal("no copy exits by itself, and SIGTERM ends one with status 0",
          [status for status, _ in ended + last], [-signal.SIGKILL] * rounds + [0, 0])
    found = read("copied")
    say(found == [[b"n%d" % n for n in range(i, count, partitions)] for i in range(partitions)],
        f"{count} records arrive exactly once and in order", [len(each) for each in found])
