#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
# clock: simulated
"""The units of a worker, a transform, the backups, a mirror, tiered storage and the web page."""
import re

from systemd_lib import LOG, TOP, UNITS, need_own_machine, read, write
from tap import equal
from units_lib import ETC, HOME, mirror, run, start_broker, tier, until, web

PLACE = f"{HOME}/place"
BACK_UP = "(systemctl reset-failed kbroker-backup; systemctl start kbroker-backup)"


def worker(machine):
    unit = "kbroker-work@packers"
    write(f"{ETC}/workers/packers.conf", "TOPIC=jobs\nOPTIONS=-j 2 --timeout 10m\n"
          f"COMMAND=sh -c 'echo $KBROKER_GROUP $(cat) >{HOME}/begun; "
          f"cat {HOME}/finish >{HOME}/finished'\n")
    machine.step("kbroker-work@.service runs a job", f"mkfifo {HOME}/begun {HOME}/finish",
                 "kbroker topic create jobs", "echo one >/dev/kbroker/jobs/0",
                 f"systemctl start {unit}", f"timeout 60 grep -x 'packers one' {HOME}/begun")
    machine.step("its stop waits for the job", f"systemctl stop --no-block {unit}",
                 until(f'grep "waiting for 1 job" {LOG}'),
                 f"timeout 60 sh -c 'echo yes >{HOME}/finish'", f"systemctl stop {unit}",
                 f"grep yes {HOME}/finished", f"! systemctl is-failed {unit}")
    write(f"{UNITS}/{unit}.service.d/short.conf", "[Service]\nTimeoutStopSec=500ms\n")
    machine.step("a job that outlasts the stop loses no attempt", "systemctl daemon-reload",
                 "echo two >/dev/kbroker/jobs/0", f"systemctl start {unit}",
                 f"timeout 60 grep -x 'packers two' {HOME}/begun", f"systemctl stop {unit}",
                 "timeout 60 kbroker work jobs --group packers --count 1 "
                 "printenv KBROKER_ATTEMPT | grep -x 1")


def transform(machine):
    unit = "kbroker-transform@loud"
    write(f"{ETC}/transforms/loud.conf", "INPUT=quiet\nOUTPUT=loud\nOPTIONS=--linger 0\n"
          "COMMAND=sed -e '/bad one/q3' -e s/o/O/\n")
    machine.step("kbroker-transform@.service runs a transform", "kbroker topic create quiet",
                 "kbroker topic create loud", "echo one >/dev/kbroker/quiet/0",
                 f"systemctl start {unit}", "timeout 60 grep -qx One /dev/kbroker/loud/0",
                 f"systemctl stop {unit}", f"! systemctl is-failed {unit}")
    machine.step("it is not restarted at a bad record", "echo bad one >/dev/kbroker/quiet/0",
                 f"systemctl start {unit}", until(f"systemctl is-failed {unit}"),
                 f"systemctl show -P ExecMainStatus {unit} | grep -x 65",
                 f"systemctl reset-failed {unit}")


def setting(line):
    return f"echo {line} >>{ETC}/backup.conf"


def keeps(numbers):
    return f"ls {PLACE}/backups | cut -d - -f 1 | xargs | grep -x '{numbers}'"


def backup(machine):
    page = read(f"{TOP}/Documentation/operate/backup.rst")
    settings, enable = re.search(r"::\n\n  (echo PLACE.*)\n  (.*)", page).groups()
    machine.step("the page's lines start kbroker-backup.timer",
                 settings.replace("/backup/kbroker", PLACE), enable,
                 "systemctl list-timers | grep kbroker-backup.service",
                 "systemctl stop kbroker-backup.timer")
    machine.step("its service creates no place, but makes backups, and prunes them",
                 f"! {BACK_UP}", f"mkdir {PLACE}", setting("PRUNE=--keep 1"), BACK_UP, BACK_UP,
                 f"kbroker log dump {PLACE} --topic jobs --format '%s\\n' | grep -x one",
                 keeps("2"))
    machine.step("a partial backup fails the service, which prunes, and keeps the last whole one",
                 "kbroker topic create half --config mirror.source=restore:1", f"! {BACK_UP}",
                 f"! {BACK_UP}", keeps("2 4"))
    machine.step("so does a verify that fails", "kbroker topic delete half --now",
                 setting("VERIFY=--backup 99"), f"! {BACK_UP}", keeps("5"))
    machine.step("the next good run succeeds", setting("VERIFY="), BACK_UP, keeps("6"))
    machine.step("a prune that fails fails the service", setting("PRUNE=--backup 99"),
                 f"! {BACK_UP}", keeps("6 7"))
    equal("the log names each step that has failed",
          re.findall(r"^the (\w+) has failed", read(LOG), re.M),
          ["backup", "verify", "prune", "backup", "backup", "verify", "prune"])


need_own_machine()
def upgraded_tier(machine):
    pid = "$(systemctl show -P MainPID kbroker-tier)"
    upgrade = f"PATH={HOME}/bin:$PATH kbroker upgrade"
    # This kernel has no installed modules, and cannot load one twice.
    machine.step("an upgrade leaves a kbroker-tier.service that is up to date",
                 f"mkdir -p {HOME}/bin",
                 f"echo 'cat /sys/module/kbroker/srcversion' >{HOME}/bin/modinfo",
                 f"chmod +x {HOME}/bin/modinfo", f"before={pid}", upgrade, f"[ $before = {pid} ]")
    machine.step("and restarts one whose program was replaced", "cd /usr/sbin", "cp kbroker new",
                 "mv new kbroker", upgrade, f"readlink /proc/{pid}/exe | grep 'kbroker$'")


def upgraded_web(machine):
    pid = "$(systemctl show -P MainPID kbroker-web)"
    machine.step("an upgrade restarts a kbroker-web.service whose program was replaced",
                 f"rm {ETC}/web.conf", "systemctl restart kbroker-web",
                 until(f"readlink /proc/{pid}/exe | grep 'kbroker$'"), f"before={pid}",
                 "cd /usr/sbin", "cp kbroker new", "mv new kbroker",
                 f"PATH={HOME}/bin:$PATH kbroker upgrade", f"[ $before != {pid} ]",
                 "systemctl is-active kbroker-web")


run(start_broker, worker, transform, backup, mirror, tier, upgraded_tier, web, upgraded_web)
