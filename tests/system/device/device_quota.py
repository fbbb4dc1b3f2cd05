#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# kernels: uml 6.1 7.3
"""Quotas of cgroups at the devices: Q1 to Q9 of the ABI. The test moves itself from cgroup to cgroup."""
import contextlib
import errno
import json
import os
import select
import signal
import subprocess
import tempfile
import time

from clock_lib import at_most
from device_lib import DEV, DIR, Thread, fails, kbroker, lines_of, run, share, topic
from queue_lib import numbered, put
from tap import equal, say
from transform_lib import drain, outputs, values
from waits import comes_true
from work_lib import ends, says

MOUNT = tempfile.mkdtemp(prefix="cgroup-", dir="/run")
LINE = b"x" * 9999 + b"\n"
WRITE, READ = "--producer-byte-rate", "--consumer-byte-rate"
NONBLOCK = os.O_NONBLOCK


def enter(path):
    """Move this process to a cgroup, which is made if need be."""
    os.makedirs(MOUNT + path, exist_ok=True)
    with open(f"{MOUNT}{path}/cgroup.procs", "w", encoding="ascii") as procs:
        procs.write("0")


def limit(path, kind, rate):
    kbroker("quota", "set", "--cgroup", path, kind, str(rate))


@contextlib.contextmanager
def quota(path, kind, rate):
    """The process is in a cgroup with that quota. At a rate of 1, one LINE is paid for after hours."""
    limit(path, kind, rate)
    enter(path)
    yield
    enter("/")
    for row in listed():
        kbroker("quota", "remove", "--cgroup", row["cgroup"])


def listed():
    return json.loads(kbroker("quota", "list", "--json"))


def ready(fd):
    poller = select.poll()
    poller.register(fd, select.POLLIN | select.POLLOUT)
    return sum(events for _, events in poller.poll(0))


def may_write(fd):
    try:
        return os.write(fd, b"\n") == 1
    except BlockingIOError:
        return False


def waits(thread):
    return thread.sleeps() and thread.result(0.3) == "still waiting"


def command():
    for text in ("/a/b c", "a//b c/", "/sys/fs/cgroup/a/b c", " 0::/a/b c\r\n"):
        limit(text, WRITE, "1M")
    equal("a path may be written in several ways", listed(), [{"broker": "kbroker", "cgroup": "/a/b c", "producer_byte_rate": 1 << 20}])
    say("/a/b c" in kbroker("quota", "list"), "the table has it")
    kbroker("quota", "remove", "--cgroup", "/a/b c/")
    equal("it is removed", listed(), [])
    for argv, text in ((("/a", "--request-percentage", "1"), "not for cgroups"), (("/a", "--user", "x", WRITE, "1"), "not for both"),
                       (("", WRITE, "1"), "give a path"), (("/a/../b", WRITE, "1"), 'no "." or ".."'),
                       (("/a" * 17, WRITE, "1"), "16 levels"), (("a" * 255, WRITE, "1"), "255 bytes")):
        done = subprocess.run(("kbroker", "quota", "set", "--cgroup") + argv, capture_output=True, text=True, check=False)
        say(done.returncode and text in done.stderr, f"refused: {text}", done.stderr)


def rates():
    node = topic("rate", 1, "flush.policy=async")
    for kind, flags, call in (WRITE, os.O_WRONLY, lambda fd: os.write(fd, LINE)), (READ, os.O_RDONLY, lambda fd: os.read(fd, len(LINE))):
        fd = os.open(node, flags)
        with quota("/q", kind, 20000):
            began = time.monotonic()
            for _ in range(25):
                call(fd)
            took = time.monotonic() - began
        # 200,000 bytes at once; the last call begins when 40,000 more are paid for
        say(1.99 < took < at_most(9), f"Q1, Q3: {kind} 20000 lets 250,000 bytes pass after two seconds", f"{took} s")
        throttles = json.loads(kbroker("top", "--json"))["broker"]["throttles"]
        count, ms = throttles[kind[2:].replace("-", "_")].values()
        say(0 < count <= 5 and count <= ms <= count * 501,
            "the calls beyond the quota count as throttled, half a second each", f"{count} {ms}")
        os.close(fd)


def cgroups():
    node = topic("who")
    fd = os.open(node, os.O_WRONLY | NONBLOCK)
    with quota("/q", WRITE, 1):
        enter("/q/one")
        equal("Q3, Q7: a write through an older open may take more than is left", os.write(fd, LINE), len(LINE))
        fails("Q5: the next one is EAGAIN", errno.EAGAIN, os.write, fd, LINE)
        equal("Q5: and poll() reports nothing", ready(fd), 0)
        equal("Q1: reads are not limited by that", lines_of(node), LINE)
        os.fsync(fd)
        for path, name in ("/q", "the cgroup itself"), ("/q/two", "another one below it"), ("/q" + "/d" * 20, "a deep one"), \
                          ("/q" + ("/" + "n" * 200) * 2, "one with a long path"):
            enter(path)
            say(not may_write(fd), f"Q1: {name} waits, too")
        for path in "/", "/qq":
            enter(path)
            say(may_write(fd) and ready(fd), f"Q2: a process in {path} writes through the same open")
        longest = "/" + "l" * 254
        enter(longest + "/below")
        limit(longest, WRITE, 1)
        os.write(fd, LINE)
        say(not may_write(fd), "Q2: a quota with the longest path holds below it")
        kbroker("quota", "remove", "--cgroup", longest)
        limit("/q/one", WRITE, "1G")
        enter("/q/one")
        say(not may_write(fd), "Q2: a larger quota further down does not lift it")
        limit("/q", WRITE, "1G")
        say(may_write(fd), "Q7: a new limit does")
        limit("/q/one", WRITE, 1)
        os.write(fd, LINE)
        say(not may_write(fd), "Q2: a smaller one further down holds")
        kbroker("quota", "remove", "--cgroup", "/q")
        enter("/q/two")
        say(may_write(fd), "Q2: but not beside it")
        os.rmdir(f"{MOUNT}/q/one")
        enter("/q/one")
        say(not may_write(fd), "Q8: a cgroup that is made again owes the same")
    os.close(fd)


def interrupt(*_):
    raise InterruptedError(errno.EINTR, "signal")


def sleeping():
    node = topic("sleep")
    fd = os.open(node, os.O_WRONLY)
    signal.signal(signal.SIGALRM, interrupt)
    with quota("/q", WRITE, 1):
        os.write(fd, LINE)
        signal.setitimer(signal.ITIMER_REAL, 0.5)
        fails("Q4: a signal ends the wait", errno.EINTR, os.write, fd, b"interrupted\n")
        writer = Thread(os.write, fd, b"last\n")
        say(waits(writer), "Q4: a write sleeps")
        subprocess.run(("sh", "-c", f"echo 0 >{MOUNT}/cgroup.procs && echo other"), stdout=fd, timeout=60, check=True)
        kbroker("quota", "remove", "--cgroup", "/q")
        equal("Q7: until the quota is removed", writer.result(), 5)
        equal("Q4: another process has used its open meanwhile", lines_of(node), LINE + b"other\nlast\n")
    with quota("/q", WRITE, 1):
        os.write(fd, LINE)
        writer = Thread(os.write, fd, LINE)
        writer.sleeps()
        kbroker("topic", "delete", "sleep")
        equal("Q7: the end of the topic ends the wait", writer.result(), "ENODEV")
    os.close(fd)


def polling():
    node = topic("poll")
    for kind, flags, event, call in ((WRITE, os.O_WRONLY, select.EPOLLOUT, lambda fd: os.write(fd, LINE * 3)),
                                     (READ, os.O_RDONLY, select.EPOLLIN, lambda fd: os.read(fd, len(LINE) * 3))):
        fd = os.open(node, flags | NONBLOCK)
        with select.epoll() as poller:
            poller.register(fd, event | select.EPOLLET)
            poller.poll(0)
            with quota("/q", kind, 2400):
                began = time.monotonic()
                call(fd)
                fails(f"Q5: {kind}: EAGAIN", errno.EAGAIN, call, fd)
                got = poller.poll(60)
                took = time.monotonic() - began
                say(got == [(fd, event)] and 2.49 < took < at_most(10) and call(fd), "Q5: epoll wakes up when the wait is over", f"{got}, {took} s")
                ready(fd)
        # for the writer a wake-up is planned
        os.close(fd)


def splicing():
    node = topic("splice")
    out, into = os.pipe()
    fd = os.open(node, os.O_WRONLY)
    with quota("/q", WRITE, 1):
        os.write(into, LINE * 2)
        equal("Q1: splice() to the device", os.splice(out, fd, 1 << 16), 2 * len(LINE))
        os.write(into, b"one\n")
        splicer = Thread(os.splice, out, fd, 100)
        say(waits(splicer), "Q1: counts, and waits")
        equal("Q4: without holding up the pipe", Thread(os.write, into, b"two\n").result(), 4)
    equal("Q7: it goes on", splicer.result(), 8)
    os.close(fd)
    fd = os.open(node, os.O_RDONLY)
    with quota("/q", READ, 1):
        equal("Q1: splice() from the device", os.splice(fd, into, len(LINE)), len(LINE))
        splicer = Thread(os.splice, fd, into, len(LINE))
        say(waits(splicer), "Q1: counts, and waits")
        equal("Q4: without holding up the pipe", Thread(os.read, out, 1 << 16).result(), LINE)
    equal("Q7: it goes on", splicer.result(), len(LINE))
    for each in fd, out, into:
        os.close(each)


def group():
    for node in topic("group", 2):
        with open(node, "wb") as out:
            out.write(LINE)
    first = os.open(f"{DEV}/group/@g", os.O_RDONLY)
    with quota("/q", READ, 1):
        equal("a member reads both partitions", len(os.read(first, 1 << 16)), 2 * len(LINE))
        second = os.open(f"{DEV}/group/@g", os.O_RDONLY | NONBLOCK)
        reader = Thread(os.read, first, 100)
        say(waits(reader) and comes_true(lambda: share(second)["count"] == 1), "Q6: while it waits, another member gets one")
        kbroker("topic", "delete", "group")
        equal("Q7: the end of the topic is the end of its file", reader.result(), b"")
    os.close(first)
    os.close(second)


def programs():
    """The command takes EAGAIN neither for an error nor for the end."""
    topic("tools")
    with quota("/q", WRITE, 20000):
        for lines in LINE * 24, b"last\n":
            subprocess.run(("kbroker", "produce", "tools"), input=lines, timeout=100, check=True)
        for more in (), ("--group", "g"):
            limit("/q", READ, 20001 + len(more))
            lines_of(f"{DEV}/tools/0")
            equal(f"kbroker consume --exit {' '.join(more)} prints everything", len(kbroker("consume", "tools", "--from-beginning", "--exit", *more)),
                  24 * len(LINE) + 5)


def transform():
    """Its first batch has 100 records. Later ones grow only if they can be written in time."""
    topic("paced")
    outputs("paced")
    put("paced", *numbered(600))
    with quota("/q", WRITE, 1):
        with open(f"{DEV}/paced.dead/0", "wb") as debt:
            debt.write(LINE)
        paced = drain("paced", "-q --allow-stderr", 'all=$(cat); echo "$all"; '
                      'echo "$all" | wc -l >&2')
        say(says(paced, "a quota delays partition 0"), "a transform says why its write waits")
    sizes = list(map(int, ends("it ends without the quota", paced, 0).split()))
    say(sizes[0] <= 102, "its next batch has not grown, apart from the sentinel", sizes)
    equal("and each record is there once", values("paced.out"), numbered(600))


def restart():
    fd = os.open(topic("again"), os.O_WRONLY | NONBLOCK)
    with quota("/q", WRITE, 1), select.epoll() as poller:
        poller.register(fd, select.EPOLLOUT)
        os.write(fd, LINE)
        kbroker("broker", "stop")
        kbroker("broker", "start", "--dir", DIR)
        equal("Q9: a broker that starts again has forgotten what was used", os.write(fd, LINE), len(LINE))
        say(not may_write(fd) and not poller.poll(0), "Q9: but not the quota")
        limit("/q", WRITE, "1G")
        equal("Q5: epoll hears of the end of the wait", poller.poll(60), [(fd, select.EPOLLOUT)])
    os.close(fd)


def main():
    subprocess.run(("mount", "-t", "cgroup2", "none", MOUNT), check=True)
    try:
        for test in (command, rates, cgroups, sleeping, polling, splicing, group, programs,
                     transform, restart):
            test()
    finally:
        enter("/")
        for top in "/q", "/qq":
            for path, _, _ in os.walk(MOUNT + top, topdown=False):
                os.rmdir(path)
        subprocess.run(("umount", MOUNT), check=True)


run(main)
