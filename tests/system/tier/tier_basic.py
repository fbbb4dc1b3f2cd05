#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""The service uploads and reads, survives restarts, and does not trust a store that differs."""
import glob
import os
import pathlib
import time
import shutil

from backup_lib import PLACE, as_json, bulk, ends_with, fresh_broker, now_ms, transaction
from device_lib import DIR, kbroker
from hold_lib import HOUR, OFTEN
from tap import equal, say
from tier_client import cat
from tier_lib import (LOCATION, Service, alter, device, each_part, extent, fill, folder, in_state,
                      lines, objects, offload, offloaded, offsets, run, saved, tiered, until, value)
from waits import comes_true, wait_for

# Each segment is uploaded at once, but stays on the disk.
KEPT = "local.retention.ms=-2"
CHUNK = 4 << 20


def start_broker():
    kbroker("broker", "start", "--dir", DIR, "--config", OFTEN, "--config", f"{LOCATION}={PLACE}")


def round_trip(name, _):
    path = tiered(name)
    offload(name, 100, 100)
    at = in_state(name, "ok")
    equal("saved records leave the disk", (at.log_start, at.local_start, at.remote_end),
          (0, 200, 200))
    equal("the broker knows their size", at.remote_bytes,
          sum(map(os.path.getsize, objects(name))))
    equal("a device reads them from the store", cat(path), lines(0, 200))


def age(name, _):
    tiered(name)
    offload(name, 100, timestamp=1000)
    offload(name, 100)
    say(comes_true(lambda: offsets(name).oldest_ms == 1000),
        "the age of the oldest record counts the store", offsets(name))
    alter(name, KEPT)
    fill(name, 10, timestamp=now_ms() - 3 * HOUR)
    fill(name, 10)
    for offset, hours, bound in (150, 3, True), (200, 3, False), (210, 0, False):
        kbroker("group", "reset-offsets", name, "--topic", name, "--to-offset", str(offset))
        group, = as_json("group", "describe", name)
        equal(f"the lag in time at {offset} is a lower bound only in the store",
              (group["lag_ms"] // HOUR, group.get("lag_ms_at_least")), (hours, bound))


def future(name, _):
    tiered(name)
    fill(name, 10, timestamp=int(time.time() + 3000) * 1000)
    end = fill(name, 200)
    say(comes_true(lambda: (offsets(name).local_start or 0) > 10, 60),
        "a timestamp in the future keeps no records on the disk", offsets(name))
    equal("and they are all read", cat(device(name)), lines(0, end))


def large(name, _):
    path = tiered(name, "segment.bytes=2000000", KEPT)
    bulk(path, 9)
    before = cat(path)
    alter(name, "local.retention.ms=1")
    offloaded(name, 18)
    ranges = [extent(each) for each in objects(name)]
    equal("objects follow each other", [first for first, _ in ranges] + [18],
          [0] + [end for _, end in ranges])
    say(max(map(os.path.getsize, objects(name))) <= CHUNK, "none is larger than an answer")
    say(cat(path) == before, "their records come back")


def aborted(name, _):
    path = tiered(name)
    transaction(path, [b"kept"], True)
    transaction(path, [b"dropped"] * 3, False)
    offloaded(name, offsets(name).log_end)
    end = fill(name, 10)
    offloaded(name, end)
    equal("aborted records are skipped", cat(path), b"kept\n" + lines(end - 10, end))
    say(not any(b"dropped" in pathlib.Path(each).read_bytes() for each in objects(name)),
        "and are not in the store")


def restarts(name, service):
    path = tiered(name, KEPT)
    saved(name, fill(name, 100))
    before = objects(name)
    ends_with("a second service is refused", 1, ("tier", "run"), "already")
    equal("SIGTERM ends the service with status 0", service.stop(), 0)
    in_state(name, "no-service")
    leftover = pathlib.Path(f"{before[-1]}.0123456789abcdef.part")
    leftover.write_bytes(b"half")
    service.start()
    equal("the next one finds the remote end, and uploads nothing again",
          (in_state(name, "ok").remote_end, objects(name)), (100, before))
    say(comes_true(lambda: not leftover.exists()), "it removes the rest of an interrupted write")
    kbroker("broker", "stop")
    start_broker()
    alter(name, "local.retention.ms=1")
    offload(name, 50)
    equal("it goes on after a restart of the broker", (service.process.poll(), cat(path)),
          (None, lines(0, 150)))


def unread(name, service):
    path = tiered(name, KEPT)
    saved(name, fill(name, 100))
    service.kill()
    last = objects(name)[-1]
    os.truncate(last, os.path.getsize(last) // 2)
    service.start()
    wait_for(lambda: objects(name)[-1] != last)
    alter(name, "local.retention.ms=1")
    offloaded(name, 100)
    equal("an object that a killed service has left damaged is uploaded again", cat(path),
          lines(0, 100))


def diverged(name, service):
    """The store has objects of another log, as it has after an unclean election."""
    other = f"{name}-other"
    path = tiered(name, KEPT)
    tiered(other, KEPT)
    saved(other, fill(other, 200, timestamp=1000))
    theirs, ours = objects(other), f"{folder(name)}/0"
    service.kill()
    fill(name, 300)
    os.makedirs(ours, exist_ok=True)
    for each in theirs:
        shutil.copy(each, ours)
    alter(name, "local.retention.ms=1")
    service.start()
    offloaded(name, 300)
    for each in theirs:
        os.truncate(f"{ours}/{os.path.basename(each)}", 0)
    equal("objects that differ from the log do not count", cat(path), lines(0, 300))
    kbroker("partition", "delete-records", name, "0", "--offset", "300")
    until(name, lambda at: at.log_start == 300)
    wait_for(lambda: not objects(name))
    at = until(name, lambda at: not at.remote_bytes)
    equal("they are deleted with the others, and nothing is lost", at.remote_lost_end, None)


def misspelled(name, service):
    path = tiered(name, "remote.storage.id=../orders")
    offload(name, 100)
    service.restart()
    equal("a remote.storage.id that is no id loses no record", cat(path), lines(0, 100))
    equal("and leads to no other folder", glob.glob(f"{PLACE}/**/orders", recursive=True), [])


def encrypted(name, service):
    place, keys = f"{PLACE}/{name}", [pathlib.Path(f"{PLACE}/key{each}") for each in range(2)]
    for key in keys:
        key.touch(0o600)
        key.write_text(os.urandom(32).hex())
    service.kill()
    fresh_broker(OFTEN, f"{LOCATION}={place}")
    path, service = tiered(name), Service("--key-file", str(keys[0]))
    offload(name, 100)
    stored = [each.read_bytes() for each in pathlib.Path(place).rglob("*.log")]
    say(stored and not any(value(7) in each for each in stored), "a key hides the records")
    for what, argv, cause in (("a wrong key", ("--key-file", str(keys[1])), "is wrong"),
                              ("no key", (), "is encrypted")):
        service.kill()
        in_state(name, "no-service")
        service = Service(*argv)
        at = in_state(name, "failing")
        wait_for(lambda service=service, cause=cause: cause in service.log())
        equal(f"{what} is a failure, but no loss", (at.log_start, at.remote_lost_end), (0, None))
    service.kill()
    Service("--key-file", str(keys[0]))
    equal("the right key reads them", cat(path), lines(0, 100))


def main(service):
    each_part(round_trip, age, future, large, aborted, restarts, unread, diverged, misspelled,
              encrypted, given=(service,))


run(main)
