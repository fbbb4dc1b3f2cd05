# SPDX-License-Identifier: GPL-2.0-only
"""A Kafka client that writes to all partitions with acks=all, and keeps what was acknowledged."""
import collections
import itertools
import struct
import threading

from cluster_nodes import PORT, metadata
from device_lib import batch
from listener_client import Connection

PAUSE = 2
KEYS = 3
ERRORS = (OSError, EOFError, ValueError, struct.error)


def key_of(value):
    return b"%d" % (int(value.rpartition("-")[2]) % KEYS)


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

    def write_at(self, machine):
        """Write to the partitions that this broker claims to lead, and return those that have taken the record."""
        taken = set()
        try:
            led = [place for place, (leader, _) in metadata(machine, list(self.topics)).items() if leader == machine.node_id]
            conn = Connection((machine.address, PORT), timeout=3)
        except ERRORS:
            return taken
        try:
            for place in led:
                value = f"record-{next(self.numbers)}"
                error, offset, _ = conn.produce(*place, batch((value.encode(),), key=key_of(value)), timeout_ms=1000)
                if not error:
                    self.acked[place].append((offset, value, machine))
                    taken.add(place)
        except ERRORS:
            pass
        conn.close()
        return taken

    def write_all(self):
        """Return the partitions that have not taken a record."""
        with self.lock:
            return set(self.partitions()).difference(*(self.write_at(each) for each in self.world.brokers() if self.topics))

    def run(self):
        while not self.ended.wait(PAUSE):
            self.write_all()

    def stop(self):
        self.ended.set()
        self.join()
