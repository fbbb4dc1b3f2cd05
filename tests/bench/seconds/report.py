# SPDX-License-Identifier: GPL-2.0-only
"""The tables and plots of what seconds.json holds."""
import os
import statistics
import textwrap
from typing import Any

import bars
import queues
from bench_lib import print_table
from field_report import Field, print_markup

TITLES = {"broker": "Small requests, one broker", "cluster": "Small requests, three replicas",
          "processors": "Small requests, one processor"}
MACHINES = {"uml": "a user-mode Linux", "kvm": "a virtual machine", "tcg": "an emulated machine, whose times mean nothing"}
UNFAIR = (
    "Unfair to kbroker: it runs in {machine}, and the peers run on the host. Its requests pass two TCP stacks and its "
    "writes two file systems, and its processor time includes both. "
    "The floor shows what that costs.",
    "Unfair to Kafka: its many threads share the processors with the client. With small durable "
    "requests it has flush.messages=1, which few use, and its flushes cannot overlap.",
    "Unfair to both: the machine's memory has huge pages, and its disk is a file that the host has allocated already. The memory "
    "of a peer is that of its process, with Kafka's heap of 1 GiB; "
    "kbroker's leaves out the kernel that it runs in.",
)
ACKNOWLEDGEMENTS = (
    "A worker waits after each turn until the server has confirmed its acknowledgements, and they are on disk then, with two "
    "exceptions. With 'one fsync' it waits only at the end of the run. A single server of NATS confirms at once, whatever its "
    "settings, and writes up to 100 ms later; only a replicated consumer waits for the disk. Workers of the device run in "
    "kbroker's machine. No peer keeps keys in order."
)


def medians(row: dict[str, Any], figure: str, unit: float = 1) -> dict[str, float]:
    return {name: statistics.median(each[figure] for each in rounds) / unit for name, rounds in row["servers"].items() if rounds}


def print_loads(rows: list[dict[str, Any]]) -> None:
    lines = [("load", "server", "records/s", "spread", "CPU µs", "median ms", "99 % ms", "99.9 % ms")]
    for row in rows:
        for name, rate in medians(row, "records_per_second").items():
            rates = [each["records_per_second"] for each in row["servers"][name]]
            p50, p99, p999 = (bars.number(medians(row, figure, 1000)[name]) for figure in ("p50_us", "p99_us", "p999_us"))
            lines.append((row["name"] if name == "kbroker" else "", name,
                          bars.number(rate), f"{(max(rates) - min(rates)) / rate:.0%}",
                          "" if row["rate"] else bars.number(medians(row, "cpu_us")[name]), p50, p99, p999))
    print_table(lines)


def print_small_markup(results: dict[str, Any]) -> None:
    """The manual's table of small requests"""
    def cells(row: dict[str, Any]) -> dict[str, str]:
        if row["rate"]:
            return {name: ", ".join(bars.number(medians(row, figure, 1000)[name]) for figure in ("p50_us", "p99_us")) +
                    " (behind)" * (rate < 0.95 * row["rate"]) for name, rate in medians(row, "records_per_second").items()}
        return {name: f"{bars.number(rate)} ({bars.number(medians(row, 'cpu_us')[name])})"
                for name, rate in medians(row, "records_per_second").items()}

    names = ["kbroker", *results["peers"], "floor"]
    lines = [["What", *names]]
    for part, title in TITLES.items():
        rows = [row for row in results["loads"].values() if row["part"] == part]
        lines += [[f"**{title}:** records a second (processor µs a record)"]] * bool(rows)
        lines += [[row["name"] + ": median and 99th percentile, ms" * bool(row["rate"]), *(cells(row).get(name, "") for name in names)]
                  for row in rows]
    lines += [["**Start, memory and flushes**"]] * bool(results["facts"])
    print_markup(lines + [[what, *(bars.number(of[name]) if name in of else "" for name in names)] for what, of in results["facts"].items()])


def tails(row: dict[str, Any]) -> dict[str, float]:
    """A server that falls behind the rate has a backlog rather than a latency, and is marked."""
    rates = medians(row, "records_per_second")
    return {name + " (behind)" * (rates[name] < 0.95 * row["rate"]): ms for name, ms in medians(row, "p99_us", 1000).items()}


def draw(path: str, title: str, note: str, groups: dict[str, dict[str, float]]) -> None:
    if groups:
        with open(path, "w", encoding="utf-8") as out:
            out.write(bars.draw(title, note, groups, columns=2))


def print_queue_ratios(groups: dict[str, dict[str, float]]) -> None:
    def ratio(rates: dict[str, float], name: str, *others: str) -> str:
        """To the best of the others that have run"""
        best = max(rates.get(other, 0) for other in others)
        return f"{rates[name] / best:.2f}" if best and name in rates else ""

    ours = queues.DEVICE, queues.NETWORK, queues.DEVICE_ONCE
    lines = [("load", "way", "to the better durable peer", f"to {queues.NATS_ALONE}", f"{queues.KEYS:,} keys to none")]
    for load, rates in groups.items():
        lines += [("" if number else load, name, ratio(rates, name, queues.KAFKA, queues.NATS_DURABLE) * (name != queues.DEVICE_ONCE),
                   ratio(rates, name, queues.NATS_ALONE), ratio(rates, name + queues.IN_ORDER, name)) for number, name in enumerate(ours)]
    print()
    print_table(lines)
    print()
    one, many = (groups[queues.shape_name(workers, 1)] for workers in (1, 64))
    for name in queues.DEVICE, queues.DEVICE_ONCE:
        print(f"{name}: 64 workers have {many[name] / one[name]:.2f} times the rate of one, with one job at a time.")


def show_queues(results: dict[str, Any], folder: str, where: str) -> None:
    lines, groups = [("load", "server", "jobs/s", "spread")], {}
    for load, servers in results["queues"].items():
        groups[load] = medians({"servers": servers}, "jobs_per_second")
        for number, (name, rate) in enumerate(groups[load].items()):
            rates = [each["jobs_per_second"] for each in servers[name]]
            lines.append(("" if number else load, name, bars.number(rate), f"{(max(rates) - min(rates)) / rate:.0%}"))
    print("\nQueues\n")
    print_table(lines)
    print_queue_ratios(groups)
    print("\n" + textwrap.fill(ACKNOWLEDGEMENTS, 110))
    draw(f"{folder}/queues-rates.svg", "Queues: jobs of 100 bytes a second (more is better)", where,
         {load: rates for load, rates in groups.items() if rates})
    if results["takeovers"]:
        queue, pipe = (statistics.median(each[key] for each in results["takeovers"]) for key in ("queue_us", "pipe_us"))
        print(f"\nFrom SIGKILL to the job's next delivery: {queue:,.0f} µs, {queue / pipe:.2f} times a pipe's end of file ({pipe:,.0f} µs).")


def show_mirrors(mirrors: dict[str, dict[str, float]]) -> None:
    columns = {"records/s": "records_per_second", "CPU µs": "cpu_us", "first record, s": "start_s", "MiB at a tenth": "early_mib",
               "MiB at the end": "mib"}
    print("\nFrom Kafka to kbroker\n")
    print_table([("mirror", *columns)] + [(name, *(bars.number(of[key]) for key in columns.values())) for name, of in mirrors.items()])
    ours, theirs = mirrors.values()
    print(f"\nkbroker mirror copies {ours['records_per_second'] / theirs['records_per_second']:.2f} times the records a second of "
          f"MirrorMaker 2, with {ours['mib'] / theirs['mib']:.3f} times its memory.")


def show_backups(small: dict[str, int], rounds: list[dict[str, int]]) -> None:
    def rate(what: str) -> float:
        return statistics.median(each["bytes"] / each[what] for each in rounds)

    def share(what: str, checksum: str) -> str:
        return f"{statistics.median(each[f'{what}-{checksum}'] / each[what] for each in rounds):.0%}"

    print(f"\nBackups of {rounds[0]['bytes'] / 1e6:,.0f} MB\n")
    print_table([("what", "MB/s", "floor, MB/s", "of the floor", "of a floor with CRC-32C", "MiB at a tenth", "MiB")] +
                [(what, bars.number(rate(what)), bars.number(rate(f"{what}-sha256")), share(what, "sha256"), share(what, "crc32c"),
                  bars.number(small[f"{what}-kib"] / 1024), bars.number(max(each[f"{what}-kib"] for each in rounds) / 1024))
                 for what in ("backup", "restore")])


def show_field(field: Field) -> None:
    print("\nRecords of 1 KiB, or jobs of 100 bytes in a queue. "
          "kbroker syncs before it acknowledges, and Kafka does not.\n")
    field.print_all()
    field.print_ratios()


def combine(old: Any, new: Any) -> Any:
    """The results of two runs as those of one, with the rounds of both"""
    if isinstance(new, dict):
        return old | {key: combine(old[key], value) if key in old else value for key, value in new.items()}
    return old + new if isinstance(new, list) else new


def show(results: dict[str, Any], folder: str) -> None:
    machine = MACHINES[results["machine"]]
    where = f"kbroker runs in {machine}, the peers on its host with {results['host']}."
    if (field := Field(results["field"])).rows:
        show_field(field)
    where = f"One partition. {where}"
    for part, title in TITLES.items():
        rows = [row for row in results["loads"].values() if row["part"] == part]
        if not rows:
            continue
        print(f"\n{title}\n")
        print_loads(rows)
        draw(f"{folder}/{part}-rates.svg", f"{title}: records of 100 bytes a second (more is better)", where,
             {row["name"]: medians(row, "records_per_second") for row in rows if not row["rate"]})
        draw(f"{folder}/{part}-latency.svg", f"{title}: ms until 99 % are acknowledged (less is better)", where,
             {row["name"]: tails(row) for row in rows if row["rate"]})
    if results["queues"]:
        show_queues(results, folder, where)
    if len(results["mirrors"]) > 1:
        show_mirrors(results["mirrors"])
    if results["backups"].get("whole"):
        show_backups(results["backups"]["tenth"][0], results["backups"]["whole"])
    if results["loads"]:
        print_small_markup(results)
    print()
    for kind, rates in results["writers"].items():
        one, two = (statistics.median(rates[count]) for count in "12")
        print(f"Two writers to two {kind} have {two / one:.2f} times the speed of one, which writes {one / 1e6:,.0f} MB a second.")
    versions = "".join(f" {name} is {version}." for name, version in results["peers"].items())
    commits = " and ".join(dict.fromkeys(results["commits"]))
    for words in (f"The host has {results['host']}. kbroker is {commits}.{versions} "
                  "Each figure is the median of its rounds. CPU is the broker's processor time for "
                  "a record; with small requests it is the host's, without the client's. JIT is "
                  "the share of one processor that Kafka's compilers still take, and 'stolen' is "
                  "the share that a virtual host has lost to its neighbours.",
                  *(each.format(machine=machine) for each in UNFAIR if versions),
                  *results["warnings"], f"{os.path.relpath(folder)} has the plots."):
        print("\n" + textwrap.fill(words, 110))
