#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""The commands of findings that need systemd or other programs work on a machine with the units."""
import os
import re
import shutil
import subprocess

from advice_lib import of_host
from network import Host, add_bridge
from systemd_lib import LOG, UNITS, Machine, need_own_machine, read, write
from tap import aborted, diag, done_testing, say

PLACE = "/srv/backups"


def boot():
    write("/etc/kbroker/kbroker.conf", "log.dirs=/var/lib/kbroker\n")
    write("/etc/kbroker/backup.conf", f"PLACE={PLACE}\n")
    os.makedirs(PLACE)
    shutil.copy("/lib/systemd/system/systemd-journald.socket", UNITS)
    write(f"{UNITS}/systemd-journald.service", "[Unit]\nDefaultDependencies=no\n"
          "[Service]\nType=notify\nExecStart=/lib/systemd/systemd-journald\n")
    machine.boot()
    machine.step("the journal and the broker start", "systemctl start systemd-journald.socket",
                 "systemctl start systemd-journald", "systemctl log-target journal",
                 "systemctl start kbroker", "kbroker topic create t")


def shows(command, pattern):
    machine.run("journalctl --sync")
    done = machine.run(command)
    say(not done.returncode and re.search(pattern, done.stdout), command, done.stdout, read(LOG))


def check(command):
    if unit := re.search(r"^journalctl .*-u (\S+)", command):
        # journalctl succeeds for any name. Only a unit that exists has its start in the journal.
        machine.run(f"systemctl start {unit[1]}; systemctl stop {unit[1]}")
        shows(command, rf"systemd\[1\]: Start\w+ {re.escape(unit[1])}\.service")
    elif command.startswith("journalctl"):
        shows(command, "kernel: kbroker: ")
    elif command.startswith("systemctl"):
        shows(f"{command} && ls {PLACE}/backups", r"\d")
    elif command == "timedatectl":
        # It needs D-Bus, which this machine lacks.
        shows(f"{command} --help", "time settings")
    else:
        shows(command, "/var/lib/kbroker")


need_own_machine()
add_bridge()
machine = Machine(Host(1))
try:
    boot()
    say(len(of_host()) >= 9, "the commands are found", *of_host())
    for form in reversed(of_host()):
        check(form.replace("%s", "head-office"))
except Exception:
    aborted()
    diag(read(LOG))
finally:
    machine.end()
    subprocess.run(("kbroker", "broker", "stop", "--all", "--now"), check=False)
done_testing()
