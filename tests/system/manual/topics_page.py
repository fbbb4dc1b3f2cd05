#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""The commands of Documentation/use/topics.rst work, and compaction does what the page says."""
import re
from pathlib import Path

import device_lib
from documents import TOP, literal, run
from tap import equal, say
from waits import comes_true

PAGE = Path(TOP, "Documentation/use/topics.rst").read_text(encoding="utf-8")
AFTER = {
    "Enable log compaction": ("prices", ["cake:", "cake:4", "tea:3", "tea:5"]),
    "Why is my topic not compacted?": ("prices", ["cake:", "tea:5"]),
    "Why are the tombstones still there?": ("prices", ["milk:2", "tea:5"]),
    "Purge a topic": ("orders", []),
}


def records(topic):
    return sorted(device_lib.kbroker("consume", topic, "--from-beginning", "--exit",
                                     "--format", "%k:%s\\n").split())


def main():
    parts = re.split(r"^(\S.*)\n=+\n", PAGE.replace("\\\n", ""), flags=re.MULTILINE)
    for title, section in zip(parts[1::2], parts[2::2]):
        for line in literal(section):
            good, output = run(line)
            say(good, line, output)
        if title in AFTER:
            topic, wanted = AFTER.pop(title)
            say(comes_true(lambda: records(topic) == wanted), f"the records after '{title}'",
                f"wanted {wanted}, got {records(topic)}")
    equal("all sections were found", AFTER, {})


device_lib.run(main)
