#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
# timeout: 900
"""Devices at two brokers and a client of the consumer group protocol are members of one group while brokers die
and stop: G19 to G21, C10 and C11 of the ABI text.
"""
import json
import os
import time

from cluster_groups import OFFSETS, partition_of, same_coordinator
from cluster_nodes import Node, Producer, run, whole
from group_members import Client, Device, Group
from tap import equal, say
from waits import comes_true

PARTITIONS = 6
# G21: a new coordinator keeps the partitions of devices for so many seconds.
KEPT = 5


class Numbers(Producer):
    def payload(self, number):
        return b"%d" % number


class Cluster:
    """The nodes that are up, and the group"""

    def __init__(self, nodes):
        self.nodes, self.up = nodes, list(nodes)
        self.group = Group(nodes, "g", ["t"])
        self.client = Client(self.group, "t")
        self.producers = {partition: Numbers(nodes, *partition) for partition in self.group.ends}
        self.seen = []      # each distribution of the partitions since the list was emptied

    def coordinator(self):
        return same_coordinator(self.up, "g")

    def others(self):
        coordinator = self.coordinator()
        return [node for node in self.up if node is not coordinator]

    def devices(self):
        return [member for member in self.group.members if member is not self.client]

    def step(self):
        self.group.step()
        if (shares := self.group.shares()) not in self.seen:
            self.seen.append(shares)

    def append(self, partition):
        """The members work while a record waits for its leader."""
        if not comes_true(lambda: self.producers[partition].send(self.group.ends[partition]) or self.step()):
            raise RuntimeError(f"{partition} takes no record")
        self.group.ends[partition] += 1

    def write(self):
        for partition in 2 * list(self.producers):
            self.append(partition)

    def read_on(self, name):
        self.write()
        self.group.check_records(name)

    def open_at(self, nodes):
        """The group has one device at each of these nodes, and no other."""
        self.write()
        for device in self.devices():
            device.step(1)
            device.leave()
        for node in nodes:
            Device(self.group, "t", node)
        self.group.until(f"C10: devices at {len(nodes)} of the brokers share the partitions with the client",
                         self.group.even, lambda: [member.step(1) for member in self.group.members])
        self.read_on("G20: each record comes once while partitions move between them")

    def commit(self):
        self.group.step()
        for device in self.devices():
            device.commit()
        self.client.insist(self.client.commit)
        equal("G11: the members commit all that they have read",
              self.client.insist(self.client.committed, self.group.ends), self.group.ends)

    def kill(self, node):
        node.link("down")
        node.kill_daemon()
        node.stop_broker("--now")
        self.up.remove(node)

    def stop(self, node):
        equal(f"broker {node.id} stops", node.stop_broker().returncode, 0)
        self.up.remove(node)

    def revive(self, node):
        node.link("up")
        node.start_broker()
        if not node.process:
            node.start_daemon()
        self.up.append(node)
        # The client has to send heartbeats meanwhile.
        say(all(self.step() or whole(self.nodes, *partition)
                for partition in [(OFFSETS, partition_of("g")), *self.group.ends]), f"broker {node.id} is back")


def described(cluster):
    wanted = sorted((0 if member is cluster.client else member.node.id, sorted(index for _, index in has))
                    for member, has in cluster.group.shares().items())
    for node in cluster.up:
        told = json.loads(node.run("group", "describe", "g", "--json"))[0]["members"]
        equal(f"broker {node.id} shows each device with its broker, and the client",
              sorted((one["node"] or 0, sorted(part["partition"] for part in one["partitions"])) for one in told),
              wanted)


def coordinator_ends(cluster, end, how):
    """It has no devices, so no member ends."""
    cluster.open_at(cluster.others())
    old, before = cluster.coordinator(), cluster.group.shares()
    cluster.write()
    cluster.seen.clear()
    end(old)
    cluster.read_on(f"the coordinator {how}, and each record comes once")
    say(cluster.coordinator() in cluster.up, "another broker coordinates the group")
    cluster.commit()
    over = time.monotonic() + KEPT + 2
    cluster.group.until("the time for which it keeps the devices' partitions passes",
                        lambda: time.monotonic() > over, cluster.step)
    say(cluster.seen == [before], "C10: all members have kept their partitions", f"{before}\n{cluster.seen}")
    described(cluster)
    cluster.read_on("and still each record comes once")
    cluster.revive(old)


def stops_with_device(cluster):
    old = cluster.coordinator()
    cluster.open_at([old, cluster.others()[0]])
    device = cluster.devices()[0]
    cluster.write()
    cluster.group.until("the coordinator's device has a record that does not count", lambda: device.uncounted,
                        lambda: device.step(1))
    cluster.stop(old)
    equal("G17: that device is at its end", os.read(device.fd, 4096), b"")
    device.leave()
    cluster.group.until("the other device and the client share its partitions", cluster.group.even)
    cluster.read_on("G17: they get that record, and none that counted")
    cluster.revive(old)


def dies_with_devices(cluster, node, name):
    cluster.open_at([node, node])
    cluster.commit()
    committed = dict(cluster.group.ends)
    cluster.read_on("they read more than they have committed")
    lost = {partition for device in cluster.devices() for partition in device.has()}
    kept = cluster.client.has()
    cluster.kill(node)
    for device in cluster.devices():
        device.leave()
    cluster.group.again = {partition: committed[partition] for partition in lost}
    cluster.seen.clear()
    cluster.group.until(f"C11: {name} dies with all devices, and the client gets their partitions",
                        cluster.group.even, cluster.step)
    say(all(kept <= shares[cluster.client] for shares in cluster.seen), "it has kept its own", repr(cluster.seen))
    cluster.read_on("G11: nothing is lost, and only what the devices had not committed comes again")
    cluster.commit()
    cluster.revive(node)


def main(nodes):
    nodes[0].run("topic", "create", "t", "--partitions", str(PARTITIONS), "--replication-factor", "3")
    say(all(whole(nodes, "t", index) for index in range(PARTITIONS)), "a topic")
    say(same_coordinator(nodes, "g") and whole(nodes, OFFSETS, partition_of("g")), "the group has a coordinator")
    cluster = Cluster(nodes)
    coordinator_ends(cluster, cluster.kill, "dies")
    coordinator_ends(cluster, cluster.stop, "stops")
    stops_with_device(cluster)
    dies_with_devices(cluster, cluster.others()[0], "a broker")
    dies_with_devices(cluster, cluster.coordinator(), "the coordinator")
    cluster.open_at(cluster.others())
    cluster.commit()


if __name__ == "__main__":
    # Devices write their positions only when they have to.
    Node.configs = ("auto.commit.interval.ms=3600000",)
    run(main, failover=True)
