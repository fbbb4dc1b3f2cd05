# SPDX-License-Identifier: GPL-2.0-only
"""Kafka's own producers, from the folder client/."""
import glob
import json
import os
import subprocess

from bench_lib import OUT, TOP, call
from rows import RUN_BYTES, Stage
from timed.clients import Meter, lead_in_ms
from timed.results import Figures
from timed.servers import JARS, JAVA, LOGS, Server

SOURCES = f"{TOP}/tests/bench/seconds/client"


def compile_client() -> str:
    """Returns its class path."""
    classes, sources = f"{OUT}/seconds-classes", glob.glob(f"{SOURCES}/*.java")
    main, changed = f"{classes}/Client.class", max(map(os.path.getmtime, [*sources, JARS]))
    if not os.path.exists(main) or os.path.getmtime(main) < changed:
        call([f"{JAVA}c", "--release", "25", "-proc:none", "-d", classes, "-cp", f"{JARS}/*",
              *sources])
    return f"{classes}:{JARS}/*"


class JavaClient:
    """One JVM for all runs of a row"""
    OPTIONS = ("-XX:+UseSerialGC", "-Xms768M", "-Xmx1G", "-Xmn384M", "-XX:+AlwaysPreTouch",
               "-XX:+UseTransparentHugePages", "-Xlog:disable", "-Xlog:all=warning:stderr",
               "-XX:+DisplayVMOutputToStderr", "-XX:+UnlockDiagnosticVMOptions",
               f"-XX:CompilerDirectivesFile={SOURCES}/compilers")

    def __init__(self, stage: Stage) -> None:
        with open(f"{LOGS}/client", "ab") as log:
            self.process = stage.stack.enter_context(subprocess.Popen(
                [JAVA, *self.OPTIONS, "-cp", compile_client(), "Client"],
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True))
        stage.stack.callback(self.process.kill)

    def run(self, server: Server, topic: str, seconds: float) -> Figures:
        assert self.process.stdin and self.process.stdout
        print(server.target(), topic, lead_in_ms(seconds), round(seconds * 1000), RUN_BYTES,
              file=self.process.stdin, flush=True)
        meter = Meter(server)
        meter.follow(self.process.stdout)
        if not (answer := self.process.stdout.readline()):
            raise SystemExit(f"Kafka's client has failed: see {LOGS}")
        return meter.add_to(json.loads(answer))
