#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Daemons whose logs are damaged or were put back, and requests that would end the majority.

	accidents.py KBROKERD DIRECTORY
"""
import errno
import fcntl
import glob
import os
import pathlib
import re
import shutil
import signal
import struct
import subprocess
import sys

from cluster import (A_DAEMON, KIND_STATUS, KIND_UPGRADE, PROGRAM, Daemon, attr, leave_request,
                     members, message)
from tap import plan, results, say
from waits import comes_true, wait_for

KIND_HANDOVER = 29
started = []


def cluster(*numbers):
    first = Daemon(numbers[0]).write(bootstrap=1).start()
    daemons = [first] + [Daemon(number).write(join=first.address).start() for number in numbers[1:]]
    started.extend(daemons)
    if not comes_true(lambda: members(first)[0] == set(numbers)):
        raise RuntimeError("the cluster does not come together")
    return daemons


def end(*daemons, how=signal.SIGKILL):
    for daemon in daemons:
        daemon.end(how)


def answer(daemon, request):
    try:
        return daemon.request(request)
    except OSError:     # it is still starting
        return None


def commits(daemon):
    return wait_for(lambda: answer(daemon, message(KIND_UPGRADE)) == 0)


def flip(path, at):
    with open(path, "r+b") as file:
        file.seek(at)
        byte = file.read(1)[0]
        file.seek(at)
        file.write(bytes((byte ^ 0x10,)))


def copy(source, target):
    shutil.rmtree(target, ignore_errors=True)
    shutil.copytree(source, target, ignore=shutil.ignore_patterns("socket"))


def hand_over(daemon, number):
    return comes_true(lambda: daemon.request(message(KIND_HANDOVER, attr(A_DAEMON, attr(1, struct.pack(">I", number))))) == 0)


def damage():
    """The first daemon has no address to join through."""
    one, two, three = cluster(1, 2, 3)
    for name, victim, pattern, at, how in (("a closed segment", one, "0*-0*", 30, signal.SIGTERM),
                                           ("an open segment", three, "open-1", 20, signal.SIGKILL),
                                           ("the file of its votes", three, "metadata1", 0, signal.SIGTERM)):
        commits(two)
        victim.end(how)
        flip(min(glob.glob(f"{victim.dir}/raft/{pattern}")), at)
        joins = victim.log().count("has joined")
        victim.start()
        say(comes_true(lambda v=victim, n=joins: v.log().count("has joined") > n) and
            comes_true(lambda v=victim: members(v)[0] == {1, 2, 3} and not os.path.exists(f"{v.dir}/outdated")),
            f"a daemon with damage in {name} joins again")
    two.end(signal.SIGKILL)
    say(commits(one), "and the two that were damaged are a majority")
    end(one, three)


def files(daemon, pattern):
    return sorted(pathlib.Path(daemon.dir).glob(pattern))


def joins_again(daemon, numbers):
    joins = daemon.log().count("has joined")
    daemon.start()
    return comes_true(lambda: daemon.log().count("has joined") > joins and
                      members(daemon)[0] == numbers)


def cut_short(path):
    os.truncate(path, path.stat().st_size - 3)


def unreadable(path):
    """A directory can be opened, but not read."""
    path.unlink()
    path.symlink_to(".")


def lost_files():
    """Each daemon is the first of its cluster, which must not begin another one."""
    for pattern, harm in (("raft/0*-0*", cut_short), ("raft/0*-0*", unreadable),
                          ("raft/metadata?", cut_short), ("raft/metadata?", os.unlink),
                          ("raft", shutil.rmtree)):
        daemons = cluster(11, 12, 13)
        daemons[0].end(signal.SIGTERM)
        for path in files(daemons[0], pattern):
            harm(path)
        say(joins_again(daemons[0], {11, 12, 13}), f"{pattern}, {harm.__name__}: it joins again")
        end(*daemons)
        for daemon in daemons:
            daemon.dir = shutil.move(daemon.dir, f"{daemon.dir}.{len(started)}")


def stale_segment():
    """A copy in two passes keeps the open segment of the first pass."""
    one, two, three = cluster(14, 15, 16)
    segment, = files(three, "raft/open-1")
    earlier = segment.read_bytes()
    three.end(signal.SIGTERM)
    segment.write_bytes(earlier)
    say(joins_again(three, {14, 15, 16}), "an old copy of an open segment is not appended")
    end(one, two, three)


def short_open_segment():
    one, two, three = cluster(41, 42, 43)
    one.end(signal.SIGKILL)
    segment, = files(one, "raft/open-1")
    os.truncate(segment, len(segment.read_bytes().rstrip(b"\0")) - 3)
    one.start()
    say(comes_true(lambda: one.log().count("is listening") >= 2),
        "a daemon starts with an open segment that ends within a batch")
    end(one, two, three)


def earlier_term():
    """The daemon has heard of a new term, but has got no entry in it."""
    one, two = cluster(17, 18)
    end(one, two)
    for path in files(two, "raft/metadata?"):
        form, version, term, _ = struct.unpack("<4Q", path.read_bytes())
        path.write_bytes(struct.pack("<4Q", form, version, term + 1, 0))
    two.start()
    wait_for(lambda: two.log().count("is listening") == 2)
    end(two)
    intact = not files(two, "outdated")
    files(two, "raft/0*-0*")[-1].unlink()
    two.start()
    say(intact and comes_true(lambda: files(two, "outdated")),
        "a daemon misses entries that it has acknowledged in an earlier term")
    end(two)


def names_daemon(path, daemon):
    try:
        with open(path, encoding="ascii") as file:
            if file.read() == f"{daemon.process.pid}\n":
                fcntl.flock(file, fcntl.LOCK_SH | fcntl.LOCK_NB)
    except OSError as error:
        return error.errno == errno.EWOULDBLOCK
    return False


def other_files():
    one, = cluster(19)
    pid, tls = (pathlib.Path(one.dir, name) for name in ("pid", "tls.conf"))
    for harm in cut_short, os.unlink:
        harm(pid)
        say(comes_true(lambda: names_daemon(pid, one)), f"pid, {harm.__name__}: it is restored")
    end(one)
    for starts, (mode, words) in enumerate((("required", "tls.conf is missing"),
                                            ("off", "is listening")), 2):
        tls.write_text(f"mode={mode}\n")
        one.start()
        wait_for(lambda: one.log().count("is listening") >= starts)
        end(one)
        tls.unlink()
        before = len(one.log())
        one.start()
        say(comes_true(lambda: words in one.log()[before:]), f"after mode={mode} is lost: {words}")
        end(one)


def lone_damage():
    one, = cluster(4)
    one.end(signal.SIGTERM)
    flip(min(glob.glob(f"{one.dir}/raft/0*-0*")), 30)
    one.start()
    say(comes_true(lambda: answer(one, message(KIND_STATUS)) == errno.ENOTCONN), "a single daemon does not go on with half a log")
    survey = subprocess.run((PROGRAM, "--dir", one.dir, "--survey"), capture_output=True, check=False)
    say(survey.returncode == 1, "nor does a rescue")
    end(one)


def restored_founder():
    one, = cluster(5)
    one.end(signal.SIGTERM)
    copy(one.dir, f"{one.dir}.saved")
    one.start()
    two, three = (Daemon(number).write(join=one.address).start() for number in (6, 7))
    started.extend((two, three))
    wait_for(lambda: members(two)[0] == {5, 6, 7})
    end(one, two, three)
    copy(f"{one.dir}.saved", one.dir)
    one.start()
    say(commits(one) and members(one)[0] == {5}, "a first daemon that was put back goes on alone")
    two.start()
    say(comes_true(lambda: answer(two, message(KIND_STATUS)) is not None) and two.request(message(KIND_STATUS)) == errno.ENOTCONN,
        "another member does not take it for its controller")
    three.start()
    say(comes_true(lambda: answer(one, message(KIND_STATUS)) == errno.EILSEQ), "it stops when it meets its cluster")
    say(commits(two) and members(two)[1] in (6, 7), "which goes on")
    say(one.end(signal.SIGTERM) == 0 and one.start() and comes_true(lambda: answer(one, message(KIND_STATUS)) == errno.EILSEQ),
        "it stays out after a restart")
    end(one, two, three)


def majority():
    one, two, three = cluster(8, 9, 10)
    say(hand_over(two, 10) and members(one)[1] == 10 and hand_over(three, 8), "the controller's role is handed over")
    two.end(signal.SIGKILL)
    say(comes_true(lambda: one.request(message(KIND_HANDOVER, attr(A_DAEMON, attr(1, struct.pack(">I", 9))))) == errno.EHOSTUNREACH),
        "but not to a daemon that is down")
    say([one.request(leave_request(number)) for number in (10, 8)] == [errno.EDEADLK] * 2 and commits(one),
        "with one of three down, neither of the others can leave")
    two.start()
    say(comes_true(lambda: one.request(leave_request(10)) == 0), "with all up, one can")
    three.end(signal.SIGTERM)
    three.start()
    say(comes_true(lambda: members(three)[0] == {8, 9}), "after a restart it still finds the controller")
    end(one, two, three)


try:
    damage()
    lost_files()
    stale_segment()
    short_open_segment()
    earlier_term()
    other_files()
    lone_damage()
    restored_founder()
    majority()
    say(not any(re.search("ERROR: |runtime error|refused system call", each.log()) for each in started),
        "sanitizers and the filter report nothing")
finally:
    for each in started:
        each.end(signal.SIGKILL)
        if not all(results):
            print("".join(f"# {each.id}: {line}\n" for line in each.log().splitlines()), end="")
sys.exit(plan())
