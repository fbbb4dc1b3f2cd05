# SPDX-License-Identifier: GPL-2.0-only
"""Shared by tests of clusters: readers that run all the time and remember what they have read, to
notice if anything of it changes or disappears; and the producers kcat and kafkajs, which record
what was acknowledged.
"""
import collections
import os
import re
import shutil
import subprocess
import threading
import time

from cluster_nodes import PORT, Producer
from waits import comes_true, wait_for

HERE = os.path.dirname(os.path.abspath(__file__))
PATIENCE = 180  # seconds; node alone takes a minute to begin where a machine is emulated and loaded
KAFKAJS = os.environ.get("KBROKER_KAFKAJS", "")


def have_kafkajs():
    return bool(shutil.which("node")) and os.path.isdir(KAFKAJS)


class Watcher(threading.Thread):
    """Runs a reader that prints "PARTITION OFFSET VALUE", again when it ends. What one
    of them saw at an offset all must see there, and each in order."""

    lock = threading.Lock()
    seen = {}           # {(topic, partition, offset): value}
    wrong = []

    def __init__(self, what, topic):
        super().__init__(daemon=True)
        self.what, self.topic, self.ended, self.process = what, topic, False, None
        self.got = collections.defaultdict(set)  # {partition: offsets}

    def command(self):
        raise NotImplementedError

    def begins(self):
        """A new reader begins where it likes."""
        return {}

    def blame(self, text):
        Watcher.wrong.append(f"{self.what}: {text}")

    def take(self, line, last):
        partition, offset, value = line.rstrip(b"\n").split(b" ", 2)
        partition, offset = int(partition), int(offset)
        if offset <= last.get(partition, -1) and not self.may_go_back():
            self.blame(f"{self.topic}-{partition}: {offset} after {last[partition]}")
        last[partition] = offset
        self.got[partition].add(offset)
        with Watcher.lock:
            known = Watcher.seen.setdefault((self.topic, partition, offset), value)
        if known != value:
            self.blame(f"{self.topic}-{partition}: {value} at {offset}, where {known} was")

    def may_go_back(self):
        return False

    def run(self):
        while not self.ended:
            self.process = subprocess.Popen(self.command(), stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
            last = self.begins()
            for line in self.process.stdout:
                # the last line of one that is killed may be cut short
                if line.endswith(b"\n"):
                    self.take(line, last)
            self.process.wait()
            time.sleep(0.2)

    def covers(self, partition, offsets):
        """Does it come to see all of them?"""
        return comes_true(lambda: offsets <= self.got[partition], PATIENCE)

    def stop(self):
        self.ended = True
        if self.process:
            self.process.kill()
        self.join(60)


class DeviceWatcher(Watcher):
    """A device of one node; after a stop of its broker it goes on where it was."""

    def __init__(self, node, topic, partition):
        super().__init__(f"device of node {node.id}", topic)
        self.node, self.partition = node, partition

    def next(self):
        return max(self.got[self.partition], default=-1) + 1

    def begins(self):
        return {self.partition: self.next() - 1}

    def command(self):
        return ("kbroker", "--netns", self.node.net, "--broker", self.node.name, "consume", self.topic, "--partition",
                str(self.partition), "--offset", str(self.next()), "--format", f"{self.partition} %o %s\\n")


class KcatWatcher(Watcher):
    """librdkafka; each one that had to begin anew reads all again. Before 2.1 it does not tell a leader
    that stood still of the newer epoch that it has read from, and is told that its offset is out of range:
    that is no loss, and what it saw is compared in the end."""

    def __init__(self, nodes, topic):
        super().__init__("kcat", topic)
        self.servers = ",".join(f"{node.address}:{PORT}" for node in nodes)

    def options(self):
        return ("kcat", "-E", "-b", self.servers, "-u", "-f", "%p %o %s\\n", "-X", "topic.metadata.refresh.interval.ms=1000",
                "-X", "reconnect.backoff.max.ms=500")

    def command(self):
        return self.options() + ("-C", "-t", self.topic, "-o", "beginning", "-X", "auto.offset.reset=error")


class GroupWatcher(KcatWatcher):
    """A member of a group: it goes back to what was committed."""

    def __init__(self, nodes, topic):
        super().__init__(nodes, topic)
        self.what = "group"

    def command(self):
        return self.options() + ("-X", "auto.offset.reset=earliest", "-X", "auto.commit.interval.ms=1000",
                                 "-X", "session.timeout.ms=10000", "-G", "watchers", self.topic)

    def may_go_back(self):
        return True


class KafkajsWatcher(Watcher):
    """A group of its own, which may go back to what was committed"""

    def __init__(self, nodes, topic):
        super().__init__("kafkajs", topic)
        self.servers = ",".join(f"{node.address}:{PORT}" for node in nodes)

    def command(self):
        return ("node", f"{HERE}/cluster_consumer.mjs", self.servers, self.topic, KAFKAJS)

    def may_go_back(self):
        return True


class ForeignProducer(threading.Thread):
    """A program that others wrote: it is given records, a line each, and tells of them
    in that order what became of them."""

    pause = 0.02    # after each record that it is given
    ahead = 500     # records that it may have and has not told of
    done = rb""     # what it says of a record, with the offset if it was acknowledged

    def __init__(self, nodes, topic, partition=0):
        super().__init__(daemon=True)
        self.name_, self.partition, self.acked, self.ended = topic, partition, [], False
        self.number = self.told = 0     # of the next record to give, and to hear of
        self.said = []
        self.process = subprocess.Popen(self.command(",".join(f"{node.address}:{PORT}" for node in nodes)),
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        threading.Thread(target=self.hear, daemon=True).start()

    def command(self, servers):
        raise NotImplementedError

    def payload(self, number):
        return Producer.value(self.name_, self.partition, number)

    def took(self, number, offset):
        self.acked.append((number, offset))

    def hear(self):
        for line in self.process.stdout:
            done = re.search(self.done, line)
            if not done:
                self.said.append(line.decode(errors="replace").strip())
                continue
            if done.group(1):
                self.took(self.told, int(done.group(1)))
            self.told += 1
        if not self.ended:
            print(f"# {self.process.args[0]} ended by itself: {self.said[-5:]}", flush=True)

    def give(self, record):
        self.process.stdin.write(record + b"\n")
        self.process.stdin.flush()

    def run(self):
        given = time.monotonic()
        while not self.ended:
            # kcat tells of what became of records when it is given the next one
            if self.number - self.told < self.ahead or time.monotonic() > given + 1:
                given = time.monotonic()
                self.number += 1
                try:
                    self.give(self.payload(self.number - 1))
                except BrokenPipeError:
                    return
            time.sleep(self.pause)

    def writes(self, more=20):
        want = len(self.acked) + more
        return wait_for(lambda: len(self.acked) >= want, PATIENCE)

    def stop(self):
        """It is to tell of all that was given to it."""
        self.ended = True
        self.join(60)
        try:
            self.process.stdin.close()
            good = not self.process.wait(PATIENCE)
        except (OSError, subprocess.TimeoutExpired):
            good = False
        good = good and comes_true(lambda: self.told == self.number)
        if not good:
            print(f"# {self.process.args[0]}: {len(self.acked)} of {self.number} acknowledged: {self.said[-5:]}", flush=True)
        return good


class KcatProducer(ForeignProducer):
    """An idempotent producer, which gives up nothing. One request at a time: librdkafka before
    2.3 takes it for fatal if the first of several got lost with a leader (its issue 4438)."""

    done = rb"Message delivered to partition \d+ \(offset (-?\d+)\)"

    def command(self, servers):
        return ("kcat", "-E", "-P", "-b", servers, "-t", self.name_, "-p", str(self.partition), "-v", "-v",
                "-X", "enable.idempotence=true", "-X", "acks=all", "-X", "linger.ms=5", "-X", "message.timeout.ms=600000",
                "-X", "request.timeout.ms=5000", "-X", "socket.timeout.ms=10000", "-X", "topic.metadata.refresh.interval.ms=1000",
                "-X", "reconnect.backoff.max.ms=500", "-X", "max.in.flight=1")


class KafkajsProducer(ForeignProducer):
    """What it gave up may be there, or not."""

    ahead = 5
    done = rb"^offset (-?\d+)|^gave up"

    def command(self, servers):
        return ("node", f"{HERE}/cluster_producer.mjs", servers, self.name_, str(self.partition), KAFKAJS)
