#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""The units of a node: readiness, priority, order and mounts, a new address, and a rescue."""
import os

from systemd_lib import LOG, need_own_machine
from tap import equal
from units_lib import (IN_UNITS, LOGS, LOSE_MAJORITY, NODE, handshake, nothing_refused, rescue, run,
                       start_broker)

STOP = "systemctl stop kbroker kbrokerd"


def start(machine):
    os.chown(LOGS, 65534, 0)
    os.chmod(LOGS, 0o750)
    machine.step("the daemon is ready when its unit has started", "systemctl start kbrokerd",
                 f"grep -q 'is listening' {LOG}", "[ $(systemctl show -P Type kbrokerd) = notify ]")
    machine.step("it has priority, beside system.slice",
                 "pid=$(systemctl show -P MainPID kbrokerd)", "[ $(ps -o nice= $pid) = -10 ]",
                 "grep -x 0::/kbrokerd.service /proc/$pid/cgroup", f"! grep priority {LOG}")
    machine.step("it is ordered after the disks",
                 "systemctl show -P After kbrokerd | grep -w var-lib-kbroker.mount",
                 f"systemctl show -P RequiresMountsFor kbrokerd | grep {NODE}")
    start_broker(machine)
    found = os.stat(LOGS)
    equal("its directory keeps owner and mode", (found.st_uid, found.st_mode & 0o777),
          (65534, 0o750))


def mounts(machine):
    for unit in "kbrokerd", "kbroker-tlsd":
        machine.step(f"{unit} has /etc read-only, and no devices",
                     f"root=/proc/$(systemctl show -P MainPID {unit})/root",
                     "[ -e $root/etc -a ! -w $root/etc -a ! -e $root/dev/kmsg ]")


def addresses(machine):
    machine.step("a node with a new address stays in its units",
                 "kbroker cluster address 127.0.0.2", IN_UNITS)
    machine.step("units that have failed for a lost address start with a name", STOP,
                 f"sed -i s/127.0.0.2/192.0.2.1/ {NODE}/daemon.conf", "! systemctl start kbroker",
                 "kbroker cluster address localhost", IN_UNITS,
                 "kbroker cluster status | grep localhost:9094")


def rescue_stopped(machine):
    machine.step("a stopped one starts in them", LOSE_MAJORITY, STOP,
                 "systemctl enable kbroker kbrokerd", "kbroker cluster rescue --yes", IN_UNITS)


need_own_machine()
run(start, handshake, mounts, addresses, rescue, rescue_stopped, nothing_refused)
