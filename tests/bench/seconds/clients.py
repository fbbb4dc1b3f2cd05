# SPDX-License-Identifier: GPL-2.0-only
"""The two clients of keyed records, and the processor time that a broker spends on their runs."""
import glob
import json
import os
import subprocess
import time
from typing import IO

from bench_lib import BUILD, OUT, TOP, call
from loads import Figures, first_round
from rows import RUN_BYTES, VALUE_BYTES, Stage
from servers import JARS, JAVA, LOGS, Kafka, Server
from usage import compiler_seconds, processor_seconds, stolen_seconds

LIGHT, SOURCES = f"{BUILD}/tools/kbroker", f"{TOP}/tests/bench/seconds/client"
LEAD_IN_SECONDS = 2


def lead_in_ms(seconds: float) -> int:
    return max(round(min(seconds / 3, LEAD_IN_SECONDS) * 1000), 1)


class Meter:
    """It reads the clocks at both ends of the measured time."""

    def __init__(self, server: Server) -> None:
        self.server = server
        self.readings: list[tuple[float, ...]] = []

    def mark(self) -> None:
        self.readings.append((time.time(), processor_seconds(self.server),
                              compiler_seconds(self.server), stolen_seconds()))

    def follow(self, marks: IO[str]) -> str:
        """Wait until a client has printed "begin" and "end". Return its other lines."""
        messages = ""
        while len(self.readings) < 2 and (line := marks.readline()):
            if line in ("begin\n", "end\n"):
                self.mark()
            else:
                messages += line
        return messages

    def add_to(self, found: Figures) -> Figures:
        """Java's compilers do not count, because they fall silent in a broker that runs for hours.

        The host's busy time would be no measure: it includes the idle servers, and a virtual host
        counts some time both as idle and as stolen.
        """
        first, last = self.readings
        seconds, broker, compilers, stolen = (max(new - old, 0) for old, new in zip(first, last))
        if self.server.is_java:
            found["compiling"] = compilers / seconds
        records = seconds * found["records_per_second"]
        return found | {"cpu_us": max(broker - compilers, 0) * 1e6 / records,
                        "stolen": stolen / seconds, "ended": last[0]}


def run_marked(server: Server, argv: list[str]) -> tuple[Meter, str]:
    """Run a client that prints its marks on standard error, and return its standard output."""
    meter = Meter(server)
    with subprocess.Popen(argv, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as child:
        assert child.stdout and child.stderr
        messages, output = meter.follow(child.stderr) + child.stderr.read(), child.stdout.read()
    if child.returncode:
        raise SystemExit(messages.strip() or f"the client has ended with {child.returncode}")
    return meter, output


def run_light(server: Server, seconds: float, *words: str) -> Figures:
    """Run "kbroker bench compare" with these further words. Both brokers keep their defaults."""
    argv = [LIGHT, "--json", "bench", "compare", "--rounds=1", "--marks", f"--size={VALUE_BYTES}",
            f"--flush={'async' if isinstance(server, Kafka) else 'sync'}",
            f"--lead-in={lead_in_ms(seconds)}ms", f"--duration={seconds * 1000:.0f}ms", *words]
    meter, output = run_marked(server, argv)
    return meter.add_to(first_round(output))


def compile_client() -> str:
    """Returns its class path."""
    classes, sources = f"{OUT}/seconds-classes", glob.glob(f"{SOURCES}/*.java")
    main, changed = f"{classes}/Client.class", max(map(os.path.getmtime, [*sources, JARS]))
    if not os.path.exists(main) or os.path.getmtime(main) < changed:
        call([f"{JAVA}c", "--release", "17", "-proc:none", "-d", classes, "-cp", f"{JARS}/*",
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
        print(server.target(False), topic, lead_in_ms(seconds), round(seconds * 1000), RUN_BYTES,
              file=self.process.stdin, flush=True)
        meter = Meter(server)
        meter.follow(self.process.stdout)
        if not (answer := self.process.stdout.readline()):
            raise SystemExit(f"Kafka's client has failed: see {LOGS}")
        return meter.add_to(json.loads(answer))
