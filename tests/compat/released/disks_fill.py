# SPDX-License-Identifier: GPL-2.0-only
"""disks_fill.py OUT: fill a kbroker-serve with one node, one with three, and a cluster of three
launchers. Kill each, and pack its directory into OUT, with a text of what is in it. Run by
tests/compat/released/make-disks.

kbroker-serve has the host's clock, so nothing on these disks may expire.
"""
import os
import shlex
import sys

from content import FAR_FUTURE_MS, level, queues
from fill import CONFIGS, Filler, agreed, must, pack
from hold_lib import options
import journal
from serve_hosts import new_token
from serve_lib import WORK, Broker, directory, run, write
from served import DISK, Launchers, Machine, disks, offload
from tap import equal

LASTING = *CONFIGS, f"log.cleaner.delete.retention.ms={FAR_FUTURE_MS}"


class HostFiller(Filler):
    """It reaches the files and the devices through "exec"."""

    def __init__(self, machine):
        super().__init__(machine.ask, "/dev/kbroker", machine.leader, machine.nodes)
        self.guests = machine.guests

    def save(self, path, text):
        for guest in self.guests:
            guest.sh(f"cat >{shlex.quote(path)}", given=text)

    def write(self, topic, text, acks=-1, partition=0):
        self.produce(topic, text.splitlines(), f"--partition={partition}", f"--acks={acks}")

    def transactions(self):
        self.topic("transactions", 2)
        for partition in "01":
            self.produce("transactions", ["committed"], "--partition", partition, "--transaction")

    def queues(self):
        self.topic("jobs", 1)
        self.write("jobs", "accepted\ndead\n")
        self.ask("work", "jobs", "--group", "thumbnails", "--count", "2", "--",
                 "bash", "-c", "grep -q accepted || exit 65")
        must(lambda: '"dead_letters": 1, "failed": 0' in "".join(queues(self.ask)),
             "the dead letter is written")
        self.write("jobs", "waiting\n")

    def fill(self, *everywhere):
        for part in (self.topics, self.again, self.queues, self.groups, self.producers,
                     self.compacted, self.transactions):
            part()
        self.configs(everywhere)
        self.security(everywhere)
        self.extra.append("config log.retention.ms=-1")


def files_with(data, values):
    """Return the names of the journals and segments that have any value. This mounts the disk."""
    files = f"{DISK}/node?/journal.? {DISK}/node?/{journal.TOPIC}-?/*.log"
    with Broker("--data", data, "--no-broker") as idle:
        # With -F, the grep of BusyBox misses text that follows a zero byte.
        paths = idle.sh(f"grep -l -e {' -e '.join(values)} {files}").split()
    return {os.path.basename(path) for path in paths}


def fill(name, machine, *extra):
    """@extra: further lines of its text"""
    filler, is_cluster = HostFiller(machine), len(machine.nodes) > 1
    filler.fill(*(["--all-brokers"] if is_cluster else []))
    # The power cut must not take the records of the topic with flush.policy=async.
    for guest in machine.guests:
        guest.sh("sync")
    values = journal.fill(filler, [node.run for node in machine.nodes])
    wanted = agreed(machine.nodes) + filler.extra + list(extra)
    if is_cluster:
        wanted.append(f"level {level(machine.nodes[0])}")
    for guest in machine.guests:
        guest.crash()
        (guest.data / "kernel.log").unlink()
    pack(sys.argv[1], name, machine.data, wanted, WORK)
    for data in disks(name):
        equal(f"{name}: the last records are only in a journal",
              files_with(data, values) - journal.FILES, set())


def one_node():
    env = {"KBROKER_SERVE_ENV": "1", "KAFKA_NUM_PARTITIONS": "7"}
    fill("serve-1", Machine("serve-1", *options(*LASTING), env=env), "variable num.partitions")


def three_nodes():
    fill("serve-3", Machine("serve-3", "--nodes", 3, *options(*LASTING)))


def three_launchers():
    name = "serve-launchers"
    directory(name)
    directory(f"{name}/store")
    write(f"{name}/token", new_token())
    cluster = Launchers(name, *options(*LASTING))
    # After a long time without power, retention by time waits in case the clock is wrong.
    cluster.ask("topic", "create", "tiered", "--partitions", "1", *options(
        "remote.storage.enable=true", "local.retention.ms=1", "local.retention.bytes=0"))
    offload(cluster, [f"only in the store {number}" for number in range(10)])
    fill(name, cluster)


run(one_node, three_nodes, three_launchers)
