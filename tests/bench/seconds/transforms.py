# SPDX-License-Identifier: GPL-2.0-only
"""Copying a topic in kbroker's machine: a transform with cat, and a pipe of two commands."""
import functools
import json

from local import HERE, PYTHON
from rows import Row, Stage
from timed.clients import VALUE_BYTES
from timed.results import Figures
from timed.rounds import Contender
from timed.topics import topic

# The ways of transforms_inside.py, and their names in the report
WAYS = {"transform": "transform", "pipe": "consume | produce"}
RATE, SMALL_BYTES = 100, 100


def copy(stage: Stage, way: str, size: int, rate: int, seconds: float) -> Figures:
    with topic(stage.kbroker, 1) as source, topic(stage.kbroker, 1) as target:
        output = stage.kbroker.machine.run(
            f"env {PYTHON} -B {HERE}/transforms_inside.py {way} {source} {target} {seconds} "
            f"{size} {rate}")
    return dict(json.loads(output.splitlines()[-1]))


def copiers(size: int, rate: int, stage: Stage) -> list[Contender]:
    return [Contender(name, functools.partial(copy, stage, way, size, rate), stage.kbroker)
            for way, name in WAYS.items()]


TRANSFORM_ROWS = [
    Row("transform", "a transform with cat", functools.partial(copiers, VALUE_BYTES, 0)),
    Row("transform-small", f"a transform with cat, {SMALL_BYTES} bytes",
        functools.partial(copiers, SMALL_BYTES, 0)),
    Row("transform-paced", f"a transform with cat, {RATE} a second",
        functools.partial(copiers, VALUE_BYTES, RATE), rate=RATE),
]
