# SPDX-License-Identifier: GPL-2.0-only
"""A broker with tiered topics, and its store. fill() has a released version write them, and
run_store() tests that the current one reads what only the store has, and continues the uploads.
"""
import glob
import json
import os
import pathlib
import sys
import time

from backup_lib import PLACE, all_codecs, as_json, ends_with, fresh_broker, transaction
from backups import key_option, options_of, restorable
from content import content
import device_lib
from device_lib import kbroker
from history_lib import trim
from hold_lib import OFTEN, options
from opened import compare, hour_later, of_kind, unpack
from s3_lib import environment
from tap import equal, say
from versions import TOP
from waits import wait_for

sys.path.append(str(TOP / "tests/system/tier"))
from tier_client import cat  # noqa: E402
import tier_lib  # noqa: E402
from tier_lib import LOCATION, Service, device, lines, offload, offsets, tiered  # noqa: E402

BROKER, STORE = f"{PLACE}/broker", f"{PLACE}/store"
KEYS = {"plain": [], "encrypted": [f"key {bytes(range(32)).hex()}"]}
# The topic "both" has the offsets below REMOTE only in the store, and the rest only on the disk.
# Its group has read those below READ.
READ, REMOTE, END = 10, 40, 50


def service(key):
    """The inode of an unpacked directory is new, so a fixed identity keeps it the store's owner."""
    return Service(*key, env=environment(PLACE, KBROKER_TIER_IDENTITY="the fixture's disk"))


def tiers(*key):
    """Return a line for each tier, with its offsets in the store."""
    return sorted(f"tier {tier['topic']} {tier['id']} {tier['state']} " +
                  json.dumps([(part["start"], part["end"]) for part in tier["partitions"]])
                  for tier in as_json("tier", "list", "--partitions", *key)["tiers"])


def files(directory, pattern="*"):
    return {path: path.read_bytes() for path in pathlib.Path(directory).rglob(pattern)
            if path.is_file()}


def fill_topics(running):
    """Write two generations of objects, batches of all kinds, a start marker and a deleted tier."""
    tiered("both")
    offload("both", REMOTE // 2)
    running.restart()
    offload("both", REMOTE // 2)
    tier_lib.keep_local("both")
    tier_lib.fill("both", END - REMOTE)
    kbroker("consume", "both", "--group", "readers", "--count", str(READ))

    tiered("kinds", partitions=2)
    all_codecs(device("kinds"))
    transaction(device("kinds", 1), [b"aborted"], False)
    transaction(device("kinds", 1), [b"committed"], True)
    wait_for(lambda: "committed" in kbroker("consume", "kinds", "--exit"))
    for partition in 0, 1:
        tier_lib.until("kinds", lambda at: at.local_start == at.log_end, partition)

    tiered("trimmed")
    offload("trimmed", 10, 10)
    trim("trimmed", 13)
    tiered("gone")
    offload("gone", 10)
    wait_for(lambda: glob.glob(f"{STORE}/_tier/topics/*/0/*.start"))
    wait_for(lambda: len(glob.glob(f"{STORE}/_tier/topics/*/topic")) == 4)
    kbroker("topic", "delete", "gone")


def fill(kind):
    """Fill PLACE, and return the lines of its text. The broker still runs afterwards."""
    key = options_of(KEYS[kind])[0]
    for directory in BROKER, STORE:
        os.makedirs(directory)
    kbroker("broker", "start", "--dir", BROKER, *options(
        OFTEN, "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1",
        "deleted.topic.retention.ms=-1"))
    kbroker("broker", "alter", "--config", f"{LOCATION}={STORE}")
    running = service(key)
    try:
        fill_topics(running)
        kbroker("backup", STORE, *key)
        return content(kbroker, ["deleted"]) + tiers(*key) + KEYS[kind] + \
            [f"clock {int(time.time())}"]
    finally:
        running.kill()
        print(running.log(), end="")


def needs_key():
    equal("no file of the store shows a record or a topic's name",
          [path for path, data in files(STORE).items()
           if tier_lib.value(0) in data or b"trimmed" in data], [])
    ends_with("the store cannot be read without a key", 1, ("tier", "verify", STORE), "key")
    ends_with("nor with another one", 1,
              ("tier", "verify", STORE, *key_option("5a" * 32, "/run/other.key")), "key")


def is_whole(when, key):
    for subject in "tier", "backup":
        place = [STORE] if subject == "backup" else []
        ends_with(f"{when}: {subject} verify passes", 0, (subject, "verify", *place, *key))


def read_back(wanted, key):
    local = b"".join(files(BROKER).values())
    equal("the broker's directory has only the newest records",
          [offset for offset in range(REMOTE // 2, END) if tier_lib.value(offset) in local],
          list(range(REMOTE, END)))
    compare("all is there", wanted, kbroker, 60)
    equal("the tiers are listed", tiers(*key), [line for line in wanted if line[:5] == "tier "])
    is_whole("at first", key)
    equal("a group continues in the store",
          kbroker("consume", "both", "--group", "readers", "--exit").encode(), lines(READ, END))
    kbroker("topic", "undelete", "gone")
    wait_for(lambda: os.path.exists(device("gone")))
    equal("a deleted topic comes back with its tier", cat(device("gone")), lines(0, 10))


def upload(key):
    before = files(f"{STORE}/_tier", "*.log")
    offload("both", 10)
    equal("the current service uploads, and reads all objects",
          cat(device("both")), lines(0, offsets("both").log_end))
    say(before.items() < files(f"{STORE}/_tier", "*.log").items(), "it only adds objects")
    is_whole("after the upload", key)


def replace_broker(wanted, key):
    def about(topic, found):
        return [line for line in restorable(found) if line.split()[1].startswith(f"{topic}/")]

    fresh_broker(OFTEN, "offsets.topic.num.partitions=1")
    kbroker("broker", "alter", "--config", f"{LOCATION}={STORE}")
    Service(*key)
    kbroker("tier", "attach", "kinds", *key)
    kbroker("restore", STORE, "trimmed", *key)
    found = content(kbroker, ())
    equal("a new broker attaches a tier", about("kinds", found), about("kinds", wanted))
    equal("and restores the backup that refers to one",
          about("trimmed", found), about("trimmed", wanted))
    kbroker("tier", "own", "--yes", *key)
    offload("trimmed", 10)
    equal("as the new owner, it continues that tier", cat(device("trimmed")), lines(13, 30))


def test(wanted):
    key = options_of(wanted)[0]
    if of_kind(wanted, "key"):
        needs_key()
    kbroker("broker", "start", "--dir", BROKER)
    current = service(key)
    read_back(wanted, key)
    # After an hour without power, retention by time waits in case the clock is wrong.
    tier_lib.alter("both", "local.retention.ms=1", "local.retention.bytes=0")
    upload(key)
    current.stop()
    replace_broker(wanted, key)


def run_store(version, kind):
    def main():
        kbroker("broker", "stop")
        with tier_lib.store():
            wanted = unpack(version, f"tier-{kind}", PLACE)
            with hour_later(wanted):
                test(wanted)
    device_lib.run(main)
