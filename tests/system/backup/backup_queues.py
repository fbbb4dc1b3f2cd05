#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A backup keeps which jobs of a queue are unfinished, and each way to restore it delivers these and no others."""
import glob
import os
import shutil
import subprocess

from backup_lib import PLACE, call, edit_manifest, ends_with, fresh_broker, manifests, now_ms, write
from device_lib import DEV, RECORD, kbroker, record, run, topic
from queue_lib import ACCEPT, EXPLICIT, HOUR_MS, REDRIVE, RELEASE, Worker, numbered, put, remaining
from queue_view_lib import described, jobs_of, shows
from tap import equal, say
from waits import wait_for
from words_lib import LATER, SKIP, answer
from work_lib import ends, output, says

SMALL = "offsets.topic.num.partitions=2"
BEGAN = now_ms() - HOUR_MS
# Job 1 is for later, 4 waits for a retry, 5 is put off,
# a worker holds 8, and nobody has taken 11.
UNFINISHED = [1, 4, 5, 8, 11]
DUE = [8, 11]
SCATTERED = [offset for offset in range(6000) if offset % 3 == 1]


def unfinished(name, group="g"):
    return [job["offset"] for job in jobs_of(group, "--topic", name)]


def restore(name, *options):
    kbroker("restore", PLACE, "few", "--as", name, *options)


def save():
    topic("few")
    due = ((b"__kbroker.deliver.at", b"%d" % (now_ms() + HOUR_MS)),)
    write(f"{DEV}/few/0", RECORD, *(record(b"%d" % offset, headers=due if offset == 1 else (), timestamp=BEGAN + offset) for offset in range(11)))
    topic("many", 2)
    put("many", *numbered(6000), partition=1)
    with Worker("many", "wide", 1000, EXPLICIT) as worker:
        for _ in range(6):
            for job in worker.gather(1000, 1 << 20):
                worker.ack(*((RELEASE, job, HOUR_MS) if job.offset % 3 == 1 else (ACCEPT, job)))
        worker.sync()
    with Worker("few", "g", 10, EXPLICIT) as worker:
        for job in worker.gather(10):
            if job.offset == 5:
                worker.ack(LATER, job, HOUR_MS)
            elif job.offset != 8:
                worker.ack(*((RELEASE, job, HOUR_MS) if job.offset in UNFINISHED else (ACCEPT, job)))
        worker.sync()
        write(f"{DEV}/few/0", RECORD, record(b"11", timestamp=BEGAN + 11))
        kbroker("backup", PLACE)
        worker.ack(REDRIVE, (0, 3))
        worker.sync()
        ends_with("a restore refuses the topic that has gone on", 1, ("restore", PLACE, "few"), "topic few exists")
        equal("and leaves its queue as it is", unfinished("few"), sorted(UNFINISHED + [3]))


def whole():
    fresh_broker(SMALL)
    with subprocess.Popen(("kbroker", "restore", PLACE), stdout=subprocess.DEVNULL) as process:
        while process.poll() is None and call("group", "describe", "wide", "--state").returncode:
            pass
        process.kill()
    equal("a restore that is killed has lost no job", set(SCATTERED) - set(unfinished("many", "wide")), set())
    for turn in ("the next run", "a further one"):
        ends_with(f"{turn} succeeds", 0, ("restore", PLACE))
        equal("and leaves only the unfinished jobs", (unfinished("few"), unfinished("many", "wide")), (UNFINISHED, SCATTERED))
    shows("skipped jobs are not counted", "wide", dropped=0, accepted=0, delayed=len(SCATTERED))
    equal("workers get them, but times and pauses hold",
          [job.offset for job in remaining("few", "g")], DUE)
    ends_with("a restore after that", 0, ("restore", PLACE, "few"))
    equal("brings none back", unfinished("few"), [1, 4, 5])


def parts():
    restore("renamed")
    equal("one topic under another name has them, too", unfinished("renamed"), UNFINISHED)
    restore("early", "--until", str(BEGAN + 7))
    put("early", *numbered(4))
    equal("after --until, new records at finished offsets are jobs", unfinished("early"), [1, 4, 5, 7, 8, 9, 10])
    for name, start, wanted in (("resumed", 1, UNFINISHED), ("replayed", 2, list(range(2, 12)))):
        restore(name, "--without", "offsets")
        kbroker("group", "reset-offsets", "g", "--topic", name, "--to-offset", str(start))
        if name == "resumed":
            with Worker(name, "g") as worker:
                answer(worker, SKIP, 2, 3)
                worker.sync()
        restore(name)
        equal(f"a restore goes on only from its own start: {name}", unfinished(name), wanted)
    kbroker("group", "alter", "g", "--config", "share.partition.max.waiting=1", "--config", "share.partition.max.record.locks=1")
    ends_with("jobs that do not fit make the restore partial", 1, ("restore", PLACE, "few", "--as", "tight"), "so the queue repeats some")
    equal("and none is lost", set(UNFINISHED) - set(unfinished("tight")), set())


def work(name, *options):
    return subprocess.Popen(("kbroker", "work", name, "--group", "g", *options, "awk", "1"), stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


def begin_restore(name):
    """The backup lacks its records for one run, so the topic stays unfinished."""
    objects = glob.glob(f"{PLACE}/records/*/*/*.log")
    for path in objects:
        os.rename(path, path + ".away")
    ends_with(f"the restore of {name} is left unfinished", 1, ("restore", PLACE, "few", "--as", name), "unfinished and read-only")
    for path in objects:
        os.rename(path + ".away", path)


def early_workers():
    topic("awaited")
    old = work("awaited", "--count", "2")
    says(old, "topic awaited")
    kbroker("topic", "delete", "awaited")
    says(old, "waiting for topic awaited")
    wait_for(lambda: described("g")["state"].lower() == "empty")
    begin_restore("awaited")
    say(says(old, "its restore is unfinished"), "kbroker work does not reopen a topic that is being restored")
    ends("nor does it begin with one", work("awaited", "--idle", "300ms"), 1, "its restore is unfinished", "restore of topic awaited is unfinished")
    restore("awaited")
    equal("after the restore it gets only the unfinished jobs", output(old).split(),
          [str(offset) for offset in DUE])
    begin_restore("opened")
    with Worker("opened", "g"):
        ends_with("another worker makes the restore fail", 1, ("restore", PLACE, "few", "--as", "opened"), "stop its workers and run this again")
    ends_with("without it the next run finishes the topic", 0, ("restore", PLACE, "few", "--as", "opened"), "restored")
    equal("and replaces the worker's state", unfinished("opened"), UNFINISHED)


def manifests_of_others():
    def with_member(value, member="finished"):
        def change(lines):
            line, = (line for line in lines if line.get("type") == "queue" and line["topic"] == "few")
            line.pop(member, None)
            line.update({member: value} if value else {})
        edit_manifest(manifests()[-1], change)
    for value in ([1], [1, 0], [-1, 2], [1, 2 ** 63 - 1], "1,2"):
        with_member(value)
        ends_with(f"the ranges {value} are refused", 1, ("restore", PLACE, "few", "--as", "bad"), "is not valid")
    with_member(None)
    for value in ([1, 1], [1, 0, 1], [1, 1, -1], [1, 1, 2 ** 63 - 1], "1,2,3"):
        with_member(value, "pauses")
        ends_with(f"the pauses {value} are refused", 1, ("restore", PLACE, "few", "--as", "bad"),
                  "is not valid")
    with_member(None, "pauses")
    restore("old")
    equal("without ranges, as from 0.3.0, all jobs from the oldest on come again", unfinished("old"), list(range(1, 12)))


def main():
    kbroker("broker", "alter", "--config", SMALL)
    try:
        for part in (save, whole, early_workers, parts, manifests_of_others):
            part()
    finally:
        shutil.rmtree(PLACE, ignore_errors=True)


run(main)
