#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""The describe commands, top, the page and the metrics show both tiers, and warn of trouble."""
import json
import os
import pathlib
import re

from backup_lib import PLACE, as_json, call, now_ms
from device_lib import DIR, kbroker, topic
from hold_lib import HOUR
from monitor_lib import Monitor
from tap import equal, say
from tier_lib import (alter, fill, in_state, keep_local, objects, offload, offsets, run, saved,
                      tiered, until)
from waits import comes_true

BALLAST = pathlib.Path(f"{DIR}/../ballast")


def findings():
    """The level and the text of each finding about tiered storage, by its kind"""
    return {each["kind"]: (each["level"], each["text"])
            for each in as_json("broker", "status").get("attention", ())
            if each["kind"].startswith("tier_")}


def finds(name, wanted):
    say(comes_true(lambda: {kind: level for kind, (level, _) in findings().items()} == wanted),
        name, findings())


def tier_row(name):
    heads, row = kbroker("topic", "describe", name).splitlines()[-2:]
    return dict(zip(heads.split(), row.split()))


def figures(monitor, service):
    topic("plain")
    say("tiered" not in kbroker("topic", "describe", "plain"), "a topic without tiers shows none")
    equal("in JSON it has only the flag, like all flags",
          re.findall(r'"remote_\w+": \w+', kbroker("topic", "describe", "plain", "--json") +
                     kbroker("top", "--json", "-i", "1")), ['"remote_start_unknown": false'])
    tiered("t")
    offload("t", 200)
    stored = sum(map(os.path.getsize, objects("t")))
    until("t", lambda at: at.remote_bytes == stored)
    equal("topic describe has the bytes of the store, and no lag", tier_row("t"),
          {"PARTITION": "0", "STORE": "ok", "LOCAL-START": "200", "REMOTE-END": "200",
           "LOCAL-BYTES": "0", "REMOTE-BYTES": str(stored), "LAG-BYTES": "0", "LAG-TIME": "0",
           "LOST": "-"})
    finds("nothing needs attention", {})
    service.stop()
    in_state("t", "no-service")
    fill("t", 50)
    at = offsets("t")
    row, = as_json("topic", "describe", "t")[0]["partitions_list"]
    wanted = {"bytes": at.bytes, "remote_bytes": stored, "remote_lag_bytes": at.bytes}
    say(at.bytes > 50 * 200, "without the service, new records stay on the disk")
    for name, shown in (
            ("topic describe --json", row),
            ("top --json", next(each for each in as_json("top", "-i", "1")["topics"]
                                if each["topic"] == "t"))):
        equal(f"{name} has both tiers and the lag", {key: shown[key] for key in wanted}, wanted)
    say(comes_true(lambda: wanted.items() <= json.loads(
        monitor.get("/topic?name=t"))["partitions_list"][0].items()), "so has the page")
    for name, number in (("local_start_offset", 200), ("remote_end_offset", 200),
                         ("remote_bytes", stored), ("lag_bytes", at.bytes)):
        equal(f"the metric {name}", monitor.series(f"kbroker_tier_{name}"),
              [({"topic": "t", "partition": "0"}, number)])
    text = kbroker("partition", "describe", "t")
    say(re.search(r"log start\W+0\n.*local start\W+200\n.*store\W+no-service", text, re.S),
        "partition describe has both starts", text)
    text = kbroker("top", "--batch", "-i", "1")
    say(re.search(r"remote\W+[\d.]+ KiB stored, upload lag [\d.]+ KiB", text), "top sums up", text)


def without_service(monitor, service):
    finds("a stopped service is an error", {"tier_service_down": "error"})
    say("t/0" in findings()["tier_service_down"][1], "that names the partition")
    say(comes_true(lambda: ("tier_service_down", 1) in monitor.kinds()), "also in the metrics")
    equal("but fails no health check", call("broker", "status", "--check").returncode, 0)
    tiered("old")
    fill("old", 10, timestamp=now_ms() - 3 * HOUR)
    finds("a record that waits for hours", {"tier_service_down": "error", "tier_lag": "warning"})
    say("old/0 is 3.0 h behind" in findings()["tier_lag"][1], "has its age", findings())
    alter("old", "remote.log.copy.disable=true")
    finds("unless uploads are paused on purpose", {"tier_service_down": "error"})
    backlog()
    service.start()
    finds("the findings end with the upload", {})


def backlog():
    tiered("big", "segment.bytes=16777216")
    with open("/dev/kbroker/big/0", "wb") as file:
        file.write((b"x" * 8191 + b"\n") * 1024)
    finds("8 MiB are no danger for an empty disk", {"tier_service_down": "error"})
    try:
        for left, level in (24, "warning"), (6, "error"):
            disk = os.statvfs(DIR)
            with BALLAST.open("ab") as file:
                os.posix_fallocate(file.fileno(), file.tell(),
                                   disk.f_bavail * disk.f_frsize - (left << 20))
            finds(f"with {left} MiB left they are",
                  {"tier_service_down": "error", "tier_backlog": level})
        say("of big/0 and 1 more partition cannot" in findings()["tier_backlog"][1],
            "the largest backlog is named", findings())
    finally:
        BALLAST.unlink()


def failing_store():
    saved("big", 1024)
    os.rename(PLACE, f"{PLACE}.away")
    try:
        pathlib.Path(PLACE).touch()
        fill("t", 10)
        say(comes_true(lambda: findings().get("tier_store_failing", ("",))[0] == "error"),
            "a store that fails is an error", findings())
    finally:
        os.unlink(PLACE)
        os.rename(f"{PLACE}.away", PLACE)
    finds("until it is back", {})


def lost_object():
    tiered("lossy")
    offload("lossy", 30, 30)
    keep_local("lossy")
    os.unlink(objects("lossy")[0])
    call("consume", "lossy", "--from-beginning", "--exit")
    finds("a missing object is an error", {"tier_records_lost": "error"})
    last = offsets("lossy").remote_lost_end - 1
    say(f"Offsets 0 to {last} of lossy/0" in findings()["tier_records_lost"][1] and
        tier_row("lossy")["LOST"] == f"0-{last}", "that names its offsets", findings())
    done = call("broker", "status", "--check")
    say(done.returncode == 1 and "1 has lost records" in done.stdout, "and fails the health check",
        done.stdout)
    kbroker("partition", "delete-records", "lossy", "0", "--offset", str(last + 1))
    equal("until its records are deleted", call("broker", "status", "--check").returncode, 0)


def main(service):
    with Monitor() as monitor:
        figures(monitor, service)
        without_service(monitor, service)
    failing_store()
    lost_object()
    kbroker("broker", "alter", "--config", "remote.log.storage.owner=another")
    fill("t", 10)
    say(comes_true(lambda: "tier_not_owner" in findings()), "a broker that is not the owner warns")


run(main)
