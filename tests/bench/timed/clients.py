# SPDX-License-Identifier: GPL-2.0-only
"""The light client, and the processor time that a broker spends on a client's run."""
import json
import subprocess
import time
from typing import IO

from bench_lib import BUILD
from timed.results import Figures
from timed.servers import Kafka, Server
from timed.usage import compiler_seconds, jvm_compiler_seconds, processor_seconds, stolen_seconds

LIGHT = f"{BUILD}/tools/kbroker"
KEY_BYTES, VALUE_BYTES = 16, 1024
# The usual fixed rate, in records a second
RATE = 10_000
LEAD_IN_SECONDS = 2


def first_round(output: str) -> Figures:
    """The figures in the JSON of kbroker bench compare"""
    return dict(json.loads(output)["results"][0]["rounds"][0])


def lead_in_ms(seconds: float) -> int:
    return max(round(min(seconds / 3, LEAD_IN_SECONDS) * 1000), 1)


class Meter:
    """It reads the clocks at both ends of the measured time. "jvm" is the pid of a Java client."""

    def __init__(self, server: Server, jvm: int = 0) -> None:
        self.server, self.jvm = server, jvm
        self.readings: list[tuple[float, ...]] = []

    def mark(self) -> None:
        self.readings.append((time.time(), processor_seconds(self.server),
                              compiler_seconds(self.server), stolen_seconds(),
                              jvm_compiler_seconds(self.jvm) if self.jvm else 0))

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
        seconds, broker, compilers, stolen, client = (max(new - old, 0)
                                                      for old, new in zip(first, last))
        if self.jvm:
            found["client_compiling"] = client / seconds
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
