# SPDX-License-Identifier: GPL-2.0-only
"""The servers that are compared: kbroker and the floor in a machine, Apache Kafka and NATS on the host.

The machine needs a network namespace and a mount namespace of its own.
"""
import base64
import glob
import os
import shutil
import socket
import subprocess
import sys
import time
import urllib.request
from collections.abc import Callable, Sequence
from typing import NamedTuple

from bench_lib import OUT, TOP, call

CACHE = os.environ.get("KBROKER_CACHE") or os.path.join(
    os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "kbroker")
JARS, NATS = f"{CACHE}/kafka-peer", f"{CACHE}/nats-server/nats-server"
JAVA = os.path.join(os.environ["JAVA_HOME"], "bin/java") if os.environ.get("JAVA_HOME") else "java"
# The servers' data, and what they print. The benchmarks "seconds" and "serve" each have their own.
BENCHMARK = os.path.basename(sys.path[0])
DATA, LOGS = f"{OUT}/{BENCHMARK}-data", f"{OUT}/{BENCHMARK}-logs"
# The two ends of the machine's network card
HOST, GUEST = "10.0.2.2", "10.0.2.15"
PATIENCE = 300
# The machine's disk and memory
DISK, DISK_BYTES, MEMORY_MIB = f"{DATA}/disk", 16 << 30, 4096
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


def make_disk(kept: str | None) -> None:
    """It is written once, so that the host has nothing to allocate when the machine syncs."""
    if kept:
        os.symlink(kept, DISK)
    if not os.path.exists(DISK):
        call(["dd", "if=/dev/zero", f"of={DISK}", "bs=4M", f"count={DISK_BYTES >> 22}",
              "oflag=direct", "conv=fsync", "status=none"])
    elif os.path.getsize(DISK) != DISK_BYTES:
        raise SystemExit(f"{kept} is not the disk of an earlier run: remove it, or name another file")


def prepare_files() -> None:
    for folder in DATA, LOGS:
        shutil.rmtree(folder, ignore_errors=True)
        os.makedirs(folder)
    call(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1",
          "-nodes", "-subj", "/CN=bench",
          "-addext", f"subjectAltName=IP:{GUEST},IP:127.0.0.1,DNS:localhost",
          "-keyout", KEY, "-out", CERTIFICATE], stderr=subprocess.STDOUT)
    call(["sh", "-c", 'cat "$0" "$1" >"$0.both"', KEY, CERTIFICATE])


def prepare(kept_disk: str | None) -> None:
    prepare_files()
    for words in ("link set lo up", "tuntap add card mode tap vnet_hdr", f"address add {HOST}/24 dev card", "link set card up",
                  f"route add 10.0.0.0/24 via {GUEST}"):
        call(["ip", *words.split()])
    # A user-mode kernel's memory is a file here. A real kernel maps its memory with huge pages, too.
    huge = ",huge=always" if os.path.exists("/sys/kernel/mm/transparent_hugepage") else ""
    call(["mount", "-t", "tmpfs", "-o", f"size={MEMORY_MIB + 1024}M{huge}", "memory", "/dev/shm"])
    make_disk(kept_disk)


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


class Machine(Processes):
    """A user-mode kernel ("uml-speed"), or QEMU with one of Debian's kernels.

    The module and the tools come from the folder build.
    """

    def __init__(self, kernel: str, processors: int, build: str) -> None:
        super().__init__()
        call(["mkfs.ext4", "-q", "-F", "-E", "nodiscard,lazy_itable_init=0,lazy_journal_init=0", DISK])
        call(["ip", "neighbour", "flush", "dev", "card"])
        if kernel.startswith("uml-"):
            runner = [f"{TOP}/tools/vm/uml/run", "--variant", "speed", "--parameters",
                      f"ncpus={processors} ubd0={DISK} log_buf_len=1M"]
        else:
            runner = [f"{TOP}/tools/vm/qemu/run", "--kernel", kernel, "--no-module", "--smp", str(processors), "--disk", DISK, "--flush"]
        with socket.create_server((HOST, 7000)) as listener:
            listener.setblocking(False)
            self.spawn("machine", [*runner, "--tap", "card", "--memory", str(MEMORY_MIB),
                                   "--timeout", "86400", "--",
                                   f"{TOP}/tests/bench/seconds/guest", f"{build}/{kernel}"], TMPDIR="/dev/shm", KBROKER_BUILD=build)
            self.wait_until(lambda: self.accept(listener))
        self.run("touch_memory")

    def accept(self, listener: socket.socket) -> None:
        with listener.accept()[0] as link:
            link.settimeout(PATIENCE)
            self.link = link.makefile("rw")

    def run(self, line: str, shown: str = "") -> str:
        """Call a function of the script "guest", and return what it prints."""
        print(line, file=self.link, flush=True)
        output = ""
        while (answer := self.link.readline()) and not answer.startswith("end "):
            output += answer
        if answer != "end 0\n":
            raise SystemExit(f"{output}'{shown or line}' has failed in the machine: see {LOGS}")
        return output

    def shell(self, script: str) -> str:
        """Run any commands of bash, and return what they print."""
        return self.run(f"shell {base64.b64encode(script.encode()).decode()}", script)

    def __exit__(self, error: object = None, *_: object) -> None:
        self.link.close()
        if error:
            self.processes[0].terminate()
        elif self.processes[0].wait(PATIENCE):
            raise SystemExit(f"the machine has failed: see {LOGS}")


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

    def members(self) -> Sequence["Server"]:
        """The nodes of a cluster whose processes can be told apart, or else the server itself"""
        return [self]

    def target(self, durable: bool) -> str:
        """What the clients call it"""
        raise NotImplementedError

    def tls_target(self) -> str:
        raise NotImplementedError

    def kernel_symbols(self) -> str:
        raise NotImplementedError

    def wait_until_deleted(self, topic: str) -> None:
        """For a server that removes the files of a topic in the background"""

    def disk_counters(self) -> DiskCounters:
        """After all that it has written has reached the disk"""
        os.sync()
        return host_disk_counters()

    def memory_kib(self) -> int:
        with open(f"/proc/{self.processes[0].pid}/status", encoding="ascii") as status:
            return next(int(line.split()[1]) for line in status if line.startswith("VmRSS:"))


class Kbroker(Server):
    name = "kbroker"

    def __init__(self, machine: Machine, nodes: int) -> None:
        super().__init__()
        self.machine, self.nodes, self.has_tls = machine, nodes, False
        self.kib_before = 0

    def tare(self) -> None:
        """memory_kib() counts from now on."""
        self.kib_before = int(self.machine.run("kernel_kib"))

    def start(self) -> None:
        self.machine.run("broker" if self.nodes == 1 else "cluster")

    def target(self, durable: bool) -> str:
        return f"{GUEST}:9092" if self.nodes == 1 else "10.0.0.1:9092"

    def tls_target(self) -> str:
        if not self.has_tls:
            self.machine.run(f"kbroker listener add --tls {GUEST}:9093 --certificate {CERTIFICATE} --key {KEY}")
            self.has_tls = True
        return f"{GUEST}:9093"

    def kernel_symbols(self) -> str:
        return self.machine.run("cat /proc/kallsyms")

    def wait_until_deleted(self, topic: str) -> None:
        self.machine.run(f"wait_until_deleted {topic}")

    def disk_counters(self) -> DiskCounters:
        return parse_disk_counters(self.machine.run("disk_counters"))

    def memory_kib(self) -> int:
        return int(self.machine.run("kernel_kib")) - self.kib_before


class Floor(Server):
    name = "floor"

    def __init__(self, machine: Machine) -> None:
        super().__init__()
        self.machine = machine

    def start(self) -> None:
        self.machine.run("floor")

    def target(self, durable: bool) -> str:
        return f"floor://{GUEST}:7001"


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
            "listeners": f"PLAINTEXT://{self.target(False)},SSL://{self.tls_target()},"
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

    def target(self, durable: bool) -> str:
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


class Nats(Server):
    """Syncing is a setting of the server, so there are two sets of them. Each starts when it is first needed."""
    name = "NATS"

    def __init__(self, nodes: int, port: int = 4220) -> None:
        super().__init__()
        self.nodes, self.port = nodes, port
        self.ports: dict[bool, range] = {}

    def start(self, durable: bool = False) -> None:
        first = self.port + 10 * durable
        ports = self.ports[durable] = range(first, first + self.nodes)
        routes = ", ".join(f'"nats://127.0.0.1:{port + 2000}"' for port in ports)
        for port in ports:
            path = f"{DATA}/nats-{port}-of-{self.nodes}"
            shutil.rmtree(path, ignore_errors=True)
            with open(f"{path}.conf", "w", encoding="utf-8") as file:
                file.write(f'server_name: "{port}"\nlisten: "127.0.0.1:{port}"\nhttp: "127.0.0.1:{port + 4000}"\n'
                           f'jetstream {{ store_dir: "{path}"{", sync_interval: always" * durable} }}\n')
                if self.nodes > 1:
                    file.write(f'cluster {{ name: bench, listen: "127.0.0.1:{port + 2000}", routes: [{routes}] }}\n')
            self.spawn(f"nats-{port}", [NATS, "-c", file.name])
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        for port in ports:
            self.wait_until(lambda: direct.open(f"http://127.0.0.1:{port + 4000}/healthz", timeout=10).close())

    def target(self, durable: bool) -> str:
        if durable not in self.ports:
            self.start(durable)
        return f"nats://127.0.0.1:{self.ports[durable][0]}"
