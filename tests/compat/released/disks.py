# SPDX-License-Identifier: GPL-2.0-only
"""The current kbroker-serve opens each disk that the last release left when it was killed, or
with the argument "earlier" those of the releases before it. This runs on the host, as the suites
serve-released and serve-released-earlier.
"""
import functools
import json
import sys

from content import PASSWORD, connect, content, level
from opened import DENIED, committed_values, compare, go_on, of_kind, undelete, unpack
import replay
from sasl_lib import authenticate, produced, try_login
from serve_lib import PATIENCE, UID, Broker, ends, run, sh
from served import DISK, Launchers, Machine, disks, offload
from tap import equal, say
from versions import HERE, VERSIONS, highest_level, lowest_level
from waits import comes_true


def has_all(name, machine, wanted):
    for node in machine.nodes:
        compare(f"{name}: all is there at node {node.id}", wanted, node.run, 60)
    if of_kind(wanted, "level"):
        equal(f"{name}: the cluster has the lowest level that runs, without a command",
              level(machine.nodes[0]), lowest_level())


def work_off(name, ask):
    work = "work", "jobs", "--group", "thumbnails", "--count", "1", "--", "cat"
    equal(f"{name}: the queue goes on with its unfinished job", ask(*work), "waiting")
    ask("group", "redrive", "thumbnails")
    equal(f"{name}: and gets its dead letter again", ask(*work), "dead")


def log_in(name, address):
    say(try_login(address, "alice", "wrong"), f"{name}: a wrong password is refused")
    alice = connect(address)
    authenticate(alice, "alice", PASSWORD)
    equal(f"{name}: the user of the ACL may write", produced(alice, "secret"), 0)


def takes_store(name, machine):
    """The unpacked disks are copies, which upload nothing until they own the store."""
    before = committed_values(machine.ask, "tiered")
    ends(f"{name}: the tier is whole", machine.exec("kbroker", "tier", "verify"), 0, "")
    machine.ask("tier", "own", "--yes")
    offload(machine, ["uploaded now"])
    for node in machine.nodes:
        equal(f"{name}: node {node.id} reads the objects of both versions",
              committed_values(node.run, "tiered"), before + ["uploaded now"])


def raises_level(name, machine):
    check = "kbroker", "cluster", "status", "--check"
    say(comes_true(lambda: not machine.exec(*check)[0], PATIENCE),
        f"{name}: the cluster has no problem", *machine.exec(*check))
    machine.ask("cluster", "upgrade")
    say(comes_true(lambda: {level(node) for node in machine.nodes} == {highest_level()}, PATIENCE),
        f"{name}: all nodes get the highest level")


def go_on_with(name, machine, wanted):
    go_on(name, wanted, machine.leader)
    work_off(name, machine.ask)
    undelete(name, wanted, machine.ask)
    equal(f"{name}: the ACL refuses an anonymous writer",
          produced(connect(machine.leader("secret", 0)), "secret"), DENIED)
    machine.sh("echo written now >/dev/kbroker/lines/0")
    say("written now" in committed_values(machine.ask, "lines"), f"{name}: it takes records")
    if of_kind(wanted, "topic tiered"):
        takes_store(name, machine)
    if of_kind(wanted, "level"):
        raises_level(name, machine)


def check_logs(name):
    for data in disks(name):
        with Broker("--data", data, "--no-broker") as idle:
            for node in idle.sh(f"ls -d {DISK}/node?").split():
                ends(f"{name}: after a stop the logs in {node} of {data.name} are sound",
                     idle.exec("kbroker", "log", "check", node), 0, "")


def own_configs(ask):
    return json.loads(ask("broker", "describe", "--json"))["configs"]


def test(version, fixture):
    name = f"{version}/{fixture}"
    wanted = unpack(version, fixture, name, "--no-same-owner")
    if of_kind(wanted, "level"):
        replay.check(version, fixture, name)
    sh("chown", "-R", f"{UID}:{UID}", name)
    start = Launchers if fixture == "serve-launchers" else Machine
    variables = [config for config, in of_kind(wanted, "variable")]
    if variables:
        start = functools.partial(start, env={"KBROKER_SERVE_ENV": "1"})
    with start(name) as machine:
        has_all(name, machine, wanted)
        for config in variables:
            say(config not in own_configs(machine.ask), f"{name}: {config} goes with its variable")
        go_on_with(name, machine, wanted)
        records = [line for line in content(machine.ask, ()) if line.startswith("record ")]
    check_logs(name)
    with start(name, "--sasl") as machine:
        compare(f"{name}: the next start has the records of both versions", records, machine.ask,
                60)
        log_in(name, machine.leader("secret", 0))


CHOSEN = VERSIONS[1:] if sys.argv[1:] == ["earlier"] else VERSIONS[:1]
FIXTURES = sorted(path for version in CHOSEN for path in HERE.glob(f"{version}/serve-*.txt"))
say(FIXTURES, "there are disks of released versions")
run(*(functools.partial(test, path.parent.name, path.stem) for path in FIXTURES))
