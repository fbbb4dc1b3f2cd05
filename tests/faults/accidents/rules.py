# SPDX-License-Identifier: GPL-2.0-only
"""What the accident suite checks, apart from the results of single commands."""
import glob
import itertools
import re
import time

from convergence import divergence
from device_lib import batches_in

RULES = {
    1: "acknowledged records are there, and the same on all replicas",
    2: "a command that ends with 0 has done what it says",
    3: "a command that was killed can be run again",
    4: "status reports no problem only if there is none",
    5: "the messages' advice leads to a healthy cluster",
    6: "what cannot be undone is refused before anything has changed",
    7: "nothing that happens at a mirror's source removes other records here",
    8: "workers do each acknowledged job, in the order of its key",
    9: "a sick node is named, holds nobody up, and returns after its cure",
}
# Kafka's request.timeout.ms, in seconds
REQUEST_SECONDS = 30
changes = itertools.count(10 ** 9)


class Broken(Exception):
    def __init__(self, rule, why):
        super().__init__(f"rule {rule} ({RULES[rule]}) is broken: {why}")
        self.rule = rule


def problems(status):
    """Of the JSON of "cluster status". Below level 7 it has no judgement, so this reads it as an operator would."""
    if "health" in status:
        return status["health"]["problems"]
    counts = status.get("partitions", {})
    return [{"kind": "broker_down", "node": each["id"]} for each in status["brokers"] if each["state"] != "alive"] + \
        [{"kind": kind} for kind in ("leaderless", "under_replicated") if counts.get(kind)]


def findings(status):
    """Its problems and warnings"""
    health = (status or {}).get("health", {})
    return health.get("problems", []) + health.get("warnings", [])


def probation(status):
    """The seconds for which a node that was sick has to be well, which grow with each relapse"""
    return max((int(re.search(r"(\d+) seconds", each["text"])[1]) for each in findings(status)
                if each["kind"] == "was_sick"), default=0)


def what_fails(story, machine, status):
    if not status["brokers"]:
        return None
    for daemon in status["daemons"]:
        node = story.world.by_id(daemon["id"])
        if daemon["role"] != "spare" and (not node or not node.pid() or node.paused):
            return f"the daemon of voter {daemon['id']} does not run"
    known = {broker["id"] for broker in status["brokers"]}
    # A node that was put back and is cut off takes itself for the whole cluster.
    if any(node.node_id not in known for node in story.world.brokers()):
        return None
    broker = next((each for each in (machine, *story.world.brokers()) if each.has_broker()), None)
    if not broker:
        return "no broker runs"
    done = broker.do("broker", "alter", "--all-brokers", "--config", f"log.retention.ms={next(changes)}")
    if done.status:
        return f"a change of metadata fails: {done.said}"
    slow = story.world.ailments() & {"slow", "lossy"}
    refusing = story.load.write_all(seconds=REQUEST_SECONDS if slow else 1)
    return f"these partitions take no record: {sorted(refusing)}" if refusing else None


def check_status(story, machine):
    """Brokers hear of a change a moment after the controller, so the fault has to last."""
    for attempt in itertools.count(1):
        is_last = attempt >= 4 and time.monotonic() >= story.noticed_by
        status = machine.ask("cluster", "status") if machine.pid() and not machine.paused else None
        fault = status and not problems(status) and what_fails(story, machine, status)
        if not fault:
            return status is not None and not problems(status)
        if is_last:
            raise Broken(4, fault)
        time.sleep(1)


def log_of(machine, place, start):
    """The batches of a replica from an offset on, or None"""
    paths = sorted(glob.glob(f"{machine.dir}/{place[0]}-{place[1]}/*.log"))
    log = b"".join(map(batches_in, paths))
    while log and int.from_bytes(log[:8], "big") < start:
        log = log[12 + int.from_bytes(log[8:12], "big"):]
    return log if paths else None


def check_replicas(story):
    """A rescue can leave different records at the same offsets."""
    rescued = tuple("%s/%d:" % place for place in story.rescued)
    if differences := [line for line in divergence() if not line.startswith(rescued)]:
        raise Broken(1, f"in-sync replicas differ without a further write: {differences[:5]}")


def check_records(story):
    reader = story.world.brokers()[0]
    there = {}
    for topic in story.load.topics:
        done = reader.do("consume", topic, "--from-beginning", "--exit", "--format", "%p %o %s\\n")
        if done.status:
            story.tell(reader, ("consume", topic), done)
        for line in done.said.splitlines():
            words = line.split()
            if len(words) == 3 and words[0].isdigit():
                there[topic, int(words[0]), int(words[1])] = words[2]
    for place in set(story.load.partitions()) - story.excused:
        lost = [(offset, value) for offset, value, _ in story.load.acked[place] if there.get((*place, offset)) != value]
        if lost:
            raise Broken(1, f"{place} has lost {lost[:5]}")
    for each in reader.ask("replica", "list") or ():
        place = each["topic"], each["partition"]
        start = story.starts.get(place, 0)
        logs = {log_of(story.world.by_id(node), place, start) for node in each["isr"]} if place[0] in story.load.topics else ()
        if len(logs) > 1 and place not in story.rescued:
            raise Broken(1, f"the replicas of {place} differ: {[log and len(log) for log in logs]} bytes")
