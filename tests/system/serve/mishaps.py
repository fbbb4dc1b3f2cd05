# SPDX-License-Identifier: GPL-2.0-only
"""A broker says what has gone wrong around it, and never starts as if it had no records."""
import os
import pty
import signal
import time
from pathlib import Path

from serve_clients import connect
from serve_lib import PATIENCE, WORK, Broker, call, ends, run, sh, signal_all, spawn, write
from tap import equal, say
from waits import comes_true, wait_for

# With this in LD_PRELOAD, the wall clock is a day ahead while the file "jump" exists.
JUMP = """
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t clock, struct timespec *now)
{
    int ret = syscall(SYS_clock_gettime, clock, now);

    if (clock == CLOCK_REALTIME && !access("jump", F_OK))
        now->tv_sec += 86400;
    return ret;
}
"""


def start(data):
    return call("--data", data, "--", "true")


def tinker(data, script):
    result = call("--data", data, "--no-broker", "--", "kbroker-serve", "exec", "bash", "-ec",
                  f"cd /var/lib/kbroker; {script}")
    assert not result[0], result


def lost_files():
    ends("--fsck makes no new disk", call("--fsck", "--", "true"), 1, "has no disk")
    with Broker("--data", "lost", "--topic", "t") as broker:
        broker.sh("echo kept >/dev/kbroker/t/0")
    tinker("lost", "cp -a node1 whole; mv node1/t-0 lost+found/#12")
    ends("files in lost+found stop the start", start("lost"), 1, r"lost\+found")
    tinker("lost", "rm -r node1 lost+found/*; mkdir node1")
    ends("and so does an emptied directory", start("lost"), 1, "lost the broker's logs")
    tinker("lost", "rm -r node1; mv whole node1; : >web-token")
    with Broker("--data", "lost") as broker:
        equal("with its files back it starts, also without the web page's token",
              broker.sh("cat /dev/kbroker/t/0.now"), "kept\n")


def wrong_nodes():
    start("one")
    write("one/nodes", "3\n")
    ends("a wrong file 'nodes' makes no cluster", start("one"), 1, "says 3.*single broker")
    call("--data", "two", "--nodes", 2, "--", "true")
    write("two/nodes", "1\n")
    ends("nor a single broker of a cluster", start("two"), 1, "says 1.*more nodes")


def limit(broker):
    def is_named():
        for _ in range(10):
            client.producer_id(os.urandom(500).hex())
        return f"reached the limit {config}" in broker.said()

    config, client = "transaction.memory.max.bytes", connect()
    broker.sh(f"kbroker broker alter --config {config}=65536")
    say(comes_true(is_named), "a memory limit that refuses clients is named")
    client.close()


def running():
    with Broker("--data", "small", "--disk-size", "256M") as broker:
        os.unlink("small/lock")
        ends("a second start is refused without the lock", start("small"), 1, "already running")
        ends("and leaves the first one reachable", call("status", "--data", "small"), 0, "9092")
        ends("which is well", call("status", "--check", "--data", "small"), 0, "9092")
        limit(broker)
        broker.sh("cd /var/lib/kbroker; fallocate -l $(($(stat -fc '%a * %S' .) - 2**23)) ballast")
        say(comes_true(lambda: "--disk-size" in broker.said()), "a full disk is named")
        broker.sh("cat /dev/zero >/var/lib/kbroker/rest || true")
        ends("and fails the check", call("status", "--check", "--data", "small"), 1, "disk.*full")


def frozen():
    with Broker("--data", "frozen"):
        signal_all(signal.SIGSTOP)
        _, terminal = pty.openpty()
        client = spawn("exec", "true", stdin=terminal, stdout=terminal, stderr=terminal)
        # Number 7 is poll(), in which it waits for the answer.
        wait_for(lambda: Path(f"/proc/{client.pid}/syscall").read_text()[:2] == "7 ", PATIENCE)
        client.send_signal(signal.SIGINT)
        say(comes_true(lambda: client.poll() is not None), "Ctrl-C ends exec at a frozen broker")
        signal_all(signal.SIGCONT)


def clock():
    def is_ahead(seconds):
        before = time.time()
        return before - 2 < int(broker.sh("date +%s")) - seconds < time.time() + 2

    sh("gcc", "-shared", "-fPIC", "-o", WORK / "jump.so", write("jump.c", JUMP))
    with Broker("--data", "clock", env={"LD_PRELOAD": f"{WORK}/jump.so"}) as broker:
        write("jump", "")
        say(comes_true(lambda: is_ahead(86400)), "the clock jumps with the host's")
        os.unlink("jump")
        say(comes_true(lambda: is_ahead(0)), "and back")


run(lost_files, wrong_nodes, running, frozen, clock)
