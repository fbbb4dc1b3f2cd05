#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
"""Retention waits for a forwarding mirror, and a following mirror copies the configs of a hold."""
import pathlib

import follow_lib
from device_lib import kbroker, topic
from follow_lib import Mirror, Side
from forward_lib import TARGET, Forwarder, hub, link, processes, run_with_hub, values
from hold_lib import (DAY, GROUPS, MAX, OFTEN, SHORT, age, backdate, checked, commit, options,
                      positions, reaches, starts)
from tap import equal, say
from waits import comes_true

here, there = Side("kbroker"), Side("hub", "hub")


def settled(name):
    checked("zz", group="zz")
    return starts(name)


def forwarding():
    topic("edge", 1, *SHORT, f"{GROUPS}=__mirror:up", f"{MAX}=7d")
    topic("plain", 1, "retention.ms=7d")
    age("edge", 2, 2)
    age("plain", 0)
    equal("a mirror that has never run keeps all records", settled("edge"), [0])
    mirror = Forwarder("up", "edge", "plain")
    mirror.soon("it forwards them", lambda: len(values("edge")) == 2 and values("plain"))
    equal("and then retention deletes them", reaches("edge", [2]), [2])
    say("retention.hold" not in hub("topic", "describe", "edge"), "the target does not get the hold")
    say("plain" not in kbroker("group", "describe", "__mirror:up"),
        "another topic with a retention time is not in its group")
    link(False)
    age("edge", 2, 2)
    mirror.soon("with the link down, the mirror falls behind", lambda: mirror.part("edge").get("end_offset") == 4)
    equal("its records stay, and are not at risk", (settled("edge"), mirror.part("edge")["at_risk_records"]), ([2], 0))
    link(True)
    mirror.soon("they arrive once the link is back", lambda: mirror.part("edge").get("position") == 4)
    equal("a mirror that ends commits its position", (mirror.stop(), reaches("edge", [4])), (0, [4]))


def by_default():
    group = "__mirror:all"
    for name in "first", "second", "third":
        topic(name, 1, SHORT[0])
    link(False)
    mirror = Forwarder("all", "first", "second", "third")
    mirror.soon("without a retention time or a link, a mirror stores its positions",
                lambda: positions(group) == [0] * 3)
    age("first", 40 * DAY, 40 * DAY)
    mirror.soon("it falls behind", lambda: mirror.part("first").get("end_offset") == 2)
    equal("its records stay, and are not at risk",
          (settled("first"), mirror.part("first")["at_risk_records"]), ([0], 0))
    link(True)
    mirror.soon("they arrive", lambda: mirror.part("first").get("position") == 2)
    kbroker("topic", "alter", "third", *options("retention.ms=1d"))
    mirror.soon("a retention time ends a position", lambda: len(positions(group)) == 2)
    equal("forwarded records expire", (mirror.stop(), reaches("first", [2])), (0, [2]))
    mirror = Forwarder("all", "first")
    mirror.soon("a topic that is left out loses its position", lambda: positions(group) == [2])
    mirror.stop()
    kbroker("group", "delete", group)
    link(False)
    mirror = Forwarder("all", "first")
    mirror.soon("one that cannot verify its position holds from the log start",
                lambda: positions(group) == [2])
    mirror.stop()
    link(True)
    kbroker("mirror", "delete", "all")
    equal("a deleted mirror leaves no group", positions(group), None)


def copied_default():
    def is_set(name):
        return "retention.ms=" in here.run("topic", "describe", name)

    there.create("open", 1)
    there.create("week", 1, "retention.ms=7d")
    mirror = Mirror(here, "copy", "--from", TARGET, "open", "week", "--name", "copy")
    processes.append(mirror.process)
    say(comes_true(lambda: here.ranges("open") and not is_set("open")),
        "a following mirror sets no retention time that the source lacks", mirror.log())
    say(comes_true(lambda: here.config("week", "retention.ms") == "604800000") and is_set("week"),
        "but sets the same time if the source does")
    mirror.stop()
    here.run("mirror", "--from", TARGET, "open", "week", "--name", "copy", "--save")
    here.run("mirror", "promote", "open")
    say(not is_set("open"), "a promotion sets none either")
    here.run("broker", "alter", *options("log.retention.hours=1"))
    there.create("short", 1)
    mirror = Mirror(here, "short", "--from", TARGET, "short", "--name", "short")
    processes.append(mirror.process)
    say(comes_true(lambda: here.ranges("short") and
                   here.config("short", "retention.ms") == "604800000"),
        "the local broker's time does not replace the source's default", mirror.log())
    mirror.stop()
    here.run("broker", "alter", "--delete-config", "log.retention.hours")


def local_holds():
    own, copied = ("__backup:s3", "__mirror:next"), "__backup:theirs"
    commit(own[0], "far", 0)
    for hold in own:
        commit(hold, "far", 0, there.run)
    for offset in 0, 1, 2, 0, 1:
        commit(copied, "far", offset, there.run)
        say(comes_true(lambda: positions(copied) == [offset]), f"a hold is copied at {offset}")
        if offset == 2:
            commit(own[1], "far", 0)    # This takes over a copy without changing its offset.
            for hold in own:
                commit(hold, "far", 2, there.run)
    equal("local holds stay, although the source's were once equal to them",
          [positions(hold) for hold in own], [[0], [0]])


def killed(mirror):
    """Leave the notes as a mirror does that is killed right after it has committed offset 2."""
    hold = "__backup:theirs"
    mirror.stop()
    path, = pathlib.Path("/var/lib/kbroker-mirror").glob("*/down.groups")
    path.write_text(path.read_text().split("#")[0].lstrip().replace(" -1\n", " 2\n"))
    commit(hold, "far", 2)
    commit(hold, "far", 0, there.run)
    mirror.start()
    processes.append(mirror.process)
    say(comes_true(lambda: positions(hold) == [0]), "a hold is still copied after a kill")


def following():
    there.create("far", 1, *SHORT, f"{GROUPS}=none", f"{MAX}=2d")
    age("far", 2, 2, dev=there.dev)
    here.run("mirror", "--from", TARGET, "far", "--name", "down", "--save")
    mirror = Mirror(here, "down", "run", "down")
    processes.append(mirror.process)
    say(comes_true(lambda: here.ranges("far") == [(0, 2)]), "a held topic is mirrored", mirror.log())
    backdate("far")
    equal("with its hold, which keeps the copies", (here.config("far", GROUPS), here.config("far", MAX), settled("far")),
          ("none", "172800000", [0]))
    local_holds()
    equal("the mirror warns once of a local hold, and not of a copied one",
          [mirror.log().count(f"group delete __backup:{name}") for name in ("s3", "theirs")],
          [1, 0])
    killed(mirror)
    mirror.stop()
    there.run("topic", "alter", "far", "--delete-config", MAX)
    status, text = here.attempt("mirror", "promote", "far")
    described = here.run("topic", "describe", "far")
    say(status == 0 and f"{GROUPS}=none" in described and f"{MAX}=" not in described,
        "a config that the source has deleted is deleted here", text, described)
    equal("the promoted topic keeps its records", settled("far"), [0])
    commit("none", "far", 2)
    equal("until the local group has finished them", reaches("far", [2]), [2])
    follow_lib.remove_files()


def main():
    kbroker("broker", "alter", *options(OFTEN, "offsets.topic.num.partitions=1"))
    topic("zz", 1, *SHORT, f"{GROUPS}=zz")
    forwarding()
    by_default()
    copied_default()
    following()


follow_lib.need_program()
run_with_hub(main)
