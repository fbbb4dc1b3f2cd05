#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""The clients of tests/faults/machines/story. A machine takes orders from its boot on, and uses the devices once it is a node."""
import threading
import time

from clients import BOOT, NUMBER, SHARE, Peer, beside, devices, obey, put, serve

MACHINES = 5


def until(name):
    while not (SHARE / name).exists():
        time.sleep(0.5)


if NUMBER > MACHINES:
    serve(beside([Peer(1, "10.0.0"), Peer(1, "10.1.0")]), until)
else:
    threading.Thread(target=obey, daemon=True).start()
    put(f"up.{NUMBER}.{BOOT}", "")
    until(f"node.{NUMBER}")
    serve(devices(), until)
