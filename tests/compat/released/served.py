# SPDX-License-Identifier: GPL-2.0-only
"""Shared by disks.py and disks_fill.py, which run on the host: the nodes of a kbroker-serve."""
import json

from serve_lib import PATIENCE, Broker
from waits import wait_for

DISK = "/var/lib/kbroker"


class Node:
    def __init__(self, broker, number):
        self.broker, self.id, self.daemon_dir = broker, number, f"{DISK}/daemon{number}"

    def run(self, *argv):
        name = f"kbroker{self.id}"
        where = ("--netns", name, "--broker", name) if self.id > 1 else ()
        status, output, errors = self.broker.exec("kbroker", *where, *argv)
        if status:
            raise RuntimeError(f"kbroker {' '.join(argv)}: status {status}\n{output}{errors}")
        return output


class Machine(Broker):
    """A kbroker-serve that is ready, with the disk in the directory @data"""

    def __init__(self, data, *options):
        super().__init__("--data", data, "--no-web", *options)
        count = len(self.announced["bootstrap_servers"].split(","))
        self.nodes = [Node(self, number + 1) for number in range(count)]
        self.ask = self.nodes[0].run

    def leader(self, topic, partition):
        """Return the address at which the host reaches a partition's leader."""
        def number():
            replica = json.loads(self.ask("replica", "list", f"{topic}/{partition}", "--json"))[0]
            return max(replica["leader"] or 0, 0)
        return "127.0.0.1", 9091 + (wait_for(number, PATIENCE) if self.nodes[1:] else 1)
