#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""N13: lookups, listings and open() wait while the broker restarts, also behind bind mounts."""
import errno
import os
import signal
import subprocess
import tempfile

from device_lib import DEV, DIR, Thread, fails, kbroker, lines_of, run, topic
from tap import equal, say
from waits import wait_for


def pause(time="1h"):
    kbroker("broker", "stop", "--return-within", time)


def append(path):
    with open(path, "ab", buffering=0) as device:
        return device.write(b"x\n")


def first(path):
    with open(path, "rb", buffering=0) as device:
        return device.read(2)


def waiting(function, *args):
    thread = Thread(function, *args)
    thread.sleeps()
    return thread


def outcome(thread):
    thread.join(60)
    return thread.error.errno if thread.error else thread.value


def waits(box):
    root, folder = os.open(DEV, os.O_RDONLY), os.open(f"{DEV}/t", os.O_RDONLY)
    for turn in 1, 2:
        pause()
        calls = [(f"open() of {path}", waiting(append, f"{box}/{path}"), 2)
                 for path in ("root/t/0", "topic/0", "node")]
        calls += [("open()", waiting(append, f"{DEV}/t/0"), 2),
                  ("open() of a group's bind mount", waiting(first, f"{box}/group"), b"x\n"),
                  ("stat()", waiting(os.path.exists, f"{DEV}/t/all"), True),
                  ("a listing of the root", waiting(lambda: "t" in os.listdir(root)), True),
                  ("a listing of a topic", waiting(os.listdir, folder), ["all", "0"]),
                  ("a wrong name", waiting(append, f"{DEV}/typo"), errno.ENOENT)]
        subprocess.run(f"mount -t tmpfs top {DEV} && umount {DEV}", shell=True, check=True)
        say(all(call[1].is_alive() for call in calls), "all wait, and hold up no mount")
        kbroker("broker", "restart")
        for name, thread, wanted in calls:
            equal(f"{name} goes on after restart {turn}", outcome(thread), wanted)
    equal("all lines are in the topic", lines_of(f"{DEV}/t/0"), b"x\n" * 8)
    kbroker("topic", "alter", "t", "--mode", "0600")
    equal("a bind mount shows the present mode", os.stat(f"{box}/node").st_mode & 0o777, 0o600)
    os.close(root)
    os.close(folder)


def ends(box):
    kbroker("topic", "delete", "other")
    topic("other")
    fails("a bind mount reaches no new topic of its name", errno.ENXIO, append, f"{box}/other")
    pause()
    signal.signal(signal.SIGALRM, signal.default_int_handler)
    signal.alarm(5)
    try:
        say(False, "a signal ends the wait", append(f"{DEV}/t/0"))
    except KeyboardInterrupt:
        say(True, "a signal ends the wait")
    late = waiting(append, f"{box}/node")
    pause("1s")
    equal("so does the deadline", outcome(late), errno.ENXIO)
    kbroker("broker", "start", "--dir", DIR)
    equal("a late start still counts", append(f"{box}/node"), 2)
    pause()
    cancelled = waiting(append, f"{box}/root/t/0")
    kbroker("broker", "stop")
    equal("a plain stop ends the wait", outcome(cancelled), errno.ENOENT)
    kbroker("broker", "start", "--dir", DIR)
    fails("N10: a node's bind mount does not outlast that", errno.ENXIO, append, f"{box}/node")


def main():
    topic("t")
    topic("other")
    binds = {"root": "", "topic": "t", "node": "t/0", "group": "t/@g", "other": "other/0"}
    script = "mkdir root topic; touch node group other; " + "".join(
        f"mount --bind {DEV}/{source} {name}; " for name, source in binds.items())
    with tempfile.TemporaryDirectory() as place, subprocess.Popen(
            ("unshare", "--mount", "sh", "-ec", script + "touch ready; cat"), cwd=place,
            stdin=subprocess.PIPE) as container:
        wait_for(lambda: os.path.exists(f"{place}/ready"))
        waits(f"/proc/{container.pid}/cwd")
        ends(f"/proc/{container.pid}/cwd")


run(main)
