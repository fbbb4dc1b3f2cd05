# SPDX-License-Identifier: GPL-2.0-only
"""Two saved mirrors between a broker and a hub: one follows the topic "in", the other forwards "out". fill() has
a released version run and stop them, and run_mirrors() tests that the current one goes on where they were.
"""
import os
import shutil
import subprocess
import time

from device_lib import DIR, kbroker
import follow_lib
from follow_lib import Mirror, Side
from forward_lib import HUB_DIR, STATE, TARGET, processes, run_with_hub, start_hub
from opened import hour_later, of_kind, unpack
from tap import equal, say
from waits import comes_true, wait_for

NAMES = "follower", "forwarder"
PACKED = "/var/lib/kbroker/packed"
# The folders of the archive, and where each belongs
FOLDERS = {"here": DIR, "hub": HUB_DIR, "definitions": follow_lib.FILES[0], "state": STATE}
# Records of "out" that were deleted before they were forwarded
LOST = range(10, 13)
# The group with which the forwarder holds the records of "out"
HOLDER = "__mirror:forwarder"
here, hub = Side("kbroker"), Side("hub", "hub")


def start():
    mirrors = [Mirror(here, name, "run", name) for name in NAMES]
    processes.extend(mirror.process for mirror in mirrors)
    return mirrors


def stop(mirrors):
    equal("the mirrors stop", [mirror.stop() for mirror in mirrors], [0, 0])


def write(numbers):
    hub.write("in", numbers)
    here.write("out", numbers)


def arrive(when, count, mirrors, lost=LOST):
    """Each side comes to have the numbers below @count, once and in order."""
    for mirror, side, topic, missing in zip(mirrors, (here, hub), ("in", "out"), ((), lost)):
        def values(side=side, topic=topic):
            return side.attempt("consume", topic, "--from-beginning", "--exit")[1].split()
        wanted = [str(number) for number in range(count) if number not in missing]
        say(comes_true(lambda values=values, wanted=wanted: values() == wanted, 120),
            f"{when}: the {mirror.name} has copied each record once", f"{values()}\n{mirror.log()}")


def losses():
    """Topic, partition, first and last offset of each line of the forwarder's list"""
    with open(f"{STATE}/kbroker/forwarder.lost", encoding="utf-8") as file:
        return [line.split("\t")[1:5] for line in file]


def stop_brokers():
    for side in here, hub:
        side.run("broker", "stop")


def fill(pack):
    """@pack: takes the directory and the lines of its text"""
    def main():
        for side, topic in (hub, "in"), (here, "out"):
            side.run("broker", "alter", "--config", "offsets.topic.num.partitions=1")
            side.create(topic, 1, "retention.ms=-1")
        here.run("topic", "alter", "out", "--config", f"retention.hold.groups={HOLDER}")
        write(range(10))
        for group in "copied", "moved":
            hub.commit(group, "in", 3)
        here.run("mirror", "--from", TARGET, "in", "--name", "follower", "--save")
        here.run("mirror", "--to", TARGET, "out", "--name", "forwarder", "--save")
        mirrors = start()
        arrive("at first", 10, mirrors, ())
        say(comes_true(lambda: [here.committed(group) for group in ("copied", "moved")] == [3, 3]),
            "the offsets are copied")
        stop(mirrors)
        here.commit("moved", "in", 8)
        write(range(10, 15))
        here.run("partition", "delete-records", "out", "0", "--offset", str(LOST.stop))
        mirrors = start()
        arrive("after a loss", 15, mirrors)
        wait_for(lambda: here.committed(HOLDER) == 15)
        stop(mirrors)
        write(range(15, 20))
        stop_brokers()
        for name, path in FOLDERS.items():
            subprocess.run(("cp", "-aT", path, f"{PACKED}/{name}"), check=True)
        pack(PACKED, [f"clock {int(time.time())}", "hold 15"])
    os.makedirs(PACKED)
    run_with_hub(main)


def go_on(wanted):
    kbroker("broker", "start", "--dir", DIR)
    start_hub()
    equal("both saved mirrors are listed", sorted((each["mirror"], each["state"]) for each in here.json("mirror", "list")),
          [(name, "not-running") for name in NAMES])
    for offset, in of_kind(wanted, "hold"):
        equal("the forwarder holds what it has not copied", here.committed(HOLDER), int(offset))
    hub.commit("copied", "in", 12)
    mirrors = start()
    arrive("what had waited", 20, mirrors)
    say(comes_true(lambda: here.committed("copied") == 12),
        "a group follows its new offset at the source")
    equal("one that has moved on here keeps its own", here.committed("moved"), 8)
    say(comes_true(lambda: [each["lost_records"]
                            for each in mirrors[1].status()["partitions_list"]] == [len(LOST)]),
        "the forwarder still counts the records that it has lost", str(mirrors[1].status()))
    equal("and lists them once", losses(), [["out", "0", str(LOST[0]), str(LOST[-1])]])
    if of_kind(wanted, "hold"):
        say(comes_true(lambda: here.committed(HOLDER) == 20), "its hold moves on")
    stop(mirrors)

    here.run("mirror", "promote", "in", "--timeout", "120s")
    here.write("in", ["own"])
    equal("the promoted topic takes a record",
          here.run("consume", "in", "--offset", "-2", "--exit").split(), ["19", "own"])


def run_mirrors(version):
    def main():
        stop_brokers()
        wanted = unpack(version, "mirrors", PACKED)
        try:
            for name, path in FOLDERS.items():
                shutil.rmtree(path, ignore_errors=True)
                os.makedirs(path)
                subprocess.run(("cp", "-aT", f"{PACKED}/{name}", path), check=True)
            with hour_later(wanted):
                go_on(wanted)
        finally:
            shutil.rmtree(PACKED)
            follow_lib.remove_files()
    follow_lib.need_program()
    run_with_hub(main)
