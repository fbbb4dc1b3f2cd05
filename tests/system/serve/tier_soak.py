# SPDX-License-Identifier: GPL-2.0-only
"""Many times the disk's size passes through three nodes into MinIO, amid kills and outages.

librdkafka reads it back during the faults, and Java's client and cat afterwards. A second topic
meets the rollbacks, clones and unclean elections of tier_forks.py, and so does a standalone broker.
The seed repeats the records and the order of the faults, though not their timing.
"""
import argparse
import concurrent.futures
import contextlib
import os
import random
import shutil
import signal
import subprocess
import threading
import time
import zlib
from pathlib import Path

from confluent_kafka import Producer
from listener_client import Connection
from minio_lib import MISSING, Minio
from s3_lib import write_config
from serve_lib import MIB, PATIENCE, UID, WORK, run, spawn
from tap import diag, equal, skip_all
from tier_client import EARLIEST_LOCAL, list_offset
from tier_forks import Site, standalone
from waits import wait_for

CACHE = Path(os.environ["KB_CACHE"])
PORTS = 9092, 9093, 9094
SERVERS = ",".join(f"127.0.0.1:{port}" for port in PORTS)
PARTITIONS = 3
LARGEST = 64 << 10
# librdkafka 2.0 spins while it has more batches than it may send.
IN_FLIGHT = 2 * MIB
CREATE = f"""kbroker topic create t --partitions {PARTITIONS} --replication-factor 3 \
    --config remote.storage.enable=true --config retention.ms=-1 --config local.retention.ms=1000 \
    --config local.retention.bytes=1 --config segment.bytes={2 * MIB} \
    --config file.delete.delay.ms=0 --config min.insync.replicas=2"""
SENDING = threading.Lock()
KILL_SERVICES = """for process in /proc/[0-9]*; do
    mapfile -d '' words <$process/cmdline || continue
    [[ $words != *kbroker || ${words[*]} != *' tier run'* ]] || services+=(${process#/proc/})
done
kill -KILL ${services[*]}"""


class Ledger:
    """What one partition must contain, and what the brokers have acknowledged of it"""

    def __init__(self, number, size):
        self.number, self.random = number, random.Random(f"{options.seed} {number}")
        self.text = self.random.randbytes(MIB).hex().encode()
        # The record at an offset begins after so many bytes.
        self.places = [0]
        while self.places[-1] < size:
            self.places.append(self.places[-1] + self.random.randrange(20, LARGEST))
        self.count = len(self.places) - 1
        self.sent = self.acknowledged = self.checksum = self.local_start = 0
        self.mistakes = []
        # No record is sent that begins after this share of the bytes.
        self.share = 0

    def send(self, producer):
        head = b"%d %d " % (self.number, self.sent)
        at = self.random.randrange(MIB)
        size = self.places[self.sent + 1] - self.places[self.sent] - len(head) - 1
        value = head + self.text[at:at + size]
        producer.produce("t", value, partition=self.number, on_delivery=self.delivered)
        self.checksum = zlib.crc32(b"\n", zlib.crc32(value, self.checksum))
        self.sent += 1

    def delivered(self, error, message):
        """The answer to a repeated batch may lack the offset."""
        if error or message.offset() not in (self.acknowledged, None, -1):
            self.mistakes.append((self.number, self.acknowledged, message.offset(), error))
        self.acknowledged += 1

    def may_send(self):
        """The replicas of all partitions together may take three eighths of the disk."""
        local = self.places[self.sent] - self.places[self.local_start]
        return self.places[self.sent] < self.share * self.places[-1] and \
            local < options.disk * MIB // 8 // PARTITIONS and \
            self.places[self.sent] - self.places[self.acknowledged] < IN_FLIGHT

    def summary(self):
        return {"status": 0, "bytes": self.places[-1], "checksum": self.checksum}


def allow(ledgers, share):
    with SENDING:
        for ledger in ledgers:
            ledger.share = share


def follow_local_starts(ledgers, done):
    """Only a partition's leader answers, and any node may be down."""
    while not done.wait(0.2):
        for port in PORTS:
            with contextlib.suppress(OSError, EOFError), \
                    contextlib.closing(Connection(("127.0.0.1", port), 2)) as conn:
                for ledger in ledgers:
                    error, _, offset = list_offset(conn, "t", EARLIEST_LOCAL, ledger.number)
                    if not error:
                        ledger.local_start = offset


def produce(ledgers):
    producer = Producer({"bootstrap.servers": SERVERS, "enable.idempotence": True, "log_level": 2,
                         "message.timeout.ms": 0, "reconnect.backoff.max.ms": 500, "linger.ms": 20})

    def has_room():
        producer.poll(0 if any(map(Ledger.may_send, ledgers)) else 0.05)
        return [ledger for ledger in ledgers if ledger.may_send()]
    while any(ledger.sent < ledger.count for ledger in ledgers):
        for ledger in wait_for(has_room, PATIENCE, 0.001):
            with SENDING:
                if ledger.may_send():
                    ledger.send(producer)
    return producer.flush(PATIENCE)


def summary_of(process):
    """Return what Ledger.summary() does, for the lines that a reader prints."""
    size = checksum = 0
    while data := os.read(process.stdout.fileno(), MIB):
        size, checksum = size + len(data), zlib.crc32(data, checksum)
    return {"status": process.wait(), "bytes": size, "checksum": checksum}


def by_librdkafka(ledger):
    return subprocess.Popen(("kcat", "-CEq", "-b", SERVERS, "-m", str(PATIENCE), "-t", "t", "-o",
                             "0", "-p", str(ledger.number), "-c", str(ledger.count), "-X",
                             "auto.offset.reset=error", "-X", "reconnect.backoff.max.ms=500"),
                            stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)


def by_java(ledger):
    jars = [jar for name in ("kafka-clients", "slf4j-api")
            for jar in map(str, CACHE.glob(f"kafka-peer/{name}-*.jar"))]
    return subprocess.Popen(("java", "-Xmx256m", "-XX:+UseSerialGC", "-cp", ":".join(jars),
                             Path(__file__).with_name("ReadBack.java"), SERVERS, "t",
                             str(ledger.number)), stdout=subprocess.PIPE)


def by_cat(ledger):
    return spawn("exec", "--data", "data", "cat", f"/dev/kbroker/t/{ledger.number}.now",
                 stdin=subprocess.DEVNULL, stderr=None)


class Faults:
    """Each fault lasts for some seconds, and ends before the next one begins."""

    KINDS = ("node_crashes", "node_stops", "node_is_cut_off", "store_is_killed",
             "services_are_killed", "store_hangs", "power_is_cut", "node_rolls_back",
             "cluster_rolls_back", "cluster_is_cloned", "election_is_unclean",
             "standalone_rolls_back", "standalone_is_cloned")

    def __init__(self, minio, ledgers):
        self.minio, self.ledgers, self.random = minio, ledgers, random.Random(options.seed)
        self.alone = standalone(random.Random(f"{options.seed} alone"))
        self.site = Site(random.Random(f"{options.seed} cluster"), "data", PORTS,
                         f"{options.disk}M",
                         ("--remote-storage", "s3://bucket/soak", "--s3-config", "s3.conf"),
                         minio.directory / "bucket/soak")

    def lasts(self):
        time.sleep(self.random.uniform(1, 4))

    def node(self, *actions):
        number = self.random.randint(1, 3)
        for action in actions:
            self.site.node(action, number)
            if action != "start":
                self.lasts()

    def node_crashes(self):
        self.node("crash", "start")

    def node_stops(self):
        self.node("stop", "start")

    def node_is_cut_off(self):
        self.node("cut", "start")

    def services_are_killed(self):
        self.site.broker.sh(KILL_SERVICES)

    def store_is_killed(self):
        self.minio.kill()
        self.lasts()
        self.minio.start()

    def store_hangs(self):
        self.minio.process.send_signal(signal.SIGSTOP)
        self.lasts()
        self.minio.process.send_signal(signal.SIGCONT)

    def power_is_cut(self):
        self.site.cut_power()
        self.site.start()

    def node_rolls_back(self):
        self.site.node_rolls_back()

    def cluster_rolls_back(self):
        """The topic t gets no records meanwhile, so it must lose none."""
        allow(self.ledgers, 0)
        wait_for(lambda: all(each.acknowledged == each.sent for each in self.ledgers), PATIENCE)
        self.site.rolls_back()

    def cluster_is_cloned(self):
        self.site.is_copied()

    def election_is_unclean(self):
        self.site.elects_uncleanly()

    def befalls_standalone(self, fault):
        self.alone.goes_on()
        fault()

    def standalone_rolls_back(self):
        self.befalls_standalone(self.alone.rolls_back)

    def standalone_is_cloned(self):
        self.befalls_standalone(self.alone.is_snapshotted)

    def plan(self):
        faults = [getattr(self, kind) for kind in options.only or self.KINDS] * options.faults
        self.random.shuffle(faults)
        return faults


def soak(minio, pool):
    size, began = options.times * options.disk * MIB, time.monotonic()
    ledgers = [Ledger(number, size / PARTITIONS) for number in range(PARTITIONS)]
    faults = Faults(minio, ledgers)

    def progress():
        return sum(ledger.places[ledger.acknowledged] for ledger in ledgers) / size

    def note(text):
        diag(f"{time.monotonic() - began:4.0f} s, {progress():4.0%}: {text}")

    def start_readers(reader):
        return [pool.submit(summary_of, reader(ledger)) for ledger in ledgers]

    def check(who, readers):
        equal(f"{who} reads each record once, in order",
              [reader.result(PATIENCE + size / MIB / 10) for reader in readers],
              [ledger.summary() for ledger in ledgers])
        note(f"{who} has finished")

    faults.site.broker.sh(CREATE)
    done, plan, readers = threading.Event(), faults.plan(), []
    threading.Thread(target=follow_local_starts, args=(ledgers, done), daemon=True).start()
    writer = pool.submit(produce, ledgers)
    for number, fault in enumerate(plan, 1):
        # The producer is held back, so that it has records left for each fault.
        allow(ledgers, (number + 0.9) / (len(plan) + 1))
        wait_for(lambda: progress() >= number / (len(plan) + 1) or writer.done(), PATIENCE, 0.2)
        if writer.done() and writer.exception():
            break
        if number > len(plan) // 2 and not readers:
            readers = start_readers(by_librdkafka)
        faults.site.goes_on()
        note(fault.__name__.replace("_", " "))
        fault()
    allow(ledgers, 1)
    equal(f"{size / MIB:.0f} MiB are acknowledged, each record at its offset",
          (writer.result(PATIENCE), [each for ledger in ledgers for each in ledger.mistakes[:3]]),
          (0, []))
    wait_for(lambda: all(ledger.local_start == ledger.count for ledger in ledgers), PATIENCE)
    done.set()
    note("all records have left the disk")
    check("librdkafka", readers)
    check("Java's client", start_readers(by_java))
    check("cat", start_readers(by_cat))
    faults.site.is_whole()
    faults.site.stop()
    faults.alone.stop()


def main():
    diag(f"--seed {options.seed}")
    with Minio(CACHE / "s3-servers/bin/minio", WORK / "minio") as minio:
        shutil.chown(write_config("s3.conf", minio.endpoint), UID)
        soak(minio, concurrent.futures.ThreadPoolExecutor(PARTITIONS + 1))


parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("--seed", type=int, default=random.randrange(1 << 32))
parser.add_argument("--disk", type=int, default=256, metavar="MIB",
                    help="the size of the disk that the nodes share (default: %(default)s)")
parser.add_argument("--times", type=float, default=20, metavar="N",
                    help="write N times that size (default: %(default)s)")
parser.add_argument("--faults", type=int, default=2, choices=range(1, 1000), metavar="N",
                    help="cause each kind of fault N times (default: %(default)s)")
parser.add_argument("--only", action="append", choices=Faults.KINDS, metavar="KIND",
                    help="cause only these kinds of faults: %(choices)s")
options = parser.parse_args()
if not (CACHE / "s3-servers/bin/minio").exists():
    skip_all(MISSING)
run(main)
