# SPDX-License-Identifier: GPL-2.0-only
"""For the tests of tiered storage in a cluster: three nodes, each with its service."""
import cluster_nodes
from backup_lib import PLACE
from cluster_nodes import leader_of
from cluster_rescue_lib import Survivor
from hold_lib import OFTEN
from tap import equal
from tier_client import cat
from tier_lib import LOCATION, TIERED, Service, alter, device, offsets, store
from waits import wait_for

Survivor.configs = OFTEN, "offsets.topic.num.partitions=1"


def cluster(node, *argv):
    return node.run("cluster", *argv, "--daemon-dir", node.daemon_dir)


def place(name, *replicas):
    """Create a topic on these nodes, switch tiering on, and return its leader."""
    replicas[0].place(name, *(node.id for node in replicas))
    alter(name, *(f"{key}={each}" for key, each in TIERED.items()), "min.insync.replicas=1",
          node=replicas[0])
    return leader(name, replicas)


def leader(name, nodes):
    """Wait until one of these nodes leads the topic, and return it."""
    return wait_for(lambda: next((node for node in nodes if leader_of([node], name, 0) == node.id
                                  and offsets(name, node=node).leader == node.id), None))


def all_read(what, name, nodes, wanted):
    equal(what, [node.id for node in nodes if cat(device(name, node=node)) != wanted], [])


def run(*parts, **options):
    """Each part gets the name of its topic and the nodes.

    The topic is deleted afterwards, because the last comparison of the replicas reads without
    waiting for the store.
    """
    def main(nodes):
        with store():
            cluster(nodes[0], "heal", "off")
            nodes[0].run("broker", "alter", "--all-brokers", "--config", f"{LOCATION}={PLACE}")
            for node in nodes:
                Service(node=node)
            for part in parts:
                part(part.__name__, nodes)
                nodes[0].run("topic", "delete", "--now", part.__name__)
    cluster_nodes.run(main, failover=True, kind=Survivor, **options)
