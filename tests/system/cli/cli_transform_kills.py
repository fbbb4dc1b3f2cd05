#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Exactly-once output of "kbroker transform" amid kills, further copies and restarts."""
import os
import random
import signal
from pathlib import Path

from device_lib import DIR, kbroker, topic
from queue_lib import numbered, put, run_parts
from tap import equal, say
from transform_lib import described, drain, outputs, shell, values
from waits import comes_true, wait_for
from work_lib import ends, is_dead, says

# The command has written its output, and prints its pid.
STUCK = "cat; echo $$ >&2; exec sleep 600"


def has_transaction(pid):
    return f"\t{pid}\t" in kbroker("transaction", "list")


def signals(name):
    outputs(name)
    put(name, b"a")
    for number, status in (signal.SIGTERM, 0), (signal.SIGKILL, -9):
        transform = shell(name, "-q", STUCK)
        pid = int(transform.stderr.readline())
        say(has_transaction(transform.pid), "a busy transform has a transaction")
        transform.send_signal(number)
        ends(f"{number.name} ends a busy transform", transform, status)
        say(comes_true(lambda: is_dead(pid)), "and its command")
    ends("the next one gets the record", drain(name, "", "cat"), 0)
    equal("whose output appears once", values("signals.out"), [b"a"])


def copies(name):
    kbroker("topic", "alter", name, "--partitions", "2")
    outputs(name, partitions=2)

    def both(count):
        for partition in range(2):
            put(name, b"", partition=partition)
        wait_for(lambda: [len(values("copies.out", p)) for p in range(2)] == [count] * 2)
        return sorted(values("copies.out", p)[-1] for p in range(2))

    first = shell(name, "", "sed s/^/first/")
    equal("one copy has all partitions", both(1), [b"first"] * 2)
    say(comes_true(lambda: not has_transaction(first.pid)),
        "an idle copy has no open transaction")
    second = shell(name, "", "sed s/^/second/")
    wait_for(lambda: len(set(described(name, "pid"))) == 2)
    equal("and gives a partition to a new copy", both(2), [b"first", b"second"])
    first.terminate()
    equal("SIGTERM ends it", first.wait(60), 0)
    equal("and the other copy takes over", both(3), [b"second"] * 2)
    second.terminate()
    second.wait(60)


def kills(name):
    """Each round kills one copy at a random point of its batch, and commands kill themselves."""
    kbroker("topic", "alter", name, "--partitions", "2")
    outputs(name, partitions=2)
    sent = numbered(400)
    for partition in range(2):
        put(name, *sent, partition=partition)

    def copy():
        return shell(name, "-q DEAD --batch-records 10", "cat; [ $(($$ % 7)) != 0 ] || kill -9 $$")

    def progress():
        return [len(values("kills.out", p)) for p in range(2)]

    running = [copy(), copy()]
    for _ in range(10):
        before = progress()
        wait_for(lambda: progress() != before or before == [len(sent)] * 2,
                 pause=random.uniform(0, 0.02))
        victim = running.pop(random.randrange(2))
        victim.kill()
        victim.communicate(timeout=60)
        running.append(copy())
    wait_for(lambda: described(name, "lag_records") == [0, 0])
    for each in running:
        each.kill()
        each.communicate(timeout=60)
    ends("the last copy finds nothing left", drain(name, "", "cat"), 0)
    equal("each record appears once and in order", [values("kills.out", p) for p in range(2)],
          [sent] * 2)
    equal("and none is a dead letter", values("kills.dead"), [])


def restart(name):
    outputs(name)
    hold = f"{DIR}.hold"
    transform = shell(name, "--timeout 10m", f"if rmdir {hold} 2>/dev/null; then {STUCK}; fi; cat")
    say(says(transform, "created group"), "a transform runs")

    def interrupt(value, *words):
        os.mkdir(hold)
        put(name, value)
        while not (line := transform.stderr.readline().strip()).isdigit():
            if not line:
                raise RuntimeError("the transform has ended")
        kbroker("broker", *words)
        say(comes_true(lambda: is_dead(int(line))), f"a {words[0]} ends the run of its command")

    interrupt(b"a", "restart")
    say(says(transform, "committed again"), "it continues after the restart")
    interrupt(b"b", "stop", "--now")
    say(says(transform, "waiting for topic"), "it waits for a broker that has stopped")
    kbroker("broker", "start", "--dir", DIR)
    say(says(transform, "committed again"), "and continues after the start")
    equal("each record appears once", values("restart.out"), [b"a", b"b"])
    transform.terminate()
    ends("SIGTERM ends it", transform, 0)


def deleted(name):
    outputs(name)
    transform = shell(name, "", "cat")
    says(transform, "created group")
    kbroker("topic", "delete", f"{name}.out")
    put(name, b"a")
    say(says(transform, "waiting for topic deleted.out"), "it waits for an output that was deleted")
    topic(f"{name}.out")
    equal("and continues when that is back", wait_for(lambda: values("deleted.out")), [b"a"])
    transform.terminate()
    transform.communicate(timeout=60)


def retention(name):
    outputs(name)
    kbroker("topic", "alter", name, "--config", "retention.ms=7d")
    put(name, b"a", b"b", b"c")
    kbroker("group", "reset-offsets", name, "--topic", name, "--to-offset", "1")
    kbroker("partition", "delete-records", name, "0", "--offset", "2")
    reset = f"group reset-offsets {name} --topic {name}:0 --to-earliest"
    for title in "records that were deleted unread stop a transform", "also at its next start":
        ends(title, drain(name, "", "cat"), 1, "retention has deleted records", "--hold", reset)
    kbroker(*reset.split())
    ends("until its group is reset", drain(name, "", "cat"), 0)
    transform = shell(name, "--batch-records 1 --allow-stderr", "cat; echo $$ >&2; kill -STOP $$")
    put(name, b"d", b"e", b"f")
    pid = int(transform.stderr.readline())
    kbroker("partition", "delete-records", name, "0", "--offset", "5")
    wait_for(lambda: ") T " in Path(f"/proc/{pid}/stat").read_text(encoding="ascii"))
    os.kill(pid, signal.SIGCONT)
    ends("a loss also stops one that runs", transform, 1, "retention has deleted records")
    ends("and its successor", drain(name, "", "cat"), 1, reset)
    kbroker(*reset.split())
    drain(name, "", "cat").communicate(timeout=60)
    equal("and the rest is transformed", values("retention.out"), [b"c", b"d", b"f"])


run_parts(signals, copies, kills, restart, deleted, retention)
