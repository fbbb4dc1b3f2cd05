# SPDX-License-Identifier: GPL-2.0-only
"""A cluster of --cluster grows, shrinks, and grows again with its old volumes."""
import json
import re
import signal

from listener_client import array
from serve_clients import METADATA, connect
from serve_hosts import Node, Writer, new_token, start_all
from serve_lib import PATIENCE, Launcher, call, ends, run, write
from tap import equal, say
from waits import wait_for

LEFT = "has left its cluster"
EMPTY = "joins as an empty node"


def names(count):
    return ",".join(f"kafka{n}" for n in range(count))


def make_nodes(count, token, *words):
    return [Node(n, token, "--config", f"node.id={n}", *words) for n in range(count)]


def shrink(token, peers, *words):
    return call("shrink", "--join", peers, *words, env={"KBROKER_CLUSTER_TOKEN": token})


def partitions(node):
    return json.loads(node.kcat("-LJt", "wide"))["topics"][0]["partitions"]


def wait_for_share(node, ids):
    """Waits until exactly these nodes have replicas and leaderships, and nothing moves."""
    def is_shared():
        found = partitions(node)
        return ({part["leader"] for part in found} == ids and
                {each["id"] for part in found for each in part["replicas"]} == ids and
                len({len(part["replicas"]) for part in found}) == 1 and node.is_whole())

    wait_for(is_shared, PATIENCE, 0.5)
    equal(f"the nodes {sorted(ids)} share the replicas and leaderships", set(node.brokers()), ids)


def rebalance(node):
    """Partitions with a single replica move only on request."""
    wait_for(lambda: len(node.brokers()) == 3, PATIENCE, 0.2)
    node.exec("kbroker", "cluster", "rebalance")
    wait_for_share(node, {0, 1, 2})


def readiness(node):
    return call("ready", "--data", node.data)


def check_retired(node):
    wait_for(lambda: LEFT in readiness(node)[1], PATIENCE, 0.2)
    equal(f"{node.name} is not ready after its removal, but alive",
          (readiness(node)[0], call("status", "-q", "--data", node.data)[0]), (1, 0))
    equal("it stops cleanly", node.launcher.end(signal.SIGTERM)[0], 0)


def former(node):
    return node.exec("bash", "-c", "echo /var/lib/kbroker/former-*/node/wide-*")[1]


def rack_of(node, number):
    client = connect(host=node.address)
    client.send(METADATA, 1, array([]))
    reader = client.receive()
    brokers = reader.array(lambda: (reader.take("i"), reader.string(), reader.take("i"),
                                    reader.string()))
    client.close()
    return next((broker[3] for broker in brokers if broker[0] == number), None)


def small():
    """Without TLS, and with the token that has the most zeros"""
    token = "A" * 64
    nodes = zero, one, two = make_nodes(3, token, "--no-cluster-tls")
    start_all([zero], "--topic", "wide:6", "--rack", "a", peers=names(1))
    ends("the last node cannot leave", zero.exec("kbroker", "cluster", "leave"), 1, "last node")
    start_all([one, two], "--rack", "b", peers=names(3))
    rebalance(zero)
    equal("nodes found and join with their racks", [rack_of(two, 0), rack_of(zero, 1)], ["a", "b"])
    for words in (("--rack", "c"), ()):
        one.launcher.end(signal.SIGTERM)
        start_all([one], *words, peers=names(3))
        wait_for(lambda: not readiness(one)[0], PATIENCE, 0.2)
        equal(f"the rack after a start with {words}", [rack_of(node, 1) for node in nodes],
              ["c"] * 3)

    ends("shrink needs a list", call("shrink"), 2, "--join")
    ends("and the right token", shrink(new_token(), names(2), "--timeout", 0), 1,
         "(?s)another token.*no controller")
    ends("a node stays under any of its names", shrink(token, f"KAFKA0,kafka1,{two.address}"), 0,
         "none has to leave")
    ends("a node can leave by itself", two.exec("kbroker", "cluster", "leave"), 0, "next starts")
    check_retired(two)
    ends("it founds no cluster of its own", two.start(peers=two.name).end(), 1, LEFT)
    zero.exec("kbroker", "cluster", "handover", "--to", 1)
    ends("the controller can be removed, and a token can be in a file",
         call("shrink", "--join", names(1), "--token-file", write("token", f"{token}\r\n")), 0,
         "node 1 at kafka1:9094 has left")
    check_retired(one)
    start_all([one], "--no-broker", peers=names(3))
    one.exec("bash", "-c", "cd /var/lib/kbroker; mkdir leaving; mv node1 leaving/node")
    one.launcher.end(signal.SIGTERM)
    start_all([one, two], peers=names(3))
    rebalance(zero)
    say(all(EMPTY in node.launcher.said() and "former" not in node.launcher.said()
            for node in (one, two)), "drained nodes return empty, also after a kill midway",
        one.launcher.said(), two.launcher.said())

    # Without this file, the command removes the daemon's directory, as in version 0.6.0.
    two.exec("bash", "-c", "rm /run/kbroker-host; kbroker cluster leave")
    two.launcher.end(signal.SIGTERM)
    start_all([two], peers=names(3))
    say(EMPTY in two.launcher.said(), "so does a node that an older version has left",
        two.launcher.said())
    for node in nodes:
        node.launcher.crash()


def large():
    token = new_token()
    nodes = make_nodes(5, token, "--cluster-tls", "--topic", "t", "--topic", "wide:10")
    zero, _, two, three, four = nodes
    start_all(nodes[:3], peers=names(3))
    writer = Writer(nodes)
    zero.exec("bash", "-c", "for n in {0..9}; do echo $n >/dev/kbroker/wide/$n; done")
    start_all(nodes[3:], peers=names(5))
    wait_for_share(zero, set(range(5)))
    before = partitions(zero)
    ends("a removal is checked as a whole", shrink(token, names(2)), 1, "topic 't' has 3 replicas")
    ends("a name that is no member does not count", shrink(token, f"{names(2)},192.0.2.254"), 1,
         "(?s)192.0.2.254:9094 is not a member.*has 3 replicas")
    ends("a dry run names the nodes", shrink(token, names(3), "--dry-run"), 0,
         r"node 3 at kafka3:9094 would leave\nnode 4 ")
    equal("none of these changes anything", [part["replicas"] for part in partitions(zero)],
          [part["replicas"] for part in before])

    four.launcher.crash()
    two.launcher.end(signal.SIGTERM)
    wait_for(lambda: "voters that are up: 3 of 5" in zero.exec("kbroker", "cluster", "status")[1],
             PATIENCE, 0.2)
    ends("the nodes that stay need a majority", shrink(token, "kafka0,kafka2,kafka4"), 1,
         "only 1 of the 3 nodes that stay are up")
    ends("with TLS, too, it needs the right token", shrink(new_token(), names(2), "--timeout", 0),
         1, "(?s)another token.*no controller")
    killed = Launcher("shrink", "--join", names(3), env={"KBROKER_CLUSTER_TOKEN": token})
    say(killed.says("moves are waiting: .*"), "it says why a node that is down blocks it")
    killed.process.kill()
    start_all([two], peers=names(3))
    ends("a repeated command removes a running and a dead node", shrink(token, names(3)), 0,
         "node 4 at kafka4:9094 has left")
    ends("and then has nothing to do", shrink(token, names(3)), 0, "none has to leave")
    wait_for_share(zero, {0, 1, 2})
    check_retired(three)

    start_all([three, four], peers=names(5))
    wait_for_share(zero, set(range(5)))
    say(re.search(r"wide-\d", former(four)) and "former records" in four.launcher.said(),
        "a node that was removed while it was down keeps its records aside", four.launcher.said())
    wait_for(lambda: not readiness(four)[0], PATIENCE, 0.2)
    writer.goes_on()
    writer.check("all acknowledged records are there", zero)


run(small, large)
