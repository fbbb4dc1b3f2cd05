# SPDX-License-Identifier: GPL-2.0-only
"""Acknowledged records that a power cut leaves only in the journal. fill() has a released version
write them, and check() proves that no other file has them, so that only a replay can find them.
"""
import pathlib

from device_lib import kbroker
from tap import equal

TOPIC = "journaled"
FILES = {"journal.0", "journal.1"}
# A broker creates its journal after 32 small syncs, and a log joins it with its second one.
WRITES, LAST = 60, 10


def fill(filler, brokers):
    """Return the values of the last records. @brokers: the command of each"""
    # Neither a checkpoint nor the kernel is to write the segments before the power cut.
    for ask in brokers:
        ask("broker", "alter", "--config", "log.flush.offset.checkpoint.interval.ms=3600000")
    filler.save("/proc/sys/vm/dirty_writeback_centisecs", "0")
    filler.topic(TOPIC, 2)
    values = [f"{TOPIC}:{number:03}" for number in range(WRITES)]
    for number, value in enumerate(values):
        filler.write(TOPIC, f"{value}\n", partition=number % 2)
    return values[-LAST:]


def misplaced(directory, values):
    """The files of each value that is not only in journals. No code of kbroker reads them here."""
    places = {value: set() for value in values}
    for path in filter(pathlib.Path.is_file, pathlib.Path(directory).rglob("*")):
        data = path.read_bytes()
        for value in values:
            if value.encode() in data:
                places[value].add(path.name)
    return {value: names for value, names in places.items()
            if not names or names - FILES}


def check(name, directory, values, wanted):
    """Call it before a broker has opened the directory. @wanted: the lines of the fixture"""
    equal(f"{name}: {len(values)} acknowledged records are in the journal, and in no segment",
          misplaced(directory, values), {})
    records = "".join(line for line in wanted if line.startswith(f"record {TOPIC}/"))
    equal(f"{name}: they are among the records that must be found",
          [value for value in values if value not in records], [])
    dump = kbroker("log", "dump", "--records",
                   *map(str, pathlib.Path(directory).rglob(f"{TOPIC}-?")))
    equal(f"{name}: kbroker log dump shows them",
          [value for value in values if value not in dump], [])
