# SPDX-License-Identifier: GPL-2.0-only
"""--temporary, and a command that runs beside the broker."""
import os
import re
import signal

from serve_clients import Ledger
from serve_disk import synchronous
from serve_lib import (AS_USER, HOME, PATIENCE, TMP, WORK, Broker, Launcher, call, ends, processes,
                       run, spawn, write)
from tap import equal, say
from waits import comes_true


def begin():
    launcher = Launcher("--temporary", "--", "bash", "-c", """
        trap 'kbroker-serve status && exit 42' TERM; echo begun; while :; do sleep 0.1; done""")
    launcher.says("^begun")
    return launcher


def leftovers():
    return [*TMP.iterdir(), *HOME.iterdir(), *processes()]


def command():
    equal("the command has the input, the output and the status",
          call("--temporary", "--", "sh", "-c", "cat; exit 7", given="text"), (7, "text", ""))
    ends("a missing command gives 127", call("--temporary", "--", "absent"), 127, "absent")
    ends("the command gets the first signal, and still has its broker",
         begin().end(signal.SIGTERM), 42, "Kafka clients")
    equal("nothing is left", leftovers(), [])


def accidents():
    launcher = begin()
    os.kill(launcher.child("network"), signal.SIGKILL)
    ends("a broker that dies fails the run", launcher.end(), 1, "exited unexpectedly")
    say(comes_true(lambda: not leftovers()), "and its command is killed", leftovers())
    begin().end(signal.SIGKILL)
    say(comes_true(lambda: not processes()), "a killed launcher leaves no process", processes())
    equal("and no disk", list(TMP.glob("*/disk*")), [])


def twenty():
    script = """echo $0 | kcat -Pt t -m 120 -X enable.idempotence=true -b $KAFKA_BOOTSTRAP_SERVERS
        echo $KAFKA_BOOTSTRAP_SERVERS; read -r _; kbroker-serve exec cat /dev/kbroker/t/all.now"""
    runs = [spawn("--temporary", "-t", "t", "--", "sh", "-ec", script, number, stderr=None)
            for number in range(20)]
    equal("twenty run at once, each on its own port",
          len({each.stdout.readline() for each in runs} - {""}), 20)
    equal("each command reaches its own broker, as a client and by exec",
          [(each.communicate("\n", PATIENCE)[0], each.returncode) for each in runs],
          [(f"{number}\n", 0) for number in range(20)])
    equal("nothing is left, not even of the killed launcher", leftovers(), [])


def no_syncs():
    ledger, trace = Ledger(20000), WORK / "syncs"
    strace = ("strace", "-Dfy", "-o", trace, "-e", "signal=none", "-e", "trace=pwritev,/sync")
    with Broker("--temporary", "--port", 9092, "--no-web", "-t", "t",
                program=(*strace, *AS_USER, "kbroker-serve")) as broker:
        with ledger.writing():
            ledger.grows(50)
        broker.sh("sync; echo 1 >/proc/sys/vm/drop_caches")
        ledger.check("the records come back from the disk")
        equal("no descriptor syncs its writes", synchronous(broker), set())
    # The trapped calls of programs inside show, too, but they have no files of the host.
    calls = re.findall(rf"(?m)^\d+ +(\w+)\(\d+<{WORK}", trace.read_text())
    equal("the disk is written, and nothing is synced", set(calls), {"pwritev"})


def selftest():
    with Broker("--temporary", "--no-web") as broker:
        text = broker.sh("kbroker selftest --dir /var/lib/kbroker")
    say("never synced" in text and "may not be durable" in text,
        "the selftest says that the disk is never synced", text)


def configs():
    delay = "group.initial.rebalance.delay.ms"
    file = write("server.properties", f"{delay}=78\n")
    for name, value, *options in (("a new group is not delayed", 0, "--temporary"),
                                  ("--config wins", 77, "--temporary", "-c", f"{delay}=77"),
                                  ("so does a file", 78, "--temporary", "-c", file),
                                  ("it is not delayed by a durable broker either", 0)):
        with Broker("--no-web", *options) as broker:
            text = broker.sh("kbroker broker describe --configs")
        equal(f"{name}, with the usual flush.policy",
              dict(re.findall(rf"({delay}|log.flush.policy)\W+(\w+)", text)),
              {delay: str(value), "log.flush.policy": "sync"})


run(command, accidents, twenty, no_syncs, selftest, configs)
