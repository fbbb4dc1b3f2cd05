# SPDX-License-Identifier: GPL-2.0-only
"""suspend SECONDS: all processes of a broker and of a cluster stand still for so long."""
import signal
import sys
import time

from serve_clients import Ledger, kcat
from serve_lib import AS_USER, PATIENCE, WORK, Broker, run, signal_all
from tap import equal, say
from waits import comes_true


def check_clock(name, broker):
    before, inside, after = time.time(), float(broker.sh("echo $EPOCHREALTIME")), time.time()
    say(before - 1 < inside < after + 1, name, before, inside, after)


def during_the_boot():
    """The kernel creates its timer after it has read the time, and before it has a clock source."""
    strace = ("strace", "-Df", "-o", WORK / "boot", "-e", "trace=timer_create", "-e", "signal=none",
              "-e", "inject=timer_create:delay_enter=3s")
    with Broker("--no-web", program=(*strace, *AS_USER, "kbroker-serve")) as broker:
        say("DELAYED" in (WORK / "boot").read_text(), "strace holds up the boot")
        check_clock("the clock is right after that", broker)


def suspended():
    ledger = Ledger()
    with Broker("-t", "t") as broker, Broker("-t", "t", "-n", 3, "-p", 7000) as cluster:
        kcat("-Pt", "t", given="before\n", port=7000)
        with ledger.writing():
            ledger.grows(20)
            signal_all(signal.SIGSTOP)
            time.sleep(int(sys.argv[1]))
            signal_all(signal.SIGCONT)
            ledger.grows(20)
        ledger.check("a writer goes on with its connection, and nothing is lost")
        check_clock("the clock inside is right", broker)
        kcat("-Pt", "t", "-X", "enable.idempotence=true", given="after\n", port=7000)
        equal("the cluster goes on", kcat("-Cqt", "t", "-c", "2", port=7000), "before\nafter\n")
        say(comes_true(lambda: not cluster.exec("kbroker", "cluster", "status", "--check")[0],
                       PATIENCE), "and is whole")


run(during_the_boot, suspended)
