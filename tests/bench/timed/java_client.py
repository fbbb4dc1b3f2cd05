# SPDX-License-Identifier: GPL-2.0-only
"""Kafka's own producers and share consumer, from the folder java/."""
import contextlib
import glob
import json
import os
import subprocess

from bench_lib import OUT, TOP, call
from timed.clients import Meter, lead_in_ms
from timed.results import Figures
from timed.servers import BENCHMARK, JARS, JAVA, LOGS, Server

SOURCES = f"{TOP}/tests/bench/timed/java"


def compile_client() -> str:
    """Return its class path."""
    classes, sources = f"{OUT}/{BENCHMARK}-classes", glob.glob(f"{SOURCES}/*.java")
    main, changed = f"{classes}/Client.class", max(map(os.path.getmtime, [*sources, JARS]))
    if not os.path.exists(main) or os.path.getmtime(main) < changed:
        call([f"{JAVA}c", "--release", "25", "-proc:none", "-d", classes, "-cp", f"{JARS}/*",
              *sources])
    return f"{classes}:{JARS}/*"


class JavaClient:
    """One JVM for all runs of a row, with any further options. The stack ends it."""
    OPTIONS = ("-XX:+UseSerialGC", "-Xms768M", "-Xmx1G", "-Xmn384M", "-XX:+AlwaysPreTouch",
               "-XX:+UseTransparentHugePages", "-Xlog:disable", "-Xlog:all=warning:stderr",
               "-XX:+DisplayVMOutputToStderr")

    def __init__(self, stack: contextlib.ExitStack, *options: str) -> None:
        with open(f"{LOGS}/client", "ab") as log:
            self.process = stack.enter_context(subprocess.Popen(
                [JAVA, *self.OPTIONS, *options, "-cp", compile_client(), "Client"],
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True))
        stack.callback(self.process.kill)

    def run(self, verb: str, server: Server, topic: str, seconds: float, *more: object) -> Figures:
        """The further words are those of Client.java, from MAX_RECORDS on."""
        assert self.process.stdin and self.process.stdout
        print(verb, server.target(), topic, lead_in_ms(seconds), round(seconds * 1000), *more,
              file=self.process.stdin, flush=True)
        meter = Meter(server, self.process.pid)
        meter.follow(self.process.stdout)
        if not (answer := self.process.stdout.readline()):
            raise SystemExit(f"Kafka's client has failed: see {LOGS}")
        return meter.add_to(json.loads(answer))
