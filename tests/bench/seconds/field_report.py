# SPDX-License-Identifier: GPL-2.0-only
"""The tables of the rows of field.py. The table of ratios has the manual's markup."""
import statistics
from collections.abc import Iterator, Sequence

import bars
from bench_lib import markup, print_table
from field import ALONE, REPLICATED, ROWS
from loads import Figures
from rows import Row
from usage import WARM

# The figures of one round, by the names of the contenders. A run that has failed has none.
Round = dict[str, Figures]

# The heading of a figure, and its unit
COLUMNS = {"records_per_second": ("records/s", 1), "p50_us": ("median ms", 1000),
           "p99_us": ("99 % ms", 1000), "cpu_us": ("CPU µs", 1),
           "own_us_per_record": ("client µs", 1), "compiling": ("JIT %", 0.01),
           "stolen": ("stolen %", 0.01),
           "bytes_per_byte": ("bytes/byte", 1), "writes_per_record": ("writes/rec", 1),
           "flushes_per_record": ("flushes/rec", 1), "seconds": ("s", 1)}
FULL_FIGURES = ("records_per_second", "cpu_us")
PACED_FIGURES = ("cpu_us", "p50_us", "p99_us", "bytes_per_byte")


def print_markup(rows: Sequence[Sequence[str]]) -> None:
    print(f"\n{markup(rows)}")


def describe(run: Figures) -> str:
    return ", ".join(f"{bars.number(run[figure] / unit)} {heading}"
                     for figure, (heading, unit) in COLUMNS.items() if figure in run)


def values(rounds: list[Round], figure: str) -> dict[str, list[float]]:
    """By contender, in the figure's unit"""
    names = dict.fromkeys(name for each in rounds for name in each)
    found = {name: [each[name][figure] / COLUMNS[figure][1] for each in rounds
                    if figure in each.get(name, {})] for name in names}
    return {name: figures for name, figures in found.items() if figures}


def medians(rounds: list[Round], figure: str) -> dict[str, float]:
    return {name: statistics.median(found) for name, found in values(rounds, figure).items()}


def label(row: Row, rounds: list[Round], name: str) -> str:
    """Mark a server that has a backlog rather than a latency, and a Kafka that still compiles."""
    is_behind = medians(rounds, "records_per_second")[name] < 0.95 * row.rate
    is_warming = medians(rounds, "compiling").get(name, 0) > 100 * WARM
    return name + " (behind)" * is_behind + " (warming)" * is_warming


def ratio_lines(row: Row, rounds: list[Round]) -> Iterator[list[str]]:
    """A ratio is taken within each round, so a slow minute of the host meets both of its sides."""
    ours, *others = dict.fromkeys(name for each in rounds for name in each)
    for other in others:
        for figure in PACED_FIGURES if row.rate else FULL_FIGURES:
            ratios = [each[ours][figure] / each[other][figure] for each in rounds
                      if figure in each.get(ours, {}) and each.get(other, {}).get(figure)]
            if ratios:
                found = medians(rounds, figure)
                yield [row.name, COLUMNS[figure][0],
                       *(f"{label(row, rounds, name)}: {bars.number(found[name])}"
                         for name in (ours, other)),
                       f"{statistics.median(ratios):.2f} ({min(ratios):.2f}-{max(ratios):.2f})"]


class Field:
    """The rounds by the names of their rows"""

    def __init__(self, rounds: dict[str, list[Round]]) -> None:
        self.rows = {row: rounds[row.name] for row in ROWS if rounds.get(row.name)}

    def print_all(self) -> None:
        lines = [["load", "contender", "rounds", "spread", *(head for head, _ in COLUMNS.values())]]
        for row, rounds in self.rows.items():
            for name, rates in values(rounds, "records_per_second").items():
                cells = (medians(rounds, figure).get(name) for figure in COLUMNS)
                lines.append([row.name, label(row, rounds, name), str(len(rates)),
                              f"{(max(rates) - min(rates)) / statistics.median(rates):.0%}",
                              *("" if cell is None else bars.number(cell) for cell in cells)])
        print_table(lines)

    def print_ratios(self) -> None:
        lines = [line for row, rounds in self.rows.items() for line in ratio_lines(row, rounds)]
        if ALONE in self.rows and REPLICATED in self.rows:
            lines += ratio_lines(REPLICATED, [
                {"kbroker": three.get("kbroker", {}), "one broker": one.get("kbroker", {})}
                for three, one in zip(self.rows[REPLICATED], self.rows[ALONE])])
        if lines:
            print_markup([["Load", "Figure", "Of", "Against", "Ratio (least-greatest)"], *lines])
