#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Backup, prune, verify and restore in the user-mode kernel of tests/unit/s3/servers, whose port 9000 leads to the server."""
import json
import os
import subprocess

from backup_lib import all_codecs, bulk, call, fresh_broker, state_of, write
from device_lib import LINES, kbroker, run, topic
from s3_lib import environment, write_config
from tap import equal

URL, CONFIG, OUTSIDE = "s3://bucket/whole", "/run/s3.conf", "10.0.2.2"
TOPICS = ("orders", "large")


def s3(*argv):
    done = call(*argv, URL, "--json", "--s3-config", CONFIG, env=environment("/run", no_proxy=OUTSIDE))
    if done.returncode:
        raise RuntimeError(f"kbroker {' '.join(argv)}: {done.stderr}")
    return json.loads(done.stdout)


def main():
    write_config(CONFIG, f"http://{OUTSIDE}:9000")
    orders = topic("orders", 2)
    all_codecs(orders[0])
    bulk(topic("large"), 9)
    write(topic("brief"), LINES, b"brief\n")
    s3("backup")
    kbroker("topic", "delete", "brief", "--now")
    write(orders[1], LINES, b"later\n")
    equal("a second backup adds only what is new", 0 < s3("backup")["added_bytes"] < 1000, True)
    done = s3("backup", "prune", "--keep", "1")
    equal("a prune removes the first one, and the object that only it has", (len(done["removed"]), done["removed_objects"]), (1, 1))
    equal("a verify finds the other one whole", [(each["whole"], each["objects"]) for each in s3("backup", "verify")], [(True, 4)])
    wanted = [state_of(name) for name in TOPICS]
    fresh_broker()
    s3("restore")
    equal("a restore brings each record back", [state_of(name) for name in TOPICS], wanted)


subprocess.run(("insmod", os.environ["KBROKER_MODULES"] + "/kbroker.ko"), check=True)
run(main)
