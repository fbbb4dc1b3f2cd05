# SPDX-License-Identifier: GPL-2.0-only
"""The rows of whole programs, whose times include their start: commands, Python and backups.

kbroker's programs work with kbroker-serve, and the usual ones with Kafka.
"""
import json
import os
import random
import re
import shlex
import shutil
import sys
import tempfile
import time
from collections.abc import Callable
from functools import partial

from bench_lib import call
from subjects import SHARED, Served, Subject
from timed.clients import Meter
from timed.results import Figures
from timed.rounds import Run
from timed.servers import PATIENCE, Server
from wire import (BATCH_16K_RECORDS, MIB, MIB_RECORDS, SMALL_BYTES, check_growth, fill_batches,
                  stored)

PARTITIONS = 3
LINES, JSON_LINES, PYTHON_RECORDS, BACKUP_MIB = 1_000_000, 100_000, 100_000, 512
# A small record with its framing in a batch
SMALL_RECORD_BYTES = 110
HERE = os.path.dirname(os.path.abspath(__file__))
# What kbroker-serve needs for these rows
PYTHON_OPTIONS = "--host-files", f"--share={HERE}"
BACKUP_OPTIONS = (f"--share={SHARED}",)
# With smaller limits, kcat would rest for a second whenever its queue is full.
KCAT_QUEUE = "-Xqueued.min.messages=10000000", "-Xqueued.max.messages.kbytes=1000000"


def kcat_version() -> str:
    """The result is empty if kcat is not installed."""
    if not shutil.which("kcat"):
        return ""
    found = re.search(r"Version (\S+) .*(librdkafka [\d.]+)", call(["kcat", "-V"]))
    return " with ".join(found.groups()) if found else "unknown"


def time_program(server: Server, records: int, script: str) -> tuple[Figures, str]:
    """Run a line of bash on the host, and return its figures and its output."""
    meter = Meter(server)
    meter.mark()
    began = time.monotonic()
    output = call(["bash", "-o", "pipefail", "-c", script], input="", timeout=PATIENCE)
    seconds = time.monotonic() - began
    meter.mark()
    return meter.add_to({"records_per_second": records / seconds, "seconds": seconds}), output


def writing(subject: Subject, records: int, script: Callable[[str], str]) -> Run:
    """The script is made for a topic, to which it appends that many records."""
    def run(_: float) -> Figures:
        before = stored(server, topic, PARTITIONS)
        found = time_program(server, records, script(topic))[0]
        check_growth(stored(server, topic, PARTITIONS) - before, records)
        return found | {"value_bytes": SMALL_BYTES}

    server, topic = subject.server, subject.topic(PARTITIONS)
    fill_batches(server, topic, PARTITIONS, 1, 0)
    return run


def reading(subject: Subject, records: int, script: Callable[[str, int], str], each: int) -> Run:
    """The script is made for a topic with about that many records, and for their exact number.

    It prints the bytes that it has read, which are "each" for a record.
    """
    def run(_: float) -> Figures:
        found, output = time_program(subject.server, records, script(topic, records))
        if int(output) != records * each:
            raise SystemExit(f"{int(output)} bytes were read instead of {records * each}")
        return found | {"value_bytes": SMALL_BYTES}

    topic = subject.topic(PARTITIONS)
    records = PARTITIONS * fill_batches(subject.server, topic, PARTITIONS, BATCH_16K_RECORDS,
                                        records * SMALL_RECORD_BYTES, SMALL_BYTES)
    return run


def produce(subject: Subject, as_json: bool = False) -> Run:
    """kcat cannot read JSON, so it gets the same values as plain lines."""
    def script(topic: str) -> str:
        argv = ["kcat", "-P", "-b", server.target(), "-t", topic]
        if isinstance(server, Served):
            argv = server.command("produce", topic, *["--input=json"] * as_json)
        return f"{shlex.join(argv)} <{shlex.quote(file.name)}"

    server, records = subject.server, (JSON_LINES if as_json else LINES) // subject.shrink
    line = random.randbytes(SMALL_BYTES // 2).hex()
    if as_json and isinstance(server, Served):
        line = json.dumps({"value": line})
    file = subject.stack.enter_context(tempfile.NamedTemporaryFile("w", dir=SHARED))
    file.write(f"{line}\n" * records)
    file.flush()
    return writing(subject, records, script)


def consume(subject: Subject) -> Run:
    def script(topic: str, records: int) -> str:
        argv = ["kcat", "-C", "-q", "-b", server.target(), "-t", topic, "-obeginning", *KCAT_QUEUE]
        if isinstance(server, Served):
            argv = server.command("consume", topic, "--from-beginning")
        return f"{shlex.join(argv)} -c {records} | wc -c"

    server = subject.server
    return reading(subject, LINES // subject.shrink, script, SMALL_BYTES + 1)


def python_script(server: Server, verb: str, topic: str, records: int) -> str:
    argv = [sys.executable, f"{HERE}/python_loops.py", verb, topic, str(records), str(SMALL_BYTES)]
    return shlex.join(server.command("exec", *argv) if isinstance(server, Served) else
                      [*argv, server.target()])


def python_send(subject: Subject) -> Run:
    records = PYTHON_RECORDS // subject.shrink
    return writing(subject, records,
                   lambda topic: python_script(subject.server, "send", topic, records))


def python_read(subject: Subject) -> Run:
    return reading(subject, PYTHON_RECORDS // subject.shrink,
                   partial(python_script, subject.server, "read"), SMALL_BYTES)


def backup(subject: Subject) -> Run:
    """Each run has a new directory, so it copies everything. They stay until the row ends."""
    def run(_: float) -> Figures:
        assert isinstance(server, Served)
        place = tempfile.mkdtemp(dir=SHARED)
        subject.stack.callback(shutil.rmtree, place)
        found, output = time_program(server, records,
                                     shlex.join(server.command("backup", place, "--json")))
        made = json.loads(output)
        if made["records"] != records or made["added_bytes"] != made["bytes"]:
            raise SystemExit(f"this is not a full backup of {records} records: {made}")
        return found

    server = subject.server
    records = fill_batches(server, subject.topic(1), 1, MIB_RECORDS,
                           BACKUP_MIB * MIB // subject.shrink)
    return run
