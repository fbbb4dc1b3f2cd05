#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Objects are missing or damaged, the broker crashes, and it loses the file with its log starts."""
import glob
import hashlib
import os
import pathlib
import re
import struct
import subprocess

from backup_lib import flip, now_ms
from device_lib import DIR, batch, crc32c, kbroker, open_
from hold_lib import OFTEN
from listener_client import Connection, listen
from queue_lib import Worker, values_of
from tap import equal, say
from tier_client import CORRUPT_MESSAGE, cat, end_of, start_cat, take_bytes
from tier_lib import (batches_of, both_tiers, each_part, extent, fill, first_stored, in_state,
                      lines, objects, offload, offloaded, offsets, run, tiered, until, values)
from waits import comes_true, wait_for


def start_broker():
    kbroker("broker", "start", "--dir", DIR, "--config", OFTEN)


def cut(path):
    os.truncate(path, os.path.getsize(path) - 1)


def loss(name, harm, first, restart=None):
    """Of three objects with 10 records each, the one that begins at @first is harmed."""
    path = tiered(name)
    offload(name, 10, 10, 10)
    victim = pathlib.Path(next(each for each in objects(name) if extent(each)[0] == first))
    content, end = victim.read_bytes(), first + 10
    harm(victim)
    if restart:
        restart()
    output, errors = end_of(start_cat(path))
    say(output == lines(0, first) and b"Bad message" in errors,
        f"{name}: cat fails at the object", len(output), errors)
    equal("so does a Fetch", Connection().fetch(name, 0, first + 5)[0], CORRUPT_MESSAGE)
    at = until(name, lambda at: at.remote_lost_end)
    equal("the partition shows the offsets, and keeps its log start",
          (at.remote_lost_start, at.remote_lost_end, at.log_start), (first, end, 0))
    log = subprocess.check_output("dmesg", text=True)
    say(re.search(rf"{name}.*\b{first} to {end - 1}\b", log), "the kernel's log names them", log)
    fd = open_(path, os.O_RDONLY | os.O_NONBLOCK)
    os.lseek(fd, end, os.SEEK_SET)
    equal("the records behind it can be read", take_bytes(fd, (30 - end) * 201), lines(end, 30))
    os.close(fd)
    victim.write_bytes(content)
    say(comes_true(lambda: cat(path) == lines(0, 30)), "a repaired object can be read again")
    say(comes_true(lambda: not offsets(name).remote_lost_end), "and the loss is no longer shown")


def losses(_, service):
    loss("missing", os.unlink, 10)
    loss("flipped", flip, 10)
    loss("short", cut, 20)
    loss("first", os.unlink, 0, service.restart)
    loss("last", os.unlink, 20, service.restart)


def lengthen(path):
    """Give the last batch of an object of one block 20 records, as another history could have."""
    end = extent(path)[1]
    data = batches_of(path)[:-len(batch(values(end - 10, end)))] + \
        batch(values(end - 10, end + 10), base_offset=end - 10)
    fields = path.name.split("-")
    fields[3] = f"{end + 10:020}"
    table = b""
    if path.name.endswith(".v2.log"):
        table = struct.pack(">qqII", end + 10, now_ms(), len(data), crc32c(data))
    fields[7] = hashlib.sha256(table or data).hexdigest() + fields[7][64:]
    path.with_name("-".join(fields)).write_bytes(data + table)
    path.unlink()


def spanning_batch(name, service):
    path = both_tiers(name, 30, 30)
    service.kill()
    lengthen(pathlib.Path(next(each for each in objects(name) if extent(each)[1] == 30)))
    service.start()
    output, errors = end_of(start_cat(path))
    say(output == lines(0, 20) and b"Bad message" in errors,
        "a reader does not skip a batch that spans the local start", len(output), errors)
    equal("neither does a Fetch", Connection().fetch(name, 0, 25)[0], CORRUPT_MESSAGE)
    at = until(name, lambda at: at.remote_lost_end)
    equal("the partition shows the offsets", (at.remote_lost_start, at.remote_lost_end), (20, 30))


def queue(name, _):
    tiered(name)
    offload(name, 10, 10)
    victim = next(each for each in objects(name) if extent(each)[0] == 0)
    os.rename(victim, f"{DIR}.object")
    with Worker(name, name, 64) as worker:
        try:
            early = worker.jobs(seconds=3)
        except OSError:
            early = []
        until(name, lambda at: at.remote_lost_end)
    os.rename(f"{DIR}.object", victim)
    equal("a queue does not skip the jobs of a missing object", early, [])
    with Worker(name, name, 64) as worker:
        equal("it delivers them after the repair", values_of(worker.gather(20)), values(0, 20))


def crashes(name, service):
    path = tiered(name)
    offload(name, 100, 100)
    kbroker("partition", "delete-records", name, "0", "--offset", "15")
    end = fill(name, 100)
    kbroker("broker", "stop", "--crash")
    start_broker()
    equal("a crash keeps the log start", offsets(name).log_start, 15)
    offloaded(name, end)
    equal("the same service goes on", (cat(path), service.process.poll()), (lines(15, end), None))
    for _ in range(3):
        count = len(objects(name))
        end = fill(name, 100)
        wait_for(lambda: len(objects(name)) > count, pause=0.01)
        service.restart()
    offloaded(name, end)
    kbroker("broker", "restart")
    equal("kills of the service leave no gap and no repeat", cat(path), lines(15, end))


def lost_start(name, service):
    path = tiered(name)
    offload(name, 10, 10, 10)
    kbroker("partition", "delete-records", name, "0", "--offset", "15")
    wait_for(lambda: first_stored(name) == 10)
    equal("SIGTERM ends the service cleanly", service.stop(), 0)
    kbroker("broker", "stop")
    for file in glob.glob(f"{DIR}/log-start-*-checkpoint"):
        os.unlink(file)
    start_broker()
    at = in_state(name, "no-service")
    equal("without its file, the broker does not take the local start for the log start",
          (at.log_start, at.remote_start_unknown), (0, True))
    service.start()
    equal("the store has the log start",
          until(name, lambda at: not at.remote_start_unknown).log_start, 15)
    equal("and the records", cat(path), lines(15, 30))


def main(service):
    listen()
    each_part(losses, spanning_batch, queue, crashes, lost_start, given=(service,))


run(main, "offsets.topic.num.partitions=1")
