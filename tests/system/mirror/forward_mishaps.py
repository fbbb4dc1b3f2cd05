#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
# clock: simulated
# timeout: 3000
"""A forwarder after mishaps: a topic of the target is replaced, either broker is put back from a snapshot, the disk is
full, and the clock is set back."""
import os
import time

import follow_lib
from device_lib import DIR, RECORD, kbroker, open_, record
from follow_lib import Side
from forward_lib import HUB_DIR, STATE, WORK, Forwarder, hub, run_with_hub, sh, start_hub, values
from tap import equal, say
from waits import comes_true, wait_for

here, there = Side("kbroker"), Side("hub", "hub")
# The mirror looks at the target's topics every five minutes.
LOOK = 320


def write(side, topic, first, end, tag="a"):
    side.write(topic, [f"{tag}{number}" for number in range(first, end)], 0)


def begin(name, *topics):
    for topic in topics:
        here.create(topic)
        write(here, topic, 0, 5)
    mirror = Forwarder(name, *topics, "--id", name)
    wait_for(lambda: all(len(values(topic)) == 5 for topic in topics), 60)
    time.sleep(5)
    return mirror


def stopped(mirror, topic):
    return mirror.part(topic).get("stopped") or ""


def replace(topic):
    there.run("topic", "delete", "--now", topic)
    there.create(topic)
    write(there, topic, 0, 20, "other")
    write(here, topic, 5, 7)


def replaced():
    mirror = begin("replaced", "running", "resting", "trimmed")
    write(there, "trimmed", 0, 20, "other")
    there.run("partition", "delete-records", "trimmed", "--offset", "10")
    replace("running")
    say(comes_true(lambda: "recreated" in stopped(mirror, "running"), LOOK), "a topic that was replaced by a longer one stops", mirror.log())
    mirror.stop()
    replace("resting")
    mirror.start()
    say(comes_true(lambda: "--resend" in stopped(mirror, "resting"), 20) and len(values("resting")) == 20,
        "a mirror that starts adds nothing to such a topic", mirror.log())
    say("topic trimmed is not" not in mirror.log(), "records that the target has removed are no loss", mirror.log())
    mirror.stop()
    mirror = Forwarder("replaced", "running", "resting", "trimmed", "--id", "replaced", "--resend")
    say(comes_true(lambda: all(b"a0" in values(topic) for topic in ("running", "resting")), 20), "--resend sends both again", mirror.log())
    equal("and no other topic", b"a0" in values("trimmed"), False)
    mirror.stop()


def no_false_stop():
    def put(side, topic, *hours):
        fd = open_(f"{side.dev}/{topic}/0", os.O_WRONLY, RECORD)
        for hour in hours:
            os.write(fd, record(b"v", key=b"k", timestamp=int(time.time() + 3600 * hour) * 1000))
        os.close(fd)

    topics = "compacted", "skewed"
    there.create("compacted", 1, "cleanup.policy=compact", "segment.ms=1000", "min.cleanable.dirty.ratio=0.01")
    there.create("skewed")
    for topic in topics:
        here.create(topic)
        put(here, topic, -1, 0)
    mirror = Forwarder("calm", *topics, "--id", "calm")
    for _ in range(3):
        time.sleep(LOOK)
        put(there, "compacted", 0)
        put(there, "skewed", 0.5, -2)
        for topic in topics:
            put(here, topic, 0)
    mirror.stop()
    mirror.start()
    time.sleep(20)
    say(len(values("compacted")) < 8 and len(values("skewed")) == 11 and "not forwarded" not in mirror.log(),
        "compaction and the clocks of other producers stop nothing", f"{mirror.log()}{[values(topic) for topic in topics]}")
    mirror.stop()


def snapshot(path):
    sh(f"cp -a --sparse=always {path} {path}.snapshot")


def put_back(path):
    sh(f"find {path} -mindepth 1 -delete; cp -a {path}.snapshot/. {path}; rm -r {path}.snapshot")


def target_put_back():
    mirror = begin("back", "back")
    hub("broker", "stop")
    snapshot(HUB_DIR)
    start_hub()
    write(here, "back", 5, 10)
    wait_for(lambda: len(values("back")) == 10, 120)
    time.sleep(20)
    hub("broker", "stop")
    put_back(HUB_DIR)
    start_hub()
    wait_for(lambda: len(values("back")) == 10, 20)
    say(values("back") == [b"a%d" % number for number in range(10)] and "--resend" not in mirror.log(),
        "a target that was put back soon gets just the missing records", mirror.log())
    mirror.stop()


def source_put_back():
    begin("source", "source").stop()
    kbroker("broker", "stop")
    snapshot(DIR)
    kbroker("broker", "start", "--dir", DIR)
    write(here, "source", 5, 10)
    mirror = Forwarder("source", "source", "--id", "source")
    wait_for(lambda: len(values("source")) == 10, 60)
    mirror.stop()
    kbroker("broker", "stop")
    put_back(DIR)
    kbroker("broker", "start", "--dir", DIR)
    mirror.start()
    say(comes_true(lambda: "snapshot" in stopped(mirror, "source"), 20), "a local snapshot is named as a cause", mirror.log())
    mirror.stop()
    write(here, "source", 5, 7, "b")
    mirror = Forwarder("source", "source", "--id", "new")
    say(comes_true(lambda: b"b6" in values("source"), 20), "and the advice works", mirror.log())
    mirror.stop()


def full_disk():
    sh(f"mount -t tmpfs -o size=64k none {STATE}")
    try:
        mirror = begin("full", "full")
        mirror.stop()
        sh(f"cat /dev/zero > {STATE}/fill 2> {WORK}/fill || true")
        write(here, "full", 5, 15)
        here.run("partition", "delete-records", "full", "--offset", "10")
        mirror.start()
        wait_for(lambda: "full.lost" in mirror.log(), 20)
        os.unlink(f"{STATE}/fill")
        time.sleep(35)
        equal("a loss is noted once the disk has room", sh(f"cut -f 2-5 {STATE}/kbroker/full.lost"), "full\t0\t5\t9\n")
        mirror.stop()
    finally:
        sh(f"umount -l {STATE}")


def clock_set_back():
    mirror = begin("clock", "clock")
    sh("date -s '-1 hour'")
    try:
        time.sleep(70)
        write(here, "clock", 5, 8)
        say(comes_true(lambda: len(values("clock")) == 8, 20), "an idle mirror goes on after the clock was set back", mirror.log())
        time.sleep(LOOK)
        write(here, "clock", 8, 9)
        say(comes_true(lambda: len(values("clock")) == 9, 20) and "not forwarded" not in mirror.log(), "and finds no loss", mirror.log())
        mirror.process.terminate()
        say(comes_true(lambda: mirror.process.poll() == 0, 10), "and ends at a signal", mirror.log())
    finally:
        sh("date -s '+1 hour'")


def main():
    replaced()
    no_false_stop()
    target_put_back()
    source_put_back()
    full_disk()
    clock_set_back()


follow_lib.need_program()
run_with_hub(main)
