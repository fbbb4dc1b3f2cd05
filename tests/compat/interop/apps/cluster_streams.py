#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A Kafka Streams application counts words exactly once while brokers of a cluster crash."""
import os
import re
import signal

from counting import APPLICATION, BROKERS, Counting, Results
from programs import KAFKA, UNIQUE, Programs, eventually, order, run, skip_unless
from tap import say


def leader(admin, topic, key=""):
    """Of the partition in which a coordinator keeps that group or transactional id; without one, of the first"""
    code = 0
    for character in key:
        code = (31 * code + ord(character)) % 2 ** 32
    partitions = eventually(lambda: admin.list_topics(topic, 10)).topics[topic].partitions
    return partitions[min(code, 2 ** 32 - code) % 2 ** 31 % len(partitions)].leader


def crash_brokers(app):
    programs, admin, words = app.programs, app.admin, app.words

    def coordinator():
        return leader(admin, "__transaction_state", re.findall(r"transactionalId=([\w-]+)", programs.log("counts"))[-1])

    for role, find in (("the coordinator of a transaction", coordinator),
                       ("the leader of a changelog", lambda: leader(admin, f"{APPLICATION}-total-changelog")),
                       ("the coordinator of the group", lambda: leader(admin, "__consumer_offsets", APPLICATION)),
                       ("the leader of the results", lambda: leader(admin, "counts" + UNIQUE))):
        victim = find()
        order("crash", victim)
        app.goes_on(f"{role}, broker {victim}, crashes")
        app.bring_back(victim)

    # It is killed when it has just written a count, but that may have been committed by then.
    everything = Results(programs, "read_uncommitted")
    for _ in range(5):
        victim = coordinator()
        everything.reach(words.coming())
        everything.read(60)
        programs.stop("counts", signal.SIGKILL)
        order("crash", victim)
        app.start()
        app.goes_on(f"the application dies with its coordinator, broker {victim}, and starts again")
        app.bring_back(victim)
        if everything.reach(words.coming()) and everything.repeated():
            break
    say(everything.repeated(), f"a reader of uncommitted records gets {everything.repeated()} counts again")
    everything.consumer.close()

    order("crash", *BROKERS)
    app.bring_back(*BROKERS)
    app.goes_on("all brokers crash, and start again")


def main():
    with Programs() as programs:
        app = Counting(programs)
        app.goes_on("an application starts")
        if os.environ.get("KBROKER_INTEROP_MACHINE"):
            crash_brokers(app)
        app.finish()


skip_unless(KAFKA, "Maven could not fetch Kafka Streams")
run(main)
