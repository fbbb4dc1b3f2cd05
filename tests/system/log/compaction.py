#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""cleanup.policy=compact: the newest record of each key stays, for devices, Kafka clients and after a
restart, while writers and readers go on.
"""
import errno
import json
import os
import time

from device_lib import (BATCH, DEV, DIR, RECORD, batch, batch_records, fails, gzip_, kbroker, lz4,
                        next_, open_, parse_batches, parse_record, position, record, records_of,
                        run, set_acks, set_format, snappy, topic, zstd)
from listener_client import Connection, listen
from tap import equal, say
from waits import comes_true, wait_for

COMPACT = ("cleanup.policy=compact", "segment.bytes=16384", "min.cleanable.dirty.ratio=0")
KEYS = 20


def put(fd, key, value, timestamp=-1):
    os.write(fd, record(value, b"key%d" % key, timestamp=timestamp))


def fill(node, rounds, keys=KEYS, size=200, timestamp=-1):
    """Each round writes every key once; returns the newest values."""
    fd = open_(node, os.O_WRONLY, RECORD)
    set_acks(fd, 1)
    newest = {}
    for i in range(rounds):
        for key in range(keys):
            newest[b"key%d" % key] = b"%d " % i + b"x" * size
            put(fd, key, newest[b"key%d" % key], timestamp)
    os.fsync(fd)
    os.close(fd)
    return newest


def describe(name):
    return json.loads(kbroker("partition", "describe", name, "0", "--json"))["partitions"][0]


def last_values(records):
    return {r["key"]: r["value"] for r in records}


def compacted(name, most):
    """Wait until the log has no more than so many records."""
    return comes_true(lambda: len(records_of(f"{DEV}/{name}/0")) <= most)


def compacted_end(name):
    return describe(name).get("compacted_end", 0)


def checkpointed(name):
    """Wait until the broker has noted that all of the log is on disk: no more than that is compacted."""
    line = f"{name} 0 {describe(name)['log_end']}\n"

    def noted():
        with open(f"{DIR}/recovery-point-offset-checkpoint", encoding="ascii") as lines:
            return line in lines
    return wait_for(lambda: os.path.exists(f"{DIR}/recovery-point-offset-checkpoint") and noted())


def rate():
    """No other topic is compacted yet, so the limit stops this one after its first step."""
    node = topic("slow", 1, *COMPACT[:2], "min.cleanable.dirty.ratio=1")
    fill(node, 5, size=7000)
    checkpointed("slow")
    kbroker("broker", "alter", "--config", "log.cleaner.io.max.bytes.per.second=1")
    kbroker("topic", "alter", "slow", "--config", "min.cleanable.dirty.ratio=0")
    say(comes_true(lambda: describe("slow").get("compaction_percent")), "partition describe says how far a pass has come")
    percent = describe("slow").get("compaction_percent")
    wanted = fill(node, 1)
    equal("records are written and read in the middle of it", last_values(records_of(node)), wanted)
    equal("the rate limit holds it there", (describe("slow").get("compaction_percent"), compacted_end("slow")), (percent, 0))
    kbroker("broker", "alter", "--config", f"log.cleaner.io.max.bytes.per.second={2 ** 63 - 1}")
    say(compacted("slow", 3 * KEYS), "without the limit it goes on")


def when():
    """The dirty ratio, and the least and the longest time that a record waits"""
    ratio = topic("ratio", 1, *COMPACT[:2], "min.cleanable.dirty.ratio=1")
    fill(ratio, 1, size=7000)
    checkpointed("ratio")
    kbroker("topic", "alter", "ratio", "--config", "min.cleanable.dirty.ratio=0.5")
    wait_for(lambda: compacted_end("ratio"))
    before = compacted_end("ratio")
    fill(ratio, 1, keys=4, size=7000)

    young = topic("young", 1, *COMPACT, "min.compaction.lag.ms=3600000")
    fill(young, 5, keys=2, size=7000, timestamp=int(time.time() - 7200) * 1000)
    fill(young, 5, keys=2, size=7000)
    say(compacted("young", 12), "records that are older than min.compaction.lag.ms are compacted")

    # The broker compacts a topic only when it has looked at all of them.
    fill(topic("later", 1, *COMPACT), 3, keys=1, size=7000)
    wait_for(lambda: compacted_end("later"))
    equal("younger ones stay", [r["offset"] for r in records_of(young)], list(range(8, 20)))
    equal("a log with less news than min.cleanable.dirty.ratio is left alone", compacted_end("ratio"), before)
    kbroker("topic", "alter", "ratio", "--config", "max.compaction.lag.ms=1")
    say(comes_true(lambda: compacted_end("ratio") > before > 0), "until max.compaction.lag.ms has passed")


def newest(c):
    node = topic("c1", 1, *COMPACT)
    wanted = fill(node, 100)
    # what the last segment has, and the newest of each key before it
    say(compacted("c1", 3 * KEYS + 100), "superseded records are removed")
    records = records_of(node)
    equal("the newest value of each key stays", last_values(records), wanted)
    offsets = [r["offset"] for r in records]
    equal("offsets rise", offsets, sorted(set(offsets)))
    equal("the log ends where it did", position(os.open(node, os.O_RDONLY))["log_end"], 100 * KEYS)
    say(comes_true(lambda: compacted_end("c1") > 90 * KEYS), "partition describe says up to where")
    say(describe("c1")["bytes"] < 60000, "and how little is left")

    # positions; compaction may go on meanwhile
    fd = open_(node, os.O_RDONLY, RECORD)
    gap = next(o for o in range(100 * KEYS) if o not in offsets)

    def skipped():
        after = next(r["offset"] for r in records_of(node) if r["offset"] > gap)
        return (os.lseek(fd, gap, os.SEEK_SET), parse_record(os.read(fd, 4096))["offset"]) == (after, after)

    say(comes_true(skipped), "P15: lseek() into a gap moves to the next record, which read() returns")
    set_format(fd, BATCH)
    equal("P15: in batch format it stays", os.lseek(fd, gap, os.SEEK_SET), gap)
    equal("P15: and finds the next batch", next_(fd)[0], 0)
    say(parse_batches(os.read(fd, 1 << 20))[0][0] >= gap, "P15: which read() returns")
    os.close(fd)

    # a Kafka client
    error, hw, data = c.fetch("c1", 0, 5)
    batches = parse_batches(data)
    equal("Fetch from an offset that is gone", (error, hw), (0, 100 * KEYS))
    say(batches[0][0] > 5, "it gets what follows")
    equal("a record without a key is refused over the network", c.produce("c1", 0, batch((b"x",)))[0], 87)
    equal("the offset by time", c.offset("c1", 0, 0)[2] >= 0, True)
    say(kbroker("log", "check", f"{DIR}/c1-0").splitlines()[-1].startswith("good: "), "kbroker log check")
    return wanted


def refused():
    node = f"{DEV}/c1/0"
    fd = os.open(node, os.O_WRONLY)
    fails("L9: lines", errno.ENOKEY, os.write, fd, b"a line\n")
    set_format(fd, RECORD)
    fails("L9: a record with a null key", errno.ENOKEY, os.write, fd, record(b"value"))
    set_format(fd, BATCH)
    fails("L9: a batch with one", errno.ENOKEY, os.write, fd, batch((b"value",)))
    os.close(fd)


def restart(wanted):
    kbroker("broker", "stop")
    kbroker("broker", "start", "--dir", DIR)
    quick()
    equal("after a restart the values are the same", last_values(records_of(f"{DEV}/c1/0")), wanted)
    say(describe("c1")["compacted_end"] > 90 * KEYS, "and it is known what was compacted")


def unnoted():
    """A copy of a compacted log has gaps, too, though its broker has never compacted it."""
    kbroker("topic", "alter", "c1", "--config", "min.cleanable.dirty.ratio=1")
    kbroker("broker", "stop")
    os.unlink(f"{DIR}/cleaner-offset-checkpoint")
    kbroker("broker", "start", "--dir", DIR)
    quick()
    offsets = [r["offset"] for r in records_of(f"{DEV}/c1/0")]
    gap = next(o for o in range(100 * KEYS) if o not in offsets)
    fd = open_(f"{DEV}/c1/0", os.O_RDONLY, RECORD)
    equal("P15: lseek() skips a gap that this broker does not know of",
          (compacted_end("c1"), os.lseek(fd, gap, os.SEEK_SET)), (0, next(o for o in offsets if o > gap)))
    equal("P15: and stays at a record, and at the end",
          [os.lseek(fd, o, os.SEEK_SET) for o in (offsets[-1], 100 * KEYS)], [offsets[-1], 100 * KEYS])
    os.close(fd)


def tombstones():
    node = topic("c2", 1, *COMPACT, "delete.retention.ms=0")
    fill(node, 2)
    fd = open_(node, os.O_WRONLY, RECORD)
    put(fd, 3, None)
    os.close(fd)
    fill(node, 1, keys=3)

    def gone():
        fill(node, 20, keys=1)      # only closed segments are compacted
        return b"key3" not in [r["key"] for r in records_of(node)]

    wait_for(gone)
    equal("a deleted key goes, and then what deletes it", sorted(last_values(records_of(node))),
          sorted(b"key%d" % i for i in range(KEYS) if i != 3))


def policies():
    """The policy changes at any time; no gap is taken for damage."""
    node = topic("c3", 1, "segment.bytes=16384")
    wanted = fill(node, 50)
    kbroker("topic", "alter", "c3", "--config", "cleanup.policy=compact", "--config", "min.cleanable.dirty.ratio=0")
    say(compacted("c3", 3 * KEYS + 100), "compacted after the topic was altered")
    kbroker("topic", "alter", "c3", "--config", "cleanup.policy=delete")
    os.write(os.open(node, os.O_WRONLY), b"a line\n")
    kbroker("broker", "stop")
    kbroker("broker", "start", "--dir", DIR)
    quick()
    records = records_of(node)
    equal("with cleanup.policy=delete again it starts", describe("c3")["state"], "leader")
    equal("and takes lines", records[-1]["value"], b"a line")
    equal("beside what was left", last_values(records[:-1]), wanted)
    kbroker("topic", "alter", "c3", "--config", "cleanup.policy=compact,delete", "--config", "retention.bytes=0")
    fill(node, 50)
    kbroker("broker", "alter", "--config", "log.retention.check.interval.ms=1000")
    say(comes_true(lambda: describe("c3")["log_start"] > 50 * KEYS), "compact,delete has retention, too")


def busy():
    """Writers and readers go on meanwhile, with codecs that it must pack again."""
    node = topic("c4", 1, *COMPACT)
    wanted = {}
    fd = open_(node, os.O_WRONLY, BATCH)
    packers = (lambda data: data, gzip_, snappy, lz4, zstd)
    reader = open_(node, os.O_RDONLY | os.O_NONBLOCK, RECORD)
    seen, last, good = {}, -1, True
    for i in range(600):
        key, codec = b"key%d" % (i % KEYS), i % 5
        value = b"%d " % i + os.urandom(300)
        os.write(fd, batch(records=packers[codec](batch_records((b"old", value), key)), count=2, attributes=codec))
        wanted[key] = value
        while True:
            try:
                got = parse_record(os.read(reader, 4096))
            except BlockingIOError:
                break
            good = good and got["offset"] > last
            last = got["offset"]
            seen[got["key"]] = got["value"]
    say(good, "a reader beside it sees offsets rise")
    equal("and the newest values", seen, wanted)
    say(compacted("c4", 3 * KEYS + 100), "compressed batches are compacted")
    equal("their newest values stay", last_values(records_of(node)), wanted)
    for open_fd in (fd, reader):
        os.close(open_fd)


def quick():
    kbroker("broker", "alter", "--config", "log.cleaner.backoff.ms=50", "--config", "log.flush.offset.checkpoint.interval.ms=200")
    listen()


def main():
    quick()
    rate()
    when()
    wanted = newest(Connection())
    refused()
    restart(wanted)
    unnoted()
    tombstones()
    policies()
    busy()


run(main)
