#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""kbroker topic copy: what the copy has, repeated runs, other topics, and interruptions."""
import base64
import json
import os
import signal
import subprocess
import time

from device_lib import (BATCH, DEV, RECORD, batch, batch_records, kbroker, open_, record, topic,
                        txn_abort, txn_begin, txn_commit, varint)
from queue_lib import put, run_parts
from tap import equal, say
from topic_lib import attempt, configs, ends, records
from waits import wait_for

HOUR = 3600 * 1000


def copy(*words):
    return json.loads(kbroker("topic", "copy", *words, "--json"))["records"]


def log_start(name):
    described = json.loads(kbroker("topic", "describe", name, "--json"))[0]
    return described["partitions_list"][0]["log_start"]


def payloads(name):
    return [one["payload"] for one in records(name)]


def write(name, partition, *all_records, end=None):
    """Write records; @end ends their transaction."""
    fd = open_(f"{DEV}/{name}/{partition}", os.O_WRONLY, RECORD)
    txn = txn_begin(fd) if end else None
    for one in all_records:
        os.write(fd, one)
    if end:
        end(txn)
        os.close(txn)
    os.close(fd)


def fill(name):
    kbroker("topic", "alter", name, "--partitions", "3", "--config", "retention.ms=30d",
            "--mode", "0640", "--owner", "7")
    write(name, 0, record(b"a", b"k", [(b"h", b"1"), (b"h", None)], timestamp=1000),
          record(None, b"\xff\0"), record(b"", b""))
    write(name, 1, record(b"aborted"), end=txn_abort)
    write(name, 1, record(b"committed"), end=txn_commit)
    put(name, b"plain", partition=1)


def whole(name):
    fill(name)
    kbroker("topic", "alter", name, "--config", "message.timestamp.type=LogAppendTime",
            "--config", "retention.hold.groups=billing")
    put(name, b"stamped")
    equal("the command counts the committed records", copy(name, "b"), 6)
    equal("they are the same in every field", records("b"), records(name))
    equal("the configs are copied, except for the hold", configs("b"),
          {"retention.ms": str(720 * HOUR), "message.timestamp.type": "LogAppendTime"})
    kbroker("topic", "alter", name, "--delete-config", "retention.hold.groups")
    both = json.loads(kbroker("topic", "describe", name, "b", "--json"))
    equal("and so are partitions, owner and mode",
          *([one[field] for field in ("partitions", "uid", "gid", "mode")] for one in both))
    equal("a second run copies nothing", copy(name, "b"), 0)
    kbroker("topic", "alter", name, "--partitions", "4")
    put(name, b"new", partition=3)
    put(name, b"newer")
    equal("a later one adds new records and partitions", copy(name, "b"), 2)
    equal("at their places", records("b"), records(name))
    put("b", b"own", partition=2)
    put(name, b"last", partition=2)
    ends("a copy that has its own records is refused", attempt("topic", "copy", name, "b"), 1,
         "has other records")
    put("b", b"more", partition=2)
    equal("and stays writable", [r["payload"] for r in records("b") if r["partition"] == 2],
          ["own", "more"])


def others(name):
    put(name, b"a")
    topic("empty")
    topic("mirrored", 1, "mirror.source=far")
    copy("empty", "of-empty")
    for target in ("empty", "mirrored", "of-empty"):
        ends(f"the topic {target} is refused", attempt("topic", "copy", name, target), 1,
             "is not a copy of it")
        equal("and gets no record", records(target), [])
    copy(name, "again")
    kbroker("topic", "delete", name)
    topic(name)
    ends("so is the copy of an earlier topic of that name", attempt("topic", "copy", name, "again"),
         1, "is not a copy of it")
    ends("a topic is not its own copy", attempt("topic", "copy", name, name), 2, "another name")
    ends("the source must exist", attempt("topic", "copy", "absent", "x"), 1, "does not exist")
    ends("a bad time is refused", attempt("topic", "copy", name, "x", "--from", "soon"), 2, "soon")
    say(not os.path.exists(f"{DEV}/x"), "and neither creates a topic")


def since(name):
    now = int(time.time() * 1000)
    write(name, 0, record(b"old", timestamp=now - 5 * HOUR))
    late = b"\0" + varint(3 * HOUR) + varint(1) + varint(-1) + varint(4) + b"late" + varint(0)
    fd = open_(f"{DEV}/{name}/0", os.O_WRONLY, BATCH)
    os.write(fd, batch(records=batch_records([b"early"]) + varint(len(late)) + late, count=2,
                       timestamp=now - 3 * HOUR))
    os.close(fd)
    put(name, b"new")
    equal("--from can begin within a batch", copy(name, "recent", "--from", "-1h"), 2)
    equal("whose records keep their fields", records("recent"), records(name)[2:])
    equal("the copy's log starts there", log_start("recent"), 2)
    equal("a relative time can be repeated", copy(name, "recent", "--from", "-1h"), 0)
    ends("but not left out", attempt("topic", "copy", name, "recent"), 1, "another --from")
    equal("a time after the last record copies none", copy(name, "none", "--from", "+1h"), 0)
    put(name, b"deleted")
    kbroker("partition", "delete-records", name, "--offset", "latest")
    put(name, b"kept")
    ends("a gap is an error with --from, too",
         attempt("topic", "copy", name, "recent", "--from", "-1h"), 1, "has deleted records")
    equal("and the copy keeps its records", payloads("recent"), ["late", "new", "kept"])


def held(name):
    put(name, b"before")
    fd = open_(f"{DEV}/{name}/0", os.O_WRONLY, RECORD)
    txn = txn_begin(fd, 600000)
    os.write(fd, record(b"open"))
    put(name, b"behind")
    ends("an open transaction fails the copy", attempt("topic", "copy", name, "part"), 1,
         "open transaction")
    say("mirror.source" in configs("part"), "which stays closed to producers")
    txn_commit(txn)
    equal("the next run copies the rest", copy(name, "part"), 2)
    put(name, b"deleted")
    kbroker("partition", "delete-records", name, "--offset", "latest")
    put(name, b"kept")
    ends("a gap is an error", attempt("topic", "copy", name, "part"), 1, "has deleted records")
    equal("but the rest is copied", [r["payload"] for r in records("part")],
          ["before", "open", "behind", "kept"])


def trimmed(name):
    fd = open_(f"{DEV}/{name}/0", os.O_WRONLY, BATCH)
    os.write(fd, batch(records=batch_records([b"deleted", b"kept"]), count=2,
                       timestamp=int(time.time() * 1000)))
    os.close(fd)
    kbroker("partition", "delete-records", name, "--offset", "1")
    fd = open_(f"{DEV}/{name}/0", os.O_WRONLY, RECORD)
    txn = txn_begin(fd, 600000)
    os.write(fd, record(b"open"))
    ends("the first run stops early", attempt("topic", "copy", name, "cut"), 1, "open transaction")
    equal("it has not copied the deleted part of a batch", payloads("cut"), ["kept"])
    txn_commit(txn)
    copy(name, "cut")
    equal("the next run sets the start of the log", log_start("cut"), 1)
    equal("and completes the copy", records("cut"), records(name))


def emptied(name):
    """The partition is empty during the first copy."""
    runs = ("all",), ("part-of-all", "--from", "-1h")
    for words in runs:
        copy(name, *words)
    put(name, b"deleted")
    kbroker("partition", "delete-records", name, "--offset", "latest")
    put(name, b"kept")
    for words in runs:
        ends(f"a gap at offset 0 is an error for the copy {words[0]}",
             attempt("topic", "copy", name, *words), 1, "has deleted records")
        equal("only once", (copy(name, *words), payloads(words[0])), (0, ["kept"]))


def rights(name):
    put(name, b"private")
    tag = json.loads(kbroker("topic", "describe", name, "--json"))[0]["id"]
    mark = f"mirror.source=copy:{base64.urlsafe_b64decode(tag + '==').hex()}:-1:00000000"
    for option, value in ("owner", "7"), ("group", "7"), ("mode", "0666"):
        kbroker("topic", "create", option, f"--{option}", value, "--config", mark)
        ends(f"an unfinished copy with another {option} is refused",
             attempt("topic", "copy", name, option), 1, "another owner, group or mode")
        equal("and gets no record", records(option), [])
    say("ACL" not in attempt("topic", "copy", name, "given").stderr, "ACLs need an authorizer")
    kbroker("topic", "alter", "given", "--owner", "7")
    equal("a finished copy may have a new owner", copy(name, "given"), 0)
    kbroker("broker", "alter", "--config", "authorizer.class.name=StandardAuthorizer")
    ends("with one, the command warns", attempt("topic", "copy", name, "open"), 0,
         "ACLs .* are not copied")
    kbroker("broker", "alter", "--delete-config", "authorizer.class.name")


def erasing(_):
    lag = "max.compaction.lag.ms"
    for name, own in (("unset", []), ("set", [f"{lag}={HOUR}"])):
        topic(name, 1, "cleanup.policy=compact", *own)
        write(name, 0, record(b"secret", b"ann"))
        wanted = configs(name)
        with subprocess.Popen(("kbroker", "topic", "erase", name, "--key", "ann")) as erase:
            wait_for(lambda name=name: configs(name).get(lag) == "2000")
            erase.send_signal(signal.SIGSTOP)
            done = attempt("topic", "copy", name, f"of-{name}")
            lowered = configs(name).get(lag)
            erase.kill()
        equal("a topic is copied during an erase", (done.returncode, lowered), (0, "2000"))
        equal(f"the copy has its own {lag} ({name})", configs(f"of-{name}"), wanted)


run_parts(whole, others, since, held, trimmed, emptied, rights, erasing)
