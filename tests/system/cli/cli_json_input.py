#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""produce --input json stores what consume --json and log dump --json print. tests/unit/tools/json_input.py tests the parser."""
import json
import os
import random
import re
import signal
import subprocess
import tempfile
import time

from device_lib import DIR, RECORD, kbroker, open_, record, records_of, run, topic
from tap import equal, say
from waits import comes_true

NOW = int(time.time() * 1000)


def produce(name, data, *argv):
    done = subprocess.run(["kbroker", "produce", name, *argv], input=data, capture_output=True)
    return done.returncode, done.stderr.decode()


def load(name, data, *argv):
    return produce(name, data, "--input", "json", *argv)


def says(name, result, status, pattern):
    say(result[0] == status and re.search(pattern, result[1], re.S), name, f"status {result[0]}: {result[1]}")


def lines(*objects):
    return "".join(json.dumps(o) + "\n" for o in objects).encode()


def stored(path):
    return [(r["key"], r["value"], r["headers"], r["timestamp"]) for r in records_of(path)]


def values(path):
    return [r["value"] for r in records_of(path)]


def round_trip():
    rng = random.Random(1)

    def some(null=True):
        return rng.choice([b"", b"h", b"/w==", "é\0\n".encode(), rng.randbytes(rng.randrange(1, 40))] + [None] * null)

    source = topic("source", 3)
    for path in source:
        fd = open_(path, os.O_WRONLY, RECORD)
        for _ in range(60):
            os.write(fd, record(some(), some(), [(some(False), some()) for _ in range(rng.randrange(4))],
                                timestamp=NOW - rng.randrange(10 ** 6)))
        os.close(fd)
    wanted = [stored(path) for path in source]
    dump = kbroker("consume", "source", "--from-beginning", "--exit", "--json").encode()
    copy = topic("copy", 3)
    equal("consume --json comes back, byte for byte", (load("copy", dump), [stored(p) for p in copy], len(wanted[2])), ((0, ""), wanted, 60))
    windows = topic("windows", 3)
    with tempfile.NamedTemporaryFile() as file:
        file.write(dump.decode().replace("\n", "\r\n").encode("utf-16"))
        file.flush()
        equal("also from a file of PowerShell", (load("windows", b"", file.name), [stored(p) for p in windows]), ((0, ""), wanted))
    fewer = topic("fewer", 2)
    says("missing partitions get one warning", load("fewer", dump), 0, r"\A[^\n]*has no partition 2: .* partition 0[^\n]*\n\Z")
    equal("and their records stay together", (sorted(map(repr, stored(fewer[0]))), stored(fewer[1])),
          (sorted(map(repr, wanted[0] + wanted[2])), wanted[1]))
    text = topic("text")
    says("without --input a dump gets a remark", produce("text", dump), 0, r"\A[^\n]*--input json[^\n]*\n\Z")
    equal("and is stored as lines", values(text), dump.split(b"\n")[:-1])
    equal("--input text, and other JSON, get none", [produce("text", dump, "--input", "text"), produce("text", lines({"topic": "t"}))], [(0, "")] * 2)


def options():
    keyed, plain = topic("keyed", 3), topic("plain", 3)
    load("keyed", lines(*({"key": f"k{i}", "payload": str(i), "partition": 0} for i in range(20))), "--partitioner", "murmur2")
    produce("plain", b"".join(b"k%d:%d\n" % (i, i) for i in range(20)), "-K", ":")
    equal("--partitioner goes by the key", [values(p) for p in keyed], [values(p) for p in plain])
    path = topic("options", 2)[1]
    one = {"key": "k", "payload": "", "headers": ["a", "1"], "ts": 5, "partition": 0}
    load("options", lines(one, one) + b"wrong", "-k", "K", "-H", "b=2", "-p", "1", "--timestamp", str(NOW), "-Z", "-c", "1")
    equal("options replace members, and add headers", stored(path), [(b"K", None, [(b"a", b"1"), (b"b", b"2")], NOW)])
    says("--key-separator is refused", load("options", b"", "-K", ":"), 2, "cannot be used together")


def timestamps():
    path = topic("times")
    equal("a record without ts", load("times", lines({"payload": "a"}, {"payload": "b", "ts": -1})), (0, ""))
    say([r[3] >= NOW - 1000 or r[3] for r in stored(path)] == [True, -1], "gets the current time, and -1 stays", repr(stored(path)))
    old = lines({"payload": "a", "ts": 10 ** 12})
    equal("records that are older than the retention need no warning", load("times", old), (0, ""))
    topic("strict", 1, "message.timestamp.before.max.ms=3600000", "message.timestamp.after.max.ms=3600000")
    says("a timestamp that is too old", load("strict", b"\n" + old), 1, r"\(line 2\): .*before.max.ms=3600000.*--timestamp now")
    says("one that is too new", load("strict", lines({"payload": "a", "ts": 2 * NOW})), 1, "after.max.ms=3600000")
    equal("--timestamp now gets past both", load("strict", old, "--timestamp", "now"), (0, ""))


def wrong_lines():
    path = topic("wrong", 1, "max.message.bytes=2000")
    good = lines({"payload": "a"}, {"payload": "\1" * 1800})
    says("a wrong line has its number", load("wrong", good + b"\n{oops}\n" + good), 1,
         "standard input, line 4: this is not valid JSON.*\n  2 earlier records were safely stored")
    says("with --transaction nothing is stored", load("wrong", good + b"oops", "-t"), 1, "line 3: .*no record was produced")
    equal("the topic has those two", values(path), [b"a", b"\1" * 1800])
    says("a large record", load("wrong", good + lines({"payload": "a" * 3000})), 1, "line 3: record 3 is too large .*max.message.bytes=2000")
    done = subprocess.run("{ printf '{\"payload\": \"'; tr '\\0' a </dev/zero; } | kbroker produce wrong --input json", shell=True, capture_output=True)
    says("an endless line", (done.returncode, done.stderr.decode()), 1, "line 1: record 1 is too large")


def log_dump():
    topic("txns")
    load("txns", lines({"payload": "first"}), "-t")
    process = subprocess.Popen(["kbroker", "produce", "txns", "--input", "json", "-t"], stdin=subprocess.PIPE, stderr=subprocess.PIPE)
    process.stdin.write(lines({"payload": "aborted"}))
    process.stdin.flush()
    say(comes_true(lambda: "aborted" in kbroker("log", "dump", "-r", f"{DIR}/txns-0")), "a record is written while its pipe stays open")
    process.send_signal(signal.SIGTERM)
    equal("a signal ends the command", process.wait(60), 1)
    load("txns", lines({"payload": "last"}))
    path = topic("dumped")
    says("a log's dump", load("dumped", kbroker("log", "dump", "--json", "-r", "--indexes", f"{DIR}/txns-0").encode()), 0, "skipped 1 record")
    equal("brings only committed records", values(path), [b"first", b"last"])
    says("one without records", load("dumped", kbroker("log", "dump", "--json", f"{DIR}/txns-0").encode()), 1, "--records")


def refused_batch():
    """A compacted topic refuses the batch with a record that has no key, and would take those after it."""
    path = topic("gap", 1, "cleanup.policy=compact", "max.message.bytes=2000")
    rows = [{"key": str(n), "payload": "x" * 1500} for n in range(1, 31)]
    del rows[2]["key"]
    says("the first record that failed is named", load("gap", lines(*rows)), 1, r"from record 3 on.*; 2 earlier records were safely stored")
    equal("its partition gets no later record", [r["key"] for r in records_of(path)], [b"1", b"2"])
    topic("gaps", 2, "cleanup.policy=compact")
    rows = [{"partition": 0, "key": "a", "payload": "a"}, {"partition": 1, "payload": "no key"}, {"partition": 0, "key": "b", "payload": "b"}]
    says("later records of other partitions are not called earlier", load("gaps", lines(*rows), "--linger-ms", "60000"), 1,
         r"from record 2 on.*; 1 earlier records and 1 later ones of other partitions were safely stored")


def main():
    round_trip()
    options()
    timestamps()
    wrong_lines()
    refused_batch()
    log_dump()


run(main)
