#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""kbroker topic erase: values leave the files, the rest stays, and so do configs after kills."""
import json
import os
import signal
import subprocess
import time

from device_lib import DEV, RECORD, kbroker, open_, record, topic, txn_abort, txn_begin
from queue_lib import run_parts
from tap import equal, say
from topic_lib import attempt, configs, ends, erase, on_disk, records, write
from waits import wait_for

COMPACT = "cleanup.policy=compact"
LAG = "max.compaction.lag.ms"


def usual(name):
    """The broker has its default intervals."""
    kbroker("topic", "alter", name, "--partitions", "3")
    write(name, 0, (None, b"keyless"))
    kbroker("topic", "alter", name, "--config", COMPACT)
    write(name, 0, (b"ann", b"secret"), (b"anna", b"1"), (b"ann", b"secret"),
          (b"\0\xff", b"secret"))
    write(name, 1, (b"bob", b"2"), (b"an", b"3"))
    fd = open_(f"{DEV}/{name}/2", os.O_WRONLY, RECORD)
    txn = txn_begin(fd)
    os.write(fd, record(b"secret", b"ann"))
    txn_abort(txn)
    before = records(name)
    ends("--check counts the values", erase(name, "--check"), 1, "3 values found, 3 left")
    equal("and writes nothing", records(name), before)
    say(on_disk(name), "the values are in the files")
    result = json.loads(kbroker("topic", "erase", name, "-k", "ann", "--key-base64", "AP8=", "-J"))
    equal("the command erases two keys, also in an aborted transaction",
          [result[field] for field in ("values_found", "values_left", "partitions")],
          [4, 0, [0, 2]])
    say(not on_disk(name), "the files no longer have them")
    equal("all other records stay", [r for r in records(name) if r["payload"]],
          [r for r in before if r["payload"] != "secret"])
    equal("only the partitions with a key have tombstones",
          {r["partition"] for r in records(name) if not r["payload"]}, {0, 2})
    equal("the configs are as before", configs(name), {"cleanup.policy": "compact"})
    ends("a second run finds nothing", erase(name), 0, "no value found")
    write(name, 1, *((b"%d" % number, b"x" * 1000) for number in range(50)), (b"ann", b"secret"))
    erase(name)
    write(name, 1, (b"ann", b"secret"))
    say(erase(name).returncode == 0 and not on_disk(name), "a low dirty ratio is no obstacle")


def places(name):
    for config in ("log.cleaner.backoff.ms=500", "log.flush.offset.checkpoint.interval.ms=500"):
        kbroker("broker", "alter", "--config", config)
    write(name, 0, (b"ann", b"secret"))
    kbroker("topic", "delete", name)
    topic(name, 1, COMPACT)
    write(name, 0, (b"ann", b"secret"))
    topic("bad", 1, f"dead.letter.source={name}")
    kbroker("topic", "copy", name, "twin")
    for group in ("billing", "__mirror:far"):
        kbroker("group", "reset-offsets", group, "--topic", name, "--to-earliest")
    result = json.loads(erase(name, "--json").stdout)
    equal("the places with copies are named", {c["kind"]: c["names"] for c in result["copies"]},
          {"copy": ["twin"], "dead_letters": ["bad"], "group": ["billing"], "mirror": ["far"],
           "deleted": [name], "backup": [], "journal": [], "disk": [], "tombstone": []})
    ends("also as text", erase(name), 0, "dead-letter topics bad: ")


def refusals(name):
    write(name, 0, (b"ann", b"secret"))
    ends("a topic without compaction is refused", erase(name), 1,
         "(?s)not compacted.*delete-records")
    ends("but can be checked", erase(name, "--check"), 1, "1 value found")
    kbroker("topic", "alter", name, "--config", COMPACT, "--config", "min.compaction.lag.ms=1d")
    ends("so is one that protects recent values", erase(name), 1, "min.compaction.lag.ms")
    equal("neither gets a tombstone", len(records(name)), 1)
    ends("--no-wait says what is left", erase(name, "--no-wait"), 0, "1 left")
    equal("and writes the tombstone", [r["payload"] for r in records(name)], ["secret", None])
    topic("mirrored", 1, COMPACT, "mirror.source=far")
    ends("a mirror is refused", erase("mirrored"), 1, "at the source")
    ends("a key is required", attempt("topic", "erase", name), 2, "--key")
    ends("and valid base64", erase(name, "--key-base64", "?"), 2, "base64")


def start(name):
    process = subprocess.Popen(("kbroker", "topic", "erase", name, "-k", "ann"), text=True,
                               stdout=subprocess.PIPE, stderr=subprocess.STDOUT, process_group=0)
    wait_for(lambda: configs(name).get(LAG) == "2000")
    return process


def obstacles(name):
    kbroker("topic", "alter", name, "--config", COMPACT, "--config", f"{LAG}=1d")
    before = configs(name)
    fd = open_(f"{DEV}/{name}/0", os.O_WRONLY, RECORD)
    txn = txn_begin(fd, 900000)
    os.write(fd, record(b"secret", b"ann"))
    ends("an open transaction fails the command", erase(name, "--timeout", "5s"), 1,
         "(?s)still has values.*transaction")
    equal("which restores the topic's own lag", configs(name), before)
    for number in (signal.SIGINT, signal.SIGKILL):
        process = start(name)
        os.killpg(process.pid, number)
        process.communicate()
        say(process.returncode and configs(name) == before, f"also after {number.name}")
    process = start(name)
    child, = subprocess.check_output(("pgrep", "-P", str(process.pid))).split()
    os.kill(int(child), signal.SIGKILL)
    process.kill()
    process.communicate()
    equal("the lag stays low if both processes die", configs(name)[LAG], "2000")
    process = start(name)
    txn_abort(txn)
    process.communicate()
    say(not process.returncode and configs(name) == before and not on_disk(name),
        "the next run restores it, and erases the key")


def future(name):
    kbroker("topic", "alter", name, "--config", COMPACT)
    fd = open_(f"{DEV}/{name}/0", os.O_WRONLY, RECORD)
    os.write(fd, record(b"secret", b"ann", timestamp=int(time.time() + 1800) * 1000))
    ends("a timestamp in the future is named as an obstacle", erase(name, "--timeout", "10s"), 1,
         "(?s)still has values.*in the future")


def rewritten(name):
    kbroker("topic", "alter", name, "--partitions", "2", "--config", COMPACT)
    write(name, 0, (b"ann", b"secret"))
    process = start(name)
    write(name, 1, (b"ann", b"secret"))
    said = process.communicate()[0]
    say(process.returncode == 1 and "written one of the keys again" in said,
        "a value that arrives meanwhile fails the command", said)


run_parts(usual, places, refusals, obstacles, future, rewritten)
