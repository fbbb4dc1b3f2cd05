# SPDX-License-Identifier: GPL-2.0-only
"""Two places whose histories have records that neither the log nor a backup has any longer. One has
a hold, and the other is encrypted. fill() has a released version write them, and run_histories()
tests that the current one reads and continues them.
"""
import json
import os
import shutil
import time

from backup_lib import PLACE, all_codecs, as_json, ends_with, manifests, transaction
from backups import key_option
from content import committed
from device_lib import DEV, kbroker, run, topic
from history_lib import YEAR, Place, add, trim
from hold_lib import GROUPS, ranges
from opened import hour_later, of_kind, released_command, unpack
from tap import equal, say

BROKER, HOLD = f"{PLACE}/broker", "far"
# A ledger names so many objects of a partition through a list.
BACKUPS = 18


def places():
    return Place("plain"), Place("encrypted", *key_option(bytes(range(32)).hex()))


def lines_of(place, output):
    return sorted(f"{place.name} {json.dumps(json.loads(line))}" for line in output.splitlines())


def read(place, ask, *options):
    return lines_of(place, ask(*place.consume("--exit", "--json", *options)))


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
        kbroker("broker", "stop")
        pack(PLACE, lines + [f"clock {int(time.time())}"])
    run(main)


def go_on(version, place, wanted):
    name, verify = place.name, ("backup", "verify", place.path, *place.options)
    records = [line for line in wanted if line.startswith(f"{name} ")]
    say(len(records) > BACKUPS and all(start == end for start, end in ranges(name)) and
        len(manifests(place.path)) == 1 and place.files("records/*/*/*.list"),
        f"{name}: the log is empty, the backups are pruned, and the history has a list")
    saved, = (json.loads(" ".join(words)) for _, *words in of_kind(wanted, f"settings {name}"))
    found = settings(place)
    equal(f"{name}: the history has its settings", {key: found.get(key) for key in saved}, saved)
    ends_with(f"{name}: it is whole", 0, verify, "history: whole")
    equal(f"{name}: all its records are read", read(place, kbroker), records)

    add(name, ["written now"])
    continued = read(place, kbroker)
    records = sorted(records + move(place))
    equal(f"{name}: a reader continues in the log", continued, records)
    place.save()
    place.prune()
    equal(f"{name}: the next backups continue its extents", place.extents(),
          [(0, end) for _, end in ranges(name)])
    ends_with(f"{name}: it is whole after a prune", 0, verify, "history: whole")
    equal(f"{name}: and has the records of both versions", read(place, kbroker), records)
    equal(f"{name}: also for the released command", read(place, released_command(version)), records)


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
                go_on(version, place, wanted)
            holds("the hold has moved on", BACKUPS + 1)
            kbroker("broker", "stop")
        shutil.rmtree(PLACE)
    run(main)
