#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""The commands of Documentation/operate/tiered-storage.rst, with a server of S3."""
import os
import pathlib
import re
import subprocess

from backup_lib import PLACE, call, fresh_broker, now_ms
from device_lib import run
from hold_lib import HOUR, OFTEN
from s3_lib import MISSING, Proxy, Server, environment, find_rclone, write_config
from tap import equal, say, skip_all
from tier_lib import Service, alter, fill, in_state, lines, objects, offloaded, offsets, store
from waits import comes_true

PAGE = pathlib.Path(__file__).resolve().parents[3] / "Documentation/operate/tiered-storage.rst"
CONFIG, BUCKET = pathlib.Path("/etc/kbroker/s3.conf"), f"{PLACE}/records/kbroker"


def type_(line):
    done = subprocess.run(line.split(), text=True, env=environment(PLACE), capture_output=True,
                          stdin=subprocess.DEVNULL, check=False)
    say(not done.returncode, " ".join(line.split()), done.stderr)
    return done.stdout


def reads(name, end):
    done = subprocess.run(("cat", "/dev/kbroker/orders/0.now"), capture_output=True, check=False)
    say(done.stdout == lines(0, end), name, done.stderr)


def add_old_records():
    return fill("orders", 200, timestamp=now_ms() - 48 * HOUR)


def story(proxy):
    def count_request(method, target):
        if target.endswith(".log"):
            methods.append(method)

    methods, proxy.fault = [], count_request
    locate, create, describe, listing, verify, attach, own, switch_off = re.findall(
        r"^  (kbroker .*)", PAGE.read_text().replace("\\\n", ""), re.M)
    Service()
    type_(locate)
    type_(create)
    alter("orders", "segment.bytes=16384")
    end = add_old_records()
    offloaded("orders", 1)
    # Without this, the last records would wait an hour for more.
    alter("orders", "local.retention.ms=1")
    offloaded("orders", end)
    count = len(objects("orders", place=BUCKET))
    equal("each object has cost a PUT and a GET", methods, ["PUT", "GET"] * count)
    reads("the records are read from the store", end)
    equal("which costs a GET for each object", methods[2 * count:], ["GET"] * count)
    say("remote" in type_(describe).lower().replace("remote.", ""), "it shows the remote tier")
    say("orders" in type_(listing), "the list has the topic")
    type_(verify)

    fresh_broker(OFTEN)
    type_(locate)
    type_(attach)
    reads("a new broker has the records", end)
    in_state("orders", "not-owner")
    type_(own)
    end = add_old_records()
    offloaded("orders", end)
    reads("as the owner, it uploads behind them", end)

    done = call("topic", "alter", "orders", "--config", "remote.storage.enable=false")
    say(done.returncode and "remote.log.delete.on.disable" in done.stderr,
        "switching off is refused without the second config", done.stderr)
    type_(switch_off)
    say(comes_true(lambda: offsets("orders").log_start == end), "the log then begins on the disk")
    say(comes_true(lambda: not objects(place=BUCKET), 120, 1), "and the store is freed")


def main():
    with store():
        os.makedirs(f"{PLACE}/records")
        CONFIG.parent.mkdir(exist_ok=True)
        fresh_broker(OFTEN)
        try:
            with Server(PLACE) as server, Proxy(server, lambda *_: None) as proxy:
                write_config(CONFIG, proxy.endpoint)
                story(proxy)
        finally:
            CONFIG.unlink(missing_ok=True)


if not find_rclone():
    skip_all(MISSING)
run(main)
