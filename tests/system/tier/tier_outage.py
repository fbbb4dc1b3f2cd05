#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""S3 is idle, down, hangs, or does not keep what it was given."""
import errno
import os
import re
import select
import time

from backup_lib import now_ms
from clock_lib import at_most, simulated
from device_lib import DIR, fails, kbroker, open_
from listener_client import Connection, listen
from s3_lib import error
from share_client import values_in
from tap import equal, say
from tier_client import TIMED_OUT, cat, end_of, fetched, list_offset, start_cat, take_bytes
from tier_lib import (BUCKET, alter, each_part, fill, first_stored, folder, in_state, lines,
                      numbered, offload, offloaded, offsets, run_s3, tiered, until)
from waits import comes_true, wait_for


def heal(proxy):
    proxy.fault = lambda *_: None


def failing(name):
    """The service repeats a request several times before it reports a failure."""
    return until(name, lambda at: at.remote_state == "failing", seconds=200)


def idle(name, _, proxy):
    tiered(name, partitions=8)
    offload(name, 100)
    for partition in range(8):
        in_state(name, "ok", partition)
    time.sleep(3)
    began, before = time.monotonic(), len(proxy.requests)
    time.sleep(130 if simulated() else 3)
    paths = [each.path for each in proxy.requests[before:]]
    equal("an idle tier only renews the owner's mark",
          [path for path in paths if not re.search(r"/_tier/(owner$|nodes/)", path)], [])
    say(len(paths) <= 3 * (2 + (time.monotonic() - began) / 15),
        "with three requests in 15 seconds", paths)


def down(name, _, proxy):
    path, conn = tiered(name), Connection()
    offload(name, 100)
    proxy.fault = lambda *_: error(503, "ServiceUnavailable")
    old = start_cat(path)
    fd = open_(path, os.O_RDONLY | os.O_NONBLOCK)
    fill(name, 200)
    at = failing(name)
    equal("while the store is down, new records stay on the disk",
          (at.log_start, at.local_start, at.log_end), (0, 100, 300))
    say(at.remote_lag_bytes > 30000 and at.remote_lag_ms is not None, "the lag is shown", at)
    equal("a consumer reads them", fetched(conn, name, 100, 300), numbered(100, 300))
    answer = conn.fetch(name, 0, 0, wait_ms=500)
    equal("one of old records gets neither records nor an error", answer, (0, 300, b""))
    equal("a search for a time is to be repeated", list_offset(conn, name, 0)[0], TIMED_OUT)
    fails("a device has nothing to read yet", errno.EAGAIN, os.read, fd, 1000)
    say(not select.select([fd, old.stdout], [], [], 0)[0], "cat and poll() wait")
    heal(proxy)
    output, errors = end_of(old)
    say(output.startswith(lines(0, 100)) and lines(0, 300).startswith(output) and not errors,
        "cat goes on when the store is back", errors)
    equal("so does the device", take_bytes(fd, 300 * 201), lines(0, 300))
    os.close(fd)
    offloaded(name, 300)
    equal("the upload catches up", (in_state(name, "ok").remote_lost_end, cat(path)),
          (None, lines(0, 300)))


def full(name, _, proxy):
    tiered(name)
    offload(name, 100, 100)
    refusal = error(400, "QuotaExceeded")
    proxy.fault = lambda method, path: refusal if method == "PUT" and ".log" in path else None
    end = fill(name, 100)
    failing(name)
    kbroker("partition", "delete-records", name, "0", "--offset", "100")
    say(comes_true(lambda: first_stored(name, BUCKET) == 100, 200),
        "a store that accepts no more objects is still freed")
    heal(proxy)
    offloaded(name, end)


def restarted(name, service, proxy):
    """The service cannot list the store, so nothing tells the age of the records there."""
    ahead = "message.timestamp.after.max.ms"
    tiered(name, f"{ahead}=0")
    tiered("future")
    offload(name, 100)
    offload("future", 100, timestamp=now_ms() + 1800_000)
    proxy.fault = lambda *_: error(503, "ServiceUnavailable")
    service.kill()
    kbroker("broker", "stop")
    kbroker("broker", "start", "--dir", DIR)
    service.start()
    for each in "future", name:
        failing(each)
        fill(each, 100, timestamp=now_ms() - 1000)
        alter(each, "retention.ms=5000")
    say(comes_true(lambda: offsets(name).local_start == 200),
        "retention.ms frees the disk after a restart during an outage", offsets(name))
    equal("but spares a store whose records may be younger", offsets("future").log_start, 0)
    heal(proxy)
    say(comes_true(lambda: first_stored(name, BUCKET) is None), "the store is freed afterwards")


def hanging(name, service, proxy):
    path, other, conn = tiered(name), tiered("other"), Connection()
    offload(name, 100, 100)
    offload("other", 100)
    slow = os.path.basename(folder(name, BUCKET))
    proxy.fault = lambda _, url: "stall" if slow in url else None
    readers = [start_cat(path) for _ in range(12)]
    say(proxy.stalled.wait(60), "the reads of one partition hang")
    began = time.monotonic()

    def other_records():
        conn.send_fetch({name: {0: 0}, "other": {0: 0}}, wait_ms=500)
        return conn.receive_fetch()[2]["other", 0][2]
    equal("the same Fetch gets the old records of another",
          list(values_in(wait_for(other_records)).items())[:10], numbered(0, 10))
    offload("other", 100)
    equal("which is also saved and read", cat(other), lines(0, 200))
    took = time.monotonic() - began
    say(took < at_most(8), "without waiting for the hanging requests", took)
    service.kill()
    heal(proxy)
    service.start()
    equal("the next service answers the waiting readers",
          {end_of(reader) for reader in readers}, {(lines(0, 200), b"")})


def unreliable(name, _, proxy):
    def forgets(method, url):
        return (200, b"", {}) if method == "PUT" and url.endswith(".log") else None

    def garbles(method, url):
        if method == "GET" and url.endswith(".log"):
            return lambda body: body[:-1] + bytes([body[-1] ^ 1])
        return None

    path = tiered(name)
    for fault in forgets, garbles:
        start = in_state(name, "ok").log_end
        proxy.fault = fault
        end = fill(name, 100)
        failing(name)
        at = offsets(name)
        say(at.remote_end <= start and at.local_start == start,
            f"records stay on the disk if the store {fault.__name__} them", at)
        heal(proxy)
        offloaded(name, end)
    equal("they are uploaded again", cat(path), lines(0, 200))


def main(service, proxy):
    listen()
    for part in idle, down, full, hanging, unreliable, restarted:
        each_part(part, given=(service, proxy))
        heal(proxy)


run_s3(main)
