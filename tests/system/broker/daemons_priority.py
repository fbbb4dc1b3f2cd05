#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""kbrokerd comes before the machine's other work, and also runs where that is not permitted."""
import os
import pathlib
import shutil
import subprocess
import tempfile

from device_lib import run
from tap import equal, say, skip_all
from waits import comes_true

CONF = "cluster.id=AAECAwQFBgcICQoLDA0ODw\nnode.id=1\nlisten=127.0.0.1:9094\nbootstrap=1\nwitness=1\n"


def started(*prefix):
    """Of a daemon that has become controller: (nice values, I/O classes, memory is locked, OOM score), and its log"""
    with tempfile.TemporaryDirectory(dir="/var/lib/kbroker") as folder:
        conf, secret, log = (pathlib.Path(folder, name) for name in ("daemon.conf", "secret", "log"))
        conf.write_text(CONF)
        secret.write_text("5a" * 32)
        secret.chmod(0o600)
        with log.open("w") as out, subprocess.Popen((*prefix, "kbrokerd", "--dir", folder), stderr=out) as daemon:
            try:
                say(comes_true(lambda: "now the controller" in log.read_text()), "the daemon works", log.read_text())
                proc = pathlib.Path("/proc", str(daemon.pid))
                threads = os.listdir(proc / "task")
                classes = subprocess.check_output(("ionice", "-p", *threads), text=True).splitlines()
                return ({os.getpriority(os.PRIO_PROCESS, int(thread)) for thread in threads}, set(classes),
                        (proc / "status").read_text().split("VmLck:")[1].split()[0] != "0",
                        int((proc / "oom_score_adj").read_text())), log.read_text()
            finally:
                daemon.terminate()


def main():
    has, log = started()
    equal("all its threads have priority, and its memory stays", has, ({-10}, {"realtime: prio 7"}, True, -900))
    say("priority" not in log, "it does not complain", log)
    has, _ = started("nice", "-n", "5", "ionice", "-c", "idle", "choom", "-n", "-1000", "--")
    equal("it keeps what the administrator has chosen", has, ({5}, {"idle"}, True, -1000))
    has, log = started("setpriv", "--bounding-set", "-sys_nice,-sys_resource,-sys_admin")
    equal("without capabilities it takes what it may", has, ({0}, {"best-effort: prio 0"}, False, 0))
    say("(nice value, I/O class, locked memory, OOM score)" in log, "and logs what it lacks", log)


if shutil.which("kbrokerd"):
    run(main)
skip_all("kbrokerd is not built: libraft could not be fetched")
