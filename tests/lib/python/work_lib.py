# SPDX-License-Identifier: GPL-2.0-only
"""Shared by the tests of "kbroker work". The group has the name of the topic."""
import os
import select
import signal
import subprocess
from pathlib import Path

from queue_lib import brief, remaining
from tap import say


def start(name, options, *command):
    return subprocess.Popen(["kbroker", "work", name, "--group", name, *options.split(), *command], stdout=subprocess.PIPE,
                            stderr=subprocess.PIPE, encoding="latin-1", start_new_session=True,
                            preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL))


def shell(name, options, script):
    return start(name, options, "--", "sh", "-c", script)


def output(process):
    return process.communicate(timeout=120)[0]


def ends(title, process, status, *words):
    """Check the exit status and that the messages have all @words, and return the messages."""
    said = process.communicate(timeout=120)[1]
    say(process.returncode == status and all(each in said for each in words), title, f"status {process.returncode}: {said}")
    return said


def says(process, words):
    """Does a line with these words come? This reads no further than that line."""
    line = b""
    while select.select([process.stderr], [], [], 60)[0] and (byte := os.read(process.stderr.fileno(), 1)):
        line += byte
        if byte == b"\n" and words.encode() in line:
            return True
    return False


def is_dead(pid):
    try:
        return ") Z " in Path(f"/proc/{pid}/stat").read_text()
    except OSError:
        return True


def left(name):
    """Accept the available jobs, and return their values and attempts."""
    return list(map(brief, remaining(name, name)))
