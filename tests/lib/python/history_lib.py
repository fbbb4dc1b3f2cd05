# SPDX-License-Identifier: GPL-2.0-only
"""Shared by the tests of a place's history."""
import atexit
import glob
import os
import shutil

from backup_lib import PLACE, as_json, call, write
from device_lib import DEV, LINES, kbroker
from tap import say

YEAR = "--keep-history", "365d"


def numbered(first, end, tag="r"):
    return [f"{tag}{number}" for number in range(first, end)]


def add(name, values, partition=0, dev=DEV):
    """One batch for each value"""
    write(f"{dev}/{name}/{partition}", LINES, *(f"{value}\n".encode() for value in values))


def trim(name, offset, partition=0, command=kbroker):
    command("partition", "delete-records", name, str(partition), "--offset", str(offset))


def notices():
    return " ".join(each["text"] for each in as_json("top", "--interval", "100")["attention"])


def forget_places():
    """A later test in this machine may use the same paths for new places."""
    for suffix in "history", "losses":
        for path in glob.glob(f"/var/lib/kbroker-backup/*/*.{suffix}"):
            os.unlink(path)


class Place:
    """A place with the backups of one topic"""

    def __init__(self, name, *options):
        os.makedirs(PLACE, exist_ok=True)
        atexit.register(forget_places)
        self.name, self.path, self.options = name, f"{PLACE}/{name}", options

    def backup(self, *more):
        return "backup", self.path, "--topic", self.name, *self.options, *more

    def save(self, *more):
        return kbroker(*self.backup(*more))

    def prune(self, *more):
        return kbroker("backup", "prune", self.path, "--keep", "1", *self.options, *more)

    def acknowledge(self):
        return kbroker("backup", "acknowledge", self.path, *self.options)

    def forget_damage(self):
        """Remove a verify's marks, so that the next one reports only what it finds itself."""
        for folder in "damaged", "losses":
            shutil.rmtree(f"{self.path}/_history/{folder}", ignore_errors=True)
        self.acknowledge()

    def files(self, pattern="records/*/*/*.log"):
        return sorted(glob.glob(f"{self.path}/_history/{pattern}"))

    def extents(self):
        listed = as_json("backup", "list", self.path, "--history", *self.options)
        return [(each["start"], each["end"]) for each in listed["extents"]]

    def consume(self, *more):
        return "consume", self.name, "--history", self.path, *self.options, *more

    def reads(self, title, wanted, *more, error=None, warning=None):
        """The command prints these values, and no message but the given one."""
        done = call(*self.consume("--exit", *more))
        said = error or warning
        say(done.stdout.split() == wanted and done.returncode == bool(error) and
            (said in done.stderr if said else not done.stderr), title,
            f"status {done.returncode}\n{done.stderr}{done.stdout.split()}"[:2000])
