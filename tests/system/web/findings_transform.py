#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""A transform that has stopped at a record is a finding, while its group stands there."""
import json
import shutil
import subprocess
import time

from device_lib import DEV, DIR, kbroker, run, topic
from monitor_lib import COMMAND, Monitor
from tap import equal, say
from transform_lib import outputs, produce, values
from waits import comes_true

PICKY = "awk", "/bad/ {exit 3} {print}"
KINDS = [("group_lag", None), ("transform_stopped", None)]


def transform(name, *command, group=None, options=(), program=("kbroker",)):
    return subprocess.run((*program, "transform", name, f"{name}.out", f"--group={group or name}",
                           "--idle", "1ms", *options, "--", *command),
                          capture_output=True, text=True, check=False)


def fill(name, *lines):
    topic(name)
    outputs(name)
    produce(name, *({"value": line, "ts": int(time.time() * 1000) - 600_000} for line in lines))


def findings(*view):
    return json.loads(kbroker(*view or ("broker", "status"), "--json"))["attention"]


def stops(*view):
    return [each for each in findings(*view) if each["kind"] == "transform_stopped"]


def lags():
    return [each["text"] for each in findings() if each["kind"] == "group_lag"]


def places():
    return [(each["group"], each["record"]["offset"]) for each in stops()]


def views(monitor):
    fill("a", "1", "2", "bad", "4")
    equal("the transform stops", transform("a", *PICKY).returncode, 65)
    found = stops()
    equal("the status names the transform, the record and the reason",
          [(each["level"], each["text"].split(". ")[0], each["record"]) for each in found],
          [("error", "Transform a has stopped at record a/0/2: the command ended with status 3",
            {"topic": "a", "partition": 0, "offset": 2, "offset_text": "2"})])
    equal("the warning about its lag does not advise a start", lags(),
          ["Group a has no members and is 10 min behind: 2 records."])
    kbroker("backup", f"{DIR}.backup")
    say("_transform_stops" not in kbroker("restore", f"{DIR}.backup", "--prefix", "x", "--dry-run"),
        "a backup leaves the notes out")
    shutil.rmtree(f"{DIR}.backup")
    equal("top has the same", stops("top", "-i", "1"), found)
    say(comes_true(lambda: found[0] in json.loads(monitor.get("/state"))["attention"], 30),
        "so has the page of a user without rights", monitor.notices())
    equal("and its metrics", monitor.kinds(), KINDS)
    kbroker("broker", "stop")
    kbroker("broker", "start", "--dir", DIR)
    say(comes_true(lambda: stops() == found, 30), "it survives a restart of the broker", findings())
    subprocess.run(found[0]["command"], shell=True, check=True, stdout=subprocess.DEVNULL)
    equal("its command ends it", stops(), [])
    transform("a", *PICKY)
    equal("and has skipped only that record", values("a.out"), [b"1", b"2", b"4"])
    time.sleep(61)
    kbroker("group", "reset-offsets", "a", "--topic", "a", "--to-offset", "2")
    equal("a later reset to the record is no stop", stops(), [])


def endings():
    fill("b", "bad", "2")
    transform("b", *PICKY)
    equal("a new group can stop at its first record", places(), [("b", 0)])
    kbroker("group", "delete", "b")
    equal("the finding ends with the group", places(), [])
    transform("b", "false")
    say("no other record succeeds" in stops()[0]["text"], "it says when every record fails")
    transform("b", "cat")
    equal("it ends when a corrected transform has passed the record", places(), [])
    for group in "-it's $(touch owned)", "주문 필터":
        transform("b", *PICKY, group=group)
        [found] = stops()
        subprocess.run(found["command"], shell=True, check=True, stdout=subprocess.DEVNULL)
        equal(f"the command skips for the group {group}", places(), [])


def privacy():
    fill("c", "1", "secret")
    said = transform("c", "awk", '/secret/ {print > "/dev/stderr"} {print}').stderr
    equal("a message of the command stops it, too", places(), [("c", 1)])
    with open(f"{DEV}/_transform_stops/all.now", encoding="utf-8") as notes:
        say("secret" in said and "secret" not in notes.read(), "the note does not quote the record")
    kbroker("group", "delete", "c")


def other_user():
    fill("d", "1", "bad")
    user = "setpriv", "--reuid=61235", "--regid=61235", "--clear-groups", COMMAND
    for name in "d", "d.out":
        kbroker("topic", "alter", name, "--mode", "0666")
    done = transform("d", *PICKY, program=user)
    say(done.returncode == 65 and "will not show this stop" in done.stderr,
        "a user who cannot write the note gets a warning", done.stderr)
    kbroker("topic", "alter", "_transform_stops", "--mode", "0664", "--group", "61235")
    transform("d", *PICKY, program=user)
    equal("with the permission, the stop is shown", places(), [("d", 1)])
    keys = "", "d", "d/0", "d/9/d"
    produce("_transform_stops", *({"key": key, "value": "1 x"} for key in keys))
    equal("other records in the topic are ignored", places(), [("d", 1)])


def false_notes():
    """Each writer of the topic can name any group."""
    def report():
        produce("_transform_stops", {"key": "e/0/billing", "value": "0 x"})
        return ("billing", 0) in places(), any("Group billing" in text for text in lags())

    fill("e", "1")
    kbroker("group", "reset-offsets", "billing", "--topic", "e", "--to-earliest")
    equal("a note does not hide a group's lag", report(), (True, True))
    kbroker("topic", "delete", "_transform_stops", "--now")
    topic("_transform_stops")
    for _ in range(70):
        produce("_transform_stops", {"key": "filler", "value": "x" * 500_000})
    equal("the groups do not wait until a large topic has been read", report(), (False, True))


def main():
    with Monitor() as monitor:
        views(monitor)
    endings()
    privacy()
    other_user()
    false_notes()


run(main)
