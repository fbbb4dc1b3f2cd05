# SPDX-License-Identifier: GPL-2.0-only
"""The part "serve": kbroker as an ordinary process, its loads, and the cost of an idle server."""
import contextlib
import glob
import os
import socket
import tempfile
import time
from collections.abc import Sequence

from bench_lib import BUILD, call
from loads import Figures, Load
from servers import DATA, LOGS, PATIENCE, Kbroker, Server
from usage import family, processor_seconds

LAUNCHER = f"{BUILD}/tools/kbroker-serve"
IMAGES = f"{BUILD}/serve-packages/kbroker-serve-*-oci.tar"
# The launcher's default
SERVE_MIB = 256
# The loads leave nothing behind, so the tap device's machine needs only so much disk.
SERVE_DISK_BYTES = 2 << 30
# The consumer's records fit into the page cache.
SERVE_LOADS = [Load(True, bulk=True), Load(False, bulk=True),
               Load(False, consume=True, max_bytes=(SERVE_MIB << 20) // 4),
               Load(True, 1), Load(True, 16)]
IDLE_SECONDS = 10


class Served(Server):
    """Each start has a new directory."""
    name = "kbroker serve"

    def start(self) -> None:
        self.data = f"{tempfile.mkdtemp(dir=DATA)}/serve"
        self.spawn("serve", [LAUNCHER, "--data", self.data, "--memory", f"{SERVE_MIB}M"],
                   HOME=DATA, XDG_CACHE_HOME=DATA)
        self.wait_until(lambda: socket.create_connection(("127.0.0.1", 9092)).close())

    def target(self, durable: bool) -> str:
        return "127.0.0.1:9092"

    def processors(self) -> int:
        return int(call([LAUNCHER, "exec", "--data", self.data, "nproc"], input=""))

    def __exit__(self, error: object = None, *_: object) -> None:
        for process in self.processes:
            process.terminate()
            if process.wait(PATIENCE) and not error:
                raise SystemExit(f"{self.name} has failed: see {LOGS}")


class Tapped(Kbroker):
    name = "kbroker, tap"


def memory_mib(server: Server) -> float:
    """A memfd counts once, with all pages that it has, whether or not they are mapped."""
    kib, memfds = 0, {}
    for pid in family(server):
        with open(f"/proc/{pid}/status", encoding="utf-8") as status:
            kib += sum(int(line.split()[1]) for line in status
                       if line.startswith(("RssAnon:", "RssFile:")))
        for path in glob.glob(f"/proc/{pid}/fd/*"):
            with contextlib.suppress(FileNotFoundError):
                if os.readlink(path).startswith("/memfd:"):
                    found = os.stat(path)
                    memfds[found.st_ino] = found.st_blocks // 2
    if isinstance(server, Served) and not memfds:
        raise SystemExit(f"the memory of the kernel of {server.name} cannot be found")
    return (kib + sum(memfds.values())) / 1024


def idle(servers: Sequence[Server], seconds: float) -> list[Figures]:
    """They rest for that time, and are then watched for as long."""
    time.sleep(seconds)
    began, before = time.monotonic(), [processor_seconds(server) for server in servers]
    time.sleep(seconds)
    passed, after = time.monotonic() - began, [processor_seconds(server) for server in servers]
    return [{"idle_percent": 100 * (last - first) / passed, "idle_mib": memory_mib(server)}
            for server, first, last in zip(servers, before, after)]


def image_bytes() -> int:
    return os.path.getsize(max(glob.glob(IMAGES), key=os.path.getmtime))
