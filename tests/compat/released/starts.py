# SPDX-License-Identifier: GPL-2.0-only
"""The ways in which the three nodes of a fixture start. None of them runs a command."""
import json
import signal
import time

from content import level
from tap import equal, say
from versions import PEERS, built, lowest_level
from waits import comes_true, wait_for

ELECTED, RAISING = "this daemon is now the controller", "raising the cluster's level"
RAISED = f"the cluster is now at level {lowest_level()}"
OLD = "these nodes have an older version of kbroker or of its module"


def start(*nodes):
    for node in nodes:
        node.start_broker()
        node.start_daemon()


def log_since_start(node):
    """A fixture has the log of the released daemon, too."""
    return node.daemon_log().rpartition(f"daemon {node.id} is listening")[2]


def is_registered(node):
    return "state\twaiting" not in node.run("cluster", "show")


def together(_, nodes):
    start(*nodes)


def add_third(name, nodes):
    one, two, three = nodes
    # After a power cut the old sessions must expire first, and one fixture's take 60 s.
    say(comes_true(lambda: is_registered(one) and is_registered(two) and one.alive() == {1, 2},
                   120), f"{name}: two nodes work without the third")
    equal(f"{name}: at the lowest level that runs", level(one), lowest_level())
    start(three)


def one_late(name, nodes):
    start(*nodes[:2])
    add_third(name, nodes)


def killed_in_raise(name, nodes):
    """The controller dies after it has proposed the raise, which the other node has not stored.

    It waits five seconds for the third node, and the second one's last report lasts as long. With
    a long election timeout, the controller stays in office while the second node is paused.
    """
    for node in nodes:
        with open(f"{node.daemon_dir}/daemon.conf", "a", encoding="ascii") as conf:
            conf.write("election.timeout.ms=4000\n")
    start(*nodes[:2])
    controller, = wait_for(lambda: [node for node in nodes[:2] if ELECTED in log_since_start(node)])
    other = nodes[2 - controller.id]
    time.sleep(2.5)
    other.process.send_signal(signal.SIGSTOP)
    wait_for(lambda: RAISING in log_since_start(controller), pause=0.02)
    controller.kill_daemon()
    say(RAISED not in log_since_start(controller) and not any(map(is_registered, nodes[:2])),
        f"{name}: the controller dies during the raise, before any broker is registered")
    other.process.send_signal(signal.SIGCONT)
    controller.start_daemon()
    add_third(name, nodes)


def beside_old(name, nodes):
    """A daemon of 0.7.0 reports level 1 while its broker is stopped, like an older one."""
    *new, old = nodes
    current, old.program = old.program, f"{built(PEERS[-1])}/tools/kbrokerd"
    for node in new:
        node.start_broker()
    # It would never be elected before the others.
    with open(f"{old.daemon_dir}/daemon.conf", "a", encoding="ascii") as conf:
        conf.write("election.timeout.ms=4000\n")
    for node in old, *new:
        node.start_daemon()
    say(comes_true(lambda: ELECTED in log_since_start(old)), f"{name}: the old node takes over")
    for node in new:
        say(comes_true(lambda: f"{OLD}: 3\n" in log_since_start(node)) and
            "stop all nodes" in log_since_start(node), f"{name}: node {node.id} logs what to do")
        status = "cluster", "status", "--daemon-dir", node.daemon_dir
        say(f"{OLD}: 3\n" in (said := node.run(*status)) and "stop all nodes" in said,
            f"{name}: its status says the same", said)
        equal(f"{name}: the level stays, and its broker is not registered",
              (json.loads(node.run(*status, "--json"))["level"], is_registered(node)), (9, False))
    old.kill_daemon(signal.SIGTERM)
    old.program = current
    start(old)
