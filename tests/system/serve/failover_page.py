# SPDX-License-Identifier: GPL-2.0-only
"""Runs the code and the command of Documentation/serve/failover.rst."""
import re
import textwrap

from serve_lib import TOP, call, ends, run, write


def example():
    page = (TOP / "Documentation/serve/failover.rst").read_text()
    code = re.search(r"code-block:: python\n((?:\n|  .*\n)+)", page)[1]
    write("test_failover.py", textwrap.dedent(code))
    words = re.search(r"^  kbroker-serve (.* -- pytest .*)", page, re.MULTILINE)[1].split()
    ends("the page's test passes", call(*words), 0, r"=+ 3 passed")


run(example)
