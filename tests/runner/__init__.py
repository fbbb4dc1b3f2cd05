# SPDX-License-Identifier: GPL-2.0-only
"""The parts of tests/run. README.rst here has the rules that they follow."""
import os
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
BUILD = Path(os.environ.get("KBROKER_BUILD") or TOP / "build").absolute()
CACHE = Path(os.environ.get("KBROKER_CACHE") or
             Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "kbroker")
# Each tier includes those before it.
TIERS = ("check", "all", "release", "long")


class Mistake(Exception):
    """The command line, a test's head or tests/suites is wrong."""
