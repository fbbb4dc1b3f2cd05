#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A group that does not begin at the log start gets all jobs that are written after it has got the topic, whichever
node leads them (J3 of the ABI text). Without its coordinator, a leader soon stops delivering (J12).
"""
import os
import subprocess
import time

from cluster_nodes import PORT, leader_of, run
from cluster_queues import OFFSETS, dev, place
from device_lib import RECORD, open_, record
from listener_client import Connection
from queue_lib import Worker, numbered, put, remaining, values_of
from share_client import ShareConsumer
from tap import equal, say
from waits import comes_true, wait_for

LONG_AGO = 1000
NOW = -1


def write(node, value, timestamp, partitions=range(3)):
    for partition in partitions:
        fd = open_(f"{dev(node)}/t/{partition}", os.O_WRONLY, RECORD)
        os.write(fd, record(value, timestamp=timestamp))
        os.fsync(fd)
        os.close(fd)


def rest(node, group):
    return values_of(remaining("t", group, 3, dev=dev(node)))


def devices(one, two, _three):
    write(one, b"old", LONG_AGO)
    with Worker("t", "duration", dev=dev(two)):
        write(one, b"recent", NOW)
        # Other leaders find the start by its time, which includes the millisecond of open().
        time.sleep(0.01)
        Worker("t", "latest", dev=dev(two)).close()
        write(one, b"backdated", LONG_AGO)
    equal("J3 with latest, a group gets what all leaders have got since open()", rest(two, "latest"), [b"backdated"] * 3)
    equal("J3 and so it does with by_duration", sorted(rest(two, "duration")), [b"backdated"] * 3 + [b"recent"] * 3)


def consumers(one, two, three):
    one.run("topic", "create", "u", "--replication-factor", "1")
    place((one, two, three), "u", three)
    ShareConsumer("clients", ["u"], Connection((three.address, PORT))).join().close()
    put("u", b"new", dev=dev(one))
    place((one, two, three), OFFSETS, two, one, three)
    consumer = ShareConsumer("clients", ["u"], Connection((three.address, PORT))).join()
    equal("a share consumer gets what was written since its group has got the topic, also from a new coordinator",
          values_of(consumer.fetch(wait_ms=60000).jobs), [b"new"])
    consumer.close()


def absent(one, _two, three):
    three.stop_broker()
    Worker("t", "absent", dev=dev(one)).close()
    three.start_broker()
    wait_for(lambda: leader_of([one], "t", 2) == three.id and os.path.exists(f"{dev(three)}/t/2"))
    write(one, b"late", LONG_AGO, [2])
    say(b"late" in rest(one, "absent"), "J3 a leader that was down at open() skips no later job")


def unstored(one, two, three):
    rest(one, "latest")
    place((one, two, three), OFFSETS, two)
    put("t", *numbered(3), dev=dev(one))
    with Worker("t", "latest", dev=dev(one)) as worker:
        worker.take()
        two.stop_broker("--crash")
        worker.take()
        say(comes_true(lambda: "t-0: cannot store the jobs of share group latest" in subprocess.check_output("dmesg", text=True)),
            "a leader without a coordinator says so in the kernel log")
        say(worker.idle(), "J12 and delivers no more jobs")
        two.start_broker()
        say(not worker.idle(60), "J12 until the coordinator is back")


def main(nodes):
    one = nodes[0]
    for group, start in ("latest", "latest"), ("absent", "latest"), ("duration", "by_duration:PT1H"):
        one.run("group", "alter", group, "--config", f"share.auto.offset.reset={start}")
    one.run("topic", "create", "t", "--partitions", "3", "--replication-factor", "1")
    for partition, node in enumerate(nodes):
        place(nodes, "t", node, partition=partition)
    Worker("t", "first", dev=dev(one)).close()
    place(nodes, OFFSETS, *nodes)
    for part in devices, consumers, absent, unstored:
        part(*nodes)


run(main)
