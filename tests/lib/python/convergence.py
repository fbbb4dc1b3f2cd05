# SPDX-License-Identifier: GPL-2.0-only
"""Whether the nodes of a cluster agree: on the metadata, and on the records of their replicas.

Everything here only reads, because a write would also bring a replica what it has missed. It asks
the kernel directly, which costs far less than starting the command. Shell tests run this file.
"""
import collections
import contextlib
import glob
import os
import sys
import zlib

from device_lib import BATCH, open_, records_of
from network import in_namespace
from nlclient import K, NLM_F_DUMP, Client, Refused, be, text, walk
from tap import diag, say
from waits import TimedOut, comes_true

# The attributes that the controller decides
METADATA = {
    "CLUSTER": ("AGREED_LEVEL", "ENTRIES"),
    "BROKER": ("DEFAULT",),
    "PEER": ("ID", "EPOCH", "FENCED"),
    "TOPIC": ("NAME", "ID", "PARTITIONS", "UID", "GID", "MODE", "STATE", "CONFIG"),
    "REPLICA": ("TOPIC", "PARTITION", "LEADER", "PARTITION_EPOCH"),
}
OFFSETS = ("LOG_START", "HIGH_WATERMARK", "LAST_STABLE_OFFSET")


class Object:
    """The attributes of one netlink message, by the end of their names"""

    def __init__(self, kind, body):
        self.prefix, self.attributes = f"KBROKER_A_{kind}_", collections.defaultdict(list)
        for number, payload, _ in walk(body):
            self.attributes[number].append(payload)

    def all(self, name):
        return sorted(self.attributes[K[self.prefix + name]])

    def number(self, name):
        return be(b"".join(self.all(name)), signed=True)

    def text(self, name):
        return text(self.all(name)[0])


class Member:
    """The broker of a network namespace"""

    def __init__(self, client):
        self.client = client
        self.cluster = Object("CLUSTER", client.ask(K["KBROKER_CMD_CLUSTER_GET"])[0][1])
        self.id = self.cluster.number("ID")

    def is_live(self):
        return self.cluster.number("STATE") == K["KBROKER_CLUSTER_STATE_ACTIVE"] and \
            not self.cluster.number("CONTROLLER_LOST")

    def can_apply(self):
        return self.cluster.number("DAEMON") and not self.cluster.number("DISK_FULL")

    def dump(self, kind):
        if kind == "CLUSTER":
            return [self.cluster]
        while True:
            answers = self.client.ask(K[f"KBROKER_CMD_{kind}_GET"], flags=NLM_F_DUMP)
            if not self.client.interrupted:
                return [Object(kind, body) for _, body in answers]

    def records(self, topic, index, compacted):
        """Return the amount and a checksum of what a reader of this replica gets."""
        path = f"/dev/{self.cluster.text('BROKER')}/{topic}/{index}"
        if compacted:
            # Each replica compacts at its own time, so only the last value of a key counts.
            last = {each["key"]: (each["offset"], each["value"]) for each in records_of(path)}
            left = sorted((offset, key, value) for key, (offset, value) in last.items()
                          if None not in (key, value))
            return len(left), zlib.crc32(repr(left).encode())
        size = checksum = 0
        with open(open_(path, os.O_RDONLY | os.O_NONBLOCK, BATCH), "rb", buffering=0) as device:
            while data := device.read(16 << 20):
                size, checksum = size + len(data), zlib.crc32(data, checksum)
        return size, checksum


def _compare(function, nets):
    """Return what @function finds among the live brokers of each cluster in these namespaces."""
    if nets is None:
        nets = map(os.path.basename, sorted(glob.glob("/run/netns/*")))
    clusters = collections.defaultdict(list)
    with contextlib.ExitStack() as stack:
        for net in nets:
            # The namespace may be gone, or have no broker.
            with contextlib.suppress(FileNotFoundError, Refused):
                member = Member(stack.enter_context(contextlib.closing(in_namespace(net, Client))))
                if member.is_live():
                    clusters[member.cluster.all("CLUSTER_ID")[0]].append(member)
        try:
            return [each for members in clusters.values() for each in function(members)]
        except (OSError, Refused) as error:
            return [("a broker cannot be read", error, False)]


def _finding(what, values):
    return what, values, len(set(map(repr, values.values()))) <= 1


def _metadata(members):
    members = [member for member in members if member.can_apply()]
    for kind, names in METADATA.items() if len(members) > 1 else ():
        known = {member.id: {repr([each.all(name) for name in names]) for each in member.dump(kind)}
                 for member in members}
        common = set.intersection(*known.values())
        yield _finding(f"{kind} {names}", {node: own - common for node, own in known.items()})


def _replicas(members, were_in_sync):
    """A replica that is stuck leaves the in-sync set during the wait, and must still catch up."""
    states = {member: {(each.text("TOPIC"), each.number("INDEX")): each
                       for each in member.dump("PARTITION")} for member in members}
    for leader in members:
        topics = {each.text("NAME"): each for each in leader.dump("TOPIC")}
        roles = {(each.text("TOPIC"), each.number("PARTITION")): each.number("ROLE")
                 for each in leader.dump("REPLICA")}
        for place, led in states[leader].items():
            # A broker that cannot create its log has no role, and keeps the last state it took.
            if led.number("LEADER") != leader.id or \
                    roles.get(place) != K["KBROKER_REPLICA_ROLE_LEADER"]:
                continue
            ids = were_in_sync[leader.cluster.all("CLUSTER_ID")[0], place]
            ids.update(map(be, led.all("ISR")))
            ids.intersection_update(map(be, led.all("REPLICA")))
            in_sync = [member for member in members if member.id in ids]
            topic = topics.get(place[0])
            if len(in_sync) < 2 or not topic:
                continue
            readable = led.number("LOG_START") < led.number("HIGH_WATERMARK") and \
                not topic.all("INTERNAL")
            compacted = any(b"cleanup.policy" in each and b"compact" in each
                            for each in topic.all("CONFIG"))
            values = {member.id: {} for member in in_sync}
            for member in in_sync:
                if state := states[member].get(place):
                    values[member.id] = {name.lower(): state.number(name) for name in OFFSETS}
            if readable and _finding(place, values)[2]:
                for member in in_sync:
                    values[member.id]["records"] = member.records(*place, compacted)
            yield _finding("%s/%d" % place, values)


def _await(function, nets, seconds=60):
    """Return the number of comparisons, and the differences that have not ended in time."""
    found = []

    def agree():
        found[:] = _compare(function, nets)
        return all(same for _, _, same in found)
    if comes_true(agree, seconds):
        return len(found), []
    return len(found), [f"{what}: {values}" for what, values, same in found if not same]


def settled(nodes=None):
    """Wait until the live brokers among the nodes, by default all, have the same metadata.

    A change returns when the broker that was asked has applied the controller's entry, so after
    this wait all of them have. A broker that has not registered yet is not waited for.
    """
    _, differences = _await(_metadata, nodes and [node.net for node in nodes])
    if differences:
        raise TimedOut("the nodes do not settle\n" + "\n".join(differences))


def _await_replicas(seconds):
    were_in_sync = collections.defaultdict(set)
    count, differences = _await(lambda members: _replicas(members, were_in_sync), None, seconds)
    diag(f"the replicas of {count} partitions were compared")
    return count, differences


def divergence(seconds=60):
    """Wait until each live leader and its live in-sync followers have the same start, high
    watermark, last stable offset and readable records. Return a line for each partition that fails.

    It sees the brokers of named network namespaces, and of internal topics only the offsets.
    """
    return _await_replicas(seconds)[1]


def check_convergence(diverges=None):
    """@diverges: why the replicas of this test need not agree"""
    if diverges:
        diag(f"the replicas are not compared: {diverges}")
        return
    count, lines = _await_replicas(60)
    if count:
        say(not lines, "the in-sync replicas agree without a further write", *lines[:20])


if __name__ == "__main__":
    sys.exit("\n".join({"settled": settled, "divergence": divergence}[sys.argv[1]]() or ()) or 0)
