#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A tiered topic of 0.6.0 is continued, and its broker is then rolled back to the disk of 0.6.0."""
import device_lib
from backup_lib import PLACE, write
from device_lib import LINES, kbroker
from opened import hour_later, unpack
from stores import BROKER, END, STORE, service
from tap import equal, say
# The module "stores" has put these on the path.
from tier_client import cat
from tier_histories import copy, own_is_refused, own_succeeds, stored
from tier_lib import alter, device, in_state, lines, offload, offloaded, store

SNAPSHOT = f"{PLACE}/snapshot"


def start():
    kbroker("broker", "start", "--dir", BROKER)


def free_the_disk():
    """After an hour without power, retention by time waits in case the clock is wrong."""
    alter("both", "local.retention.ms=1", "local.retention.bytes=0")


def test():
    copy(BROKER, SNAPSHOT)
    released = stored("both", STORE)
    start()
    service([])
    equal("the records of 0.6.0 are read", cat(device("both")), lines(0, END))
    free_the_disk()
    offload("both", 30)
    kbroker("broker", "restart")
    equal("so are those behind them, after a restart", cat(device("both")), lines(0, END + 30))
    say(released.items() < stored("both", STORE).items(),
        "the objects of 0.6.0 stay as they are")

    kbroker("broker", "stop")
    copy(SNAPSHOT, BROKER)
    start()
    in_state("both", "not-owner")
    others = b"".join(b"other %d\n" % offset for offset in range(END, END + 40))
    write(device("both"), LINES, others)
    own_is_refused("the disk of 0.6.0 does not give up the newer records", "both", place=STORE)
    own_succeeds("unless it is told to", "--discard")
    free_the_disk()
    offloaded("both", END + 40)
    equal("then it reads those of 0.6.0, and its own", cat(device("both")), lines(0, END) + others)


def main():
    kbroker("broker", "stop")
    with store(), hour_later(unpack("6", "tier-plain", PLACE)):
        test()


device_lib.run(main)
