#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
# timeout: 900
"""The example application runs in its units on one broker, installed as its page says."""
import os
import subprocess

from network import Host, add_bridge
from orders_lib import ENVIRONMENT, World, install_package, manual, post
from systemd_lib import LOG, TOP, UNITS, Machine, need_own_machine, read, write
from tap import aborted, diag, done_testing, equal, results
from waits import wait_for

WORKERS = "orders-worker@1 orders-worker@2"


def pids():
    return machine.run(f"systemctl show -P MainPID orders-hook {WORKERS}").stdout


def install():
    install_package()
    os.makedirs("/opt", exist_ok=True)
    write("/etc/kbroker/kbroker.conf", "log.dirs=/var/lib/kbroker\n")
    settings = " ".join(f"{name}={value}" for name, value in ENVIRONMENT.items())
    write(f"{UNITS}/orders-.service.d/test.conf",
          f"[Service]\nEnvironment=ADDRESS={host.address} {settings}\n")
    machine.boot()
    machine.step("it is installed", "systemctl start kbroker", f"cd {TOP}", *manual("cp -r"))
    wait_for(lambda: post(host.address, "") == 400)


def refusals():
    bodies = "{", "[]", b"\xff", '{"id": 1, "customer": "ann"}', '{"id": "1", "customer": "ann"}'
    equal("the hook takes only orders", [post(host.address, body) for body in bodies],
          [400, 400, 400, 400, 202])
    machine.soon("an order that the warehouse refuses is a dead letter",
                 "kbroker consume dlq.orders.shipping --exit | grep ann")


def planned():
    world.sell()
    before = pids()
    for command in ("systemctl restart kbroker", "kbroker broker restart",
                    "systemctl stop kbroker && sleep 5 && systemctl start kbroker"):
        with world.step(command):
            machine.step(command, command)
    with world.step("more partitions"):
        world.hold_back()
        machine.step("partitions are added after a drain", *manual("until"))
    machine.step("the hook uses them", "kbroker consume orders --exit -f '%p\\n' | grep '[345]'")
    equal("no program has ended", pids(), before)
    with world.step("the workers' restart"):
        machine.step("the workers restart", f"systemctl restart {WORKERS}")


def accidents():
    for command in (f"systemctl kill -s KILL orders-hook {WORKERS}",
                    "kbroker broker stop --crash && systemctl restart kbroker"):
        with world.step(command, planned=False):
            machine.step(command, command)
    world.close()


need_own_machine()
add_bridge()
host = Host(1)
machine, world = Machine(host), World([host.address])
try:
    for part in install, refusals, planned, accidents, machine.shut_down:
        part()
except Exception:
    aborted()
finally:
    if not all(results):
        diag("\n".join(line for line in read(LOG).splitlines() if '" 202 ' not in line))
    machine.end()
    subprocess.run(("kbroker", "broker", "stop", "--all", "--now"), check=False)
done_testing()
