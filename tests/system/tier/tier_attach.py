#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""An attached topic keeps its retention, and its records outlast the loss of its configs."""
import json
import os
import pathlib
import shutil

from backup_lib import PLACE, call, ends_with, fresh_broker, now_ms
from device_lib import DIR, kbroker
from hold_lib import HOUR, OFTEN, options
from tap import equal, say
from tier_client import cat
from tier_lib import (LOCATION, alter, backdate_objects, device, folder, in_state, lines, offload,
                      run, tiered, until)
from waits import comes_true

MONTH = 30 * 24 * HOUR


def described(name):
    return pathlib.Path(folder(name), "topic")


def default(name, *configs):
    """Create a topic with the broker's retention. A fifth of its records are a month old."""
    tiered(name, *configs)
    kbroker("topic", "alter", name, "--delete-config", "retention.ms")
    offload(name, 20, timestamp=now_ms() - MONTH)
    offload(name, 80)


def becomes_owner(*names):
    """A new broker attaches topics, and then applies its retention. Returns the messages."""
    fresh_broker(OFTEN, f"{LOCATION}={PLACE}")
    for name in names:
        backdate_objects(name)
    done = call("tier", "attach", *names)
    kbroker("tier", "own")
    for name in names:
        in_state(name, "ok")
    tiered("witness")
    offload("witness", 10)
    alter("witness", "retention.ms=1")
    until("witness", lambda at: at.log_start == 10)
    return done.stderr


def changes_default(name, config):
    before = described(name).read_bytes()
    kbroker("broker", "alter", "--config", config)
    say(comes_true(lambda: described(name).read_bytes() != before),
        f"the description follows {config}")


def retention(service):
    default("t")
    default("old")
    changes_default("t", "log.retention.hours=-1")
    service.stop()
    file = json.loads(described("old").read_text())
    file.pop("defaults", None)
    described("old").write_text(json.dumps(file))
    fresh_broker(OFTEN)
    service.start()
    said = becomes_owner("t", "old")
    equal("an attached topic keeps its broker's retention", cat(device("t")), lines(0, 100))
    say("topic t keeps retention.ms=-1" in said, "and the command says so", said)
    say("records of topic old" in said and until("old", lambda at: at.log_start == 20),
        "a description of version 0.6.0 gets the new broker's, with a warning", said)


def expired():
    """Records in the store may have no other copy."""
    attach = "tier", "attach", "stale", *options("retention.ms=1h", "cleanup.policy=delete")
    fresh_broker(OFTEN, f"{LOCATION}={PLACE}")
    ends_with("old records that were just uploaded can be attached", 0, (*attach, "--dry-run"))
    backdate_objects("stale")
    ends_with("a tier that has expired is refused", 1, attach, "would immediately delete",
              "retention.ms=-1")


def policy():
    kbroker("broker", "alter", "--config", "log.cleanup.policy=")
    default("kept")
    changes_default("kept", "log.retention.hours=1")
    becomes_owner("kept")
    equal("so does one whose broker deleted nothing", cat(device("kept")), lines(0, 100))


def repaired(service):
    tier = os.path.basename(folder("kept"))
    service.stop()
    kbroker("broker", "stop")
    shutil.rmtree(f"{DIR}/__cluster_metadata-0")
    kbroker("repair", "--dir", DIR, "--yes")
    kbroker("broker", "start", "--dir", DIR)
    kbroker("broker", "alter", "--config", f"{LOCATION}={PLACE}")
    service.start()
    in_state("kept", "not-owner")
    done = call("tier", "verify", "--topic", "kept")
    say(done.returncode == 1 and f"'kbroker tier attach --as NAME -- {tier}'" in done.stderr and
        "delete-records" not in done.stderr,
        "after the loss of the configs, verify names the tier that has the records", done.stderr)
    ends_with("that advice works", 0, ("tier", "attach", "--as", "found", "--", tier), "attached")
    equal("and brings them back", cat(device("found")), lines(0, 100))


def main(service):
    retention(service)
    tiered("stale")
    offload("stale", 20, timestamp=now_ms() - MONTH)
    policy()
    repaired(service)
    expired()


run(main, "log.retention.hours=1000")
