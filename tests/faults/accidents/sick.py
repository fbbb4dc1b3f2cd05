# SPDX-License-Identifier: GPL-2.0-only
"""The steps of a story that make a node sick, copy it, or let its certificate expire.

A sickness lasts through the next steps. If it strikes a healthy cluster, rule 9 is checked at once.
"""
import os
import pathlib
import signal
import time

from certificates import certificate_options, issue
from rules import Broken, findings, probation, problems
from sickness import drop_large_packets, helpers, kill_helper, lose_packets
from waits import comes_true

CLONE = 9
# Seconds within which the status names a sick node, and the other nodes take over
DISK_SECONDS, SLOW_SECONDS, NETWORK_SECONDS = 10, 30, 40
# Seconds within which a node is back after its cure, apart from its probation
BACK_SECONDS = 60
# A stall that is no longer than this must move no leadership.
SNAPSHOT_SECONDS = 3
# A node needs up to ten seconds to load a new certificate.
LAST_SECONDS = 20


def leaders(machine):
    return {(row["topic"], row["partition"]): row for row in machine.ask("replica", "list") or ()
            if "replicas" in row}


class Case:
    """A healthy cluster, just before one of its nodes falls sick"""

    def __init__(self, story, machine):
        self.story, self.machine, self.step = story, machine, len(story.steps)
        self.others = [each for each in story.world.nodes() if each is not machine]
        self.peers = [each for each in self.others if each.has_broker()]
        self.status = machine.ask("cluster", "status")
        self.partitions = self.look()

    def look(self):
        return {place: row for place, row in leaders((*self.peers, self.machine)[0]).items()
                if place[0] in self.story.load.topics}

    def has_majority(self):
        """Whether the other nodes are one"""
        voters = {each["id"] for each in self.status["daemons"] if each["role"] != "spare"}
        return 2 * len(voters - {self.machine.node_id}) > len(voters)

    def ask(self):
        return (*self.others, self.machine)[0].ask("cluster", "status")

    def news(self, status):
        """The new findings about the node"""
        old = {(each["kind"], each.get("node")) for each in findings(self.status)}
        # Several short stalls add up to this warning, which is no sickness.
        old.add(("replication_slow", self.machine.node_id))
        return [each for each in findings(status) if each.get("node") == self.machine.node_id and
                (each["kind"], each["node"]) not in old]

    def is_named(self, as_problem=True):
        status = self.ask()
        if not status or not status.get("daemons"):
            return not self.has_majority()
        found = [each for each in self.news(status) if not as_problem or each in problems(status)]
        for each in found:
            self.story.note(f"{each['kind']}: {each['text']}")
        return bool(found)

    def can_spare(self, row):
        """One of two replicas is enough beside a dead disk, unless a rescue has kept a minimum."""
        is_dead = self.machine.has_sick_disk() and "slow" not in self.machine.ailments
        need = 1 if is_dead and len(row["replicas"]) <= 2 and not self.story.forgetful else 2
        return len(set(row["isr"]) - {self.machine.node_id}) >= need

    def held_up(self):
        """The partitions that take no record, although they could do without the node"""
        able = {place for place, row in self.partitions.items() if self.can_spare(row)}
        return sorted(able & self.story.load.write_all(self.peers))

    def check(self, as_problem=True):
        def left():
            return self.story.noticed_by - time.monotonic()

        # This comes first, because asking for the status makes the nodes probe at once.
        if self.has_majority() and not self.status["reassigned"]:
            if not comes_true(lambda: not self.held_up(), left(), pause=1):
                raise Broken(9, f"node {self.machine.node_id} holds up {self.held_up()}")
            self.story.note("the writes go on")
        if not comes_true(lambda: self.is_named(as_problem), left(), pause=3):
            raise Broken(9, f"node {self.machine.node_id} is not named: {findings(self.ask())}")

    def remains(self, was_fenced=False):
        """What is not yet as it was"""
        status, node = self.ask(), self.machine.node_id
        if not status or not status.get("daemons"):
            return "there is no controller"
        # For a node that was fenced, the controller would do this only within five minutes.
        if was_fenced:
            self.machine.do("cluster", "elect")
        return problems(status) or self.news(status) or [
            f"{place} is led by {row['leader']}" for place, row in self.look().items()
            if row["replicas"][0] == node == self.partitions[place]["leader"] != row["leader"]]


class SickSteps:
    """A part of Story"""

    case = clone = None
    noticed_by = 0      # the time by which the probes must have found the last sickness

    def examine(self, machine):
        """Return a Case if nothing else is wrong with the cluster."""
        case = self.calm and not (self.besides or self.hampered or self.restored or self.rotten) \
            and Case(self, machine)
        self.case = case if case and case.status and not problems(case.status) else None
        return self.case

    def allow(self, seconds):
        self.noticed_by = max(self.noticed_by, time.monotonic() + seconds)

    # --- disks ---------------------------------------------------------------------

    def stall(self, machine, how, seconds):
        if not machine.has_broker() or machine.has_sick_disk():
            return
        case = self.examine(machine)
        machine.stall(how)
        if not seconds:
            self.allow(SLOW_SECONDS if how == "slow" else DISK_SECONDS)
            # A disk is slow only in comparison with those of most other brokers.
            if case and (how != "slow" or len(case.peers) >= 2):
                case.check(as_problem=how != "slow")
            return
        time.sleep(float(seconds))
        machine.resume()
        time.sleep(3)
        if case and float(seconds) <= SNAPSHOT_SECONDS and (left := case.remains()):
            raise Broken(9, f"after a stall of {seconds} s: {left}")

    def step_freeze(self, machine, seconds=None):
        self.stall(machine, "freeze", seconds)

    def step_stall(self, machine, seconds=None):
        """The device completes no write."""
        self.stall(machine, "hang", seconds)

    def step_slow(self, machine, seconds=None):
        self.stall(machine, "slow", seconds)

    def step_fail(self, machine, how="fail"):
        """The file system fails until the machine dies, and loses what was not synced."""
        if not machine.has_broker() or machine.has_sick_disk():
            return
        case = self.examine(machine)
        machine.spoil_disk(how)
        self.allow(DISK_SECONDS)
        if case:
            case.check()

    def step_unmount(self, machine):
        """The machine boots without its disk."""
        self.await_besides()
        if not machine.has_broker():
            return
        case = self.examine(machine)
        machine.die()
        machine.spoil_disk("unmount")
        if not self.command(machine, ["cluster", "start"]).status:
            raise Broken(2, "a node has started without its disk")
        self.allow(DISK_SECONDS)
        if case:
            case.check()

    # --- links, helpers and certificates -----------------------------------------------

    def step_lossy(self, machine, percent):
        """TCP may hide the losses, so the status need not name the node while rule 4 holds."""
        self.examine(machine)
        machine.ailments.add("lossy")
        lose_packets(machine, percent)
        self.allow(NETWORK_SECONDS)
        time.sleep(10)

    def step_narrow(self, machine):
        """The link drops large packets. Of two brokers, nobody can tell whose link it is."""
        case = self.examine(machine)
        machine.ailments.add("narrow")
        drop_large_packets(machine)
        self.allow(NETWORK_SECONDS)
        if case and machine.has_broker() and len(case.peers) >= 2:
            case.check()

    def step_slay(self, machine, name, how="KILL"):
        """A helper process is killed. It must survive or come back, or the node counts as sick."""
        case = self.examine(machine)
        killed = kill_helper(machine, name, signal.Signals[f"SIG{how}"])
        self.note(f"{len(killed)} processes got the signal")
        if not killed:
            return
        self.allow(NETWORK_SECONDS)
        time.sleep(2)
        if not comes_true(lambda: helpers(machine, name), 10, pause=2) and case:
            self.case = None    # no cure but the operator's helps
            case.check()

    def step_expire(self, machine, whose="own"):
        """The certificate of this node expires, or with "all" those of all nodes do."""
        if "--certificate" not in machine.options:
            return
        self.await_besides()
        case, end = self.examine(machine), time.monotonic() + LAST_SECONDS
        for each in self.world.nodes() if whose == "all" else (machine,):
            each.ailments.add("expired")
            issue(each, LAST_SECONDS)
        if case and not comes_true(lambda: case.is_named(False), LAST_SECONDS - 6, pause=3):
            raise Broken(9, f"nothing announces the expiry at node {machine.node_id}")
        time.sleep(max(end + 1 - time.monotonic(), 0))
        self.allow(NETWORK_SECONDS)
        if case and whose != "all":
            case.check()
        elif case:
            done = machine.do("cluster", "status", "--check")
            if not done.status or "expired" not in done.said:
                raise Broken(9, f"all certificates have expired, and the status says: {done.said}")

    def step_cure(self, _):
        """All sicknesses end. Without a step in between, the cluster needs no further help."""
        case, self.case = self.case, None
        lossy = "lossy" in self.world.ailments()
        stopped = [machine for machine in list(self.world.values()) if machine.cure()]
        for machine in stopped:
            self.command(machine, ["cluster", "start"])
        if not case or any(not line.startswith("wait") for line in self.steps[case.step:-1]):
            return

        def is_back():
            return not case.remains(was_fenced=lossy or bool(stopped))
        if not comes_true(is_back, BACK_SECONDS, pause=5) and \
                not comes_true(is_back, probation(case.ask()), pause=10):
            raise Broken(9, f"node {case.machine.node_id} is not back: {case.remains()}")
        self.note("all is back")

    # --- clones ------------------------------------------------------------------------

    def step_clone(self, machine):
        """A copy of a running node starts on another machine, and runs until the accidents end."""
        case = not self.clone and self.examine(machine)
        self.case = None
        # A copy that cannot ask the original counts as that node; see kbroker-cluster(8).
        if not case or not case.others:
            return
        clone = self.clone = self.world[CLONE]
        self.step_snapshot(machine)
        clone.node_id = machine.node_id
        clone.put_back("broker", "daemon", of=machine)
        if "--certificate" in machine.options:
            certificate_options(clone)
        # All machines share one kernel and one tree, so the copy needs names of its own.
        for conf in pathlib.Path(clone.daemon_dir).glob("*.conf"):
            text = conf.read_text(encoding="utf-8")
            for what in "daemon_dir", "dir", "name":
                text = text.replace(getattr(machine, what), getattr(clone, what))
            conf.write_text(text, encoding="utf-8")
        self.command(clone, ["cluster", "start"])
        if not self.command(clone, ["cluster", "address", clone.address]).status:
            raise Broken(2, f"a copy has got the place of node {machine.node_id}, which runs")
        if not comes_true(lambda: case.is_named(False), NETWORK_SECONDS, pause=3):
            raise Broken(9, f"the status is silent about the copy of node {machine.node_id}")

    def check_strays(self):
        """No broker serves from a bare mount point, or from a copy that was refused."""
        for machine in self.world.nodes():
            if not machine.drive.mounted and os.path.exists(f"{machine.dir}/meta.properties"):
                raise Broken(1, f"node {machine.node_id} has begun new logs without its disk")
        if self.clone and "state\tactive" in self.clone.do("cluster", "show").said:
            raise Broken(1, f"the copy of node {self.clone.node_id} has become active")

    def end_clone(self):
        self.check_strays()
        if self.clone:
            self.clone.reset()
        self.clone = None
