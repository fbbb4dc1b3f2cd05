# SPDX-License-Identifier: GPL-2.0-only
"""The faults. Each is a function of the pipeline and a random generator.

A fault waits for its effect, and raises an exception if that does not come. When it returns, all
nodes have been started and all links work.
"""
import contextlib
import os
import signal
import time

from pipeline import GROUPS, PARTITIONS, TOPICS, coordinator, inside, leaders, tell
from serve_lib import PATIENCE
from waits import wait_for

# This file is on the disk of the logs.
UNSYNCED = "/var/lib/kbroker/unsynced"


def killed_command(pipeline, random):
    copy = random.choice(pipeline.copies)
    tell(f"the command of {copy.name} is killed")
    copy.order("die", "the command dies")


def killed_copy(pipeline, random):
    copy = random.choice(pipeline.copies)
    tell(f"{copy.name} is killed")
    if (status := copy.kill("KILL")) != 128 + signal.SIGKILL:
        raise RuntimeError(f"{copy.name} has ended with status {status}")
    time.sleep(random.uniform(0, 1))


@contextlib.contextmanager
def away(node, random):
    """The node's copies survive, and later try to finish what they have begun."""
    if random.random() < 0.5:
        tell(f"{node.name} is cut off")
        node.cut(True)
        yield
        time.sleep(random.uniform(0, 2))
        node.cut(False)
    else:
        tell(f"{node.name} is frozen")
        kernel = node.launcher.child("kernel")
        os.kill(kernel, signal.SIGSTOP)
        yield
        time.sleep(random.uniform(0, 2))
        os.kill(kernel, signal.SIGCONT)
    tell(f"{node.name} is back")


def await_other_leaders(pipeline, node, topic):
    witness, gone = pipeline.other_than(node), {pipeline.number_of(node), -1}
    wait_for(lambda: gone.isdisjoint(leaders(witness, topic)), PATIENCE, 0.2)


def partition_leader(pipeline, random):
    topic, index = random.choice(TOPICS), random.randrange(PARTITIONS)
    node = pipeline.nodes[leaders(pipeline.cluster.nodes[0], topic)[index]]
    tell(f"{node.name} leads {topic}/{index}")
    with away(node, random):
        await_other_leaders(pipeline, node, topic)


def group_coordinator(pipeline, random):
    group = random.choice(GROUPS)
    number = coordinator(pipeline.cluster.nodes[0], group)
    node = pipeline.nodes[number]
    tell(f"{node.name} coordinates the group {group}")
    with away(node, random):
        witness = pipeline.other_than(node)
        wait_for(lambda: coordinator(witness, group) not in (number, -1), PATIENCE, 0.2)


def transaction_coordinator(pipeline, random):
    """A copy's own node coordinates its transactions."""
    node = random.choice(pipeline.copies).node
    wait_for(lambda: pipeline.number_of(node) in leaders(node, "__transaction_state"), PATIENCE)
    tell(f"{node.name} coordinates transactions")
    with away(node, random):
        await_other_leaders(pipeline, node, "__transaction_state")


def zombie(pipeline, random):
    """A copy still holds a batch when the other copy has committed the same records."""
    copy = random.choice([copy for copy in pipeline.copies
                          if sum(each.node is copy.node for each in pipeline.copies) == 1])
    tell(f"the command of {copy.name} waits")
    retries = copy.count("trying again")
    copy.order("wait", "the command waits")
    sent = pipeline.clients.sent
    with away(copy.node, random):
        wait_for(lambda: pipeline.clients.have_seen(sent) or pipeline.problems(), PATIENCE)
    inside(copy.node, f"rm /run/wait-{copy.group}")
    wait_for(lambda: copy.count("trying again") > retries, PATIENCE)


def restart(pipeline, random):
    node = random.choice(pipeline.cluster.nodes)
    pipeline.cluster.stop([node])
    pipeline.reap_copies([node])
    pipeline.cluster.start(node)


def cut_power(pipeline, nodes, random):
    """A killed kernel loses its page cache, which a file that was not synced must prove."""
    mark = random.randrange(1 << 60)
    for node in nodes:
        inside(node, f"rm -f {UNSYNCED}; echo {mark} >{UNSYNCED}")
    pipeline.cluster.crash(nodes)
    pipeline.reap_copies(nodes)
    for node in random.sample(nodes, len(nodes)):
        time.sleep(random.uniform(0, 3))
        pipeline.cluster.start(node)
    pipeline.start_copies()
    if all(str(mark) in node.exec("cat", UNSYNCED)[1] for node in nodes):
        raise RuntimeError("the power cut has not lost a write that was not synced")


def power_of_one(pipeline, random):
    cut_power(pipeline, [random.choice(pipeline.cluster.nodes)], random)


def power_of_all(pipeline, random):
    cut_power(pipeline, pipeline.cluster.nodes, random)


FAULTS = {fault.__name__.replace("_", "-"): fault for fault in (
    killed_command, killed_copy, partition_leader, group_coordinator, transaction_coordinator,
    zombie, restart, power_of_one, power_of_all)}
# These take little time, so a round has several of them.
REPEATS = {"killed-command": 2, "killed-copy": 4}
