# SPDX-License-Identifier: GPL-2.0-only
"""The servers that are compared: kbroker and the floor in a machine, Apache Kafka and NATS on the host.

All of it needs a network namespace and a mount namespace of its own.
"""
import os
import shutil
import socket
import subprocess
import time
import urllib.request
from collections.abc import Callable, Sequence

from bench_lib import BUILD, OUT, TOP, call

CACHE = os.environ.get("KBROKER_CACHE") or os.path.join(
    os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "kbroker")
JARS, NATS = f"{CACHE}/kafka", f"{CACHE}/nats/usr/sbin/nats-server"
JAVA = os.path.join(os.environ["JAVA_HOME"], "bin/java") if os.environ.get("JAVA_HOME") else "java"
# The servers' data, and what they print
DATA, LOGS = f"{OUT}/seconds-data", f"{OUT}/seconds-logs"
# The two ends of the machine's network card
HOST, GUEST = "10.0.2.2", "10.0.2.15"
PATIENCE = 300


def prepare() -> None:
    for folder in DATA, LOGS:
        shutil.rmtree(folder, ignore_errors=True)
        os.makedirs(folder)
    for words in ("link set lo up", "tuntap add card mode tap vnet_hdr", f"address add {HOST}/24 dev card", "link set card up",
                  f"route add 10.0.0.0/24 via {GUEST}"):
        call(["ip", *words.split()])
    # A user-mode kernel's memory is a file here. A real kernel maps its memory with huge pages, too.
    huge = ",huge=always" if os.path.exists("/sys/kernel/mm/transparent_hugepage") else ""
    call(["mount", "-t", "tmpfs", "-o", f"size=4G{huge}", "memory", "/dev/shm"])
    # The disk is written once, so that the host has nothing to allocate when the machine syncs.
    call(["dd", "if=/dev/zero", f"of={DATA}/disk", "bs=4M", "count=768", "oflag=direct", "conv=fsync", "status=none"])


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
    """A user-mode kernel ("uml-speed"), or QEMU with one of Debian's kernels"""

    def __init__(self, kernel: str, processors: int) -> None:
        super().__init__()
        call(["mkfs.ext4", "-q", "-F", "-E", "nodiscard,lazy_itable_init=0,lazy_journal_init=0", f"{DATA}/disk"])
        call(["ip", "neighbour", "flush", "dev", "card"])
        if kernel == "uml-speed":
            runner = [f"{TOP}/tests/uml/run", "--variant", "speed", "--parameters", f"ncpus={processors} ubd0={DATA}/disk"]
        else:
            runner = [f"{TOP}/tests/vm/run", "--kernel", kernel, "--no-module", "--smp", str(processors), "--disk", f"{DATA}/disk",
                      "--flush"]
        with socket.create_server((HOST, 7000)) as listener:
            listener.setblocking(False)
            self.spawn("machine", [*runner, "--tap", "card", "--memory", "2048", "--timeout", "86400", "--",
                                   f"{TOP}/tests/bench/seconds/guest", f"{BUILD}/{kernel}"], TMPDIR="/dev/shm")
            self.wait_until(lambda: self.accept(listener))
        self.run("touch_memory")

    def accept(self, listener: socket.socket) -> None:
        with listener.accept()[0] as link:
            link.settimeout(PATIENCE)
            self.link = link.makefile("rw")

    def run(self, line: str) -> str:
        """Call a function of the script "guest", and return what it prints."""
        print(line, file=self.link, flush=True)
        output = ""
        while (answer := self.link.readline()) and not answer.startswith("end "):
            output += answer
        if answer != "end 0\n":
            raise SystemExit(f"{output}'{line}' has failed in the machine: see {LOGS}")
        return output

    def __exit__(self, error: object = None, *_: object) -> None:
        self.link.close()
        if error:
            self.processes[0].terminate()
        elif self.processes[0].wait(PATIENCE):
            raise SystemExit(f"the machine has failed: see {LOGS}")


class Server(Processes):
    name = ""

    def start(self) -> None:
        raise NotImplementedError

    def target(self, durable: bool) -> str:
        """What "kbroker bench compare" calls it"""
        raise NotImplementedError

    def memory_kib(self) -> int:
        with open(f"/proc/{self.processes[0].pid}/status", encoding="ascii") as status:
            return next(int(line.split()[1]) for line in status if line.startswith("VmRSS:"))


class Kbroker(Server):
    name = "kbroker"

    def __init__(self, machine: Machine, nodes: int) -> None:
        super().__init__()
        self.machine, self.nodes = machine, nodes
        self.kib_before = int(machine.run("kernel_kib"))

    def start(self) -> None:
        self.machine.run("broker" if self.nodes == 1 else "cluster")

    def target(self, durable: bool) -> str:
        return f"{GUEST}:9092" if self.nodes == 1 else "10.0.0.1:9092"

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
    """The first node is the only controller."""
    name, address = "Kafka", "127.0.0.1"
    # These are the options of Kafka's own start script.
    OPTIONS = ("-Xms1G", "-Xmx1G", "-server", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35",
               "-XX:+ExplicitGCInvokesConcurrent", "-XX:MaxInlineLevel=15")

    def __init__(self, nodes: int) -> None:
        super().__init__()
        self.configs = {19092 + node: f"{DATA}/kafka-{node}-of-{nodes}.properties" for node in range(nodes)}
        for node, (port, path) in enumerate(self.configs.items()):
            settings = {
                "node.id": node, "process.roles": "broker" if node else "broker,controller", "log.dirs": f"{path}.logs",
                "listeners": f"PLAINTEXT://{self.address}:{port}" + ("" if node else ",CONTROLLER://127.0.0.1:19091"),
                "controller.listener.names": "CONTROLLER", "controller.quorum.voters": "0@127.0.0.1:19091",
                # The kernel sizes the buffers, as it does for kbroker.
                "socket.send.buffer.bytes": -1, "socket.receive.buffer.bytes": -1, "replica.socket.receive.buffer.bytes": -1,
                "socket.listen.backlog.size": 1024,
                # A follower that hears of a new topic before its leader would sleep through the run.
                "replica.fetch.backoff.ms": 10,
                # The files of one run must be gone before the next.
                "log.segment.delete.delay.ms": 100, "log.initial.task.delay.ms": 100,
                # Share groups are measured on one broker, and get their partition at once.
                "offsets.topic.replication.factor": 1, "share.coordinator.state.topic.replication.factor": 1,
                "share.coordinator.state.topic.min.isr": 1, "group.share.assignment.interval.ms": 0,
            }
            shutil.rmtree(f"{path}.logs", ignore_errors=True)
            with open(path, "w", encoding="utf-8") as file:
                file.writelines(f"{key}={value}\n" for key, value in settings.items())
            call([JAVA, "-XX:TieredStopAtLevel=1", "-cp", f"{JARS}/*", "kafka.tools.StorageTool", "format", "-t",
                  "YmVuY2htYXJrLXBlZXItMQ", "-c", path], stderr=subprocess.STDOUT)

    def start(self) -> None:
        for port, path in self.configs.items():
            self.spawn(f"kafka-{port}", [JAVA, *self.OPTIONS, "-cp", f"{JARS}/*", "kafka.Kafka", path])
        for port in self.configs:
            self.wait_until(lambda: socket.create_connection((self.address, port)).close())

    def target(self, durable: bool) -> str:
        return f"{self.address}:19092"


class Nats(Server):
    """Syncing is a setting of the server, so there are two sets of them. Each starts when it is first needed."""
    name = "NATS"

    def __init__(self, nodes: int) -> None:
        super().__init__()
        self.nodes = nodes
        self.ports: dict[bool, range] = {}

    def start(self, durable: bool = False) -> None:
        first = 4230 if durable else 4220
        ports = self.ports[durable] = range(first, first + self.nodes)
        routes = ", ".join(f'"nats://127.0.0.1:{port + 2000}"' for port in ports)
        for port in ports:
            path = f"{DATA}/nats-{port}-of-{self.nodes}"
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
