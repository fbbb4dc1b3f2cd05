# SPDX-License-Identifier: GPL-2.0-only
"""Shared by the tests of TLS between the nodes of a cluster."""
import json
import re
import subprocess
from pathlib import Path

from cluster_nodes import Node
from network import in_namespace
from waits import comes_true


def inside(node, function):
    return in_namespace(node.net, function)


def cluster_command(node, *argv):
    """(exit status, all that it prints) of "kbroker cluster" at a node"""
    done = subprocess.run(("kbroker", "--netns", node.net, "--broker", node.name, "cluster", *argv, "--daemon-dir", node.daemon_dir),
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=200, check=False)
    print("".join(f"# {node.id}: {line}\n" for line in done.stdout.splitlines() if "--json" not in argv), end="", flush=True)
    return done.returncode, done.stdout


def refused(node, pattern, *argv):
    status, said = cluster_command(node, *argv)
    return status and re.search(pattern, said)


def set_tls(node, *argv):
    """The command refuses while the daemons have no controller."""
    if not comes_true(lambda: not cluster_command(node, "tls", *argv)[0]):
        raise RuntimeError(f"node {node.id} does not take tls {argv}")


def shown(node):
    """{node.id: what "cluster tls" at this node says of it}"""
    status, said = cluster_command(node, "tls", "--json")
    return {} if status else {row["id"]: row for row in json.loads(said)}


def all_are(nodes, mode):
    return comes_true(lambda: [row["tls"] for row in shown(nodes[0]).values()] == [mode] * len(nodes))


def sockets(node):
    """How many of a node's TCP connections with other nodes are (encrypted, not encrypted); clients must not use TLS"""
    tables = subprocess.run(("ip", "netns", "exec", node.net, "cat", "/proc/net/tcp", "/proc/net/tls_stat"),
                            stdout=subprocess.PIPE, text=True, check=False).stdout
    # the other end is one of 10.99.0.1 to 10.99.0.9, and the state ESTABLISHED
    total = len(re.findall(r"^ *\d+: \S+ 0[1-9]00630A:\S+ 01 ", tables, re.M))
    encrypted = re.search(r"TlsCurrRxSw\s+(\d+)", tables)
    encrypted = int(encrypted[1]) if encrypted else 0
    return encrypted, total - encrypted


def all_encrypted(nodes, dead=0):
    """@dead: sockets that a node may keep after a failure has ended their connection; the kernel counts them as encrypted"""
    return comes_true(lambda: all(encrypted and -dead <= plain <= 0 for encrypted, plain in map(sockets, nodes)))


def connections_made(node):
    table = inside(node, Path("/proc/thread-self/net/snmp").read_text)
    names, values = (line.split() for line in table.splitlines() if line.startswith("Tcp:"))
    return int(values[names.index("ActiveOpens")])


def backs_off(node, reason):
    """A daemon that is refused tries hardest while a command waits for the controller."""
    def once():
        before = connections_made(node)
        told = refused(node, reason, "elect")
        made = connections_made(node) - before
        print(f"# {made} connections")
        return told and made <= 8
    return comes_true(once)


def logs(node, pattern):
    return comes_true(lambda: re.search(pattern, node.daemon_log()))


class TypedNode(Node):
    """Its daemon is the one that the command starts."""

    def daemon_log(self):
        try:
            with open(f"{self.daemon_dir}/log", encoding="utf-8") as file:
                return file.read()
        except OSError:
            return ""

    def kill_daemon(self, how=None):
        cluster_command(self, "stop")

    def be_patient(self):
        """A busy machine may not be heard of for a second."""
        with open(f"{self.daemon_dir}/daemon.conf", "a", encoding="ascii") as file:
            file.write("session.timeout.ms=2000\nelection.timeout.ms=1000\n")
        self.kill_daemon()
        cluster_command(self, "start")
