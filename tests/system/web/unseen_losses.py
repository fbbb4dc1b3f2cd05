#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
# timeout: 600
"""The finding about a failed .pipe"""
import json
import subprocess
import time

from device_lib import kbroker, run, topic
from monitor_lib import Monitor
from tap import equal, say

PIPE = "pipe_failed"


def findings(kind, name="", command=("top",)):
    return [each for each in json.loads(kbroker(*command, "--json"))["attention"]
            if each["kind"] == kind and f"opic {name}" in each["text"]]


def text(kind, name):
    return "".join(each["text"] for each in findings(kind, f"{name} "))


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
    equal("the status has the finding, and its check passes",
          len(findings(PIPE, command=status)), 1)
    table = subprocess.run(("kbroker", *status), capture_output=True, text=True, check=True).stdout
    say("opic" not in table, "its piped table lacks it", table)
    with Monitor() as monitor:
        equal("the metrics have it", [kind for kind, _ in monitor.kinds() if kind == PIPE], [PIPE])
        say("error: A device of topic small" in monitor.notices(), "and so has the page")


def ageing():
    time.sleep(301)
    equal("after five minutes the failure is a warning",
          [each["level"] for each in findings(PIPE)], ["warning"])
    kbroker("broker", "restart")
    equal("a restart ends it", findings(PIPE), [])


def main():
    pipes()
    other_views()
    ageing()


run(main)
