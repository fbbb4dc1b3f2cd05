# SPDX-License-Identifier: GPL-2.0-only
"""The nodes' network: a bridge, and a namespace for each node. Shell has tests/lib/nodes.sh."""
import ctypes
import subprocess

BRIDGE = "kbbr"
CLONE_NEWNET = 0x40000000
libc = ctypes.CDLL(None, use_errno=True)


def ip(*argv):
    subprocess.run(("ip",) + argv, check=True)


def _configure(*commands, options=()):
    subprocess.run(("ip", *options, "-batch", "-"), input="\n".join(commands), text=True,
                   check=True)


def _remove(*commands):
    subprocess.run(("ip", "-force", "-batch", "-"), input="\n".join(commands), text=True,
                   stderr=subprocess.DEVNULL, check=False)


def add_bridge():
    """The test itself has the address 10.99.0.100 on it."""
    # A test that was killed has left its own.
    remove_bridge()
    _configure(f"link add {BRIDGE} up type bridge", f"addr add 10.99.0.100/24 dev {BRIDGE}")


def remove_bridge():
    _remove(f"link del {BRIDGE}")


def in_namespace(net, function):
    """Return what the function returns in that network namespace."""
    with open("/proc/self/ns/net", "rb") as home, open(f"/run/netns/{net}", "rb") as there:
        if libc.setns(there.fileno(), CLONE_NEWNET):
            raise OSError(ctypes.get_errno(), "setns")
        try:
            return function()
        finally:
            libc.setns(home.fileno(), CLONE_NEWNET)


class Host:
    """A network namespace on the bridge. Its broker has the same name."""

    def __init__(self, number):
        self.id, self.address = number, f"10.99.0.{number}"
        self.plugged = True
        self.name = self.net = f"kbc{number}"
        _configure(f"netns add {self.net}",
                   f"link add kbv{number} type veth peer name eth0 netns {self.net}",
                   f"link set kbv{number} master {BRIDGE} up")
        _configure(f"addr add {self.address}/24 dev eth0", "link set eth0 up", "link set lo up",
                   options=("-n", self.net))

    def link(self, state):
        ip("link", "set", f"kbv{self.id}", state)
        self.plugged = state == "up"

    def remove_namespace(self):
        # The kernel frees a namespace later, and its link would keep its name until then.
        _remove(f"link del kbv{self.id}", f"netns del {self.net}")
