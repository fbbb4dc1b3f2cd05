#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# timeout: 600
"""The daemons' probes: what they cost, and that the status has their own errors."""
import json
import os
import pathlib
import re
import signal
import subprocess
import time

from cluster_nodes import run
from cluster_tls_lib import all_are, set_tls
from sickness import Patient, drop_large_packets, helpers, kill_helper, mend_link
from tap import equal, say
from waits import comes_true, wait_for

IDLE_SECONDS = 25
PROBES = ("kbrokerd-disk", "kbrokerd-client")


def problems(node, level="problems"):
    done = subprocess.run(("kbroker", "--netns", node.net, "--broker", node.name, "cluster",
                           "status", "--json", "--daemon-dir", node.daemon_dir),
                          capture_output=True, text=True, check=False)
    return json.loads(done.stdout)["health"][level] if done.stdout else [{}]


def names(name, asked, node, probe, pattern):
    def is_named():
        return any(found.get("node") == node.id and found.get("probe") == probe and
                   re.search(pattern, found["error"]) for found in problems(asked))
    named = comes_true(is_named, pause=2)
    say(named, name, *([] if named else problems(asked)))


def is_well(node):
    return comes_true(lambda: not any(found.get("probe") for found in problems(node)), pause=2)


def listener(node):
    return json.loads(node.run("listener", "list", "--json"))[0]


def kib_written(node):
    stat = pathlib.Path("/sys/block", os.path.basename(node.drive.device), "stat")
    return int(stat.read_bytes().split()[6]) // 2


def processor_ms(node, *programs):
    stats = (pathlib.Path(f"/proc/{pid}/stat").read_bytes().split()
             for name in programs for pid in helpers(node, name))
    return sum(int(stat[13]) + int(stat[14]) for stat in stats) * 1000 // os.sysconf("SC_CLK_TCK")


def idle(node):
    os.sync()
    accepted, written = listener(node)["accepted"], kib_written(node)
    probes, daemon = processor_ms(node, *PROBES), processor_ms(node, "kbrokerd")
    time.sleep(IDLE_SECONDS)
    print(f"# processor: {processor_ms(node, *PROBES) - probes} ms in the helpers, "
          f"{processor_ms(node, 'kbrokerd') - daemon} ms in the daemon")
    after, written = listener(node), kib_written(node) - written
    accepted = after["accepted"] - accepted
    print(f"# in {IDLE_SECONDS} s: {accepted} connections, {written} KiB written")
    say(4 <= accepted <= 9, "each node tries an idle listener every ten seconds", accepted)
    say(0 < written < 32 * IDLE_SECONDS, "the disk gets few writes", written)
    equal("nothing is counted or logged as a fault",
          (after["refused"], after["malformed"], "probe" in node.daemon_log()), (0, 0, False))


def limit(asked, node):
    node.run("broker", "alter", "--config", "max.connections.per.ip=0")
    equal("a limit is no sickness",
          [found for _ in range(3) for found in problems(asked) if found.get("probe")], [])
    before = listener(node)["refused"]
    time.sleep(IDLE_SECONDS)
    equal("no node tries a listener that is at its limit", listener(node)["refused"], before)
    node.run("broker", "alter", "--delete-config", "max.connections.per.ip")


def disk_and_listener(asked, node):
    for name in PROBES:
        say(kill_helper(node, name), f"{name} is killed")
    os.rename(node.dir, f"{node.dir}.old")
    node.run("broker", "alter", "--config", "socket.request.max.bytes=10")
    names("a directory that is gone", asked, node, "disk", "removed or moved")
    names("a listener that refuses each request", asked, node, "listener", "a request failed")
    wait_for(lambda: node.daemon_log().count("the probe of") >= 2)
    os.rename(f"{node.dir}.old", node.dir)
    node.run("broker", "alter", "--delete-config", "socket.request.max.bytes")
    say(is_well(asked), "both are well again")
    equal("the log has one line for each change",
          sorted(re.findall(r"the probe of (\w+) \S+ (\w+)", node.daemon_log())),
          [(kind, word) for kind in ("disk", "listener") for word in ("fails", "succeeds")])


def unable(asked, node):
    kill_helper(node, "kbrokerd-client", signal.SIGSTOP)
    try:
        names("a probe that does not end", asked, node, "listener", "does not answer")
    finally:
        kill_helper(node, "kbrokerd-client", signal.SIGCONT)
    say(is_well(asked), "it goes on")
    node.kill_daemon()
    os.rename(node.dir, f"{node.dir}.old")
    node.start_daemon()
    say(comes_true(lambda: any(found.get("kind") == "disk_unprobed" and found["node"] == node.id
                               for found in problems(asked, "warnings")), pause=2),
        "a directory that the daemon has never seen is a warning")
    os.rename(f"{node.dir}.old", node.dir)
    wait_for(lambda: not any(found.get("probe") for found in problems(asked, "warnings")), pause=2)


def restart(nodes, node):
    def verdicts():
        return sum(each.daemon_log().count(f"The disk of node {node.id} fails") for each in nodes)

    before = verdicts()
    os.rename(node.dir, f"{node.dir}.old")
    wait_for(lambda: verdicts() > before)
    node.kill_daemon()
    logged = len(node.daemon_log())
    node.start_daemon()
    say(comes_true(lambda: re.search(r"probe of disk \S+ fails", node.daemon_log()[logged:])),
        "a restart of the daemon does not cure a failed disk")
    os.rename(f"{node.dir}.old", node.dir)
    say(is_well(nodes[0]), "its return does")


def link(name, asked, node, pattern):
    drop_large_packets(node, 1400)
    names(name, asked, node, "peer", pattern)
    mend_link(node)
    say(is_well(asked), "the link is well again")


def stops(asked, node):
    node.drive.freeze()
    names("a frozen disk", asked, node, "disk", "does not complete")
    node.process.send_signal(signal.SIGTERM)
    say(comes_true(lambda: node.process.poll() == 0), "the daemon stops while its probe hangs")
    node.drive.resume()
    say(comes_true(lambda: not helpers(node, "kbrokerd-disk")), "the probe follows after the thaw")
    asked.stop_broker("--now")
    held = [os.readlink(fd) for pid in helpers(asked, "kbrokerd-disk")
            for fd in pathlib.Path(f"/proc/{pid}/fd").iterdir()]
    say(held and not any(asked.disk in name for name in held),
        "a probe has no file on the disk of a stopped broker", held)


def main(nodes):
    asked, node = nodes[0], nodes[2]
    idle(node)
    limit(asked, node)
    restart(nodes, nodes[1])
    disk_and_listener(asked, node)
    unable(asked, node)
    link("a link that drops large packets", asked, node, "a large one did not return")
    for mode in "optional", "required":
        for each in nodes:
            set_tls(each, mode)
        say(all_are(nodes, mode), f"TLS is {mode}")
    link("also with TLS", asked, node, "timed out")
    stops(asked, node)


run(main, kind=Patient, disk=160, failover=True)
