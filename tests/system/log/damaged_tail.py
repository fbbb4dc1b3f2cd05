#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A start sets aside the records that it cuts off behind damage, and the manual's command brings them back."""
import glob
import json
import os
import subprocess

from device_lib import DEV, DIR, batches_in, kbroker, lines_of, run, topic
from tap import equal, say


def numbers(name):
    return [int(line.split()[0]) for line in lines_of(f"{DEV}/{name}/0").splitlines()]


def kept():
    return [(one["topic"], one.get("diverged")) for one in json.loads(kbroker("topic", "list", "--deleted", "--json"))]


def patch(path, position, data):
    with open(path, "r+b") as file:
        file.seek(position)
        file.write(data)


def main():
    for name in "orders", "torn", "zeros":
        fd = os.open(topic(name, 1, "segment.bytes=16384"), os.O_WRONLY)
        for i in range(40 if name == "orders" else 3):
            os.write(fd, b"%02d %s\n" % (i, b"z" * 997))
        os.close(fd)
    kbroker("broker", "stop")
    # The power has failed before the first checkpoint, and the disk has lost a sector of an acknowledged record.
    os.unlink(f"{DIR}/.kafka_cleanshutdown")
    os.unlink(f"{DIR}/recovery-point-offset-checkpoint")
    first = f"{0:020}.log"
    size = len(batches_in(f"{DIR}/torn-0/{first}")) // 3
    patch(f"{DIR}/orders-0/{first}", 5 * size, bytes(512))
    os.truncate(f"{DIR}/torn-0/{first}", 3 * size - 100)
    patch(f"{DIR}/zeros-0/{first}", 3 * size, bytes(1 << 18))
    kbroker("broker", "start", "--dir", DIR)
    equal("each log ends before its damage", [numbers(name) for name in ("orders", "torn", "zeros")], [[0, 1, 2, 3, 4], [0, 1], [0, 1, 2]])
    equal("only the log with whole batches behind the damage has a copy", kept(), [("orders", True)])
    said = subprocess.run(("dmesg",), stdout=subprocess.PIPE, check=True).stdout.decode(errors="replace")
    say("orders-0: truncated the log at the corruption at offset 5, "
        "before records 6 to 39, which may have been acknowledged; set them aside" in said,
        "the kernel log names the records")
    say("torn-0: truncated the log" not in said and "zeros-0: truncated the log" not in said,
        "and does not warn of the others")
    command = "topic undelete orders --partition 0 --as orders-0-rescued"
    attention = json.dumps(json.loads(kbroker("top", "--json"))["attention"])
    say(command in attention, "top shows the command that brings them back", attention)
    kbroker("broker", "stop")
    kbroker("broker", "start", "--dir", DIR)
    equal("the copy outlasts a restart", kept(), [("orders", True)])
    equal("the log's directory keeps no mark", glob.glob(f"{DIR}/orders-0/*.aside"), [])
    kbroker(*command.split())
    equal("the new topic has all records behind the damaged one", numbers("orders-0-rescued"), list(range(6, 40)))
    kbroker("broker", "stop")
    os.unlink(f"{DIR}/.kafka_cleanshutdown")
    os.unlink(f"{DIR}/recovery-point-offset-checkpoint")
    patch(f"{DIR}/zeros-0/{first}", 3 * size - 100, b"y")
    kbroker("broker", "start", "--dir", DIR)
    equal("a last batch with a wrong checksum is kept",
          [os.path.getsize(path) for path in glob.glob(f"{DIR}/zeros-0.*/{2:020}.damaged")], [size])
    attention = json.dumps(json.loads(kbroker("top", "--json"))["attention"])
    say("zeros/0 has lost records at offset 2" in attention and "undelete zeros" not in attention,
        "top names its offset", attention)
    kbroker("broker", "stop")
    kbroker("log", "check", DIR)
    kbroker("broker", "start", "--dir", DIR)


run(main)
