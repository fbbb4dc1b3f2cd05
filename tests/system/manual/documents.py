#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# timeout: 2400
"""The commands of README.md, the quick start and the pages of concepts and queues, run as a reader types them.

A command whose comment says "until Ctrl-C" must run until it is interrupted, and must print records
that are written meanwhile. The first two pages cause no warning.
The latter pages have the prompt "$ " before their commands, and show
their output. Other tests cover the commands that build, install or unload.
"""
import contextlib
import os
import re
import shlex
import shutil
import signal
import subprocess
import sys
import time

from convergence import check_convergence
from tap import plan, say

TOP = os.path.abspath(f"{__file__}/../../../..")
DIR = "/var/lib/kbroker"
ELSEWHERE = ("echo hello | kcat", "kcat -b localhost:9092 -C -t news", "make ", "rmmod ")


def fenced(text):
    """The lines in ```sh blocks of Markdown."""
    return [line for block in re.findall(r"^```sh\n(.*?)^```", text, re.M | re.S) for line in block.splitlines()]


def literal(text):
    """The lines in literal blocks of reStructuredText."""
    lines, inside = [], False
    for line in text.splitlines():
        if inside and line.startswith("  "):
            lines.append(line.strip())
        elif line.strip():
            inside = line.endswith("::") and not line.startswith(".. ")
    return lines



def run(command):
    for _ in range(20):
        done = subprocess.run(["bash", "-c", "set -o pipefail; " + command], stdin=subprocess.DEVNULL, timeout=600,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
        # brokers of a slow machine may be fenced for a moment
        if not done.returncode or b"Link has been severed" not in done.stdout:
            break
        time.sleep(1)
    return done.returncode == 0, done.stdout.decode(errors="replace")


def follow(command, device):
    """It prints what is there or written now, and goes on until it is interrupted."""
    with open("/run/followed", "w+", encoding="utf-8", errors="replace") as out:
        process = subprocess.Popen(["bash", "-c", command], stdin=subprocess.DEVNULL, stdout=out, stderr=subprocess.STDOUT,
                                   start_new_session=True)
        end, text = time.monotonic() + 600, ""
        while not text and process.poll() is None and time.monotonic() < end:
            with contextlib.suppress(OSError), open(device, "w", encoding="ascii") as node:
                node.write("written meanwhile\n")
            time.sleep(0.1)
            out.seek(0)
            text = out.read()
        good = bool(text) and process.poll() is None
        os.killpg(process.pid, signal.SIGINT)
        try:
            process.wait(60)
        except subprocess.TimeoutExpired:
            good = False
            os.killpg(process.pid, signal.SIGKILL)
    return good, text


def try_all(page, lines):
    say(len(lines) > 5, f"{page} has commands")
    for line in lines:
        shown = re.sub(r" +#.*", "", line)
        if "kcat" in line and not shutil.which("kcat"):
            print(f"# there is no kcat: {shown}")
            continue
        if "until Ctrl-C" in line:
            good, output = follow(line, "/dev/kbroker/orders/0")
        else:
            good, output = run(line)
        say(good and "warning:" not in output, f"{page}: {shown}", output)


def plain(lines):
    """Lines of a terminal without colours, progress and alignment"""
    lines = (re.sub(r"\x1b\[[0-9;?]*[A-Za-z]", "", line).rsplit("\r", 1)[-1] for line in lines)
    return [" ".join(line.split()) for line in lines if line.strip()]


def expression(shown):
    """What a page shows: "..." is anything; numbers may differ, and which replica leads"""
    lines = []
    for line in plain(shown):
        text = re.sub(r"\d+", r"\\d+", re.escape(line)).replace(r"\.\.\.", ".*")
        lines.append(r"(.*\n)*" if line == "..." else re.sub("leader|follower", "(leader|follower)", text) + "\n")
    return "".join(lines)


def try_session(page, lines):
    """Commands with what a terminal shows after them."""
    session = re.split(r"^\$ ", "\n".join(lines), flags=re.M)[1:]
    say(len(session) > 5, f"{page} has commands")
    for part in session:
        command, *shown = part.splitlines()
        typed = shlex.quote(f"stty cols 160; . {TOP}/tools/vm/demo/nodes; {command}")
        good, output = run(f"SHELL=/bin/bash script -qec {typed} /dev/null")
        got = "".join(line + "\n" for line in plain(output.split("\r\n")))
        say(good and bool(re.fullmatch(expression(shown), got)), f"{page}: {command}", got)


def clean():
    """As before a reader came: no broker, no nodes, an empty disk."""
    run(f"""for node in one two three; do
                kbroker --netns $node cluster stop --daemon-dir /var/lib/kbrokerd/$node
                kbroker --netns $node broker stop --now
                ip netns del $node
                ip link del $node       # the namespace takes it along only after a while
            done
            kbroker cluster stop
            kbroker broker stop --all --now
            ip netns del blue
            ip link del nodes
            rm -rf /var/lib/kbrokerd
            find {DIR} -mindepth 1 -delete""")


def main():
    def read(page):
        with open(os.path.join(TOP, page), encoding="utf-8") as text:
            return text.read()

    clean()
    for page, blocks in (("README.md", fenced), ("Documentation/start/quickstart.rst", literal)):
        try_all(page, [line for line in blocks(read(page)) if line and not line.startswith(ELSEWHERE)])
        clean()
    # The second page continues the session of the first.
    for page in ("Documentation/use/queues.rst", "Documentation/use/queue-operations.rst"):
        try_session(page, literal(read(page)))
    clean()
    page = "Documentation/use/transforms.rst"
    try_session(page, literal(read(page)))
    clean()
    for page in ("Documentation/start/concepts.rst", "Documentation/ko/index.rst") if shutil.which("kbrokerd") else ():
        try_session(page, literal(read(page)))
        check_convergence()
        clean()
    return plan()


if __name__ == "__main__":
    sys.exit(main())
