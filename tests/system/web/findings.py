#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""The status, top, the page and the metrics of a standalone broker have the same findings."""
import contextlib
import json
import os
import pathlib
import signal
import subprocess
import time

from cluster_nodes import fill, has_loop_devices
from device_lib import DIR, kbroker, run, topic
from group_client import Groups
from listener_client import listen
from monitor_lib import Monitor, kinds
from sickness import Drive
from tap import equal, say, skip_all
from tls_lib import Daemon, clean_up, make_certificates
from tls_lib import listen as listen_with_tls
from waits import comes_true


def agree(name, monitors, wanted, code):
    done = subprocess.run(("kbroker", "broker", "status", "--check", "--json"),
                          stdout=subprocess.PIPE, check=False)
    equal(f"{name}: status", (kinds(done.stdout), done.returncode), (wanted, code))
    equal(f"{name}: top", kinds(kbroker("top", "--json", "-i", "1")), wanted)
    for user, monitor in monitors.items():
        times = []

        def shows():
            began = time.monotonic()
            found = kinds(monitor.get("/state"))
            times.append(time.monotonic() - began)
            return found == wanted == monitor.kinds()
        say(comes_true(shows, 30, 3) and max(times) < 3,
            f"{name}: the page and the metrics of {user}, without a delay", monitor.notices())


def probes_of(monitor):
    return len(subprocess.run(("pgrep", "-P", str(monitor.process.pid)), stdout=subprocess.PIPE,
                              check=False).stdout.split())


def disk(monitors, drive):
    device = topic("t")
    pathlib.Path(device).write_bytes(b"first\n")
    for name, stall in ("a frozen disk", drive.freeze), ("a hanging disk", drive.hang):
        stall()
        with subprocess.Popen(("sh", "-c", f"echo waits >{device}")), drive.stalls:
            agree(name, monitors, [("disk_failed", 1)], 1)
            say(comes_true(lambda: probes_of(monitors["root"]) == 1, 10, 3), "one probe hangs")
        agree("afterwards", monitors, [], 0)


def moved(logs):
    sandbox = "unshare", "--mount", "sh", "-ec", 'mount --bind -o ro "$0" "$0"; "$@"', logs
    for view in ("broker", "status", "--check"), ("top", "-i", "1"):
        equal(f"a sandbox is a warning: {view[0]}",
              kinds(subprocess.check_output((*sandbox, "kbroker", *view, "--json"))),
              [("disk_unprobed", 1)])
    os.rename(logs, f"{logs}.old")
    with Monitor(port=9310, root=True) as monitor:
        agree("a moved directory", {"a new server": monitor}, [("disk_failed", 1)], 1)
    os.rename(f"{logs}.old", logs)


def metadata(monitors, logs):
    topic("spare")
    filler = logs.parent / "filler"
    subprocess.run(("chattr", "+i", logs), check=True)
    next(logs.glob("__cluster_metadata-0/*.log")).unlink()
    agree("a failed restore", monitors, [("disk_failed", 1), ("metadata_missing", 1)], 1)
    fill(str(filler))
    subprocess.run(("chattr", "-i", logs), check=True)
    kbroker("topic", "delete", "spare")
    filler.unlink()
    os.sync()
    agree("a restore on a full disk", monitors, [], 0)


def tls(monitors):
    make_certificates()
    daemon = Daemon()
    listen_with_tls(9095)
    daemon.process.send_signal(signal.SIGSTOP)
    try:
        agree("a stopped kbroker-tlsd", monitors, [("listener_failed", 1)], 1)
        equal("its alert rule has a sample", monitors["a user"].value("kbroker_probe_failing"), 1)
    finally:
        daemon.process.send_signal(signal.SIGCONT)


def logged(configs):
    log = subprocess.check_output("dmesg")
    return [log.count(f"the limit {name};".encode()) for name in configs]


def limits(monitors):
    configs = ["group.memory.max.bytes", "transaction.memory.max.bytes", "max.connections"]
    names = [f"{number:01000}" for number in range(80)]
    earlier = logged(configs)
    listen()
    kbroker("broker", "alter", *(f"--config={name}=65536" for name in configs[:2]))
    client = Groups()
    client.find("g")
    client.find("x", 1)
    for name in names:
        client.commit(name[-9:], {"t": {0: (3, name, -1)}})
        client.producer_id(name)
    kbroker("broker", "alter", "--config", "max.connections=1")
    with contextlib.suppress(ConnectionError):
        Groups().closed()
    agree("limits", monitors, [("limit_reached", 1)] * 3, 0)
    found = json.loads(monitors["a user"].get("/state"))["attention"]
    equal("each finding names its config", [each.get("config") for each in found], configs)
    equal("and is logged once", logged(configs), [count + 1 for count in earlier])


def main():
    kbroker("broker", "stop")
    with contextlib.ExitStack() as stack:
        drive = Drive(f"{DIR}/disk")
        stack.callback(drive.remove)
        os.mkdir(f"{drive.path}/logs")
        kbroker("broker", "start", "--dir", f"{drive.path}/logs", "--ignore-mount")
        stack.callback(kbroker, "broker", "stop", "--now")
        stack.callback(clean_up)
        monitors = {"a user": stack.enter_context(Monitor()),
                    "root": stack.enter_context(Monitor(port=9309, root=True))}
        moved(f"{drive.path}/logs")
        metadata({"root": monitors["root"]}, pathlib.Path(drive.path, "logs"))
        disk(monitors, drive)
        tls(monitors)
        limits(monitors)


if has_loop_devices():
    run(main)
skip_all("this kernel has no loop devices")
