# SPDX-License-Identifier: GPL-2.0-only
"""The life of a broker or cluster before the damage. It leaves each kind of file, with an earlier
self whose return would do harm."""
import os
import pathlib
import time

from client import Producer
from ledger import Ledger
from site_base import PATIENCE, configs
from waits import wait_for

GROUPS, TRANSACTIONS = INTERNAL = "__consumer_offsets", "__transaction_state"
TOPICS = "orders", "spare", "pending", "table", "trimmed", "fresh"
BUSY = "orders", "spare", *INTERNAL
DAY_MS = 86400000
TXN_TIMEOUT_MS = 900000
NO_CHECKPOINTS = f"log.flush.offset.checkpoint.interval.ms={DAY_MS}"
SETTINGS = ("offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1",
            "auto.create.topics.enable=false", "log.cleaner.dedupe.buffer.size=65536",
            "log.cleaner.backoff.ms=200", NO_CHECKPOINTS)
SMALL = "segment.bytes=16384", "index.interval.bytes=512", f"segment.ms={100 * DAY_MS}"
# Each user's password is its name, except for the one that alice had at first.
USERS, OLD_PASSWORD = {"admin", "alice", "bob"}, "leaked"


def good(error):
    assert not error, f"Kafka's error {error} without any damage"


def add_user(site, name, password=None):
    file = pathlib.Path("/run/password")
    file.touch(0o600)
    file.write_text(password or name, encoding="ascii")
    site.admin("user", "add", name, "--password-file", file, "--mechanism", "scram-sha-256")


def new_producer(site, name="writer"):
    producer = Producer(site.client, name)
    good(producer.init(TXN_TIMEOUT_MS))
    return producer


def one_round(site, producer, records=1, size=0):
    for commit in False, True:
        good(site.ledger.transact(producer, ("orders", "spare"), commit))
    for _ in range(records):
        good(site.ledger.write(site.client, "orders", size, idempotent=True))
    good(site.ledger.commit(site.client))


def fill_orders(site, segments):
    producer = new_producer(site)
    while len(list(site.dir.glob("orders-0/*.log"))) < segments:
        one_round(site, producer, 3, 800)
        site.remember()
    one_round(site, producer, 2, 600)


def trim(site, offset):
    site.admin("partition", "delete-records", "trimmed", "--offset", offset)
    site.ledger.delete_before("trimmed", offset)


def compact(site):
    """The segments stay too large to be merged."""
    for number in range(16):
        good(site.ledger.write(site.client, "table", 2000, None if number % 4 else b"same"))
    # One old record may stay, if its successor is in the last segment.
    most = len(site.ledger.committed("table")) + 1
    # Compaction stays below the recovery point.
    site.configure("log.flush.offset.checkpoint.interval.ms=200")
    wait_for(lambda: len(site.client.read("table").records) <= most, 20 + PATIENCE)
    site.configure(NO_CHECKPOINTS)


def jump(site):
    file = site.dir / ".clock"
    before = file.exists() and file.read_bytes()
    time.clock_settime(time.CLOCK_REALTIME, time.time() + 70)
    wait_for(lambda: file.exists() and file.read_bytes() != before, 2 * PATIENCE)


def note_age(site, age):
    """The files that are not written from now on have this age. Their times are coarse."""
    time.sleep(0.02)
    site.ledger.ages[age] = time.time()
    time.sleep(0.02)


def get_busy(site):
    """Write until the journal alone has the newest records of the busy logs."""
    note_age(site, "quiet")
    producer = new_producer(site)

    def has_markers():
        one_round(site, producer)
        return all(any(site.dir.glob(f"{topic}-0/journal.*")) for topic in BUSY)
    wait_for(has_markers, 2 * PATIENCE, 0.01)
    site.remember()
    for _ in range(2):
        one_round(site, producer)
    note_batches(site)


def note_batches(site):
    for topic in "orders", "spare":
        wait_for(lambda: not site.client.read(topic).hangs)
    for topic in TOPICS + INTERNAL:
        site.ledger.batches[topic] = site.client.read(topic).batches
    # A socket that has sent pages of a segment may keep them in the cache.
    site.client.close()


def first_days(site):
    for name in "admin", "bob", "mallory":
        add_user(site, name)
    add_user(site, "alice", OLD_PASSWORD)
    site.admin("acl", "add", "alice", "read", "topic:*")
    site.admin("acl", "add", "bob", "read", "topic:orders")
    site.admin("user", "map", "alice", "nobody")
    site.admin("user", "map", "bob", "daemon")
    site.admin("topic", "create", "orders", *configs(*SMALL, "retention.ms=-1"))
    site.admin("topic", "create", "table", *configs(
        *SMALL, "cleanup.policy=compact", "min.cleanable.dirty.ratio=0.01"))
    for topic in "spare", "pending", "trimmed", "gone":
        site.admin("topic", "create", topic, "--mode", "0666" if topic == "spare" else "0600")
    site.client.create_coordinators()
    site.lead()
    for number in range(12):
        # Retention would delete the first segment if it saw only these records.
        good(site.ledger.write(site.client, "orders", 800, age_ms=8 * DAY_MS))
        for topic in "trimmed", "gone":
            good(site.ledger.write(site.client, topic))
        if number == 6:
            site.remember()
    good(site.ledger.write(site.client, "orders"))
    site.admin("topic", "alter", "orders", "--config", f"retention.ms={7 * DAY_MS}")
    trim(site, 2)


def last_minute(site):
    """No periodic checkpoint covers these changes."""
    os.sync()
    site.remember()
    trim(site, 4)
    site.admin("topic", "create", "fresh")
    site.lead()
    add_user(site, "alice")
    site.admin("user", "delete", "mallory")
    site.admin("user", "unmap", "bob")
    site.admin("acl", "delete", "bob")
    site.admin("acl", "add", "alice", "read", "topic:spare", "--deny")
    site.admin("topic", "alter", "spare", "--mode", "0600")
    site.configure("authorizer.class.name=StandardAuthorizer")
    # These batches are too large for the journal.
    for _ in range(2):
        site.remember()
        good(site.ledger.write(site.client, "fresh", 66000))
    get_busy(site)


def live(site):
    """Take a site that has just started to the copies "cut" and "stopped"."""
    site.ledger = Ledger()
    first_days(site)
    for segments, stop in (2, site.crash), (4, site.stop):
        fill_orders(site, segments)
        compact(site)
        jump(site)
        if segments == 4:
            good(site.ledger.write(site.client, "pending"))
            good(site.ledger.transact(new_producer(site, "idler"), ("pending",), None))
            site.ledger.batches["gone"] = site.client.read("gone").batches
            site.admin("topic", "delete", "gone")
        stop()
        site.remember()
        if segments == 2:
            note_age(site, "old")
        site.resume()
    # Only the timestamp of its newest record keeps the first segment from expiring.
    os.utime(min(site.dir.glob("orders-0/*.log")), (time.time() - 8 * DAY_MS / 1000,) * 2)
    last_minute(site)
    site.cut()
    site.keep("cut")
    site.resume()
    site.remember()
    one_round(site, new_producer(site))
    note_batches(site)
    site.stop()
    site.keep("stopped")
