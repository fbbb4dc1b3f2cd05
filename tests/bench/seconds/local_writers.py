# SPDX-License-Identifier: GPL-2.0-only
"""One run of local.py, in the machine: local_writers.py HOW BROKER TOPIC SECONDS SIZE MOST_BYTES

The time ends when the writer has all its acknowledgements. The result is a line of JSON.
"""
import base64
import importlib
import itertools
import json
import os
import re
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator

HOW, BROKER, TOPIC = sys.argv[1:4]
SECONDS, SIZE, MOST_BYTES = float(sys.argv[4]), int(sys.argv[5]), int(sys.argv[6])
# The lead-in has this share of the time and of the bytes.
LEAD_IN = 0.1
KEYS = [b"%016d" % number for number in range(1 << 15)]
VALUE = base64.b64encode(os.urandom(SIZE))[:SIZE]
LINES = f"/dev/shm/lines-{SIZE}"
# The records that Python has sent, and those that the topic had before the measurement
sent = before = 0

# A writer gets seconds, and how often it may write all keys.
Writer = Callable[[float, int], None]


def finish(program: subprocess.Popen[bytes], seconds: float) -> None:
    """End the program after that time. A short run lasts until something is stored."""
    def stop() -> None:
        while program.returncode is None and seconds < 1 and stored() == before:
            time.sleep(0.05)
        stopped.set()
        program.terminate()

    stopped, timer = threading.Event(), threading.Timer(seconds, stop)
    timer.start()
    status = program.wait()
    timer.cancel()
    if status and not stopped.is_set():
        raise SystemExit(f"{HOW} has failed ({status})")


def produce(seconds: float, times: int) -> None:
    result = tempfile.TemporaryFile()
    with subprocess.Popen(["kbroker", "--json", "produce", TOPIC, "-K:", "-l", *[LINES] * times],
                          stdout=result) as program:
        finish(program, seconds)
    if json.loads(os.pread(result.fileno(), 1 << 20, 0))["failed"]:
        raise SystemExit("records have failed")


def cat(seconds: float, times: int) -> None:
    with open(f"/dev/kbroker/{TOPIC}/0", "wb") as device:
        finish(subprocess.Popen(["cat", *[LINES] * times], stdout=device), seconds)


def pipe(seconds: float, times: int) -> None:
    with open(f"/dev/kbroker/{TOPIC}/0.pipe", "wb") as device, \
            subprocess.Popen(["cat"], stdin=subprocess.PIPE, stdout=device) as last:
        finish(subprocess.Popen(["cat", *[LINES] * times], stdout=last.stdin), seconds)
    if last.returncode:
        raise SystemExit("the end of the pipe has failed")


def some_keys(seconds: float, times: int) -> Iterator[list[bytes]]:
    global sent
    end = time.monotonic() + seconds
    for _, first in itertools.product(range(times), range(0, len(KEYS), 512)):
        yield KEYS[first:first + 512]
        sent += 512
        if time.monotonic() > end:
            return


def package() -> Writer:
    producer = importlib.import_module("kbroker").Producer(TOPIC)

    def write(seconds: float, times: int) -> None:
        for keys in some_keys(seconds, times):
            for key in keys:
                producer.send(VALUE, key=key)
        producer.flush()

    return write


def confluent() -> Writer:
    """It has its defaults, but reports only failures, which is its fastest way to notice them."""
    failures: list[object] = []
    producer = importlib.import_module("confluent_kafka").Producer({
        "bootstrap.servers": BROKER, "acks": "all", "delivery.report.only.error": True,
        "on_delivery": lambda error, _: failures.append(error)})

    def write(seconds: float, times: int) -> None:
        for keys in some_keys(seconds, times):
            # Its queue takes 100,000 records.
            producer.poll(0)
            while len(producer) > 99_000:
                producer.poll(0.01)
            for key in keys:
                producer.produce(TOPIC, VALUE, key)
        producer.flush()
        if any(failures):
            raise SystemExit(f"records have failed: {next(filter(None, failures))}")

    return write


def stored() -> int:
    if HOW == "confluent":
        return sent
    listing = subprocess.check_output(["kbroker", "--json", "partition", "list", TOPIC])
    return sum(map(int, re.findall(rb'"high_watermark": *(\d+)', listing)))


def flushes() -> int:
    disk = os.stat("/var/lib/kbroker").st_dev
    with open(f"/sys/dev/block/{os.major(disk)}:{os.minor(disk)}/stat", encoding="ascii") as stat:
        return int(stat.read().split()[15])


if not os.path.exists(LINES):
    with open(LINES, "wb", buffering=1 << 20) as lines:
        lines.writelines(b"%s:%s\n" % (key, VALUE) for key in KEYS)
commands: dict[str, Writer] = {"produce": produce, "cat": cat, "pipe": pipe}
writer = commands.get(HOW) or {"package": package, "confluent": confluent}[HOW]()
most = MOST_BYTES / os.path.getsize(LINES)
writer(SECONDS * LEAD_IN, int(most * LEAD_IN))
before, flushed, began = stored(), flushes(), time.time()
writer(SECONDS, int(most * (1 - LEAD_IN)))
ended, flushed, records = time.time(), flushes() - flushed, stored() - before
print(json.dumps({"records_per_second": records / (ended - began), "seconds": ended - began,
                  "ended": ended, "flushes_per_record": flushed / records}))
