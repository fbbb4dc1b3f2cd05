#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""How "kbroker work" ends commands: which processes get which signals, when the job is released, and what that costs."""
import os
import signal
import time

from device_lib import kbroker
from queue_lib import NO_PAUSE, Worker, configure, put, run_parts
from queue_view_lib import shows
from tap import equal, say
from work_lib import ends, is_dead, left, says, shell

# A program that prints its pid, and needs a moment to end after SIGTERM
SLOW = """sh -c 'trap "sleep 0.3; echo tidy; exit" TERM; echo $$; sleep 600 & wait' """
# The same ignores SIGTERM.
DEAF = """sh -c 'trap "" TERM; echo $$; exec sleep 600' """


def again(worker, words):
    """A further signal counts once it is no echo of the last one."""
    time.sleep(0.15)
    worker.terminate()
    return says(worker, words)


def follow(name, pids):
    """Take the job as soon as it is released, and return its attempt and those of @pids that still run then."""
    with Worker(name, name) as other:
        attempt = other.take().attempt
        alive = [pid for pid in pids if not is_dead(pid)]
        other.sync()
    for pid in alive:
        os.killpg(os.getpgid(pid), signal.SIGKILL)
    return attempt, alive


def stopped(name):
    configure(name, "share.delivery.count.limit=2", NO_PAUSE)
    put(name, b"long")
    for status in 0, 65, 1:
        worker = shell(name, "", f"trap 'echo term; exit {status}' TERM; echo begun; sleep 600 & wait")
        worker.stdout.readline()
        worker.terminate()
        say(says(worker, "waiting for 1 job") and again(worker, "the attempt does not count"), "a second signal ends a command")
        equal("it gets SIGTERM, and the worker fails", (worker.stdout.readline(), worker.wait(60)), ("term\n", 1))
    equal("no stop has cost an attempt or finished the job", left(name), [(b"long", 1)])


def family(name):
    for title, script in ("another process group", f"timeout 600 {SLOW}"), ("another session", f"setsid {SLOW}"):
        put(name, b"a")
        worker = shell(name, "-c 1 --timeout 1s", f"{script}; true")
        pid = int(worker.stdout.readline())
        equal(f"after a time-out, a program in {title} ends before the job is released", follow(name, [pid]), (2, []))
        say("tidy" in worker.communicate(timeout=60)[0], "it has had the time to tidy up")


def leftovers(name):
    for status, ended in (3, True), (0, False):
        put(name, b"a")
        worker = shell(name, "-c 1", f"trap 'exit {status}' USR1; echo $$; timeout 600 {SLOW} & wait")
        command, pid = (int(worker.stdout.readline()) for _ in range(2))
        os.kill(command, signal.SIGUSR1)
        if ended:
            equal("a process that a failed command leaves behind ends before the retry", follow(name, [pid]), (2, []))
        worker.wait(60)
        if not ended:
            say(not is_dead(pid), "that of a command that has succeeded goes on")
            os.kill(pid, signal.SIGTERM)


def killed(name):
    put(name, b"a")
    worker = shell(name, "", f"timeout 600 {DEAF}; true")
    pid = int(worker.stdout.readline())
    worker.kill()
    equal("if the worker is killed, the whole session ends before the job is released", follow(name, [pid]), (2, []))
    ends("the guard ends, too", worker, -9)


def suspended(name):
    put(name, b"a")
    ends("a command that is suspended acts on SIGTERM", shell(name, "-c 1 --timeout 300ms", "trap 'echo term >&2' TERM; kill -STOP $$"),
         0, "term\n", "timed out")


def released(name):
    put(name, b"a")
    worker = shell(name, "-j 2 -c 2", "sleep 600 & echo $$ $!; wait")
    first = int(worker.stdout.readline().split()[0])
    kbroker("group", "release", name, "0:0")
    os.kill(int(worker.stdout.readline().split()[1]), signal.SIGTERM)
    shows("a job that comes to the same worker again gets the answer of its second command", name, accepted=1, working=0)
    os.kill(first, signal.SIGKILL)
    ends("the first command has lost it", worker, 0, "killed by signal 9; the job had returned")
    equal("and does not bring it back", left(name), [])


run_parts(stopped, family, leftovers, killed, suspended, released)
