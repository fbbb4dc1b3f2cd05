# SPDX-License-Identifier: GPL-2.0-only
"""A Kafka client that writes to all partitions with acks=all, and keeps what was acknowledged."""
import collections
import functools
import itertools
import ssl
import struct
import threading

from cluster_nodes import PORT, metadata_from
from device_lib import batch
from listener_client import Connection

PAUSE = 2
KEYS = 3
# Records have this size while a link drops large packets.
LARGE = 3000
ERRORS = (OSError, EOFError, ValueError, struct.error)


def key_of(value):
    return b"%d" % (int(value.rpartition("-")[2]) % KEYS)


@functools.lru_cache(maxsize=8)
def trusting(authority):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(cadata=authority)
    return context


def connect(machine, seconds):
    conn = Connection((machine.address, PORT), timeout=seconds)
    if authority := machine.authority():
        conn.socket = trusting(authority).wrap_socket(conn.socket, server_hostname=machine.address)
    return conn


class Load(threading.Thread):
    def __init__(self, world):
        super().__init__(daemon=True)
        self.world = world
        self.topics = {}    # name: number of partitions
        self.acked = collections.defaultdict(list)      # (topic, partition): [(offset, value, the leader's machine)]
        self.numbers = itertools.count()
        self.lock, self.ended = threading.RLock(), threading.Event()
        self.start()

    def partitions(self):
        return [(name, number) for name, count in list(self.topics.items()) for number in range(count)]

    def total(self):
        return sum(map(len, self.acked.values()))

    def write_at(self, machine, seconds):
        """Write to the partitions that this broker claims to lead, and return those that have taken the record."""
        taken, size = set(), LARGE if "narrow" in self.world.ailments() else 0
        try:
            conn = connect(machine, seconds)
        except ERRORS:
            return taken
        try:
            told = metadata_from(conn, list(self.topics))
            conn.socket.settimeout(seconds + 2)
            for place in (place for place in told if told[place][0] == machine.node_id):
                value = f"record-{next(self.numbers)}"
                data = batch((value.encode().ljust(size),), key=key_of(value))
                error, offset, _ = conn.produce(*place, data, timeout_ms=seconds * 1000)
                if not error:
                    self.acked[place].append((offset, value, machine))
                    taken.add(place)
        except ERRORS:
            pass
        conn.close()
        return taken

    def write_all(self, brokers=None, seconds=1):
        """Return the partitions that have not taken a record. Each call makes new connections."""
        with self.lock:
            brokers = self.world.brokers() if brokers is None else brokers
            taken = [self.write_at(each, seconds) for each in brokers if self.topics]
            return set(self.partitions()).difference(*taken)

    def run(self):
        while not self.ended.wait(PAUSE):
            self.write_all()

    def stop(self):
        self.ended.set()
        self.join()
