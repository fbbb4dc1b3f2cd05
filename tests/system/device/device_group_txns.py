#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: check
"""Members in transactions through libkbroker: kbroker_member_join() and kbroker_member_rewind()."""
import ctypes
import errno
import json
import os
import random
import time

from device_lib import (BATCH, DEV, DIR, Thread, info, kbroker, position, topic, txn_abort,
                        txn_begin, txn_commit)
from library_lib import WAIT, Reader, lib
from queue_lib import outcome, run_parts
from tap import equal, say
from txn_member_lib import fill, output, values
from waits import wait_for

ECANCELED = -errno.ECANCELED


class Member(Reader):
    """A member of NAME.in, and the transactions of an open of NAME"""

    def __init__(self, name, flags=0):
        super().__init__("member", f"{name}.in", flags)
        self.name, self.txn = name, None

    def begin(self):
        self.drop()
        self.out = os.open(f"{DEV}/{self.name}/0", os.O_WRONLY)
        self.txn = txn_begin(self.out)
        return self.call("join", self.txn)

    def drop(self):
        if self.txn:
            os.close(self.txn)
            os.close(self.out)

    def some(self, count):
        return [self.take() for _ in range(count)]

    def rewind(self, partition, offset):
        return self.call("rewind", partition, ctypes.c_int64(offset))

    def commit(self):
        """The offset of partition 0 that the group has then"""
        txn_commit(self.txn)
        group, = json.loads(kbroker("group", "describe", self.group, "--json"))
        return group["offsets"][0]["committed_offset"]

    def close(self):
        self.drop()
        lib.kbroker_member_close(self.pointer)


def prepare(name, count, partitions=1):
    topic(f"{name}.in", partitions)
    return fill(name, count, partitions)


def counting(name):
    prepare(name, 100)
    member = Member(name)
    equal("a member joins, and reads batches at once",
          (member.begin(), member.some(3), info(member.call("fd"))["format"]),
          (0, values(0, 1, 2), BATCH))
    equal("it can neither commit by itself nor leave",
          (member.call("commit"), member.call("join", -1)), (-errno.EBUSY, -errno.EBUSY))
    equal("which changes nothing", member.some(1), values(3))
    equal("the commit has every record that was returned, and no other", member.commit(), 4)
    equal("the rest of the batch is not returned", member.some(2), [ECANCELED] * 2)
    equal("the next transaction continues", (member.begin(), member.some(2)), (0, values(4, 5)))
    txn_abort(member.txn)
    equal("an abort ends the batch, too", member.take(), ECANCELED)
    equal("its records come again", (member.begin(), member.some(1)), (0, values(4)))
    txn_abort(member.txn)
    equal("also without a poll in between", (member.begin(), member.some(1)), (0, values(4)))
    for _ in range(3):
        time.sleep(0.15)
        member.take()
    equal("a slow member counts each record once, and stays with batches",
          (member.commit(), info(member.call("fd"))["format"]), (8, BATCH))
    equal("it leaves, and commits by itself again",
          (member.call("join", -1), member.some(2), member.call("commit"),
           position(member.call("fd"), 0)["position"]), (0, values(8, 9), 0, 10))
    member.begin()
    equal("the last record of a batch is counted once", (member.some(90)[-1], member.commit()),
          (b"0:99", 100))
    equal("a failed begin does not pass for leaving", member.call("join", -errno.ENFILE),
          -errno.EBADF)
    member.close()


def polled_before(name):
    prepare(name, 1000)
    for count, kind in (2, "singly"), (200, "in a batch"):
        member = Member(name)
        last = member.some(count)[-1]
        member.begin()
        txn_abort(member.txn)
        member.call("join", -1)
        equal(f"a record that was read {kind} before the join is aborted", member.take(), last)
        member.begin()
        equal("or committed", member.commit(), member.message.offset + 1)
        member.close()
    member = Member(name)
    member.take()
    member.call("commit")
    member.begin()
    txn_abort(member.txn)
    equal("one that was committed before stays so", (member.begin(), member.take()), (0, b"0:203"))
    member.close()


def rewinding(name):
    prepare(name, 20)
    member = Member(name)
    equal("a rewind needs a transaction", member.rewind(0, 0), -errno.EINVAL)
    member.begin()
    member.some(10)
    equal("and a partition", (member.rewind(1, 0), member.take()), (-errno.EINVAL, b"0:10"))
    equal("the records come again", (member.rewind(0, 4), member.some(2)), (0, values(4, 5)))
    equal("it never goes forward", (member.rewind(0, 15), member.commit()), (0, 6))
    equal("it fails after the end", member.rewind(0, 0), ECANCELED)
    member.close()


def stopping(name):
    def stop_and_start():
        kbroker("broker", "stop")
        kbroker("broker", "start", "--dir", DIR)

    prepare(name, 5)
    member = Member(name, WAIT)
    member.begin()
    member.some(5)
    poll = Thread(member.take)
    poll.sleeps()
    kbroker("broker", "stop")
    equal("a stop of the broker ends a poll in a transaction", poll.result(), ECANCELED)
    kbroker("broker", "start", "--dir", DIR)
    wait_for(lambda: not member.call("rejoin"))
    equal("the new device consumes nothing outside of one",
          (member.take(), member.rewind(0, 0), member.call("commit")),
          (ECANCELED, ECANCELED, -errno.EBUSY))
    equal("the next one gets the records", (member.begin(), member.some(2), member.commit()),
          (0, values(0, 1), 2))
    stop_and_start()
    equal("a join opens the device again", (member.begin(), member.take()), (0, b"0:2"))
    kbroker("broker", "stop")
    equal("the member can leave while the broker is away", member.call("join", -1), 0)
    kbroker("broker", "start", "--dir", DIR)
    equal("and then reads outside of a transaction", member.take(), b"0:2")
    stop_and_start()
    equal("a transaction cannot consume a record from before the stop",
          (member.begin(), outcome(member.commit)), (0, "ECANCELED"))
    equal("that record comes again", (member.begin(), member.take(), member.commit()),
          (0, b"0:2", 3))
    member.close()


def shuffling(name):
    """Two members commit, abort and rewind at random, and one of them comes and goes."""
    seed = int(os.environ.get("KBROKER_TXN_SEED", random.SystemRandom().randrange(1 << 32)))
    print(f"# KBROKER_TXN_SEED={seed}", flush=True)
    dice, members, copied = random.Random(seed), [], 0
    wanted = prepare(name, 300, 3) + fill(name, 300, 3, first=300)
    for _ in range(2000):
        if len(members) == 2 and dice.random() < 0.1:
            members.pop(dice.randrange(2)).close()
        elif len(members) < 2:
            members.append(Member(name))
        member, taken = dice.choice(members), []
        member.begin()
        for _ in range(dice.randrange(120)):
            taken += filter(None, [member.take(0)])
        if taken and dice.random() < 0.3:
            partition, offset = map(int, dice.choice(taken).split(b":"))
            member.rewind(partition, offset)
            again = values(*range(offset, 600), partition=partition)
            taken = [value for value in taken if value not in again]
        os.write(member.out, b"".join(value + b"\n" for value in taken))
        if dice.random() < 0.3:
            txn_abort(member.txn)
            continue
        txn_commit(member.txn)
        if (copied := copied + len(taken)) >= len(wanted):
            break
    say(output(name) == sorted(wanted, key=lambda value: value[:1]),
        "each record is copied once, and in order")
    for member in members:
        member.close()


run_parts(counting, polled_before, rewinding, stopping, shuffling)
