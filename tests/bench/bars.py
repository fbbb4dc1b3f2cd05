# SPDX-License-Identifier: GPL-2.0-only
"""Draw the figures of several brokers for the same work as groups of bars, in SVG."""
import html

WIDTH, LINE = 800, 20
# Room for a character of a name, and for a figure
LETTER, FIGURE = 8, 90
OURS, THEIRS = "#1f6fb2", "#a9b1ba"


def number(figure: float) -> str:
    """With three significant digits"""
    return f"{float(f'{figure:.3g}'):,.10g}"


def text(x: float, y: float, words: str, more: str = "") -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" {more}>{html.escape(words)}</text>'


def document(parts: list[str], height: int) -> str:
    return ("<!-- SPDX-License-Identifier: GPL-2.0-only -->\n"
            f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" '
            'font-family="sans-serif" font-size="13">\n'
            '<rect width="100%" height="100%" fill="white"/>\n' + "\n".join(parts) + "\n</svg>\n")


def draw(title: str, note: str, groups: dict[str, dict[str, float]]) -> str:
    """Each group is {broker: figure}, with kbroker first. It has its own scale from zero."""
    parts = [text(16, 28, title, 'font-size="17" font-weight="bold"'), text(16, 48, note, 'fill="#555"')]
    names = 24 + LETTER * max(len(broker) for figures in groups.values() for broker in figures)
    y = 58
    for name, figures in groups.items():
        y += LINE + 8
        parts.append(text(16, y, name, 'font-weight="bold"'))
        for at, (broker, figure) in enumerate(figures.items()):
            y += LINE
            colour = THEIRS if at else OURS
            length = max(1.0, (WIDTH - names - FIGURE) * figure / (max(figures.values()) or 1))
            parts += [text(names - 8, y, broker, 'text-anchor="end"'),
                      f'<rect x="{names}" y="{y - 12}" width="{length:.1f}" height="15" fill="{colour}"/>',
                      text(names + length + 6, y, number(figure))]
    return document(parts, y + 20)
