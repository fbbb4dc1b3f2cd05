#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
# timeout: 600
"""The findings about a failed .pipe and about records that are older than their retention."""
import json
import os
import subprocess
import time

from device_lib import RECORD, batch, kbroker, open_, record, run, topic
from hold_lib import GROUPS, HOUR, MAX, OFTEN, age, options, reaches
from listener_client import Connection, listen
from monitor_lib import Monitor
from queue_lib import configure
from tap import equal, say
from waits import comes_true

DAYS = 24
OLD, PIPE = "records_too_old", "pipe_failed"


def findings(kind, name="", command=("top",)):
    return [each for each in json.loads(kbroker(*command, "--json"))["attention"]
            if each["kind"] == kind and f"opic {name}" in each["text"]]


def text(kind, name):
    return "".join(each["text"] for each in findings(kind, f"{name} "))


def ago(hours):
    return int(time.time() * 1000) - hours * HOUR


def harmless():
    for name, *configs in (("stamped", "message.timestamp.type=LogAppendTime"),
                           ("endless", "retention.ms=-1"), ("longer", "retention.ms=9d"),
                           ("held", f"{GROUPS}=g", f"{MAX}=1h")):
        topic(name, 1, *configs)
        age(name, 8 * DAYS)
    fd = open_(topic("table", 1, "cleanup.policy=compact"), os.O_WRONLY, RECORD)
    os.write(fd, record(b"value", b"key", timestamp=ago(8 * DAYS)))
    os.close(fd)
    topic("untimed")
    equal("a batch may lack timestamps",
          Connection().produce("untimed", 0, batch(timestamp=-1))[0], 0)
    equal("records that retention keeps bring no warning", findings(OLD), [])
    equal("nor are they counted", [each["topic"] for each in json.loads(
        kbroker("topic", "list", "--json")) if "expired_records" in each], [])


def arrivals():
    topic("import")
    conn = Connection()
    data = batch([b"x"] * 100, timestamp=ago(8 * DAYS), producer=(conn.producer_id()[1], 0, 0))
    equal("a client sends old records, and repeats them",
          [conn.produce("import", 0, data)[0] for _ in range(2)], [0, 0])
    equal("retention deletes them", reaches("import", [100]), [100])
    said = text(OLD, "import")
    say(all(each in said for each in ("100 records up to 8.0 d", " ago", "after 7.0 d",
                                      "Raise retention.ms")), "top says so, and what to do", said)

    fd = open_(topic("device", 1, "retention.ms=1h"), os.O_WRONLY, RECORD)
    for hours in 5, 2, 0:
        os.write(fd, record(b"x", timestamp=ago(hours)))
    os.close(fd)
    say("2 records up to 5.0 h" in text(OLD, "device"), "a device's records count, too")
    kbroker("topic", "alter", "device", *options("retention.ms=3h"))
    say(text(OLD, "device"), "the warning stays while the retention is too short for the oldest")
    kbroker("topic", "alter", "device", *options("retention.ms=6h"))
    equal("a longer one ends it", text(OLD, "device"), "")
    kbroker("topic", "alter", "device", *options("retention.ms=1h", f"{GROUPS}=g"))
    equal("and so does a hold", text(OLD, "device"), "")

    topic("jobs", 1, "retention.ms=-1")
    topic("dlq.own", 1, "retention.ms=7d")
    age("jobs", 8 * DAYS)
    configure("own", "errors.deadletterqueue.topic.name=dlq.own")
    kbroker("work", "jobs", "--group", "own", "--count", "1", "--", "sh", "-c", "exit 65")
    say(comes_true(lambda: "1 record " in text(OLD, "dlq.own")), "a dead letter counts, too")


def pipes():
    def shell(line):
        return subprocess.run(("bash", "-c", line), capture_output=True, check=False).returncode

    node = topic("small", 1, "max.message.bytes=2000")
    equal("a .pipe takes a line, and a plain write fails",
          (shell(f"echo a >{node}.pipe"), shell(f"printf %3000s >{node}")), (0, 1))
    equal("neither is a finding", findings(PIPE), [])
    equal("a script's status hides the failure of a .pipe",
          shell(f"{{ printf %3000s; true; }} >{node}.pipe"), 0)
    said = text(PIPE, "small")
    say(all(each in said for each in (" ago: ", "too long", "write them again")),
        "top reports it with its time, cause and remedy", said)
    equal("as an error that is no problem",
          [(each["level"], each["problem"]) for each in findings(PIPE)], [("error", False)])


def other_views():
    status = "broker", "status", "--check"
    equal("the status has both findings, and its check passes",
          [len(findings(kind, command=status)) for kind in (OLD, PIPE)], [2, 1])
    table = subprocess.run(("kbroker", *status), capture_output=True, text=True, check=True).stdout
    say("opic" not in table, "its piped table has neither", table)
    with Monitor() as monitor:
        equal("the metrics have them", [kind for kind, _ in monitor.kinds() if kind in (OLD, PIPE)],
              [PIPE, OLD, OLD])
        say("error: A device of topic small" in monitor.notices(), "and so has the page")


def ageing():
    kbroker("broker", "alter", "--delete-config", OFTEN.split("=", maxsplit=1)[0])
    time.sleep(301)
    equal("after five minutes the failure is a warning",
          [each["level"] for each in findings(PIPE)], ["warning"])
    kbroker("broker", "restart")
    equal("a restart ends both", findings(PIPE) + findings(OLD), [])


def main():
    kbroker("broker", "alter", *options(OFTEN))
    listen()
    harmless()
    arrivals()
    pipes()
    other_views()
    ageing()


run(main)
