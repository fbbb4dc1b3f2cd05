#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""The command "topic redrive", with the dead letters of kbroker and of other programs."""
import json
import os
import struct
import subprocess

from device_lib import DEV, RECORD, kbroker, open_, record, topic, txn_begin, txn_commit
from queue_lib import outcome, put, run_parts
from tap import equal, say
from transform_lib import drain, outputs, produce, stored, values
from waits import wait_for
from work_lib import ends


def start(name, *words, before=()):
    return subprocess.Popen((*before, "kbroker", "topic", "redrive", name, "--json", *words),
                            stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


def redrive(name, *words):
    """Returns the status, the number of letters that were sent, and the messages."""
    process = start(name, *words)
    out, err = process.communicate()
    return process.returncode, json.loads(out or "{}").get("redriven"), err


def stops(what, result, count, words):
    say(result[:2] == (1, count) and words in result[2], what, repr(result))


def letter(name, value, *headers, key=None, partition=0):
    fd = open_(f"{DEV}/{name}/{partition}", os.O_WRONLY, RECORD)
    os.write(fd, record(value, key, [(k.encode(), v) for k, v in headers]))
    os.close(fd)


def origin(name, partition=b"0", prefix="__connect.errors."):
    return (f"{prefix}topic", name.encode()), (f"{prefix}partition", partition)


def dialects(name):
    topic("orders", 3)
    topic("other")
    own, two = ("trace", b"\xff"), struct.pack(">i", 2)
    letter(name, b"connect", own, *origin("orders", b"1"), ("__connect.errors.stage", b"TASK_PUT"))
    letter(name, b"streams", own, ("__streams.errors.message", None),
           *origin("orders", b"1", "__streams.errors."))
    letter(name, b"spring", own, ("kafka_dlt-exception-fqcn", b"E"),
           *origin("orders", two, "kafka_dlt-original-"), key=b"k")
    letter(name, b"retry", own, *origin("orders", two, "kafka_original-"),
           ("kafka_exception-message", b"m"), ("retry_topic-attempts", two))
    letter(name, b"twice", own, *origin("orders", b"1"), *origin("orders"))
    letter(name, b"nested", *origin("orders", b"2"), *origin("other"))
    equal("--dry-run counts the letters", redrive(name, "-n"), (0, 6, ""))
    say("__redrive" not in kbroker("group", "list"), "and creates no group")
    equal("all are sent", redrive(name), (0, 6, ""))
    equal("each to its partition", [values("orders", p) for p in range(3)],
          [[b"twice"], [b"connect", b"streams"], [b"spring", b"retry"]])
    equal("without the headers of the failure",
          [list(r["headers"]) for p in range(3) for r in stored("orders", p)],
          [[(b"trace", b"\xff")]] * 5)
    equal("with its key", stored("orders", 2)[0]["key"], b"k")
    equal("a letter of a letter keeps the older failure",
          [value for _, value in stored("other")[0]["headers"]], [b"orders", b"2"])
    equal("a second run sends nothing", redrive(name), (0, 0, ""))
    letter(name, b"custom", ("source", b"orders"), key=b"k")
    equal("--to-header sends the new letter", redrive(name, "--to-header", "source"), (0, 1, ""))
    produce("orders", {"key": "k", "payload": "usual"})
    say(any(values("orders", p)[-2:] == [b"custom", b"usual"] for p in range(3)),
        "to the partition of its key")


def transforms(name):
    kbroker("topic", "alter", name, "--partitions", "2")
    outputs(name)
    put(name, b"good", b"bad", partition=1)
    ends("a transform sets a record aside", drain(name, "-q DEAD", "awk '/bad/ {exit 1} 1'"), 0)
    equal("a command repairs it", redrive(f"{name}.dead", "--", "sed", "s/bad/new/"), (0, 1, ""))
    equal("in its partition", [(r["value"], list(r["headers"])) for r in stored(name, 1)][2:],
          [(b"new", [])])
    kbroker("group", "delete", f"__redrive:{name}.dead")
    kbroker("group", "redrive", name, "--dead-letters", f"{name}.dead")
    stops("the letters of 'group redrive' are not repeated", redrive(f"{name}.dead"), None,
          f"--from-group __redrive:{name}:{name}")


def queues(name):
    put(name, b"job")
    kbroker("work", name, "-G", name, "--count", "1", "sh", "-c", "exit 65")
    wait_for(lambda: not outcome(stored, f"dlq.{name}.{name}") and stored(f"dlq.{name}.{name}"))
    equal("the letter of a queue is sent", redrive(f"dlq.{name}.{name}"), (0, 1, ""))
    equal("as its job was", [(r["value"], list(r["headers"])) for r in stored(name)],
          [(b"job", [])] * 2)


def backlog(name):
    """The letters fill several transactions, and the oldest ones are deleted."""
    topic("bulk")
    sent = [b"%d" % number + b"." * 20000 for number in range(300)]
    for at in range(0, len(sent), 30):
        put(name, *sent[at:at + 30])
    kbroker("partition", "delete-records", name, "0", "--offset", "10")
    equal("a large backlog is sent", redrive(name, "--to", "bulk"), (0, 290, ""))
    say(values("bulk") == sent[10:], "in its order")


def strays(name):
    topic("plain")
    topic("table", 1, "cleanup.policy=compact")
    topic("small", 1, "max.message.bytes=200")
    cases = (((), "no header that names a topic"), (origin("../x"), "no header"),
             (origin("gone"), "topic gone does not exist"), (origin(name), "itself"),
             (origin("_schemas"), "internal"), (origin("table"), "is compacted"),
             (origin("plain", b"1"), "has no partition 1"), (origin("plain", b"-1"), "malformed"),
             (origin("small"), "does not accept a record of"))
    letter(name, b"first", *origin("plain"))
    for headers, _ in cases:
        letter(name, b"x" * 300, *headers)
    letter(name, None, *origin("plain"))
    letter(name, b"last", *origin("plain"))
    stops("a run stops at a letter that it cannot place", redrive(name), 1, f"letter {name}/0/1:")
    stops("and so does the next one", redrive(name), 0, f"letter {name}/0/1:")
    preview = redrive(name, "--dry-run")
    for offset, (_, words) in enumerate((*cases, ((), "no key and no value")), 1):
        say(any(f"{name}/0/{offset}:" in line and words in line
                for line in preview[2].splitlines()), f"--dry-run says: {words}", preview[2])
    status, count, said = redrive(name, "--skip")
    equal("--skip names them and sends the rest",
          (preview[0], status, count, said.count("skipping letter"), values("plain")),
          (1, 0, 1, 10, [b"first", b"last"]))
    letter(name, b"v", *origin("table"), key=b"k")
    equal("--to may name a compacted topic", redrive(name, "--to", "table"), (0, 1, ""))


def broken(name):
    topic("unfixed")
    for _ in range(15):
        letter(name, b"a", *origin("unfixed"))
    for script in "false", "sleep 0.2; false":
        stops(f"a command that repairs nothing ends the run: {script}",
              redrive(name, "--skip", "--", "sh", "-c", script), 0, "repaired none")
    process = start(name, "--skip", "--", "sh", "-c",
                    "[ -e /tmp/tried ] && sleep 20; touch /tmp/tried; false")
    process.stderr.readline()
    process.terminate()
    process.communicate()
    equal("and has skipped no letter, even if it was interrupted", redrive(name)[:2], (0, 15))


def expired(name):
    topic("late")
    put(name, b"sent")
    redrive(name, "--to", "late")
    put(name, b"deleted")
    kbroker("partition", "delete-records", name, "0", "--offset", "latest")
    for count in 0, 1:
        status, sent, said = redrive(name, "--to", "late")
        equal(f"a run fails for deleted letters, with {count} left",
              (status, sent, said.count("retention has deleted")), (1, count, 1))
        fd = open_(f"{DEV}/{name}/0", os.O_WRONLY, RECORD)
        txn = txn_begin(fd)
        os.write(fd, record(b"kept"))
        txn_commit(txn)
    redrive(name, "--to", "late")
    kbroker("partition", "delete-records", name, "0", "--offset", "latest")
    equal("but not for those that it has sent", redrive(name, "--to", "late"), (0, 0, ""))
    put(name, b"deleted")
    kbroker("partition", "delete-records", name, "0", "--offset", "latest")
    kbroker(*redrive(name, "--to", "late")[2].split("'kbroker ")[1].split("'")[0].split())
    equal("nor after the command of its hint", redrive(name, "--to", "late"), (0, 0, ""))


def repairs(name):
    topic("fixed")
    letter(name, b"a", ("own", b"1"), *origin("fixed"), key=b"k")
    for script, words in (("cat; exit 3", "status 3"), ("cat >/dev/null", "no record"),
                          ("sed p", "more than one line"), ("cat; echo oh >&2", "standard error")):
        stops(f"a letter stays if the command says: {script}",
              redrive(name, "--", "sh", "-c", script), 0, words)
    letter(name, b"b\nc", *origin("fixed"))
    stops("a value with a newline needs JSON", redrive(name, "--", "tr", "a", "A"), 1,
          "--format json")
    # The command adds a letter, as a consumer does that fails again.
    equal("letters that arrive during a run are left",
          redrive(name, "--format", "json", "--", "sh", "-c",
                  rf"sed 's/b\\nc/d/'; echo again >{DEV}/{name}/0"), (0, 1, ""))
    equal("a repair keeps the key and the other headers",
          [(r["key"], r["value"], list(r["headers"])) for r in stored("fixed")],
          [(b"k", b"A", [(b"own", b"1")]), (None, b"d", [])])
    equal("the next run has the new letter", (redrive(name, "--to", "fixed"), values("fixed")[2:]),
          ((0, 1, ""), [b"again"]))


def kills(name):
    """Each run dies one request later, until one ends. Then two runs share the letters."""
    kbroker("topic", "alter", name, "--partitions", "2")
    targets = "left", "right"
    sent, resent = [], set()

    def add(count):
        for _ in range(count):
            sent.append(b"%d" % len(sent))
            for partition, target in enumerate(targets):
                letter(name, sent[-1], *origin(target), partition=partition)

    for target in targets:
        topic(target)
    for step in range(1, 200):
        add(1)
        process = start(name, before=("strace", "-o", "/dev/null", "-e", "trace=ioctl",
                                      "-e", f"inject=ioctl:signal=KILL:when={step}"))
        process.communicate()
        if not process.returncode:
            break
        resent.add(redrive(name)[:2])
    equal("runs were killed before and after their commits", resent, {(0, 0), (0, 2)})
    equal("each letter has arrived once", [values(target) for target in targets], [sent] * 2)
    add(10)
    both = [start(name, "--", "cat") for _ in range(2)]
    equal("two runs at once send each letter once",
          (sum(json.loads(each.communicate()[0])["redriven"] for each in both),
           [each.returncode for each in both], [values(target) for target in targets]),
          (20, [0, 0], [sent] * 2))


run_parts(dialects, transforms, queues, backlog, strays, broken, expired, repairs, kills)
