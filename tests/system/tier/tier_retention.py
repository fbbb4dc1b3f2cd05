#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""DeleteRecords and retention free the store, and configs that would lose records are refused."""
import errno
import os
import re

from admin_client import Admin
from backup_lib import fresh_broker, now_ms
from config_client import BROKER, INVALID_CONFIG, SET, TOPIC
from device_lib import RECORD, fails, kbroker, open_, parse_record, topic
from hold_lib import GROUPS, HOUR, commit
from listener_client import ADDRESS, Connection, listen
from queue_view_lib import refused
from tap import equal, say
from tier_client import EARLIEST, OUT_OF_RANGE, cat, fetched, list_offset, take
from tier_lib import (LOCATION, alter, backdate_objects, both_tiers, each_part, fill, first_stored,
                      in_state, lines, numbered, objects, offload, offsets, run, tiered, until)
from waits import comes_true

OLD = now_ms() - 3 * HOUR


def freed(what, name, first):
    say(comes_true(lambda: first_stored(name) == first), what, *objects(name))


def retention_runs(witness):
    tiered(witness)
    offload(witness, 10)
    alter(witness, "retention.ms=1")
    until(witness, lambda at: at.log_start == 10)


def delete_records(name):
    path, conn = tiered(name), Connection()
    offload(name, 100, 100)
    fd = open_(path, os.O_RDONLY | os.O_NONBLOCK, RECORD)
    take(fd)
    kbroker("partition", "delete-records", name, "0", "--offset", "105")
    equal("the log start moves within the store", list_offset(conn, name, EARLIEST)[::2], (0, 105))
    equal("a Fetch below it is out of range", conn.fetch(name, 0, 104)[0], OUT_OF_RANGE)
    equal("readers begin there", (fetched(conn, name, 105, 200), cat(path)),
          (numbered(105, 200), lines(105, 200)))
    equal("so does a search for a time", list_offset(conn, name, 0)[::2], (0, 105))
    fails("an earlier reader is told", errno.EPIPE, lambda: [take(fd) for _ in range(10)])
    equal("and goes on at the log start", parse_record(take(fd))["offset"], 105)
    os.close(fd)
    freed("the objects below it are removed", name, 100)
    equal("a client deletes all records", Admin(ADDRESS).delete_records(name), 0)
    freed("no object is left", name, None)
    offload(name, 10)
    equal("later records are saved and read", cat(path), lines(200, 210))


def by_time(name):
    path = tiered(name)
    offload(name, 100, timestamp=OLD)
    offload(name, 100)
    alter(name, f"retention.ms={HOUR}")
    retention_runs("later")
    equal("records with old timestamps stay for retention.ms", cat(path), lines(0, 200))
    backdate_objects(name)
    freed("retention.ms removes old objects", name, 100)
    equal("and keeps the young records", cat(path), lines(100, 200))


def by_size(name):
    path = tiered(name)
    offload(name, 100, 100, 100, 100)
    size = offsets(name).remote_bytes
    equal("the broker knows the size in the store", size, sum(map(os.path.getsize, objects(name))))
    alter(name, f"retention.bytes={size * 3 // 4 - 100}")
    freed("retention.bytes removes the oldest objects", name, 100)
    equal("and keeps at least its bytes", cat(path), lines(100, 400))


def held(name):
    path = tiered(name, f"retention.ms={HOUR}", f"{GROUPS}=slow")
    offload(name, 100, 100, timestamp=OLD)
    backdate_objects(name)
    in_state(name, "ok")
    retention_runs("witness")
    equal("a hold keeps expired records in the store, and not on the disk", cat(path),
          lines(0, 200))
    commit("slow", name, 100)
    freed("those that the group has finished are removed", name, 100)
    equal("the others stay", cat(path), lines(100, 200))


def switches(name):
    path = both_tiers(name, 100, 10)
    refused("tiering is not switched off unasked", "remote.log.delete.on.disable",
            alter, name, "remote.storage.enable=false")
    refused("nor by removing the config", "remote.log.delete.on.disable",
            kbroker, "topic", "alter", name, "--delete-config", "remote.storage.enable")
    refused("a tiered topic cannot become compacted", "compact",
            alter, name, "cleanup.policy=compact,delete")
    refused("nor be created so", "compact", tiered, "both", "cleanup.policy=compact")
    refused("the folder in the store cannot change", "remote.storage.id",
            alter, name, "remote.storage.id=" + "0" * 32)
    client = Admin(ADDRESS)
    equal("a client cannot switch tiering off either",
          client.alter((TOPIC, name), SET, "remote.storage.enable", "false"), INVALID_CONFIG)
    say(client.alter((BROKER, ""), SET, LOCATION, "/var/lib/kbroker/other"),
        "nor change the store")

    alter(name, "remote.log.copy.disable=true")
    tiered("clock")
    offload("clock", 10)
    before = objects(name)
    fill(name, 190)
    offload("clock", 10, 10)
    equal("without copying, nothing is uploaded", objects(name), before)
    equal("and both tiers can be read", cat(path), lines(0, 300))
    alter(name, "remote.storage.enable=false", "remote.log.delete.on.disable=true")
    until(name, lambda at: at.log_start == 100)
    equal("switching off on purpose leaves the local records", cat(path), lines(100, 300))


def broker_default(name):
    def policy():
        shown = kbroker("topic", "describe", name, "--configs")
        return re.search(r"^\s*cleanup.policy[\t ]+((?:compact|delete)\S*)?", shown, re.M)[1] or ""

    path = tiered(name)
    topic("plain")
    offload(name, 100)
    for default, left in ("compact,delete", "delete"), ("compact", ""):
        kbroker("broker", "alter", "--config", f"log.cleanup.policy={default}")
        equal(f"a tiered topic takes the default {default} without the compaction", policy(), left)
        alter(name, f"retention.bytes={1 << 30}")
        offload(name, 100)
    equal("it can be altered, and takes records without keys", cat(path), lines(0, 300))
    refused("a topic that the default compacts cannot become tiered", "compact",
            alter, "plain", "remote.storage.enable=true")
    kbroker("broker", "alter", "--delete-config", "log.cleanup.policy")


def no_store(name):
    fresh_broker()
    refused("tiering needs a store", LOCATION, tiered, name)
    topic(name)
    refused("also for an existing topic", LOCATION, alter, name, "remote.storage.enable=true")


def main(_):
    listen()
    each_part(delete_records, by_time, by_size, held, switches, broker_default, no_store)


run(main, "offsets.topic.num.partitions=1")
