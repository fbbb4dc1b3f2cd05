# SPDX-License-Identifier: GPL-2.0-only
"""The loads with which brokers are usually compared, and one run of such a load. The folder "client" has their client."""
import contextlib
import dataclasses
import glob
import itertools
import json
import os
import select
import subprocess
import time
from collections.abc import Iterator

from bench_lib import OUT, TOP, call
from loads import CLIENT, Figures, settle, touch_free_memory
from servers import CERTIFICATE, JARS, JAVA, LOGS, PATIENCE, Kafka, Kbroker, Nats, Server

SOURCES = f"{TOP}/tests/bench/seconds/client"
VALUE_BYTES, KEY_BYTES = 1024, 16
RATE = 10_000
# The default length of a run. A shorter one has a smaller backlog, too.
SECONDS = 2.5
BACKLOG_BYTES, BACKLOG_PARTITIONS = 10**9, 100
# A local program writes no more in a run.
LOCAL_BYTES = 1 << 30


@dataclasses.dataclass(frozen=True)
class Contender:
    """A server, and whether a record is on its disks when it is acknowledged"""
    server: Server
    durable: bool

    @property
    def name(self) -> str:
        if isinstance(self.server, Kbroker):
            return self.server.name + ", async" * (not self.durable)
        return self.server.name + ", synced" * self.durable

    @property
    def is_main(self) -> bool:
        """kbroker and Kafka with its defaults run in each round. The others run only in the first, which saves time."""
        return isinstance(self.server, Kbroker) or self.name == Kafka.name


@dataclasses.dataclass(frozen=True)
class FieldLoad:
    """The name is for --load. In a long one kbroker writes what --mib says. The peers leave out some, which saves time."""
    name: str
    title: str
    partitions: int = 100
    rate: int = 0
    replicas: int = 1
    codec: str = "none"
    tls: bool = False
    backlog: bool = False
    local: str = ""
    long: bool = False
    nats: bool = False
    synced_peers: bool = True

    def suits(self, contender: Contender, with_async: bool) -> bool:
        if isinstance(contender.server, Kbroker):
            return contender.durable or with_async or self.local == "write"
        return (self.nats or not isinstance(contender.server, Nats)) and (self.synced_peers or not contender.durable)


FIELD_LOADS = (
    FieldLoad("full-1", "1 partition", 1, long=True, nats=True),
    FieldLoad("full-100", "100 partitions", long=True, nats=True),
    FieldLoad("full-1000", "1,000 partitions", 1000, long=True),
    FieldLoad("replicas", "three replicas, 100 partitions", replicas=3, long=True, nats=True),
    FieldLoad("lz4", "lz4, 100 partitions", codec="lz4", synced_peers=False),
    FieldLoad("zstd", "zstd, 100 partitions", codec="zstd", long=True),
    FieldLoad("tls", "TLS, 100 partitions", tls=True, synced_peers=False),
    FieldLoad("backlog", "read a cold backlog beside a producer", 1, 500, backlog=True, synced_peers=False),
    FieldLoad("local-write", "a local program writes", local="write"),
    FieldLoad("local-read", "a local program reads", local="read", synced_peers=False),
    FieldLoad("paced-1", f"1 partition, {RATE:,} a second", 1, RATE, long=True, nats=True),
    FieldLoad("paced-100", f"100 partitions, {RATE:,} a second", 100, RATE, long=True),
    FieldLoad("paced-1000", f"1,000 partitions, {RATE:,} a second", 1000, RATE, long=True, synced_peers=False),
)


def compiler_seconds(server: Server) -> float:
    """The processor time of its JVMs' compilers, which shows how far from warm they are"""
    ticks = 0
    for path in (path for process in server.processes for path in glob.glob(f"/proc/{process.pid}/task/*/stat")):
        with contextlib.suppress(OSError), open(path, encoding="utf-8") as stat:
            name, _, rest = stat.read().rpartition(")")
            ticks += sum(map(int, rest.split()[11:13])) * (" CompilerThre" in name)
    return ticks / os.sysconf("SC_CLK_TCK")


def compile_client() -> str:
    """Returns its class path."""
    classes, sources = f"{OUT}/seconds-classes", glob.glob(f"{SOURCES}/*.java")
    main = f"{classes}/Client.class"
    if not os.path.exists(main) or os.path.getmtime(main) < max(map(os.path.getmtime, [*sources, JARS])):
        call([f"{JAVA}c", "--release", "17", "-proc:none", "-d", classes, "-cp", f"{JARS}/*", *sources])
    return f"{classes}:{JARS}/*"


class Client:
    """One JVM for all runs of a part. A context manager."""
    # With so much room for new objects, a run at a fixed rate has few pauses.
    OPTIONS = ("-XX:+UseSerialGC", "-Xms1280M", "-Xmx2G", "-Xmn768M", "-XX:+AlwaysPreTouch", "-XX:+UseTransparentHugePages",
               "-Xlog:disable", "-Xlog:all=warning:stderr", "-XX:+DisplayVMOutputToStderr", "-XX:+UnlockDiagnosticVMOptions",
               f"-XX:CompilerDirectivesFile={SOURCES}/compilers")

    def __init__(self, tail: bool) -> None:
        self.tail = tail
        self.topics = (f"field{number}" for number in itertools.count())
        self.backlogs: dict[Server, str] = {}
        with open(f"{LOGS}/client", "ab") as log:
            self.process = subprocess.Popen([JAVA, *self.OPTIONS, "-cp", compile_client(), "Client"], stdin=subprocess.PIPE,
                                            stdout=subprocess.PIPE, stderr=log, text=True)

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *_: object) -> None:
        self.process.kill()
        self.process.communicate()

    def ask(self, command: str, options: dict[str, object], patience: float = PATIENCE) -> Figures:
        assert self.process.stdin and self.process.stdout
        print(command, *(f"{name}={value}" for name, value in options.items()), sep="\t", file=self.process.stdin, flush=True)
        answer = self.process.stdout.readline() if select.select([self.process.stdout], [], [], patience)[0] else ""
        if not answer:
            raise RuntimeError(f"the client does not answer: see {LOGS}")
        if not answer.startswith("{"):
            raise SystemExit(f"the client's '{command}' at {options['server']} has {answer.strip()}: see {LOGS}")
        return dict(json.loads(answer))

    def create(self, contender: Contender, partitions: int, replicas: int) -> dict[str, object]:
        """Returns the options that name the new topic."""
        topic = {"server": contender.server.target(contender.durable), "topic": next(self.topics), "partitions": partitions}
        configs: dict[str, object] = {"file.delete.delay.ms": 0, "min.insync.replicas": min(replicas, 2)}
        if isinstance(contender.server, Kbroker):
            configs["flush.policy"] = "sync" if contender.durable else "async"
        elif contender.durable:
            configs["flush.messages"] = 1
        self.ask("create", topic | configs | {"replicas": replicas})
        return topic

    @contextlib.contextmanager
    def topic(self, contender: Contender, load: FieldLoad) -> Iterator[dict[str, object]]:
        topic = self.create(contender, load.partitions, load.replicas)
        yield topic
        self.ask("delete", topic)
        contender.server.wait_until_deleted(str(topic["topic"]))

    def cold_backlog(self, server: Server, seconds: float) -> str:
        """Returns its topic. The producer lingers, so that all servers get the same full batches."""
        if server not in self.backlogs:
            topic = self.create(Contender(server, isinstance(server, Kbroker)), BACKLOG_PARTITIONS, 1)
            self.ask("run", topic | {"producers": 1, "bytes": BACKLOG_BYTES * min(seconds / SECONDS, 1), "longest": PATIENCE / 2,
                                     "linger.ms": 500, "batch.size": 128 << 10})
            self.backlogs[server] = str(topic["topic"])
        server.forget_files()
        return self.backlogs[server]

    def run(self, load: FieldLoad, contender: Contender, seconds: float, mib: int = 0, longest: float = 0) -> Figures:
        """The counters of the disk cover the lead-in, the measurement and the write-back of both."""
        server = contender.server
        if load.local:
            return run_local(load, contender, seconds)
        size = (mib << 20) * (load.long and contender.name == Kbroker.name)
        longest = max(seconds, longest)
        options: dict[str, object] = {
            "producers": 4, "rate": load.rate, "tail": int(self.tail), "durable": int(contender.durable), "lead": min(seconds / 3, 1),
            "seconds": seconds, "bytes": size, "longest": longest, "acks": "all", "linger.ms": 1, "compression.type": load.codec,
            # The batches of all partitions fit into a producer's buffer.
            "batch.size": (128 if load.partitions <= 100 else 16) << 10}
        if load.tls:
            options |= {"server": server.tls_target(), "trust": CERTIFICATE}
        if load.backlog:
            options |= {"producers": 1, "tail": 0, "backlog": self.cold_backlog(server, seconds), "backlog_partitions": BACKLOG_PARTITIONS}
        with self.topic(contender, load) as topic:
            if load.backlog or not load.rate:
                touch_free_memory(int(BACKLOG_BYTES * min(seconds / SECONDS, 1)))
            before = server.disk_counters()
            settle(seconds)
            compiling, began = compiler_seconds(server), time.monotonic()
            found = self.ask("run", topic | options, PATIENCE + longest)
            if isinstance(server, Kafka):
                found["compiling"] = (compiler_seconds(server) - compiling) / (time.monotonic() - began)
            written, writes, flushes = (new - old for new, old in zip(server.disk_counters(), before))
        return found | {"bytes_per_byte": written / found["stored"] / (KEY_BYTES + VALUE_BYTES),
                        "writes_per_record": writes / found["stored"], "flushes_per_record": flushes / found["stored"]}


def run_local(load: FieldLoad, contender: Contender, seconds: float) -> Figures:
    """One program on the server's own machine: on kbroker's device, or with five requests under way to Kafka."""
    words = ["--json", "bench", "compare", f"--size={VALUE_BYTES}", "--batch-size=256K", f"--duration={seconds * 1000:.0f}ms",
             f"--max-bytes={LOCAL_BYTES}", "--rounds=1", f"--flush={'sync' if contender.durable else 'async'}",
             "--consume" if load.local == "read" else "--in-flight=5"]
    if isinstance(contender.server, Kbroker):
        output = contender.server.machine.run(" ".join(["kbroker", *words, "devices"]))
    else:
        touch_free_memory(int(LOCAL_BYTES * min(seconds / SECONDS, 1)))
        output = call([CLIENT, *words, contender.server.target(contender.durable)])
    found = json.loads(output)["results"][0]["rounds"][0]
    return {figure: found[figure] for figure in ("records_per_second", "p50_us", "p99_us")}
