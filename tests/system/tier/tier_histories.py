# SPDX-License-Identifier: GPL-2.0-only
"""For the tests of logs that have two histories: snapshots, and a ledger of each history."""
import contextlib
import glob
import json
import os
import pathlib
import shutil

from backup_lib import PLACE, as_json, call
from device_lib import BATCH, batch, open_
from tap import equal, say
from tier_client import end_of, start_cat
from tier_lib import device, objects, offloaded, offsets
from waits import comes_true, wait_for

HISTORY = "tier-history"


def at_node(node, *argv):
    return (*(("--netns", node.net, "--broker", node.name) if node else ()), *argv)


def runs(lines):
    """Describe lines of a Ledger briefly, as in "a 0-99, b 100-149"."""
    found = []
    for line in lines:
        tag, offset, _ = line.split(b" ")
        if found and found[-1][0] == tag and found[-1][2] + 1 == int(offset):
            found[-1][2] += 1
        else:
            found.append([tag, int(offset), int(offset)])
    return ", ".join(f"{tag.decode()} {first}-{last}" for tag, first, last in found)


class Ledger:
    """The records of one history of a topic. Each has 200 bytes, and names its tag and offset."""

    def __init__(self, name, tag="first", records=()):
        self.name, self.tag, self.records = name, tag, list(records)

    @property
    def end(self):
        return len(self.records)

    def fork(self, tag):
        """Return another history that has the same records so far."""
        return Ledger(self.name, tag, self.records)

    def write(self, count, node=None, per_batch=10):
        path = device(self.name, node=node)
        wait_for(lambda: os.path.exists(path))
        new = [f"{self.tag} {at} ".encode().ljust(200, b".")
               for at in range(self.end, self.end + count)]
        with open(open_(path, os.O_WRONLY, BATCH), "wb", buffering=0) as file:
            for at in range(0, count, per_batch):
                file.write(batch(new[at:at + per_batch]))
        self.records += new
        if (end := offsets(self.name, node=node).log_end) != self.end:
            raise RuntimeError(f"{self.name} ends at {end}, and its ledger at {self.end}")

    def offload(self, count, node=None, per_batch=10):
        self.write(count, node, per_batch)
        offloaded(self.name, self.end, node=node)

    def read(self, node=None):
        """Return the records that cat gets, and its errors."""
        wait_for(lambda: os.path.exists(device(self.name, node=node)))
        output, errors = end_of(start_cat(device(self.name, node=node)))
        return output.splitlines(), errors

    def is_read(self, what, *nodes):
        for node in nodes or (None,):
            got, errors = self.read(node)
            say(got == self.records and not errors, f"{what}, at node {node.id}" if node else what,
                f"got {runs(got)}", errors, f"wanted {runs(self.records)}")

    def is_read_again(self, what, *nodes):
        """The broker remembers a loss for a while."""
        for node in nodes or (None,):
            wait_for(lambda: not self.read(node)[1])
        self.is_read(what, *nodes)

    def fails_at(self, what, first, end, node=None):
        """Readers get the records below @first and then an error, and the loss is reported."""
        got, errors = self.read(node)
        say(got == self.records[:first] and b"Bad message" in errors, what, f"got {runs(got)}",
            errors, f"wanted {runs(self.records[:first])}")
        say(comes_true(lambda: f" of {self.name}/0 are missing" in problems(node), 30) and
            f"Offsets {first} to " in problems(node), "top reports the loss", problems(node))
        equal("tier verify names its offsets", self.verified(node), (1, list(range(first, end))))

    def verified(self, node=None):
        """Return the status of "tier verify", and the offsets that it misses."""
        done = call(*at_node(node, "tier", "verify", "--topic", self.name, "--json"))
        return done.returncode, [at for tier in json.loads(done.stdout) for lost in tier["lost"]
                                 for at in range(lost["first"], lost["end"])]

    @contextlib.contextmanager
    def objects_lost(self):
        """Meanwhile the store lacks the objects with records of this history's own tag."""
        kept = {path: data for path in map(pathlib.Path, objects(self.name))
                if any(record in (data := path.read_bytes()) for record in self.records
                       if record.startswith(f"{self.tag} ".encode()))}
        for path in kept:
            path.unlink()
        try:
            yield
        finally:
            for path, data in kept.items():
                path.write_bytes(data)


def problems(node=None):
    return "\n".join(each["text"]
                     for each in as_json(*at_node(node, "top", "--interval", "100"))["attention"])


def stored(name, place=PLACE):
    return {path: pathlib.Path(path).read_bytes() for path in objects(name, place=place)}


def own_is_refused(what, name, node=None, place=PLACE):
    def state():
        return pathlib.Path(place, "_tier/owner").read_bytes(), stored(name, place)
    before = state()
    done = call(*at_node(node, "tier", "own", "--yes"))
    say(done.returncode == 1 and f"{name} partition 0" in done.stderr and
        "--discard" in done.stderr and state() == before, what,
        f"status {done.returncode}", done.stdout, done.stderr)


def own_succeeds(what, *options, node=None):
    done = call(*at_node(node, "tier", "own", "--yes", *options))
    say(done.returncode == 0 and "now owns" in done.stdout, what, done.stdout, done.stderr)


def copy(source, target):
    """Replace the contents of @target. It keeps its inode, as in a snapshot of its disk."""
    for path in map(pathlib.Path, glob.glob(f"{target}/*", include_hidden=True)):
        (shutil.rmtree if path.is_dir() else os.unlink)(path)
    shutil.copytree(source, target, dirs_exist_ok=True,
                    ignore=lambda top, names: [name for name in names
                                               if pathlib.Path(top, name).is_socket()])


def move(path):
    """The directory gets the same contents on another disk."""
    os.rename(path, f"{path}.old")
    copy(f"{path}.old", path)
    shutil.rmtree(f"{path}.old")
