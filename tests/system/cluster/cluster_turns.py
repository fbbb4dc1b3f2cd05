#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Partitions that catch up take turns, so that those in sync do not wait behind them. The test is the
follower, and counts what each response holds.
"""
import hmac
import os
import struct
import time

from cluster_lib import CLUSTER, join, run
from device_lib import batch, parse_batches
from flexible_lib import ask, numbers, structs
from listener_client import Connection, blob, string, take_unsigned
from tap import equal, say
from txn_client import compact

FETCH, HANDSHAKE, AUTHENTICATE = 1, 17, 36
# one tagged field, number 10000, of 8 bytes
SYNCED = b"\x01\x90\x4e\x08"
TURN_BYTES, TURN_PARTITIONS, TURN_S = 8192, 32, 0.5
LARGE, SMALL = [f"large{number}" for number in range(4)], [f"small{number}" for number in range(40)]
RECORD, RECORDS = batch((bytes(1900),)), 16


class Follower:
    """A new fetch session of a broker, whose logs of these topics are empty"""

    def __init__(self, leader, broker, secret, names):
        self.id, self.session, self.epoch = broker.id, 0, 0
        self.end, self.synced, self.told = dict.fromkeys(names, 0), dict.fromkeys(names, 0), {}
        self.conn = connect(leader)
        self.conn.send(HANDSHAKE, 1, string("KBROKER-CLUSTER"))
        self.conn.receive()
        hello = b"\1" + CLUSTER + struct.pack(">iq", broker.id, broker.epoch) + os.urandom(32)
        self.conn.send(AUTHENTICATE, 1, blob(hello))
        side = self.conn.receive().take("hhi44s")[3]
        self.conn.send(AUTHENTICATE, 1, blob(hmac.digest(secret, b"kbroker client" + hello + side, "sha256")))
        self.conn.receive()

    def sync(self):
        self.synced = dict(self.end)

    def fetch(self, wait_ms=0, forget=()):
        """Tell what has changed, and append what comes: {topic: bytes}"""
        def partition():
            error = r.take("ihqqq")[1]
            if error:
                raise RuntimeError(f"a partition has error {error}")
            r.take("bi")
            return r.bytes(take_unsigned(r) - 1)
        now = {name: (end, self.synced[name]) for name, end in self.end.items()}
        news = [compact(name) + b"\2" + struct.pack(">iiqiqi", 0, 0, end, 0 if end else -1, 0, TURN_BYTES) +
                SYNCED + struct.pack(">q", synced) for name, (end, synced) in now.items() if self.told.get(name) != (end, synced)]
        r = ask(self.conn, FETCH, 12, struct.pack(">iiiibii", self.id, wait_ms, 1, 10 << 20, 0, self.session, self.epoch) +
                structs(news) + structs([compact(name) + numbers([0]) for name in forget]) + compact(""))
        self.told, self.epoch, self.session = now, self.epoch + 1, r.take("ihi")[2]
        got = {name: data for name, (data,) in r.structs(lambda: (r.string(), r.structs(partition))) if data}
        for name, data in got.items():
            self.end[name] += len(parse_batches(data))
        return {name: len(data) for name, data in got.items()}

    def copy(self):
        """Fetch and sync until nothing comes; the responses"""
        responses = []
        self.sync()
        while got := self.fetch():
            responses.append(got)
            self.sync()
        return responses


def connect(broker):
    return broker.in_namespace(lambda: Connection((broker.address, 9092)))


def beside_writers(follower, conn):
    begin, responses = time.monotonic(), []
    for _ in range(4):
        conn.produce("calm", 0, batch(), acks=1)
        responses.append(follower.fetch())
    most = 1 + (time.monotonic() - begin + 0.02) // TURN_S
    say(all([got.pop("calm", 0) for got in responses]), "a partition in sync gets its record in each response")
    say(1 <= sum(map(bool, responses)) <= most, "the others get no second turn before the first one is synced", str(responses))
    # The first response may only tell of the high watermark.
    responses.append(follower.fetch() or follower.fetch(wait_ms=600000) or follower.fetch(wait_ms=600000))
    say(responses[-1], "or its time is over")
    responses += follower.copy()
    say(max(sum(got.values()) for got in responses) <= TURN_BYTES, "a turn has the bytes of one partition", str(responses))
    equal("the turns go round, and bring everything", [name for got in responses for name in got], LARGE * 4)


def leaving(follower):
    """A follower that is over its rate takes a partition out of the session, and adds it again later."""
    begin = time.monotonic()
    follower.fetch()
    got = follower.fetch(forget=LARGE[:1])
    say(not got or time.monotonic() - begin + 0.02 >= TURN_S, "a partition that leaves in its turn pauses the turns")
    follower.sync()
    equal("until it is back", list(got or follower.fetch()), [LARGE[1]])
    say(follower.fetch(wait_ms=600000, forget=LARGE[1:3]), "or the turn's time is over")


def under_writers(follower, conn):
    """The follower syncs nothing, so turns are rare."""
    end, lags = RECORDS, []
    for _ in range(20):
        for _ in range(3):
            end = conn.produce(LARGE[-1], 0, RECORD)[1] + 1
        follower.fetch()
        lags.append(end - follower.end[LARGE[-1]])
    say(max(lags) <= 2 * (RECORDS + 3), "writers that are faster than the turns at most double the lag", str(lags))
    for _ in range(60):
        for _ in range(3):
            end = conn.produce(LARGE[-1], 0, RECORD)[1] + 1
        follower.sync()
        follower.fetch()
    equal("and the follower catches up with them", follower.end[LARGE[-1]], end)


def main(one, two, _three):
    secret = os.urandom(32)
    join((one, two), secret)
    one.run("broker", "alter", "--config", "replica.lag.time.max.ms=600000")
    for name in "calm", "huge", *LARGE, *SMALL:
        uuid = os.urandom(16)
        one.topic(name, uuid, ("min.insync.replicas", "1"), ("flush.policy", "async"))
        one.replica(name, uuid, 1, 0, 0, (1, 2) if name == "calm" else (1,), (1, 2))
    # The leader asks for no larger in-sync set while it knows another session of the follower's broker.
    two.epoch += 1
    conn = connect(one)
    for name in LARGE * RECORDS + SMALL:
        conn.produce(name, 0, RECORD if name in LARGE else batch())
    conn.produce("huge", 0, batch((bytes(2 * TURN_BYTES),)))

    def follow(*names):
        return Follower(one, two, secret, names)

    beside_writers(follow(*LARGE, "calm"), conn)
    equal("a turn has few partitions", [len(got) for got in follow(*SMALL).copy()], [TURN_PARTITIONS, len(SMALL) - TURN_PARTITIONS])
    follower = follow("calm", "huge")
    follower.end["calm"] = conn.produce("calm", 0, batch(), acks=1)[1]
    equal("a batch above the limit comes beside the records of a partition in sync", set(follower.fetch()), {"calm", "huge"})
    leaving(follow(*LARGE))
    under_writers(follow(*LARGE), conn)
    one.run("broker", "alter", "--config", "leader.replication.throttled.rate=1")
    uuid = os.urandom(16)
    one.topic("free", uuid, ("min.insync.replicas", "1"), ("leader.replication.throttled.replicas", "0:9"))
    one.replica("free", uuid, 1, 0, 0, (1,), (1, 2))
    conn.produce("free", 0, batch())
    equal("throttled partitions hold up no others",
          [list(got) for got in follow(LARGE[0], *SMALL, "free").copy()], [[LARGE[0]], ["free"]])


run(main, diverges="the test plays the follower, whose broker has no logs")
