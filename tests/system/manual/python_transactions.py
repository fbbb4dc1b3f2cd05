#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""Members in the transactions of the Python package."""
import asyncio
import contextlib

from device_lib import DIR, kbroker as command, topic
from package_lib import LONG, kbroker, raises, run_parts
from tap import equal, say
from txn_member_lib import fill, output, values
from waits import comes_true

from kbroker import Member, Producer, Transaction


@contextlib.contextmanager
def job(name, count=6, **options):
    topic(name)
    topic(f"{name}.in")
    fill(name, count)
    with Member(f"{name}.in", name, idle=1, **options) as member, \
            Producer(name, wait=options.get("wait", False)) as producer:
        yield member, producer


def copy(member, producer):
    """The loop of the manual"""
    for record in member:
        with Transaction(producer, member):
            producer.send(record.value)


def one_by_one():
    with job("one") as (member, producer):
        seen = []
        for record in member:
            with contextlib.suppress(ZeroDivisionError), Transaction(producer, member):
                seen.append(record.offset)
                producer.send(record.value).wait()
                if seen == [0, 1, 2]:
                    raise ZeroDivisionError
        equal("an exception aborts, and its record comes again", seen, [0, 1, 2, 2, 3, 4, 5])
    equal("each record has one result", output("one"), values(*range(6)))
    with Member("one.in", "one", idle=1) as member:
        equal("and the group has consumed all of them", list(member), [])


def batches():
    with job("many") as (member, producer), Member("many.in", "second") as second:
        with Transaction(producer, member, second, member):
            taken = [member.poll(LONG).value for _ in range(4)]
            second.poll(LONG)
            with raises("a member cannot commit by itself", RuntimeError, "is in a transaction"):
                member.commit()
            with raises("nor be in two transactions", RuntimeError, "the member of 'many.in' is"):
                with Producer("many") as other, Transaction(other, member):
                    pass
            with raises("a rewind needs a partition", kbroker.Error, "has no partition 1"):
                member.rewind(1, 0)
            member.rewind(0, 3)
        with raises("and a transaction", kbroker.Error, "the member is in no transaction"):
            member.rewind(0, 0)
        equal("the block consumes its members' records, up to a rewind",
              (taken, member.poll(LONG).offset, second.poll(LONG).offset),
              (values(0, 1, 2, 3), 3, 1))
        with raises("a transaction begins with a producer", TypeError, "must be a Producer"):
            Transaction(member, producer)


def no_begin():
    def fail():
        with raises("a transaction cannot begin", kbroker.Error, "timeout exceeds"):
            with Transaction(producer, member, timeout=10 ** 6):
                pass

    with job("begin") as (member, producer):
        member.poll(LONG)
        fail()
        equal("its record comes again", member.poll(LONG).offset, 0)
        fail()
        with Transaction(producer, member):
            pass
        equal("and the next transaction does not consume it unseen", member.poll(LONG).offset, 0)
        fail()
        member.stop()
        list(member)
    with Member("begin.in", "begin") as member:
        equal("nor does the end of the loop", member.poll(LONG).offset, 0)


def stopped():
    with job("stop") as (member, producer):
        with Transaction(producer, member):
            for record in member:
                producer.send(record.value)
                member.stop()
    with Member("stop.in", "stop") as member:
        equal("stop() ends a loop within the block, which commits",
              (output("stop"), member.poll(LONG).offset), (values(0), 1))


def outages():
    with job("away", wait=True) as (member, producer):
        with raises("a restart aborts", kbroker.TransactionAborted), Transaction(producer, member):
            producer.send(member.poll(LONG).value).wait()
            command("broker", "restart")
            member.poll(LONG)
        record = member.poll(LONG)
        command("broker", "stop")
        command("broker", "start", "--dir", DIR)
        with raises("so does a stop after the record was taken", kbroker.TransactionAborted):
            with Transaction(producer, member):
                producer.send(record.value)
        copy(member, producer)
    say(comes_true(lambda: output("away") == values(*range(6))), "each record has one result")


async def tasks():
    async def acopy(hangs):
        async for record in member:
            async with Transaction(producer, member):
                await producer.send(record.value)
                if record.offset == hangs:
                    reached.set()
                    await asyncio.sleep(LONG)

    reached = asyncio.Event()
    with job("tasks") as (member, producer):
        task = asyncio.create_task(acopy(2))
        await asyncio.wait_for(reached.wait(), LONG)
        task.cancel()
        await asyncio.wait([task])
        equal("a cancellation aborts", output("tasks"), values(0, 1))
        await acopy(None)
    equal("and the next task continues there", output("tasks"), values(*range(6)))


run_parts(one_by_one, batches, no_begin, stopped, outages, tasks)
