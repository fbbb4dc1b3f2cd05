#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""A restart of kbroker.service is a pause for the devices, and its stop is a plain stop."""
import subprocess

from network import Host, add_bridge
from systemd_lib import LOG, UNITS, Machine, need_own_machine, read, write
from tap import aborted, diag, done_testing

CONF, DEVICE = "/etc/kbroker/kbroker.conf", "/dev/kbroker/t/0"
ACTIVE, READS = "systemctl is-active kbroker", "systemctl is-active reader"


def goes_on(name, word, *commands):
    machine.step(name, *commands, ACTIVE, f"echo {word} >{DEVICE}")
    machine.soon("the reader gets the next line", f"grep -x {word} {LOG}", READS)


def main():
    write(CONF, "log.dirs=/var/lib/kbroker\n")
    write(f"{UNITS}/reader.service", f"[Service]\nExecStart=cat {DEVICE}\n")
    machine.boot()
    goes_on("the unit starts", "one", "systemctl start kbroker", "kbroker topic create t",
            "systemctl start reader")
    goes_on("systemctl restarts it with a changed file", "two", f"echo num.partitions=2 >>{CONF}",
            "systemctl restart kbroker", "kbroker broker describe | grep num.partitions=2")
    goes_on("the command restarts it", "three", "kbroker broker restart")
    goes_on("it completes a restart that has failed in the unit", "four",
            f"echo num.partitions=0 >>{CONF}", "! systemctl restart kbroker",
            "mountpoint /dev/kbroker", f"sed -i '$d' {CONF}", "kbroker broker restart")
    machine.step("a stop unmounts", "systemctl stop kbroker", "! mountpoint /dev/kbroker")
    machine.soon("the reader gets the end of the file",
                 "systemctl is-active reader | grep -x inactive")


need_own_machine()
add_bridge()
machine = Machine(Host(1))
try:
    main()
except Exception:
    aborted()
    diag(read(LOG))
finally:
    machine.end()
    subprocess.run(("kbroker", "broker", "stop", "--all", "--now"), check=False)
done_testing()
