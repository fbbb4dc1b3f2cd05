#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Daemons that move to other loopback addresses, and daemons with names.

	addresses.py KBROKERD DIRECTORY

It runs in namespaces of its own, with its own /etc/hosts and a name server that never answers.
"""
import os
import re
import shutil
import signal
import socket
import subprocess
import sys

from cluster import KIND_UPGRADE, TOP, Daemon, ask, ask_to_join, message
from tap import plan, results, say, skip_all
from waits import comes_true

UNSHARE = ("unshare", "--mount", "--net") + (("--map-root-user",) if os.geteuid() else ())
started = []


def write(path, text, how="w"):
    with open(path, how, encoding="utf-8") as file:
        file.write(text)


class Node(Daemon):
    def __init__(self, number, host, name=None):
        super().__init__(number)
        self.address = f"{host}:9094"
        self.dir = f"{TOP}/{name or number}"
        started.append(self)

    def stop(self):
        if self.process and self.process.poll() is None:
            self.end(signal.SIGKILL)

    def tell(self, hosts):
        write(f"{self.dir}/addresses.conf", "\ufeff" + "".join(f"{number} = {host}\r\n" for number, host in hosts.items()))

    def move(self, host, listen=None):
        self.stop()
        self.address = f"{host}:9094"
        write(f"{self.dir}/daemon.conf", f"listen={listen or host}:9094\nadvertised={self.address}\n", "a")
        return self.start()


def together(nodes, askers=None):
    """Does each reach a controller that commits, and that has all as voters at their addresses?"""
    want = sorted(["daemon", str(node.id), node.address, "voter"] for node in nodes)
    return all(comes_true(lambda node=node: sorted(line.split()[:4] for line in ask(node).stdout.splitlines()) == want and
                          node.request(message(KIND_UPGRADE)) == 0) for node in askers or nodes)


def logs(node, text):
    return comes_true(lambda: text in node.log())


def move_all(nodes, hosts):
    for node in nodes:
        node.stop()
    for node in nodes:
        node.tell(hosts)
        node.move(hosts[node.id])


def moves(nodes):
    one, two, three = nodes
    three.move("127.0.2.3")
    say(together(nodes), "one moves, and the others need not be told")
    three.move("127.0.0.3")
    # Either may become the controller, and could not confirm the move once the daemon is down.
    say(together(nodes) and all(logs(node, f"to {three.address}") for node in (one, two)),
        "it moves back")
    three.stop()
    two.move("127.0.3.2")
    say(together(nodes, (one, two)), "one moves while another is down")
    three.move("127.0.3.3")
    say(logs(two, "to 127.0.3.3:9094") and logs(three, "to 127.0.3.2:9094"), "which moves, too: they meet through the third")
    one.stop()
    say(together(nodes, (two, three)), "and then do without it")
    move_all(nodes, {1: "127.0.4.1", 2: "127.0.4.2", 3: "[::1]" if os.path.exists("/proc/net/if_inet6") else "127.0.4.3"})
    say(together(nodes), "all move at once")
    move_all(nodes, {1: "127.0.4.2", 2: "127.0.4.3", 3: "127.0.4.1"})
    say(together(nodes), "they take each other's addresses")
    for node in nodes:
        node.stop()
    for node in nodes:
        node.tell({2: "127.0.5.3", 3: "127.0.5.2", 9: "127.0.5.9"})
        node.move(f"127.0.5.{node.id}")
    say(logs(one, "daemon 2 is not at 127.0.5.3: another daemon answers there"), "a list that is mixed up makes none another one")
    one.tell({2: "127.0.5.2", 3: "127.0.5.3:9094"})
    say(together(nodes) and all(logs(node, f"to {other.address}") for node in nodes for other in nodes if other is not node),
        "the right list at one daemon that runs is enough")
    for node in nodes:
        node.end(signal.SIGTERM)
    for node in nodes:
        write(f"{node.dir}/addresses.conf", "2=no address\n")
        node.start()
    say(together(nodes) and logs(one, "addresses.conf:1: invalid value"), "they remember the addresses, and report a malformed list")
    say(not any("removed daemon" in node.log() for node in nodes), "the members have never changed")


def copy(nodes):
    one, two, three = nodes
    twin = Node(3, "127.0.6.3", "twin")
    three.stop()
    shutil.copytree(three.dir, twin.dir, ignore=shutil.ignore_patterns("socket", "out"))
    three.start()
    together(nodes)
    twin.move("127.0.6.3")
    say(all(logs(node, "the one at 127.0.6.3:9094 has a copy") for node in (one, two)) and
        together(nodes), "a copy of a member that runs is refused")
    say(logs(twin, "stays out of the cluster"), "it finds the original, and withdraws")
    three.stop()
    twin.move("127.0.6.3")
    one.tell({3: "127.0.6.3"})
    say(comes_true(lambda: twin.log().count("stays out of the cluster") == 2) and
        logs(one, "daemon 3 is not at 127.0.6.3") and together(nodes, (one, two)),
        "it stays out after a restart, while the original is down")
    one.tell({})
    twin.stop()
    three.start()
    say(together(nodes), "the original returns")


def newcomers(nodes):
    one, two, three = nodes
    say(ask_to_join(one, 4, two.address) == 17, "none joins at a member's new address")
    four = Node(4, "127.0.0.1").write(join=one.address).start()
    say(together(nodes + [four]) and all(logs(four, f"to {node.address}") for node in nodes),
        "one joins at a member's first address, and learns where all are")
    four.stop()
    four = Node(4, "127.0.7.4", "new").write(join=one.address).start()
    say(logs(four, "kbroker cluster address 4=HOST") and four.process.wait() == 1, "without its directory and address it says what to do")
    for node in nodes:
        node.tell({4: "127.0.7.4"})
    say(together(nodes + [four.start()]), "and then joins")
    three.stop()
    shutil.rmtree(f"{three.dir}/raft")
    three.start()
    say(together(nodes + [four]), "one that has lost its log joins through a member that has moved")
    four.move("192.0.2.1")
    say(logs(four, "if this node has a new address, run 'kbroker cluster address HOST'"), "a daemon that has lost its address names the command")


def names():
    hosts = {11: "one.test", 12: "two.test", 13: ".".join(["x" * 48] * 4) + ".test"}

    def renumber(net):
        write(f"{TOP}/hosts", "".join(f"127.0.{net}.{number} {name}\n" for number, name in hosts.items()))

    renumber(8)
    nodes = [Node(number, f"127.0.8.{number}") for number in hosts]
    one, two, three = nodes
    for node in nodes:
        node.write(**{"bootstrap": 1} if node is one else {"join": one.address}).move(hosts[node.id], f"127.0.8.{node.id}")
    say(together(nodes), "daemons with names, one of the greatest length, become a cluster")
    write(f"{TOP}/hosts", f"127.0.8.11 one.test\n127.0.9.12 two.test\n127.0.8.13 {hosts[13]}\n")
    two.move("two.test", "127.0.9.12")
    three.stop()
    say(together(nodes, (one, two)) and logs(one, "two.test has the address 127.0.9.12"), "a name that changes is resolved again")
    with socket.socket(type=socket.SOCK_DGRAM) as server:
        server.bind(("127.0.0.1", 53))
        server.settimeout(60)
        one.tell({13: "slow.test"})
        while b"slow" not in server.recv(512):
            pass
        renumber(10)
        for node in (two, three):
            node.move(hosts[node.id], f"127.0.10.{node.id}")
        say(logs(one, "two.test has the address 127.0.10.12") and "cannot resolve slow" not in one.log(),
            "a name server that does not answer delays neither the daemon nor other names")
    one.move("one.test", "127.0.10.11")
    say(together(nodes), "all names have new addresses")
    three.stop()
    say(together(nodes, (one, two)) and all(logs(node, "has the address 127.0.10.1") for node in (one, two)), "two are left")
    write(f"{TOP}/hosts", "127.0.10.11 one.test\n")
    two.stop()
    say(logs(one, "it keeps the address 127.0.10.12") and two.start() and together(nodes, (one,)), "a name that is gone keeps its address")
    say("its name cannot be resolved" in ask(two).stderr, "one that never had any is reported")


def main():
    subprocess.run(("ip", "link", "set", "lo", "up"), check=True)
    for name, text in ("hosts", ""), ("nsswitch.conf", "hosts: files dns\n"), ("resolv.conf", "nameserver 127.0.0.1\noptions timeout:30\n"):
        write(f"{TOP}/{name}", text)
        if os.path.exists(f"/etc/{name}"):
            subprocess.run(("mount", "--bind", f"{TOP}/{name}", f"/etc/{name}"), check=True)
    nodes = [Node(1, "127.0.0.1").write(bootstrap=1).start()]
    nodes += [Node(number, f"127.0.0.{number}").write(join=nodes[0].address).start() for number in (2, 3)]
    say(together(nodes), "three daemons become a cluster")
    moves(nodes)
    copy(nodes)
    newcomers(nodes)
    for node in nodes:
        node.stop()
    names()
    say(not any(re.search("ERROR: |runtime error|refused system call", node.log()) for node in started), "sanitizers and the filter are silent")


if "KBROKER_UNSHARED" not in os.environ:
    if subprocess.run(UNSHARE + ("true",), check=False).returncode:
        skip_all("this user cannot create namespaces")
    os.execvpe("unshare", (*UNSHARE, sys.executable, *sys.argv), os.environ | {"KBROKER_UNSHARED": "1"})
try:
    main()
finally:
    for daemon in started:
        daemon.stop()
        if daemon.process and not all(results):
            print("".join(f"# {daemon.id}: {line}\n" for line in daemon.log().splitlines()), end="")
sys.exit(plan())
