# SPDX-License-Identifier: GPL-2.0-only
"""One round: load the module, start brokers in namespaces of their own, let all actors work at once,
check every record, and remove all of it again.
"""
import ctypes
import mmap
import os
import pickle
import random
import shutil
import subprocess
import sys
import time
import traceback

import actors
import churn
import ledger
import workers
from cluster_nodes import PORT, ROOT, Node, cluster
from device_lib import RECORD, open_, parse_record, position
from network import add_bridge, remove_bridge
from waits import comes_true

STUCK = 3   # the exit status of a round that waited in vain
PR_SET_NAME = 15
SMALL = "segment.bytes=16384"
TOPICS = {"log": (actors.PARTITIONS, SMALL), "txn": (actors.PARTITIONS, SMALL),
          "keyed": (1, SMALL, "cleanup.policy=compact", "min.cleanable.dirty.ratio=0", "delete.retention.ms=500", "segment.ms=1000"),
          "short": (1, SMALL, "retention.bytes=40000"), "opens": (8, SMALL, "retention.bytes=40000"), "bell": (1, SMALL),
          "jobs": (actors.PARTITIONS, SMALL), "chores": (1, SMALL)}
# What is left of those 40000 bytes if a follower has to truncate
KEPT = 30000
Node.configs = ("log.cleaner.backoff.ms=200", "log.retention.check.interval.ms=500", "group.initial.rebalance.delay.ms=0",
                "offsets.topic.num.partitions=3", "transaction.state.log.num.partitions=3", "auto.create.topics.enable=false",
                "group.consumer.heartbeat.interval.ms=500", "group.consumer.session.timeout.ms=6000",
                "authorizer.class.name=StandardAuthorizer", "allow.everyone.if.no.acl.found=true")


def fork(function, *args):
    """Call it in a new process, whose status is what it returns."""
    sys.stdout.flush()
    if pid := os.fork():
        return pid
    status = 1
    try:
        status = function(*args) or 0
    except Exception:
        print("".join(f"# {line}\n" for line in traceback.format_exc().splitlines()), end="")
    finally:
        sys.stdout.flush()
        os._exit(status)


class Stuck(Exception):
    pass


class Stage:
    """The brokers and the actors of a round. Its processes share the count of each actor's steps."""

    def __init__(self, nodes, seed, patience, cast):
        self.nodes, self.seed, self.patience, self.cast = nodes, seed, patience, cast
        self.servers = ",".join(f"{node.address}:{PORT}" for node in nodes)
        self.steps = memoryview(mmap.mmap(-1, 8 * len(cast))).cast("q")
        self.over, self.unloaded = mmap.mmap(-1, 1), mmap.mmap(-1, 1)
        # This counts the beginnings and the ends of plain stops.
        self.stops = memoryview(mmap.mmap(-1, 8)).cast("q")
        # This counts those of outages of any kind, so it is odd during one.
        self.outages = memoryview(mmap.mmap(-1, 8)).cast("q")
        self.running, self.index, self.name, self.rng = {}, None, "last", random.Random(seed)

    def going(self):
        """When the time is over, those go on that have achieved nothing yet, and have the machine to themselves."""
        return not (self.over[0] and self.steps[self.index])

    def step(self):
        """This actor has achieved something."""
        self.steps[self.index] += 1

    def behind(self, steps):
        """The other actors that have not got beyond these counts"""
        return [name for at, name in enumerate(self.cast) if at != self.index and self.steps[at] <= steps[at]]

    def node(self):
        return self.rng.choice(self.nodes)

    def path(self, topic, name):
        return f"/dev/{self.node().name}/{topic}/{name}"

    def act(self, index, name):
        # A process with a lower priority appends by another way.
        os.nice((index + self.seed) % 2)
        self.index, self.name, self.rng = index, name, random.Random(f"{self.seed}/{name}")
        ctypes.CDLL(None).prctl(PR_SET_NAME, name.encode())
        function, *args = self.cast[name]
        with open(f"/run/races.{name}", "wb") as file:
            pickle.dump(function(self, *args), file)

    def wait(self, missing, what):
        """Until missing() is empty. An actor that fails meanwhile fails the round."""
        def done():
            for name, pid in list(self.running.items()):
                ended, status = os.waitpid(pid, os.WNOHANG)
                if status:
                    raise RuntimeError(f"{name} failed")
                if ended:
                    del self.running[name]
            return not missing()
        began = time.monotonic()
        while not comes_true(done, self.patience / 8):
            print(f"# waiting, {what}: {missing()!s:.500}", flush=True)
            if time.monotonic() > began + self.patience:
                raise Stuck(what)

    def perform(self, seconds):
        """For that long, or up to twice as long until each has made progress; {name: what it returned}"""
        self.running = {name: fork(self.act, index, name) for index, name in enumerate(self.cast)}
        end = time.monotonic() + seconds
        self.wait(lambda: time.monotonic() < end, "the clock")
        self.wait(lambda: time.monotonic() < end + seconds and self.behind([0] * len(self.cast)), "the clock")
        self.over[0] = 1
        self.wait(lambda: self.behind([0] * len(self.cast)), "no progress")
        self.wait(lambda: list(self.running), "no end")
        found = {}
        for name in self.cast:
            with open(f"/run/races.{name}", "rb") as file:
                found[name] = pickle.load(file)
        return found


def stored(node, topic, partition):
    """[(key, value)] of the committed records"""
    fd, records = open_(f"/dev/{node.name}/{topic}/{partition}", os.O_RDONLY | os.O_NONBLOCK, RECORD), []
    with open(fd, "rb", buffering=0) as device:
        while True:
            try:
                data = device.read(4096)
            except BrokenPipeError:     # overtaken by retention
                records.clear()
                continue
            if not data:
                return records
            record = parse_record(data)
            records.append((record["key"], record["value"]))


def unsettled(nodes):
    """Partitions with an open transaction, or with a replica that is behind"""
    def ends(node, topic, partition):
        with open(f"/dev/{node.name}/{topic}/{partition}", "rb", buffering=0) as device:
            at = position(device.fileno())
        return at["high_watermark"], at["log_end"]
    try:
        return [(topic, partition) for topic in ("log", "txn", "keyed", "short", "jobs") for partition in range(TOPICS[topic][0])
                if len({end for node in nodes for end in ends(node, topic, partition)}) > 1]
    except OSError as error:
        return [error]


def describe(stage, group):
    """For the report, while the member that waits in vain is still there"""
    for node in stage.nodes:
        for line in f"group describe {group}", "partition list __consumer_offsets":
            text = (churn.command(node, line) or b"refused").decode()
            print(f"# broker {node.id}: {line}", *text.splitlines(), sep="\n#   ")


def check(stage, found):
    def of(*role):
        return [found[name] for name, part in stage.cast.items() if part[:len(role)] == role]

    stage.wait(lambda: unsettled(stage.nodes), "not settled")
    accounts = {"log": of(actors.device_writer, "log") + of(actors.client_writer) +
                of(actors.library_writer) + found["pipe"],
                "txn": of(actors.device_transactions) + of(actors.client_transactions)}
    wrong = workers.check(stage, of(workers.device_worker) + of(workers.steward) + of(workers.share_consumer))
    for node in stage.nodes:
        logs = {topic: {partition: [value for _, value in stored(node, topic, partition)] for partition in range(TOPICS[topic][0])}
                for topic in ("log", "txn", "short")}
        keyed = stored(node, "keyed", 0)
        here = ledger.trimmed(found["short"], logs["short"], KEPT) + ledger.newest(found["keyed"], keyed, len(stage.nodes) > 1)
        here += ledger.gapless(found["pipe"], logs["log"])
        for topic in accounts:
            here += ledger.exact(accounts[topic], logs[topic])
            for seen in of(actors.device_reader, topic) + of(actors.client_reader, topic) + \
                    of(actors.lasting_reader, topic):
                here += ledger.followed(seen, logs[topic])
        wrong += [f"broker {node.id}: {line}" for line in here]
    for member, group in (actors.device_member, "devices"), (actors.device_member, "mixed"), (actors.client_member, "classic"):
        got, end = set().union(*of(member, group)), time.monotonic() + stage.patience
        wanted = {value for values in logs["log"].values() for value in values}
        member(stage, group, got, lambda: not wanted <= got and (time.monotonic() < end or describe(stage, group)))
        wrong += [f"group {group}: {line}" for line in ledger.delivered(got, logs["log"])]
    end = time.monotonic() + stage.patience
    if actors.client_reader(stage, "txn", lambda seen: seen != logs["txn"] and time.monotonic() < end) != logs["txn"]:
        wrong.append("a consumer does not read what the devices do")
    print(f"# retention left {len(logs['short'][0])} of {len(found['short'])} writes, compaction {len(keyed)} of {len(found['keyed'])}")
    print(f"# {sum(len(ledger.acked(each)) for each in accounts.values())} acknowledged records; steps:",
          ", ".join(f"{name} {steps}" for name, steps in zip(stage.cast, stage.steps)))
    if wrong:
        raise RuntimeError("\n".join([f"{len(wrong)} faults"] + wrong[:30]))


def unload(stage):
    stage.wait(lambda: subprocess.run(("rmmod", "kbroker"), capture_output=True).stderr, "the module stays")


def play(kind, seed, seconds, patience, module, jitter):
    os.setpgid(0, 0)
    times = [time.monotonic()]
    subprocess.run(("insmod", module, f"jitter={jitter}"), check=True)
    os.makedirs(ROOT)
    add_bridge()
    cast = actors.CAST | workers.CAST | churn.CAST
    if kind == "cluster":
        nodes = cluster()
        cast |= {"leaders": (churn.leaders,), "replicas": (churn.replicas,)}
    else:
        nodes = [Node(1)]
        nodes[0].start_broker()
        cast["neighbour"] = (churn.neighbour, seconds)
    for topic, (partitions, *configs) in TOPICS.items():
        nodes[0].run("topic", "create", topic, "--partitions", str(partitions), "--replication-factor", str(len(nodes)),
                     *(f"--config={config}" for config in configs))
    workers.prepare(nodes[0])
    stage = Stage(nodes, seed, patience, cast)
    try:
        times.append(time.monotonic())
        found = stage.perform(seconds)
        times.append(time.monotonic())
        check(stage, found)
        times.append(time.monotonic())
        asker = fork(churn.last_requests, stage)
        for node in nodes:
            node.end()
        remove_bridge()
        unload(stage)
        stage.unloaded[0] = 1
        if os.waitpid(asker, 0)[1]:
            raise RuntimeError("the last requests failed")
        # The kernel loads the module when somebody asks for its family, if modprobe finds it.
        if os.path.exists("/sys/module/kbroker"):
            print("# a request has loaded the module again")
            unload(stage)
    except Stuck as error:
        print(f"# {error}; the last commands that were refused:", flush=True)
        subprocess.run("tail -n 30 /run/races.refusals | sed 's/^/#   /'", shell=True)
        return STUCK
    shutil.rmtree(ROOT)
    print("# seconds: start %.0f, load %.0f, check %.0f" % tuple(b - a for a, b in zip(times, times[1:])))
    return 0
