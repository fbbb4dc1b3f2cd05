#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A mirror "is read like any other topic" (M1), and its log is tended like any other (M9), although it has empty and
sparse batches without the policy compact, and gaps that no 32 bits can count.
"""
import glob
import json
import os
import select
import shutil
import subprocess

from device_lib import (BATCH, DEV, DIR, RECORD, Thread, commit, drain, kbroker, lines_of, next_,
                        open_, parse_record, position, records_of, seek_time, topic)
from hold_lib import SHORT, backdate, checked
from listener_client import Connection, listen
from queue_lib import ACCEPT, EXPLICIT, Worker, run_parts
from sparse_lib import MIRROR, NOW, SPAN_MAX, Gaps, base_of, complaints, end_of, mirror_writer, sparse, split, without_epochs
from tap import equal, say
from waits import comes_true, wait_for

LOG = Gaps()
TEXT = "".join(f"{offset}\n" for offset in LOG.offsets)


def fill(name, *configs, log=LOG):
    kbroker("topic", "alter", name, *(word for config in (MIRROR, *configs) for word in ("--config", config)))
    log.write(f"{DEV}/{name}/0")
    return f"{DEV}/{name}/0"


def append(path, base):
    """One record, 2 after @base"""
    fd = mirror_writer(path)
    os.write(fd, sparse(base, 5, (2,), key=b"last"))
    os.close(fd)


def offsets(path):
    return [found["offset"] for found in records_of(path)]


def ends(path):
    fd = os.open(path, os.O_RDONLY)
    found = position(fd)
    os.close(fd)
    return found["log_start"], found["high_watermark"]


def next_offset(fd):
    try:
        return parse_record(os.read(fd, 4096))["offset"]
    except BlockingIOError:
        return None


def output(*argv):
    """(status, all that it prints)"""
    try:
        done = subprocess.run(argv, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=60, check=False)
    except subprocess.TimeoutExpired as error:
        return "it does not end", error.output
    return done.returncode, done.stdout


def check(name, when):
    equal(f"\"kbroker log check\" has no complaint {when}", complaints(f"{DIR}/{name}-0"), [])


def wrong(pairs):
    """Those of (question, got, wanted) that differ"""
    return [each for each in pairs if each[1] != each[2]]


def read_all_ways(path, when):
    equal(f"L10 lines {when}", lines_of(path).decode(), TEXT)
    equal(f"R5 records {when}", [(found["offset"], found["timestamp"]) for found in records_of(path)], list(zip(LOG.offsets, LOG.stamps)))
    fd = open_(path, os.O_RDONLY | os.O_NONBLOCK, BATCH)
    equal(f"B5 batches as they are stored {when}", without_epochs(drain(fd)), LOG.batches)
    equal(f"B5 after lseek() the first one has the position {when}",
          wrong((at, (os.lseek(fd, at, os.SEEK_SET), without_epochs(os.read(fd, 4096))[0]), (at, next(data for data in LOG.batches if end_of(data) > at)))
                for at in LOG.places), [])
    os.close(fd)
    fd = open_(path, os.O_RDONLY | os.O_NONBLOCK, RECORD)
    equal(f"P15 after lseek() into a gap the next record is read {when}",
          wrong((at, (os.lseek(fd, at, os.SEEK_SET) in (at, LOG.next_record(at) or LOG.end), next_offset(fd)), (True, LOG.next_record(at)))
                for at in LOG.places), [])
    equal(f"P6 KBROKER_IOC_SEEK_TIME finds records, or the high watermark {when}",
          wrong((stamp, seek_time(fd, stamp), LOG.at_time(stamp) or (LOG.end, -1)) for stamp in LOG.times()), [])
    equal(f"P4 the end {when}", os.lseek(fd, 0, os.SEEK_END), LOG.end)
    os.close(fd)


def readers(name):
    path = fill(name)
    read_all_ways(path, "in a new log")
    equal("A1 \"all\"", lines_of(f"{DEV}/{name}/all").decode(), TEXT)
    fd = open_(path, os.O_RDONLY | os.O_NONBLOCK, RECORD)
    equal("P15 KBROKER_IOC_NEXT describes the next record",
          wrong((at, (os.lseek(fd, at, os.SEEK_SET), next_(fd)[1])[1], LOG.next_record(at)) for at in LOG.places if LOG.next_record(at)), [])
    os.lseek(fd, 0, os.SEEK_SET)
    drain(fd)
    equal("W13 a reader that has read all records is at the end, and not readable",
          (position(fd)["position"], select.select([fd], [], [], 0)[0]), (LOG.end, []))
    os.set_blocking(fd, True)
    waiting, writer = Thread(next_offset, fd), mirror_writer(path)
    waiting.sleeps()
    os.write(writer, sparse(LOG.end, SPAN_MAX))
    append(path, LOG.end + SPAN_MAX)
    equal("P8 read() waits for a record, not for an empty batch", waiting.result(), LOG.end + SPAN_MAX + 2)
    os.close(writer)
    os.close(fd)


def lag(group):
    return [(part["current_offset"], part["lag_records"]) for part in json.loads(kbroker("group", "describe", group, "--json"))[0]["offsets"]]


def groups(name):
    path = fill(name)
    fd = open_(f"{DEV}/{name}/@g", os.O_RDONLY | os.O_NONBLOCK, RECORD)
    equal("G4 a member reads up to the large gap", [next_offset(fd) for _ in range(8)], LOG.offsets[:8])
    commit(fd)
    os.close(fd)
    (offset, behind), = lag("g")
    say(LOG.offsets[7] < offset <= LOG.offsets[8] and LOG.end - LOG.offsets[8] <= behind <= LOG.end - offset,
        "the lag counts offsets", f"{offset} {behind}")
    fd = os.open(f"{DEV}/{name}/@g", os.O_RDONLY | os.O_NONBLOCK)
    equal("G5 its successor reads the rest", [int(line) for line in drain(fd).split()], LOG.offsets[8:])
    commit(fd)
    equal("G4 then the group has no lag, and the member is not readable", (lag("g"), select.select([fd], [], [], 0)[0]), ([(LOG.end, 0)], []))
    os.close(fd)
    fd = open_(f"{DEV}/{name}/@batches", os.O_RDONLY | os.O_NONBLOCK, BATCH)
    equal("G8 a member reads batches", without_epochs(drain(fd)), LOG.batches)
    os.close(fd)
    equal("\"kbroker consume --group --exit\"", output("kbroker", "consume", name, "--group", "c", "--exit"), (0, TEXT))
    equal("leaves no lag", lag("c"), [(LOG.end, 0)])
    append(path, LOG.end)
    equal("and goes on later", output("kbroker", "consume", name, "--group", "c", "--exit"), (0, f"{LOG.end + 2}\n"))


def queue(name):
    path = fill(name)
    for group, room in ("one", 1), ("many", 64):
        with Worker(name, group, room) as worker:
            equal(f"J15 offsets without a record are no jobs: {group}", [job.offset for job in worker.gather(len(LOG.offsets))], LOG.offsets)
            say(worker.idle(), "J4 then there is none")
            worker.sync()
            part, = json.loads(kbroker("group", "describe", group, "--json"))[0]["offsets"]
            equal("J15 none is lost or left", (part["queue"]["lost"], part["lag_records"]), (0, 0))
    with Worker(name, "held", 64, EXPLICIT) as worker:
        jobs = worker.gather(len(LOG.offsets))
        for job in jobs[1:-1]:
            worker.ack(ACCEPT, job)
        worker.sync()
    restart("--crash")
    append(path, LOG.end)
    with Worker(name, "held") as worker:
        equal("J12 unfinished jobs on both sides of the gap come again after a crash",
              [job.offset for job in worker.gather(3)], [LOG.offsets[0], LOG.offsets[-1], LOG.end + 2])
    with Worker(name, "one") as worker:
        equal("J12 accepted ones do not", worker.take().offset, LOG.end + 2)


def commands(name):
    fill(name)
    equal("\"kbroker consume --exit\" prints the records and ends", output("kbroker", "consume", name, "--exit"), (0, TEXT))
    for start, first in ("33", 8), (f"@{LOG.stamps[6] - 20}", 6), (str(LOG.offsets[-1] + 1), len(LOG.offsets)):
        equal(f"also with --offset {start}", output("kbroker", "consume", name, "--exit", "--offset", start),
              (0, "".join(TEXT.splitlines(True)[first:])))
    equal("and with --until", output("kbroker", "consume", name, "--until", str(LOG.stamps[8])), (0, "".join(TEXT.splitlines(True)[:8])))
    directory = f"{DIR}/{name}-0"
    check(name, "while the broker runs")
    equal("\"kbroker log dump --format\" has the records, and no warning", output("kbroker", "log", "dump", directory, "--format", "%o\\n"), (0, TEXT))
    equal("also from an offset in the gap", output("kbroker", "log", "dump", directory, "--format", "%o\\n", "--offset", str(2 * SPAN_MAX)),
          (0, "".join(TEXT.splitlines(True)[8:])))
    status, said = output("kbroker", "log", "dump", directory, "--records", "--indexes")
    say(status == 0 and all(str(end_of(data) - 1) in said for data in LOG.batches), "without --format it has all batches", said)
    equal("\"kbroker log compare\" finds it equal to itself", output("kbroker", "log", "compare", directory, directory)[0], 0)


def clients(name):
    fill(name)
    listen()
    client = Connection()

    def first_batch(at):
        error, end, data = client.fetch(name, 0, at, wait_ms=0)
        return error, end, [base_of(batch) for batch in split(data)[:1]]
    equal("Fetch begins with the batch that has the offset",
          wrong((at, first_batch(at), (0, LOG.end, [base_of(next(data for data in LOG.batches if end_of(data) > at))])) for at in LOG.places), [])
    equal("ListOffsets has the start and the end", [client.offset(name, 0, which)[::2] for which in (-2, -1)], [(0, 0), (0, LOG.end)])
    equal("and finds records by their times",
          wrong((stamp, client.offset(name, 0, stamp)[:0:-1], LOG.at_time(stamp) or (-1, -1)) for stamp in LOG.times()), [])
    client.close()
    if shutil.which("kcat"):
        equal("kcat prints the records and ends", output("kcat", "-b", "127.0.0.1:9092", "-C", "-t", name, "-e", "-q", "-X", "check.crcs=true"), (0, TEXT))


def restart(*options, meanwhile=lambda: None):
    kbroker("broker", "stop", *options)
    meanwhile()
    kbroker("broker", "start", "--dir", DIR)


def restarts(name):
    def lose_indexes():
        for index in glob.glob(f"{DIR}/{name}-0/*index"):
            os.unlink(index)
    path = fill(name, "index.interval.bytes=1")
    restart("--crash", meanwhile=lambda: check(name, "after a crash"))
    read_all_ways(path, "after a crash")
    restart(meanwhile=lambda: check(name, "after a stop"))
    read_all_ways(path, "after a stop")
    restart(meanwhile=lose_indexes)
    read_all_ways(path, "with rebuilt indexes")
    check(name, "about them")
    append(path, LOG.end)
    equal("M3 the writer goes on after the empty batches at the end", offsets(path)[-1], LOG.end + 2)


def deletion(name):
    path = fill(name)
    for start in 2, 8, 20, 2 * SPAN_MAX, LOG.offsets[8] + 5, LOG.end - 1:
        kbroker("partition", "delete-records", name, "0", "--offset", str(start))
        equal(f"M9 \"delete records\" before {start}", (ends(path), offsets(path)), ((start, LOG.end), [at for at in LOG.offsets if at >= start]))
    restart(meanwhile=lambda: check(name, "after that"))
    append(path, LOG.end)
    equal("M9 the writer goes on", offsets(path), [LOG.end + 2])


def retention(name):
    kbroker("broker", "alter", "--config", "log.retention.check.interval.ms=50")
    path = fill(name, "retention.bytes=300")
    say(comes_true(lambda: ends(path)[0] == base_of(LOG.batches[-4])), "M9 retention.bytes removes segments")
    equal("M9 and keeps the newest records", offsets(path), LOG.offsets[-4:])
    kbroker("topic", "alter", name, "--config", "retention.ms=1")
    say(comes_true(lambda: ends(path) == (LOG.end, LOG.end)), "M9 retention.ms removes the rest, also batches without a time", str(ends(path)))
    kbroker("topic", "alter", name, "--delete-config", "retention.ms")
    append(path, LOG.end)
    equal("M9 the writer goes on", offsets(path), [LOG.end + 2])
    restart(meanwhile=lambda: check(name, "after retention"))


def old_records(name):
    kbroker("broker", "alter", "--config", "log.retention.check.interval.ms=50")
    path = fill(name, "retention.ms=3600000", log=Gaps(NOW - 7200000))
    topic("tick", 1, *SHORT)
    checked("tick")
    equal("M9 retention.ms counts from the arrival of the copies", ends(path)[0], 0)
    backdate(name)
    say(comes_true(lambda: ends(path)[0] > LOG.offsets[7]), "M9 and then removes them")


def compaction(name):
    kbroker("broker", "alter", "--config", "log.cleaner.backoff.ms=50", "--config", "log.flush.offset.checkpoint.interval.ms=100")
    path = fill(name, "cleanup.policy=compact", "min.cleanable.dirty.ratio=0")
    newest = sorted(dict(zip(LOG.keys, LOG.offsets)).values())
    wait_for(lambda: offsets(path) == newest)
    equal("M9 compaction keeps the newest record of each key, across the gap", (offsets(path), ends(path)[1]), (newest, LOG.end))
    restart()
    append(path, LOG.end)
    equal("M9 the writer goes on after a restart", offsets(path), newest + [LOG.end + 2])
    restart(meanwhile=lambda: check(name, "after compaction"))


run_parts(readers, groups, commands, clients, queue, restarts, deletion, retention, old_records, compaction)
