# SPDX-License-Identifier: GPL-2.0-only
"""Sphinx configuration, for the tree that tools/build/docs assembles (make docs).

The pages are plain reStructuredText, so that code hosts can show them. They link to each other's
sources, and the hooks below turn those links into links between HTML pages.
"""
import posixpath
import re
from typing import Any

from docutils import nodes

project = "kbroker"
author = "the kbroker developers"
master_doc = "index"
exclude_patterns = ["_build", "ABI", "examples"]
html_theme = "alabaster"
html_copy_source = False
# They would turn the hyphens of an option into a dash.
smartquotes = False
# Literal blocks are commands, and Python's rules would show those of root as comments.
highlight_language = "none"

SECTION = re.compile(r"^(\S.*)\n=+\n\n((?:\* .*\n|  .*\n)+)", re.MULTILINE)
MAN_HEADER = re.compile(r"^=+\n(.+)\n=+\n\n-+\n(.+)\n-+\n\n:Manual section: (\d)\n(?::.*\n)*",
                        re.MULTILINE)
MAN_LIST = "\nMan pages\n=========\n\n.. toctree::\n   :glob:\n   :maxdepth: 1\n\n   /man/*\n"


def page_of(path: str) -> str:
    """Returns the name of the page that is built from @path, which is relative to the manual."""
    if path == "netlink/specs/kbroker.yaml":
        return "internals/netlink-reference"
    return path.removeprefix("../tools/").removesuffix(".rst")


def add_navigation(_: Any, name: str, source: list[str]) -> None:
    """Each list of the index becomes a part of the side bar."""
    for caption, items in SECTION.findall(source[0]) if name == master_doc else ():
        source[0] += f"\n.. toctree::\n   :hidden:\n   :caption: {caption}\n\n"
        source[0] += "".join(f"   {page_of(path)}\n" for path in re.findall(r"<(\S+)>", items))
    if name == "reference/tools":
        source[0] += MAN_LIST


def convert_man_header(_: Any, name: str, source: list[str]) -> None:
    """Sphinx has no subtitles, so a man page's summary becomes its first paragraph."""
    def header(old: re.Match[str]) -> str:
        title = f"{old[1]}({old[3]})"
        line = "=" * len(title)
        return f"{line}\n{title}\n{line}\n\n{old[1]} - {old[2]}\n"

    if name.startswith("man/"):
        source[0] = MAN_HEADER.sub(header, source[0], count=1)


def convert_links(app: Any, tree: Any) -> None:
    """A link to a file that is no page, such as an example, gets a copy of that file."""
    from sphinx.addnodes import download_reference

    here = posixpath.dirname(app.env.docname)
    for link in list(tree.findall(nodes.reference)):
        path, mark, anchor = link.get("refuri", "").partition("#")
        if not path or ":" in path:
            continue
        page = page_of(posixpath.normpath(posixpath.join(here, path)))
        if page in app.env.found_docs:
            link["refuri"] = f"{posixpath.relpath(page, here or '.')}.html{mark}{anchor}"
        else:
            link.replace_self(download_reference("", "", *link.children, reftarget=path))


def link_man_pages(app: Any, tree: Any) -> None:
    """In a man page, a name in bold that a section number follows becomes a link."""
    for name in list(tree.findall(nodes.strong)) if app.env.docname.startswith("man/") else ():
        rest = name.next_node(descend=False, siblings=True)
        if section := rest and re.match(r"\((\d)\)", rest.astext()):
            page = f"man/{name.astext()}.{section[1]}"
            if page == "man/kbroker-configs.7":
                page = "reference/configuration"
            if page in app.env.found_docs:
                link = nodes.reference("", "", name.deepcopy(), refuri=f"../{page}.html")
                name.replace_self(link)


def setup(app: Any) -> None:
    app.connect("source-read", add_navigation)
    app.connect("source-read", convert_man_header)
    # This runs before Sphinx collects the files to copy.
    app.connect("doctree-read", convert_links, priority=100)
    app.connect("doctree-read", link_man_pages)
