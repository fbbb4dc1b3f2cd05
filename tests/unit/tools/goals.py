#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""goals.py KBROKER: the commands that move replicas, against the mock daemon of cluster.py: options and
files as people write them, the text of plans and progress, and each way in which a wait ends. Prints TAP.
"""
import errno
import json
import os
import struct
import sys
import tempfile

from cluster import (DONE, STATE, Daemon, K, attr, daemon, exchange, ids, message, nest,
                     refusal, text, u32)
from tap import plan, say

MIB = 1 << 20
REBALANCE = ["cluster", "rebalance"]


def u64(kind, value):
    return attr(kind, struct.pack(">Q", value))


def goal(kind, *attrs):
    return nest(K.A_GOAL, attr(K.GOAL_KIND, bytes((kind,))), *attrs)


def move(partition, to, *attrs):
    return nest(K.A_MOVE, text(K.MOVE_TOPIC, "orders"), u32(K.MOVE_PARTITION, partition), ids(K.MOVE_TO, *to), *attrs)


def node(number, before, after, *attrs):
    return nest(K.A_NODE, u32(K.NODE_ID, number), u32(K.NODE_REPLICAS, before), u32(K.NODE_NEW_REPLICAS, after),
                u32(K.NODE_LEADERS, before), u32(K.NODE_NEW_LEADERS, after), u64(K.NODE_BYTES, before * 30 * MIB),
                u64(K.NODE_NEW_BYTES, after * 30 * MIB), *attrs)


def outlook(moves, *attrs, cancelled=0):
    return DONE + b"".join(attrs) + nest(
        K.A_PROGRESS, u32(K.PROGRESS_MOVES, moves), u64(K.PROGRESS_BYTES, moves * 30 * MIB), u64(K.PROGRESS_RATE, MIB),
        u64(K.PROGRESS_AFTER, 900000), u64(K.PROGRESS_CANCELLED, cancelled))


EVEN = goal(K.TO_REBALANCE)
MOVE = move(4, [3], ids(K.MOVE_FROM, 1), u64(K.MOVE_BYTES, 30 * MIB))
PLAN = outlook(1, node(1, 2, 1), node(3, 0, 1), MOVE)
SET, BUSY, IDLE = DONE + u64(K.A_INDEX, 50), PLAN + EVEN, outlook(0, cancelled=40)
UNJUDGED = refusal(errno.EBUSY, "no report")


def plans():
    done, _ = exchange("a dry run only asks for the plan", [refusal(errno.EINPROGRESS, "sizes"), PLAN], [*REBALANCE, "--dry-run"],
                       asked=[message(K.PLAN, EVEN)] * 2)
    for line in ("orders\t4\t1\t3\t31457280", "1\t2 -> 1\t2 -> 1\t60.0 MiB -> 30.0 MiB",
                 "1 partition to change, 30.0 MiB to copy at up to 1.0 MiB/s per broker: about 30 s"):
        say(line in done.stdout.splitlines(), f"a line {' '.join(line.split())}", done.stdout)
    exchange("a plan that is cut short says so", [outlook(9, MOVE)], [*REBALANCE, "--dry-run"], says="and 8 more")
    for word, rate in ("20M", 20 * MIB), ("20 MB/s", 20 * MIB), ("1.5MiB/s", 3 << 19), ("0", 0), ("Unlimited", 0):
        exchange(f"--rate {word}", [PLAN], [*REBALANCE, "--dry-run", "--rate", word],
                 asked=[message(K.PLAN, goal(K.TO_REBALANCE, u64(K.GOAL_RATE, rate)))])
    for line, says in (("cluster rebalance --rate 50", "as in 50M"), ("cluster rebalance --rate 1Gbit", "bytes per second"),
                       ("cluster rebalance --cancel --dry-run", "cannot be used with"), ("cluster leave --cancel --dry-run", "cannot be used with"),
                       ("cluster rebalance -f x -r 2", "cannot be used with"), ("cluster heal on --after 15", "with a unit"),
                       ("cluster heal on --after 0s", "between a second"), ("cluster heal yes", "'on' or 'off'"),
                       ("cluster maintenance off --dry-run", "only for 'on'"), ("topic alter t -p 2 --dry-run", "only for --replication"),
                       ("topic alter t -p 2 -r 2 --dry-run", "two commands"), ("topic alter t -r 0", "outside the range")):
        exchange(f"refused: {line}", [], line.split(), 2, says, [])
    exchange("--after alone leaves healing off", [IDLE, SET, IDLE], ["cluster", "heal", "--after", "2h"], 0, "healing is off",
             [message(K.PROGRESS), message(K.GOAL, goal(K.TO_HEAL, attr(K.GOAL_OFF, b"\1"), u64(K.GOAL_AFTER, 7200000))), message(K.PROGRESS)])


def waits():
    exchange("a log gets the time left", [PLAN, SET, *[BUSY] * 5, IDLE, IDLE], REBALANCE, says="0% done: 1 partition, 30.0 MiB, about 30 s left")
    done, fake = exchange("the wait outlasts controller and daemon",
                          [PLAN, refusal(errno.EAGAIN, "changed"), SET, refusal(errno.ENOTCONN, "none"), lambda *_: b"", BUSY, IDLE, IDLE],
                          [*REBALANCE, "--json"])
    say(not fake.answers and json.loads(done.stdout)["state"] == "done" and all(map(json.loads, done.stderr.splitlines())),
        "and prints only JSON", done.stdout, done.stderr)
    stuck = BUSY + text(K.A_MESSAGE, "no room")
    done, _ = exchange("an obstacle", [PLAN, SET, stuck, stuck, IDLE, IDLE], REBALANCE)
    say(done.stderr.count("moves are waiting: no room") == 1, "is reported once", done.stderr)
    exchange("a cancellation is no success", [PLAN, SET, outlook(0, cancelled=51)], REBALANCE, 1, "cancelled")
    exchange("unless it was for another goal", [PLAN, SET, outlook(1, EVEN, cancelled=51), outlook(0, cancelled=51), IDLE], REBALANCE)
    exchange("nor is an end that leaves the brokers uneven", [PLAN, SET, IDLE, IDLE + text(K.A_MESSAGE, "no room")], REBALANCE, 1,
             "before the brokers were balanced: no room")
    exchange("--no-wait says how to cancel", [PLAN, SET], [*REBALANCE, "--no-wait"], says="rebalance --cancel")
    exchange("a node that is still there has not left", [PLAN, STATE, UNJUDGED, PLAN, SET, PLAN],
             ["cluster", "leave", "--id", "1"], 1, "cancelled")
    for name, options, other, stays in (("loses its files", (), 1, False), ("but not in a dry run", ("--dry-run",), 1, True),
                                        ("and does not remove a new node with its id", (), 3, True)):
        fake = Daemon(IDLE, DONE + daemon(other, "192.0.2.9:9094"))
        done = fake.run("cluster", "leave", *options)
        say(os.path.exists(f"{fake.dir}/secret") == stays and done.returncode == (other == 3), f"a node that has left {name}", done.stderr)
        fake.end()
    exchange("a cluster whose new node waits for its share is not idle", [outlook(0, node(2, 0, 0, u32(K.NODE_FLAGS, 8)))],
             [*REBALANCE, "--status", "--json"], says='"moving"')
    silent = outlook(0, node(2, 0, 0, u64(K.NODE_SILENT, 1200000)))
    exchange("status says what to do about a silent node", [STATE, DONE, STATE, silent],
             ["cluster", "status"],
             says="unreachable for 20 min and has no replicas; start it, or if it is permanently lost, run 'kbroker cluster leave --id 2'")


def files(path):
    entry = {"topic": "orders", "partition": 4, "replicas": [3], "log_dirs": ["any"]}
    argv, asked = [*REBALANCE, "--dry-run", "--file", path], message(K.PLAN, goal(K.TO_MOVE), move(4, [3]))

    def document(*entries):
        return json.dumps({"version": 1, "partitions": entries}, indent=2) + "\n"

    def save(content, encoding="utf-8"):
        with open(path, "w", encoding=encoding, newline="\r\n") as file:
            file.write(content)

    good = document(entry)
    exchange("a file that is missing", [], argv, 1, "No such file")
    exchange("a directory", [], [*REBALANCE, "--file", os.path.dirname(path)], 1, "Is a directory")
    for encoding in "utf-8", "utf-16-le", "utf-16-be":
        save("\ufeff" + good, encoding)
        exchange(f"{encoding} with a byte order mark and CRLF", [PLAN], argv, asked=[asked])
    save(exchange("a plan as JSON", [PLAN], [*REBALANCE, "--dry-run", "--json"])[0].stdout)
    fake = Daemon(PLAN)
    with open(path, "rb") as file:
        done = fake.run(*argv[:-1], "-", stdin=file)
    say(not done.returncode and fake.asked == [(0, asked)], "can be read from standard input", done.stderr)
    fake.end()
    for content, says in (("", "is empty"), (good[:40], "line 4"), (good.replace('"', "\u201d"), "typographic"),
                          ("\0".join(good), "in UTF-8"), (document(), 'no "partitions"'), (good.replace("1", "2"), '"version" must be 1'),
                          (f"Current partition replica assignment\n{good}\nProposed partition reassignment configuration\n{good}", "keep only"),
                          ('{"topics": [{"topic": "orders"}]}', "without --file"), (document(entry, entry), "orders/4 twice"),
                          (document(entry, 7), 'entry 2: "topic"'), (document(entry | {"partition": "4"}), "without quotes"),
                          (document(entry | {"replicas": []}), "at least one"), (document(entry | {"replicas": [1, 1]}), "appears twice"),
                          (document(entry | {"replicas": [1 << 32]}), "broker ids"),
                          (document(entry | {"replicas": list(range(17))}), "more brokers"),
                          (document(entry | {"log_dirs": ["/data"]}), "one directory"),
                          (document(*(entry | {"topic": "t" * 240, "partition": n} for n in range(17000))), "split the file")):
        save(content)
        exchange(f"a file is refused: {says}", [], argv, 1, says, [])


plans()
waits()
with tempfile.TemporaryDirectory() as top:
    files(f"{top}/moves.json")
sys.exit(plan())
