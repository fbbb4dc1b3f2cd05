#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
# clock: simulated
# timeout: 900
"""A following mirror after mishaps on its own machine: it was never started, a group's offset has gone back, its
notes cannot be saved, the clock is set back, and it is too slow."""
import os
import time

import follow_lib
from follow_lib import Mirror, Side
from forward_lib import TARGET, processes, run_with_hub
from tap import equal, say
from waits import comes_true, wait_for

here, there = Side("kbroker"), Side("hub", "hub")
ADVICE = "group reset-offsets back --topic t:0 --to-offset 50"


def never_started():
    here.run("mirror", "--from", TARGET, "--name", "old", "--save")
    status, text = here.attempt("mirror", "promote")
    say(status == 1 and "has never run" in text, "a promotion names a mirror that was never started", text)


def offsets(mirror):
    wait_for(lambda: here.committed("back") == 50 and here.committed("ahead") == 50)
    # That is what a snapshot of the broker's directory brings back.
    here.commit("back", "t", 10)
    status, text = here.attempt("mirror", "--name", "old", "--check")
    say(status == 1 and ADVICE in text, "a check names an offset that the mirror will not copy", text)
    status, text = here.attempt("mirror", "promote", "--timeout", "1min")
    say(status == 1 and ADVICE in text, "and a promotion refuses it", text)
    here.run(*ADVICE.split())
    equal("the advice works", here.attempt("mirror", "--name", "old", "--check")[0], 0)

    blocker = "/var/lib/kbroker-mirror/kbroker/old.groups.new"
    os.makedirs(blocker)
    there.commit("ahead", "t", 80)
    mirror.says("cannot save")
    there.commit("ahead", "t", 20)
    os.rmdir(blocker)
    say(comes_true(lambda: here.committed("ahead") == 20), "a group follows the source's after the notes could not be saved", mirror.log())


def clock(mirror):
    time.clock_settime(time.CLOCK_REALTIME, time.time() - 3600)
    try:
        there.create("later")
        say(comes_true(lambda: here.ranges("later")), "an idle mirror goes on when the clock is set back", mirror.log())
        mirror.process.terminate()
        say(comes_true(lambda: mirror.process.poll() == 0), "and can be stopped")
    finally:
        time.clock_settime(time.CLOCK_REALTIME, time.time() + 3600)


def overtaken():
    """The fetcher holds some records, so the mirror meets the new start only a minute later."""
    there.create("big")
    for _ in range(16):
        there.write("big", ["x" * 1000] * 50)
    mirror = Mirror(here, "slow", "--from", TARGET, "--name", "slow", "big", "--rate", "2000")
    processes.append(mirror.process)
    wait_for(lambda: here.ranges("big") not in (None, [(0, 0)]))
    there.run("partition", "delete-records", "big", "--offset", "799")
    say(comes_true(lambda: here.ranges("big") == [(799, 800)], 300) and "removed offsets" in mirror.log() and "keeps" not in mirror.log(),
        "a first copy follows a start that has overtaken it while the mirror watched", mirror.log())
    mirror.stop()


def main():
    there.create("t")
    there.write("t", range(100))
    for group in "back", "ahead":
        there.commit(group, "t", 50)
    never_started()
    mirror = Mirror(here, "old", "run", "old")
    processes.append(mirror.process)
    try:
        offsets(mirror)
        clock(mirror)
        here.commit("ahead", "t", 90)
        status, text = here.attempt("mirror", "promote", "--timeout", "1min")
        equal("a group that has read further here is no obstacle", (status and text, here.committed("ahead")), (0, 90))
        overtaken()
    finally:
        follow_lib.remove_files()


follow_lib.need_program()
run_with_hub(main)
