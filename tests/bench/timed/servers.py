# SPDX-License-Identifier: GPL-2.0-only
"""What all servers have in common, and Apache Kafka."""
import glob
import os
import shutil
import socket
import subprocess
import sys
import time
from collections.abc import Callable, Sequence
from typing import NamedTuple

from bench_lib import OUT, call

CACHE = os.environ.get("KBROKER_CACHE") or os.path.join(
    os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "kbroker")
JARS = f"{CACHE}/kafka-peer"
JAVA = os.path.join(os.environ["JAVA_HOME"], "bin/java") if os.environ.get("JAVA_HOME") else "java"
# The servers' data, and what they print. The benchmarks "seconds" and "serve" each have their own.
BENCHMARK = os.path.basename(sys.path[0])
DATA, LOGS = f"{OUT}/{BENCHMARK}-data", f"{OUT}/{BENCHMARK}-logs"
# The two ends of the network card of the module's machine
HOST, GUEST = "10.0.2.2", "10.0.2.15"
PATIENCE = 300
CERTIFICATE, KEY = f"{DATA}/certificate.pem", f"{DATA}/key.pem"


class DiskCounters(NamedTuple):
    bytes: int
    writes: int
    flushes: int


def host_disk_counters() -> DiskCounters:
    """What the host's disks have completed. A disk without a write cache gets no flushes, so its writes count as such."""
    size = writes = flushes = 0
    for disk in (path.removesuffix("/device") for path in glob.glob("/sys/block/*/device")):
        with open(f"{disk}/stat", encoding="ascii") as stat, open(f"{disk}/queue/write_cache", encoding="ascii") as cache:
            found = parse_disk_counters(stat.read())
            size, writes = size + found.bytes, writes + found.writes
            flushes += found.flushes if "back" in cache.read() else found.writes
    return DiskCounters(size, writes, flushes)


def parse_disk_counters(stat: str) -> DiskCounters:
    fields = list(map(int, stat.split()))
    return DiskCounters(fields[6] * 512, fields[4], fields[15])


def prepare_files() -> None:
    for folder in DATA, LOGS:
        shutil.rmtree(folder, ignore_errors=True)
        os.makedirs(folder)
    call(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1",
          "-nodes", "-subj", "/CN=bench",
          "-addext", f"subjectAltName=IP:{GUEST},IP:127.0.0.1,DNS:localhost",
          "-keyout", KEY, "-out", CERTIFICATE], stderr=subprocess.STDOUT)
    call(["sh", "-c", 'cat "$0" "$1" >"$0.both"', KEY, CERTIFICATE])


class Processes:
    """Programs of the host that end together. A context manager."""

    def __init__(self) -> None:
        self.processes: list[subprocess.Popen[bytes]] = []

    def spawn(self, name: str, argv: Sequence[str], **env: str) -> None:
        with open(f"{LOGS}/{name}", "ab") as log:
            self.processes.append(subprocess.Popen(argv, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=os.environ | env))

    def wait_until(self, attempt: Callable[[], object]) -> None:
        """Repeat the attempt while it raises OSError."""
        end = time.monotonic() + PATIENCE
        while time.monotonic() < end and all(process.poll() is None for process in self.processes):
            try:
                attempt()
                return
            except OSError:
                time.sleep(0.01)
        raise SystemExit(f"{type(self).__name__} does not start: see {LOGS}")

    def __enter__(self) -> None:
        pass

    def __exit__(self, *_: object) -> None:
        for process in self.processes:
            process.kill()
            process.wait()


class Server(Processes):
    name = ""
    # The replicas of its topics, whether it compiles code as it runs, and whether rows share it
    replicas, is_java, outlives_rows = 1, False, False

    def start(self) -> None:
        self.launch()
        self.wait_until_started()

    def launch(self) -> None:
        raise NotImplementedError

    def wait_until_started(self) -> None:
        raise NotImplementedError

    def members(self) -> Sequence[Server]:
        """The nodes of a cluster whose processes can be told apart, or else the server itself"""
        return [self]

    def target(self) -> str:
        """What the clients call it"""
        raise NotImplementedError

    def tls_target(self) -> str:
        raise NotImplementedError

    def roots(self) -> list[int]:
        """These processes and their descendants do its work."""
        return [process.pid for process in self.processes]

    def wait_until_deleted(self, topic: str) -> None:
        """For a server that removes the files of a topic in the background"""

    def disk_counters(self) -> DiskCounters:
        return host_disk_counters()

    def memory_kib(self) -> int:
        with open(f"/proc/{self.processes[0].pid}/status", encoding="ascii") as status:
            return next(int(line.split()[1]) for line in status if line.startswith("VmRSS:"))


class Kernel(Server):
    """A kbroker whose kernel runs as a program of the host"""

    def shell(self, script: str) -> str:
        """Run commands of bash in that kernel, and return their output."""
        raise NotImplementedError


def kernels_of(server: Server | None) -> list[Kernel]:
    return [each for each in server.members() if isinstance(each, Kernel)] if server else []


class Kafka(Server):
    """One node. The further settings replace those of a node that runs alone."""
    is_java = outlives_rows = True
    name, address, port = "Kafka", HOST, 19092
    controller_port, tls_port = 19091, 19090
    # These are the options of Kafka's own start script.
    OPTIONS = ("-Xms1G", "-Xmx1G", "-server", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35",
               "-XX:+ExplicitGCInvokesConcurrent", "-XX:MaxInlineLevel=15")

    def __init__(self, folder: str = "kafka", more: dict[str, object] | None = None) -> None:
        super().__init__()
        self.config, self.logs = f"{DATA}/{folder}.properties", f"{DATA}/{folder}"
        settings = {
            "node.id": 0, "process.roles": "broker,controller", "log.dirs": self.logs,
            "listeners": f"PLAINTEXT://{self.target()},SSL://{self.tls_target()},"
                         f"CONTROLLER://127.0.0.1:{self.controller_port}",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL",
            "ssl.keystore.type": "PEM", "ssl.keystore.location": f"{KEY}.both",
            "controller.listener.names": "CONTROLLER",
            "controller.quorum.voters": f"0@127.0.0.1:{self.controller_port}",
            # The kernel sizes the buffers, as it does for kbroker.
            "socket.send.buffer.bytes": -1, "socket.receive.buffer.bytes": -1,
            "socket.listen.backlog.size": 1024,
            # The files of one run must be gone before the next.
            "log.segment.delete.delay.ms": 100, "log.initial.task.delay.ms": 100,
            # Share groups are measured on one broker, and get their partition at once.
            "offsets.topic.replication.factor": 1,
            "share.coordinator.state.topic.replication.factor": 1,
            "share.coordinator.state.topic.min.isr": 1, "group.share.assignment.interval.ms": 0,
        } | (more or {})
        shutil.rmtree(self.logs, ignore_errors=True)
        with open(self.config, "w", encoding="utf-8") as file:
            file.writelines(f"{key}={value}\n" for key, value in settings.items())
        call([JAVA, "-XX:TieredStopAtLevel=1", "-cp", f"{JARS}/*", "kafka.tools.StorageTool",
              "format", "-t", "YmVuY2htYXJrLXBlZXItMQ", "-c", self.config],
             stderr=subprocess.STDOUT)

    def launch(self) -> None:
        self.spawn(os.path.basename(self.logs),
                   [JAVA, *self.OPTIONS, "-cp", f"{JARS}/*", "kafka.Kafka", self.config])

    def wait_until_started(self) -> None:
        self.wait_until(lambda: socket.create_connection((self.address, self.port)).close())

    def target(self) -> str:
        return f"{self.address}:{self.port}"

    def tls_target(self) -> str:
        return f"127.0.0.1:{self.tls_port}"

    def wait_until_deleted(self, topic: str) -> None:
        end = time.monotonic() + PATIENCE
        while glob.glob(f"{topic}-*", root_dir=self.logs):
            if time.monotonic() > end:
                raise SystemExit(f"Kafka does not delete the topic {topic}: see {LOGS}")
            time.sleep(0.1)


def kafka_version() -> str:
    """The result is empty if Kafka has not been fetched."""
    for jar in glob.glob(f"{JARS}/kafka-clients-*.jar"):
        java = call([JAVA, "--version"]).split()[1]
        return f"{jar.rsplit('-', 1)[1].removesuffix('.jar')} on Java {java}"
    return ""
