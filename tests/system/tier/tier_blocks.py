#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A read downloads only the blocks that it needs, and a loss is only that of a block."""
import os
import pathlib

from backup_lib import PLACE, fresh_broker, now_ms, write
from device_lib import BATCH, batch, kbroker
from hold_lib import HOUR, OFTEN
from listener_client import Connection, listen
from share_client import values_in
from tap import equal, say
from tier_client import cat, end_of, list_offset, start_cat
from tier_lib import (BUCKET, LOCATION, S3_CONFIG, URL, Service, alter, each_part, objects,
                      offloaded, offsets, run_s3, tiered, until)
from waits import comes_true

YESTERDAY = now_ms() - 24 * HOUR
# Each record is a batch, and a block takes four.
COUNT, RECORD_BYTES, BLOCK = 100, 30000, 128 << 10


def large(offset):
    return b"%08d" % offset * (RECORD_BYTES // 8)


def large_lines(first, end):
    return b"".join(large(offset) + b"\n" for offset in range(first, end))


def one_object(name):
    """Nothing is uploaded until all records are there."""
    path = tiered(name, "segment.bytes=8000000", "remote.log.copy.disable=true",
                  "local.retention.ms=-2")
    for offset in range(COUNT):
        write(path, BATCH, batch([large(offset)], timestamp=YESTERDAY + offset))
    alter(name, "remote.log.copy.disable=false", "local.retention.ms=1")
    offloaded(name, COUNT)
    return path


def count_downloads(proxy):
    """Return a list that gets the size of each download of an object."""
    def count(body):
        sizes.append(len(body))
        return body
    sizes = []
    proxy.fault = lambda method, url: count if method == "GET" and url.endswith(".log") else None
    return sizes


def small_fetch(name, offset):
    error, _, data = Connection().fetch(name, 0, offset, each=1)
    return error, dict(values_in(data or b""))


def ranges(name, _, proxy):
    path = one_object(name)
    sizes = count_downloads(proxy)
    equal(f"{name}: a search by time finds its record",
          list_offset(Connection(), name, YESTERDAY + 90), (0, YESTERDAY + 90, 90))
    say(len(sizes) == 2 and sum(sizes) < 1.5 * BLOCK, "it downloads the table and a block", sizes)
    sizes.clear()
    equal("a small Fetch gets its batch", small_fetch(name, 50), (0, {50: large(50)}))
    say(len(sizes) == 1 and sizes[0] < 3 * BLOCK, "with one small request, as the table is known",
        sizes)
    say(cat(path) == large_lines(0, COUNT), "all records can be read")


def damaged_block(name, *_):
    path = one_object(name)
    victim, = map(pathlib.Path, objects(name, place=BUCKET))
    content = victim.read_bytes()
    victim.write_bytes(content.replace(large(41), large(0)))
    output, errors = end_of(start_cat(path))
    say(output == large_lines(0, 40) and b"Bad message" in errors,
        "a reader gets the records before a damaged block, and then fails", len(output), errors)
    equal("the next block can be read", small_fetch(name, 44), (0, {44: large(44)}))
    at = until(name, lambda at: at.remote_lost_end)
    equal("the loss is that of the block", (at.remote_lost_start, at.remote_lost_end), (40, 44))
    victim.write_bytes(content)
    say(comes_true(lambda: cat(path) == large_lines(0, COUNT)), "a repaired block can be read")
    say(comes_true(lambda: not offsets(name).remote_lost_end), "and the loss is no longer shown")


def encrypted(name, service, proxy):
    key = pathlib.Path(f"{PLACE}/key")
    key.touch(0o600)
    key.write_text(os.urandom(32).hex())
    service.kill()
    fresh_broker(OFTEN)
    kbroker("broker", "alter", "--config", f"{LOCATION}={URL}-{name}")
    listen()
    ranges(name, Service("--s3-config", S3_CONFIG, "--key-file", str(key)), proxy)


def main(service, proxy):
    listen()
    each_part(ranges, damaged_block, encrypted, given=(service, proxy))


run_s3(main)
