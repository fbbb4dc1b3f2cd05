#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""W9c: busy writers on a node see no failure at planned stops, or in a rolling restart."""
import ctypes
import os
import struct
import subprocess
import threading
import time

from cluster_nodes import metadata, run, whole
from tap import equal, say
from waits import wait_for

IO_SETUP, IO_DESTROY, IO_GETEVENTS, IO_SUBMIT = {
    "x86_64": (206, 207, 208, 209), "aarch64": (0, 1, 4, 2)}[os.uname().machine]
libc = ctypes.CDLL(None, use_errno=True)
context = ctypes.c_ulong()


def write_by_aio(fd, data):
    text, event = ctypes.create_string_buffer(data), ctypes.create_string_buffer(32)
    request = ctypes.create_string_buffer(
        struct.pack("=16xHhIQQ24x", 1, 0, fd, ctypes.addressof(text), len(data)))
    if libc.syscall(IO_SUBMIT, context, 1, (ctypes.c_void_p * 1)(ctypes.addressof(request))) != 1:
        raise OSError(ctypes.get_errno(), "io_submit")
    libc.syscall(IO_GETEVENTS, context, 1, 1, event, None)
    result = struct.unpack("=QQqq", event.raw)[2]
    if result < 0:
        raise OSError(-result, "aio")


def write_by_fsync(fd, data):
    os.write(fd, data.rstrip())
    os.fsync(fd)


def write_slowly(fd, data):
    """Keep a few writes to a .pipe node under way."""
    os.write(fd, data)
    time.sleep(0.05)


class Writer(threading.Thread):
    def __init__(self, node, partition, write=os.write):
        super().__init__(daemon=True)
        self.path, self.write = f"/dev/{node.name}/t/{partition}", write
        self.count, self.errors, self.ended = 0, [], False
        self.start()

    def run(self):
        fd = os.open(self.path, os.O_WRONLY)
        while not self.ended and len(self.errors) < 9:
            try:
                self.write(fd, b"%d\n" % self.count)
            except OSError as error:
                self.errors.append(error)
            self.count += 1
        os.close(fd)

    def goes_on(self):
        goal = self.count + 3
        wait_for(lambda: self.count >= goal)


def none_fails(name, writers):
    for writer in writers:
        writer.goes_on()
    equal(name, [error for writer in writers for error in writer.errors], [])


def shape(node, *how):
    subprocess.run(("tc", "qdisc", "replace", "dev", f"kbv{node.id}", "root", "netem", *how),
                   check=True)


def cut_off(node):
    shape(node, "loss", "100%")
    writer = Writer(node, 0)
    time.sleep(0.2)
    writer.ended = True
    began, said = time.monotonic(), ""
    try:
        node.run("broker", "restart", "--timeout", "1s")
    except RuntimeError as error:
        said = str(error)
    say("not rejoined its cluster" in said, "a node that is cut off says so", said)
    say(time.monotonic() - began < 60, "its stop does not wait for the write's timeout")
    shape(node, "delay", "1ms")
    writer.join()


def main(nodes):
    one = nodes[0]
    one.run("topic", "create", "t", "--partitions", "8", "--replication-factor", "3")
    for partition in range(8):
        whole(nodes, "t", partition)
    shape(one, "delay", "30ms")
    libc.syscall(IO_SETUP, 4, ctypes.byref(context))
    writers = [Writer(one, partition) for partition in range(3)]
    writers += [Writer(one, 3, write_by_aio), Writer(one, 4, write_by_fsync)]
    writers += [Writer(one, f"{partition}.pipe", write_slowly) for partition in range(5, 8)]
    none_fails("they write", writers)
    one.run("broker", "stop")
    one.start_broker()
    none_fails("no write fails at a stop", writers)
    for node in *nodes, one:
        node.run("broker", "restart")
        say(all(node.id in isr for _, isr in metadata(node, ["t"]).values()),
            f"node {node.id} is in sync when its restart ends")
        none_fails("no write fails", writers)
    for writer in writers:
        writer.ended = True
        writer.join()
        with open(writer.path.removesuffix(".pipe") + ".now", "rb") as device:
            equal("each record is there once", list(map(int, device)), list(range(writer.count)))
    libc.syscall(IO_DESTROY, context)
    cut_off(one)


run(main)
