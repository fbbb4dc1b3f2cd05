# SPDX-License-Identifier: GPL-2.0-only
"""What the power-cut test of compaction writes, and what a reader may find of it afterwards.

A seed decides every batch of a partition, and each partition has one writer. So the number of
acknowledged steps tells the value of each key, except for the one step that was under way.
"""
import collections
import itertools
import random

TOPIC = "compaction"
PARTITIONS = 2
SEGMENT_BYTES = 16384
KEYS = 80
PLAIN, COMMITTED, ABORTED = "plain", "committed", "aborted"

# records are (key, value), and the value None deletes the key; end is behind a transaction's marker
Step = collections.namedtuple("Step", "kind base end records gzip")


def steps(seed, partition):
    """Yield the steps of a partition, without end."""
    rng = random.Random(f"{seed} {partition}")
    end = 0
    while True:
        kind = rng.choice((PLAIN,) * 6 + (COMMITTED, ABORTED))
        # some keys change often, and others stay in old segments
        keys = [b"key%d" % min(rng.randrange(KEYS), rng.randrange(KEYS)) for _ in range(rng.randint(1, 12))]
        records = [(key, None if rng.random() < 0.25 else rng.randbytes(rng.choice((10, 500, 1200)))) for key in keys]
        base, end = end, end + len(records) + (kind != PLAIN)
        yield Step(kind, base, end, records, rng.random() < 0.25)


def judge(seed, partition, acknowledged, found):
    """What is wrong with FOUND, the (offset, key, value) that a reader gets, as sentences."""
    *done, unsure = itertools.islice(steps(seed, partition), acknowledged + 1)
    # Tombstones may be gone, so the records alone do not say whether the last step has happened.
    return min(compare(done, found), compare([*done, unsure], found), key=len)


def compare(done, found):
    written = {step.base + i: record for step in done if step.kind != ABORTED for i, record in enumerate(step.records)}
    wrong = [f"record {offset} of {key.decode()} was not written there, or was aborted"
             for offset, key, value in found if written.get(offset) != (key, value)]
    wrong += [f"offset {b[0]} follows {a[0]}" for a, b in zip(found, found[1:]) if b[0] <= a[0]]
    last = {key: (offset, value) for offset, key, value in found}
    for key, (offset, value) in {key: (offset, value) for offset, (key, value) in written.items()}.items():
        at, got = last.get(key, (None, None))
        if value is None and got is not None:
            wrong.append(f"{key.decode()} was deleted at offset {offset}, and is back with record {at}")
        elif value is not None and at != offset:
            wrong.append(f"record {offset}, the newest of {key.decode()}, is lost")
    return wrong
