# SPDX-License-Identifier: GPL-2.0-only
"""The brokers that "make bench" compares. A single one listens on free loopback ports."""
import argparse
import contextlib
import dataclasses
import glob
import json
import os
import select
import shlex
import shutil
import socket
import subprocess
import tempfile

from bench_lib import call
from timed.servers import CERTIFICATE, DATA, KEY, LOGS, PATIENCE, Kafka, Kernel, Server
from timed.topics import create_topic, delete_topic
from timed.usage import family

SERVE, TEMPORARY, KAFKA, SYNCED, FLOOR = "serve", "temporary", "kafka", "synced", "floor"
ASYNC = "async"
LOOPBACK = "127.0.0.1"
# The files of the clients, and the backups
SHARED = f"{DATA}/shared"


class Served(Kernel):
    """A kbroker-serve with a new directory. The command is the launcher with its options."""
    name = "kbroker-serve"

    def __init__(self, command: list[str], tls: bool) -> None:
        super().__init__()
        self.folder = tempfile.mkdtemp(dir=DATA)
        self.argv = [*command, "--json"]
        # TMPDIR puts a temporary disk on the file system that the other brokers use. Kafka's nodes
        # do not encrypt, so ours do only if the command has --cluster-tls.
        self.env = os.environ | {"TMPDIR": self.folder, "KBROKER_SERVE_CLUSTER_TLS": "false"}
        if "--temporary" not in command:
            self.argv += [f"--data={self.folder}/data", "--web-port=0", *["--port=0"] * (not tls)]
        if tls:
            self.argv += [f"--listener=PLAIN=PLAINTEXT://{LOOPBACK}:0",
                          f"--listener=SECURE=SSL://{LOOPBACK}:0",
                          f"--certificate={CERTIFICATE}", f"--key={KEY}"]

    def launch(self) -> None:
        with open(f"{LOGS}/serve", "ab") as log:
            process = subprocess.Popen(self.argv, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                       stderr=log, env=self.env)
        self.processes.append(process)

    def wait_until_started(self) -> None:
        output = self.processes[0].stdout
        assert output
        if not select.select([output], [], [], PATIENCE)[0]:
            raise SystemExit(f"{self.argv[0]} takes too long to start: see {LOGS}")
        ready = json.loads(output.readline() or "{}")
        if "listeners" not in ready:
            raise SystemExit(f"{self.argv[0]} does not start: see {LOGS}")
        self.data = ready["data"]
        self.ports = {each["protocol"]: each["bootstrap_servers"].rpartition(":")[2]
                      for each in ready["listeners"]}

    def target(self) -> str:
        return f"{LOOPBACK}:{self.ports['PLAINTEXT']}"

    def tls_target(self) -> str:
        return f"{LOOPBACK}:{self.ports['SSL']}"

    def command(self, *words: str) -> list[str]:
        """Return the arguments with which the host runs one of its commands."""
        return [self.argv[0], "--data", self.data, *words]

    def shell(self, script: str) -> str:
        return call(self.command("exec", "bash", "-c", script), input="", timeout=PATIENCE)

    def __exit__(self, error: object = None, *_: object) -> None:
        try:
            for process in self.processes:
                process.terminate()
                if process.wait(PATIENCE) and not error:
                    raise SystemExit(f"{self.argv[0]} has failed: see {LOGS}")
        finally:
            super().__exit__()
            shutil.rmtree(self.folder)


class LocalKafka(Kafka):
    """A member of a new share group gets its partition with a later heartbeat, which comes soon."""
    address = LOOPBACK

    def __init__(self) -> None:
        with contextlib.ExitStack() as stack:
            self.port, self.controller_port, self.tls_port = (
                stack.enter_context(socket.create_server((LOOPBACK, 0))).getsockname()[1]
                for _ in range(3))
        super().__init__(more={"group.share.min.heartbeat.interval.ms": 500,
                               "group.share.heartbeat.interval.ms": 500})


def launcher(text: str) -> tuple[str, list[str]]:
    name, command = text.split("=", 1)
    program, *words = shlex.split(command)
    if not name or name.endswith((TEMPORARY, ASYNC)) or name in (KAFKA, SYNCED, FLOOR):
        raise argparse.ArgumentTypeError(f"a launcher cannot have the name '{name}'")
    if not (path := shutil.which(program)):
        raise argparse.ArgumentTypeError(f"{program} is not a program")
    return name, [os.path.abspath(path), *words]


@dataclasses.dataclass(frozen=True)
class Subject:
    """A running broker in one row. The stack is closed after the row's last round.

    Each run may write "room" bytes. The sizes of prepared topics are divided by "shrink". A client
    may warm up for "warm_up" seconds.
    """
    name: str
    server: Server
    stack: contextlib.ExitStack
    room: int
    shrink: int
    warm_up: float = 0

    def create(self, partitions: int) -> str:
        more: dict[str, int | str] = {}
        if self.name == SYNCED:
            more["flush.messages"] = 1
        elif self.name.endswith(ASYNC):
            more["flush.policy"] = "async"
        return create_topic(self.server, partitions, self.server.replicas, more)

    def topic(self, partitions: int) -> str:
        """Create a topic that lasts as long as the row. The floor has all topics already."""
        if self.name == FLOOR:
            return str(partitions)
        name = self.create(partitions)
        if self.server.outlives_rows:
            self.stack.callback(delete_topic, self.server, name)
        return name


def memory_mib(server: Server) -> float:
    """A memfd counts once, with all pages that it has, whether or not they are mapped."""
    kib, memfds = 0, {}
    for pid in family(server):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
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
