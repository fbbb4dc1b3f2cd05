# SPDX-License-Identifier: GPL-2.0-only
"""disks_fill.py OUT: fill a kbroker-serve with one node and one with three, kill each, and pack its
directory into OUT, with a text of what is in it. Run by tests/compat/released/make-disks.

kbroker-serve has the host's clock, so nothing on these disks may expire.
"""
import os
import shlex
import sys

from content import FAR_FUTURE_MS, level, queues
from fill import CONFIGS, Filler, agreed, must, pack
from hold_lib import options
import journal
from serve_lib import WORK, Broker, run
from served import DISK, Machine
from tap import equal

LASTING = *CONFIGS, f"log.cleaner.delete.retention.ms={FAR_FUTURE_MS}"


class HostFiller(Filler):
    """It reaches the files and the devices through "exec"."""

    def __init__(self, machine):
        super().__init__(machine.ask, "/dev/kbroker", machine.leader, machine.nodes)
        self.sh = machine.sh

    def save(self, path, text):
        self.sh(f"cat >{shlex.quote(path)}", given=text)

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


def fill(out, count):
    name = f"serve-{count}"
    machine = Machine(name, "--nodes", count, *options(*LASTING))
    filler = HostFiller(machine)
    filler.fill(*(["--all-brokers"] if count > 1 else []))
    # The power cut must not take the records of the topic with flush.policy=async.
    machine.sh("sync")
    values = journal.fill(filler, [node.run for node in machine.nodes])
    wanted = agreed(machine.nodes) + filler.extra
    if count > 1:
        wanted.append(f"level {level(machine.nodes[0])}")
    machine.crash()
    (machine.data / "kernel.log").unlink()
    pack(out, name, machine.data, wanted, WORK)
    equal(f"{name}: the last records are only in a journal",
          files_with(name, values) - journal.FILES, set())


run(lambda: fill(sys.argv[1], 1), lambda: fill(sys.argv[1], 3))
