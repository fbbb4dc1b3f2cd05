# SPDX-License-Identifier: GPL-2.0-only
"""Virtual machines that take orders through a shared directory, and the clients beside them."""
import contextlib
import functools
import os
import pathlib
import signal
import subprocess
import sys

HERE = pathlib.Path(__file__).resolve().parent
TOP = HERE.parents[2]
sys.path.append(str(TOP / "tests/lib/python"))
import waits  # noqa: E402

BUILD = pathlib.Path(os.environ.get("KBROKER_BUILD", TOP / "build"))
CACHE = pathlib.Path(os.environ.get("KBROKER_CACHE") or
                     pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / "kbroker")
# Emulated machines, on a host that may be busy: how long anything may take, seconds
PATIENCE = 300

wait_for = functools.partial(waits.wait_for, seconds=PATIENCE, pause=0.3)
comes_true = functools.partial(waits.comes_true, seconds=PATIENCE, pause=0.3)


class Machine:
    """A node, with a disk that is kept"""

    def __init__(self, number, kernels, work, port, build, address, program):
        self.address, self.program = address, program
        self.number, self.kernels, self.work, self.port, self.build = number, kernels, work, port, build
        self.share, self.disk = work / "share", work / f"disk.{number}"
        self.boots, self.orders, self.process = 0, 0, None
        self.stood_still = False
        self.kernel = None  # the one that it booted last

    def boot(self):
        self.kernel = self.kernels[(self.number - 1 + self.boots) % len(self.kernels)]
        print(f"# machine {self.number} boots {self.kernel}", flush=True)
        self.boots += 1
        self.orders = 0
        with open(self.work / f"machine.{self.number}.{self.boots}", "wb") as log:
            self.process = subprocess.Popen(
                (TOP / "tools/vm/qemu/run", "--kernel", self.kernel, "--memory", "512", "--smp", "1", "--disk", self.disk,
                 "--disk-size", "512", "--link", f"{self.port}:{self.address}", "--share", self.share, "--timeout", "3000",
                 "--", HERE / self.program, str(self.number), str(self.boots), self.share),
                env=os.environ | {"KBROKER_BUILD": str(self.build)}, stdin=subprocess.DEVNULL, stdout=log, stderr=subprocess.STDOUT, start_new_session=True)

    def up(self):
        return (self.share / f"up.{self.number}.{self.boots}").exists()

    def signal(self, number):
        """To the machine itself"""
        found = subprocess.run(("pgrep", "-P", str(self.process.pid), "qemu"), stdout=subprocess.PIPE, check=False, text=True)
        for pid in found.stdout.split():
            os.kill(int(pid), number)
        return bool(found.stdout)

    def do(self, command, tell=False):
        """Have the machine run it; does it succeed? With @tell show what it prints."""
        self.orders += 1
        name = f"{self.number}.{self.boots}.{self.orders}"
        order = self.share / f"new.{name}"
        order.write_text(command)
        order.rename(self.share / f"do.{name}")
        done = self.share / f"did.{name}"
        good = comes_true(done.exists) and done.read_text() == "0"
        if tell or not good:
            print("".join(f"# machine {self.number}: {line}\n" for line in [command, *self.said().splitlines()]), end="", flush=True)
        return good

    def said(self):
        """What the last command printed"""
        said = self.share / f"said.{self.number}.{self.boots}.{self.orders}"
        return said.read_text(errors="replace") if said.exists() else "no answer"

    def says(self, text):
        """How often its own log has it"""
        log = self.share / f"log.{self.number}"
        return log.read_text(errors="replace").count(text) if log.exists() else 0

    def cut_power(self):
        self.signal(signal.SIGKILL)
        self.process.wait()

    def end(self):
        if self.process and self.process.poll() is None:
            os.killpg(self.process.pid, signal.SIGTERM)
            self.process.wait()

    def lose_disk(self):
        self.disk.unlink()

    def tell(self):
        for boot in range(1, self.boots + 1):
            log = self.work / f"machine.{self.number}.{boot}"
            lines = log.read_text(errors="replace").splitlines()
            print("".join(f"# machine {self.number}.{boot}: {line}\n" for line in lines[-30:]), end="")
        log = self.share / f"log.{self.number}"
        if log.exists():
            print("".join(f"# {line}\n" for line in log.read_text(errors="replace").splitlines()[-20:]), end="", flush=True)


class Clients:
    """Those that others wrote, on this machine: an emulated one is too slow for a kafkajs that
    shares it. They never die."""

    boots = 1

    def __init__(self, number, work, link, program):
        self.number, self.share, self.said = number, work / "share", work / "clients"
        self.link, self.program, self.process = link, program, None

    def boot(self):
        with open(self.said, "wb") as said:
            self.process = subprocess.Popen(
                ("ip", "netns", "exec", self.link.name, sys.executable, HERE / self.program, str(self.number), str(self.boots),
                 self.share), env=os.environ | {"PYTHONPATH": str(TOP / "tests/lib/python")},
                stdin=subprocess.DEVNULL, stdout=said, stderr=subprocess.STDOUT, start_new_session=True)

    def end(self):
        if self.process:
            # also what it has left behind
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait()

    def tell(self):
        if self.said.exists():
            print("".join(f"# clients: {line}\n" for line in self.said.read_text(errors="replace").splitlines()[-30:]), end="")


def complaints(work, machines):
    """Of all kernels, those that lost their power among them. One that stood still may notice that."""
    pattern = subprocess.run(("bash", "-c", '. "$0"; echo "$KB_COMPLAINTS"', TOP / "tools/build/common.sh"),
                             stdout=subprocess.PIPE, check=True, text=True).stdout.strip()
    found = subprocess.run(("grep", "-E", pattern, *work.glob("machine.*")), stdout=subprocess.PIPE, check=False, text=True).stdout
    still = [f"/machine.{number}." for number, machine in machines.items() if machine.stood_still]
    return "".join(line for line in found.splitlines(True)
                   if not ("stall" in line and any(name in line for name in still)))


def stopped(*_):
    """Once: what follows ends the machines."""
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    sys.exit(143)
