#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Kafka clients, devices, libkbroker and Python read across both tiers.

Most parts have a topic of their own, so that the module has not cached its records.
"""
import datetime
import os

from backup_lib import now_ms, transaction, write
from device_lib import (BATCH, DEV, LINES, RECORD, batch, gzip_, info, kbroker, open_,
                        parse_batches, parse_record, position, record, seek_time, txn_abort,
                        txn_begin, txn_commit, varint)
from hold_lib import HOUR, commit, positions
from library_lib import Reader
from listener_client import Connection, listen
from package_lib import LONG, kbroker as package
from share_client import values_in
from tap import equal, say
from tier_client import (EARLIEST, EARLIEST_LOCAL, EARLIEST_PENDING, LATEST, LATEST_TIERED,
                         MAX_TIMESTAMP, cat, fetched, list_offset, take, take_bytes)
from tier_lib import (both_tiers, each_part, fill, keep_local, lines, numbered, offload, offloaded,
                      offsets, run, saved, tiered, value, values)
from waits import wait_for

YESTERDAY = now_ms() - 24 * HOUR
POLLED = os.O_RDONLY | os.O_NONBLOCK
GZIP = 1


def time_of(offset):
    return YESTERDAY + offset * 1000


def fetch(name):
    both_tiers(name, 200, 50)
    conn = Connection()
    equal("the old records have left the disk", offsets(name).local_start, 200)
    error, end, data = conn.fetch(name, 0, 105, each=1)
    equal("a Fetch waits for the store, and gets one batch beyond its limit",
          (error, end, list(values_in(data).items())), (0, 250, numbered(100, 110)))
    for first in 0, 199, 200:
        equal(f"a consumer from offset {first} gets each record once",
              fetched(conn, name, first, 250), numbered(first, 250))


def session(name):
    tiered(name, partitions=3)
    for partition in range(3):
        fill(name, 100, partition)
    for partition in range(3):
        offloaded(name, 100, partition)
    keep_local(name)
    for partition in range(3):
        fill(name, 20, partition)
    conn, got, errors, sizes = Connection(), {0: [], 1: [], 2: []}, set(), []
    number, epoch, changed = 0, 0, dict.fromkeys(got, 0)

    def advances():
        nonlocal number, epoch, changed
        conn.send_fetch({name: changed} if changed else {}, maximum=5000, session=(number, epoch))
        error, number, parts = conn.receive_fetch()
        epoch, changed = epoch + 1, {}
        errors.update((error, *(part[0] for part in parts.values())))
        sizes.append(sum(len(part[2] or b"") for part in parts.values()))
        for (_, partition), (_, _, data) in parts.items():
            if data:
                got[partition] += values_in(data).items()
                changed[partition] = got[partition][-1][0] + 1
        return changed
    while min(map(len, got.values())) < 120:
        wait_for(advances)
    equal("a fetch session reads three partitions across the border",
          (number > 0, errors, got), (True, {0}, dict.fromkeys(got, numbered(0, 120))))
    say(max(sizes) <= 5000, "no response exceeds the request's limit", sizes)


def list_offsets(name):
    path = tiered(name)
    offload(name, 100, 100, timestamp=time_of)
    bodies = [b"\0" + varint(delta * 1000) + varint(delta) + varint(-1) + varint(200) +
              value(200 + delta) + b"\0" for delta in range(10)]
    packed = gzip_(b"".join(varint(len(body)) + body for body in bodies))
    write(path, BATCH, batch(records=packed, count=10, attributes=GZIP, timestamp=time_of(200)))
    offloaded(name, 210)
    keep_local(name)
    fill(name, 20, timestamp=time_of)
    conn = Connection()
    for what, asked, wanted in (("the log start", EARLIEST, 0), ("the end", LATEST, 230),
                                ("the local start", EARLIEST_LOCAL, 210),
                                ("the last saved offset", LATEST_TIERED, 209),
                                ("the first unsaved offset", EARLIEST_PENDING, 210),
                                ("the newest record", MAX_TIMESTAMP, 220)):
        equal(f"ListOffsets tells {what}", list_offset(conn, name, asked)[::2], (0, wanted))
    for what, asked, wanted in (("before the log", -5, 0), ("in the first object", 45, 50),
                                ("between two objects", 95, 100), ("in a gzip batch", 204, 204),
                                ("at the border", 209.5, 210), ("on the disk", 215, 220)):
        stamp, found = int(time_of(asked)), (time_of(wanted), wanted)
        with open(path, "rb", buffering=0) as device:
            equal(f"a client and a device find a time {what}",
                  (list_offset(conn, name, stamp), seek_time(device, stamp)[0], device.read(8)),
                  ((0, *found), wanted, value(wanted)[:8]))
    equal("no record has a later time", list_offset(conn, name, time_of(300)), (0, -1, -1))
    with package.Consumer(name, start=datetime.datetime.fromtimestamp(time_of(145) / 1000)) as them:
        equal("Python starts at a time", them.poll(LONG).offset, 150)


def newest(name):
    def stamp(offset):
        return time_of({50: 900, 130: 800, 170: 800}.get(offset, offset))
    tiered(name)
    offload(name, 100, 100, 100, timestamp=stamp)
    conn = Connection()
    equal("the largest timestamp is found in the store",
          list_offset(conn, name, MAX_TIMESTAMP), (0, time_of(900), 50))
    equal("no record has the largest possible time",
          list_offset(conn, name, (1 << 63) - 1), (0, -1, -1))
    kbroker("partition", "delete-records", name, "0", "--offset", "60")
    keep_local(name)
    fill(name, 10, timestamp=time_of(800))
    equal("deleted records do not count, and of equal ones the first does",
          list_offset(conn, name, MAX_TIMESTAMP), (0, time_of(800), 130))
    fill(name, 10, timestamp=time_of(801))
    equal("a newer one on the disk wins", list_offset(conn, name, MAX_TIMESTAMP)[2], 310)


def devices(name):
    path = both_tiers(name, 200, 50)
    fd = open_(path, POLLED)
    equal("a device begins at the log start", position(fd)["log_start"], 0)
    equal("poll() wakes a reader of lines", take_bytes(fd, 250 * 201), lines(0, 250))
    equal("it seeks back into the store",
          (os.lseek(fd, 195, os.SEEK_SET), take_bytes(fd, 10 * 201)), (195, lines(195, 205)))
    equal("and has lost nothing", info(fd)["lost"], 0)
    os.close(fd)
    fd = open_(path, POLLED, RECORD)
    records = [parse_record(take(fd)) for _ in range(250)]
    equal("records", [(each["offset"], each["value"]) for each in records], numbered(0, 250))
    os.close(fd)
    fd, batches = open_(path, POLLED, BATCH), []
    while len(batches) < 25:
        batches += parse_batches(take(fd, 5000))
    equal("batches", batches, [(base, 10) for base in range(0, 250, 10)])
    os.close(fd)


def now(name):
    path = both_tiers(name, 200, 50)
    equal("cat reads the node that ends", cat(path), lines(0, 250))
    equal("also that of the whole topic", cat(f"{DEV}/{name}/all"), lines(0, 250))
    equal("so does the command",
          kbroker("consume", name, "--from-beginning", "--exit").encode(), lines(0, 250))


def overtaken(name):
    path = tiered(name, "local.retention.ms=-2")
    fill(name, 200)
    fd = open_(path, POLLED, RECORD)
    found = [parse_record(take(fd))["value"] for _ in range(15)]
    kbroker("topic", "alter", name, "--config", "local.retention.ms=1")
    offloaded(name, 200)
    found += [parse_record(take(fd))["value"] for _ in range(185)]
    equal("a reader whose segment leaves the disk notices nothing",
          (found, info(fd)["lost"]), (values(0, 200), 0))
    os.close(fd)


def groups(name):
    both_tiers(name, 200, 50)
    commit("late", name, 55)
    equal("a group's offset can be in the store", positions("late"), [55])
    fd = open_(f"{DEV}/{name}/@late", POLLED)
    equal("its member goes on from there", take_bytes(fd, 195 * 201), lines(55, 250))
    os.close(fd)


def libraries(name):
    both_tiers(name, 200, 50)
    with package.Consumer(name, idle=0) as consumer:
        equal("Python does not take a wait for the store for the end",
              [(each.offset, each.value) for each in consumer], numbered(0, 250))
    with package.Member(name, "python") as member:
        equal("a new group begins in the store",
              [member.poll(LONG).value for _ in range(250)], values(0, 250))
    reader = Reader("consumer", name)
    equal("libkbroker reads both tiers", [reader.take() for _ in range(250)], values(0, 250))
    reader.call("close")


def aborted_end(name):
    path, conn = tiered(name), Connection()
    transaction(path, (b"gone",), False)
    transaction(path, (b"a", b"b"), True)
    transaction(path, (b"gone", b"gone"), False)
    offloaded(name, 8)
    transaction(path, (b"gone",), False)
    offloaded(name, 10)
    equal("a consumer gets past aborted records at the end of the store",
          fetched(conn, name, 0, 10), [(2, b"a"), (3, b"b")])
    equal("so does cat", cat(path), b"a\nb\n")
    keep_local(name)
    transaction(path, (b"local",), False)
    write(path, LINES, b"c\n")
    equal("both go on behind them", (fetched(conn, name, 5, 13), cat(path)),
          ([(12, b"c")], b"a\nb\nc\n"))
    equal("read_uncommitted gets aborted records only from the disk",
          fetched(conn, name, 0, 13, False), [(2, b"a"), (3, b"b"), (10, b"local"), (12, b"c")])


def across(name):
    for end, kept in (txn_commit, range(10, 210)), (txn_abort, ()):
        name = f"across-{end.__name__}"
        path = tiered(name, "local.retention.ms=-2", "local.retention.bytes=20000")
        fill(name, 10)
        fd = open_(path, os.O_WRONLY, RECORD)
        txn = txn_begin(fd, 600000)
        for offset in range(10, 210):
            os.write(fd, record(value(offset)))
        at = saved(name, 10)
        equal("an open transaction stays on the disk", (at.remote_end, at.local_start), (10, 0))
        end(txn)
        os.close(txn)
        os.close(fd)
        fill(name, 10)
        say(offloaded(name, 11).local_start < 210, f"the border is inside it after {end.__name__}")
        wanted = [(offset, value(offset)) for offset in (*range(10), *kept, *range(211, 221))]
        equal("a consumer gets the committed records", fetched(Connection(), name, 0, 221), wanted)
        equal("so does cat", cat(path), b"".join(each + b"\n" for _, each in wanted))


def main(_):
    listen()
    each_part(fetch, session, list_offsets, newest, devices, now, overtaken, groups, libraries,
              aborted_end, across)


run(main, "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1")
