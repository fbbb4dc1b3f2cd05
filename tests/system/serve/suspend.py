# SPDX-License-Identifier: GPL-2.0-only
"""suspend SECONDS: the clock inside, also after all processes have stood still for so long."""
import json
import signal
import sys
import time

from serve_clients import Ledger, kcat
from serve_lib import AS_USER, PATIENCE, TOP, WORK, Broker, run, signal_all, spawn
from tap import equal, say
from waits import comes_true

INSIDE = ("python3", "-Sc", (TOP / "tests/system/serve/suspend_inside.py").read_text())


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


def vdso():
    def inside(function):
        status, output, errors = broker.exec(*INSIDE, function)
        return errors if status else json.loads(output)

    with Broker("--no-web", "--host-files") as broker:
        status, _, trace = broker.exec("strace", "-e", "trace=clock_gettime,gettimeofday,time",
                                       *INSIDE, "read")
        # A reading that meets the kernel's update of the page is a system call.
        say(not status and trace.count("\n") < 100, "9,000 readings make next to no system call",
            trace.count("\n"), trace[-300:])
        equal("the vDSO and the system call agree", inside("disagreements"), {})
        equal("also when the clock is set, or its rate changes", inside("changed"), {})
        reader = spawn("exec", "--data", broker.data, *INSIDE, "until_input")
        reader.stdout.readline()
        signal_all(signal.SIGSTOP)
        time.sleep(0.5)
        signal_all(signal.SIGCONT)
        equal("and when the broker is stopped during a reading",
              json.loads(reader.communicate("x", PATIENCE)[0]), [0, {}])
        equal("a bad pointer or clock has the same effect as on the host", inside("bad_arguments"),
              [signal.SIGSEGV, "EFAULT", "EFAULT", ["EINVAL"] * 4])
        equal("a program can neither write the clocks' page nor move the vDSO",
              inside("change_pages"), ["EIO", "EACCES", "EINVAL", "EINVAL"])
        equal("no other call or clock reaches the host from the vDSO's page",
              inside("from_vdso_page"), [True, [], {}])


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


run(during_the_boot, vdso, suspended)
