# SPDX-License-Identifier: GPL-2.0-only
"""A former leader gives an idempotent producer no fatal error, but a leader reports a real gap.

Nor does it mix the records that have replaced its own into an answer that is under way.
"""
import contextlib
import json
from pathlib import Path

from device_lib import batch
from serve_clients import connect, stored
from serve_lib import PATIENCE, Broker, call, run
from serve_network import has_news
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


def truncated_answer():
    """The log is cut within the part of the answer that waits in the broker's socket."""
    def write(node, letter, count):
        data = batch([letter * 50000])
        for _ in range(count):
            wait_for(lambda: not connect(9091 + node).produce("t", 0, data)[0], PATIENCE)

    def size(node):
        return broker.sh(f"cat /var/lib/kbroker/node{node}/t-0/*.log | wc -c")

    for name in ("tcp_rmem", "tcp_wmem"):
        Path("/proc/sys/net/ipv4", name).write_text("4096 16384 16384")
    with Broker("--nodes", 3, "--temporary", "--port", 9092) as broker:
        broker.sh("kbroker topic create t --replication-factor 2 --config min.insync.replicas=1 "
                  "--config unclean.leader.election.enable=true")
        old = leader()
        other = wait_for(lambda: next((node for node in {1, 2, 3} - {old} if "t" in
                                       inside(broker, node, "replica list").split()), None))
        write(old, b"a", 3)
        broker.sh(f"ip link set node{other} nomaster")
        write(old, b"a", 27)
        client = connect(9091 + old)
        client.send_fetch({"t": {0: 0}})
        wait_for(lambda: has_news(client), PATIENCE)
        broker.sh(f"ip link set node{old} nomaster; ip link set node{other} master nodes")
        write(other, b"Z", 40)
        broker.sh(f"ip link set node{old} master nodes")
        wait_for(lambda: size(old) == size(other), PATIENCE)
        got = b""
        with contextlib.suppress(ConnectionResetError):
            while len(got) < 30 * 50000 and (more := client.socket.recv(1 << 20)):
                got += more
        say(len(got) > 4 * 50000 and b"Z" * 20 not in got and bytes(1000) not in got,
            "a slow reader gets neither the new records nor a cleared page", len(got),
            got.count(b"Z"), got.count(0))
        say(len(got) < 30 * 50000, "its connection ends instead")


run(former_leader, truncated_answer)
