#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""How a group gets a topic: its defaults and its start (J3 of the ABI text), and who pays for it (J2)."""
import errno
import glob
import itertools
import json
import os
import subprocess

from device_lib import DEV, DIR, batch, kbroker, opens_as, topic
from listener_client import listen
from queue_lib import DEAD, Worker, configure, put, remaining, run_parts, values_of
from share_admin import ShareAdmin
from share_client import ShareConsumer
from tap import equal, say
from waits import comes_true

USER = 4321
LONG_AGO = 1000


def restart():
    kbroker("broker", "stop")
    kbroker("broker", "start", "--dir", DIR)


def defaults(group):
    """Whether each topic has the defaults of a queue"""
    shown = json.loads(kbroker("group", "configs", group, "--json")).get("in_effect", {})
    return {name: configs["share.retry.backoff.ms"] != "0" for name, configs in shown.items()}


def visit(group, *names):
    """A share consumer joins and leaves without a fetch."""
    client = ShareAdmin()
    assert comes_true(lambda: not client.beat(group, "member", topics=names).error)
    assert not client.beat(group, "member", -1).error


def reset(q):
    listen()
    visit(q, "missing")
    kbroker("group", "reset-offsets", q, "--queue", "--topic", q, "--to-earliest")
    equal("J3 a reset gives a topic the defaults of a queue, although a client has created the group",
          defaults(q), {q: True})


def visited(q):
    put(q, b"backlog")
    visit(q, q)
    kbroker("topic", "alter", q, "--partitions", "2")
    put(q, b"added", partition=1)
    visit(q, q)
    Worker(q, q).close()
    equal("J3 so does an open() after a client has joined and left", defaults(q), {q: True})
    equal("J3 which skips no backlog", sorted(values_of(remaining(q, q, 2))), [b"added", b"backlog"])


def used(q):
    configure(q, "share.auto.offset.reset=earliest")
    put(q, b"job")
    consumer = ShareConsumer(q, [q]).join()
    consumer.finish(consumer.take(1))
    consumer.close()
    topic("other")
    for name in q, "other":
        Worker(name, q).close()
    equal("J3 a topic that clients have consumed keeps their defaults", defaults(q),
          {q: False, "other": True})
    cells = {line.split()[0]: line.split()[-1] for line in kbroker("group", "configs", q).splitlines()}
    equal("'group configs' shows the values in effect",
          [cells[name] for name in ("CONFIG", "share.retry.backoff.ms", DEAD + "enable")],
          ["IN-EFFECT", f"other=1000,{q}=0", "true"])
    text = kbroker("group", "describe", q)
    say(f"Kafka's for topic {q}" in text and "failed jobs" not in text
        and "topic other" not in text, "'group describe' names that topic", text)
    configure(q, DEAD + "enable=false")
    say(f"failed jobs of topic {q}" in kbroker("group", "describe", q), "and one that drops jobs")


def joined(q):
    configure("duration", "share.auto.offset.reset=by_duration:PT1H")
    client = ShareAdmin()
    client.produce(q, 0, batch([b"old"], timestamp=LONG_AGO))
    put(q, b"recent")
    for group in q, "duration":
        visit(group, q)
    client.produce(q, 0, batch([b"backdated"], timestamp=LONG_AGO))
    dump = subprocess.run(("kbroker", "log", "dump", "--records", *glob.glob(f"{DIR}/__consumer_offsets-*")),
                          stdout=subprocess.PIPE, check=False).stdout
    say(b"joined_offset=2" in dump and b"payer=" in dump, "'log dump' shows where a group has joined, and who pays")
    restart()
    listen()
    consumers = [ShareConsumer(group, [q]).join() for group in (q, "duration")]
    equal("J3 a group begins where it got the topic, whatever the timestamps of later records",
          [values_of(consumer.fetch(wait_ms=60000).jobs) for consumer in consumers], [[b"backdated"], [b"recent", b"backdated"]])


def payer(q):
    def fill():
        """How many groups the user creates"""
        began = next(numbers)
        while not (error := opens_as(USER, f"{DEV}/{q}/+g{next(numbers)}", os.O_RDONLY)):
            pass
        assert error == errno.ENOMEM, error
        return next(numbers) - began - 2

    numbers = itertools.count()
    kbroker("topic", "alter", q, "--mode", "0644")
    kbroker("broker", "alter", "--config", "group.memory.max.bytes=65536")
    say(fill() > 10, "J2 a user creates groups until ENOMEM")
    restart()
    # The refused opens have left a little memory, which the restart frees.
    say(fill() < 3, "J2 they still count for that user after a restart")
    equal("J2 so root can create a queue", opens_as(0, f"{DEV}/{q}/+root"), 0)


run_parts(reset, visited, used, joined, payer)
