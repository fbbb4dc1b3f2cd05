# SPDX-License-Identifier: GPL-2.0-only
"""The actors that change things under the others' feet. Most of their requests may be refused, since
they get in each other's way; but each kind must succeed for a step to count.
"""
import contextlib
import json
import os
import select
import shutil
import socket
import struct
import subprocess
import time

import nlclient
from cluster_nodes import PORT
from device_lib import batch, kbroker
from group_client import Groups
from listener_client import array, string
from network import in_namespace
from sasl_lib import try_login

SASL_PORT = 9095
CREATE_TOPICS, DELETE_TOPICS, DESCRIBE_CONFIGS = 19, 20, 32
DUMPS = [number for name, number in nlclient.K.items() if name.startswith("KBROKER_CMD_") and name.endswith("_GET")]


def command(node, line):
    """Its output, or None if it fails"""
    done = subprocess.run(("kbroker", "--netns", node.net, "--broker", node.name, *line.split()), input=b"secret",
                          capture_output=True)
    if done.returncode < 0:
        raise RuntimeError(f"kbroker {line}: signal {-done.returncode}")
    # for the report of a round without progress
    if done.returncode:
        with open("/run/races.refusals", "ab") as file:
            file.write(line.encode() + b": " + done.stderr[:200].replace(b"\n", b" ") + b"\n")
    return None if done.returncode else done.stdout


def commands(stage, *lines):
    """These in turn; {n} is a random number."""
    left = set(lines)
    while stage.going():
        for line in lines:
            if stage.going() and command(stage.node(), line.format(n=stage.rng.randint(20000, 90000))) is not None:
                left.discard(line)
        if not left:
            stage.step()
            left = set(lines)


def listeners(stage):
    """A listener comes, clients log in, and it goes while they are connected. One other connection is closed."""
    while stage.going():
        node, clients = stage.node(), []
        command(node, "user add alice --password-file -")
        command(node, f"listener add --sasl {node.address}:{SASL_PORT}")
        for password in "wrong", "secret":
            with contextlib.suppress(OSError):
                try_login((node.address, SASL_PORT), "alice", password, stage.rng.choice(("SCRAM-SHA-256", "SCRAM-SHA-512")), clients)
        if connections := json.loads(command(node, "connection list --json") or "[]"):
            command(node, f"connection close {stage.rng.choice(connections)['connection']}")
        if stage.rng.randrange(2):
            command(node, "user remove alice")
        for listener in json.loads(command(node, "listener list --json") or "[]"):
            if listener["port"] == SASL_PORT and command(node, f"listener del {listener['listener']}") is not None and clients:
                stage.step()
        for client in clients:
            client.close()


def dumps(stage):
    clients = [in_namespace(node.net, nlclient.Client) for node in stage.nodes]
    while stage.going():
        with contextlib.suppress(nlclient.Refused):
            stage.rng.choice(clients).ask(stage.rng.choice(DUMPS), flags=nlclient.NLM_F_DUMP)
            stage.step()
        time.sleep(0.02)


def last_requests(stage):
    """Begins dumps and leaves them unread, while the brokers, their namespaces and the module go."""
    while not stage.unloaded[0]:
        net = stage.node().net
        with contextlib.suppress(OSError, nlclient.Refused):
            client = in_namespace(net, nlclient.Client) if os.path.exists(f"/run/netns/{net}") else nlclient.Client()
            with contextlib.closing(client):
                for kind in stage.rng.sample(DUMPS, 3):
                    client.send(kind, b"", nlclient.NLM_F_DUMP)
        time.sleep(stage.rng.random() / 100)


def reachable(function):
    """An actor that calls function(stage, client) on one new connection after the other"""
    def actor(stage):
        while stage.going():
            try:
                with contextlib.closing(Groups((stage.node().address, PORT), timeout=20)) as client:
                    # it ends with a reset
                    client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
                    function(stage, client)
            except (OSError, EOFError):
                pass
            time.sleep(0.05)
    return actor


@reachable
def hasty(stage, client):
    """Sends several requests, and goes before all are answered."""
    client.groups()
    requests = (
        lambda: client.send_produce({"churn": {0: batch()}, "opens": {0: batch()}}),
        lambda: client.send_fetch({"churn": {0: 0}, "log": {0: 0}}, minimum=1 << 20, wait_ms=stage.rng.choice((10, 5000)), session=(0, 0)),
        lambda: client.send_join("hasty", session=6000, rebalance=1000, version=3),
        lambda: client.send_commit("idle", {"churn": {0: 1}, "opens": {0: 1}}),
        lambda: client.send(CREATE_TOPICS, 2, array([string("wire") + struct.pack(">ihii", 1, 1, 0, 0)]) + struct.pack(">i?", 5000, False)),
        lambda: client.send(DELETE_TOPICS, 1, array([string("wire")]) + struct.pack(">i", 5000)),
        lambda: client.send(DESCRIBE_CONFIGS, 1, array([b"\2" + string("churn") + struct.pack(">i", -1)]) + b"\1"),
        lambda: client.describe_all(["classic", "devices", "opens"]) if not client.expected else None)
    for request in stage.rng.sample(requests, 3):
        request()
    time.sleep(stage.rng.choice((0, 0.01, 0.1)))
    stage.step()


@reachable
def guest_member(stage, client):
    """Takes partitions from the devices of a group by the consumer protocol, and gives them back unread."""
    client.find("mixed")
    epoch, owned = 0, {}
    for _ in range(stage.rng.randint(2, 8)):
        error, epoch, assigned = client.consumer_heartbeat("mixed", stage.name, epoch, ["log"], owned)
        if error:
            return
        owned = owned if assigned is None else assigned
        client.consumer_describe("mixed")
        time.sleep(0.1)
    if not client.consumer_heartbeat("mixed", stage.name, -1, ["log"], {})[0]:
        stage.step()
    time.sleep(stage.rng.random())


def opens(stage):
    """See opens.c."""
    with open("/run/races.batch", "wb") as file:
        file.write(batch((b"one", b"two")))
    with open("/run/races.refusals", "ab") as refusals, subprocess.Popen(
            ("opens", f"/dev/{stage.node().name}", str(stage.seed), file.name),
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=refusals, bufsize=0) as program:
        while stage.going() and program.poll() is None:
            if select.select([program.stdout], [], [], 0.2)[0] and program.stdout.read(1):
                stage.step()
        program.communicate()
    if program.returncode:
        raise RuntimeError(f"opens: status {program.returncode}: {subprocess.getoutput('grep ^opens: ' + refusals.name)}")


def outages(stage):
    """Restarts a broker, and then stops one or cuts a node off.

    The next outage waits until most of the others have made progress.
    """
    while stage.going():
        steps, pause = list(stage.steps), time.monotonic() + stage.rng.uniform(2, 6)
        while not stage.over[0] and (time.monotonic() < pause or len(stage.behind(steps)) > len(steps) // 3):
            time.sleep(0.2)
        if not stage.going():
            break
        stage.outages[0] += 1
        # The next restart can come while opens are still resuming.
        for _ in range(stage.rng.randint(1, 3)):
            node = stage.node()
            node.stop_broker("--return-within", "1h", *stage.rng.choice(((), ("--now",))))
            node.start_broker()
            time.sleep(stage.rng.choice((0, 0.5, 3)))
        node = stage.node()
        if len(stage.nodes) > 1 and stage.rng.randrange(2):
            node.link("down")
            time.sleep(stage.rng.uniform(1, 4))
            node.link("up")
        else:
            stage.stops[0] += 1
            node.stop_broker(*stage.rng.choice(((), ("--now",))))
            node.start_broker()
            stage.stops[0] += 1
        stage.outages[0] += 1
        stage.step()


def leaders(stage):
    while stage.going():
        node, order = stage.node(), ",".join(str(each.id) for each in stage.rng.sample(stage.nodes, len(stage.nodes)))
        partition = stage.rng.choice(("log/0", "log/1", "txn/0", "txn/1", "keyed/0", "short/0", "jobs/0", "jobs/1", "chores/0",
                                      "__consumer_offsets/0", "__transaction_state/0"))
        if all(command(node, f"cluster {line} {partition} --daemon-dir {node.daemon_dir}") is not None
               for line in (f"reassign --replicas {order}", "elect")):
            stage.step()
        time.sleep(stage.rng.random())
    # A node that is the preferred leader of none of these cannot begin transactions (T14), which others still have to do.
    line = f"cluster reassign --replicas {','.join(str(each.id) for each in stage.nodes)} --all-partitions __transaction_state"
    while command(node := stage.node(), f"{line} --daemon-dir {node.daemon_dir}") is None:
        time.sleep(0.2)


def replicas(stage):
    """Replicas leave and come back, while their devices are in use."""
    while stage.going():
        node, partition = stage.node(), stage.rng.choice(("opens/0", "opens/1"))
        some = ",".join(str(each.id) for each in stage.rng.sample(stage.nodes, stage.rng.randint(1, len(stage.nodes))))
        if command(node, f"cluster reassign --replicas {some} {partition} --daemon-dir {node.daemon_dir}") is not None:
            stage.step()
        time.sleep(stage.rng.random())


def neighbour(stage, seconds):
    """Another broker of the same module, with the selftests' stress of the devices, which checks its own records"""
    directory = "/var/lib/kbroker/neighbour"
    os.makedirs(directory)
    kbroker("broker", "start", "--dir", directory)
    for topic in "s0", "s1":
        kbroker("topic", "create", topic, "--partitions", "3", "--config", "segment.bytes=65536")
    done = subprocess.run(("stress", str(max(seconds // 3, 1)), str(stage.seed), "restart", directory), capture_output=True, text=True)
    if done.returncode:
        raise RuntimeError(done.stdout + done.stderr)
    kbroker("broker", "stop")
    shutil.rmtree(directory)
    stage.step()


CAST = {"topics": (commands, "topic create churn --partitions 2", "topic alter churn --partitions 3", "produce churn",
                   "topic delete churn", "topic undelete churn", "partition delete-records churn 0 --offset latest",
                   "topic delete churn --now"),
        "rules": (commands, "topic alter log --config segment.bytes={n}", "acl add bob read topic:other",
                  "quota set --default-user --producer-byte-rate {n}K", "broker alter --config log.retention.ms={n}000",
                  "acl remove bob read topic:other", "quota remove --default-user", "group describe devices"),
        "queues": (commands, "group describe workers", "group alter workers --config share.partition.max.record.locks=20",
                   "group list", "group alter workers --config share.partition.max.record.locks=2000",
                   "group alter ordered --config share.paused=true", "group alter ordered --config share.paused=false",
                   "group describe ordered"),
        "listeners": (listeners,), "dumps": (dumps,), "hasty": (hasty,), "guest": (guest_member,), "opens": (opens,),
        "outages": (outages,)}
