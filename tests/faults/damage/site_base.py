# SPDX-License-Identifier: GPL-2.0-only
"""A site is a set-up whose files are damaged. It prepares its disks once, and each cell begins
with a copy of them."""
import collections
import contextlib
import functools
import os
import pickle
import re
import subprocess
import time

import damages
import kinds
from disk import Disk
from network import Host, add_bridge

Cell = collections.namedtuple("Cell", "name kind damage moment")
Prepared = collections.namedtuple("Prepared", "images ledger time files versions")
Done = collections.namedtuple("Done", "status text")
# The rules
WRONG, SILENT, DESTROYED, UNHEALED = "rule 1", "rule 2", "rule 3", "rule 4"
# The seconds for which a cell waits for something that must happen
PATIENCE = int(os.environ.get("KBROKER_DAMAGE_PATIENCE", 60))

get_disk = functools.cache(Disk)
need_bridge = functools.cache(add_bridge)


@functools.cache
def get_host(number):
    need_bridge()
    return Host(number)


def configs(*settings):
    return [word for each in settings for word in ("--config", each)]


class Site:
    """Subclasses have prepare(), which calls keep(), and judge(), which calls damage() and
    fault(). The first disk is the one that is damaged."""

    disks_count = 1
    # The large files whose content no cell needs
    unread = "reserve$"
    # For each moment: the copy that its cells begin with, and one with the files that they find
    moments = {"stopped": ("stopped", "stopped"), "cut": ("cut", "cut"),
               "running": ("stopped", "cut")}

    def __init__(self, name, rows):
        self.name, self.kinds = name, rows
        self.prepared, self.versions = {}, []
        self.disks, self.evidence, self.faults = [], [], []
        self.disk = self.ledger = self.cell = self.path = None
        # The bytes and mode that each damaged file had
        self.damaged = {}

    def begin(self):
        self.disks = [get_disk(number) for number in range(self.disks_count)]
        self.disk = self.disks[0]
        for disk in self.disks:
            disk.unread = self.unread
            disk.load(Disk.empty)
        self.prepare()

    def halt(self):
        """Stop all that runs."""
        self.command("broker", "stop", "--all", "--crash")

    # --- commands and evidence ---

    def note(self, text):
        self.evidence.append(f"[{time.monotonic():.3f}] {text.rstrip()}")

    def fault(self, rule, text):
        if rule == SILENT and (why := kinds.reason(kinds.IMPOSSIBLE, self.cell.name)):
            self.note(f"{text}, but {why}")
        elif f"{rule}: {text}" not in self.faults:
            self.faults.append(f"{rule}: {text}")
            self.note(f"FAULT {rule}: {text}")

    def command(self, *words, before=()):
        argv = (*before, "kbroker", *map(str, words))
        done = subprocess.run(argv, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, timeout=60 + PATIENCE, check=False)
        text = done.stdout.decode(errors="replace")
        self.note(f"$ {' '.join(argv)}: status {done.returncode}\n{text[:8000]}")
        return Done(done.returncode, text)

    def must(self, *words):
        done = self.command(*words)
        if done.status:
            raise RuntimeError(f"kbroker {' '.join(map(str, words))}: {done.text}")
        return done.text

    # --- copies ---

    def remember(self):
        """The files as they are now become earlier selves."""
        self.versions.append(self.disk.files())

    def keep(self, name):
        for disk in self.disks:
            disk.unmount()
            # This mount replays ext4's journal, so that no cell has to.
            disk.mount()
            disk.unmount()
        images = [disk.save() for disk in self.disks]
        for disk in self.disks:
            disk.mount()
        self.prepared[name] = Prepared(images, pickle.dumps(self.ledger), time.time(),
                                       self.disk.files(), list(self.versions))

    # --- cells ---

    def strangers(self):
        """Return the files of unknown kinds, and the kinds without a file."""
        names = {name for each in self.prepared.values() for name in each.files}
        return [f"unknown kind of file: {name}" for name in sorted(names)
                if not any(kind.knows(name) for kind in self.kinds)] + \
               [f"no file of the kind {kind.name}" for kind in self.kinds
                if kind.damages and not kind.pick(names)]

    def candidates(self):
        """Return the control cells, which damage nothing, and all cells that are not merged."""
        cells = [Cell(f"{self.name}/control/none/{each}", kinds.Kind("control", ""), None, each)
                 for each in self.moments]
        for kind in self.kinds:
            for moment in self.moments:
                for damage in kind.damages:
                    name = f"{self.name}/{kind.name}/{damage}/{moment}"
                    if not kinds.reason(kinds.MERGED, name):
                        cells.append(Cell(name, kind, damage, moment))
        return cells

    def exists(self, cell):
        """Is the file there at that moment, and does no other damage of the table do the same?"""
        if not cell.damage or isinstance(cell.kind, kinds.Sweep):
            return True
        prepared = self.prepared[self.moments[cell.moment][1]]
        if not (path := cell.kind.pick(prepared.files)):
            return False
        data = prepared.files.get(path, b"")
        left = damages.result(cell.damage, data,
                              [each[path] for each in prepared.versions if path in each])
        return left != data and (left or cell.damage == "emptied")

    def run(self, cell):
        self.cell, self.path, self.damaged = cell, None, {}
        prepared = self.prepared[self.moments[cell.moment][0]]
        self.ledger, self.versions = pickle.loads(prepared.ledger), list(prepared.versions)
        time.clock_settime(time.CLOCK_REALTIME, prepared.time + 1)
        self.disk.read_ahead(cell.damage != "unreadable")
        for disk, image in zip(self.disks, prepared.images):
            disk.load(image)
        self.judge()

    def damage(self):
        """Inflict the cell's damage. Return the files as they were before."""
        cell = self.cell
        files = self.disk.files() if cell.moment == "running" else \
            self.prepared[self.moments[cell.moment][0]].files
        if isinstance(cell.kind, kinds.Sweep):
            self.sweep(files)
        elif cell.damage:
            self.path = path = cell.kind.pick(files)
            data = files.get(path, b"")
            self.damaged[path] = data, (self.disk.root / path).stat().st_mode
            versions = [each[path] for each in self.versions if path in each]
            self.note(f"DAMAGE {path}: " +
                      damages.inflict(self.disk, path, cell.damage, data, versions))
        return files

    def sweep(self, files):
        """Remove files as "find -name ... -mtime ... -delete" does."""
        before = self.ledger.ages.get(self.cell.damage, float("inf"))
        for name in filter(re.compile(self.cell.kind.pattern).fullmatch, files):
            with contextlib.suppress(FileNotFoundError):
                if (stat := (self.disk.root / name).stat()).st_mtime < before:
                    self.damaged[name] = files[name], stat.st_mode
                    (self.disk.root / name).unlink()
        assert self.damaged, "no file matches"
        os.sync()
        self.note(f"DAMAGE removed {' '.join(self.damaged)}")

    def damaged_of(self, *names):
        """Return the damaged files of these kinds."""
        if self.path:
            return [self.path] if self.cell.kind.name in names else []
        return [path for path in self.damaged
                if any(kind.name in names and kind.knows(path) for kind in self.kinds)]

    def for_operator(self):
        """Return the damaged files without which their owner may refuse to start."""
        if kinds.reason(kinds.RESTORED, self.cell.name):
            return []
        return self.damaged_of(*(kind.name for kind in self.kinds if kind.operator))

    def put_back(self, names=None):
        """The operator has a copy of keys and configuration."""
        for name in names or self.damaged:
            self.note(f"the operator puts {name} back")
            path, (data, mode) = self.disk.root / name, self.damaged[name]
            path.unlink(missing_ok=True)
            path.write_bytes(data)
            path.chmod(mode)
