# SPDX-License-Identifier: GPL-2.0-only
"""The rows of "make bench". Each function here prepares a subject's topics, and returns its run."""
import contextlib
import dataclasses
import subprocess
import time
from collections.abc import Callable, Sequence
from functools import partial

import floors
import programs
from bench_lib import call
from clusters import NODES, kill
from failovers import failover, terminate
from java_clients import java_produce, java_share
from subjects import ASYNC, FLOOR, KAFKA, SERVE, SYNCED, TEMPORARY, Served, Subject, memory_mib
from timed.clients import LIGHT, RATE, VALUE_BYTES, Meter, first_round, lead_in_ms, run_light
from timed.results import Figures
from timed.rounds import Run
from timed.servers import CERTIFICATE, Server
from timed.topics import create_topic, delete_topic
from timed.usage import wait_until_idle, write_back
from timing import beside_deletion, throughput
from wire import MIB, MIB_RECORDS, SMALL_BYTES, Fetcher, Writer, connect, fill_batches

# These sizes are a quarter of kbroker-serve's default --memory, and twice that memory.
SMALL_MIB, LARGE_MIB = 64, 512
JOURNAL_MIB = 256
# It computes until its input ends, and fails if the loop has not lasted that long.
BUSY_SCRIPT = "while :; do :; done & echo busy; read -r; kill $!; wait $!; [ $? = 143 ]"
ONE_REQUEST = "--clients=1", "--in-flight=1"
Prepare = Callable[[Subject], Run]


def topic_words(subject: Subject, topic: str, partitions: int) -> list[str]:
    return ["--keyed", f"--topic={topic}", f"--partitions={partitions}",
            f"--replication-factor={subject.server.replicas}"]


def fill(subject: Subject, topic: str, partitions: int, size: int, *more: str) -> int:
    """Write that many bytes, and return the number of records."""
    return int(first_round(call(
        [LIGHT, "--json", "bench", "compare", subject.server.target(), "--rounds=1",
         *topic_words(subject, topic, partitions), f"--size={VALUE_BYTES}", "--lead-in=0",
         "--duration=1h", f"--max-bytes={size // subject.shrink}", *more]))["produced"])


def grow_journal(subject: Subject) -> None:
    """A new journal writes zeros ahead of its records, until it has its full size.

    Only small appends pass it, and only small rounds write the zeros.
    """
    fill(subject, subject.topic(24), 24, JOURNAL_MIB * MIB * 9 // 8, *ONE_REQUEST,
         "--batch-size=128K")


def keyed(partitions: int, subject: Subject, rate: int = 0, tls: bool = False,
          more: Sequence[str] = ("--tail",)) -> Run:
    server, topic = subject.server, subject.topic(partitions)
    # Kafka syncs several files for a new partition, some of them after its first record.
    fill(subject, topic, partitions, 4 * partitions * VALUE_BYTES)
    words = ([f"SSL://{server.tls_target()}", f"--ca={CERTIFICATE}"] if tls else
             [server.target()])
    words += [*topic_words(subject, topic, partitions), f"--max-bytes={subject.room}",
              *[f"--rate={rate}"] * bool(rate), *more]
    return lambda seconds: run_light(server, seconds, *words)


def replicated(partitions: int, subject: Subject, rate: int = 0) -> Run:
    """The floor has no consumer."""
    return keyed(partitions, subject, rate,
                 more=["--tail"] * (subject.name != FLOOR) + ["--jitter"] * bool(rate))


def lone_writer(subject: Subject) -> Run:
    return keyed(1, subject, more=[*ONE_REQUEST, "--batch-size=1"])


def beside_busy_program(subject: Subject) -> Run:
    """A run has two parts. The first one has no such program, and gives "usual_p50_us"."""
    def run(seconds: float) -> Figures:
        assert isinstance(subject.server, Served)
        usual = write(seconds)
        with subprocess.Popen(subject.server.command("exec", "bash", "-c", BUSY_SCRIPT),
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE) as program:
            assert program.stdout
            program.stdout.readline()
            found = write(seconds)
            program.communicate()
        if program.returncode:
            raise SystemExit(f"the busy program has ended with {program.returncode}")
        return found | {"usual_p50_us": usual["p50_us"],
                        "produced": usual["produced"] + found["produced"]}

    write = lone_writer(subject)
    return run


def small_records(subject: Subject) -> Run:
    run = keyed(1, subject, more=["--tail", f"--size={SMALL_BYTES}", "--batch-size=16K"])
    return lambda seconds: run(seconds) | {"value_bytes": SMALL_BYTES}


def idle(subject: Subject) -> Run:
    def run(seconds: float) -> Figures:
        meter = Meter(subject.server)
        meter.mark()
        time.sleep(seconds)
        meter.mark()
        found = meter.add_to({"records_per_second": 1, "seconds": seconds})
        del found["records_per_second"]
        found["processors"] = found.pop("cpu_us") / 1e6
        return found

    fill(subject, subject.topic(NODES), NODES, MIB)
    return run


def fetch(mib: int, subject: Subject, tls: bool = False, partitions: int = 1,
          batch_records: int = MIB_RECORDS) -> Run:
    def run(seconds: float) -> Figures:
        meter = Meter(subject.server)
        throughput(fetcher.fetch, lead_in_ms(seconds) / 1000)
        meter.mark()
        found = throughput(fetcher.fetch, seconds)
        meter.mark()
        return meter.add_to(found)

    topic = subject.topic(partitions)
    records = fill_batches(subject.server, topic, partitions, batch_records,
                           mib * MIB // subject.shrink)
    link = subject.stack.enter_context(contextlib.closing(connect(subject.server, tls)))
    fetcher = Fetcher(link, topic, partitions, records)
    # The first pass finds the caches as the producers have left them.
    while fetcher.fetch() and fetcher.offsets[0]:
        pass
    return run


def deletion(subject: Subject) -> Run:
    def run(seconds: float) -> Figures:
        topic = subject.create(1)
        size = fill(subject, topic, 1, floors.DELETED_MIB * MIB) * VALUE_BYTES
        write_back(server)
        wait_until_idle([server], seconds)
        return beside_deletion(writer.write, partial(delete_topic, server, topic), size, seconds)

    server = subject.server
    link = subject.stack.enter_context(contextlib.closing(connect(server)))
    writer = Writer(link, subject.topic(1))
    for _ in range(2000 // subject.shrink):
        writer.write()
    return run


def start(make: Callable[[], Server], seconds: float) -> Figures:
    """Time a new broker until its first acknowledgement, and let it rest for that time."""
    began, server = time.monotonic(), make()
    with server:
        server.start()
        with contextlib.closing(connect(server)) as link:
            Writer(link, create_topic(server, 1))
        took = time.monotonic() - began
        time.sleep(seconds)
        return {"seconds": took, "mib": memory_mib(server)}


@dataclasses.dataclass(frozen=True)
class Row:
    """The seconds and the subjects are defaults. A row without "prepare" starts its own brokers.

    A cluster's floor takes the same load as the brokers, and its TLS is that between the nodes.
    A profile shows the time for each "unit", if there is one. kbroker-serve gets the "options".
    Rows with "shares_broker" and the same options use one kbroker-serve, and must write little.
    An extra row runs only if --row chooses it.
    """
    name: str
    seconds: float
    subjects: tuple[str, ...]
    prepare: Prepare | None
    floor: Callable[[contextlib.ExitStack, int], Run] | None = None
    tls: bool = False
    warms_up: bool = True
    grows_journal: bool = True
    rate: int = 0
    is_apart: bool = False
    unit: str = "record"
    options: tuple[str, ...] = ()
    shares_broker: bool = False
    is_extra: bool = False

    @property
    def is_cluster(self) -> bool:
        return self.name.startswith("cluster-")

    def takes(self, subject: str) -> bool:
        if subject in (KAFKA, SYNCED):
            return KAFKA in self.subjects
        if not self.is_cluster:
            return subject != FLOOR or bool(self.floor)
        return subject in self.subjects if subject == FLOOR else not subject.endswith(TEMPORARY)


PAIR = SERVE, KAFKA


def full(partitions: int, *more: str) -> Row:
    return Row(f"full-{partitions}", 1.5, (*PAIR, *more), partial(keyed, partitions), floors.disk)


def paced(partitions: int) -> Row:
    return Row(f"paced-{partitions}", 2, (*PAIR, FLOOR), partial(keyed, partitions, rate=RATE),
               floors.synced_file, rate=RATE)


def fetching(name: str, prepare: Prepare, *more: str) -> Row:
    return Row(f"fetch-{name}", 1, (*PAIR, *more), prepare, floors.copy, grows_journal=False)


def extra(row: Row) -> Row:
    return dataclasses.replace(row, is_extra=True)


# The failovers are the last rows of the clusters, because a Kafka node that restarts is cold. The
# starts come before the single Kafka that stays. TLS comes last, since Java then compiles again.
ROWS = [
    Row("cluster-2000", 1.5, (*PAIR, ASYNC, FLOOR), partial(replicated, NODES, rate=2000),
        rate=2000),
    Row("cluster-lone", 1, (*PAIR, ASYNC, SYNCED, FLOOR), lone_writer),
    Row("cluster-lone-apart", 1, (*PAIR, FLOOR), lone_writer, is_apart=True),
    Row("cluster-lone-tls", 1, (SERVE, FLOOR), lone_writer, tls=True),
    Row("cluster-full-3", 1.5, (*PAIR, SYNCED, FLOOR), partial(replicated, NODES)),
    Row("cluster-full-100", 1.5, (*PAIR, SYNCED), partial(replicated, 100)),
    Row("cluster-idle", 5, PAIR, idle, warms_up=False, grows_journal=False, unit="second"),
    *(Row(f"cluster-{name}", 1, PAIR, partial(failover, end), warms_up=False,
          grows_journal=False, unit="") for name, end in (("stop", terminate), ("kill", kill))),
    Row("start", 2, PAIR, None, warms_up=False),
    full(1, FLOOR),
    full(100),
    paced(1),
    *map(extra, (paced(100), paced(1000), full(1000))),
    Row("full-small", 1, PAIR, small_records),
    extra(fetching(str(SMALL_MIB), partial(fetch, SMALL_MIB), FLOOR)),
    fetching(str(LARGE_MIB), partial(fetch, LARGE_MIB), FLOOR),
    *(fetching(f"{count}k", partial(fetch, LARGE_MIB, partitions=6, batch_records=count))
      for count in (16, 1)),
    Row("java-produce", 1.5, PAIR, partial(java_produce, VALUE_BYTES)),
    extra(Row("java-produce-small", 1, PAIR, partial(java_produce, SMALL_BYTES))),
    Row("java-share", 1, PAIR, java_share, grows_journal=False),
    Row("deletion", 1, (*PAIR, FLOOR), deletion, floors.deletion, warms_up=False),
    Row("backup", 1, (SERVE, FLOOR), programs.backup, floors.file_copy, warms_up=False,
        grows_journal=False, options=programs.BACKUP_OPTIONS),
    *(Row(name, 1, PAIR, prepare, options=programs.PYTHON_OPTIONS, shares_broker=True)
      for name, prepare in (("python-send", programs.python_send),
                            ("python-read", programs.python_read))),
    Row("produce", 1, PAIR, programs.produce, shares_broker=True),
    Row("produce-json", 1, PAIR, partial(programs.produce, as_json=True), shares_broker=True),
    Row("consume", 1, PAIR, programs.consume, grows_journal=False, shares_broker=True),
    Row("busy", 1, (SERVE,), beside_busy_program, shares_broker=True),
    extra(Row("tls-produce", 1, PAIR, partial(keyed, 100, tls=True), tls=True)),
    Row("tls-fetch", 1, PAIR, partial(fetch, SMALL_MIB, tls=True), tls=True, grows_journal=False),
]
# Java compiles a method after a number of calls, so small requests warm Kafka up soonest.
WARM_UP: list[Prepare] = [
    partial(keyed, 1, rate=RATE), partial(keyed, 100, rate=RATE), partial(keyed, 100)]
CLUSTER_WARM_UP: list[Prepare] = [
    lone_writer, partial(replicated, NODES, rate=2000),
    partial(replicated, 100), partial(replicated, NODES)]
