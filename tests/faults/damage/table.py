# SPDX-License-Identifier: GPL-2.0-only
"""Runs the chosen cells inside the machine, and keeps their results. "run" has the options."""
import argparse
import contextlib
import fnmatch
import os
import pathlib
import re
import subprocess
import time
import traceback
import zlib

import kinds
from backup import Backup, Encrypted, History, LongBackup
from mirror import Follower, Forwarder
from network import libc
from node import Daemon, Node
from standalone import Standalone
from tap import diag, done_testing, results, say
from tier import Tier

SITES = (Standalone("standalone", kinds.STANDALONE), Backup("backup", kinds.BACKUP),
         Encrypted("encrypted", kinds.ENCRYPTED), LongBackup("long-backup", kinds.LONG_BACKUP),
         History("history", kinds.HISTORY), Tier("tier", kinds.TIER),
         Follower("follower", kinds.FOLLOWER), Forwarder("forwarder", kinds.FORWARDER),
         Node("node", kinds.NODE), Daemon("daemon", kinds.DAEMON))
PASSED = "ok"
M_TRIM_THRESHOLD, M_MMAP_THRESHOLD = -1, -3


def matches(name, patterns):
    return any(fnmatch.fnmatchcase(f"{name}/", f"{each.rstrip('/')}/*") for each in patterns)


class Table:
    def __init__(self, options):
        self.options, self.left = options, 0
        self.kmsg = os.open("/dev/kmsg", os.O_RDONLY | os.O_NONBLOCK)
        # A line has a cell, a build, seconds and a verdict. The last line of a cell counts.
        self.file = options.out / f"results.{options.part}"
        lines = (options.out / "results").read_text(encoding="utf-8").splitlines()
        rows = (line.split("\t") for line in lines)
        self.last = {row[0]: (row[1], row[3]) for row in rows if len(row) == 4}

    def record(self, name, seconds, verdict):
        with self.file.open("a", encoding="utf-8") as file:
            print(name, self.options.build, f"{seconds:.2f}", verdict, sep="\t", file=file)

    def is_chosen(self, name):
        options, last = self.options, self.last.get(name)
        if options.sample and not matches(name, kinds.SAMPLE):
            return False
        if (options.failed or options.new) and \
                not (options.failed and last[1] != PASSED if last else options.new):
            return False
        return matches(name, options.patterns or ["*"])

    def kernel_log(self):
        lines = []
        with contextlib.suppress(BlockingIOError):
            while True:
                head, text = os.read(self.kmsg, 8192).decode(errors="replace").split(";", 1)
                lines.append(f"[{int(head.split(',')[2]) / 1e6:.3f}] {text}")
        return "".join(lines)

    def attempt(self, site, name, step):
        """Run a step of a site, and return its verdict. A failure leaves its evidence."""
        site.evidence, site.faults = [], []
        os.lseek(self.kmsg, 0, os.SEEK_END)
        try:
            step()
        except Exception as error:
            site.note(traceback.format_exc())
            site.faults.append(f"aborted: {error!r:.200}")
        log = self.kernel_log()
        if complaint := re.search(os.environ["KB_COMPLAINTS"], log):
            site.faults.append(f"the kernel complains: {complaint[0]}")
        path = self.options.out / f"{name.replace('/', '.')}.txt"
        path.unlink(missing_ok=True)
        if site.faults:
            parts = [*site.faults, "", *site.evidence, "", "The kernel's log:", log]
            with contextlib.suppress(OSError):
                parts += ["The files at the end:", site.disk.listing() if site.disk else "", ""]
            path.write_text("\n".join(parts), encoding="utf-8")
        site.halt()
        return " | ".join(site.faults) or PASSED

    def run_cell(self, site, cell):
        build, verdict = self.last.get(cell.name, (None, "has not run"))
        if self.options.list:
            diag(f"{cell.name}\t{verdict}")
            return
        if build != self.options.build or self.options.again or self.options.failed:
            if self.options.alarm.exists():
                self.left += 1
                return
            # If the machine dies, the next run goes on behind this cell.
            self.record(cell.name, 0, "the run ended during this cell")
            begin = time.monotonic()
            verdict = self.attempt(site, cell.name, lambda: site.run(cell))
            self.record(cell.name, time.monotonic() - begin, verdict)
        say(verdict == PASSED, cell.name, verdict)

    def run_site(self, site):
        cells = [cell for cell in site.candidates() if self.is_chosen(cell.name)]
        cells = [cell for cell in cells
                 if zlib.crc32(cell.name.encode()) % self.options.parts == self.options.part]
        if not cells or self.options.alarm.exists():
            self.left += len(cells)
            return
        verdict = self.attempt(site, site.name, site.begin)
        if not say(verdict == PASSED, f"{site.name}: the directories are prepared", verdict):
            return
        strangers = site.strangers()
        say(not strangers, f"{site.name}: the table has each kind of file", "\n".join(strangers))
        diag(f"{site.name} has {len(list(filter(site.exists, site.candidates())))} cells")
        for cell in filter(site.exists, cells):
            self.run_cell(site, cell)
        site.prepared, site.versions = {}, []


def main():
    parser = argparse.ArgumentParser()
    for name in "sample", "failed", "new", "again", "list":
        parser.add_argument(f"--{name}", action="store_true")
    for name in "module", "out", "alarm":
        parser.add_argument(f"--{name}", type=pathlib.Path, required=True)
    for name in "part", "parts":
        parser.add_argument(f"--{name}", type=int, required=True)
    parser.add_argument("--build", required=True)
    parser.add_argument("patterns", nargs="*")
    options = parser.parse_intermixed_args()
    names = [cell.name for site in SITES for cell in site.candidates()]
    for pattern in options.patterns:
        if not any(matches(name, [pattern]) for name in names):
            parser.exit(2, f"no cell matches {pattern}; it may be merged with another (kinds.py)\n")
    # Page faults are expensive in this machine, so freed memory stays mapped.
    for parameter in M_TRIM_THRESHOLD, M_MMAP_THRESHOLD:
        libc.mallopt(parameter, 32 << 20)
    subprocess.run(("insmod", options.module), check=True)
    table = Table(options)
    for site in SITES:
        table.run_site(site)
    say(not table.left, "the time was enough for all chosen cells")
    if not all(results):
        diag(f"the evidence is in {options.out}")
    done_testing()


main()
