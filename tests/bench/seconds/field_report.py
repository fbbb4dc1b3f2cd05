# SPDX-License-Identifier: GPL-2.0-only
"""The tables and the plot of the loads of field.py. The tables for the manual are in its markup."""
import statistics
from collections.abc import Sequence

import bars
from bench_lib import print_table
from field import FIELD_LOADS, RATE, FieldLoad
from loads import Figures

NAMES = ("kbroker", "kbroker, async", "Kafka", "Kafka, synced", "NATS", "NATS, synced")
# The heading of a figure, and its unit
COLUMNS = {"p50_us": ("median ms", 1000), "p99_us": ("99 % ms", 1000), "delivery_p99_us": ("99 % read", 1000), "cpu_us": ("CPU µs", 1),
           "client_us": ("client µs", 1), "compiling": ("JIT %", 0.01), "bytes_per_byte": ("bytes/byte", 1), "writes_per_record": ("writes/rec", 1),
           "flushes_per_record": ("flushes/rec", 1), "sent_mib": ("MiB", 1), "seconds": ("s", 1)}


def print_markup(rows: Sequence[Sequence[str]]) -> None:
    print("\n.. csv-table::\n   :header-rows: 1\n   :delim: ;\n")
    for row in rows:
        print(f"   {'; '.join([*row, *[''] * (len(rows[0]) - len(row))])}".rstrip())


class Field:
    """The rounds by the names of load and contender"""

    def __init__(self, rounds: dict[str, dict[str, list[Figures]]]) -> None:
        self.rounds = rounds
        self.loads = [load for load in FIELD_LOADS if any(rounds.get(load.name, {}).values())]

    def median(self, load: str, name: str, figure: str) -> float | None:
        found = [each[figure] for each in self.rounds.get(load, {}).get(name, []) if figure in each]
        return statistics.median(found) if found else None

    def medians(self, load: FieldLoad, figure: str, unit: float = 1) -> dict[str, float]:
        return {name: found / unit for name in NAMES if (found := self.median(load.name, name, figure)) is not None}

    def behind(self, load: FieldLoad, name: str) -> str:
        """A server that falls behind the rate has a backlog rather than a latency."""
        return " (behind)" * (load.rate == RATE and self.medians(load, "records_per_second")[name] < 0.95 * RATE)

    def print_all(self) -> None:
        lines = [["load", "server", "records/s", "spread", *(heading for heading, _ in COLUMNS.values())]]
        for load in self.loads:
            for name, rate in self.medians(load, "records_per_second").items():
                rates = [each["records_per_second"] for each in self.rounds[load.name][name]]
                cells = (self.medians(load, figure, unit).get(name) for figure, (_, unit) in COLUMNS.items())
                lines.append([load.name, name, bars.number(rate), f"{(max(rates) - min(rates)) / rate:.0%}",
                              *("" if cell is None else bars.number(cell) for cell in cells)])
        print_table(lines)

    def print_figures(self) -> None:
        paced = [load for load in self.loads if load.rate]
        sections = (
            ("**Records a second**", [load for load in self.loads if load.rate != RATE], {"records_per_second": 1}),
            ("**Acknowledgement:** median and 99th percentile, ms", paced, {"p50_us": 1000, "p99_us": 1000}),
            ("**Disk:** bytes for a byte, writes and flushes for a record", [load for load in paced if not load.backlog],
             {"bytes_per_byte": 1, "writes_per_record": 1, "flushes_per_record": 1}))
        names = [name for name in NAMES if any(self.rounds[load.name].get(name) for load in self.loads)]
        rows = [["What", *names]]
        for heading, loads, figures in sections:
            rows += [[heading]] * bool(loads)
            for load in loads:
                found = [self.medians(load, figure, unit) for figure, unit in figures.items()]
                rows.append(["the producer beside the backlog" if load.backlog and loads is paced else load.title,
                             *(", ".join(bars.number(of[name]) for of in found) + self.behind(load, name) * ("p50_us" in figures)
                               if name in found[0] else "" for name in names)])
        print_markup(rows)

    def print_ratios(self) -> None:
        def ratio(ours: float | None, other: float | None) -> str:
            return f"{ours / other:.2f}" if ours and other else "not measured"

        def to_kafka(*loads: str) -> str:
            return ", ".join(ratio(*(self.median(load, name, "records_per_second") for name in ("kbroker", "Kafka"))) for load in loads)

        def to_one(figure: str, *loads: str) -> str:
            return ", ".join(ratio(self.median(load, "kbroker", figure), self.median("paced-1", "kbroker", figure)) for load in loads)

        print_markup([
            ("Durable kbroker", "Ratio"),
            ("records a second against Kafka's default: 1, 100 and 1,000 partitions", to_kafka("full-1", "full-100", "full-1000")),
            (f"median acknowledgement at {RATE:,} a second: 100 and 1,000 partitions against one", to_one("p50_us", "paced-100", "paced-1000")),
            ("its 99th percentile, 1,000 partitions against one", to_one("p99_us", "paced-1000")),
            ("bytes written for each byte at that rate, 1,000 partitions", ratio(self.median("paced-1000", "kbroker", "bytes_per_byte"), 1)),
            ("records a second with zstd against Kafka's default", to_kafka("zstd")),
            ("cold backlog against Kafka", to_kafka("backlog")),
            ("three replicas with 100 partitions against Kafka's default", to_kafka("replicas"))])

    def groups(self) -> dict[str, dict[str, float]]:
        """For bars.draw()"""
        groups = {load.title: self.medians(load, "records_per_second") for load in self.loads if load.rate != RATE}
        for load in (load for load in self.loads if load.rate == RATE):
            groups[f"{load.title}: median ms"] = {name + self.behind(load, name): ms for name, ms in self.medians(load, "p50_us", 1000).items()}
        return groups
