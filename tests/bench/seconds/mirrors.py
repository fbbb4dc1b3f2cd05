# SPDX-License-Identifier: GPL-2.0-only
"""kbroker's mirror and MirrorMaker 2, which copy the same topic from Kafka to kbroker."""
import functools
import os
import random
import subprocess
import time

from bench_lib import BUILD, call
from rows import Row, Stage
from timed.results import Figures
from timed.rounds import Contender
from timed.servers import CACHE, DATA, JAVA, LOGS, PATIENCE, Kafka, Processes, Server
from timed.topics import delete_topic, topic
from timed.usage import busy_seconds

MIRROR_JARS = f"{CACHE}/mirrormaker"
PARTITIONS = 4
# For --seconds 1
RECORDS = 6_000_000


def fill(kafka: Server, name: str, scale: float) -> int:
    """Returns the number of records."""
    count, chance = int(RECORDS * min(max(scale, 0.25), 2)) // PARTITIONS, random.Random(1)
    block = "".join(f"{chance.getrandbits(400):0100x}\n" for _ in range(1000))
    with open(f"{DATA}/lines", "w", encoding="ascii") as file:
        file.writelines([block] * (count // 1000))
    for partition in range(PARTITIONS):
        call(["kcat", "-P", "-b", kafka.target(), "-t", name, "-p", str(partition),
              "-X", "enable.idempotence=true", "-l", file.name], stderr=subprocess.STDOUT)
    os.unlink(file.name)
    os.sync()
    return count // 1000 * 1000 * PARTITIONS


class Mirror(Processes):
    name, prefix = "", ""

    def __init__(self, stage: Stage, source: Server, name: str) -> None:
        super().__init__()
        self.machine, self.target = stage.kbroker.machine, stage.kbroker.target()
        self.source, self.topic, self.copy = source.target(), name, self.prefix + name

    def start(self) -> None:
        raise NotImplementedError

    def peak_kib(self) -> int:
        raise NotImplementedError

    def copied(self) -> int:
        """The sum of the copy's high watermarks"""
        return int(self.machine.run(f"records {self.copy}"))

    def wait(self, records: int) -> tuple[int, float, float]:
        """Until so many are copied: their number, the time, and the host's processor time"""
        end = time.monotonic() + PATIENCE
        while (count := self.copied()) < records:
            if time.monotonic() > end or any(process.poll() is not None for process in self.processes):
                raise SystemExit(f"{self.name} has copied only {count} records: see {LOGS}")
            time.sleep(0.1)
        return count, time.monotonic(), busy_seconds()

    def measure(self, records: int) -> Figures:
        began = time.monotonic()
        self.start()
        start_s = self.wait(1)[1] - began
        self.wait(records // 10)
        early_kib = self.peak_kib()
        first, last = self.wait(records // 3), self.wait(records)
        count, seconds, busy = max(last[0] - first[0], 1), last[1] - first[1], last[2] - first[2]
        return {"records_per_second": count / seconds, "cpu_us": busy / count * 1e6, "start_s": start_s,
                "early_mib": early_kib / 1024, "mib": self.peak_kib() / 1024}


class KbrokerMirror(Mirror):
    name = "kbroker mirror"

    def start(self) -> None:
        self.machine.run(f"mirror {self.source} {self.topic}")

    def peak_kib(self) -> int:
        return int(self.machine.run("mirror_kib"))

    def __exit__(self, error: object = None, *_: object) -> None:
        if not error:
            self.machine.run("mirror_end")


class MirrorMaker(Mirror):
    name, prefix = "MirrorMaker 2", "kafka."

    def start(self) -> None:
        settings: dict[str, object] = {
            "clusters": "kafka, kbroker", "kafka.bootstrap.servers": self.source, "kbroker.bootstrap.servers": self.target,
            "kafka->kbroker.enabled": "true", "kafka->kbroker.topics": self.topic, "tasks.max": 2, "replication.factor": 1,
            # No worker runs for the other direction.
            "kbroker->kafka.emit.heartbeats.enabled": "false",
            "kbroker.producer.batch.size": 1 << 19, "kbroker.producer.linger.ms": 20,
            "kbroker.producer.send.buffer.bytes": -1, "kafka.consumer.receive.buffer.bytes": -1, "kafka.consumer.max.poll.records": 5000,
        }
        for kind in "checkpoints.topic", "heartbeats.topic", "offset-syncs.topic", "offset.storage", "status.storage", "config.storage":
            settings[f"{kind}.replication.factor"] = 1
        with open(f"{DATA}/mm2.properties", "w", encoding="ascii") as file:
            file.writelines(f"{key}={value}\n" for key, value in settings.items())
        self.spawn("mirrormaker", [JAVA, "-Xms256M", "-Xmx2G", *Kafka.OPTIONS[2:], "-cp", f"{MIRROR_JARS}/*",
                                   "org.apache.kafka.connect.mirror.MirrorMaker", file.name])

    def peak_kib(self) -> int:
        with open(f"/proc/{self.processes[0].pid}/status", encoding="ascii") as status:
            return next(int(line.split()[1]) for line in status if line.startswith("VmHWM:"))


def mirrors(stage: Stage) -> list[Contender]:
    def run(kind: type[Mirror], kafka: Server, seconds: float) -> Figures:
        """Each run has a new topic, because a mirror would resume where it has stopped."""
        with topic(kafka, PARTITIONS) as name:
            records, mirror = fill(kafka, name, seconds), kind(stage, kafka, name)
            with mirror:
                found = mirror.measure(records)
        delete_topic(stage.kbroker, mirror.copy)
        return found

    kinds = {KbrokerMirror: f"{BUILD}/tools/kbroker-mirror", MirrorMaker: MIRROR_JARS}
    return [Contender(kind.name, functools.partial(run, kind, kafka), stage.kbroker, unit="")
            for kafka in stage.kafka() for kind, path in kinds.items() if os.path.exists(path)]


MIRROR = Row("mirror", "from Kafka to kbroker", mirrors, seconds=1, rounds=1, warms_up=False)
