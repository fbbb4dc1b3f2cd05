# SPDX-License-Identifier: GPL-2.0-only
"""The test of a released version's backups, which are of its broker in alone-stopped: they are listed, verified,
continued, restored and pruned.
"""
import json
import re
import shutil

from backup_lib import PLACE, as_json, fresh_broker, objects
from content import OPEN, backups, content, differences
import device_lib
from device_lib import DIR, equal, kbroker, say
from opened import hour_later, of_kind, released_command, unpack
from queue_lib import remaining, values_of

# The kinds of lines that a restore brings back
RESTORED = "topic", "start", "record", "committed", "user", "mapping", "acl", "quota", "group-configs"


def restorable(lines):
    """A restored topic has a new id and new leader epochs, and a ratio of 0 is written 0.0. The broker makes
    its own topics.
    """
    return [re.sub(r'"(id|leader_epoch)": [^,]*, ', "", line).replace('ratio": "0.0"', 'ratio": "0"') for line in lines
            if line.split(" ", 1)[0] in RESTORED and not line.startswith("topic __")]


def verified(ask):
    return [each["whole"] for each in json.loads(ask("backup", "verify", PLACE, "--json"))]


def restore(name, wanted, *options):
    fresh_broker("log.retention.ms=-1", "offsets.topic.num.partitions=3")
    kbroker("restore", PLACE, *options)
    lost, new = differences(restorable(wanted), restorable(content(kbroker, RESTORED)))
    say(not lost and not new, name, "".join([f"missing: {line}\n" for line in lost[:10]] + [f"new: {line}\n" for line in new[:10]]))


def test(version, wanted):
    listed = [" ".join(words) for words in of_kind(unpack(version, "backups", PLACE), "backup")]
    equal("both backups are listed", backups(kbroker, PLACE), listed)
    equal("and are whole", verified(kbroker), [True] * 2)

    kbroker("broker", "start", "--dir", DIR)
    with open("/dev/kbroker/lines/0", "wb") as device:
        device.write(b"written now\n")
    before, added = set(objects()), [line for line in content(kbroker, ()) if "written now" in line]
    third = as_json("backup", PLACE)
    names = {json.loads(" ".join(words))["id"]: name for name, *words in of_kind(wanted, "topic")}
    # The transactions that have timed out may have been aborted by now.
    grown = [name for name in (names[path.split("/")[-3]] for path in set(objects()) - before) if not name.startswith(f"{OPEN}expired")]
    equal("the next backup only adds the new record", (before - set(objects()), grown, len(added)), (set(), ["lines"], 1))
    equal("all three are whole", verified(kbroker), [True] * 3)
    equal("also for the released command", verified(released_command(version)), [True] * 3)

    restore("the second backup restores everything", wanted, "--backup", listed[1].split()[0])
    equal("its queue goes on with the oldest unfinished job", values_of(remaining("jobs", "thumbnails"))[:2], [b"delayed", b"due"])
    kbroker("backup", "prune", PLACE, "--keep", "1")
    equal("a prune leaves the third one", [line.split()[0] for line in backups(kbroker, PLACE)], [third["id"]])
    restore("which restores everything, too", wanted + added)


def run_backups(version):
    def main():
        kbroker("broker", "stop")
        wanted = unpack(version, "alone-stopped", DIR)
        try:
            with hour_later(wanted):
                test(version, wanted)
        finally:
            shutil.rmtree(PLACE, ignore_errors=True)
    device_lib.run(main)
