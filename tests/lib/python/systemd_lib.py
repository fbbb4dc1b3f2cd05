# SPDX-License-Identifier: GPL-2.0-only
"""Boots systemd as process 1 of a host's namespaces, with the units of tools/systemd."""
import os
import pathlib
import shutil
import subprocess

from tap import say, skip_all
from waits import comes_true, wait_for

TOP = pathlib.Path(__file__).parents[3]
SYSTEMD, UNITS = "/lib/systemd/systemd", "/etc/systemd/system"
# These are the distribution's own, but without the services that it has enabled.
STOCK = ("multi-user.target", "basic.target", "sysinit.target", "local-fs.target",
         "network.target", "network-online.target", "shutdown.target", "umount.target",
         "final.target", "poweroff.target", "systemd-poweroff.service")
LOG = "/var/log/units"


def write(path, text):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    pathlib.Path(path).write_text(text, encoding="utf-8")


def read(path):
    return pathlib.Path(path).read_text(encoding="utf-8", errors="replace")


def need_own_machine():
    """Machine changes /etc for good, and only a user-mode machine is thrown away after one test."""
    if not (os.environ.get("KBROKER_SELFTEST_UML") and os.path.exists(SYSTEMD) and
            shutil.which("kbrokerd")):
        skip_all("it needs the user-mode kernel, systemd and kbrokerd")


class Machine:
    """Its /etc and /var outlast a reboot, and its /run does not. All units write to LOG."""

    def __init__(self, host):
        self.host, self.outer, self.init = host, None, 0
        subprocess.run(("mount", "--mkdir", "-t", "tmpfs", "units", UNITS), check=True)
        write(LOG, "")
        write(f"{UNITS}/service.d/log.conf", f"[Service]\nStandardOutput=append:{LOG}\n")
        for name in STOCK:
            shutil.copy(f"/lib/systemd/system/{name}", UNITS)
        for name in "kbroker", "kbrokerd", "kbroker-tlsd", "kbroker-tokend":
            shutil.copy(shutil.which(name), "/usr/sbin")
        for path in *TOP.glob("tools/systemd/*.service"), *TOP.glob("tools/systemd/*.timer"):
            text = read(path).replace("@SBINDIR@", "/usr/sbin")
            write(f"{UNITS}/{path.name}", text.replace("@CONFDIR@", "/etc/kbroker"))

    def boot(self):
        """Return when systemd has tried to start all units that are enabled."""
        write(LOG, "")
        self.outer = subprocess.Popen(
            ("nsenter", f"--net=/run/netns/{self.host.net}", "unshare", "--fork", "--pid",
             "--mount", "--cgroup", "--kill-child", "--mount-proc", "sh", "-c",
             "mount -t tmpfs run /run && mount --make-rshared / && "
             f"exec {SYSTEMD} --system --unit=multi-user.target --log-target=null"),
            env={"PATH": os.environ["PATH"], "container": "selftest", "SYSTEMD_UNIT_PATH": UNITS,
                 "SYSTEMD_GENERATOR_PATH": "/nonexistent"},
            stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)
        self.init = int(wait_for(lambda: subprocess.run(
            ("pgrep", "-P", str(self.outer.pid)), stdout=subprocess.PIPE, check=False).stdout))
        wait_for(lambda: os.path.exists(f"/proc/{self.init}/root/run/systemd/private"), 300)
        wait_for(lambda: self.works("systemctl is-active multi-user.target"), 300, pause=1)

    def shut_down(self):
        self.run("systemctl start --no-block --job-mode=replace-irreversibly poweroff.target")
        wait_for(lambda: self.outer.poll() is not None, 300)

    def end(self):
        if self.outer:
            self.outer.kill()
            self.outer.wait()

    def run(self, command):
        return subprocess.run(
            ("nsenter", "-t", str(self.init), "-m", "-p", "-C", "-n", "-r", "-w", "sh", "-c",
             command), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
            text=True, check=False)

    def works(self, command):
        return not self.run(command).returncode

    def step(self, name, *commands):
        done = self.run(" && ".join(("set -x",) + commands))
        say(not done.returncode, name, done.stdout, read(LOG))

    def soon(self, name, *commands):
        say(comes_true(lambda: self.works(" && ".join(commands)), pause=3), name, read(LOG))
