#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# long
# timeout: 900
"""A following mirror behind a proxy that fails or holds back requests, and counts the bytes: each wait has a reason,
and --rate covers an idle mirror."""
import contextlib
import fcntl
import socket
import struct
import threading
import time

import follow_lib
from device_lib import equal, say, wait_for
from follow_lib import Mirror, Side
from forward_lib import processes, run_with_hub

here, there = Side("kbroker"), Side("hub", "hub")
PROXY, BEHIND = ("127.0.0.1", 9100), ("10.77.0.2", 9100)
FETCH, DESCRIBE_CONFIGS = 1, 32


class Proxy:
    """It passes one request of a connection at a time. "failing" names a topic whose configs it answers with an error."""

    def __init__(self):
        self.failing, self.fetches, self.sizes = None, threading.Event(), []
        threading.Thread(target=self.accept, args=(socket.create_server(PROXY),), daemon=True).start()

    def accept(self, server):
        while True:
            threading.Thread(target=self.serve, args=(server.accept()[0],), daemon=True).start()

    def serve(self, near):
        def frame(sock):
            head = sock.recv(4, socket.MSG_WAITALL)
            return head + sock.recv(struct.unpack(">i", head)[0], socket.MSG_WAITALL)
        with near, socket.create_connection(BEHIND) as far, contextlib.suppress(OSError, struct.error):
            while True:
                request = frame(near)
                api = struct.unpack(">h", request[4:6])[0]
                if api == FETCH:
                    self.fetches.wait()
                far.sendall(request)
                response = frame(far)
                if api == DESCRIBE_CONFIGS and self.failing:
                    body = request[8:12] + struct.pack(">iihhbh", 0, 1, -1, -1, 2, len(self.failing)) + self.failing + bytes(4)
                    response = struct.pack(">i", len(body)) + body
                self.sizes.append(len(request) + len(response))
                near.sendall(response)


def start(name, *argv):
    mirror = Mirror(here, name, "--from", "%s:%d" % PROXY, "--name", name, *argv)
    processes.append(mirror.process)
    return mirror


def waits(proxy):
    there.create("orders")
    there.write("orders", range(5))
    proxy.failing = b"orders"
    mirror = start("old", "orders")
    say(wait_for(lambda: "does not send its configs" in mirror.stopped("orders")) and "does not send its configs" in mirror.log(),
        "the list and the log name a topic whose configs fail", mirror.log())
    proxy.failing = None
    say(wait_for(lambda: "orders/0 waits for the source's answer" in here.attempt("mirror", "list")[1], 120),
        "the list names a partition that gets no answer", f"{mirror.log()}{mirror.status()}")
    proxy.fetches.set()
    say(wait_for(lambda: mirror.status()["lag_records"] == 0), "it goes on", mirror.log())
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
    say(wait_for(lambda: [each["position"] for each in mirror.status()["partitions_list"]] == [0] * 200, 300), "200 idle partitions are followed",
        mirror.log())
    began, first = time.monotonic(), len(proxy.sizes)
    wait_for(lambda: sum(proxy.sizes[first:]) > 30 * rate, 120)
    seconds, passed = time.monotonic() - began, proxy.sizes[first:]
    # One survey and one fetch are paid for afterwards.
    say(sum(passed) < rate * (seconds + 6), "they keep to --rate", f"{sum(passed)} bytes in {seconds} s")


def main():
    there.run("listener", "add", "%s:%d" % BEHIND, "--advertised-listener", "%s:%d" % PROXY)
    proxy = Proxy()
    waits(proxy)
    unknown_lag()
    idle_rate(proxy)


follow_lib.need_program()
run_with_hub(main)
