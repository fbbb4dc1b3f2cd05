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


def draw(title: str, note: str, groups: dict[str, dict[str, float]], columns: int = 1) -> str:
    """Each group is {broker: figure}, with kbroker first, and has a scale of its own that begins at zero.

    The groups fill one column after the other, and the last column takes those that are left over.
    """
    parts = [text(16, 28, title, 'font-size="17" font-weight="bold"'), text(16, 48, note, 'fill="#555"')]
    names = 24 + LETTER * max(len(broker) for figures in groups.values() for broker in figures)
    bottoms = [58] * columns
    for index, (name, figures) in enumerate(groups.items()):
        column = min(index // max(len(groups) // columns, 1), columns - 1)
        x, y = column * WIDTH // columns, bottoms[column] + LINE + 8
        bottoms[column] += LINE * len(figures) + LINE + 8
        parts.append(text(x + 16, y, name, 'font-weight="bold"'))
        for at, (broker, figure) in enumerate(figures.items()):
            y += LINE
            colour = THEIRS if at and not broker.startswith("kbroker") else OURS
            length = max(1.0, (WIDTH // columns - names - FIGURE) * figure / (max(figures.values()) or 1))
            parts += [text(x + names - 8, y, broker, 'text-anchor="end"'),
                      f'<rect x="{x + names}" y="{y - 12}" width="{length:.1f}" height="15" fill="{colour}"/>',
                      text(x + names + length + 6, y, number(figure))]
    return document(parts, max(bottoms) + 20)
