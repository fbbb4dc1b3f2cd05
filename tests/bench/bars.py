# SPDX-License-Identifier: GPL-2.0-only
"""Draw what several brokers need for the same work as groups of bars, in SVG."""
import html

WIDTH, NAMES, BARS, LINE = 720, 150, 440, 22
OURS, THEIRS = "#1f6fb2", "#a9b1ba"


def text(x: float, y: float, words: str, more: str = "") -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" {more}>{html.escape(words)}</text>'


def draw(title: str, note: str, groups: dict[str, dict[str, float]]) -> str:
    """Each group is {broker: figure}, with kbroker first, and has a scale of its own that begins at zero."""
    parts = [text(16, 28, title, 'font-size="17" font-weight="bold"'), text(16, 48, note, 'fill="#555"')]
    y = 58
    for name, figures in groups.items():
        y += LINE + 8
        parts.append(text(16, y, name, 'font-weight="bold"'))
        ours = next(iter(figures.values()))
        for at, (broker, figure) in enumerate(figures.items()):
            y += LINE
            length = max(1.0, BARS * figure / max(figures.values()))
            parts += [text(NAMES - 8, y, broker, 'text-anchor="end"'),
                      f'<rect x="{NAMES}" y="{y - 13}" width="{length:.1f}" height="16" fill="{THEIRS if at else OURS}"/>',
                      text(NAMES + length + 6, y, f"{figure:,.0f}" + (f" ({figure / ours:.1f} times)" if at else ""))]
    return (f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH + 30}" height="{y + 20}" font-family="sans-serif" font-size="13">\n'
            '<rect width="100%" height="100%" fill="white"/>\n' + "\n".join(parts) + "\n</svg>\n")
