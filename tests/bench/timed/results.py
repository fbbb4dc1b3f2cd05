# SPDX-License-Identifier: GPL-2.0-only
"""The figures of every round and their conditions: how they are saved, loaded and shown."""
import dataclasses
import json
import os
import statistics
from collections.abc import Callable, Iterator

from bars import number
from timed.usage import IDLE, WARM

Table = list[list[str]]
Figures = dict[str, float]
# The figures of one round, by the names of the subjects
Round = dict[str, Figures]

# The figures that are saved, with the name and the size of the unit in which they are shown
FIGURES = {"records_per_second": ("thousand/s", 1000), "p50_us": ("ms median", 1000),
           "usual_p50_us": ("ms usual median", 1000),
           "p99_us": ("ms p99", 1000), "tail_us": ("ms p99.9", 1000),
           "max_us": ("ms max", 1000), "cpu_us": ("µs CPU", 1),
           "own_processors": ("% client", 0.01), "bytes_per_byte": ("bytes/byte", 1),
           "flushes_per_record": ("flushes/1,000", 0.001), "mib": ("MiB", 1),
           "segments_per_record": ("segments", 1), "processors": ("% CPU", 0.01),
           "compiling": ("% JIT", 0.01), "others": ("% others", 0.01),
           "client_compiling": ("% client's JIT", 0.01),
           "early_mib": ("MiB early", 1), "loaded_mib": ("MiB after loads", 1),
           "bytes_per_second": ("MB/s", 1e6), "start_s": ("s to start", 1),
           "stolen": ("% stolen", 0.01), "seconds": ("s", 1)}
# A median above this share of a processor is reported with the results.
DISTURBANCES = {"compiling": (WARM, "Java's compilers"), "others": (IDLE, "The other brokers"),
                "client_compiling": (WARM, "The compilers of Java's client"),
                "stolen": (0.2, "The hypervisor")}


def describe(run: Figures) -> str:
    return ", ".join(f"{number(run[figure] / size)} {unit}"
                     for figure, (unit, size) in FIGURES.items()
                     if (run.get(figure) or 0) > size / 1000)


def ratio(value: float) -> str:
    if value < 0.01:
        return f"{value:.3f}"
    return f"{value:.2f}" if value < 10 else f"{value:.0f}"


def cell(values: list[float], show: Callable[[float], str]) -> str:
    if len(values) < 2:
        return "".join(map(show, values))
    return f"{show(statistics.median(values))} ({show(min(values))}-{show(max(values))})"


def quotients(ours: list[float], theirs: list[float]) -> list[float]:
    return [our / their for our, their in zip(ours, theirs) if their]


def compact(table: Table) -> Table:
    """Leave out the lines and columns that have no figure."""
    columns = [each for each in zip(*(line for line in table if any(line[1:]))) if any(each[1:])]
    return [list(line) for line in zip(*columns)]


@dataclasses.dataclass
class Results:
    conditions: dict[str, str]
    rows: dict[str, list[Round]]

    def save(self, path: str) -> None:
        with open(f"{path}.new", "w", encoding="utf-8") as file:
            print(json.dumps(dataclasses.asdict(self), indent=1), file=file)
        os.replace(file.name, path)

    def subjects(self) -> list[str]:
        return list(dict.fromkeys(name for rounds in self.rows.values() for name in rounds[0]))

    def values(self, row: str, subject: str, figure: str) -> list[float]:
        """Return the figure of each round, in its unit."""
        return [each[subject][figure] / FIGURES[figure][1] for each in self.rows.get(row, [])
                if figure in each.get(subject, {})]

    def ratios(self, row: str, ours: str, theirs: str, figure: str) -> list[float]:
        """A ratio is taken within each round, so a slow minute of the host affects both sides."""
        return quotients(self.values(row, ours, figure), self.values(row, theirs, figure))

    def is_behind(self, row: str, subject: str, rate: int) -> bool:
        """A subject that misses a fixed rate has a backlog rather than a latency."""
        rates = self.values(row, subject, "records_per_second")
        return bool(rates) and statistics.median(rates) * 1000 < 0.95 * rate

    def warnings(self, names_rows: bool = True) -> Iterator[str]:
        """The rows' names are those of --row, which the manual's tables do not show."""
        for figure, (limit, cause) in DISTURBANCES.items():
            rows = [row for row, rounds in self.rows.items()
                    if any(statistics.median(each[name].get(figure, 0) for each in rounds) > limit
                           for name in rounds[0])]
            if rows:
                which = (f"these rows: {', '.join(rows)}" if names_rows else
                         f"{len(rows)} of the {len(self.rows)} measurements")
                yield f"{cause} took more than {limit * 100:.0f} % of a processor in {which}."


def load(paths: list[str]) -> Results:
    """A row of a later file replaces the same row of an earlier one."""
    results = Results({}, {})
    for path in paths:
        try:
            with open(path, encoding="utf-8") as file:
                more = Results(**json.load(file))
        except (OSError, ValueError, TypeError) as error:
            raise SystemExit(f"cannot read the results in {path}: {error}") from None
        for key, value in more.conditions.items():
            known = results.conditions.setdefault(key, value)
            if key != "commit" and known != value:
                raise SystemExit(f"{path} was measured with {key} {value}, not {known}")
            if key == "commit" and value not in known.split():
                results.conditions[key] += f" and {value}"
        results.rows |= more.rows
    return results
