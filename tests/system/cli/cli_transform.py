#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""The formats, partitions and options of "kbroker transform"."""
import json
import shutil
import subprocess
from pathlib import Path
from types import SimpleNamespace

from device_lib import DIR, kbroker, topic
from listener_client import HOST, listen
from queue_lib import numbered, put, run_parts
from tap import equal, say, skip
from transform_lib import described, drain, outputs, produce, start, stored, values
from txn_client import Producer
from waits import wait_for
from work_lib import ends, says

RECORDS = ({"key": "k", "payload": "two\nlines", "headers": ["h", "1", "null", None], "ts": 5},
           {"key_base64": "/wA=", "payload_base64": "AP8K", "ts": 6},
           {"key": "", "payload": None, "ts": 7})


def contents(name):
    return [[each[part] for part in ("key", "value", "headers", "timestamp")]
            for each in stored(name)]


def sizes(name, options, script):
    """Returns the lines of input of each batch. The script finds them in $all."""
    transform = drain(name, f"-q --allow-stderr {options}",
                      f'all=$(cat); echo "$all" | wc -l >&2; {script}')
    return list(map(int, transform.communicate(timeout=120)[1].split()))


def lines(name):
    outputs(name)
    put(name, b"a", b"", b"\0\xff\r", b"drop")
    ends("a transform ends with --idle, and says that its group is new",
         drain(name, "--hold -z lz4", "sed -e /drop/d -e p"), 0, "created group lines")
    equal("lines are values, whatever their bytes and their number", values("lines.out"),
          [b"a", b"a", b"", b"", b"\0\xff\r", b"\0\xff\r"])
    equal("the offsets are committed", described(name, "committed_offset"), [4])
    say("retention.hold.groups" in kbroker("topic", "describe", name), "--hold sets the hold")
    put(name, b"drop")
    equal("a batch without output is committed, and nothing is said",
          (drain(name, "", "sed /drop/d").communicate(timeout=60), described(name, "lag_records")),
          (("", ""), [0]))
    put(name, b"b")
    ends("a last line without a newline is named",
         drain(name, "", 'printf %s "$(cat) $KBROKER_TOPIC $KBROKER_PARTITION $KBROKER_GROUP"'),
         0, "has no newline")
    equal("it is a record, and the environment names the input", values("lines.out")[6:],
          [b"b lines 0 lines"])


def large(name):
    outputs(name)
    sent = [b"%d" % number + b"." * 20000 for number in range(150)]
    for value in sent:
        put(name, value)
    ends("input and output that exceed a pipe", drain(name, "--batch-bytes 1M", "cat"), 0)
    say(values("large.out") == sent, "pass unchanged")


def batches(name):
    outputs(name)
    put(name, *numbered(7))
    equal("the size of a batch has a limit", sizes(name, "--batch-records 3", ":"), [3, 3, 1])
    put(name, *numbered(30))
    ends("a command whose output is always the same for a record",
         drain(name, "--batch-records 3", f"echo >>{DIR}/runs; cat"), 0)
    equal("runs once for each batch, and three more times to find its sentinel",
          (len(Path(f"{DIR}/runs").read_bytes()), values("batches.out")), (13, numbered(30)))


def expires(name):
    outputs(name)
    script = f"if [ -e {DIR}/expired ]; then grep -v ^s; else cat; fi | cut -c2-"
    transform = start(name, "", "sh", "-c", script)
    for count, sent in enumerate(((b"sa", b"tb", b"tc"), (b"tb", b"tc", b"td")), 1):
        put(name, *sent)
        wait_for(lambda: len(values("expires.out")) == 3 * count)
    Path(f"{DIR}/expired").touch()
    put(name, b"tb", b"ta", b"ta")
    wait_for(lambda: described(name, "committed_offset") == [9])
    equal("output like that of a sentinel which a filter now drops is kept",
          values("expires.out")[6:], [b"b", b"a", b"a"])
    transform.terminate()
    transform.communicate(timeout=60)


def falters(name):
    """The command stops early once, in a run without the sentinel."""
    outputs(name)
    put(name, *numbered(8))
    script = f"if mkdir {DIR}/faltered 2>/dev/null; then sed -n 1,3p; else cat; fi"
    ends("a command that has stopped early in one run only", drain(name, "", script), 0)
    equal("loses no record", values("falters.out"), numbered(8))


def slow_reads(name):
    if not shutil.which("strace"):
        skip("a batch ends in time", "strace is not installed")
        return
    outputs(name)
    for _ in range(400):
        put(name, b"." * 40000)
    done = subprocess.run(("strace", "-o", "/dev/null", "-e", "trace=read", "-e",
                           "inject=read:delay_exit=10ms", "kbroker", "-q", "transform", name,
                           f"{name}.out", "-G", name, "--idle", "1ms", "--allow-stderr", "--",
                           "sh", "-c", "wc -l >&2"), stderr=subprocess.PIPE, check=True)
    counts = list(map(int, done.stderr.split()))
    say(sum(counts) == 400 and max(counts) < 200,
        "a batch ends in time although reading does not catch up with the input", counts)


def floods(name):
    outputs(name)
    put(name, *numbered(300))
    script = ('echo "$all" | grep -x 0; echo "$all" | grep -qx 1 || exit 0; '
              f"yes $(printf %065535d 0) | head -c {(64 << 20) - 7}; echo")
    equal("a batch shrinks after one with the most output, and two more lines are its sentinel",
          sizes(name, "-z lz4 --batch-bytes 1M --timeout 1h", script)[:2], [100, 14])


def withheld(name):
    outputs(name)
    put(name, b"a", b"b")
    listen()
    client = Producer([SimpleNamespace(id=1, address=HOST)], name, 1)
    client.init(60000)
    client.commit_offset((name, 0), 1, 60)
    transform = drain(name, "", "cat")
    say(says(transform, "waiting for topic withheld: partition 0 has no owner"),
        "a long wait for records names its partition and its cause")
    equal("--idle waits for a partition whose offset is in a transaction", transform.poll(), None)
    client.end(True)
    client.close()
    ends("and ends after that", transform, 0)
    equal("with the rest of its records", values("withheld.out"), [b"b"])


def records(name):
    outputs(name)
    produce(name, *RECORDS)
    said = ends("JSON passes through cat",
                drain(name, "-q --format json --allow-stderr", "tee /dev/stderr"), 0)
    equal("with keys, headers, nulls, times and binary data", contents("records.out"),
          contents(name))
    equal("it is that of consume", said, kbroker("consume", name, "--json", "-o", "0", "-e", "-q"))
    produce(name, {"key": "k", "payload": "v"})
    ends("--json selects it, and the output can be lines",
         drain(name, "--json --output-format lines", "cat"), 0)
    equal("then the object is the value", json.loads(values("records.out")[3])["key"], "k")


def partitions(name):
    kbroker("topic", "alter", name, "--partitions", "3")
    outputs(name, partitions=2)
    for partition in range(3):
        put(name, *(b"%d %d" % (partition, n) for n in range(120)), partition=partition)
    ends("several partitions", drain(name, "", 'sed "s/^/$KBROKER_PARTITION /"'), 0)
    for partition in range(3):
        equal(f"partition {partition} has runs of its own, and goes to one partition, in order",
              [each for each in values("partitions.out", partition % 2)
               if each.startswith(b"%d" % partition)],
              [b"%d %d %d" % (partition, partition, n) for n in range(120)])


def grows(name):
    outputs(name)
    transform = start(name, "", "cat")
    for count in range(1, 4):
        put(name, b"a")
        wait_for(lambda: len(values("grows.out")) == count)
        if count == 1:
            kbroker("topic", "alter", "grows.out", "--partitions", "2")
    transform.terminate()
    ends("new partitions of the output are reported", transform, 0, "now has 2 partitions")


def keys(name):
    outputs(name, partitions=3)
    topic("keys.wanted", 3)
    put(name, *numbered(20))
    produce("keys.wanted", *({"key": str(n), "payload": str(n)} for n in range(20)))
    ends("lines can get keys", drain(name, "--output-format json --partitioner murmur2",
                                     """sed 's/.*/{"key": "&", "payload": "&"}/'"""), 0)
    equal("which choose the partitions as for a producer",
          [values("keys.out", p) for p in range(3)],
          [values("keys.wanted", p) for p in range(3)])


def grep(name):
    outputs(name)
    put(name, b"hay")
    ends("grep without a match names the option", start(name, "DEAD", "grep", "needle"), 2,
         "--success 1")
    ends("also in a script", drain(name, "DEAD", "grep needle"), 1, "--success 1")
    put(name, b"needle", b"straw")
    ends("with that option it continues",
         drain(name, "--success 3,1 --batch-records 1", "grep needle"), 0)
    equal("and only the match is stored", (values("grep.out"), values("grep.dead")),
          ([b"needle"], []))


def refusals(name):
    outputs(name)
    topic("compacted", 1, "cleanup.policy=compact")
    kbroker("group", "reset-offsets", "q", "--queue", "--topic", name, "--to-earliest")
    for words, status, cause in (
            ("refusals refusals -G g cat", 2, "cycle"),
            ("refusals refusals.out -G g --dead-letters refusals cat", 2, "cycle"),
            ("refusals refusals.out -G g --dead-letters refusals.out cat", 2, "is the output"),
            ("refusals refusals.out cat", 2, "--group is missing"),
            ("refusals refusals.out -G g --timeout 30 cat", 2, "needs a unit"),
            ("refusals refusals.out -G g --success 256 cat", 2, "--success"),
            ("refusals refusals.out -G g --partitioner crc32 cat", 2, "lines have no keys"),
            ("refusals refusals.out -G q cat", 2, "is a queue"),
            ("refusals compacted -G g cat", 2, "lines have no keys"),
            ("refusals missing -G g cat", 1, "kbroker topic create missing"),
            ("refusals __consumer_offsets -G g cat", 1, "only the broker writes"),
            ("refusals refusals.out -G g no-such-program", 127, "cannot run no-such-program")):
        done = subprocess.run(["kbroker", "transform", "--idle=1ms", *words.split()],
                              capture_output=True, text=True, timeout=60, check=False)
        say(done.returncode == status and cause in done.stderr, f"{words} is refused", done.stderr)
    equal("topics and commands are completed",
          [kbroker("completion", "words", "--", "transform", *words).split()
           for words in (["refusals.o"], ["a", "refusals.d"], ["a", "b", ""])],
          [["refusals.out"], ["refusals.dead"], [":command"]])


run_parts(lines, large, batches, expires, falters, slow_reads, floods, withheld, records,
          partitions, grows, keys, grep, refusals)
