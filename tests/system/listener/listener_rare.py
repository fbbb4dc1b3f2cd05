#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""The newest versions of requests, and rare cases of groups, configs and rights."""
import struct

from config_client import (ALTER_CONFIGS, APPEND, BROKER, DEFAULT, DELETE, GROUP, INVALID_REQUEST,
                           LOGGER, SET, SUBTRACT, TOPIC, Configs)
from device_lib import DIR, kbroker, run, topic
from flexible_lib import ask, nullable, receive, send, structs
from group_client import DELETE_GROUPS, subscription
from listener_client import HOST, Connection, blob, listen, string
from sasl_lib import AUTHENTICATE, Failed, exchange, handshake, hear
from share_client import ShareConsumer
from tap import equal, say
from txn_client import API_VERSIONS, TAGS, compact
from waits import wait_for

FETCH, LEADER_EPOCH, DESCRIBE_LOG_DIRS, DESCRIBE_CLUSTER = 1, 23, 35, 60
UNKNOWN_TOPIC, TOPIC_DENIED, CLUSTER_DENIED = 3, 29, 31
INVALID_GROUP_ID, NO_GROUP, SUBSCRIBED, REBOOTSTRAP = 24, 69, 86, 129


def nodes(c):
    def greet(cluster, node):
        send(c, API_VERSIONS, 5, 2 * compact("test") + nullable(cluster) + struct.pack(">i", node))
        return receive(c, False).take("h")
    r = ask(c, DESCRIBE_CLUSTER, 0, b"\0")
    _, _, ours = r.take("ih"), r.string(), r.string()
    equal("ApiVersions 5 serves a client that expects this node, or none",
          [greet(ours, 1), greet(None, -1)], [0, 0])
    equal("one that expects another node or cluster must bootstrap again",
          [greet(ours, 2), greet(ours[:-1], 1), greet("", 1)], [REBOOTSTRAP] * 3)
    equal("it must name both", [greet(ours, -1), greet(None, 1)], [INVALID_REQUEST] * 2)


def log_dirs(c):
    r = ask(c, DESCRIBE_LOG_DIRS, 5, structs([]))
    r.take("ih")
    found = r.structs(lambda: (r.take("h"), r.string(), r.array(None), r.take("16x?")))
    r.last_tags()
    equal("DescribeLogDirs 5: the directory is not cordoned", found, [(0, DIR, [], False)])


def deleted_groups(c):
    def visit():
        joined = c.join_new("brief")
        c.leave("brief", joined["member"])
        return joined["generation"]
    visit()
    equal("a group whose member left before SyncGroup exists",
          (c.state("brief"), c.delete("brief")), ("Empty", {"brief": 0}))
    equal("its successor counts its generations anew", [visit(), visit()], [1, 3])
    r = ask(c, DELETE_GROUPS, 3, b"\3" + compact("brief") + compact("none"))
    r.take("i")
    equal("DeleteGroups 3", r.structs(lambda: (r.string(), r.take("h"), r.string())),
          [("brief", 0, None), ("none", NO_GROUP, None)])
    r.last_tags()
    c.commit("brief", {"t": {0: 0}})
    equal("a successor does not inherit the protocol type", c.describe("brief")["kind"], "")


def subscriptions(c):
    for name, metadata, wanted in (("is empty", b"", (SUBSCRIBED, 7)),
                                   ("is cut off", subscription("u", "t")[:9], (SUBSCRIBED, 7)),
                                   ("names another topic", subscription("u"), (0, -1))):
        c.commit(name, {"t": {0: 7}})
        member = c.join_new(name, protocols=[("range", metadata)])["member"]
        equal(f"OffsetDelete while a member's subscription {name}",
              (c.delete_offsets(name, {"t": [0]})[1]["t", 0], c.offset_of(name, "t")), wanted)
        c.leave(name, member)
        equal("and after the member has left", c.delete_offsets(name, {"t": [0]})[1]["t", 0], 0)


def revocation(c):
    topic("two", 2)
    _, epoch, owned = c.consumer_heartbeat("modern", "a", 0, ["two"], {})
    c.consumer_heartbeat("modern", "b", 0, ["two"], {})
    c.consumer_heartbeat("modern", "a", epoch, ["two"], owned)
    members = c.consumer_describe("modern")["members"]
    equal("a member is described with the partition that it has yet to revoke",
          [(len(one["has"]), len(one["target"])) for one in members], [(2, 1), (0, 1)])
    equal("a description needs a group id", c.consumer_describe("")["error"], INVALID_GROUP_ID)


def repeated_configs(c):
    for resource, name in (((TOPIC, "t"), "retention.ms"), ((BROKER, "1"), "log.retention.ms"),
                           ((GROUP, "g"), "share.retry.backoff.ms")):
        for first in (SET, "4000"), (DELETE, None):
            equal(f"{name} is named twice, and gets the later value",
                  (c.alter_each(resource, name, first, (SET, "5000")), c.config(resource, name)[0]),
                  (0, "5000"))
        items = [string(name) + string(value) for value in ("6000", "7000")]
        equal("also with AlterConfigs",
              (c.change(ALTER_CONFIGS, resource, items, False), c.config(resource, name)[0]),
              (0, "7000"))
        equal("a later deletion wins",
              (c.alter_each(resource, name, (SET, "5000"), (DELETE, None)),
               c.config(resource, name)[1]), (0, DEFAULT))
        equal("a request without a value changes nothing",
              (c.alter_each(resource, name, (SET, "5000"), (SET, None)),
               c.config(resource, name)[1]), (INVALID_REQUEST, DEFAULT))
    topic("lists")
    policy = (TOPIC, "lists"), "cleanup.policy"
    equal("two changes of a list both take effect",
          (c.alter_each(*policy, (APPEND, "compact"), (SUBTRACT, "delete")), c.config(*policy)[0]),
          (0, "compact"))


def refusals(c):
    equal("node.id is read-only", c.alter((BROKER, "1"), SET, "node.id", "2"), INVALID_REQUEST)
    equal("topics have no default resource", c.alter((TOPIC, ""), SET, "retention.ms", "1"),
          INVALID_REQUEST)
    equal("DescribeCluster tells an unknown endpoint type from that of controllers",
          [ask(c, DESCRIBE_CLUSTER, 1, bytes([0, kind])).take("4xh") for kind in range(3)],
          [115, 0, 114])
    equal("OffsetDelete needs a group id", c.delete_offsets("", {"t": [0]})[0], INVALID_GROUP_ID)
    kbroker("listener", "add", f"{HOST}:9093", "--listener-user", "nobody")
    equal("loggers are refused, to others for lack of the right",
          [each.alter((LOGGER, "1"), SET, "root", "INFO") for each in (c, Configs((HOST, 9093)))],
          [INVALID_REQUEST, CLUSTER_DENIED])


def replicas(c):
    def fetch(version, replica):
        partition = struct.pack(">iiqiqi", 0, -1, 0, -1, -1, 1000)
        topics = structs([ShareConsumer("g", ["t"], c).ids["t"] + structs([partition])])
        state = struct.pack(">iq", replica, -1) + TAGS
        c.send(FETCH, version, TAGS + struct.pack(">iiibii", 0, 0, 1000, 0, 0, -1) + topics +
               structs([]) + compact("rack") + bytes([1, 1, len(state)]) + state)
        r = receive(c)
        r.take("ihi")
        return r.array(lambda: (r.bytes(16), r.array(lambda: r.take("4xh"))))[0][1][0]
    for version in 15, 18:
        equal(f"Fetch {version} refuses a client that names a replica",
              [fetch(version, replica) for replica in (-1, 0, 2)], [0] + [CLUSTER_DENIED] * 2)


def delegation_token(_):
    def say_it(text):
        extension = ",tokenauth=true" if text.startswith("n,") else ""
        c.send(AUTHENTICATE, 1, blob((text + extension).encode()))
        return hear(c)
    kbroker("listener", "add", "--sasl", f"{HOST}:9094")
    c, said = Connection((HOST, 9094)), ""
    handshake(c, "SCRAM-SHA-256")
    try:
        exchange("id", "hmac", "sha256", say_it)
    except Failed as error:
        said = str(error)
    say("does not support delegation tokens" in said, "a delegation token is refused as such", said)


def cluster_action(c):
    def errors():
        partitions = structs([struct.pack(">iii", 0, -1, 0)])
        r = ask(c, LEADER_EPOCH, 4, struct.pack(">i", -1) +
                structs([compact(name) + partitions for name in ("t", "none")]))
        r.take("i")
        return r.structs(lambda: (r.string(), r.structs(lambda: r.take("h16x")))[1][0])
    kbroker("broker", "alter", "--config", "authorizer.class.name=StandardAuthorizer")
    equal("OffsetForLeaderEpoch needs a right", errors(), [TOPIC_DENIED] * 2)
    kbroker("acl", "add", "ANONYMOUS", "cluster-action", "cluster")
    equal("ClusterAction is enough", errors(), [0, UNKNOWN_TOPIC])
    equal("but not for ListOffsets", c.offset("t", 0, -1)[0], TOPIC_DENIED)


def main():
    kbroker("broker", "alter", "--config", "offsets.topic.num.partitions=1",
            "--config", "group.initial.rebalance.delay.ms=0")
    listen()
    topic("t")
    wait_for(lambda: not Configs().find("g")[0])
    for part in (nodes, log_dirs, deleted_groups, subscriptions, repeated_configs, replicas,
                 revocation, refusals, delegation_token, cluster_action):
        try:
            part(Configs())
        except (EOFError, OSError) as error:
            say(False, f"{part.__name__}() runs to its end", repr(error))


run(main)
