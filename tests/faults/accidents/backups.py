# SPDX-License-Identifier: GPL-2.0-only
"""The steps of a story that back up, prune and restore. Status 0 must mean that all is there."""
import contextlib
import glob
import os
import re
import shutil
import time

from cluster_nodes import ROOT
from device_lib import RECORD, open_, record, txn_begin
from rules import Broken

PLACE = f"{ROOT}/backups"
FORMAT = "--format", "%p %o %s\\n"


def records_in(done):
    """{(partition, offset): value}"""
    rows = [line.split() for line in done.said.splitlines()]
    return {(int(row[0]), int(row[1])): row[2] for row in rows if len(row) == 3 and row[0].isdigit()}


class BackupSteps:
    """A part of Story"""

    whole = 0   # the number of the last backup that has ended with 0

    @staticmethod
    def newest_backup():
        return max((int(path.rpartition("/")[2].split("-")[0]) for path in glob.glob(f"{PLACE}/backups/*.jsonl")), default=0)

    @staticmethod
    def forget_backups():
        for folder in PLACE, PLACE + ".held":
            shutil.rmtree(folder, ignore_errors=True)

    @staticmethod
    def saved(machine, number, topic, place=PLACE):
        return records_in(machine.do("log", "dump", place, "--backup", number, "--topic", topic,
                                     *FORMAT))

    def step_hold(self, machine, topic):
        """The first backup at its place meets a transaction that is an hour old, with acknowledged records behind it."""
        if not self.calm or self.besides or not machine.has_broker() or topic not in self.load.topics:
            return
        os.makedirs(PLACE + ".held", exist_ok=True)
        fd = open_(f"/dev/{machine.name}/{topic}/0", os.O_WRONLY, RECORD)
        held = [fd]
        try:
            held.append(txn_begin(fd, 900_000))
            os.write(fd, record(b"held", timestamp=int(time.time() - 3600) * 1000))
            os.fsync(fd)
            earlier = len(self.load.acked[topic, 0])
            self.load.write_all()
            behind = {value for _, value, _ in self.load.acked[topic, 0][earlier:]}
            place = f"{PLACE}.held/{len(self.steps)}"
            if self.command(machine, ["backup", place]).status:
                return
            # The fencing of its node aborts the transaction, and then the backup can be complete.
            there = set(self.saved(machine, 1, topic, place).values())
            if not behind or behind - there:
                raise Broken(2, "the backup takes a hanging transaction for an open one")
        except OSError as error:
            self.note(f"no transaction: {error}")
        finally:
            for each in reversed(held):
                with contextlib.suppress(OSError):
                    os.close(each)

    def step_backup(self, machine):
        with self.load.lock:
            before = {place: list(self.load.acked[place]) for place in self.load.partitions()}
        done = self.command(machine, ["backup", PLACE])
        if done.status:
            return
        number = re.search(r"^backup (\d+)-", done.said, re.M)[1]
        self.whole = max(self.whole, int(number))
        # What a node acknowledges after it was put back may be given up later. The transaction of "hold" may be still open.
        if self.restored or re.search(r"keeps? \d+ offsets? out", done.said):
            return
        for topic in {place[0] for place in before} & set(self.load.topics):
            there = self.saved(machine, number, topic)
            lost = [(place, offset) for place in set(before) - self.excused if place[0] == topic
                    for offset, value, leader in before[place]
                    if there.get((place[1], offset)) != value and (offset, value, leader) in self.load.acked[place]]
            if lost and topic in self.load.topics and glob.glob(f"{PLACE}/backups/{number}-*"):
                raise Broken(2, f"backup {number} lacks {lost[:5]}")

    def step_prune(self, machine):
        if not self.newest_backup():
            return
        self.command(machine, ["backup", "prune", PLACE, "--keep", 1, "--origin", "all"])
        done = machine.do("backup", "verify", PLACE)
        if done.status:
            raise Broken(3, f"after a prune: {done.said}")
        if self.whole and not self.besides and not self.has_whole_backup(machine):
            raise Broken(6, f"a prune has removed backup {self.whole}, the last whole one")

    def has_whole_backup(self, machine):
        """A backup that was killed after its last step is whole, too."""
        return any(not each.get("partial") for each in machine.ask("backup", "list", PLACE) or ())

    def step_overlay(self, machine, topic):
        """Restore a topic that is still here, although it may have lost its start or be another one."""
        number = self.newest_backup()
        wanted, calm = self.saved(machine, number, topic), self.calm and not self.besides
        if not wanted or topic not in self.load.topics or not calm or "beside" in self.local.how:
            return
        done = self.command(machine, ["restore", PLACE, topic, "--backup", number])
        read = machine.do("consume", topic, "--from-beginning", "--exit", *FORMAT)
        if not done.status and not read.status and not wanted.items() <= records_in(read).items():
            raise Broken(2, f"{topic} lacks records of the backup")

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
