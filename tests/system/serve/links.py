# SPDX-License-Identifier: GPL-2.0-only
"""The connections that a node of --cluster opens: where they lead, and when they end.

With --slirp they pass through libslirp, as under QEMU.
"""
import select
import socket
import sys
import time

from serve_lib import PATIENCE, Broker, call, ends, run, sh
from serve_network import (NAME_SERVER, NameServer, add_addresses, arrives_at, check_closed_window,
                           inside, port_of, reset, set_etc, silence, sockets_to)
from tap import equal, say
from waits import comes_true, wait_for

# The host has the first two addresses. The others belong to a NAT that leads nothing back.
LAN, NEIGHBOUR, PUBLIC, LATER = "192.0.2.1", "10.0.2.20", "198.51.100.1", "198.51.100.2"
# Without its own limits, the host would wait for minutes.
SOON = 30
SLIRP = "--slirp" in sys.argv
TOKEN = {"KBROKER_CLUSTER_TOKEN": call("token")[1]}
DNS = NameServer({"one.test": PUBLIC, "peer.test": LAN, "hidden.test": "10.0.2.15"})
set_etc("resolv.conf", f"nameserver {NAME_SERVER}\nsearch test\n")
set_etc("hosts", "127.0.0.1 localhost\n127.0.1.1 debian\n")
add_addresses(LAN, NEIGHBOUR)


def node(host, *more):
    return Broker("-d", host, "--cluster", host, "--join", host, *more,
                  env=TOKEN | ({"KBROKER_SERVE_SLIRP": "1"} if SLIRP else {}))


def announces(broker, address):
    return comes_true(lambda: f"{address}:9095" in broker.sh("kbroker cluster status"))


def reaches_itself(broker, host):
    return comes_true(lambda: not broker.exec("bash", "-c", f": >/dev/tcp/{host}/9094")[0])


def daemon_sees(broker, local, remote):
    with socket.create_connection((remote, 9094)) as peer:
        return f"{local}:9094 {remote}:{port_of(peer)} " in broker.sh("cat /proc/hostsock")


def check_destinations(broker):
    wanted = {"peer": LAN, NEIGHBOUR: NEIGHBOUR, "host.internal": None, "debian": None}
    equal("a node reaches other hosts, but not the host's loopback",
          {host: arrives_at(broker, host) for host in wanted}, wanted)
    with socket.socket(type=socket.SOCK_DGRAM) as server:
        server.bind(("0.0.0.0", 0))
        broker.sh(f"echo >/dev/udp/{LAN}/{port_of(server)}")
        say(not select.select([server], [], [], 0)[0], "it sends no datagrams")
    broker.sh("""echo 1 >/proc/sys/net/ipv4/conf/all/route_localnet
        ip route add 127.0.0.9 via 10.0.2.2 table local""")
    equal("another route inside does not open the loopback",
          arrives_at(broker, "127.0.0.9", "timeout", 1), None)


def check_endings(broker):
    ends("a refusal arrives", broker.exec("bash", "-c", f": >/dev/tcp/{LAN}/9"), 1, "refused")
    for name, mishap, writer in (("a reset", reset, ":"), ("silence", silence, ":"),
                                 ("silence after a write", silence, "echo >&3")):
        with socket.create_server((LAN, 0)) as server, \
                inside(broker, f"exec 3<>/dev/tcp/{LAN}/{port_of(server)}; echo; read; {writer}; "
                       f"read -t {SOON} <&3") as process, server.accept()[0] as connection:
            process.stdout.readline()
            mishap(connection)
            errors = process.communicate("\n", PATIENCE)[1]
            # libslirp can only pass on a reset.
            wanted = "reset by peer" if SLIRP or mishap is reset else "Connection timed out"
            say(wanted in errors, f"{name} ends a connection with an error", errors)
    with socket.create_server((LAN, 0)) as server:
        silence(server)
        with inside(broker, f": >/dev/tcp/{LAN}/{port_of(server)}"):
            wait_for(lambda: sockets_to(server), PATIENCE, 0.05)
        say(comes_true(lambda: not sockets_to(server), SOON), "an abandoned connect ends")


def check_heartbeats(broker):
    """Heartbeats go on beside a connection and a session whose readers have stalled."""
    with socket.create_server((LAN, 0)) as bulk, socket.create_server((LAN, 0)) as beats, \
            inside(broker, "cat /dev/zero"), \
            inside(broker, f"exec 3</dev/tcp/{LAN}/{port_of(bulk)}; read"), \
            inside(broker, f"exec 3<>/dev/tcp/{LAN}/{port_of(beats)}; cat <&3 >&3"), \
            bulk.accept()[0] as stalled, beats.accept()[0] as echo:
        stalled.setblocking(False)
        echo.settimeout(SOON)
        times = []
        for _ in range(500):
            if select.select([], [stalled], [], 0)[1]:
                stalled.send(bytes(1 << 20))
            begin = time.monotonic()
            echo.send(b"x")
            echo.recv(1)
            times.append(time.monotonic() - begin)
        # A busy machine delays a few of them.
        say(sorted(times)[450] < 0.25, "stalled connections delay no other", sorted(times)[450:])


def by_name():
    with node("one") as broker:
        say(announces(broker, PUBLIC), "a node behind NAT announces the address of its name")
        say(reaches_itself(broker, "one"), "it reaches itself there")
        DNS.names["one.test"] = LATER
        say(announces(broker, LATER) and reaches_itself(broker, "one"), "it follows its name")
        check_destinations(broker)
        check_endings(broker)
        check_heartbeats(broker)


def by_address():
    with node(NEIGHBOUR, "--outbound") as broker:
        say(announces(broker, NEIGHBOUR) and reaches_itself(broker, NEIGHBOUR),
            "a node can have an address in 10.0.2.0/24")
        equal("other ports of that address are the host's", arrives_at(broker, NEIGHBOUR),
              NEIGHBOUR)
        equal("--outbound adds the loopback", arrives_at(broker, "host.internal"), "127.0.0.1")
        if not SLIRP:
            say(comes_true(lambda: daemon_sees(broker, "127.0.0.1", NEIGHBOUR), SOON),
                "the daemon sees a peer's true address, and no inner one of its own")
        check_closed_window(broker, LAN)


def by_loopback_name():
    sh("ip", "route", "add", "default", "dev", "lo", "src", LAN)
    with node("debian") as broker:
        say(announces(broker, LAN), "Debian's own name stands for the machine's address")


def hidden():
    for own, peer in ("10.0.2.15", LAN), (LAN, "10.0.2.2"), (LAN, "10.0.2.3"), (LAN, "hidden"):
        ends(f"a cluster of {own} and {peer} is refused",
             call("--cluster", own, "--join", peer, env=TOKEN), 1, "uses the address .* internally")


run(by_name, by_address, *(() if SLIRP else (by_loopback_name, hidden)))
