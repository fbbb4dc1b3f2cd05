# SPDX-License-Identifier: GPL-2.0-only
"""For the tests of "kbroker cluster rescue": nodes whose daemons the command can replace, and their loss."""
import contextlib
import json
import pathlib
import subprocess

import cluster_nodes
from cluster_moves import command, layout
from waits import comes_true, wait_for


class Survivor(cluster_nodes.Node):
    def configure(self, join=None, **more):
        super().configure(join, **more, **{"broker.dir": self.dir, "log.wait.ms": 1000})

    def kill_daemon(self, *how):
        super().kill_daemon(*how)
        subprocess.run(command(self, "cluster stop"), stderr=subprocess.DEVNULL, check=False)

    def daemon_log(self):
        paths = (pathlib.Path(self.daemon_dir, name) for name in ("out", "log"))
        return "".join(path.read_text(encoding="utf-8") for path in paths if path.exists())

    def write(self, topic, *records):
        subprocess.run(("kbroker", "--netns", self.net, "--broker", self.name, "produce", topic),
                       input="".join(f"{record}\n" for record in records), text=True, check=True, timeout=100)

    def values(self, topic):
        """None if the command fails, or warns that an open transaction holds records back"""
        with contextlib.suppress(RuntimeError, ValueError):
            return [value for _, value in cluster_nodes.readback(self, topic, 0)]

    def in_sync(self, topic):
        return set(json.loads(self.run("replica", "list", topic, "--json"))[0]["isr"])

    def place(self, topic, *ids):
        """Create a topic with one partition on these brokers."""
        self.run("topic", "create", topic, "--partitions", "1", "--replication-factor", str(len(ids)))
        subprocess.run(command(self, f"cluster reassign {topic}/0 --replicas {','.join(map(str, ids))}"), check=True)
        if not comes_true(lambda: layout(self, topic)[topic, 0] == list(ids) and self.in_sync(topic) == set(ids)):
            raise RuntimeError(f"{topic} does not get its replicas")


def lose(*nodes):
    """All at once"""
    for node in nodes:
        cluster_nodes.Node.kill_daemon(node)
    for node in nodes:
        node.kill_daemon()
        node.stop_broker("--crash")


def lose_majority(survivor, *nodes):
    """Return once @survivor has noticed: a controller stays in office for an election timeout, and refuses a rescue."""
    lose(*nodes)
    wait_for(lambda: not survivor.status())


def printed(said):
    """The command in the last line of a rescue, without its first word"""
    return said.splitlines()[-1].removeprefix("kbroker ")
