# SPDX-License-Identifier: GPL-2.0-only
"""The cluster, the copies of the two transforms, and the Java clients at both ends."""
import contextlib
import json
import os
import subprocess
import sys
import threading
from pathlib import Path

from listener_client import Connection, string
from serve_lib import PATIENCE, TOP, Launcher
from txn_client import FIND_COORDINATOR
from waits import wait_for

sys.path.append(str(TOP / "tests/faults/clients"))
from cluster import Cluster, tell  # noqa: E402, F401

JARS = Path(os.environ["KB_CACHE"]) / "fault-clients"
PARTITIONS = 6
TOPICS = "numbers", "halfway", "results"
GROUPS = "first", "second"
SUFFIX = "".join(f"-{group}" for group in GROUPS)
# It appends its group's name to each value. A file lets the next run die after a part of its
# output, or wait until the file is removed. Descriptor 3 is the transform's standard error.
COMMAND = """
if [ -e /run/die-$KBROKER_GROUP ]; then
    rm /run/die-$KBROKER_GROUP
    sed "s/$/-$KBROKER_GROUP/" | head -c 1000
    echo the command dies >&3
    kill -KILL $$
fi
[ ! -e /run/wait-$KBROKER_GROUP ] || echo the command waits >&3
while [ -e /run/wait-$KBROKER_GROUP ]; do sleep 0.1; done
exec sed "s/$/-$KBROKER_GROUP/"
"""
STATE = """
kbroker group describe --all-groups
kbroker transaction list
top -b -n 1 | head -n 15
for pid in $(pidof kbroker); do
    echo "process $pid is in the system call $(cat /proc/$pid/syscall)"
done
"""


def inside(node, script):
    """Returns the output of a script that must succeed."""
    status, output, errors = node.exec("sh", "-ec", script)
    if status:
        raise RuntimeError(f"{node.name}: {script}: status {status}\n{output}{errors}")
    return output


def leaders(node, topic):
    """Returns the number of each partition's leader, as this node knows it."""
    partitions = json.loads(node.kcat("-LJt", topic))["topics"][0]["partitions"]
    return [each["leader"] for each in sorted(partitions, key=lambda each: each["partition"])]


def coordinator(node, group):
    """Returns the number of the group's coordinator, or -1."""
    with contextlib.closing(Connection((node.address, 9092), PATIENCE)) as client:
        client.send(FIND_COORDINATOR, 0, string(group))
        error, number = client.receive().take("hi")
    return -1 if error else number


class Copy:
    """A "kbroker transform" in a node. It must end only when the test causes that."""

    def __init__(self, stage, node, logs):
        self.stage, self.group, self.node, self.logs = stage, GROUPS[stage], node, logs
        self.name, self.launcher = f"{self.group} on {node.name}", None

    def start(self):
        self.launcher = Launcher(
            "exec", "--data", self.node.data, "sh", "-c", 'echo "process $$"; exec "$@" 3>&2', "-",
            "kbroker", "transform", *TOPICS[self.stage:self.stage + 2], "--group", self.group,
            "--timeout", "5m", "--", "sh", "-c", COMMAND)

    def count(self, text):
        return self.launcher.said().count(text)

    def order(self, what, answer):
        """Creates a file for the command, and waits until a run has answered it."""
        before = self.count(answer)
        inside(self.node, f"touch /run/{what}-{self.group}")
        wait_for(lambda: self.count(answer) > before, PATIENCE)

    def kill(self, name):
        """Returns the exit status."""
        pid = self.launcher.says(r"^process (\d+)$")[1]
        inside(self.node, f"kill -{name} {pid}")
        return self.reap()

    def reap(self):
        status = self.launcher.end()[0]
        self.keep_log()
        self.launcher = None
        return status

    def keep_log(self):
        with open(self.logs / f"{self.group}-{self.node.name}.log", "a") as log:
            log.write(self.launcher.said())


class Clients:
    """Numbers.java, and its latest reports"""

    def __init__(self, servers, logs):
        self.sent, self.seen, self.wrong, self.death = 0, [0] * PARTITIONS, [], None
        with open(logs / "java.log", "w") as log:
            self.process = subprocess.Popen((
                "java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData",
                "-Xmx512m", "-Dorg.slf4j.simpleLogger.showDateTime=true",
                "-Dorg.slf4j.simpleLogger.dateTimeFormat=HH:mm:ss.SSS", "-cp", f"{JARS}/*",
                Path(__file__).with_name("Numbers.java"), servers, TOPICS[0], TOPICS[-1],
                str(PARTITIONS), SUFFIX
            ), stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True)
        threading.Thread(target=self.listen, daemon=True).start()

    def listen(self):
        for line in self.process.stdout:
            event, *words = line.split()
            if event == "sent":
                self.sent = int(words[0])
            elif event == "seen":
                self.seen = list(map(int, words))
            elif event == "wrong":
                self.wrong.append(" ".join(words))
            else:
                self.death = line
        self.death = self.death or f"status {self.process.wait()}"

    def order(self, how, count):
        print(how, count, file=self.process.stdin, flush=True)

    def have_seen(self, count):
        """Whether the consumer has read all records whose number is below that"""
        return all(seen * PARTITIONS + index >= count for index, seen in enumerate(self.seen))


class Pipeline:
    def __init__(self, logs):
        self.cluster = Cluster([f"{topic}:{PARTITIONS}" for topic in TOPICS], logs)
        self.cluster.wait_until_whole()
        by_address = {f"{node.name}:9092": node for node in self.cluster.nodes}
        self.nodes = {number: by_address[address]
                      for number, address in self.cluster.nodes[0].brokers().items()}
        self.clients = Clients(self.cluster.servers, logs)
        # The second node has a copy of both transforms.
        self.copies = [Copy(stage, node, logs) for stage in range(len(GROUPS))
                       for node in self.cluster.nodes[stage:stage + 2]]

    def number_of(self, node):
        return next(number for number, each in self.nodes.items() if each is node)

    def other_than(self, node):
        return next(each for each in self.cluster.nodes if each is not node)

    def reap_copies(self, nodes):
        for copy in self.copies:
            if copy.node in nodes:
                copy.reap()

    def start_copies(self):
        """As a service manager would, it starts them while the cluster still recovers."""
        for copy in self.copies:
            if not copy.launcher:
                copy.node.ready()
                copy.start()

    def is_shared(self, group):
        """Whether both copies have partitions"""
        status, output, _ = self.cluster.nodes[0].exec("kbroker", "group", "describe", group,
                                                       "--json")
        owners = [] if status else [each["node"] for each in json.loads(output)[0]["offsets"]]
        return set(owners) == {self.number_of(copy.node) for copy in self.copies
                               if copy.group == group}

    def problems(self):
        clients = self.clients
        return [*(f"{copy.name} has ended by itself:\n{copy.launcher.said()}"
                  for copy in self.copies
                  if copy.launcher and copy.launcher.process.poll() is not None),
                *(f"a wrong record in partition {each}" for each in clients.wrong[:10]),
                *([f"the Java clients have ended: {clients.death}"] if clients.death else [])]

    def describe(self):
        return f"the consumer has seen {self.clients.seen}\n" + "".join(
            f"{node.name}:\n" + "".join(node.exec("sh", "-c", STATE)[1:])
            for node in self.cluster.nodes)

    def keep_logs(self):
        for copy in self.copies:
            if copy.launcher:
                copy.keep_log()
        for node in self.cluster.nodes:
            self.cluster.keep_logs(node)
