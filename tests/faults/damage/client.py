# SPDX-License-Identifier: GPL-2.0-only
"""A Kafka client that returns errors instead of waiting for a damaged broker. Each topic has one
partition."""
import dataclasses
import functools
import hashlib
import struct
import time

import sasl_lib
import txn_client
from device_lib import crc32c
from group_client import OFFSET_COMMIT, OFFSET_FETCH
from listener_client import FETCH, LIST_OFFSETS, PRODUCE, Connection, Reader, array, blob, string
from site_base import PATIENCE
from txn_client import AGAIN, FIND_COORDINATOR, committed_records, to_partition

METADATA, CREATE_ACLS, DELETE_ACLS = 3, 30, 31
CORRUPT, UNKNOWN_TOPIC, NETWORK, LOADING, DENIED, CONCURRENT = 2, 3, 13, 14, 29, 51
EARLIEST = -2
BROKEN = (OSError, EOFError, sasl_lib.Failed)
# All cells log in with the same passwords and salts.
hashlib.pbkdf2_hmac = functools.cache(hashlib.pbkdf2_hmac)


@dataclasses.dataclass
class Log:
    """A partition as a reader of committed records finds it"""
    error: int = 0
    start: int = 0
    stable: int = 0
    end: int = 0
    records: list = dataclasses.field(default_factory=list)
    batches: dict = dataclasses.field(default_factory=dict)

    @property
    def hangs(self):
        return not self.error and self.stable < self.end


@functools.lru_cache(4096)
def is_valid(batch):
    return len(batch) >= 61 and batch[16] == 2 and \
        crc32c(batch[21:]) == int.from_bytes(batch[17:21], "big")


def valid_batches(data):
    """Return the batches before the first that a client would refuse."""
    found, at = [], 0
    while is_valid(batch := data[at:at + 12 + int.from_bytes(data[at + 8:at + 12], "big")]):
        found.append(batch)
        at += len(batch)
    return found


@functools.lru_cache(64)
def decode(data, aborted, offset):
    return committed_records(Reader(data), list(aborted), offset)


def about(topic, fields):
    return array([string(topic) + array([bytes(4) + fields])])


def answer(layout, throttle=True):
    def read(reader):
        reader.bytes(4 * throttle)
        to_partition(reader, False)
        fields = reader.take(layout)
        return (*fields, reader) if len(layout) > 1 else (fields,)
    return read


class Client:
    """While it is @patient, it repeats a request after each error that may pass."""

    def __init__(self, addresses, login=None, patient=False):
        self.addresses, self.login, self.patient = list(addresses), login, patient
        self.conns, self.seconds = {}, PATIENCE

    def close(self):
        while self.conns:
            self.conns.popitem()[1].close()

    def call(self, address, key, version, body, read):
        try:
            if address not in self.conns:
                self.conns[address] = Connection(address, PATIENCE)
                if self.login:
                    sasl_lib.authenticate(self.conns[address], *self.login)
            self.conns[address].send(key, version, body)
            return read(self.conns[address].receive())
        except BROKEN:
            if address in self.conns:
                self.conns.pop(address).close()
            return None

    def ask(self, key, version, body, read, fields=0):
        """Ask each broker in turn. Return the error and @fields more values."""
        begin = time.monotonic()
        while True:
            got = (NETWORK,) + (-1,) * fields
            waits = self.patient
            for address in self.addresses:
                got = self.call(address, key, version, body, read) or got
                if got[0] not in (*AGAIN, NETWORK):
                    self.addresses.sort(key=address.__ne__)
                    return got[:1 + fields]
                waits |= got[0] in (LOADING, CONCURRENT)
            waited = time.monotonic() - begin
            if not waits or waited > self.seconds:
                return got[:1 + fields]
            time.sleep(0.002 + waited / 4)

    def create_coordinators(self):
        for kind in b"\0", b"\1":
            assert self.ask(FIND_COORDINATOR, 1, string("any") + kind,
                            lambda reader: reader.take("ih")[1:]) == (0,)

    def produce(self, topic, data):
        """Return the error and the offset."""
        body = string(None) + struct.pack(">hi", -1, PATIENCE * 500) + about(topic, blob(data))
        return self.ask(PRODUCE, 7, body, answer("hq", False), 1)

    def seek(self, topic, timestamp):
        """Return the error and the offset."""
        body = struct.pack(">ib", -1, 0) + about(topic, struct.pack(">q", timestamp))
        return self.ask(LIST_OFFSETS, 2, body, answer("h8xq"), 1)

    def fetch(self, topic, offset, log, size=1 << 20):
        """Add one response to @log. Return the offset at which to go on."""
        body = struct.pack(">iiiib", -1, 0, 0, size, 1)
        body += about(topic, struct.pack(">qi", offset, size))
        log.error, log.end, log.stable, reader = self.ask(FETCH, 4, body, answer("hqq"), 3)
        if log.error:
            return offset
        aborted = sorted(reader.array(lambda: reader.take("qq")), key=lambda txn: txn[1])
        batches = valid_batches(reader.bytes(reader.take("i")) or b"")
        log.batches |= {int.from_bytes(each[:8], "big"): each for each in batches}
        if topic.startswith("__"):
            records, behind = [], max((sum(struct.unpack_from(">q15xi", each)) + 1
                                       for each in batches), default=offset)
        else:
            records, behind = decode(b"".join(batches), tuple(aborted), offset)
        log.records += records
        if behind <= offset < log.stable:
            log.error = CORRUPT
        return behind

    def read(self, topic):
        log = Log()
        log.error, log.start = self.seek(topic, EARLIEST)
        offset = log.start
        while not log.error and (offset := self.fetch(topic, offset, log)) < log.stable:
            pass
        return log

    def commit(self, group, topic, offset):
        body = string(group) + struct.pack(">i", -1) + string("") + struct.pack(">q", -1)
        body += about(topic, struct.pack(">q", offset) + string(""))
        return self.ask(OFFSET_COMMIT, 3, body, answer("h"))[0]

    def committed(self, group, topic):
        """Return the error and the offset."""
        def read(reader):
            to_partition(reader, False)
            offset, _ = reader.take("q"), reader.string()
            return reader.take("h"), offset
        return self.ask(OFFSET_FETCH, 1, string(group) + about(topic, b""), read, 1)

    def replicas(self):
        """Return {topic: (leader, the number of in-sync replicas)}."""
        def read(reader):
            def partition():
                leader = reader.take("6xi")
                return leader, [len(reader.array(lambda: reader.take("i"))) for _ in range(2)][1]
            reader.array(lambda: (reader.take("i"), reader.string(), reader.take("i")))
            topics = reader.array(lambda: (reader.take("h"), reader.string(),
                                           reader.array(partition)))
            return 0, {name: parts[0] for _, name, parts in topics if parts}
        error, found = self.ask(METADATA, 0, array([]), read, 1)
        return {} if error else found

    def add_and_remove_acl(self):
        """Change the metadata twice. Return the first error."""
        acl = array([b"\2" + string("none") + b"\3" + string("User:none") + string("*") + b"\3\3"])
        return self.ask(CREATE_ACLS, 1, acl, lambda reader: reader.take("iih")[2:])[0] or \
            self.ask(DELETE_ACLS, 1, acl, lambda reader: reader.take("iih")[2:])[0]


class Producer(txn_client.Producer):
    """A transactional producer that uses the connections of a Client"""

    def __init__(self, client, name):
        super().__init__((), name, 1)
        self.client = client

    def ask(self, what, key, version, body, read, seconds=None, sent=None):
        return self.client.ask(key, version, body, read,
                               {txn_client.INIT: 2, PRODUCE: 1}.get(key, 0))
