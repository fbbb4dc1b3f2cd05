#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""top reports an append that the storage has failed, although its partition is not offline."""
import errno
import json
import os
import subprocess

from device_lib import DIR, kbroker, run, topic
from hold_lib import age
from tap import equal, say


def notices():
    return [(each["level"], each["text"])
            for each in json.loads(kbroker("top", "--json", "-i", "1"))["attention"]
            if "append" in each["text"]]


def main():
    topic("t", 1, "segment.bytes=16384")
    age("t", 0)
    equal("a good append gives no notice", notices(), [])
    subprocess.run(("chattr", "+i", f"{DIR}/t-0"), check=True)
    try:
        age("t", 0)
        failed = False
    except OSError:
        failed = True
    finally:
        subprocess.run(("chattr", "-i", f"{DIR}/t-0"), check=True)
    say(failed, "a write fails if no segment can be created")
    age("t", 0)
    found = notices()
    equal("top names the partition and the cause, also after a later success",
          [(level, "t/0" in text, os.strerror(errno.EPERM) in text) for level, text in found],
          [("error", True, True)])


run(main)
