#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# kernels: 6.12
# timeout: 600
"""Mirrors of both directions let "kbroker upgrade" replace the module, and go on without a loss or a repeat."""
import os
import shutil
import signal
import subprocess

import follow_lib
from device_lib import DIR, equal, run, say, wait_for
from follow_lib import Mirror, Side

NET, FAR = "kbupgrade", "10.98.0.2:9092"
here, far = Side("kbroker"), Side("far", NET)


def start_far():
    subprocess.run(("kbroker", "--netns", NET, "broker", "start", "--dir", f"{DIR}-far", "--name", far.name, "--listener", FAR),
                   check=True, capture_output=True)


def values(side, topic):
    return side.attempt("consume", topic, "--from-beginning", "--exit")[1].split()


def arrive(when, count, mirrors):
    wanted = [str(number) for number in range(count)]
    for mirror, side, topic in zip(mirrors, (here, far), ("in", "out")):
        say(wait_for(lambda side=side, topic=topic: values(side, topic) == wanted), f"{mirror.name} has copied each record once {when}",
            f"{values(side, topic)}\n{mirror.log()}")


def upgrade(mirrors):
    arrive("before the upgrade", 10, mirrors)
    # Another broker would keep the module loaded.
    far.run("broker", "stop")
    here.write("out", range(10, 15))
    say(mirrors[0].has_devices(), "the mirror that follows has its device open for writing")
    code, text = here.attempt("upgrade", "--reload")
    say(code == 0, "the module is replaced without --force", text)
    start_far()
    far.write("in", range(10, 20))
    here.write("out", range(15, 20))
    arrive("after it", 20, mirrors)
    equal("both are still the same processes", [mirror.process.poll() for mirror in mirrors], [None, None])


def main():
    follow_lib.remove_files()
    os.makedirs(f"{DIR}-far")
    for words in (f"netns add {NET}", f"link add kbu0 type veth peer name eth0 netns {NET}", "addr add 10.98.0.1/24 dev kbu0",
                  "link set kbu0 up", f"-n {NET} addr add 10.98.0.2/24 dev eth0", f"-n {NET} link set eth0 up"):
        subprocess.run(("ip", *words.split()), check=True)
    mirrors = []
    try:
        start_far()
        for side, topic in (far, "in"), (here, "out"), (far, "out"):
            side.run("topic", "create", topic, "--partitions", "1", "--mode", "0666")
        far.write("in", range(10))
        here.write("out", range(10))
        mirrors.append(Mirror(here, "follower", "--from", FAR, "in", "--name", "follower"))
        mirrors.append(Mirror(here, "forwarder", "--to", FAR, "out", "--name", "forwarder", "--id", "here"))
        upgrade(mirrors)
    finally:
        for mirror in mirrors:
            mirror.stop(signal.SIGKILL)
        far.attempt("broker", "stop")
        subprocess.run(f"ip link del kbu0; ip netns del {NET}", shell=True, check=False)
        shutil.rmtree(f"{DIR}-far")
        follow_lib.remove_files()


follow_lib.need_program()
run(main)
