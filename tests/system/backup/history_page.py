#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""The commands of the archive in Documentation/operate/backup.rst, with a server of S3."""
import os
import pathlib
import re
import shutil
import subprocess

from backup_lib import PLACE, call, fresh_broker, now_ms, write
from device_lib import RECORD, record, run, topic
from history_lib import forget_places
from hold_lib import GROUPS, HOUR, OFTEN, backdate, reaches
from s3_lib import MISSING, Proxy, Server, environment, error, find_rclone, write_config
from tap import equal, say, skip_all

PAGE = pathlib.Path(__file__).resolve().parents[3] / "Documentation/operate/backup.rst"
CONFIG = f"{PLACE}.conf"


def type_(line):
    done = subprocess.run(line.replace("/etc/kbroker/s3.conf", CONFIG).split(), text=True,
                          env=environment(PLACE), capture_output=True, check=False)
    say(not done.returncode, line, done.stderr)
    return done.stdout.split()


def story(proxy):
    section = PAGE.read_text().split(".. _archive:")[1].split("Export and import")[0]
    alter, backup, shorten, listing, year, day = re.findall(
        r"^  (kbroker .*)", section.replace("\\\n", ""), re.M)
    path, puts = topic("orders", 1, f"{GROUPS}=__backup:s3"), []

    def add(days):
        write(path, RECORD, record(b"%d" % days, timestamp=now_ms() - int(days * 24 * HOUR)))
        backdate("orders")

    def refuse_second_copy(method, target):
        if method != "PUT" or "/_history/records/" not in target:
            return None
        puts.append(target)
        return error(501, "NotImplemented") if len(puts) == 2 else None

    proxy.fault = refuse_second_copy
    add(29.5)
    type_(alter)
    type_(backup)
    equal("the server copies the object", len(puts), 1)
    type_(shorten)
    add(8)
    type_(backup)
    equal("if it cannot, the object is sent", len(puts), 3)
    say("365.0" in type_(listing), "the place knows its span")
    equal("retention deletes the saved records", reaches("orders", [2]), [2])
    add(0)
    equal("the year and the day", (type_(year), type_(day)), (["29", "8", "0"], ["29"]))
    proxy.fault = lambda _, target: error(403, "AccessDenied") if "/records/" in target else None
    done = call(*year.replace("/etc/kbroker/s3.conf", CONFIG).split()[1:], env=environment(PLACE))
    equal("a reader skips nothing that is refused", (done.returncode, done.stdout), (1, ""))


def main():
    os.makedirs(f"{PLACE}/backups")
    fresh_broker(OFTEN)
    try:
        with Server(PLACE) as server, Proxy(server, lambda *_: None) as proxy:
            write_config(CONFIG, proxy.endpoint)
            story(proxy)
    finally:
        shutil.rmtree(PLACE)
        forget_places()
        pathlib.Path(CONFIG).unlink(missing_ok=True)


if not find_rclone():
    skip_all(MISSING)
run(main)
