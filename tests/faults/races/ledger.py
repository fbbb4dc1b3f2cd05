# SPDX-License-Identifier: GPL-2.0-only
"""Compares what writers were told with what readers got. Each function returns what is wrong.

A writer's account is a list of (fate, [(partition, value)]), in the order of its writes: the records
of one entry are there together or not at all. A log is {partition: [value]}.
"""
from collections import Counter

ACKED, REFUSED, DOUBT = "acknowledged", "refused", "in doubt"
# The most that a batch and a record add to a value
FRAMING = 80


def acked(accounts):
    return [record for account in accounts for fate, records in account if fate == ACKED for record in records]


def exact(accounts, log):
    """Each acknowledged record is there once and in order, and no other but those in doubt."""
    records = [(partition, value) for partition, values in log.items() for value in values]
    place = {record: at for at, record in enumerate(records)}
    wrong = [f"doubled: {record}" for record, times in Counter(records).items() if times > 1]
    for account in accounts:
        last = {}
        for fate, written in account:
            there = {record: place.pop(record) for record in written if record in place}
            if fate == ACKED:
                wrong += [f"lost: {record}" for record in written if record not in there]
                for record, at in there.items():
                    if at < last.get(record[0], -1):
                        wrong.append(f"reordered: {record}")
                    last[record[0]] = at
            elif there and fate == REFUSED:
                wrong.append(f"aborted, but visible: {list(there)}")
            elif there and len(there) < len(written):
                wrong.append(f"torn: {list(there)} of {written}")
    return wrong + [f"invented: {record}" for record in place]


def gapless(accounts, log):
    """The log has a beginning of each account."""
    there = {(partition, value) for partition, values in log.items() for value in values}
    return [f"gap: {first}" for account in accounts
            for (_, first), (_, second) in zip(account, account[1:])
            if first[0] not in there and second[0] in there]


def trimmed(account, log, kept):
    """The same for the one writer of a partition whose beginning retention has removed, but for @kept bytes"""
    left = set(log[0])
    first = next((at for at, (_, records) in enumerate(account) if records[0][1] in left), None)
    if first is None or acked([account[:first]]) and sum(len(value) + FRAMING for value in left) < kept:
        return [f"lost: all records but {len(left)}"]
    return exact([account[first:]], log)


def newest(writes, log, late):
    """Compaction keeps each key's newest value. @writes: [(fate, key, value)]; @log: [(key, value)]; None deletes.
    With @late a write that is in doubt may arrive after later ones, as it can when brokers forward it.
    """
    may, have = {}, dict(log)
    for fate, key, value in writes:
        may[key] = {value} if fate == ACKED else may.get(key, {None}) | {value}
    for fate, key, value in writes:
        if fate == DOUBT and late:
            may[key].add(value)
    return [f"stale: {key} is {have.get(key)}, not {may.get(key)}" for key in {*may, *have} if have.get(key) not in may.get(key, ())]


def followed(seen, log):
    """A reader that followed the writers has got a beginning of each partition."""
    return [f"diverged: partition {partition}" for partition, values in seen.items() if values != log[partition][:len(values)]]


def delivered(got, log):
    """The members of a group have got every record, and no other."""
    values = {value for values in log.values() for value in values}
    return [f"undelivered: {value}" for value in values - got] + [f"invented: {value}" for value in got - values]


def unnoticed():
    """Plants each kind of fault; those that the functions above miss"""
    account = [(ACKED, [(0, "a"), (0, "b")]), (REFUSED, [(0, "r")]), (DOUBT, [(0, "x"), (0, "y")]), (ACKED, [(0, "c")])]
    planted = [(word, exact([account], {0: list(log)})) for word, log in (
        (None, "abc"), (None, "abxyc"), ("lost", "ac"), ("doubled", "abbc"), ("reordered", "acb"), ("aborted", "abrc"),
        ("torn", "abxc"), ("invented", "abcz"))]
    planted += [(None, trimmed(account, {0: ["c"]}, 1)), ("lost", trimmed(account, {0: ["a", "b"]}, 1)),
                ("lost", trimmed(account, {0: ["c"]}, 1000)),
                (None, gapless([account], {0: ["a"]})), ("gap", gapless([account], {0: ["c"]})),
                ("stale", newest([(ACKED, "k", "a"), (ACKED, "k", None)], [("k", "a")], True)),
                ("stale", newest([(DOUBT, "k", "a"), (ACKED, "k", "b")], [("k", "a")], False)),
                ("diverged", followed({0: ["b"]}, {0: ["a", "b"]})), ("undelivered", delivered({"a"}, {0: ["a", "b"]}))]
    return [f"wanted {word}, got {wrong}" for word, wrong in planted
            if (len(wrong) != 1 or not wrong[0].startswith(word) if word else wrong)]
