#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""The producer of libkbroker, as "kbroker produce" uses it: its partitions share one descriptor and
their syncs, it follows added partitions, and it outlasts a stop of the broker.
"""
import signal
import subprocess
import tempfile
import time

from device_lib import DEV, DIR, flushes, kbroker, lines_of, records_of, run, topic
from round_lib import Command
from tap import diag, equal, say
from waits import comes_true, wait_for


def keyed(count, value="v"):
    return [f"{n}:{value}" for n in range(count)]


def stored(name):
    return lines_of(f"{DEV}/{name}/all").count(b"\n")


def start():
    kbroker("broker", "start", "--dir", DIR)


def running(name, *options):
    """A command that has stored one record"""
    before = stored(name)
    command = Command(name, "-K", ":", *options).send(["first:v"])
    wait_for(lambda: stored(name) > before)
    return command


def many_partitions():
    topic("wide", 200)
    # The first transaction creates the topic of transactions.
    Command("wide", "-t").send(["first"]).end()
    for name, options, most in ("plain", (), 50), ("in a transaction", ("-t",), 100):
        before = flushes()
        got = Command("wide", "-K", ":", "--linger-ms", "5000", *options).send(keyed(2000)).end()
        count = flushes() - before
        diag(f"{count} flushes")
        equal(f"{name}: all records are stored", got, (0, 2000, 0, 0))
        say(0 < count <= most, f"{name}: 200 partitions take at most {most} flushes")
        done = subprocess.run(
            ("prlimit", "--nofile=128", "kbroker", "produce", "wide", "-K:", *options),
            input="\n".join(keyed(2000)), text=True, capture_output=True, check=False)
        say(not done.returncode, f"{name}: 128 descriptors are enough", done.stderr)
    equal("each record is there once", stored("wide"), 8001)
    kbroker("topic", "delete", "wide")


def bulk():
    count = 16_000
    with tempfile.NamedTemporaryFile("w") as file:
        file.write("\n".join(keyed(count, "v" * 1024)))
        file.flush()
        for partitions, options in (1, ()), (200, ()), (200, ("--compression", "gzip")):
            name = " ".join((f"16 MB for {partitions} partitions", *options))
            topic("bulk", partitions)
            before = flushes()
            done = subprocess.run(("prlimit", f"--data={56 << 20}", "kbroker", "produce", "bulk",
                                   "-K:", "--linger-ms", "5000", *options, "-l", file.name),
                                  text=True, capture_output=True, check=False)
            taken = flushes() - before
            diag(f"{taken} flushes")
            say(not done.returncode, f"{name}: 56 MiB of memory are enough", done.stderr)
            say(0 < taken <= 50, f"{name}: they take at most 50 flushes")
            equal(f"{name}: all records are stored", stored("bulk"), count)
            kbroker("topic", "delete", "bulk", "--now")


def added_partitions():
    topic("grows", 2)
    command = running("grows")
    for count, restart in (5, False), (7, True):
        if restart:
            kbroker("broker", "stop")
            start()
        kbroker("topic", "alter", "grows", "--partitions", str(count))
        wanted = stored("grows") + 80
        command.send(keyed(40, count))
        Command("grows", "-K", ":").send(keyed(40, count)).end()
        wait_for(lambda wanted=wanted: stored("grows") == wanted)
        places = {(each["key"], each["partition"]) for each in records_of(f"{DEV}/grows/all")
                  if each["value"] == str(count).encode()}
        equal(f"{count} partitions: an old and a new producer agree on each key", len(places), 40)
    command.end()
    equal("the summary has the new partitions", len(command.summary["partitions"]), 7)


def stops():
    topic("t", 8, "delivery.timeout.ms=20000")
    commands = {acks: running("t", "--acks", acks) for acks in ("all", "1")}
    kbroker("broker", "stop")
    for command in commands.values():
        command.send(keyed(40))
    time.sleep(2)
    start()
    for acks, command in commands.items():
        equal(f"acks {acks}: unused partitions outlast a stop", command.end(), (0, 41, 0, 0))
    command = running("t")
    kbroker("broker", "stop")
    equal("the broker stays away", command.send(keyed(40)).end(), (1, 1, 40, 0))
    say("40 records were not stored" in command.said, "and the message is definite", command.said)
    start()
    equal("the topic has what was acknowledged", stored("t"), 83)


def restarts():
    topic("r", 4)
    commands = {"plain": running("r"), "--wait": running("r", "--wait")}
    interrupted = running("r", "--wait")
    kbroker("broker", "stop", "--return-within", "1h")
    for command in (*commands.values(), interrupted):
        command.send(keyed(40))
    time.sleep(2)
    interrupted.process.send_signal(signal.SIGTERM)
    equal("--wait: a signal ends the wait for a restart", interrupted.end(), (1, 1, 40, 0))
    start()
    for name, command in commands.items():
        equal(f"{name}: a restart is a pause", command.end(), (0, 41, 0, 0))
    equal("each record is there once", stored("r"), 83)


def module_is_free():
    with open("/sys/module/kbroker/refcnt", encoding="ascii") as count:
        return not int(count.read())


def waits():
    topic("w", 4, "delivery.timeout.ms=5000")
    busy, idle, interrupted = (running("w", "--wait") for _ in range(3))
    kbroker("broker", "stop")
    late = Command("w", "--wait").send(["late"])
    busy.send(keyed(40))
    interrupted.send(keyed(3))
    say(comes_true(module_is_free), "--wait: the producers let go of the module")
    time.sleep(130)
    interrupted.process.send_signal(signal.SIGTERM)
    equal("a signal ends the wait", interrupted.end(), (1, 1, 3, 0))
    start()
    equal("records wait beyond all timeouts", busy.end(), (0, 41, 0, 0))
    equal("a command can begin during the stop", late.end(), (0, 1, 0, 0))
    equal("each record is there once", stored("w"), 44)
    kbroker("topic", "delete", "w")
    topic("w", 4)
    equal("another topic of that name gets nothing", idle.send(["x"]).end(), (1, 1, 1, 0))


def main():
    many_partitions()
    bulk()
    added_partitions()
    stops()
    restarts()
    waits()


run(main)
