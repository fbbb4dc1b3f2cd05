# SPDX-License-Identifier: GPL-2.0-only
"""The released versions, by the names of their folders, and what the current one is."""
import os
import pathlib
import re

HERE = pathlib.Path(__file__).resolve().parent
TOP = HERE.parents[2]
# The newest comes first. All have stored data, but only the PEERS have programs that must work.
VERSIONS = sorted((path.name for path in HERE.iterdir() if path.name.isdecimal()), key=int)[::-1]
PEERS = [version for version in VERSIONS if (HERE / version / "source.tar.xz").exists()]


def built(version):
    """The folder with the source and the tools that "build" has made of a version"""
    return f"{os.environ['KBROKER_RELEASED']}/{version}"


def daemon_constant(name):
    header = (TOP / "tools/kbrokerd/state/encode.h").read_text(encoding="utf-8")
    return int(re.search(rf"#define {name}\s+(\d+)", header)[1])


def highest_level():
    """The highest cluster level of the current version. A released one may have the same."""
    return daemon_constant("KBD_LEVEL")


def lowest_level():
    """The level to which the current version raises a stored cluster by itself"""
    return daemon_constant("KBD_LEVEL_MIN")
