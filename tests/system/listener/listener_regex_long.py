#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: long
# timeout: 600
"""A subscription to a regular expression follows the owners, groups and modes of topics."""
import struct

from device_lib import kbroker, run
from group_client import Groups, compact, compact_array, compact_string
from listener_client import HOST, PORT
from tap import say
from waits import comes_true

CONSUMER_HEARTBEAT = 68


class Member(Groups):
    """Of the consumer protocol; it owns whatever it is assigned."""

    epoch, owned = 0, ()

    def beat(self):
        """How many partitions it has"""
        topics = compact_array([uuid + compact_array([struct.pack(">i", index) for index in parts]) + b"\0" for uuid, parts in self.owned])
        self.send(CONSUMER_HEARTBEAT, 1, b"\0" + compact("g") + compact("member") + struct.pack(">i", self.epoch) + compact(None) * 2 +
                  struct.pack(">i", 60000) + compact_array([]) + compact("t.*") + compact(None) + topics + b"\0")
        reader = self.receive()
        if reader.take("Bih")[2]:
            return None
        compact_string(reader)
        compact_string(reader)
        self.epoch, _, assigned = reader.take("iib")
        if assigned > 0:
            self.owned = [(reader.bytes(16), [reader.take("i") for _ in range(reader.take("B") - 1)], reader.take("B"))[:2]
                          for _ in range(reader.take("B") - 1)]
        return sum(len(parts) for _, parts in self.owned)


def main():
    kbroker("topic", "create", "t1", "--partitions", "1", "--mode", "0644")
    kbroker("topic", "create", "t2", "--partitions", "2", "--mode", "0640")
    kbroker("listener", "add", f"{HOST}:{PORT}", "--listener-user", "nobody")
    member = Member()
    say(comes_true(lambda: member.beat() == 1), "a member gets the topics that it may read")
    for name, change, count in ("t2", ("--mode", "0644"), 3), ("t1", ("--mode", "0600"), 2), ("t1", ("--owner", "nobody"), 3):
        kbroker("topic", "alter", name, *change)
        say(comes_true(lambda count=count: member.beat() == count), f"it has {count} partitions after {' '.join(change)} for {name}")


run(main)
