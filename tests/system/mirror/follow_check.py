#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# timeout: 900
"""kbroker mirror --check before, during and after a migration, and --acls."""
import json
import os
import subprocess
import time

import follow_lib
from device_lib import RECORD, open_, record, txn_abort, txn_begin
from follow_lib import Mirror, Side
from forward_lib import TARGET, WORK, processes, run_with_hub
from tap import equal, say
from waits import wait_for

here, there = Side("kbroker"), Side("hub", "hub")
DEFINITION = "--from", TARGET, "--exclude", "private", "--groups", "r*", "--name", "old"


def check(*argv):
    """The status, the topics by name, and the findings as lines"""
    done = subprocess.run(("kbroker", "--json", "mirror", *argv), capture_output=True, text=True, timeout=300, check=False)
    result = json.loads(done.stdout or '{"topics": [], "findings": []}')
    return (done.returncode, {each["topic"]: each for each in result["topics"]},
            "".join(f"{each['kind']}: {each['text']}\n" for each in result["findings"]) + done.stderr)


def lists(name, result, status, *lines):
    say(result[0] == status and all(line in result[2] for line in lines), name, f"{result[2]}status {result[0]}")


def put(side, topic, *records, timestamp=1000):
    fd = open_(f"{side.dev}/{topic}/0", os.O_WRONLY, RECORD)
    for key, value in records:
        os.write(fd, record(value, key, timestamp=timestamp))
    os.close(fd)


def before():
    there.create("orders", 2, "flush.policy=async")
    there.write("orders", [f"order {number:094}" for number in range(5000)])
    there.create("private")
    there.commit("readers", "orders", 7)
    there.commit("others", "orders", 1)
    result = check(*DEFINITION, "--check")
    lists("a check names what will be copied, and what is left out", result, 3, "behind: topic orders does not exist here yet",
          "patterns: private", "offsets of these groups: readers", "by --groups: others", "are not copied: flush.policy",
          "--compression zstd is advisable")
    equal("it changes nothing", (here.ranges("orders"), here.json("mirror", "list")), (None, []))
    mirror = Mirror(here, "old", *DEFINITION)
    processes.append(mirror.process)
    wait_for(lambda: here.ranges("orders") == there.ranges("orders") and here.committed("readers") == 7)
    estimate, used = result[1]["orders"]["disk_bytes"], sum(each["bytes"] for each in here.json("partition", "list", "orders"))
    say(0.9 * used < estimate < 1.1 * used, "its estimate of the disk is near the copy's size", f"{estimate}, not {used}")
    return mirror


def during(mirror):
    status, text = here.attempt("mirror", "--name", "old", "--check")
    say(not status and "orders\t2\tmirror\t5000\t0\t" in text, "a whole copy has the status 0, and all its records are compared", text)
    equal("or samples of them", check("--name", "old", "--check", "--samples", "3")[1]["orders"]["equal_records"], 96)
    for name, timestamp, status, line in (("an open transaction is no failure", int(time.time() * 1000), 0, "an open transaction"),
                                          ("but one that hangs is", 1000, 1, "older than 15 minutes")):
        fd = open_(f"{there.dev}/orders/1", os.O_WRONLY, RECORD)
        txn = txn_begin(fd, 600000)
        os.write(fd, record(b"open", timestamp=timestamp))
        os.fsync(fd)
        if status:
            # The records before it are young.
            there.run("partition", "delete-records", "orders", "1", "--offset", "2")
        lists(name, check("--name", "old", "--check", "--samples", "1"), status, line)
        txn_abort(txn)
        os.close(txn)
        os.close(fd)
        wait_for(lambda: here.ranges("orders")[1][1] == there.ranges("orders")[1][1])
    mirror.stop()
    there.write("orders", ["late"])
    there.commit("readers", "orders", 9)
    lists("a mirror that is behind has the status 3", check("--name", "old", "--check", "--samples", "1"), 3,
          "behind: orders/0 lacks the source's offsets 5000 to 5000", "behind: group readers has an earlier offset")


def after():
    """Ordinary topics stand for promoted ones, since only they can be given any records."""
    rows = [(b"%d" % number, b"value") for number in range(100)]
    for side in here, there:
        side.create("t.changed", 1, "retention.ms=-1")
        put(side, "t.changed", *rows[:50], (b"50", side.name.encode()), *rows[51:])
        for topic in "t.compacted", "t.holed":
            side.create(topic, 1, "cleanup.policy=compact")
            fd = open_(f"{side.dev}/{topic}/0", os.O_WRONLY, RECORD)
            if side is here:
                put(side, topic, (b"a", b"old"), (b"b", None))
            else:
                txn = txn_begin(fd)
                os.write(fd, record(b"aborted", b"a"))
                txn_abort(txn)
                os.close(txn)
            os.close(fd)
            put(side, topic, (b"a" if topic == "t.compacted" else b"c", b"new"))
    result = check("--from", TARGET, "t.*", "absent", "--check")
    lists("a check finds one record that differs, one that the source lacks, and a missing topic", result, 1,
          "t.changed/0 differs at offset 50", "t.holed/0 differs at offset 0: the source lacks", "no topic absent")
    say("t.compacted/0" not in result[2], "but not what compaction may have removed", result[2])


def acls():
    there.run("broker", "alter", "--config", "authorizer.class.name=StandardAuthorizer")
    lists("a source that hides its ACLs is a failure", check("--name", "old", "--acls"), 1, "shows no ACLs", "quotas are unknown")
    for words in ("ANONYMOUS describe,describe-configs cluster", "alice read,write topic:ord* --host 10.1.1.1",
                  "bob read group:readers --deny", "alice write,describe transactional-id:shop"):
        there.run("acl", "add", *words.split())
    there.run("quota", "set", "--user", "carol", "--default-client-id", "--producer-byte-rate", "1M", "--request-percentage", "12.5")
    there.run("quota", "set", "--ip", "10.1.1.1", "--connection-creation-rate", "5")
    here.attempt("user", "add", "bob", "--password-file", "-", text="open-sesame\n")
    lists("--acls copies them, and names the missing users", check("--name", "old", "--acls"), 0, "password: 'carol', 'alice'\n",
          "does not use its ACLs")
    for kind in "acl", "quota":
        equal(f"each {kind} is here", *(sorted(json.dumps(each | {"broker": ""}) for each in side.json(kind, "list")) for side in (here, there)))
    with open(f"{WORK}/quotas", "w", encoding="utf-8-sig", newline="\r\n") as file:
        file.write("Quota configs for user-principal 'CN=a, O=b', client-id 'c' are consumer_byte_rate=1.048576E7\n"
                   "Quota configs for ip '10.1.1.1' are connection_creation_rate=6.0\n"
                   "SCRAM credential configs for user-principal 'dave' are SCRAM-SHA-256=iterations=4096\n")
    lists("quotas can come from a file, and a local one is not replaced", check("--name", "old", "--acls", "--quotas", file.name), 1,
          "connection_creation_rate of ip '10.1.1.1' differs from the source's", "'dave'")
    say("CN=a, O=b\tc\t" in here.run("quota", "list"), "the file's other quota is here", here.run("quota", "list"))


def main():
    during(before())
    after()
    acls()


follow_lib.need_program()
run_with_hub(main)
