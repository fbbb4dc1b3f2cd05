# SPDX-License-Identifier: GPL-2.0-only
"""A virtual machine, or a user-mode kernel, with brokers at forwarded ports, for clients that run here."""
import atexit
import os
import socket
import subprocess
import sys
import time

HERE = os.path.dirname(os.path.abspath(__file__))
TOP = os.path.abspath(f"{HERE}/../../..")
BUILD = os.environ.get("KBROKER_BUILD", os.path.join(TOP, "build"))
sys.path.append(os.path.join(TOP, "tests/lib/python"))
from waits import comes_true  # noqa: E402


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as s:
        return s.getsockname()[1]


def send_order(share: str, verb: str, *words: object) -> None:
    """Have a cluster's machine do something to its brokers, and wait for it; see cluster-guest."""
    path = os.path.join(share, "order")
    with open(path + ".new", "w", encoding="ascii") as file:
        print(verb, *words, file=file)
    os.rename(path + ".new", path)
    if not comes_true(lambda: not os.path.exists(path), 180):
        raise RuntimeError(f"the machine does not {verb} {words}")


class Machine:
    """Runs broker-guest, which passes the options to the broker, on that stock kernel or on "uml", the
    user-mode one. The directory share is emptied first.
    """

    def __init__(self, kernel, share, *options):
        os.makedirs(share, exist_ok=True)
        for old in os.listdir(share):
            os.unlink(os.path.join(share, old))
        subprocess.run([os.path.join(TOP, "tools/build/module"), kernel], check=True, stdout=subprocess.DEVNULL)
        subprocess.run(["make", "-s", "-C", TOP, "tools", "BUILD=" + BUILD], check=True, stdout=subprocess.DEVNULL)
        self.share = share
        self.bootstrap, forwards, guest = self.plan(options)
        machine = ("uml/run", "--memory", "1024") if kernel == "uml" else ("qemu/run", "--kernel", kernel, "--memory", "2048")
        self.log = open(os.path.join(share, "machine.log"), "wb")  # pylint: disable=consider-using-with
        self.process = subprocess.Popen(
            [os.path.join(TOP, "tools/vm", machine[0]), *machine[1:], "--disk", "3072", "--timeout", "7200",
             *(word for forward in forwards for word in ("--forward", forward)), "--share", share, "--", *guest],
            stdout=self.log, stderr=subprocess.STDOUT)
        # whatever ends us ends it
        atexit.register(self.process.terminate)
        end = time.monotonic() + 300
        while not os.path.exists(os.path.join(share, "ready")):
            if self.process.poll() is not None or time.monotonic() > end:
                raise SystemExit("the machine did not start:\n" + self.tail())
            time.sleep(0.2)

    def plan(self, options):
        """What clients connect to, the forwarded ports, and the command for the machine"""
        port = free_port()
        bootstrap = f"127.0.0.1:{port}"
        return bootstrap, [f"{port}:9092"], [os.path.join(HERE, "broker-guest"), self.share, bootstrap, *options]

    def tail(self):
        with open(os.path.join(self.share, "machine.log"), encoding="utf-8", errors="replace") as log:
            return "".join("# " + line for line in log.readlines()[-60:])

    def stop(self):
        """Let it end; its status says whether the kernel complained."""
        with open(os.path.join(self.share, "stop"), "w", encoding="ascii"):
            pass
        try:
            return self.process.wait(180)
        except subprocess.TimeoutExpired:
            self.process.terminate()
            return self.process.wait()


class Cluster(Machine):
    """Runs cluster-guest in the user-mode kernel: three brokers with these configs, NAME=VALUE."""

    def __init__(self, share, *configs):
        super().__init__("uml", share, *configs)

    def order(self, verb: str, *words: object) -> None:
        send_order(self.share, verb, *words)

    def plan(self, options):
        ports = set()
        while len(ports) < 3:
            ports.add(str(free_port()))
        return (",".join(f"127.0.0.1:{port}" for port in ports),
                [f"{port}:10.99.0.{number}:9092" for number, port in enumerate(ports, 1)],
                [os.path.join(HERE, "cluster-guest"), self.share, ",".join(ports), *options])
