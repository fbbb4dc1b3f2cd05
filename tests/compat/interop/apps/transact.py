#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Kafka's Java producer uses transaction.version 2: it commits, aborts, is fenced and runs out of time."""
import subprocess

from programs import (BOOTSTRAP, HERE, JAVA, KAFKA, UNIQUE, Programs, restart_broker, run,
                      skip_unless)
from tap import equal


def main():
    told = {}
    with Programs() as programs, open(programs.path("transact.log"), "wb") as log:
        subprocess.run(["javac", "-nowarn", "-d", programs.dir, "-cp", f"{KAFKA}/*", f"{HERE}/Transact.java"], check=True)
        with subprocess.Popen([*JAVA, "-cp", f"{programs.dir}:{KAFKA}/*", "Transact", BOOTSTRAP, "transact" + UNIQUE],
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True) as java:
            for line in java.stdout:
                log.write(line.encode())
                what, _, result = line.rstrip("\n").partition(": ")
                told[what] = result
                if what == "restart":
                    restart_broker()
                    print(file=java.stdin, flush=True)
        log.flush()
        equal("the broker announces transaction.version 2", told.get("feature"), "2")
        equal("each of 20 transactions raises the epoch", told.get("epochs"), "20")
        equal("the group has the offset of the last one that was committed", told.get("offset"), "18")
        equal("another producer with its id fences it", told.get("fenced"), "ProducerFencedException")
        equal("a transaction that was open for too long fails", told.get("late"), "InvalidProducerEpochException")
        committed = " ".join([str(i) for i in range(20) if i % 4 != 3] + ["before", "after", "last"])
        equal("readers get the committed ones, also one with a restart of the broker, and one after that failure",
              [told.get(f"partition {partition}") for partition in range(3)], [committed] * 3)
        equal("the records of __transaction_state have the bytes that Kafka writes", told.get("records"), "as Kafka's")


skip_unless(KAFKA, "Maven could not fetch Kafka")
run(main)
