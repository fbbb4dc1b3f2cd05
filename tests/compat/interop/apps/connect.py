#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Kafka Connect copies the lines of a file through a topic into another file. Workers restart, die and
replace each other, and the broker restarts. All that Connect knows is in three compacted topics.
"""
import glob
import json
import signal

from confluent_kafka import OFFSET_BEGINNING, Consumer, TopicPartition

from programs import BOOTSTRAP, KAFKA, UNIQUE, Programs, Worker, restart_broker, run, skip_unless
from tap import equal, say
from waits import comes_true, wait_for


def committed(topic):
    """The values in a topic of one partition, without those of aborted transactions"""
    consumer = Consumer({"bootstrap.servers": BOOTSTRAP, "group.id": "reader" + UNIQUE, "log_level": 3,
                         "isolation.level": "read_committed", "enable.partition.eof": True})
    consumer.assign([TopicPartition(topic, 0, OFFSET_BEGINNING)])
    values = []
    while (message := consumer.poll(60)) and not message.error():
        values.append(json.loads(message.value())["payload"])
    consumer.close()
    return values


def main():
    with Programs() as programs:
        given, got = programs.path("in"), programs.path("out")

        def write(first, last):
            with open(given, "a", encoding="ascii") as out:
                out.writelines(f"line {i}\n" for i in range(first, last + 1))

        def read():
            try:
                with open(got, encoding="ascii") as lines:
                    return lines.read().splitlines()
            except OSError:
                return []

        def lines(last):
            return [f"line {i}" for i in range(1, last + 1)]

        plugins = glob.glob(f"{KAFKA}/connect-file-*.jar")[0]
        first, second = (Worker(programs, name, plugins) for name in ("worker-1", "worker-2"))
        if not say(first.start(), "a worker creates its topics and starts"):
            return
        write(1, 100)
        first.create("source", connector_class="FileStreamSource", file=given, topic="lines" + UNIQUE,
                     exactly_once_support="required")
        first.create("sink", connector_class="FileStreamSink", file=got, topics="lines" + UNIQUE)
        say(comes_true(first.runs("source")) and comes_true(first.runs("sink")), "it runs two connectors")
        say(comes_true(lambda: len(read()) >= 100), "they copy a file")
        equal("line by line", read(), lines(100))

        equal("the worker stops", first.stop(), 128 + signal.SIGTERM)
        write(101, 200)
        say(first.start(), "and starts again")
        equal("it knows its connectors", sorted(first.ask("GET", "/connectors")), ["sink", "source"])
        say(comes_true(lambda: len(read()) >= 200), "they go on")
        equal("where they were", read(), lines(200))

        if restart_broker():
            write(201, 300)
            say(comes_true(lambda: len(read()) >= 300, 120), "they go on after a restart of the broker")
            equal("where they were then", read(), lines(300))
        else:
            write(201, 300)

        say(second.start(), "a second worker joins")
        first.stop(signal.SIGKILL)
        write(301, 400)
        say(comes_true(lambda: read()[-1:] == ["line 400"], 120), "it takes over when the first is killed")
        # what the sink had not committed comes again
        equal("no line is missing", sorted(set(read()), key=read().index), lines(400))
        equal("the topic has each line once", committed("lines" + UNIQUE), lines(400))
        say(comes_true(second.runs("source")) and comes_true(second.runs("sink")), "both connectors run there")

        for name in ("source", "sink"):
            second.ask("PUT", f"/connectors/{name}/stop")
            wait_for(second.is_stopped(name))
            second.ask("DELETE", f"/connectors/{name}/offsets")
        before = len(read())
        for name in ("source", "sink"):
            second.ask("PUT", f"/connectors/{name}/resume")
        say(comes_true(lambda: len(read()) >= before + 800), "without their offsets they begin again")
        second.ask("DELETE", "/connectors/source")
        say(comes_true(lambda: second.ask("GET", "/connectors") == ["sink"]), "a connector is deleted")


skip_unless(KAFKA, "Maven could not fetch Kafka Connect")
run(main)
