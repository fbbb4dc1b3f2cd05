#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# kernels: 6.1 6.12 7.3
# timeout: 600
"""Mirrors of both directions let "kbroker upgrade" replace the module, and go on without a loss or a repeat."""
import follow_lib
from follow_lib import Mirror, Side
from forward_lib import TARGET, processes, run_with_hub, start_hub
from tap import equal, say
from waits import comes_true

here, hub = Side("kbroker"), Side("hub", "hub")


def values(side, topic):
    return side.attempt("consume", topic, "--from-beginning", "--exit")[1].split()


def arrive(when, count, mirrors):
    wanted = [str(number) for number in range(count)]
    for mirror, side, topic in zip(mirrors, (here, hub), ("in", "out")):
        say(comes_true(lambda side=side, topic=topic: values(side, topic) == wanted), f"{mirror.name} has copied each record once {when}",
            f"{values(side, topic)}\n{mirror.log()}")


def main():
    for side, topic in (hub, "in"), (here, "out"):
        side.create(topic)
        side.write(topic, range(10))
    mirrors = (Mirror(here, "follower", "--from", TARGET, "in", "--name", "follower"),
               Mirror(here, "forwarder", "--to", TARGET, "out", "--name", "forwarder", "--id", "here"))
    processes.extend(mirror.process for mirror in mirrors)
    arrive("before the upgrade", 10, mirrors)
    # Another broker would keep the module loaded.
    hub.run("broker", "stop")
    here.write("out", range(10, 15))
    say(mirrors[0].has_devices(), "the mirror that follows has its device open for writing")
    code, text = here.attempt("upgrade", "--reload")
    say(code == 0, "the module is replaced without --force", text)
    start_hub()
    hub.write("in", range(10, 20))
    here.write("out", range(15, 20))
    arrive("after it", 20, mirrors)
    equal("both are still the same processes", [mirror.process.poll() for mirror in mirrors], [None, None])


follow_lib.need_program()
run_with_hub(main)
