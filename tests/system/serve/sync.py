# SPDX-License-Identifier: GPL-2.0-only
"""An acknowledgement follows an fdatasync() on the host, and a failure there ends the broker."""
import contextlib
import re

from serve_clients import Ledger
from serve_lib import Broker, ends, run, traced
from tap import equal

ledger = Ledger(100)


def order():
    def is_synced():
        error, calls = ledger.write(), trace.read_text()
        since = calls.partition(ledger.acknowledged[-1][1][:20].decode())[2]
        return not error and bool(re.search(r"fdatasync\(\d+<.*/disk>\) += 0", since))

    # strace prints a result before the call returns. The delay lets an early answer arrive first.
    with Broker("--topic", "t") as broker, \
            traced(broker, "-y", "-s", "1000000", "-e", "trace=pwritev,fdatasync",
                   "-e", "inject=fdatasync:delay_enter=50ms") as trace:
        equal("each record is written and then synced before it is acknowledged",
              [is_synced() for _ in range(30)], [True] * 30)


def failures():
    for call, error in (("fdatasync", "EIO"), ("fdatasync", "ENOSPC"), ("pwritev", "EIO")):
        broker = Broker()
        ledger.write()
        count = len(ledger.acknowledged)
        with traced(broker, "-e", f"trace={call}", "-e", f"inject={call}:error={error}:when=1"):
            with contextlib.suppress(EOFError, ConnectionError):
                ledger.write()
            ends(f"one {error} of {call} ends the broker", broker.end(), 1,
                 "Input/output error" if error == "EIO" else "No space left")
        equal("that record is not acknowledged", len(ledger.acknowledged), count)
    with Broker():
        ledger.check("the next start has all that were")


run(order, failures)
