# SPDX-License-Identifier: GPL-2.0-only
"""The README's chart. Its panels are fixed, so it shows losses and leads alike."""
import statistics
from collections.abc import Iterator

from bars import OURS, THEIRS, WIDTH, document, number, text
from results import Results
from subjects import KAFKA, SERVE, SYNCED, TEMPORARY
from tables import NAMES, SPEED, Line, by_partitions

MARGIN, PANEL, LABEL, BAR, LINE = 16, 260, 88, 120, 18
# The subjects that sync have the dark colours.
LEGEND = {SERVE: (OURS, "kbroker-serve, which syncs before it acknowledges"),
          TEMPORARY: ("#9cc7ea", "kbroker-serve --temporary, not durable"),
          KAFKA: (THEIRS, "its default, which does not sync"),
          SYNCED: ("#555e68", "with flush.messages=1")}
SECTIONS = {
    "Produce: thousand records of 1 KiB per second (more is better)":
        by_partitions("", "full", SPEED),
    "Consume: thousand records per second (more is better)": [
        ("64 MiB, within serve's memory", "fetch-64", SPEED),
        ("512 MiB, beyond it", "fetch-512", SPEED),
        ("confluent-kafka, 512 MiB", "confluent-consume", SPEED)],
    "Latency at 10,000 records per second: ms (less is better)": [
        ("median, 100 partitions", "paced-100", "p50_us"),
        *by_partitions("p99, ", "paced", "p99_us")[1:]],
    "Cost: CPU at that rate, start and memory (less is better)": [
        ("CPU µs/record, 100 partitions", "paced-100", "cpu_us"),
        ("start to the first record, s", "start", "seconds"), ("idle memory, MiB", "start", "mib")],
}


def box(x: float, y: float, width: float, height: float, colour: str) -> str:
    return f'<rect x="{x:.1f}" y="{y}" width="{width:.1f}" height="{height}" fill="{colour}"/>'


def panel(results: Results, line: Line, x: int, y: int) -> Iterator[str]:
    """Yield the title, and then a bar for each subject."""
    title, row, figure = line
    found = {name: values for name in LEGEND if (values := results.values(row, name, figure))}
    if not found:
        return
    yield text(x, y, title, 'fill="#555"')
    x, scale = x + LABEL, BAR / (max(max(values) for values in found.values()) or 1)
    for name, values in found.items():
        y += LINE
        median, low, high = statistics.median(values), min(values) * scale, max(values) * scale
        yield (text(x - 6, y, NAMES[name], 'text-anchor="end" font-size="12"') +
               box(x, y - 11, max(median * scale, 1), 13, LEGEND[name][0]) +
               box(x + low, y - 5, high - low, 1, "black") +
               text(x + high + 5, y, "behind" if results.is_behind(row, name) else number(median)))


def draw(results: Results) -> str:
    parts = []
    for index, (name, (colour, words)) in enumerate(LEGEND.items()):
        x, y = MARGIN + index // 2 * WIDTH * 9 // 16, 26 + index % 2 * LINE
        parts += [box(x, y - 11, 13, 13, colour), text(x + 20, y, f"{NAMES[name]}: {words}")]
    y += 2 * LINE
    for heading, lines in SECTIONS.items():
        panels = [list(panel(results, line, MARGIN + index * PANEL, y + LINE + 2))
                  for index, line in enumerate(lines)]
        if any(panels):
            parts.append(text(MARGIN, y, heading, 'font-weight="bold"'))
            parts += [part for each in panels for part in each]
            y += LINE * (max(map(len, panels)) + 2)
    for note in ("Bars are medians, and lines are ranges. Each panel has its own scale.",
                 f"The brokers take turns and share {results.conditions['host']} with the client."):
        parts.append(text(MARGIN, y - 6, note, 'fill="#555" font-size="12"'))
        y += LINE
    return document(parts, y - 10)
