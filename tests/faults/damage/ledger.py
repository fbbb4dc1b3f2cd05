# SPDX-License-Identifier: GPL-2.0-only
"""The model: what the broker has acknowledged to its clients. Each record has a value of its own,
so the model needs no file of the broker to say whether a record is right."""
import dataclasses
import time

from device_lib import batch

GROUP = "readers"
PRODUCER_ID = 1 << 40
# A reader must get a record, may get it, or must not.
COMMITTED, OPTIONAL, UNCOMMITTED, DELETED = "committed", "optional", "uncommitted", "deleted"


@dataclasses.dataclass
class Record:
    offset: int
    state: str
    key: bytes = None
    timestamp: int = None


def spans(offsets):
    return f"{len(offsets)} from {min(offsets)} to {max(offsets)}"


class Ledger:
    def __init__(self):
        self.topics = {}    # topic: {value: Record}
        self.commits = []   # the offsets of GROUP in the topic "orders"
        self.batches = {}   # topic: {offset: bytes}, as they were served before the damage
        self.repeat = None  # the value and the batch that the idempotent producer sent last
        self.ages = {}      # age: the time before which such files were last written
        self.count = self.sequence = self.clock = 0

    def new_value(self, topic, size=0):
        self.count += 1
        self.topics.setdefault(topic, {})
        return f"<{topic} {self.count}>".encode().ljust(size, b".")

    def write(self, client, topic, size=0, key=None, age_ms=0, idempotent=False):
        """Return Kafka's error."""
        value = self.new_value(topic, size)
        self.clock = max(self.clock + 1, int(time.time() * 1000))
        key, timestamp = key or b"%d" % self.count, self.clock - age_ms
        producer = (PRODUCER_ID, 0, self.sequence) if idempotent else (-1, -1, -1)
        # A damaged leader may step down with this batch, and the client sends it to the next one.
        if not idempotent and not client.patient and len(client.addresses) > 1:
            producer = PRODUCER_ID + self.count, 0, 0
        data = batch([value], key=key, timestamp=timestamp, producer=producer)
        error, offset = client.produce(topic, data)
        for record in self.topics[topic].values():
            if record.key == key:
                record.state = OPTIONAL
        self.topics[topic][value] = Record(None, OPTIONAL) if error else \
            Record(offset, COMMITTED, key, timestamp)
        if idempotent and not error:
            self.sequence, self.repeat = self.sequence + 1, (value, data)
        return error

    def transact(self, producer, topics, commit):
        """Return Kafka's error. With @commit None, the transaction stays open."""
        records = []
        for topic in topics:
            value = self.new_value(topic)
            if error := producer.add((topic, 0), None):
                return error
            error, offset = producer.produce((topic, 0), b"txn", [value], None)
            records.append(Record(offset, UNCOMMITTED))
            self.topics[topic][value] = records[-1]
            if error:
                return error
        error = 0 if commit is None else producer.end(commit)
        for record in records if commit else ():
            record.state = OPTIONAL if error else COMMITTED
        return error

    def end(self, topic):
        return max(record.offset for record in self.committed(topic).values()) + 1

    def commit(self, client):
        """The group has read all. Return Kafka's error."""
        self.commits.append(self.end("orders"))
        return client.commit(GROUP, "orders", self.commits[-1])

    def delete_before(self, topic, offset):
        for record in self.topics[topic].values():
            if record.offset < offset:
                record.state = DELETED

    def committed(self, topic):
        return {value: record for value, record in self.topics.get(topic, {}).items()
                if record.state == COMMITTED}

    def wrong(self, topic, records):
        """Describe the first of these (offset or None, value) that must not be served."""
        seen = set()
        for offset, value in records:
            record = self.topics.get(topic, {}).get(value)
            if not record:
                return f"{topic} serves a record that nobody wrote"
            if record.state in (UNCOMMITTED, DELETED):
                return f"{topic} serves the {record.state} record {record.offset}"
            if value in seen:
                return f"{topic} serves record {record.offset} twice"
            if None not in (offset, record.offset) and offset != record.offset:
                return f"{topic} serves record {record.offset} at offset {offset}"
            seen.add(value)
        return None

    def missing(self, topic, log):
        """Return {value: offset} of the records that @log lacks, and no transaction holds up."""
        served = {value for _, value in log.records}
        held = range(log.stable, log.end) if log.hangs else ()
        return {value: record.offset for value, record in self.committed(topic).items()
                if value not in served and record.offset not in held}
