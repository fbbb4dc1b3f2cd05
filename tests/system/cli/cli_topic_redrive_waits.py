#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
# timeout: 600
"""The command "topic redrive" with open transactions, and with a command that hangs."""
import os
import threading

from device_lib import DEV, RECORD, kbroker, open_, record, topic, txn_abort, txn_begin, txn_commit
from queue_lib import put, run_parts
from topic_lib import attempt, ends


def redrive(name, *words):
    return attempt("topic", "redrive", name, "--to", f"{name}-out", *words)


def begin(name):
    fd = open_(f"{DEV}/{name}/0", os.O_WRONLY, RECORD)
    txn = txn_begin(fd, 600000)
    os.write(fd, record(b"open"))
    return txn


def held(name):
    topic(f"{name}-out")
    kbroker("topic", "alter", name, "--partitions", "2")
    txn = begin(name)
    put(name, b"behind")
    put(name, b"free", partition=1)
    for words, count in (("--dry-run",), "1 letter"), ((), "1 letter"), ((), "0 letters"):
        ends(f"an open transaction fails a run after {count}", redrive(name, *words), 1,
             f"(?s){count} .*open transaction.*partition 0.*kbroker transaction list")
    txn_abort(txn)
    ends("the next run sends the letter behind it", redrive(name), 0, "1 letter redriven")
    threading.Timer(3, txn_commit, (begin(name),)).start()
    ends("a run waits for a short transaction", redrive(name), 0, "1 letter redriven")


def hanging(name):
    """Together, the failures take longer than a transaction or a member's poll may."""
    topic(f"{name}-out")
    put(name, *[b"bad"] * 9, b"good")
    ends("nine letters for which the command hangs are skipped",
         redrive(name, "--skip", "--timeout", "40s", "--", "sh", "-c", "grep good || sleep 99"), 0,
         "(?s)1 letter redriven.*9 letters skipped")


run_parts(held, hanging)
