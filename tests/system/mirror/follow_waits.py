#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
# timeout: 900
"""A following mirror behind a proxy that fails or holds back requests, and counts the bytes: each wait has a reason,
and --rate covers an idle mirror."""
import fcntl
import time

import follow_lib
from follow_lib import Mirror, Side
from forward_lib import PROXY, Proxy, processes, run_with_hub
from tap import equal, say
from waits import comes_true, wait_for

here, there = Side("kbroker"), Side("hub", "hub")


def start(name, *argv):
    mirror = Mirror(here, name, "--from", PROXY, "--name", name, *argv)
    processes.append(mirror.process)
    return mirror


def waits(proxy):
    there.create("orders")
    there.write("orders", range(5))
    proxy.failing = b"orders"
    proxy.fetches.clear()
    mirror = start("old", "orders")
    say(comes_true(lambda: "does not send its configs" in mirror.stopped("orders")) and "does not send its configs" in mirror.log(),
        "the list and the log name a topic whose configs fail", mirror.log())
    proxy.failing = None
    say(comes_true(lambda: "orders/0 waits for the source's answer" in here.attempt("mirror", "list")[1], 120),
        "the list names a partition that gets no answer", f"{mirror.log()}{mirror.status()}")
    proxy.fetches.set()
    say(comes_true(lambda: mirror.status()["lag_records"] == 0), "it goes on", mirror.log())
    proxy.fetches.clear()
    mirror.stop()


def unknown_lag():
    with open("/run/kbroker-mirror/kbroker/made.json", "w", encoding="ascii") as file:
        file.write('{"monotonic_ms": 9000000000000, "mirror": [{"direction": "from", "state": "up", "peer": "x", "partitions_list": ['
                   '{"topic": "t", "partition": 0, "position": 5, "end_offset": 5}, {"topic": "t", "partition": 1}]}]}')
        file.flush()
        fcntl.lockf(file, fcntl.LOCK_EX)
        equal("one partition without a position makes the lag unknown",
              [(each["state"], each["lag_records"]) for each in here.json("mirror", "list") if each["mirror"] == "made"], [("up", None)])


def idle_rate(proxy):
    rate = 16 << 10
    proxy.fetches.set()
    for number in range(10):
        there.create(f"idle.{number}", 20)
    mirror = start("idle", "idle.*", "--rate", str(rate))
    say(comes_true(lambda: [each["position"] for each in mirror.status()["partitions_list"]] == [0] * 200, 300), "200 idle partitions are followed",
        mirror.log())
    began, first = time.monotonic(), len(proxy.sizes)
    wait_for(lambda: sum(proxy.sizes[first:]) > 30 * rate, 120)
    seconds, passed = time.monotonic() - began, proxy.sizes[first:]
    # One survey and one fetch are paid for afterwards.
    say(sum(passed) < rate * (seconds + 6), "they keep to --rate", f"{sum(passed)} bytes in {seconds} s")


def main():
    proxy = Proxy()
    waits(proxy)
    unknown_lag()
    idle_rate(proxy)


follow_lib.need_program()
run_with_hub(main)
