# SPDX-License-Identifier: GPL-2.0-only
"""A former leader gives an idempotent producer no fatal error, but a leader reports a real gap."""
import json

from device_lib import batch
from serve_clients import connect, stored
from serve_lib import PATIENCE, Broker, call, run
from tap import equal, say
from waits import comes_true, wait_for

NOT_LEADER, OUT_OF_ORDER = 6, 45


def leader():
    return int(call("node", "leader", "t")[1])


def inside(broker, node, command):
    options = f"--netns kbroker{node} --broker kbroker{node}" if node > 1 else ""
    return broker.sh(f"kbroker {options} {command}")


def wait_until_alone(broker, node):
    wait_for(lambda: json.loads(inside(broker, node, "cluster show --json"))["controller_lost"],
             PATIENCE)


def former_leader():
    with Broker("--nodes", 3, "--topic", "t") as broker:
        old = leader()
        producer = connect(9091 + old).producer_id()[1:]

        def write(node, sequence):
            data = batch([b"%d" % sequence], producer=(*producer, sequence))
            return connect(9091 + node).produce("t", 0, data, timeout_ms=PATIENCE * 1000)[0]

        equal("a leader reports a gap", [write(old, 0), write(old, 2)], [0, OUT_OF_ORDER])
        # Unlike "node cut", this leaves the node its clients.
        broker.sh(f"ip link set node{old} nomaster")
        other = old % 3 + 1
        wait_for(lambda: not write(other, 1) or not write(other % 3 + 1, 1), PATIENCE)
        equal("a leader that was just cut off sends the producer away", write(old, 2), NOT_LEADER)
        wait_until_alone(broker, old)
        equal("and so does one that has missed its controller", write(old, 2), NOT_LEADER)
        equal("although it still believes that it leads",
              json.loads(inside(broker, old, "replica list t --json"))[0]["role"], "leader")
        broker.sh(f"ip link set node{old} master nodes")
        equal("the node returns", call("node", "start", old), (0, "", ""))
        equal("and then takes the batch", write(old, 2), 0)

        # Process 1 restarts no daemon that has ended with status 0.
        for node in (other, other % 3 + 1):
            inside(broker, node, "cluster stop")
        wait_until_alone(broker, old)
        equal("a leader with its followers goes on without a controller", write(old, 3), 0)
        say(comes_true(lambda: write(old, 5) == OUT_OF_ORDER, PATIENCE), "and reports a gap")
        equal("each record is there once", list(stored(9091 + old).values()),
              [b"0", b"1", b"2", b"3"])


run(former_leader)
