# SPDX-License-Identifier: GPL-2.0-only
"""The commands of findings. Most findings need a failure, so these are taken from the sources."""
import pathlib
import re

TOOLS = pathlib.Path(__file__).resolve().parents[3] / "tools"
NODE = "kbroker/watch/notices*.c", "kbroker/cluster/redundancy.c"
CONTROLLER = ("kbrokerd/controller/health.c", "kbrokerd/controller/sickness.c",
              "kbrokerd/controller/access.c", "kbrokerd/health/certs.c", "kbrokerd/level.c")


def find(pattern, *files):
    """Returns the sorted matches in these files, whose formats of numbers all become %d."""
    text = "".join(path.read_text() for name in files for path in TOOLS.glob(name))
    text = re.sub(r'%" PRI\w+( ")?', lambda match: "%d" if match[1] else '%d"', text)
    return sorted(set(re.findall(pattern, re.sub(r"%z?u", "%d", text))))


def of_node():
    """Returns the formats of the words after "kbroker"."""
    calls = r'(?:kbroker|kbroker_about|kb_notice_command)\("([a-z][^"]*)"'
    others = r'"((?:backup|broker|cluster|group|mirror|partition|tier|topic) [a-z-][^"]*)"'
    return sorted({*find(calls, *NODE), *find(others, *NODE)})


def of_controller():
    return find(r'"kbroker ([^"]*)"', *CONTROLLER)


def of_host():
    """Returns the whole commands that run other programs of the host."""
    return find(r'"((?:journalctl|systemctl|timedatectl|df)\b[^"]*)"', *NODE)


def of_serve():
    """Returns the beginnings of the commands that kbroker-serve replaces, with their new words."""
    return find(r'\{ "([^"]+)", "([^"]+)" \},', "kbroker/cli/served.c")
