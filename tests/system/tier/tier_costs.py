#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""A search for the largest timestamp downloads little, and a response holds little memory."""
import contextlib
import json
import pathlib
import signal
import socket

from backup_lib import now_ms, write
from device_lib import BATCH, batch, kbroker
from hold_lib import HOUR
from listener_client import Connection, listen
from share_client import consumers, counts
from tap import equal, say
from tier_client import MAX_TIMESTAMP, list_offset
from tier_lib import alter, both_tiers, each_part, in_state, offload, offloaded, run_s3, tiered
from waits import wait_for

KIB, MIB = 1 << 10, 1 << 20
YESTERDAY = now_ms() - 24 * HOUR


def one_object(name):
    """It has 100 batches of 30,000 bytes. Nothing is uploaded until all are there."""
    path = tiered(name, "segment.bytes=8000000", "remote.log.copy.disable=true",
                  "local.retention.ms=-2")
    for offset in range(100):
        write(path, BATCH, batch([bytes(30000)], timestamp=YESTERDAY + offset))
    alter(name, "remote.log.copy.disable=false", "local.retention.ms=1")
    offloaded(name, 100)
    return path


def newest(name, proxy):
    """Return the answer for the largest timestamp, and the size of each download for it."""
    def count(body):
        sizes.append(len(body))
        return body
    sizes = []
    proxy.fault = lambda method, url: count if method == "GET" and url.endswith(".log") else None
    return list_offset(Connection(), name, MAX_TIMESTAMP), sizes


def in_store(name, _, proxy):
    one_object(name)
    found, sizes = newest(name, proxy)
    equal("the largest timestamp is found in the store", found, (0, YESTERDAY + 99, 99))
    say(sum(sizes) < 256 * KIB, "with the table and one block", sizes)


def timeless(name, _, proxy):
    tiered(name)
    offload(name, *[10] * 6, timestamp=-1)
    equal("records without timestamps are not downloaded", newest(name, proxy), ((0, -1, -1), []))


def on_disk(name, service, proxy):
    both_tiers(name, 100, 20, timestamp=lambda offset: YESTERDAY + offset)
    want = (0, YESTERDAY + 110, 110)
    service.stop()
    try:
        in_state(name, "no-service")
        equal("the largest timestamp on the disk needs no service", newest(name, proxy)[0], want)
    finally:
        service.start()
    in_state(name, "ok")
    equal("and no download", newest(name, proxy), (want, []))


def held(conn):
    peer = "%s:%d" % conn.socket.getsockname()
    return sum(each["buffered_bytes"] for each in
               json.loads(kbroker("connection", "list", "--json")) if each["peer"] == peer)


@contextlib.contextmanager
def stalled(name, size):
    """Provide a connection that does not read a response of this size."""
    setting = pathlib.Path("/proc/sys/net/ipv4/tcp_wmem")
    before = setting.read_text(encoding="ascii")
    setting.write_text("4096 4096 4096", encoding="ascii")
    try:
        conn = Connection()
        conn.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        conn.send_fetch({name: {0: 0}}, each=size, wait_ms=60000)
        wait_for(lambda: held(conn) > size // 2)
    finally:
        setting.write_text(before, encoding="ascii")
    with conn.socket:
        yield conn


def small_fetch(name, *_):
    one_object(name)
    whole = Connection().fetch(name, 0, 0, each=4 * MIB)[2]
    with stalled(name, 256 * KIB) as conn:
        say(held(conn) < MIB, "a small response does not hold a large download", held(conn))
        data = conn.receive_fetch()[2][name, 0][2]
        say(data and whole.startswith(data), "and has the right records")


def short_of_memory(name, service, _):
    one_object("hoarded")
    tiered(name)
    offload(name, 100)
    consumer, = consumers(name, 1)
    with stalled("hoarded", 4 * MIB):
        service.process.send_signal(signal.SIGSTOP)
        try:
            consumer.send_fetch(100, 5000)
            kbroker("broker", "alter", "--config", f"queued.max.request.bytes={MIB}")
        finally:
            service.process.send_signal(signal.SIGCONT)
        jobs = consumer.answer().jobs
    equal("a lack of memory costs a share consumer neither its connection nor an attempt",
          counts(jobs + consumer.take(100 - len(jobs))), [(offset, 1) for offset in range(100)])


def main(service, proxy):
    listen()
    each_part(in_store, timeless, on_disk, small_fetch, short_of_memory, given=(service, proxy))


run_s3(main, "offsets.topic.num.partitions=1")
