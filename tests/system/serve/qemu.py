# SPDX-License-Identifier: GPL-2.0-only
"""A disk moves between the user-mode kernel and a virtual machine. This needs --guest."""
import re
import shutil
import signal
import time
from pathlib import Path

from serve_clients import Ledger, connect
from serve_lib import (AS_USER, BUILD, PATIENCE, Broker, call, directory, ends, processes, run,
                       traced, write)
from tap import equal, say
from waits import comes_true

OPTIONS = ("--data", "data", "--no-web", "--topic", "t")
USER_MODE = {"KBROKER_SERVE_GUEST": "user-mode"}
FILES = 200
ledger = Ledger(20000)


def first_start():
    directory("user-mode")
    for name in ("linux", "root.img"):
        shutil.copy(BUILD / "serve" / name, "user-mode")
    broker = Broker(*OPTIONS, env=USER_MODE)
    equal("the guest's files choose the machine", broker.announced["machine"], "user-mode")
    with ledger.writing():
        ledger.grows(20)
        broker.crash()


def has_time(broker):
    before, inside, after = time.time(), float(broker.sh("echo $EPOCHREALTIME")), time.time()
    return before - 0.2 < inside < after + 0.2


def confinement(broker):
    for name in ("kernel", "disk", "network"):
        status = Path(f"/proc/{broker.child(name)}/status").read_text()
        equal(f"the {name}'s process has no capabilities, and a filter",
              re.findall(r"(?:CapPrm|NoNewPrivs|Seccomp):\s*(\w+)", status), ["0" * 16, "1", "2"])
    equal("only the disk's process has the disk",
          [name for name in ("kernel", "disk", "network")
           if broker.data / "disk" in
           map(Path.readlink, Path(f"/proc/{broker.child(name)}/fd").iterdir())], ["disk"])


def crowd(broker):
    clients = [connect() for _ in range(FILES)]
    broker.says("new clients wait")
    equal("clients leave descriptors to exec", broker.sh("echo here"), "here\n")
    for client in clients:
        client.close()
    equal("and the next one is served when they have gone", ledger.write(), 0)


def virtual_machine():
    write(directory("a b,c") / "in", "hello")
    broker = Broker(*OPTIONS, "--share", "a b,c",
                    program=("prlimit", f"--nofile={FILES}", *AS_USER, "kbroker-serve"))
    equal("the start says that it is emulated", broker.announced["machine"], "emulated")
    ends("so does status", call("status"), 0, "emulated virtual machine")
    ledger.check("it has the records of a killed user-mode kernel")
    say(has_time(broker), "it has the host's time")
    broker.sh("date -s @$((EPOCHSECONDS - 30))")
    say(comes_true(lambda: has_time(broker), 60, 2), "and returns to that")
    confinement(broker)
    crowd(broker)
    broker.sh("trap '' HUP; exec >out 2>&1; tr a-z A-Z <in; rm in; sleep 999 &", cwd="a b,c")
    equal("a share is read, and written before a file is closed",
          {path.name: path.read_text() for path in Path("a b,c").iterdir()}, {"out": "HELLO"})
    ends("and takes a backup", call("backup", "a b,c/backup"), 0, "")
    with ledger.writing():
        ledger.grows(20)
        with traced(broker, "-e", "trace=pwrite64", "-e", "inject=pwrite64:error=ENOSPC"):
            broker.says("disk is full")
        ledger.grows(20)
        broker.end(signal.SIGKILL)
    say(comes_true(lambda: not processes(), PATIENCE), "nothing outlives a killed launcher")


def last_start():
    with Broker(*OPTIONS, env=USER_MODE):
        ledger.check("the user-mode kernel has the records of both, also those of a full host")


run(first_start, virtual_machine, last_start)
