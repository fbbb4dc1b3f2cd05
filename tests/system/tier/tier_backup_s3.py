#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Backups share an encrypted tier in a bucket, and a restore requests none of its old objects."""
import os
import pathlib

from backup_lib import PLACE, call, ends_with, fresh_broker, objects as copies
from device_lib import kbroker
from hold_lib import OFTEN
from s3_lib import Server, write_config
from tap import equal, say
from tier_client import cat
from tier_lib import (BUCKET, LOCATION, S3_CONFIG, URL, Service, device, fill, keep_local, lines,
                      objects, offload, run_s3, tiered)

KEY = f"{PLACE}/key"
STORE = "--s3-config", S3_CONFIG, "--key-file", KEY


def main(service, proxy):
    pathlib.Path(KEY).touch(0o600)
    pathlib.Path(KEY).write_text(os.urandom(32).hex(), encoding="ascii")
    service.stop()
    fresh_broker(OFTEN)
    Service(*STORE)
    kbroker("broker", "alter", "--config", f"{LOCATION}={URL}/secret")
    place = f"{BUCKET}/secret"
    tiered("t")
    offload("t", 100, 100, 100)
    keep_local("t")
    fill("t", 50)
    old = [os.path.basename(path) for path in objects(place=place)[:-1]]
    paths = []
    proxy.fault = lambda method, path: paths.append(path)
    kbroker("backup", f"{URL}/secret/", *STORE)
    equal("a backup to the same URL copies only the records on the disk",
          [int(os.path.basename(path).split("-")[0]) for path in copies(place)], [300])
    fresh_broker(OFTEN)
    ends_with("a restore attaches the topic", 0, ("restore", f"{URL}/secret", *STORE), "attached")

    def requested():
        return [name for name in old if any(name in path for path in paths)]
    equal("neither has requested an old object", (len(old) >= 2, requested()), (True, []))
    equal("a reader gets all records", cat(device("t")), lines(0, 350))
    equal("and only that requests them", requested(), old)
    ends_with("verify reads the encrypted tier", 0, ("backup", "verify", f"{URL}/secret", *STORE),
              "whole")
    elsewhere()


def elsewhere():
    """Another server has a bucket of the same name, with a backup but without the tier."""
    os.makedirs(f"{PLACE}/second/bucket")
    with Server(f"{PLACE}/second") as server:
        config = write_config(f"{PLACE}/second.conf", f"http://127.0.0.1:{server.port}")
        there = f"{URL}/secret", "--s3-config", config, "--key-file", KEY
        kbroker("backup", *there)
        fresh_broker(OFTEN)
        done = call("restore", *there)
    say(not done.returncode and "attached" not in done.stdout + done.stderr and
        "are downloaded" in done.stderr, "a restore from there attaches nothing", done.stderr)
    equal("and has all records", cat(device("t")), lines(0, 350))


run_s3(main)
