#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
# timeout: 600
"""A restart is a pause for the library's readers, consume, work, a backup and a mirror."""
import errno
import os
import shutil
import subprocess
import time

import follow_lib
from backup_lib import PLACE, finishes, slowed
from device_lib import kbroker, topic
from forward_lib import TARGET, processes, run_with_hub
from library_lib import AWAY, SETTINGS, WAIT, Reader
from queue_lib import put
from tap import equal, say
from waits import comes_true, wait_for


def pause(within="10m"):
    kbroker("broker", "stop", "--return-within", within)


def resume():
    kbroker("broker", "restart")


def command(line):
    processes.append(subprocess.Popen(("kbroker", *line.split()), stdout=subprocess.PIPE,
                                      stderr=subprocess.PIPE))
    return processes[-1]


def readers():
    topic("t")
    put("t", b"a")
    library = [Reader(kind, "t") for kind in SETTINGS]
    equal("the library reads", [each.finish() for each in library], [b"a"] * 3)
    lines = ("consume t --from-beginning --timeout-ms 5000", "consume t -G g --timeout-ms 5000",
             "work t -G w --idle 5s -- awk 1")
    commands = [command(line) for line in lines]
    equal("the commands read", [each.stdout.readline() for each in commands], [b"a\n"] * 3)
    pause()
    equal("a pause is neither an error nor idleness",
          [(each.take(4000), each.state()[0]) for each in library], [(0, AWAY)] * 3)
    resume()
    put("t", b"b")
    equal("the library goes on", [each.finish() for each in library], [b"b"] * 3)
    for line, each in zip(lines, commands):
        out, told = each.communicate(timeout=60)
        say((each.returncode, out) == (0, b"b\n"), f"and so does {line}", f"{out} {told}")
    for each in library:
        each.call("close")


def overdue():
    topic("late")
    plain, patient = Reader("consumer", "late"), [Reader(kind, "late", WAIT) for kind in SETTINGS]
    pause("2s")
    equal("a broker that is overdue is an error", plain.take(), -errno.ENODEV)
    equal("unless the reader waits", [each.take(2000) for each in patient], [0] * 3)
    resume()
    put("late", b"a")
    equal("then it goes on", [each.finish() for each in patient], [b"a"] * 3)
    for each in plain, *patient:
        each.call("close")


def backup():
    topic("big", 2)
    for number in range(8):
        put("big", b"x" * 100000, partition=number % 2)
    os.makedirs(PLACE, exist_ok=True)
    with slowed("backup", f"{PLACE}/p", "--topic", "big", "--jobs", "1", rate="10K") as process:
        time.sleep(10)
        pause()
        time.sleep(70)
        say(process.poll() is None, "a backup waits for longer than at a stall")
        resume()
        finishes("and has all records", process, 0, "8 records")
    shutil.rmtree(PLACE)


def mirrors():
    here, hub = follow_lib.Side("kbroker"), follow_lib.Side("hub", "hub")

    def have(count):
        return all(side.attempt("consume", name, "--exit")[1].split() == [*map(str, range(count))]
                   for side, name in ((here, "in"), (hub, "out")))

    for side, name in (hub, "in"), (here, "out"):
        side.create(name)
        side.write(name, range(3))
    for name, *words in ("in", "--from", TARGET), ("out", "--to", TARGET, "--id", "here"):
        processes.append(follow_lib.Mirror(here, name, *words, name, "--name", name).process)
    wait_for(lambda: have(3))
    pause()
    hub.write("in", range(3, 6))
    time.sleep(10)
    resume()
    here.write("out", range(3, 6))
    say(comes_true(lambda: have(6)), "mirrors of both directions copy each record once")


def main():
    kbroker("broker", "alter", "--config", "offsets.topic.num.partitions=2")
    readers()
    overdue()
    backup()
    mirrors()


follow_lib.need_program()
run_with_hub(main)
