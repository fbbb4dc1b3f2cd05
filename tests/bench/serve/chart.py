# SPDX-License-Identifier: GPL-2.0-only
"""The README's chart. Its panels are fixed, so it shows losses and wins alike."""
import statistics
from collections.abc import Iterator

from bars import OURS, THEIRS, WIDTH, document, number, text
from subjects import ASYNC, KAFKA, SERVE, SYNCED
from tables import NAMES, RATES, SPEED, Line
from timed.results import Results, ratio

MARGIN, PANEL, LABEL, BAR, LINE = 16, 260, 84, 112, 16
GREY, BETTER, WORSE = "#555", "#1a7f37", "#c62828"
# The subjects that sync have the dark colours.
LEGEND = {SERVE: (OURS, "kbroker-serve, which syncs before it acknowledges"),
          ASYNC: ("#9cc7ea", "kbroker-serve with flush.policy=async, which does not"),
          KAFKA: (THEIRS, "its default, which does not sync"),
          SYNCED: ("#555e68", "with flush.messages=1")}

# Each round of these ends another node, and a median would hide the controller's failover.
WORST_COUNTS = "cluster-stop", "cluster-kill"


def typical(row: str, values: list[float]) -> float:
    return max(values) if row in WORST_COUNTS else statistics.median(values)


# Each part has a title and sections. A section has a heading and up to three panels.
PARTS = {
    "Three nodes, three replicas, acks=all": {
        "Median latency, ms (less is better)": [
            ("one writer that waits", "cluster-lone", "p50_us"),
            ("the same, nodes 1 ms apart", "cluster-lone-apart", "p50_us"),
            ("2,000 records/s", "cluster-2000", "p50_us")],
        "Thousand records of 1 KiB per second (more is better), and disk writes (less is better)": [
            ("3 partitions", "cluster-full-3", SPEED),
            ("100 partitions", "cluster-full-100", SPEED),
            ("bytes written per byte, 2,000/s", "cluster-2000", "bytes_per_byte")],
        "Processor time of all nodes (less is better)": [
            ("µs per record, 2,000/s", "cluster-2000", "cpu_us"),
            ("µs per record, full speed", "cluster-full-3", "cpu_us"),
            ("idle, % of a processor", "cluster-idle", "processors")],
        "Longest pause in writes with default timeouts, ms (less is better)": [
            ("planned stop of a node", "cluster-stop", "max_us"),
            ("kill of a node", "cluster-kill", "max_us")]},
    "One broker": {
        "Produce: thousand records per second (more is better)": [
            ("1 partition", "full-1", SPEED), ("100 partitions", "full-100", SPEED),
            ("Java's default producer", "java-produce", SPEED)],
        "Consume: thousand records per second (more is better)": [
            ("batches of 1 MiB", "fetch-512", SPEED), ("batches of 16 KB", "fetch-16k", SPEED),
            ("Java's share consumer, 100 bytes", "java-share", SPEED)],
        "Latency, start and memory (less is better)": [
            ("median at 10,000/s, ms", "paced-1", "p50_us"),
            ("start to the first record, s", "start", "seconds"),
            ("idle memory, MiB", "start", "mib")]},
}


def box(x: float, y: float, width: float, height: float, colour: str) -> str:
    return f'<rect x="{x:.1f}" y="{y}" width="{width:.1f}" height="{height}" fill="{colour}"/>'


def verdict(results: Results, row: str, figure: str) -> tuple[str, str]:
    """Return the words and the colour for serve against Kafka's default."""
    ratios = results.ratios(row, SERVE, KAFKA, figure)
    if not ratios or any(results.is_behind(row, each, RATES[row]) for each in (SERVE, KAFKA)):
        return "", GREY
    value = statistics.median(ratios)
    if row in WORST_COUNTS:
        value = max(results.values(row, SERVE, figure)) / max(results.values(row, KAFKA, figure))
    word, colour = ("worse", WORSE) if (value > 1) != (figure == SPEED) else ("better", BETTER)
    if min(ratios) <= 1 <= max(ratios):
        word, colour = "unclear", GREY
    return f"serve / Kafka: {ratio(value)}, {word}", colour


def panel(results: Results, line: Line, x: int, y: int) -> Iterator[str]:
    """Yield its lines: the title, a bar for each subject, and the verdict."""
    title, row, figure = line
    found = {name: values for name in LEGEND if (values := results.values(row, name, figure))}
    if not found:
        return
    yield text(x, y, title, f'fill="{GREY}"')
    # A bar that would dwarf those of serve and Kafka is cut.
    largest = max(max(values) for values in found.values())
    pair = [value for name in (SERVE, KAFKA) for value in found.get(name, [])]
    x, scale = x + LABEL, BAR / (min(largest, 2 * max(pair, default=largest)) or 1)
    for name, values in found.items():
        y += LINE
        shown = typical(row, values)
        length, low, high = (min(each * scale, BAR) for each in (shown, min(values), max(values)))
        yield (text(x - 6, y, NAMES[name], 'text-anchor="end" font-size="12"') +
               box(x, y - 10, max(length, 1), 12, LEGEND[name][0]) +
               box(x + BAR - 12, y - 10, 3, 12, "white") * (shown * scale > BAR + 1) +
               box(x + low, y - 4, high - low, 1, "black") +
               text(x + high + 5, y,
                    "behind" if results.is_behind(row, name, RATES[row]) else number(shown)))
    words, colour = verdict(results, row, figure)
    yield text(x - LABEL, y + LINE, words, f'fill="{colour}" font-size="12" font-weight="bold"')


def part(results: Results, title: str, top: int) -> tuple[list[str], int]:
    """Return its elements and its bottom. A part without figures takes no room."""
    elements, y = [], top + 2 * LINE
    for heading, lines in PARTS[title].items():
        panels = [list(panel(results, line, MARGIN + index * PANEL, y + LINE + 2))
                  for index, line in enumerate(lines)]
        if any(panels):
            elements.append(text(MARGIN, y, heading, 'font-weight="bold"'))
            elements += [element for each in panels for element in each]
            y += LINE * (max(map(len, panels)) + 2)
    if not elements:
        return [], top
    return [box(MARGIN, top - LINE, WIDTH - 2 * MARGIN, 1, THEIRS),
            text(MARGIN, top + 6, title, 'font-size="17" font-weight="bold"'), *elements], y + 4


def draw(results: Results) -> str:
    elements = []
    for index, (name, (colour, words)) in enumerate(LEGEND.items()):
        x, y = MARGIN + index // 2 * WIDTH * 19 // 32, 26 + index % 2 * (LINE + 2)
        elements += [box(x, y - 11, 13, 13, colour), text(x + 20, y, f"{NAMES[name]}: {words}")]
    y += 2 * LINE
    for title in PARTS:
        more, y = part(results, title, y)
        elements += more
    for note in ("Bars are medians, or for pauses the worst of the three nodes. Lines are ranges.",
                 "Each panel has its own scale, and a bar with a gap is cut short.",
                 "A result is unclear if serve was better in one round and worse in another.",
                 f"All nodes and the client share one disk and {results.conditions['host']}.",
                 "A slower disk adds the time of its sync to every latency of serve."):
        elements.append(text(MARGIN, y - 6, note, f'fill="{GREY}" font-size="12"'))
        y += LINE
    return document(elements, y - 10)
