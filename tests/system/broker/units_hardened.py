#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""Services with PrivateDevices= use the devices as the manual describes."""
import os

from systemd_lib import UNITS, need_own_machine, read, write
from tap import say, skip
from units_lib import HOME, hardened_unit, manual, output, run, start_broker

LOGROTATE = "/lib/systemd/system/logrotate.service"


def bind_mount(machine):
    hardened_unit("stays", f"/bin/sh -c 'read line <{HOME}/go; "
                  "echo still there >/dev/kbroker/logs/0; exec sleep 600'",
                  manual("BindPaths"), kind="exec")
    machine.step("a service with the page's lines goes on after a restart of the broker",
                 f"mkfifo {HOME}/go", "systemctl daemon-reload", "systemctl start stays",
                 "systemctl restart kbroker", f"timeout 60 sh -c 'echo >{HOME}/go'",
                 "timeout 60 grep -m 1 'still there' /dev/kbroker/logs/0")
    # This kernel has no installed modules.
    write(f"{HOME}/modinfo", "#!/bin/sh\ncat /sys/module/kbroker/srcversion\n")
    os.chmod(f"{HOME}/modinfo", 0o755)
    machine.step("an upgrade names it, and not the daemons",
                 f"! PATH={HOME}:$PATH kbroker upgrade --reload 2>{HOME}/said", f"cat {HOME}/said",
                 f"grep 'in service stays.service has the devices' {HOME}/said",
                 f"[ $(grep -c 'has the devices' {HOME}/said) = 1 ]", "systemctl stop stays")


def logrotate(machine):
    if not os.path.exists(LOGROTATE):
        skip("logrotate.service", "logrotate is not installed")
        return
    write(f"{HOME}/app.log", "from logrotate\n")
    write(f"{HOME}/rotate", manual("postrotate").replace("/var/log", HOME))
    write(f"{UNITS}/logrotate.service",
          read(LOGROTATE).replace("/etc/logrotate.conf", f"-f -s {HOME}/state {HOME}/rotate"))
    rotate = "systemctl daemon-reload; systemctl start logrotate; " \
        "kbroker consume logs --exit | grep 'from logrotate'"
    say(not machine.works(rotate) and os.path.exists(f"{HOME}/app.log.1"),
        "logrotate.service as it comes produces nothing")
    write(f"{HOME}/app.log", "from logrotate\n")
    write(f"{UNITS}/logrotate.service.d/override.conf", manual("BindPaths"))
    machine.step("with the page's lines it does", rotate)


need_own_machine()
run(start_broker, output, bind_mount, logrotate)
