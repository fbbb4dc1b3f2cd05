# SPDX-License-Identifier: GPL-2.0-only
"""Two places whose histories have records that neither the log nor a backup has any longer. One has
a hold, and the other is encrypted. From 0.6.0 on, a third has lost records, and a fourth has the
note of a restore. fill() has a released version write them, and run_histories() tests that the
current one reads and continues them.
"""
import json
import os
import shutil
import time

from backup_lib import PLACE, all_codecs, as_json, call, ends_with, manifests, transaction
from backups import key_option
from content import committed
from device_lib import DEV, kbroker, run, topic
from history_lib import YEAR, Place, add, numbered, trim
from hold_lib import GROUPS, ranges
from opened import hour_later, of_kind, unpack
from tap import equal, say

BROKER, HOLD = f"{PLACE}/broker", "far"
# A ledger names so many objects of a partition through a list.
BACKUPS = 18


def places():
    return Place("plain"), Place("encrypted", *key_option(bytes(range(32)).hex()))


def lines_of(place, output):
    return sorted(f"{place.name} {json.dumps(json.loads(line))}" for line in output.splitlines())


def read(place):
    return lines_of(place, kbroker(*place.consume("--exit", "--json")))


def move(place, *options):
    """Save the log's records and delete them from it. Return their lines, as the log had them."""
    lines = lines_of(place, kbroker("consume", place.name, "--exit", "--json"))
    place.save(*options)
    for partition, (start, end) in enumerate(ranges(place.name)):
        if start < end:
            trim(place.name, end, partition)
    return lines


def settings(place):
    listed = as_json("backup", "list", place.path, "--history", *place.options)
    return {key: value for key, value in listed.items() if key != "extents"}


def fill_place(place, *options):
    all_codecs(f"{DEV}/{place.name}/1")
    transaction(f"{DEV}/{place.name}/1", [b"aborted"], False)
    transaction(f"{DEV}/{place.name}/1", [b"committed"], True)
    lines = []
    for number in range(BACKUPS):
        add(place.name, [f"r{number}"])
        lines += move(place, *YEAR, *options)
    place.prune()
    return sorted(lines) + [f"settings {place.name} {json.dumps(settings(place))}"]


def losses(place):
    listed = as_json("backup", "list", place.path, "--history")["losses"]
    return [f"loss {each['start']} {each['end']} {each['acknowledged']}" for each in listed]


def fill_losses():
    """Lose records twice, and acknowledge only the first loss."""
    place = Place("lossy")
    topic(place.name, 1, f"{GROUPS}=__backup:lossy")
    add(place.name, numbered(0, 3))
    place.save(*YEAR, "--hold", "lossy")
    for end in 6, 9:
        place.acknowledge()
        add(place.name, numbered(end - 3, end))
        trim(place.name, end - 1)
        call(*place.backup())
    return losses(place)


def fill_restored():
    """Only the note of its restore connects an empty topic with the history of the original."""
    place = Place("restored")
    topic(place.name)
    add(place.name, numbered(0, 3))
    move(place, *YEAR)
    place.save()
    kbroker("topic", "delete", "--now", place.name)
    kbroker("restore", place.path, place.name)
    return [f"note {len(place.files('restores/*'))}"]


def fill(pack):
    """@pack: takes the directory and the lines of its text"""
    def main():
        kbroker("broker", "stop")
        os.makedirs(BROKER)
        kbroker("broker", "start", "--dir", BROKER, "--config", "offsets.topic.num.partitions=1",
                "--config", "transaction.state.log.num.partitions=1")
        plain, encrypted = places()
        topic(plain.name, 2, f"{GROUPS}=__backup:{HOLD}")
        topic(encrypted.name, 2)
        lines = fill_place(plain, "--hold", HOLD) + fill_place(encrypted)
        lines += fill_losses() + fill_restored()
        kbroker("broker", "stop")
        pack(PLACE, lines + [f"clock {int(time.time())}"])
    run(main)


def go_on(place, wanted):
    name, verify = place.name, ("backup", "verify", place.path, *place.options)
    records = [line for line in wanted if line.startswith(f"{name} ")]
    say(len(records) > BACKUPS and all(start == end for start, end in ranges(name)) and
        len(manifests(place.path)) == 1 and place.files("records/*/*/*.list"),
        f"{name}: the log is empty, the backups are pruned, and the history has a list")
    saved, = (json.loads(" ".join(words)) for _, *words in of_kind(wanted, f"settings {name}"))
    found = settings(place)
    equal(f"{name}: the history has its settings", {key: found.get(key) for key in saved}, saved)
    ends_with(f"{name}: it is whole", 0, verify, "history: whole")
    equal(f"{name}: all its records are read", read(place), records)

    add(name, ["written now"])
    continued = read(place)
    records = sorted(records + move(place))
    equal(f"{name}: a reader continues in the log", continued, records)
    place.save()
    place.prune()
    equal(f"{name}: the next backups continue its extents", place.extents(),
          [(0, end) for _, end in ranges(name)])
    ends_with(f"{name}: it is whole after a prune", 0, verify, "history: whole")
    equal(f"{name}: and has the records of both versions", read(place), records)


def keeps_losses(wanted):
    place = Place("lossy")
    verify = "backup", "verify", place.path
    equal("the losses are listed", losses(place), [line for line in wanted if line[:5] == "loss "])
    ends_with("the one that is not acknowledged fails a verify", 1, verify, "offsets 6 to 7")
    place.acknowledge()
    ends_with("until it is acknowledged", 0, verify)


def keeps_note():
    place = Place("restored")
    place.reads("a restored topic has the history of its original", numbered(0, 3))
    add(place.name, ["r3"])
    move(place)
    place.reads("and continues it", numbered(0, 4))


def run_histories(version):
    def holds(name, offset):
        found = committed(kbroker)
        say(f"committed __backup:{HOLD} plain/0 {offset}" in found, name, found)

    def main():
        kbroker("broker", "stop")
        wanted = unpack(version, "history", PLACE)
        with hour_later(wanted):
            kbroker("broker", "start", "--dir", BROKER)
            holds("the hold is at the end of what was saved", BACKUPS)
            for place in places():
                go_on(place, wanted)
            holds("the hold has moved on", BACKUPS + 1)
            if of_kind(wanted, "loss"):
                keeps_losses(wanted)
            if of_kind(wanted, "note"):
                keeps_note()
            kbroker("broker", "stop")
        shutil.rmtree(PLACE)
    run(main)
