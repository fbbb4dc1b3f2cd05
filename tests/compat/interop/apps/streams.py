#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A Kafka Streams application loses its directory, and restores its stores from the changelog topics."""
import re
import shutil
import subprocess

from confluent_kafka import Consumer, Producer
from confluent_kafka.admin import AdminClient, ConfigResource, NewTopic

from programs import BOOTSTRAP, HERE, KAFKA, UNIQUE, Programs, restart_broker, run, skip_unless
from tap import equal, say
from waits import comes_true

APPLICATION = "counts" + UNIQUE
# without a word about each broken connection
CLIENT = {"bootstrap.servers": BOOTSTRAP, "log_level": 3}
# the stores, and how their changelogs are cleaned
STORES = {"total": "compact", "daily": "compact,delete", "prices": "compact"}


def produce(topic, *records):
    producer = Producer(CLIENT)
    for key, value in records:
        producer.produce(topic + UNIQUE, value, key)
    if producer.flush(60):
        raise RuntimeError("records are not delivered")


class Results:
    """What the application has written"""

    def __init__(self):
        self.consumer = Consumer({**CLIENT, "group.id": "results" + UNIQUE,
                                  "auto.offset.reset": "earliest"})
        self.consumer.subscribe(["counts" + UNIQUE])
        self.got = set()

    def have(self, *wanted):
        """For wait_for()"""
        def read():
            message = self.consumer.poll(0.5)
            if message and not message.error():
                self.got.add(f"{message.key().decode()}: {message.value().decode()}")
            return self.got >= set(wanted)
        return read


def start(programs, config):
    """Returns whether it runs."""
    seen = programs.log("counts").count("\nrunning\n")
    programs.java("counts", "Counts", config, UNIQUE)
    return comes_true(lambda: programs.log("counts").count("\nrunning\n") > seen or programs.ended("counts"), 120) and \
        not programs.ended("counts")


def streams_group(programs):
    """kbroker has no streams groups."""
    config = programs.settings("streams.properties", UNIQUE=UNIQUE + "-refused")
    with open(config, "a", encoding="ascii") as file:
        file.write("group.protocol=streams\n")
    programs.java("refused", "Counts", config, UNIQUE)
    say(comes_true(lambda: programs.ended("refused"), 120) and
        "does not support the STREAMS group protocol" in programs.log("refused"),
        "with group.protocol=streams an application ends, and says why")


def main():
    admin = AdminClient(CLIENT)
    for future in admin.create_topics([NewTopic(name + UNIQUE, 1, 1) for name in ("words", "orders", "prices", "counts")],
                                      request_timeout=60).values():
        future.result(60)
    with Programs() as programs:
        subprocess.run(["javac", "-nowarn", "-d", programs.dir, "-cp", f"{KAFKA}/*", f"{HERE}/Counts.java"], check=True)
        config = programs.settings("streams.properties")
        if not say(start(programs, config), "an application creates its topics and starts"):
            return
        results = Results()
        produce("prices", ("tea", "3"), ("milk", "1"), ("tea", "4"))
        produce("words", *((None, word) for word in "a rose is a rose is a rose".split()))
        say(comes_true(results.have("rose: total 3", "is: daily 2", "a: total 3")), "it counts")
        produce("orders", ("tea", "a cup"))
        say(comes_true(results.have("tea: a cup costs 4")), "it joins a stream with a table")
        for store, policy in STORES.items():
            resource = ConfigResource(ConfigResource.Type.TOPIC, f"{APPLICATION}-{store}-changelog")
            equal(f"the changelog of {store}: cleanup.policy",
                  admin.describe_configs([resource], request_timeout=60)[resource].result(60)["cleanup.policy"].value, policy)

        say(programs.stop("counts") is not None, "it stops")
        shutil.rmtree(programs.path("state"))
        produce("words", (None, "rose"))
        produce("orders", ("milk", "a pint"))
        say(start(programs, config), "it starts without its directory")
        say(comes_true(results.have("rose: total 4", "rose: daily 4", "milk: a pint costs 1")), "it knows what it knew")
        restored = dict(re.findall(r"^restored (\S+) ([1-9]\d*)$", programs.log("counts"), re.M))
        equal("from its changelogs", sorted(restored), sorted(STORES))
        if restart_broker():
            produce("words", (None, "rose"))
            say(comes_true(results.have("rose: total 5", "rose: daily 5"), 120), "it goes on after a restart of the broker")
        results.consumer.close()
        streams_group(programs)


skip_unless(KAFKA, "Maven could not fetch Kafka Streams")
run(main)
