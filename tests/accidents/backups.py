# SPDX-License-Identifier: GPL-2.0-only
"""The steps of a story that back up, prune and restore. Status 0 must mean that all is there."""
import glob
import re
import shutil
import time

from cluster_nodes import ROOT
from rules import Broken

PLACE = f"{ROOT}/backups"
FORMAT = "--format", "%p %o %s\\n"


def records_in(done):
    """{(partition, offset): value}"""
    rows = [line.split() for line in done.said.splitlines()]
    return {(int(row[0]), int(row[1])): row[2] for row in rows if len(row) == 3 and row[0].isdigit()}


class BackupSteps:
    """A part of Story"""

    @staticmethod
    def newest_backup():
        return max((int(path.rpartition("/")[2].split("-")[0]) for path in glob.glob(f"{PLACE}/backups/*.jsonl")), default=0)

    @staticmethod
    def forget_backups():
        shutil.rmtree(PLACE, ignore_errors=True)

    @staticmethod
    def saved(machine, number, topic):
        return records_in(machine.do("log", "dump", PLACE, "--backup", number, "--topic", topic, *FORMAT))

    def step_backup(self, machine):
        with self.load.lock:
            before = {place: list(self.load.acked[place]) for place in self.load.partitions()}
        done = self.command(machine, ["backup", PLACE])
        # What a node acknowledges after it was put back may be given up later.
        if done.status or self.restored:
            return
        number = re.search(r"^backup (\d+)-", done.said, re.M)[1]
        for topic in {place[0] for place in before} & set(self.load.topics):
            there = self.saved(machine, number, topic)
            lost = [(place, offset) for place in set(before) - self.excused if place[0] == topic
                    for offset, value, _ in before[place] if there.get((place[1], offset)) != value]
            if lost and topic in self.load.topics and glob.glob(f"{PLACE}/backups/{number}-*"):
                raise Broken(2, f"backup {number} lacks {lost[:5]}")

    def step_prune(self, machine):
        if not self.newest_backup():
            return
        self.command(machine, ["backup", "prune", PLACE, "--keep", 1, "--origin", "all"])
        done = machine.do("backup", "verify", PLACE)
        if done.status:
            raise Broken(3, f"after a prune: {done.said}")

    def step_retrieve(self, machine, topic):
        """Restore a topic beside the present one."""
        number, copy = self.newest_backup(), f"copy{len(self.steps)}"
        wanted, calm = self.saved(machine, number, topic), self.calm and not self.besides
        if not wanted:
            return
        done = self.command(machine, ["restore", PLACE, topic, "--as", copy, "--backup", number])
        if not done.status and calm and not self.tracers:
            # A follower hears a moment later that the last records are committed.
            time.sleep(1)
            read = machine.do("consume", copy, "--from-beginning", "--exit", *FORMAT)
            if not read.status and records_in(read) != wanted:
                raise Broken(2, f"{copy} has {len(records_in(read))} of {len(wanted)} records")
        machine.do("topic", "delete", copy, "--now")
