#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# timeout: 600
"""Nodes come back from old copies of their disks. No acknowledged record is lost unless the
operator gives up the node that has it, with the command that the status names.
"""
import contextlib
import json
import os
import shutil
import signal
import subprocess
import time

from cluster_moves import command
from cluster_nodes import leader_of, run
from cluster_rescue_lib import Survivor, lose, printed
from tap import equal, say
from waits import comes_true, wait_for

# Nothing happens in this time, which is several times log.wait.ms and an election.
QUIET_SECONDS = 8
ELECT_ALL = "cluster elect --unclean --all"


def do(node, words):
    done = subprocess.run(command(node, words), stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, check=False, timeout=200)
    return done.returncode, done.stdout


def status(node):
    return " ".join(do(node, "cluster status")[1].split())


def stop(node):
    node.stop_broker()
    node.kill_daemon(signal.SIGTERM)


def start(*nodes):
    for node in nodes:
        node.start_broker()
        node.start_daemon()


def copy(node, name):
    for path in (node.dir, node.daemon_dir):
        shutil.rmtree(f"{path}.{name}", ignore_errors=True)
        subprocess.run(("cp", "-a", path, f"{path}.{name}"), check=True)


def snapshot(node, name):
    """Copy a node that runs, as a power cut would leave it."""
    node.process.send_signal(signal.SIGSTOP)
    copy(node, name)
    node.process.send_signal(signal.SIGCONT)


def restore(name, *paths):
    for path in paths:
        shutil.rmtree(path)
        os.rename(f"{path}.{name}", path)


def generation(node):
    with open(f"{node.daemon_dir}/generation", encoding="ascii") as file:
        return int(file.read().split()[3])


def let_generation_pass(node, witness):
    """Wait until @witness has stored a later generation of @node than its present one."""
    now = generation(node)

    def known():
        with open(f"{witness.dir}/.kbrokerd", encoding="ascii") as file:
            lines = [line.split() for line in file if line.startswith(f"node {node.id} ")]
        return any(int(words[3]) > now for words in lines)

    wait_for(known)


@contextlib.contextmanager
def unreadable_generation(node):
    """The daemon follows no link."""
    path = f"{node.dir}/.kbrokerd"
    os.rename(path, f"{path}.away")
    os.symlink(f"{path}.away", path)
    yield
    os.rename(f"{path}.away", path)


def stays_leaderless(nodes, topic):
    time.sleep(QUIET_SECONDS)
    return leader_of(nodes, topic, 0) is None


def healed(nodes, topic):
    return comes_true(lambda: not do(nodes[0], "cluster status --check")[0] and
                      nodes[0].in_sync(topic) == {node.id for node in nodes})


def everywhere(nodes, topic, records):
    return healed(nodes, topic) and all(comes_true(lambda: node.values(topic) == records)
                                        for node in nodes)


def write_without_two(nodes, topic, leave):
    """Nodes 1 and 3 get the record c, and then lose power."""
    one, two, three = nodes
    leave(two)
    wait_for(lambda: one.in_sync(topic) == {1, 3})
    one.write(topic, "c")
    lose(one, three)


def copy_of_earlier_run(nodes):
    one, two, three = nodes
    one.place("earlier", 3, 1, 2)
    one.write("earlier", "a")
    stop(three)
    copy(three, "old")
    start(three)
    wait_for(lambda: one.in_sync("earlier") == {1, 2, 3})
    one.write("earlier", "b")
    write_without_two(nodes, "earlier", stop)
    restore("old", three.dir, three.daemon_dir)
    start(three, two)
    say(stays_leaderless([two, three], "earlier"), "a copy of an earlier run elects no leader")
    for node in (two, three):
        said = status(node)
        say("start node 1," in said and "abandon it with 'kbroker cluster rescue'" in said,
            f"node {node.id} names the absent node, and the command that gives it up")
    began = time.monotonic()
    say("node 3 cannot vote" in status(two), "the other node names the restored one")
    say(time.monotonic() - began < 30, "and its status does not wait for a controller")
    said = do(two, "cluster rescue --dry-run")[1]
    say("Node 3 is outdated" in said and "was in sync" not in said, "a rescue would warn of it")
    lose(three)
    two.kill_daemon()
    start(three)
    say(comes_true(lambda: "old copy" in status(three)), "which stays out after a restart")
    two.start_daemon()
    start(one)
    say(everywhere(nodes, "earlier", ["a", "b", "c"]), "when the absent node is back, all is there")


def snapshot_before_crash(nodes):
    """Node 2 has not even heard that it left the ISR."""
    one, two, three = nodes
    one.place("running", 2, 3, 1)
    one.write("running", "a")
    snapshot(three, "old")
    let_generation_pass(three, two)
    write_without_two(nodes, "running", lose)
    restore("old", three.dir, three.daemon_dir)
    start(three, two)
    say(stays_leaderless([two, three], "running"), "nor does a snapshot of the same run")
    start(one)
    say(everywhere(nodes, "running", ["a", "c"]), "and nothing is lost")


def snapshot_that_nobody_knows(nodes):
    """The snapshot is newer than all that node 2 knows, so it looks like a power cut."""
    one, two, three = nodes
    one.place("unseen", 3, 1, 2)
    stop(two)
    wait_for(lambda: one.in_sync("unseen") == {1, 3})
    one.write("unseen", "b")
    snapshot(three, "old")
    one.write("unseen", "c")
    lose(one, three)
    restore("old", three.dir, three.daemon_dir)
    start(three, two)
    wait_for(lambda: two.alive() == {2, 3})
    say(stays_leaderless([two, three], "unseen"), "a lone log does not lead after the timeout")
    said = status(two)
    say("Start broker 1," in said and f"'kbroker {ELECT_ALL}'" in said,
        "the status names the absent broker, and the command that gives it up")
    start(one)
    say(everywhere(nodes, "unseen", ["b", "c"]), "that broker brings its records")


def old_logs_alone(nodes):
    """Only the broker's disk is restored, so the daemons have a majority. A first read fails."""
    one, two, three = nodes
    one.place("logs", 3, 1, 2)
    one.place("single", 3)
    for topic in ("logs", "single"):
        one.write(topic, "a")
    snapshot(three, "old")
    let_generation_pass(three, two)
    for topic in ("logs", "single"):
        one.write(topic, "b")
    write_without_two(nodes, "logs", stop)
    restore("old", three.dir)
    with unreadable_generation(three):
        start(three, two)
        wait_for(lambda: two.alive() == {2, 3} or
                 "cannot read" in three.daemon_log() and two.alive() == {2})
    wait_for(lambda: two.alive() == {2, 3})
    say(stays_leaderless([two, three], "logs"), "old logs beside a current daemon do not lead")
    eligible = json.loads(two.run("replica", "list", "logs", "--json"))[0]["elr"]
    equal("they are not eligible", eligible, [1])
    equal("not even as the only replica", leader_of([two], "single", 0), None)
    say("broker's directory is an old copy" in three.daemon_log(), "the daemon says why")
    equal("the command of the status succeeds", do(two, ELECT_ALL)[0], 0)
    say(comes_true(lambda: two.values("logs") == ["a", "b"]), "and elects the best remaining log")
    say(comes_true(lambda: three.values("single") == ["a"]), "the old copy has kept its records")
    start(one)
    say(healed(nodes, "logs") and "logs/0" in one.run("top"), "broker 1 sets its own aside")
    one.run("topic", "delete", "single")


def restored_beside_majority(nodes):
    one, _, three = nodes
    one.place("beside", 3, 1, 2)
    snapshot(three, "old")
    let_generation_pass(three, one)
    one.write("beside", "a")
    lose(three)
    restore("old", three.dir, three.daemon_dir)
    start(three)
    say(everywhere(nodes, "beside", ["a"]), "beside a majority, a restored node needs no operator")
    lose(*nodes)
    start(*nodes)
    say(healed(nodes, "beside") and comes_true(lambda: len(one.values("beside") or ()) == 1),
        "a power cut of all is not taken for a restore")
    lose(three)
    with unreadable_generation(three):
        start(three)
        say(comes_true(lambda: "directory may be an old copy" in three.daemon_log()) and
            healed(nodes, "beside"), "a node whose generation stays unreadable catches up")


def moved_directory(nodes):
    """The broker runs in a copy of its directory, and its daemon has not been told yet."""
    one, _, three = nodes
    one.place("moved", 3)
    one.write("moved", "a")
    three.stop_broker()
    home = three.dir
    three.dir += ".moved"
    subprocess.run(("cp", "-a", home, three.dir), check=True)
    three.start_broker()
    say(comes_true(lambda: f"does not run in {home}," in three.daemon_log()), "a move is noticed")
    one.write("moved", "b")
    lose(three)
    shutil.rmtree(home)
    os.rename(three.dir, home)
    three.dir = home
    start(three)
    say(comes_true(lambda: leader_of([one], "moved", 0) == 3), "and is not taken for a restore")
    one.run("topic", "delete", "moved")


def all_restored(nodes):
    one, two, three = nodes
    one.place("all", 1, 2, 3)
    for node, witness in ((one, two), (three, two), (two, one)):
        one.write("all", node.id)
        snapshot(node, "old")
        let_generation_pass(node, witness)
    one.write("all", "lost")
    lose(*nodes)
    for node in nodes:
        restore("old", node.dir, node.daemon_dir)
    start(*nodes)
    say(comes_true(lambda: all("'kbroker cluster rescue'" in status(node) for node in nodes)),
        "if all nodes were restored, each names the rescue")
    failed, said = do(two, "cluster rescue --yes")
    say(not failed and not any(do(node, printed(said))[0] for node in (one, three)), "which works")
    say(everywhere(nodes, "all", ["1", "3", "2"]), "and keeps the records of the newest copy")


def main(nodes):
    for case in (copy_of_earlier_run, snapshot_before_crash, snapshot_that_nobody_knows,
                 old_logs_alone, restored_beside_majority, moved_directory, all_restored):
        case(nodes)


run(main, kind=Survivor, failover=True)
