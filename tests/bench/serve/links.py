# SPDX-License-Identifier: GPL-2.0-only
"""The network of the clusters: a namespace for each node, and a slow path between the nodes."""
import contextlib
import fcntl
import functools
import os
import pathlib
import socket
import struct
import subprocess
import time
from collections.abc import Iterator

from bench_lib import BUILD, call
from network import BRIDGE, CLONE_NEWNET, Host, add_bridge, in_namespace, ip, libc
from timed.servers import PATIENCE, Processes

DELAY = f"{BUILD}/tools/tests/kbroker-delay"
# Nodes that are apart have so much more in each round trip.
ROUND_TRIP_US = 1000
# Each node's device for packets that are delayed
SLOW = "slow"
CLONE_NEWNS, TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x20000, 0x400454ca, 0x1, 0x1000


def isolate() -> None:
    """Move this process to a network of its own, or raise OSError.

    The namespaces have their names only here, so they vanish with the last process.
    """
    if libc.unshare(CLONE_NEWNET | CLONE_NEWNS):
        raise OSError("they need network namespaces, so run this as root")
    ip("link", "set", "lo", "up")
    try:
        call(["mount", "--make-rprivate", "/"])
        call(["mount", "--mkdir", "-t", "tmpfs", "namespaces", "/run/netns"])
        add_bridge()
    except (SystemExit, subprocess.CalledProcessError) as failure:
        raise OSError(f"their network cannot be set up: {failure}") from None


@functools.cache
def has_netem() -> bool:
    return not subprocess.run(["unshare", "--net", "tc", "qdisc", "add", "dev", "lo", "root",
                               "netem"], stderr=subprocess.DEVNULL, check=False).returncode


def add_netem(host: Host) -> None:
    ip("link", "add", f"slow{host.id}", "up", "master", BRIDGE, "type", "veth",
       "peer", "name", SLOW, "netns", host.net)
    call(["tc", "-n", host.net, "qdisc", "add", "dev", SLOW, "root",
          "netem", "delay", f"{ROUND_TRIP_US // 2}us"])


def open_tun() -> int:
    fd = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(fd, TUNSETIFF, struct.pack("16sH22x", SLOW.encode(), IFF_TUN | IFF_NO_PI))
    return fd


def add_tuns(hosts: list[Host], stack: contextlib.ExitStack) -> None:
    """The devices last as long as the program that connects them."""
    program, argv, fds = Processes(), [DELAY, str(ROUND_TRIP_US // 2)], []
    stack.enter_context(program)
    for host in hosts:
        fds.append(in_namespace(host.net, open_tun))
        argv += [host.address, str(fds[-1])]
    program.processes.append(subprocess.Popen(argv, pass_fds=fds))
    for fd in fds:
        os.close(fd)


def accept_any_path() -> None:
    """The nodes change their routes one after the other, and must lose no packet meanwhile."""
    for path in pathlib.Path("/proc/sys/net/ipv4/conf").glob("*/rp_filter"):
        path.write_text("0")


def round_trip_us(hosts: list[Host]) -> float:
    """Return the shortest of some round trips between the first two hosts."""
    with contextlib.ExitStack() as stack:
        ends = [stack.enter_context(in_namespace(
            host.net, lambda: socket.socket(type=socket.SOCK_DGRAM))) for host in hosts[:2]]
        for end, host in zip(ends, hosts):
            end.bind((host.address, 0))
            end.settimeout(PATIENCE)
        times = []
        for _ in range(20):
            began = time.monotonic()
            for sender, receiver in ends, ends[::-1]:
                sender.sendto(b"?", receiver.getsockname())
                receiver.recv(1)
            times.append(time.monotonic() - began)
    return min(times) * 1e6


@contextlib.contextmanager
def apart(hosts: list[Host]) -> Iterator[None]:
    """Delay the packets between these hosts, but not those of clients. Connections stay open."""
    def route(verb: str) -> None:
        for host in hosts:
            call(["ip", "-n", host.net, "-batch", "-"], input="".join(
                f"route {verb} {other.address} dev {SLOW} src {host.address}\n"
                for other in hosts if other is not host))

    with contextlib.ExitStack() as stack:
        if has_netem():
            for host in hosts:
                add_netem(host)
                stack.callback(ip, "link", "delete", f"slow{host.id}")
        else:
            add_tuns(hosts, stack)
        for host in hosts:
            in_namespace(host.net, accept_any_path)
            ip("-n", host.net, "link", "set", SLOW, "up")
        route("add")
        stack.callback(route, "delete")
        if (found := round_trip_us(hosts)) < ROUND_TRIP_US:
            raise SystemExit(f"a delayed round trip takes only {found:.0f} µs")
        yield
