# SPDX-License-Identifier: GPL-2.0-only
"""suspend SECONDS: all processes of a broker and of a cluster stand still for so long."""
import signal
import sys
import time

from serve_clients import Ledger, kcat
from serve_lib import PATIENCE, Broker, run, signal_all
from tap import equal, say
from waits import comes_true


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
        before, inside, after = time.time(), float(broker.sh("echo $EPOCHREALTIME")), time.time()
        say(before - 1 < inside < after + 1, "the clock inside is right", before, inside, after)
        kcat("-Pt", "t", "-X", "enable.idempotence=true", given="after\n", port=7000)
        equal("the cluster goes on", kcat("-Cqt", "t", "-c", "2", port=7000), "before\nafter\n")
        say(comes_true(lambda: not cluster.exec("kbroker", "cluster", "status", "--check")[0],
                       PATIENCE), "and is whole")


run(suspended)
