# SPDX-License-Identifier: GPL-2.0-only
"""Local writers: programs in kbroker's machine that write keyed lines as fast as they can."""
import functools
import json
import os
import sys

from bench_lib import TOP
from rows import RUN_BYTES, Row, Stage, disk_floor
from timed.clients import VALUE_BYTES
from timed.results import Figures
from timed.rounds import Contender
from timed.servers import Server
from timed.topics import topic

HERE = os.path.dirname(os.path.abspath(__file__))
PYTHON = sys.executable
PYTHON_PARTITIONS = 100


def write(stage: Stage, server: Server, how: str, partitions: int, seconds: float) -> Figures:
    with topic(server, partitions) as name:
        output = stage.kbroker.machine.run(
            f"env PYTHONPATH={TOP}/tools/python {PYTHON} -B "
            f"{HERE}/local_writers.py {how} {server.target()} {name} {seconds} "
            f"{VALUE_BYTES} {RUN_BYTES}")
    return dict(json.loads(output.splitlines()[-1]))


def against_floor(how: str, partitions: int, stage: Stage) -> list[Contender]:
    run = functools.partial(write, stage, stage.kbroker, how, partitions)
    return [Contender(stage.kbroker.name, run, stage.kbroker), disk_floor(stage)]


def pythons(stage: Stage) -> list[Contender]:
    ways: list[tuple[str, Server, str]] = [(stage.kbroker.name, stage.kbroker, "package")]
    ways += [(f"confluent-kafka to {each.name}", each, "confluent") for each in stage.brokers()]
    return [Contender(name, functools.partial(write, stage, server, how, PYTHON_PARTITIONS), server)
            for name, server, how in ways]


def writers(kind: str, stage: Stage) -> list[Contender]:
    def run(count: int, _: float) -> Figures:
        return {"bytes_per_second": int(stage.kbroker.machine.run(f"writers {kind} {count}"))}

    return [Contender(name, functools.partial(run, count), stage.kbroker, unit="")
            for name, count in (("two writers", 2), ("one writer", 1))]


WRITER_ROWS = [Row(f"writers-{kind}", f"dd into {kind}", functools.partial(writers, kind),
                   seconds=1, rounds=9, warms_up=False) for kind in ("devices", "files")]
LOCAL_ROWS = [
    *(Row(f"produce-{count}", f"kbroker produce, {count:,} partition{'s' * (count > 1)}",
          functools.partial(against_floor, "produce", count)) for count in (1, 100, 1000)),
    Row("pipe", "a pipe into 0.pipe", functools.partial(against_floor, "pipe", 1)),
    Row("cat", "cat of a file", functools.partial(against_floor, "cat", 1)),
    Row("python", f"Python, {PYTHON_PARTITIONS} partitions", pythons),
]
