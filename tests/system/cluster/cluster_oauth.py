#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Logins with tokens in a cluster, whose brokers share the configs and the ACLs."""
import json
import struct

from cluster_nodes import ROOT, leader_of, run, whole
from listener_client import Connection, array, string
from sasl_lib import bearer_verdict, is_served, produced, send_bearer
from tap import equal, say
from token_lib import CONFIG, Key, message, options, write_keys
from waits import comes_true, wait_for

PORT, CREATE_TOPICS, DENIED = 9093, 19, 29
KEY = Key("one")
ALICE, BOB = KEY.token(), KEY.token("bob")


def session(node, token=ALICE):
    """Returns a client that has logged in, or None if it must try again."""
    try:
        client = send_bearer(Connection((node.address, PORT)), message(token))
    except (EOFError, ConnectionError):
        return None
    verdict = bearer_verdict(client)
    if verdict not in ("accepted", "closed"):
        raise RuntimeError(verdict)
    return client if verdict == "accepted" else None


def create(client, name):
    wanted = string(name) + struct.pack(">ihii", 1, 3, 0, 0)
    client.send(CREATE_TOPICS, 2, array([wanted]) + struct.pack(">i?", 60000, False))
    answer = client.receive()
    answer.take("ii")
    answer.string()
    return answer.take("h")


def found(node, kind):
    status = json.loads(node.run("cluster", "status", "--json", "--daemon-dir", node.daemon_dir))
    return [each["text"] for each in status["health"]["problems"] if each["kind"] == kind]


def main(nodes):
    one, two, three = nodes
    one.run("broker", "alter", "--all-brokers", *options(write_keys(f"{ROOT}/keys", KEY)),
            "--config=authorizer.class.name=StandardAuthorizer")
    for node in nodes:
        node.run("listener", "add", "--sasl", "--sasl-mechanism=oauthbearer",
                 f"{node.address}:{PORT}")
    two.run("acl", "add", "oauth:alice", "create,write", "topic:t*")
    equal("each broker passes a subject's request to the controller",
          [create(session(node), f"t{node.id}") for node in nodes], [0] * 3)
    equal("but only as the ACLs allow",
          [create(session(node, BOB), "t") for node in nodes], [DENIED] * 3)
    two.run("acl", "add", "ANONYMOUS", "describe", "topic:t1")
    say(whole(nodes, "t1"), "the brokers replicate without tokens")
    leader = {node.id: node for node in nodes}[leader_of(nodes, "t1", 0)]
    equal("the subject writes", [produced(session(leader, each), "t1") for each in (ALICE, BOB)],
          [0, DENIED])

    three.run("broker", "restart", "--daemon-dir", three.daemon_dir)
    say(is_served(wait_for(lambda: session(three))), "a restarted broker refuses no good token")
    say(comes_true(lambda: not found(one, "tokens_unusable") + found(one, "access_differs")),
        "the status has no complaint")
    two.run("broker", "alter", "--config", f"{CONFIG}principal.prefix=")
    say(comes_true(lambda: "principal.prefix" in str(found(one, "access_differs"))),
        "it names a broker with another prefix")
    one.run("broker", "alter", "--all-brokers", "--config", f"{CONFIG}principal.prefix=")
    equal("a change for all brokers applies at once", create(session(three), "t"), DENIED)

    clients = [session(node) for node in nodes]
    one.run("broker", "alter", "--all-brokers", "--delete-config", "authorizer.class.name")
    say(not any(map(is_served, clients)) and not any(map(session, nodes)),
        "without ACLs no broker serves tokens")
    say(comes_true(lambda: str(found(one, "tokens_unusable")).count("needs ACLs") == 3),
        "and the status says why")


run(main)
