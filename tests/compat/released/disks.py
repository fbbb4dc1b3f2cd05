# SPDX-License-Identifier: GPL-2.0-only
"""The current kbroker-serve opens each disk that a released one left when it was killed. This runs
on the host, as the suite serve-released.
"""
import functools

from content import PASSWORD, connect, content, level
from opened import DENIED, committed_values, compare, go_on, of_kind, undelete, unpack
from sasl_lib import authenticate, produced, try_login
from serve_lib import PATIENCE, UID, Broker, run, sh
from served import DISK, Machine
from tap import equal, say
from versions import HERE
from waits import comes_true


def has_all(name, machine, wanted):
    for node in machine.nodes:
        compare(f"{name}: all is there at node {node.id}", wanted, node.run, 60)
    for number, in of_kind(wanted, "level"):
        equal(f"{name}: the cluster has its level", level(machine.nodes[0]), int(number))
        check = "kbroker", "cluster", "status", "--check"
        say(comes_true(lambda: not machine.exec(*check)[0], PATIENCE),
            f"{name}: and no problem", *machine.exec(*check))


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


def test(version, fixture):
    name = f"{version}/{fixture}"
    wanted = unpack(version, fixture, name, "--no-same-owner")
    sh("chown", "-R", f"{UID}:{UID}", name)
    with Machine(name) as machine:
        has_all(name, machine, wanted)
        go_on(name, wanted, machine.leader)
        work_off(name, machine.ask)
        undelete(name, wanted, machine.ask)
        equal(f"{name}: the ACL refuses an anonymous writer",
              produced(connect(machine.leader("secret", 0)), "secret"), DENIED)
        machine.sh("echo written now >/dev/kbroker/lines/0")
        say("written now" in committed_values(machine.ask, "lines"), f"{name}: it takes records")
        records = [line for line in content(machine.ask, ()) if line.startswith("record ")]
    with Broker("--data", name, "--no-broker") as idle:
        for node in machine.nodes:
            status, *said = idle.exec("kbroker", "log", "check", f"{DISK}/node{node.id}")
            say(not status, f"{name}: after a stop the logs of node {node.id} are sound", *said)
    with Machine(name, "--sasl") as machine:
        compare(f"{name}: the next start has the records of both versions", records, machine.ask)
        log_in(name, machine.leader("secret", 0))


FIXTURES = sorted(HERE.glob("*/serve-*.txt"))
say(FIXTURES, "there are disks of released versions")
run(*(functools.partial(test, path.parent.name, path.stem) for path in FIXTURES))
