#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""The ledger accepts a correct history, and finds each fault that is planted in it."""
import sys
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.append(str(Path(__file__).resolve().parents[2] / "lib/python"))
from ledger import Admin, Consumer, Group, Ledger, Producer, Streams, Transactor  # noqa: E402
from tap import done_testing, say  # noqa: E402

PRODUCED = "sent 0; sent 1; sent 2; acked 0 0 0; acked 1 0 -1"
TRANSACTED = "began 0 2; committed 0; began 1 1; aborted 1; began 2 2"
CHANGED = "changed topic/t exists; changed config/t 5; changed offset/t 7; " \
    "answer constant/cluster x; answer rising/end/0 9; settle"


def log_of(text):
    return {(0, offset): value.strip() for offset, value in enumerate(text.split(","))}


def faults(account, reports, *logs):
    ledger = Ledger([account])
    for report in filter(None, reports.split("; ")):
        if report == "settle":
            ledger.settle(ledger.mark())
        else:
            ledger.enter(f"{account.name} {report}")
    return [*account.mistakes, *account.faults_in(*map(log_of, logs))]


def accepts(name, *history):
    found = faults(*history)
    say(not found, f"it accepts {name}", *found)


def finds(name, *history):
    say(faults(*history), f"it finds {name}")


accepts("a record without a response", Producer("p"), PRODUCED, "p:0, p:1, p:2")
finds("a lost record", Producer("p"), PRODUCED, "p:0, p:2")
finds("a repeated record", Producer("p"), PRODUCED, "p:0, p:1, p:1")
finds("swapped records", Producer("p"), PRODUCED, "p:0, p:2, p:1")
finds("a wrong offset", Producer("p"), PRODUCED, "q:0, p:0, p:1")
finds("an invented record", Producer("p"), PRODUCED, "p:0, p:1, p:3")

accepts("an invisible unfinished transaction", Transactor("t"), TRANSACTED, "0:0, 0:1")
accepts("a whole unfinished transaction", Transactor("t"), TRANSACTED, "0:0, 0:1, 2:0, 2:1")
finds("half of an unfinished transaction", Transactor("t"), TRANSACTED, "0:0, 0:1, 2:0")
finds("half of a committed transaction", Transactor("t"), TRANSACTED, "0:0")
finds("a visible aborted transaction", Transactor("t"), TRANSACTED, "0:0, 0:1, 1:0")
finds("a repeated transactional record", Transactor("t"), TRANSACTED, "0:0, 0:1, 0:1")

accepts("a second delivery", Group("g"), "read 0 0 a; read 0 1 b; read 0 0 a", "a, b")
accepts("a share group's order", Consumer("s"), "read 0 1 b; read 0 0 a", "a, b")
finds("a consumer group's wrong order", Group("g"), "read 0 1 b; read 0 0 a", "a, b")
finds("a skipped record", Consumer("s"), "read 0 1 b", "a, b")
finds("a record that has vanished", Group("g"), "read 0 0 a; read 0 1 b", "a")
finds("a record that has changed", Group("g"), "read 0 0 a; read 0 0 b", "a")

accepts("exact counts", Streams("s", True), "", "a1, b1", "1 1 a1, 1 2 b1")
accepts("a repetition at least once", Streams("s", False), "", "a1", "1 1 a1, 1 2 a1")
finds("a repetition exactly once", Streams("s", True), "", "a1", "1 1 a1, 1 2 a1")
finds("missing output", Streams("s", False), "", "a1, b1", "1 1 a1, 1 2 a1")
finds("a lost state", Streams("s", False), "", "a1, b1", "1 1 a1, 1 1 b1")

accepts("an answer that lags", Admin("a"),
        f"{CHANGED}; changed topic/t absent; answer topic/t exists; answer topic/t absent", "")
finds("a deleted topic", Admin("a"),
      f"{CHANGED}; changed topic/t absent; settle; answer topic/t exists", "")
for wrong in "topic/t absent", "config/t 4", "offset/t -1", "constant/cluster y", "rising/end/0 8":
    finds(f"the answer {wrong}", Admin("a"), f"{CHANGED}; answer {wrong}", "")
done_testing()
