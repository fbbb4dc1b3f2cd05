# SPDX-License-Identifier: GPL-2.0-only
"""The command "ready" for one broker, for --nodes, and for hosts that lose their disks in turn."""
import json
import signal

from serve_hosts import Node, Writer, new_token
from serve_lib import HOME, PATIENCE, Broker, call, ends, run, spawn
from tap import equal, say
from waits import wait_for

THROTTLE = "follower.replication.throttled.rate"
RECORDS = 3000


def ready(data, *options):
    return call("ready", "--data", data, *options)


def report(data):
    return json.loads(ready(data, "--json")[1])


def alone():
    data = HOME / "alone"
    ends("no broker is not ready", ready(data), 1, "^The broker is not ready: no broker is running")
    ends("a wrong port is no reason to wait", call("ready", "--wait", "--port", "x"), 2, "--port")
    waiter = spawn("ready", "--data", data, "--wait")
    with Broker("--data", data, "--no-web"):
        equal("a wait outlasts the start", waiter.communicate(None, PATIENCE),
              ("The broker is ready.\n", ""))
        equal("--quiet prints nothing", ready(data, "-q"), (0, "", ""))


def local_nodes():
    with Broker("--data", HOME / "nodes", "--nodes", 3, "--no-web", "--topic", "t") as broker:
        equal("all of --nodes become ready", ready(broker.data, "--wait")[:2],
              (0, "".join(f"Node {number} is ready.\n" for number in (1, 2, 3))))
        call("node", "--data", broker.data, "crash", 2)
        found = report(broker.data)
        equal("one that is down makes the whole unready, but not the others",
              (found["ready"], [(each["node"], each["readiness"]) for each in found["nodes"]]),
              (False, [(1, "ready"), (2, "stopped"), (3, "ready")]))
        equal("status still succeeds", call("status", "--data", broker.data, "-q")[0], 0)


def inside(node, *words, **more):
    return call("--data", node.data, *words, **more)


def is_copying(node):
    return any(part["topic"] == "old" and part.get("lag")
               for each in report(node.data)["nodes"] for part in each.get("partitions", ()))


def replace_disk(node, other):
    inside(other, "broker", "alter", "--all-brokers", "--config", f"{THROTTLE}=1000")
    node.launcher.end(signal.SIGTERM)
    node.lose_volume()
    node.start()
    wait_for(lambda: is_copying(node), PATIENCE)
    equal(f"{node.name} passes the health check while it copies",
          call("status", "--data", node.data, "-q")[0], 0)
    ends("but it is not ready, and says why", ready(node.data, "--timeout", "1s"), 1,
         r"not in sync in \d+ partition.*\n  old/0 is \d+ records behind node \d\n")
    inside(other, "broker", "alter", "--all-brokers", "--delete-config", THROTTLE)
    ends("the wait ends", ready(node.data, "--wait"), 0, r"^Node \d is ready\.\n$")


def hosts():
    token = new_token()
    nodes = one, two, three = [Node(n, token, "--topic", "t", "--topic", "old") for n in (1, 2, 3)]
    one.start().says("waiting for kafka")
    equal("a node that waits for its peers is starting", report(one.data)["readiness"], "starting")
    two.start()
    three.start()
    equal("a new cluster becomes ready", [ready(node.data, "--wait")[0] for node in nodes],
          [0, 0, 0])
    lines = "".join(f"{number:01000}\n" for number in range(RECORDS))
    equal("it has old records", inside(one, "produce", "old", given=lines)[0], 0)
    writer = Writer(nodes)
    for node, other in zip(nodes, nodes[1:] + nodes[:1]):
        writer.goes_on()
        replace_disk(node, other)
    writer.goes_on()
    writer.check("the records that were written meanwhile have outlasted all disks", one)
    say(one.kcat("-Ceqt", "old") == lines, "and so have the old ones")

    two.launcher.crash()
    three.launcher.crash()
    wait_for(lambda: one.shows("controller_lost"), PATIENCE)
    equal("a node stays ready without a quorum", ready(one.data)[0], 0)
    one.launcher.end(signal.SIGTERM)
    one.start()
    one.ready()
    ends("but its next start needs one", ready(one.data), 1, "needs a majority")


run(alone, local_nodes, hosts)
