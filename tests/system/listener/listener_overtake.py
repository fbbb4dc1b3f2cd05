#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A batch of a producer that a partition does not know never overtakes one that was refused."""
from device_lib import batch, run, topic
from listener_client import Connection, listen
from tap import equal, say

UNKNOWN_TOPIC, TIMED_OUT, OUT_OF_ORDER = 3, 7, 45


def overtakes(name, sequence):
    c = Connection()
    producer = c.producer_id()[1:]
    first, second, third, fourth = (batch(producer=(*producer, sequence + n)) for n in range(4))
    equal(f"sequence {sequence} comes before its topic exists", c.produce(name, 0, first)[0], UNKNOWN_TOPIC)
    topic(name)
    c.send_produce({name: {0: second}})
    equal("the next batch is not taken", c.receive_produce()[name, 0][0], TIMED_OUT)
    say(c.closed(), "and ends the connection")
    c = Connection()
    equal("on a new one both are", [c.produce(name, 0, one)[:2] for one in (first, second)], [(0, 0), (0, 1)])
    equal("a producer that is known has a gap as in Kafka, and goes on",
          [c.produce(name, 0, one)[0] for one in (fourth, third, fourth)], [OUT_OF_ORDER, 0, 0])
    c.close()


def repeats():
    c = Connection()
    first = batch(producer=(*c.producer_id()[1:], 0))
    equal("a first batch is refused", c.produce("again", 0, first)[0], UNKNOWN_TOPIC)
    topic("again")
    equal("it is taken when it comes again on the same connection", c.produce("again", 0, first)[:2], (0, 0))
    equal("so is one without a producer", c.produce("again", 0, batch())[:2], (0, 1))
    c.close()


def main():
    listen()
    overtakes("new", 0)
    overtakes("forgotten", 500)
    repeats()


run(main)
