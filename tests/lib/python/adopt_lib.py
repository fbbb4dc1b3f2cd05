# SPDX-License-Identifier: GPL-2.0-only
"""For the tests in which a standalone broker becomes a cluster."""
import os
import subprocess

from cluster_nodes import Node
from cluster_tls_lib import cluster_command
from waits import comes_true


class Machine(Node):
    """A node whose daemon the command starts"""

    def begin(self, *argv, stdin=subprocess.DEVNULL):
        """The process of "cluster init" or "cluster join" """
        return subprocess.Popen(("kbroker", "--netns", self.net, "--broker", self.name, "cluster", *argv, "--dir", self.dir,
                                 "--address", self.address, "--daemon-dir", self.daemon_dir),
                                stdin=stdin, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    def set_up(self, *argv, **more):
        """(its exit status, all that it prints)"""
        process = self.begin(*argv, **more)
        said = process.communicate(timeout=300)[0]
        print("".join(f"# {self.id}: {line}\n" for line in said.splitlines()), end="", flush=True)
        return process.returncode, said

    def add_user(self, name):
        subprocess.run(("kbroker", "--netns", self.net, "user", "add", name, "--password-file", "-"), input=b"secret", check=True)

    def has(self, topic, *values):
        """Does the topic come to have these committed records?"""
        return comes_true(lambda: sorted(self.run("consume", topic, "--from-beginning", "--exit").split()) == sorted(values))

    def write(self, partition, text):
        with open(f"/dev/{self.name}/{partition}", "w", encoding="ascii") as device:
            device.write(text)

    def kill_daemon(self, how=None):
        if os.path.exists(f"{self.daemon_dir}/pid"):
            cluster_command(self, "stop")

    def daemon_log(self):
        try:
            with open(f"{self.daemon_dir}/log", encoding="utf-8") as file:
                return file.read()
        except FileNotFoundError:
            return ""
