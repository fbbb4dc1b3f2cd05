# SPDX-License-Identifier: GPL-2.0-only
"""The test of a released version's backups, which are of its broker in alone-stopped: they are listed, verified,
continued, restored and pruned.
"""
import json
import pathlib
import re
import shutil

from backup_lib import PLACE, as_json, ends_with, fresh_broker, objects
from content import OPEN, backups, content, differences
import device_lib
from device_lib import DIR, kbroker
from opened import hour_later, of_kind, unpack
import pending
from queue_lib import remaining, values_of
from queue_view_lib import shows
from tap import equal, say

# The kinds of lines that a restore brings back
RESTORED = "topic", "start", "record", "committed", "user", "mapping", "acl", "quota", "group-configs"
KEY_FILE = "/run/backup.key"


def key_option(key, path=KEY_FILE):
    pathlib.Path(path).touch(0o600)
    pathlib.Path(path).write_text(key + "\n", encoding="ascii")
    return "--key-file", path


def options_of(lines):
    """The options for a place's key and those for its topics, by its fixture's lines"""
    return ([word for key, in of_kind(lines, "key") for word in key_option(key)],
            [word for topic, in of_kind(lines, "without") for word in ("--exclude", topic)])


def without(topic, lines):
    about = re.compile(rf"(topic|start|record|committed .*) {topic}[ /]")
    return [line for line in lines if not about.match(line)]


def restorable(lines):
    """A restored topic has a new id and new leader epochs, and a ratio of 0 is written 0.0. The broker makes
    its own topics.
    """
    return [re.sub(r'"(id|leader_epoch)": [^,]*, ', "", line).replace('ratio": "0.0"', 'ratio": "0"') for line in lines
            if line.split(" ", 1)[0] in RESTORED and not line.startswith("topic __")]


def verified(key):
    results = json.loads(kbroker("backup", "verify", PLACE, *key, "--json"))
    return [each["whole"] for each in results]


def restore(name, wanted, *options):
    fresh_broker("log.retention.ms=-1", "offsets.topic.num.partitions=3")
    kbroker("restore", PLACE, *options)
    # A restore drops the lists of throttled replicas, because they name the old brokers.
    wanted = [re.sub(r'"[a-z.]*throttled\.replicas": "[^"]*", ', "", line) for line in wanted]
    lost, new = differences(restorable(wanted), restorable(content(kbroker, RESTORED)))
    say(not lost and not new, name, "".join([f"missing: {line}\n" for line in lost[:10]] + [f"new: {line}\n" for line in new[:10]]))


def needs_key():
    files = [path for path in pathlib.Path(PLACE).rglob("*") if path.is_file()]
    equal("no file shows a record or a topic's name",
          [path for path in files if re.search(b"append time|Odd_name", path.read_bytes())], [])
    ends_with("the backups cannot be read without a key", 1, ("backup", "verify", PLACE), "key")
    ends_with("nor with another one", 1,
              ("backup", "verify", PLACE, *key_option("5a" * 32, "/run/other.key")), "key")


def queues_go_on(version, wanted):
    # From 0.5.0 on, a backup also has the time until which a job was put off.
    oldest = [b"delayed", b"due"] if int(version) < 5 else [b"due"]
    jobs = values_of(remaining("jobs", "thumbnails"))
    equal("its queue goes on with the oldest unfinished job", jobs[:len(oldest)], oldest)
    if b"delayed" not in oldest:
        shows("the job that was delayed by a day stays so", "thumbnails", kbroker, delayed=1)
    # Only the versions that have jobs for later also save which jobs are finished.
    for times in of_kind(wanted, "due"):
        equal("and repeats no finished one", jobs[len(oldest):], [b"held", b"retried", b"waiting"])
        pending.timed("restored", kbroker, "/dev/kbroker", times)
        pending.paused("restored", kbroker, "/dev/kbroker")


def test(version, fixture, wanted):
    lines = unpack(version, fixture, PLACE)
    key, topics = options_of(lines)
    for topic, in of_kind(lines, "without"):
        wanted = without(topic, wanted)
    if key:
        needs_key()
    listed = [" ".join(words) for words in of_kind(lines, "backup")]
    equal("both backups are listed", backups(kbroker, PLACE, *key), listed)
    equal("and are whole", verified(key), [True] * 2)

    kbroker("broker", "start", "--dir", DIR)
    with open("/dev/kbroker/lines/0", "wb") as device:
        device.write(b"written now\n")
    before, added = set(objects()), [line for line in content(kbroker, ()) if "written now" in line]
    third = as_json("backup", PLACE, *key, *topics, "--ignore-transactions")
    names = {json.loads(" ".join(words))["id"]: name for name, *words in of_kind(wanted, "topic")}
    # The transactions that have timed out may have been aborted by now.
    grown = [name for name in (names[path.split("/")[-3]] for path in set(objects()) - before) if not name.startswith(f"{OPEN}expired")]
    equal("the next backup only adds the new record", (before - set(objects()), grown, len(added)), (set(), ["lines"], 1))
    equal("all three are whole", verified(key), [True] * 3)

    restore("the second backup restores everything", wanted, *key, "--backup", listed[1].split()[0])
    queues_go_on(version, wanted)
    kbroker("backup", "prune", PLACE, *key, "--keep", "1")
    equal("a prune leaves the third one",
          [line.split()[0] for line in backups(kbroker, PLACE, *key)], [third["id"]])
    restore("which restores everything, too", wanted + added, *key)


def run_backups(version, fixture="backups"):
    def main():
        kbroker("broker", "stop")
        wanted = unpack(version, "alone-stopped", DIR)
        try:
            with hour_later(wanted):
                test(version, fixture, wanted)
        finally:
            shutil.rmtree(PLACE, ignore_errors=True)
    device_lib.run(main)
