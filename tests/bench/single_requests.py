# SPDX-License-Identifier: GPL-2.0-only
"""The parts of tests/bench/listener that count single requests: a Fetch in a session, and a compressed Produce."""
import functools
import json
import os
import random
import sys
from collections.abc import Callable

from bench_lib import TOP

sys.path.insert(0, os.path.join(TOP, "tests/lib/python"))
from device_lib import batch, batch_records, gzip_    # noqa: E402
from listener_client import Connection    # noqa: E402

# Runs a function several times, and returns the machine's instructions for each of so many units
Count = Callable[[Callable[[], None], int], float]


def append(connection: Connection, topic: str, index: int, data: bytes) -> None:
    error = connection.produce(topic, index, data, acks=1)[0]
    if error:
        raise SystemExit(f"a Produce to {topic} failed with {error}")


def session_fetch(count: Count, port: int, topic: str, partitions: int, times: int) -> float:
    """Instructions of a Fetch that waits at the end of all partitions and gets one record, without those of its Produce."""
    writer, reader = Connection(("127.0.0.1", port)), Connection(("127.0.0.1", port))
    record, ends, epoch = batch([b"x" * 100]), dict.fromkeys(range(partitions), 0), 0
    reader.send_fetch({topic: ends}, wait_ms=0, session=(0, 0))
    session = reader.receive_fetch()[1]

    def write() -> None:
        for turn in range(times):
            append(writer, topic, turn % 10, record)

    def tail() -> None:
        nonlocal epoch
        for turn in range(times):
            epoch += 1
            index, last = turn % 10, (turn - 1) % 10 if turn else (times - 1) % 10
            reader.send_fetch({topic: {last: ends[last]}}, session=(session, epoch))
            append(writer, topic, index, record)
            ends[index] += 1
            error, _, got = reader.receive_fetch()
            if error or [(key, len(value[2])) for key, value in got.items()] != [((topic, index), len(record))]:
                raise SystemExit(f"a Fetch of {topic} got error {error}, or not just its record: {got}")

    both = count(tail, times)
    reader.send_fetch({}, session=(session, -1))
    reader.receive_fetch()
    return both - count(write, times)


def compressed_produce(count: Count, port: int, topic: str, times: int) -> dict[str, float]:
    """Instructions of a Produce with one batch of 1 or 16 records of JSON. As Java's, the frames name no size."""
    import lz4.frame
    import zstandard
    packers: dict[str, tuple[int, Callable[[bytes], bytes]]] = {
        "none": (0, bytes), "gzip": (1, gzip_), "lz4": (3, functools.partial(lz4.frame.compress, store_size=False, block_linked=False)),
        "zstd": (4, lambda data: (stream := zstandard.ZstdCompressor().compressobj()).compress(data) + stream.flush())}
    writer, chance, found = Connection(("127.0.0.1", port)), random.Random(1), {}

    def write(data: bytes) -> None:
        for _ in range(times):
            append(writer, topic, 0, data)

    for records in 1, 16:
        values = [json.dumps([{"item": chance.randrange(10 ** 6), "state": chance.choice(("new", "paid", "shipped")),
                               "price": chance.randrange(10 ** 4)} for _ in range(20)]).encode() for _ in range(records)]
        for name, (codec, pack) in packers.items():
            data = batch(values, records=pack(batch_records(values)), attributes=codec)
            found[f"{records} KiB, {name}"] = count(functools.partial(write, data), times)
    return found
