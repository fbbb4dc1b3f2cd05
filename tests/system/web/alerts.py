#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# timeout: 900
"""The server of the manual's unit, which has no rights, has the metrics of every alert rule."""
import contextlib
import os
import re
import shutil
import signal
import subprocess
from pathlib import Path

from cluster_nodes import ROOT, run
from cluster_tls_lib import cluster_command
from device_lib import txn_begin
from monitor_lib import COMMAND, Monitor
from sickness import Patient
from tap import equal, say, skip_all
from waits import comes_true, wait_for

TOP = Path(__file__).resolve().parents[3]
# Only trouble gives these a sample: see sick_disk() below, and cluster_expiry.py.
OF_TROUBLE = {"kbroker_probe_failing", "kbroker_certificate_finding"}


def make_work(node, stack):
    """A group, a queue, a backup, a mirror and a transaction, all of root with a strict umask"""
    def opened(name, mode):
        return stack.enter_context(open(f"/dev/{node.name}/t/{name}", mode, buffering=0))

    os.chmod(os.path.dirname(node.dir), 0o700)
    stack.callback(os.umask, os.umask(0o077))
    node.run("topic", "create", "t", "--partitions", "1", "--replication-factor", "2")
    wait_for(lambda: not cluster_command(node, "reassign", "t/0", "--replicas", "1,2")[0])
    wait_for(lambda: not cluster_command(node, "elect")[0])
    writer = opened("0", "wb")
    writer.write(b"one\ntwo\n")
    node.run("group", "reset-offsets", "g", "--topic", "t", "--to-earliest")
    opened("+jobs", "rb").read(100)
    stack.callback(shutil.rmtree, f"/var/lib/kbroker-backup/{node.name}", ignore_errors=True)
    node.run("backup", f"{ROOT}/backups", "--warn-after", "1d")
    mirror = subprocess.Popen(("kbroker", "--netns", node.net, "--broker", node.name, "mirror",
                               "--to", "127.0.0.1:9", "--name", "m", "t"))
    stack.callback(node.run, "mirror", "delete", "m")
    stack.callback(mirror.wait)
    stack.callback(mirror.kill)
    stack.callback(os.close, txn_begin(writer.fileno(), 600_000))
    writer.write(b"three\n")


def unlisted_labels(monitor):
    page = (TOP / "Documentation/reference/metrics.rst").read_text(encoding="utf-8")
    listed = dict(re.findall(r"\* - ``(\w+)``\n +- ?(.*)", page))
    text = re.sub(r'"(?:\\.|[^"\n])*"', "", monitor.get("/metrics"))
    return {(name, label)
            for name, labels in re.findall(r"^(\w+?)(?:_bucket|_sum|_count)?\{(.*)\}", text, re.M)
            for label in re.findall(r"\w+", labels)
            if label not in ("le", *listed[name].split(", "))}


def every_rule(node, monitor):
    def missing():
        return needed - set(re.findall(r"^\w+", monitor.get("/metrics"), re.M))

    needed = set(re.findall(r"\b(?:kafka|kbroker)_\w+", monitor.get("/alerts.yml")))
    say(needed > {"kbroker_cluster_problems", "kbroker_attention"}, "rules cover any other problem")
    with contextlib.ExitStack() as stack:
        make_work(node, stack)
        say(comes_true(lambda: missing() == OF_TROUBLE), "each rule's metrics have samples",
            str(missing()))
        equal("the manual has the labels of each sample", unlisted_labels(monitor), set())


def no_other_rights(node, monitor):
    def as_user(*argv):
        return subprocess.run((*monitor.as_user, *argv), stderr=subprocess.PIPE, text=True,
                              check=False).stderr

    say("Permission denied" in as_user(COMMAND, "cluster", "status", "--daemon-dir",
                                       node.daemon_dir), "the user cannot ask the daemon")
    stat = os.stat(f"/run/kbroker/health-{os.stat(f'/run/netns/{node.net}').st_ino}")
    equal("nor change the report", (stat.st_uid, stat.st_mode & 0o777), (0, 0o644))


def dead_witness(witness, monitor):
    wait_for(lambda: monitor.value("kbroker_cluster_voters_up") == 3)
    witness.kill_daemon()
    say(comes_true(lambda: monitor.value("kbroker_cluster_voters_up") == 2 and
                   monitor.value("kbroker_cluster_problems")), "the metrics show a dead witness")
    say(comes_true(lambda: "error: The daemon of node 3 does not answer" in monitor.notices()),
        "the page names it")
    witness.start_daemon()
    say(comes_true(lambda: monitor.value("kbroker_cluster_problems") == 0), "until it is back")


def sick_disk(one, two, monitor):
    two.drive.freeze()
    try:
        labels, = wait_for(lambda: [each for each, _ in monitor.series("kbroker_probe_failing")
                                    if each["kind"] == "disk_failed"])
        equal("the metrics name a sick node, the probe and its error",
              (labels["node"], labels["probe"], labels["error"]),
              ("2", "disk", "a synced write does not complete"))
        for name, text in ("the page", monitor.notices()), ("top", one.run("top", "--json")):
            say("The disk of node 2 hangs: a synced write in" in text, f"so does {name}", text)
    finally:
        two.drive.resume()
    say(comes_true(lambda: not monitor.series("kbroker_probe_failing")), "until it is well")


def hanging_daemon(node, monitor):
    node.process.send_signal(signal.SIGSTOP)
    try:
        say(comes_true(lambda: monitor.value("kbroker_cluster_problems") is None),
            "the last report of a daemon that hangs does not count for long")
    finally:
        node.process.send_signal(signal.SIGCONT)


def main(nodes):
    one, two, witness = nodes
    with Monitor(one) as monitor:
        dead_witness(witness, monitor)
        no_other_rights(one, monitor)
        every_rule(one, monitor)
        sick_disk(one, two, monitor)
        hanging_daemon(one, monitor)


if not shutil.which("kbroker-mirror"):
    skip_all("kbroker-mirror is not built")
run(main, kind=Patient, witness=True, disk=160, failover=True)
