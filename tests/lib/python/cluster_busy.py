# SPDX-License-Identifier: GPL-2.0-only
"""Shared by the tests of clusters on busy machines. The daemons have the default timeouts."""
import struct
import time

from cluster_nodes import PORT, Node, metadata
from group_client import Groups
from waits import wait_for

ERRORS = (OSError, EOFError, ValueError, struct.error)
OFFSETS = "__consumer_offsets"
PARTITIONS = 6
# Their hashes give each of the three partitions of OFFSETS one group.
GROUPS = "abc"

Node.patient = False
Node.configs = (f"offsets.topic.num.partitions={len(GROUPS)}",)


def leaders(node):
    """{(topic, partition): node.id} as this node knows it"""
    try:
        return {place: leader for place, (leader, _) in metadata(node, ["t", OFFSETS]).items()}
    except ERRORS:
        return {}


def commits(node, group):
    """Does the coordinator that this node names store an offset?"""
    try:
        conn = Groups((node.address, PORT), timeout=1)
        error, _, host, port = conn.find(group)
        conn.close()
        if error:
            return False
        conn = Groups((host, port), timeout=1)
        errors = conn.commit(group, {"t": {0: 1}})
        conn.close()
    except ERRORS:
        return False
    return not any(errors.values())


def seconds_to_commit(node):
    """Until the coordinators of all groups have answered"""
    began = time.monotonic()
    for group in GROUPS:
        wait_for(lambda group=group: commits(node, group))
    return time.monotonic() - began


def fencings(nodes):
    return sum(node.daemon_log().count("fencing broker") for node in nodes)
