# SPDX-License-Identifier: GPL-2.0-only
"""power_machine.py LAUNCHER LIBRARY [--format] [--without-fua] [--without-sync]
    [--external-journal [--deny-journal]]

The machine of power.py runs this. LIBRARY takes O_DSYNC away from the launcher.
"""
import subprocess
import sys
from pathlib import Path

from disks_lib import Disks
from serve_filter import FDATASYNC, take_away

device, *journal = Disks(1 + ("--external-journal" in sys.argv)).devices
if journal:
    subprocess.run(("mke2fs", "-q", "-b", "4096", "-O", "journal_dev", journal[0], "4096"),
                   check=True)
if "--format" in sys.argv:
    subprocess.run(("mkfs.ext4", "-q", "-b", "4096", *(f"-Jdevice={each}" for each in journal),
                    "-E", "root_owner=65534:65534,lazy_journal_init=1,nodiscard", device),
                   check=True)
# No timer and no guess of the file system may make up for a missing sync.
subprocess.run(("mount", "-o", "commit=3000,noauto_da_alloc,noinit_itable", device, "/mnt"),
               check=True)
with open("/proc/sys/vm/dirty_writeback_centisecs", "w", encoding="ascii") as file:
    file.write("0")
if "--deny-journal" in sys.argv:
    subprocess.run(("mount", "-t", "tmpfs", "hidden", "/sys/fs/ext4"), check=True)
    facts = Path("/sys/fs/ext4", Path(device).resolve().name)
    facts.mkdir()
    (facts / "journal_task").write_text("<none>\n", encoding="ascii")
environment = {"HOME": "/nonexistent"}
if "--without-fua" in sys.argv or "--without-sync" in sys.argv:
    environment["LD_PRELOAD"] = sys.argv[2]
if "--without-sync" in sys.argv:
    take_away(FDATASYNC, 0)
subprocess.run((sys.argv[1], "--data", "/mnt/new/data", "--bind", "0.0.0.0", "--no-sasl",
                "--no-web", "--topic", "t", "--disk-size", "256M",
                "--config", "log.segment.bytes=1048576"),
               user=65534, group=65534, env=environment, check=True)
