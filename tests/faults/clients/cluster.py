# SPDX-License-Identifier: GPL-2.0-only
"""Three launchers, each on a host of its own, and the faults that happen to them.

A fault is a function of the cluster, a random generator and the longest outage in seconds. When it
returns, all nodes have been started and all links work.
"""
import contextlib
import json
import os
import re
import signal
import subprocess
import time

from serve_hosts import Node, new_token, start_all
from serve_lib import PATIENCE, sh
from tap import diag, say
from waits import wait_for

# The clients run at the bridge's address.
CLIENTS = "192.0.2.254"
NOBODY = "02:00:00:00:de:ad"


def tell(text):
    diag(f"{time.strftime('%X')} {text}")


class Cluster:
    def __init__(self, topics, logs):
        token, self.logs = new_token(), logs
        words = [word for topic in topics for word in ("--topic", topic)]
        self.nodes = [Node(number, token, *words) for number in (1, 2, 3)]
        self.servers = ",".join(f"{node.name}:9092" for node in self.nodes)
        for node in self.nodes:
            # Otherwise the host would deliver a dead launcher's last responses after an outage.
            sh("nsenter", f"--net=/run/netns/{node.link}", "sh", "-c",
               "echo 1 >/proc/sys/net/ipv4/tcp_orphan_retries")
        start_all(self.nodes)

    def keep_logs(self, node):
        """Each start of a node begins a new log."""
        messages = (node.data / "kernel.log").read_text(errors="replace")
        with open(self.logs / f"{node.name}.log", "a") as copy:
            copy.write(f"--- until {time.strftime('%X')}\n{node.launcher.said()}{messages}")
        if complaint := re.search(rf"({os.environ['KB_COMPLAINTS']})(.*\n){{0,25}}", messages):
            say(False, f"the kernel of {node.name} does not complain", complaint[0])

    def start(self, node):
        tell(f"{node.name} starts")
        node.start()

    def stop(self, nodes, gap=lambda: 0):
        for node in nodes:
            tell(f"{node.name} stops")
            node.launcher.process.send_signal(signal.SIGTERM)
            time.sleep(gap())
        for node in nodes:
            status, said = node.launcher.end()
            self.keep_logs(node)
            if status:
                say(False, f"{node.name} stops cleanly", status, said)

    def crash(self, nodes):
        tell(f"{', '.join(node.name for node in nodes)}: killed")
        # No node may see another one fail.
        for node in nodes:
            os.kill(node.launcher.child("kernel"), signal.SIGSTOP)
        for node in nodes:
            node.launcher.crash()
            self.keep_logs(node)

    def is_in_sync(self, node, count=3):
        if node.launcher.process.poll() is not None:
            raise RuntimeError(f"{node.name} has ended by itself")
        with contextlib.suppress(subprocess.CalledProcessError):
            return all(len(partition["isrs"]) == count and len(partition["replicas"]) == 3
                       for topic in json.loads(node.kcat("-LJ"))["topics"]
                       for partition in topic["partitions"])
        return False

    def wait_until_whole(self):
        for node in self.nodes:
            node.ready()
        wait_for(lambda: all(map(self.is_in_sync, self.nodes)), PATIENCE, 0.3)

    @contextlib.contextmanager
    def dropping(self, routes):
        """Loses the packets of each (node, address) on their way, so that neither gets an error."""
        for node, address in routes:
            sh("ip", "-n", node.link, "neighbour", "replace", address, "lladdr", NOBODY,
               "dev", "eth0", "nud", "permanent")
        yield
        for node, address in routes:
            sh("ip", "-n", node.link, "neighbour", "delete", address, "dev", "eth0")

    def shuffled(self, random):
        return random.sample(self.nodes, len(self.nodes))

    def start_in_turn(self, random):
        for index, node in enumerate(self.shuffled(random)):
            time.sleep(random.uniform(1, 4) if index else 0)
            self.start(node)


def rolling_restart(cluster, random, _):
    for node in cluster.shuffled(random):
        cluster.stop([node])
        cluster.start(node)
        cluster.wait_until_whole()


def full_restart(cluster, random, _):
    cluster.stop(cluster.shuffled(random), lambda: random.uniform(0, 2))
    cluster.start_in_turn(random)


def crash_of_one(cluster, random, longest):
    node = random.choice(cluster.nodes)
    cluster.crash([node])
    time.sleep(random.uniform(0, longest))
    cluster.start(node)


def crash_of_all(cluster, random, _):
    cluster.crash(cluster.nodes)
    cluster.start_in_turn(random)


def lost_responses(cluster, random, _):
    """All nodes stop with batches that they have stored, but whose responses no client has got."""
    tell("the clients get no responses")
    with cluster.dropping([(node, CLIENTS) for node in cluster.nodes]):
        time.sleep(1)
        cluster.stop(cluster.nodes)
        time.sleep(1)
    cluster.start_in_turn(random)


def late_retries(cluster, random, _):
    """A former leader stays silent, so the clients retry its batches after many newer ones."""
    late, other, witness = cluster.shuffled(random)
    tell(f"the clients get no responses from {late.name}")
    with cluster.dropping([(late, CLIENTS)]):
        time.sleep(2)
        cluster.crash([late])
        wait_for(lambda: cluster.is_in_sync(witness, 2), PATIENCE, 0.3)
        # The clients ask for the new leaders only when a connection ends.
        cluster.crash([other])
        cluster.start(other)
        other.ready()
        time.sleep(10)
    cluster.start(late)


def cut(cluster, random, longest):
    node = random.choice(cluster.nodes)
    tell(f"{node.name} is cut off from the other nodes and from the clients")
    node.cut(True)
    time.sleep(random.uniform(3, longest))
    node.cut(False)


def split(cluster, random, longest):
    node, *others = cluster.shuffled(random)
    tell(f"{node.name} is cut off from the other nodes, but not from the clients")
    with cluster.dropping([route for other in others
                           for route in ((node, other.address), (other, node.address))]):
        time.sleep(random.uniform(3, longest))


FAULTS = {fault.__name__.replace("_", "-"): fault for fault in (
    rolling_restart, full_restart, crash_of_one, crash_of_all, lost_responses, late_retries, cut,
    split)}
KILLS = "crash-of-one", "crash-of-all", "late-retries"
