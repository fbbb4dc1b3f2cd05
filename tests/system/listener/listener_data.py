#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# kernels: uml 6.1 7.3
"""The same records through network and devices: what one of them has produced can be read through
the other, byte for byte and without delay.
"""
import os
import time

import nlclient
from device_lib import (BATCH, DIR, RECORD, Thread, batch, batch_records, drain, gzip_, kbroker,
                        lz4, open_, parse_batches, parse_record, run, snappy, topic, zstd)
from listener_client import Connection, listen
from tap import equal, say
from waits import comes_true


def bare(data):
    """A batch without what the broker sets: base offset and leader epoch."""
    return data[8:12] + data[16:]


def in_and_out(c):
    node = topic("d1")
    headers = ((b"trace", b"1234"), (b"empty", b""), (b"null", None))
    sent = batch(records=batch_records((b"one", None, b""), b"key", headers), count=3, timestamp=1700000000123)
    equal("produced over the network", c.produce("d1", 0, sent), (0, 0, -1))
    fd = open_(node, os.O_RDONLY | os.O_NONBLOCK, RECORD)
    got = parse_record(os.read(fd, 4096))
    equal("read at the device: key, value, headers, time, offset",
          (got["key"], got["value"], got["headers"], got["timestamp"], got["offset"]),
          (b"key", b"one", list(headers), 1700000000123, 0))
    equal("a null value", parse_record(os.read(fd, 4096))["value"], None)
    equal("an empty one", parse_record(os.read(fd, 4096))["value"], b"")
    os.close(fd)
    fd = open_(node, os.O_RDWR | os.O_NONBLOCK, BATCH)
    equal("the batch at the device is the one that was sent", bare(os.read(fd, 4096)), bare(sent))
    written = batch(records=batch_records((b"from the device",), b"k", headers), count=1, timestamp=1700000000500)
    os.write(fd, written)
    os.fsync(fd)
    os.close(fd)
    for version in range(4, 12):
        error, hw, data = c.fetch("d1", 0, 3, version=version)
        equal(f"Fetch version {version}: the batch that was written to the device", (error, hw, bare(data)), (0, 4, bare(written)))
    with open(node, "w") as lines:
        lines.write("a line\n")
    equal("a line of a shell, too", b"a line" in c.fetch("d1", 0, 4)[2], True)
    equal("by time, exact to the record", c.offset("d1", 0, 1700000000124), (0, 1700000000500, 3))


def codecs(c):
    node = topic("d2")
    records = batch_records((b"a value " * 20,) * 3, key=b"key")
    packed = ((0, records), (1, gzip_(records)), (2, snappy(records)), (3, lz4(records)), (4, zstd(records)))
    for codec, data in packed:
        sent = batch(records=data, attributes=codec, count=3)
        equal(f"codec {codec} is taken", c.produce("d2", 0, sent), (0, 3 * codec, -1))
        equal(f"codec {codec} is kept as it is", bare(c.fetch("d2", 0, 3 * codec)[2]), bare(sent))
    fd = open_(node, os.O_RDONLY | os.O_NONBLOCK, RECORD)
    values = [parse_record(os.read(fd, 4096))["value"] for _ in range(15)]
    os.close(fd)
    equal("all of them unpacked at the device", values, [b"a value " * 20] * 15)
    equal("zstd in an older Produce", c.produce("d2", 0, batch(records=packed[4][1], attributes=4, count=3), version=6)[0], 76)


def frees(c):
    """The snapshot of an idempotent producer lies above what is synced, and the deleted records below."""
    node = topic("lazy", 1, "flush.policy=async", "segment.bytes=1048576")
    producer = c.producer_id()[1]
    fd = os.open(node, os.O_WRONLY)
    os.write(fd, b"x" * 600000 + b"\n")
    os.fsync(fd)
    os.close(fd)
    for sequence in range(2):
        c.produce("lazy", 0, batch((bytes(600000),), producer=(producer, 0, sequence)))
    kbroker("partition", "delete-records", "lazy", "0", "--offset", "1")
    equal("delete-records removes a segment of an async topic at once",
          sorted(int(name[:-4]) for name in os.listdir(f"{DIR}/lazy-0") if name.endswith(".log")), [1, 2])


def wakes(c):
    node = topic("d3")
    fd = os.open(node, os.O_RDONLY)
    reader = Thread(os.read, fd, 4096)
    say(reader.sleeps(), "a reader sleeps at the device")
    c.produce("d3", 0, batch((b"wake",)))
    equal("and is woken by the network", reader.result(), b"wake\n")
    os.close(fd)
    c.send_fetch({"d3": {0: 1}})
    with open(node, "w") as lines:
        lines.write("up\n")
    equal("a Fetch is woken by the device", b"up" in c.receive_fetch()[2][("d3", 0)][2], True)
    other = Connection()
    c.send_fetch({"d3": {0: 2}}, minimum=2000)
    sizes = [len(batch((b"x" * 300,))) for _ in range(7)]
    for _ in sizes:
        other.produce("d3", 0, batch((b"x" * 300,)))
    got = c.receive_fetch()[2][("d3", 0)]
    say(2000 <= len(got[2]) <= sum(sizes), "a Fetch waits for min_bytes")
    c.send_fetch({"d3": {0: 9}}, wait_ms=100)
    equal("a Fetch for which nothing comes is empty", c.receive_fetch()[2][("d3", 0)], (0, 9, b""))
    c.send_fetch({"d3": {0: 9}})
    kbroker("topic", "delete", "d3")
    equal("a Fetch from a topic that is deleted", c.receive_fetch()[2][("d3", 0)][0], 3)
    other.close()


def idempotent(c):
    topic("d4", 2)
    error, number, epoch = c.producer_id()
    equal("a producer gets an id", (error, epoch), (0, 0))
    equal("and the next another", c.producer_id()[1], number + 1)
    equal("a transactional one, too", c.producer_id("mine"), (0, number + 2, 0))
    batches = [batch((b"%d" % i,), producer=(number, epoch, i)) for i in range(5)]
    for data in batches:
        c.send_produce({"d4": {0: data}})
    equal("five in flight, answered in order", [c.receive_produce()[("d4", 0)][:2] for _ in batches], [(0, i) for i in range(5)])
    other = Connection()
    equal("repeats over another connection", [other.produce("d4", 0, data)[:2] for data in batches], [(0, i) for i in range(5)])
    other.close()
    equal("a gap", c.produce("d4", 0, batch(producer=(number, epoch, 7)))[0], 45)
    equal("a new epoch", c.produce("d4", 0, batch(producer=(number, 1, 0)))[0], 0)
    equal("the old epoch", c.produce("d4", 0, batch(producer=(number, 0, 5)))[0], 47)
    equal("nothing of it is there twice", c.offset("d4", 0, -1), (0, -1, 6))
    c.send_produce({"d4": {0: batch(), 1: batch(), 2: batch()}, "nowhere": {0: batch()}})
    equal("partitions fail on their own", {part: result[0] for part, result in c.receive_produce().items()},
          {("d4", 0): 0, ("d4", 1): 0, ("d4", 2): 3, ("nowhere", 0): 3})
    equal("acks that there are not", c.produce("d4", 0, batch(), acks=2)[0], 21)
    equal("a transactional batch", c.produce("d4", 0, batch(attributes=0x10, producer=(number, 1, 1)))[0], 53)


def record_limit(c):
    def packed(*sizes):
        values = [bytes(size) for size in sizes]
        return batch(values, records=gzip_(batch_records(values)), attributes=1)

    # Each of these records has seven bytes besides its value.
    topic("limited", 1, "max.decompressed.message.bytes=1007")
    equal("max.decompressed.message.bytes limits each record of a compressed batch",
          [c.produce("limited", 0, packed(*sizes))[0]
           for sizes in ((1000, 1000, 1000), (1001,), (1000, 1, 1001))], [0, 87, 87])
    equal("but not those of another batch", c.produce("limited", 0, batch([bytes(2000)]))[0], 0)
    kbroker("topic", "alter", "limited", "--config", "max.decompressed.message.bytes=1008")
    equal("the limit can be raised", c.produce("limited", 0, packed(1001))[:2], (0, 4))


def no_acks():
    c = Connection()
    c.send_produce({"d4": {1: batch((b"quiet",))}}, acks=0)
    equal("acks=0: no answer, and what follows has its own", c.offset("d4", 1, -2), (0, -1, 0))
    say(comes_true(lambda: c.offset("d4", 1, -1)[2] == 2), "acks=0: it is there")
    c.send_produce({"nowhere": {0: batch()}}, acks=0)
    say(c.closed(), "acks=0: an error closes the connection")
    c.close()


def session(c):
    topic("d5", 3)
    c.send_fetch({"d5": {0: 0, 1: 0, 2: 0}}, wait_ms=0, session=(0, 0))
    error, number, parts = c.receive_fetch()
    say(not error and number > 0 and len(parts) == 3, "a fetch session begins with everything")
    c.send_fetch({}, session=(number, 1))
    other = Connection()
    other.produce("d5", 2, batch((b"news",)))
    error, same, parts = c.receive_fetch()
    equal("and goes on with what is new", (error, same, list(parts)), (0, number, [("d5", 2)]))
    c.send_fetch({}, session=(number, 5))
    equal("in order", c.receive_fetch()[0], 71)
    c.send_fetch({}, session=(number + 1, 1))
    equal("another is not known", c.receive_fetch()[0], 70)
    other.close()


def bulk(c):
    """Over many segments, pipelined; an answer ends with a segment at the latest."""
    node = topic("d6", 1, "segment.bytes=262144")
    batches = [batch((os.urandom(90000),)) for _ in range(20)]
    for first in range(0, len(batches), 4):
        for data in batches[first:first + 4]:
            c.send_produce({"d6": {0: data}})
        equal("a few at a time", [c.receive_produce()[("d6", 0)][:2] for _ in range(4)], [(0, first + i) for i in range(4)])
    got, offset = b"", 0
    while offset < len(batches):
        error, _, data = c.fetch("d6", 0, offset, each=200000)
        if error or not data:
            raise RuntimeError(f"error {error} at {offset}")
        offset += len(parse_batches(data))
        got += data
    equal("what is fetched is what was produced", offset, len(batches))
    fd = open_(node, os.O_RDONLY | os.O_NONBLOCK, BATCH)
    equal("and what the device gives", drain(fd) == got, True)
    os.close(fd)
    equal("whole first batch, however small the limit", len(c.fetch("d6", 0, 0, each=1, maximum=1)[2]), len(batches[0]))
    equal("behind the end", c.fetch("d6", 0, 21)[0], 1)


def latency(name, api):
    """Requests of a topic that the histogram of an API has counted, and the sum of their times in seconds"""
    asked = nlclient.attr(nlclient.K["KBROKER_A_LATENCY_TOPIC"], name)
    for _, body in nlclient.Client().ask(nlclient.K["KBROKER_CMD_LATENCY_GET"], asked, nlclient.NLM_F_DUMP):
        fields = nlclient.parse(body)
        if nlclient.be(fields[nlclient.K["KBROKER_A_LATENCY_API"]]) != api:
            continue
        buckets = [nlclient.parse(data) for kind, data, _ in nlclient.walk(body) if kind == nlclient.K["KBROKER_A_LATENCY_BUCKET"]]
        return (sum(nlclient.be(bucket[nlclient.K["KBROKER_A_LATENCY_BUCKET_COUNT"]]) for bucket in buckets),
                nlclient.be(fields[nlclient.K["KBROKER_A_LATENCY_SUM_US"]]) / 1e6)
    return 0, 0


def latencies(c):
    """Each acknowledged batch counts, and each Fetch that got records, without its wait for them."""
    node = topic("d8")
    for acks in (-1, 1):
        c.produce("d8", 0, batch((b"one",)), acks=acks)
    c.fetch("d8", 0, 0)
    c.fetch("d8", 0, 2, wait_ms=10)
    # counted once the response is sent
    say(comes_true(lambda: (latency("d8", 0)[0], latency("d8", 1)[0]) == (2, 1)), "latencies of two batches and a Fetch", f"{latency('d8', 1)}")
    before = latency("d8", 1)[1]
    c.send_fetch({"d8": {0: 2}})
    time.sleep(2)
    with open(node, "w") as lines:
        lines.write("late\n")
    c.receive_fetch()
    say(comes_true(lambda: latency("d8", 1)[0] == 2) and latency("d8", 1)[1] - before < 2, "the wait for a record is not counted", f"{latency('d8', 1)}")
    equal("a line at the device is", latency("d8", 0)[0], 3)


def main():
    listen()
    c = Connection()
    in_and_out(c)
    codecs(c)
    frees(c)
    wakes(c)
    idempotent(c)
    record_limit(c)
    no_acks()
    session(c)
    bulk(c)
    latencies(c)
    c.close()


run(main)
