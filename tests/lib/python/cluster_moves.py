# SPDX-License-Identifier: GPL-2.0-only
"""For tests of clusters that move replicas: the operator's commands, where the replicas are, and
topics whose records are compared afterwards.
"""
import collections
import json
import struct
import subprocess
import threading

from cluster_nodes import Node, metadata
from tap import say
from waits import comes_true


def command(node, line):
    return ("kbroker", "--netns", node.net, "--broker", node.name, *line.split(), "--daemon-dir", node.daemon_dir)


def begin(node, line):
    print(f"# {node.id}# kbroker {line}", flush=True)
    return subprocess.Popen(command(node, line), stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)


def ends(what, process, says="", status=0, given=None):
    """Check how a command ends, and return what it has said."""
    try:
        said = process.communicate(given, timeout=120)[0]
    except subprocess.TimeoutExpired:
        process.kill()
        said = process.communicate()[0]
    print("".join(f"#   {line}\n" for line in said.splitlines()), end="")
    say(process.returncode == status and says in said, what)
    return said


def does(what, node, line, says="", status=0, given=None):
    return ends(what, begin(node, line), says, status, given)


def ask(node, line):
    return json.loads(subprocess.check_output(command(node, line + " --json"), timeout=120))


def progress(node):
    return ask(node, "cluster rebalance --status")


def brokers(node):
    return {broker["id"]: broker for broker in ask(node, "cluster status")["brokers"]}


def layout(node, *topic):
    """{(topic, partition): [replicas]} as the node's broker knows"""
    return {(each["topic"], each["partition"]): each["replicas"] for each in json.loads(node.run("replica", "list", *topic, "--json"))}


def shares(node, *topic):
    return collections.Counter(broker for replicas in layout(node, *topic).values() for broker in replicas)


def factors(node, *topic):
    return {len(replicas) for replicas in layout(node, *topic).values()}


def join(nodes, **conf):
    """One more node; the first one creates the cluster."""
    node = Node(len(nodes) + 1)
    node.start_broker()
    node.configure(nodes[0] if nodes else None, **conf)
    node.start_daemon()
    nodes.append(node)
    if not comes_true(lambda: node.id in nodes[0].alive() and "voter" in nodes[0].status().get(("daemon", node.id), ()), 200):
        raise RuntimeError(f"node {node.id} does not join")
    return node


class Filled:
    """A topic with records of a kilobyte"""

    def __init__(self, node, name, partitions, factor, records):
        self.name = name
        self.lines = [[f"{partition} {number} {'x' * 1000}" for number in range(records)] for partition in range(partitions)]
        node.run("topic", "create", name, "--partitions", str(partitions), "--replication-factor", str(factor))
        for partition, lines in enumerate(self.lines):
            with open(f"/dev/{node.name}/{name}/{partition}", "wb", buffering=0) as device:
                for first in range(0, records, 32):
                    device.write("".join(line + "\n" for line in lines[first:first + 32]).encode())

    def intact(self, node):
        """Does a reader get each record once, and in order?"""
        read = node.run("consume", self.name, "--from-beginning", "--exit", "--format", "%s\\n").splitlines()
        return sorted(read, key=lambda line: int(line.split()[0])) == sum(self.lines, [])

    def replicated(self, nodes):
        """Do all replicas come to have the same log?"""
        by_id = {node.id: node for node in nodes}
        return comes_true(lambda: all(by_id[broker].log(*place) == by_id[replicas[0]].log(*place)
                                      for place, replicas in layout(nodes[0], self.name).items() for broker in replicas))


class InSync(threading.Thread):
    """Samples the in-sync sets of a topic as clients see them."""

    def __init__(self, node, topic):
        super().__init__(daemon=True)
        self.node, self.topic, self.sizes, self.ended = node, topic, set(), threading.Event()
        self.start()

    def run(self):
        while not self.ended.wait(0.1):
            try:
                self.sizes |= {len(isr) for _, isr in metadata(self.node, [self.topic]).values()}
            except (OSError, EOFError, struct.error):
                pass

    def smallest(self):
        self.ended.set()
        self.join()
        return min(self.sizes)
