#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""A cluster of 0.7.0 warns of its level, and raises it after seven days unless it is pinned."""
import contextlib
import json
import os
import pathlib
import signal
import time

import cluster_nodes
from content import level
from opened import hour_later, unpack
from starts import start
from tap import equal, say
from versions import highest_level, lowest_level
from waits import comes_true

HOUR_MS = 3600 * 1000
WEEK_MS = 7 * 24 * HOUR_MS
# The controller decides several times in this time.
QUIET_SECONDS = 8


def cluster(node, *argv):
    return node.run("cluster", *argv, "--daemon-dir", node.daemon_dir)


def warning(node):
    """The text about the level; None without a controller"""
    try:
        found = json.loads(cluster(node, "status", "--json"))["health"]["warnings"]
    except RuntimeError:
        return None
    return "".join(each["text"] for each in found if each["kind"] == "old_level")


def warns(what, node, words):
    say(comes_true(lambda: words in (warning(node) or "")), what, warning(node))


def stays(what, node):
    say(not comes_true(lambda: level(node) != lowest_level(), QUIET_SECONDS, 2), what)


def age_file(node):
    return pathlib.Path(node.daemon_dir, "raft.level-age")


def age(node):
    words = age_file(node).read_text().split() if age_file(node).exists() else ()
    return int(words[1]) if words else 0


def restart(node, line, hours_ago=0):
    node.kill_daemon(signal.SIGTERM)
    age_file(node).write_text(line)
    os.utime(age_file(node), (time.time() - hours_ago * 3600,) * 2)
    node.start_daemon()


def restart_with_age(node, age_ms, hours_ago=0):
    restart(node, f"{highest_level()} {age_ms:010}\n", hours_ago)


def waiting(nodes):
    one, two, three = nodes
    warns("the status says when the level rises", one, "by itself within 7 days")
    say("retention can delete" in (said := cluster(two, "status")), "and what is at risk", said)
    say(comes_true(lambda: "old_level" in two.run("top", "--json", "-i", "1")), "so does top")
    say(comes_true(lambda: all(age(node) for node in nodes)), "each node stores its time")
    for node in one, two:
        restart_with_age(node, WEEK_MS)
    for line in "garbage\n", f"{lowest_level()} {WEEK_MS:010}\n":
        restart(three, line)
        warns(f"a file with '{line.strip()}' counts for nothing", one, "within 7 days")
    restart_with_age(three, WEEK_MS - 5 * HOUR_MS, 23)
    warns("the latest node decides, and restarts keep the time", one, "within 5 hours")
    stays("the level waits for that node", one)
    restart_with_age(three, WEEK_MS - 5 * HOUR_MS, 25)
    warns("after a day without this version, the time begins again", one, "within 7 days")

    three.stop_broker()
    restart_with_age(three, WEEK_MS)
    warns("a node whose module is unknown is named", one, "stopped or have an older version: 3")
    stays("and keeps the level", one)


def pinned(nodes):
    one, two, three = nodes
    cluster(two, "upgrade", "--pin")
    two.kill_daemon()
    two.start_daemon()
    three.start_broker()
    warns("a pin is shown on other nodes, also after a restart", one, "pinned on these nodes: 2")
    stays("and keeps the level after the seven days", one)
    say(comes_true(lambda: all(age(node) < HOUR_MS for node in nodes)),
        "the nodes' times begin again", [age(node) for node in nodes])
    conf, pin = (pathlib.Path(two.daemon_dir, name) for name in ("daemon.conf", "raft.level-pin"))
    away = conf.rename(conf.with_suffix(".away"))
    pin.unlink()
    say(not comes_true(lambda: "pinned" not in (warning(one) or "pinned"), QUIET_SECONDS, 2),
        "a directory that has lost its files stays pinned")
    away.rename(conf)
    warns("the end of the pin begins another seven days", one, "within 7 days")


def rising(nodes):
    one = nodes[0]
    for node in nodes:
        restart_with_age(node, WEEK_MS - 10000)
    say(comes_true(lambda: warning(one) == ""), "after those, the warning ends", warning(one))
    equal("because the level has risen without a command", {level(node) for node in nodes},
          {highest_level()})
    say(comes_true(lambda: not any(age_file(node).exists() for node in nodes)),
        "the nodes remove their files")


def begin():
    clock.enter_context(hour_later(unpack("7", "cluster-stopped", cluster_nodes.ROOT)))
    nodes = [cluster_nodes.Node(number) for number in (1, 2, 3)]
    start(*nodes)
    return nodes


def main(nodes):
    with clock:
        waiting(nodes)
        pinned(nodes)
        rising(nodes)


clock = contextlib.ExitStack()
cluster_nodes.run(main, begin)
