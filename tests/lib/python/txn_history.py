# SPDX-License-Identifier: GPL-2.0-only
"""What writers did in transactions, and whether what readers of committed records got agrees with that.

A partition is (topic, number). A record is "WRITER NUMBER INDEX": the number of its transaction, and its
place in that. A log is {offset: record}.
"""
from collections import defaultdict

# DOUBT: its writer has asked for the commit, and has no answer (yet)
OPEN, DOUBT, COMMITTED, ABORTED = "open", "doubt", "committed", "aborted"
# What may take committed records out of a topic: nothing, DeleteRecords and retention, and compaction.
# A topic that is deleted and brought back loses none.
KEPT, TRIMMED, COMPACTED, DELETED = "kept", "trimmed", "compacted", "deleted"


class Transaction:
    """A record is noted before it is written, and the fate is DOUBT before the commit is asked for."""

    def __init__(self, writer, number):
        self.writer, self.number, self.fate = writer, number, OPEN
        self.records = []       # [(partition, key)]
        self.offsets = {}       # {index: offset}, where the writer was told

    def add(self, partition, key):
        self.records.append((partition, key))
        return b"%s %d %d" % (self.writer.encode(), self.number, len(self.records) - 1)

    def __str__(self):
        return f"{self.writer} {self.number} ({self.fate})"


class History:
    def __init__(self, kinds):
        self.kinds = kinds      # {topic: kind}
        self.txns = {}          # {(writer, number): Transaction}, those of a writer in their order
        self.early = []         # records that were read before their commit

    def begin(self, writer, number):
        txn = self.txns[(writer, number)] = Transaction(writer, number)
        return txn

    def find(self, record):
        """(transaction, index); (None, 0) if nobody wrote that"""
        try:
            writer, number, index = record.decode().split()
            txn = self.txns[(writer, int(number))]
            return (txn, int(index)) if int(index) < len(txn.records) else (None, 0)
        except (KeyError, ValueError):
            return None, 0

    def was_read(self, reader, record):
        """For a reader, at once"""
        txn, _ = self.find(record)
        if txn and txn.fate == OPEN:
            self.early.append(f"{reader} read {record} before its commit")

    def wrong_in(self, partition, log):
        """Of one reader's log by itself: records that must not be there, or not in this order"""
        last = {}
        for offset, record in sorted(log.items()):
            txn, index = self.find(record)
            if not txn or txn.records[index][0] != partition:
                yield f"nobody wrote {record} at {offset}"
                continue
            if txn.fate not in (COMMITTED, DOUBT):
                yield f"{record} at {offset} belongs to {txn}"
            if txn.offsets.get(index, offset) != offset:
                yield f"{record} is at {offset}, but was acknowledged at {txn.offsets[index]}"
            if (txn.number, index) <= last.get(txn.writer, (-1, 0)):
                yield f"{record} at {offset} is there twice, or out of order"
            last[txn.writer] = (txn.number, index)

    def shown(self, logs):
        """The committed transactions, and those in doubt of which a record is in one of [log]"""
        seen = {self.find(record)[0] for log in logs for record in log.values()}
        return [txn for txn in self.txns.values() if txn.fate == COMMITTED or (txn.fate == DOUBT and txn in seen)]

    def missing_in(self, partition, log, start, shown):
        """Of a reader's log from the log start @start to the end, when all transactions have ended"""
        kind, there = self.kinds[partition[0]], {self.find(record) for record in log.values()}
        wanted = defaultdict(list)
        for txn in shown:
            wanted[txn.writer] += [(txn, index) for index, record in enumerate(txn.records) if record[0] == partition]
        for records in wanted.values():
            first = next((at for at, record in enumerate(records) if record in there), len(records))
            newest = {txn.records[index][1]: (txn, index) for txn, index in records}
            for at, (txn, index) in enumerate(records):
                excused = {KEPT: False,
                           TRIMMED: at < first and txn.offsets.get(index, 0) < start,
                           COMPACTED: newest[txn.records[index][1]] != (txn, index),
                           DELETED: False}[kind]
                if (txn, index) not in there and not excused:
                    yield f"record {index} of {txn} is missing"

    def wrong(self, last, others, starts):
        """Both are {reader: {partition: log}}: @last began at the log starts @starts in the end, @others read meanwhile."""
        found, readers = list(self.early), last | others
        shown = self.shown([log for logs in readers.values() for log in logs.values()])
        for partition, start in starts.items():
            known = {}
            for name, logs in readers.items():
                log = logs[partition]
                texts = list(self.wrong_in(partition, log))
                texts += [f"{record} at {offset}, where another reader has {known[offset]}"
                          for offset, record in log.items() if known.setdefault(offset, record) != record]
                texts += self.missing_in(partition, {offset: record for offset, record in log.items() if offset >= start},
                                         start, shown)
                found += [f"{name}, {partition}: {text}" for text in texts]
            # What one reader got, all get, unless compaction was quicker.
            if self.kinds[partition[0]] != COMPACTED:
                found += [f"{name}, {partition}: it lacks {record} at {offset}" for name, logs in readers.items()
                          for offset, record in known.items() if offset >= start and offset not in logs[partition]]
        return found
