#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""The command moves the hold of a backup or a mirror from any node. Clients and devices cannot."""
import errno
import os

from backup_lib import ends_with
from cluster_nodes import PORT, Node, leader_of, run
from config_client import APPEND, DELETE, SET, SUBTRACT, TOPIC, Configs
from device_lib import fails, join_group, open_
from hold_lib import GROUPS, MAX, age, commit, options
from share_admin import ShareAdmin
from tap import equal, say
from txn_client import Producer
from waits import comes_true

HOLDS = "__backup:s3", "__mirror:hub"
DENIED = 30
Node.configs = "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1"


def requests(nodes, client, hold):
    equal("OffsetCommit is refused", client.commit(hold, {"t": {0: 4}}), {("t", 0): DENIED})
    for version in 1, 2:
        producer = Producer(nodes, hold, version)
        equal(f"so is a commit in a transaction of version {version}",
              (producer.init(60000), producer.commit_offset(("t", 0), 4, 60)), (0, DENIED))
        producer.close()
    equal("and a deletion", (client.delete_offsets(hold, {"t": [0]})[0], client.delete(hold)[hold]),
          (DENIED, DENIED))
    equal("no consumer joins, which would block the hold's commits",
          (client.join(hold)["error"], client.consumer_heartbeat(hold, "m", 0, ["t"], {})[0]),
          (DENIED, DENIED))
    unused = hold + "2"
    equal("a hold without a position does not become a share group",
          (client.beat(unused, "m", topics=["t"])[0], client.alter(unused, "t", {0: 4})[0]),
          (DENIED, DENIED))


def devices(node, hold):
    path = f"/dev/{node.name}/t"
    for name in f"@{hold}", f"+{hold}2":
        fails(f"N7d: root cannot open {name}", errno.EACCES, open_, f"{path}/{name}")
    fd = open_(f"{path}/all")
    fails("N7d: nor join by ioctl", errno.EACCES, join_group, fd, hold.encode())
    os.close(fd)
    for words in (("consume", "t", "--group", hold, "--timeout-ms", "1"),
                  ("work", "t", "--group", hold, "--idle", "1ms", "--", "true")):
        ends_with(f"{words[0]} gives the reason", 1,
                  ("--netns", node.net, "--broker", node.name, *words), "reserved")


def configs(node):
    client, topic, both = Configs((node.address, PORT)), (TOPIC, "t"), ",".join(HOLDS)

    def becomes(name, value):
        return comes_true(lambda: client.config(topic, name)[0] == value)
    say(not client.alter(topic, APPEND, GROUPS, "g") and becomes(GROUPS, f"{both},g") and
        not client.alter(topic, SET, GROUPS, ", ".join(HOLDS)) and becomes(GROUPS, both),
        "it adds and removes other groups")
    say(not client.replace(topic, {"retention.ms": "9000000"}) and
        becomes("retention.ms", "9000000") and becomes(GROUPS, both) and becomes(MAX, "-1"),
        "AlterConfigs keeps the holds and their limit when it omits them")
    for name, change in (("SUBTRACT", lambda: client.alter(topic, SUBTRACT, GROUPS, HOLDS[0])),
                         ("SET", lambda: client.alter(topic, SET, GROUPS, HOLDS[1])),
                         ("DELETE", lambda: client.alter(topic, DELETE, GROUPS)),
                         ("AlterConfigs", lambda: client.replace(topic, {GROUPS: "g"}))):
        say(not change() and comes_true(lambda: HOLDS[0] not in node.run("topic", "describe", "t")),
            f"an explicit {name} removes a hold from the config")
        node.run("topic", "alter", "t", *options(f"{GROUPS}={both}"))
    node.run("topic", "alter", "t", *options(f"{GROUPS}=g"))
    say(becomes(GROUPS, "g"), "the command removes them")


def main(nodes):
    nodes[0].run("topic", "create", "t", "--partitions", "1",
                 *options(f"{GROUPS}={','.join(HOLDS)}", f"{MAX}=-1"))
    age("t", 0, 0, 0, 0, dev=f"/dev/{nodes[0].name}")
    commit("g", "t", 0, nodes[0].run)
    coordinator = nodes[leader_of(nodes, "__consumer_offsets", 0) - 1]
    other = next(node for node in nodes if node is not coordinator)
    client = ShareAdmin((coordinator.address, PORT))
    for hold, local in zip(HOLDS, (coordinator, other)):
        for node in nodes:
            commit(hold, "t", node.id, node.run)
            equal(f"node {node.id} moves {hold}", client.offset_of(hold, "t"), node.id)
        requests(nodes, client, hold)
        devices(local, hold)
        equal("the hold is listed, and has not moved",
              (hold in client.groups()[1], client.offset_of(hold, "t")), (True, 3))
        local.run("group", "delete", hold)
        equal("the command deletes it", client.offset_of(hold, "t"), -1)
    equal("a similar name is free", client.commit("__backups:s3", {"t": {0: 4}}), {("t", 0): 0})
    configs(other)


run(main)
