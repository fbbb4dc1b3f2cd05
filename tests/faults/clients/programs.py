# SPDX-License-Identifier: GPL-2.0-only
"""The three processes that run the clients, one for each library."""
import os
import subprocess
import sys
import threading
from pathlib import Path

from ledger import TRANSACTIONS, Admin, Consumer, Group, Producer, Streams, Transactor
from serve_lib import BUILD, TMP
from tap import skip

BUILT, CACHE = BUILD / "fault-clients", Path(os.environ["KB_CACHE"])


class Program:
    def __init__(self, name, command, accounts):
        self.name, self.command, self.accounts = name, command, accounts
        self.process = None

    def start(self, ledger, logs):
        with open(logs / f"{self.name}.log", "w") as log:
            self.process = subprocess.Popen(self.command, stdin=subprocess.PIPE, stderr=log,
                                            stdout=subprocess.PIPE, text=True)
        threading.Thread(target=self.listen, args=(ledger, logs), daemon=True).start()

    def listen(self, ledger, logs):
        with open(logs / f"{self.name}.reports", "w", buffering=1) as copy:
            for line in self.process.stdout:
                copy.write(line)
                if line.endswith("\n"):
                    ledger.enter(line)
        status = self.process.wait()
        for account in self.accounts:
            ledger.enter(f"{account.name} died with its process, whose status is {status}")

    def stop_writing(self):
        self.process.stdin.close()


def java(servers):
    return Program("java", (
        "java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData", "-Xmx512m",
        f"-Djava.io.tmpdir={TMP}", "-Dorg.slf4j.simpleLogger.showDateTime=true",
        "-Dorg.slf4j.simpleLogger.dateTimeFormat=HH:mm:ss.SSS",
        "-Dorg.slf4j.simpleLogger.showShortLogName=true",
        "-cp", f"{BUILT}:{CACHE}/fault-clients/*", "Clients", servers, TMP / "streams"
    ), (Producer("java-idempotent"), Transactor("java-transactional"), Group("java-classic"),
        Group("java-consumer"), Group("java-committed", TRANSACTIONS), Consumer("java-share"),
        Streams("streams-at-least-once", False), Streams("streams-exactly-once", True),
        Admin("java-admin")))


def rdkafka(servers):
    return Program("rdkafka", (sys.executable, Path(__file__).with_name("rdkafka.py"), servers),
                   (Producer("rdkafka-producer"), Group("rdkafka-consumer")))


def franz(servers):
    return Program("franz", (BUILT / "franz", servers),
                   (Producer("franz-producer"), Group("franz-consumer")))


def available(servers):
    """Returns the programs that this machine could build, and reports the others as skipped."""
    if not BUILT.exists():
        raise RuntimeError("the clients are not built: run tests/faults/clients/build")
    programs = []
    for program in java(servers), rdkafka(servers), franz(servers):
        reason = BUILT / f"{program.name}.skip"
        if reason.exists():
            skip(f"the clients of {program.name}", reason.read_text().strip())
        else:
            programs.append(program)
    return programs
