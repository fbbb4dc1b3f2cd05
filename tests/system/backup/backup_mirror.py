#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""The restore of a topic that was a mirror, and so had no retention.bytes."""
import shutil

import follow_lib
from backup_lib import PLACE, ends_with, fresh_broker, now_ms
from device_lib import kbroker
from follow_lib import Mirror, Side
from forward_lib import TARGET, processes, run_with_hub
from tap import equal, say
from waits import comes_true

here, there = Side("kbroker"), Side("hub", "hub")
WARNING = "has no size limit"
GUARD = "dead.letter.source"


def configs(topic):
    return [here.config(topic, "retention.bytes"), "mirror.source" in here.run("topic", "describe", topic)]


def main():
    there.create("orders", 1, "retention.bytes=1000000")
    there.write("orders", range(5))
    there.create("letters", 1, f"{GUARD}=orders")
    here.run("mirror", "--from", TARGET, "--name", "old", "--save")
    mirror = Mirror(here, "old", "run", "old")
    processes.append(mirror.process)
    say(comes_true(lambda: here.ranges("orders") == [(0, 5)]), "a topic is mirrored", mirror.log())
    say(comes_true(lambda: "letters" in here.run("topic", "list") and
                   GUARD in here.run("topic", "describe", "letters")), "letters keep their guard")
    mirror.stop()
    then = str(now_ms())
    kbroker("backup", PLACE)
    kbroker("restore", PLACE, "--prefix", "old-")
    equal("which follows the jobs to a new name", here.config("old-letters", GUARD), "old-orders")

    ends_with("a restore under another name warns of the lost limit", 0, ("restore", PLACE, "orders", "--as", "x"), f"topic x {WARNING}")
    equal("and gives an ordinary topic that removes nothing by size", configs("x"), ["-1", False])
    text = ends_with("the user can give a limit", 0, ("restore", PLACE, "orders", "--as", "y", "--config", "retention.bytes=2000000"))
    equal("and then gets no warning", (configs("y"), WARNING in text), (["2000000", False], False))
    fresh_broker()
    ends_with("--until warns, too", 0, ("restore", PLACE, "--until", then), f"topic orders {WARNING}")
    fresh_broker()
    ends_with("under its own name it is a mirror again", 0, ("restore", PLACE), "is restored as a mirror")
    equal("without a limit", configs("orders"), ["-1", True])
    ends_with("which is promoted", 0, ("mirror", "promote", "orders"))
    equal("and then has the source's limit", configs("orders"), ["1000000", False])
    shutil.rmtree(PLACE)
    follow_lib.remove_files()


follow_lib.need_program()
run_with_hub(main)
