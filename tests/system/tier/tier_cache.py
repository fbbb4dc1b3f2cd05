#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
# clock: simulated
# timeout: 900
"""A reader causes few more downloads than it reads, and a stalled one delays only itself.

The cache has a sixteenth of the machine's GiB. The topic "wide" has half as much again.
"""
import json
import os
import pathlib
import signal
import socket
import struct
import time

from device_lib import BATCH, DEV, batch, kbroker, open_
from listener_client import Connection, listen
from queue_lib import remaining
from share_client import consumers
from tap import diag, equal, say
from tier_client import cat, end_of, fetched, list_offset, start_cat, take
from tier_lib import (alter, device, each_part, in_state, lines, numbered, offload, offloaded,
                      run_s3, tiered, values)
from transform_lib import drain, outputs
from work_lib import ends, says
from waits import comes_true, wait_for

KIB, MIB = 1 << 10, 1 << 20
ONE = batch([bytes(32 * KIB - 100)])
PARTITIONS, WIDE, LONG = 32, 96, 1024
SLOW_BYTES_PER_S = 5_000_000


def store(name, partitions, count):
    """Each record is a batch. Nothing is uploaded until all are there, so objects are large."""
    tiered(name, "segment.bytes=8000000", "remote.log.copy.disable=true", "local.retention.ms=-2",
           partitions=partitions)
    for partition in range(partitions):
        with open(open_(device(name, partition), os.O_WRONLY, BATCH), "wb", buffering=0) as file:
            for _ in range(count // 32):
                file.write(ONE * 32)
    alter(name, "remote.log.copy.disable=false", "local.retention.ms=1")
    for partition in range(partitions):
        offloaded(name, count, partition)


def downloads(proxy):
    """Let the cache forget what was read, and return a list that gets each download's size."""
    def count(body):
        sizes.append(len(body))
        return body
    time.sleep(32)
    sizes = []
    proxy.fault = lambda method, url: count if method == "GET" and url.endswith(".log") else None
    return sizes


def costs_little(what, sizes, read):
    ratio = sum(sizes) / read
    diag(f"{what}: {len(sizes)} requests, {ratio:.2f} times the {read / MIB:.0f} MiB read")
    say(0.9 <= ratio <= 1.3, f"{what} causes downloads of at most 1.3 times what it reads")


def poll(conn, name, positions, end, each):
    """Fetch once, and return the bytes. As in Java, served partitions move to the end."""
    conn.send_fetch({name: positions}, wait_ms=500, each=each)
    read = 0
    for (_, partition), (error, _, data) in conn.receive_fetch()[2].items():
        assert not error, error
        if data:
            offset = positions.pop(partition)
            assert struct.unpack_from(">q", data)[0] == offset
            read += len(data)
            if offset + len(data) // len(ONE) < end:
                positions[partition] = offset + len(data) // len(ONE)
    return read


def slow(_, __, proxy):
    for what, count, each, pauses in (("a slow consumer", 1, MIB, []),
                                      ("one with small fetches", 1, 64 * KIB, []),
                                      ("one that pauses", 1, MIB, [60, 60]),
                                      ("a slow group of four", 4, MIB, [])):
        sizes, read = downloads(proxy), 0
        members = [(Connection(), dict.fromkeys(range(first, PARTITIONS, count), 0))
                   for first in range(count)]
        while members := [member for member in members if member[1]]:
            got = sum(poll(conn, "wide", positions, WIDE, each) for conn, positions in members)
            time.sleep(pauses.pop() if pauses else got / SLOW_BYTES_PER_S)
            read += got
        costs_little(what, sizes, read)


def slow_device(_, __, proxy):
    sizes, read = downloads(proxy), 0
    fd = open_(f"{DEV}/wide/all", os.O_RDONLY | os.O_NONBLOCK, BATCH)
    while read < PARTITIONS * WIDE * len(ONE):
        got = len(take(fd, 128 * KIB))
        time.sleep(got / SLOW_BYTES_PER_S)
        read += got
    os.close(fd)
    costs_little("a slow device", sizes, read)


def scattered(_, __, proxy):
    sizes, read, step = downloads(proxy), 0, LONG // 16
    readers = [(Connection(), {0: first}, first + step) for first in range(0, LONG, step)]
    while readers := [reader for reader in readers if reader[1]]:
        read += sum(poll(conn, "long", at, end, 256 * KIB) for conn, at, end in readers)
        time.sleep(1)
    costs_little("each of 16 readers of a partition", sizes, read)


def queue(name, _, proxy):
    sizes = downloads(proxy)
    equal("a worker gets all jobs", len(remaining("wide", name, PARTITIONS)), PARTITIONS * WIDE)
    costs_little("a queue", sizes, PARTITIONS * WIDE * len(ONE))


def fast(_, __, proxy):
    sizes, conn, positions, read = downloads(proxy), Connection(), {0: 0}, 0
    while positions:
        read += poll(conn, "long", positions, LONG, 256 * KIB)
    costs_little("a fast consumer", sizes, read)
    say(len(sizes) <= 20, "its requests grow", sizes)


def held(conns):
    """Return the memory of each of these connections that is still open."""
    names = {"%s:%d" % conn.socket.getsockname() for conn in conns}
    return [each["buffered_bytes"] for each in json.loads(kbroker("connection", "list", "--json"))
            if each["peer"] in names]


def stall(offsets, each):
    conn = Connection()
    conn.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
    conn.send_fetch({"wide": offsets}, each=each)
    return conn


def stalled(name, *_):
    def all_hold():
        return sum(size > MIB // 2 for size in held(conns)) == len(conns)

    def shares():
        return [job.value for job in consumer.take(100)] == values(0, 100)
    readers = {
        "consumer": lambda: fetched(Connection(), "consumer", 0, 100) == numbered(0, 100),
        "device": lambda: cat(device("device")) == lines(0, 100),
        "worker": lambda: len(remaining("worker", name)) == 100,
        "share": shares,
        "search": lambda: list_offset(Connection(), "search", 0)[::2] == (0, 0),
    }
    for topic in readers:
        tiered(topic)
        offload(topic, 100)
    consumer, = consumers("share", 1)
    setting = pathlib.Path("/proc/sys/net/ipv4/tcp_wmem")
    before = setting.read_text(encoding="ascii")
    setting.write_text("4096 4096 4096", encoding="ascii")
    try:
        conns = [stall({partition: 0}, MIB) for partition in range(PARTITIONS)]
        say(comes_true(all_hold), "unsent records count as the memory of their connections")
        # This one leaves half of the cache unread.
        conns.append(stall(dict.fromkeys(range(PARTITIONS), 32), 4 * MIB))
        wait_for(all_hold)
    finally:
        setting.write_text(before, encoding="ascii")
    for topic, reads in readers.items():
        began = time.monotonic()
        say(reads() and time.monotonic() - began < 2, f"stalled clients delay no {topic}",
            time.monotonic() - began)
    kbroker("broker", "alter", "--config", f"queued.max.request.bytes={4 * MIB}")
    tiered(name)
    offload(name, 100)
    equal("old records can be read while they hold too much memory",
          fetched(Connection(), name, 0, 100), numbered(0, 100))
    say(comes_true(lambda: sum(held(conns)) <= 8 * MIB), "because they are disconnected")


def hung(name, service, _):
    path = tiered(name)
    offload(name, 100)
    outputs(name)
    service.process.send_signal(signal.SIGSTOP)
    try:
        began, reader = time.monotonic(), start_cat(path)
        transform = drain(name, "", "cat")
        in_state(name, "failing")
        took = time.monotonic() - began
        say(says(transform, "partition 0 has its next records in the tier"),
            "a transform says why it waits")
    finally:
        service.process.send_signal(signal.SIGCONT)
    ends("and continues with the service", transform, 0)
    say(10 <= took < 15, "a service that does not answer is reported within 15 seconds", took)
    equal("the reader continues with the service", end_of(reader), (lines(0, 100), b""))
    in_state(name, "ok")


def main(service, proxy):
    listen()
    store("wide", PARTITIONS, WIDE)
    store("long", 1, LONG)
    each_part(hung, slow, slow_device, scattered, fast, queue, stalled, given=(service, proxy))


run_s3(main, "offsets.topic.num.partitions=1")
