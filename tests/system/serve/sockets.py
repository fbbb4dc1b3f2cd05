# SPDX-License-Identifier: GPL-2.0-only
"""The host's sockets, with clients that reset, stall, half-close or idle, and without descriptors.

With --kasan, the kernel has two processors, KASAN and lockdep.
"""
import collections
import contextlib
import errno
import os
import re
import resource
import select
import socket
import struct
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import tls_lib as tls
from device_lib import batch
from listener_client import array
from serve_clients import METADATA, advertised, connect
from serve_kasan import KASAN, KERNEL_OPTIONS, check_kernel, choose_kernel
from serve_lib import AS_USER, MIB, PATIENCE, TOP, Broker, run, sh, spawn, traced, write
from serve_network import has_news, reset
from tap import diag, equal, say, skip
from waits import comes_true, wait_for

HAS_IPV6 = "::1/128" in sh("ip", "address")
PLAIN, TLS = 9092, 9192
VALUE = os.urandom(MIB // 4)
LARGE, BATCHES = batch([VALUE]), 4
OPTIONS = ("--temporary", "--no-web", *KERNEL_OPTIONS)


def client_of(port):
    return tls.Client(port, timeout=PATIENCE) if port == TLS else connect(port)


def asking(client):
    client.send(METADATA, 1, array([]))
    return client


def connections(broker):
    """Returns the bytes of memory in the receive and the send queue of each connection."""
    return [tuple(map(int, line.split()[3:]))
            for line in broker.sh("cat /proc/hostsock").splitlines()[1:]]


def all_released(broker, name):
    def held():
        return [line for line in sh("ss", "-Htnp").splitlines() if f"pid={kernel}," in line]

    kernel = broker.child("kernel")
    say(comes_true(lambda: not held() and not connections(broker), PATIENCE), name, *held())


def fetching(client):
    client.send_fetch({"t": {0: 0}})
    return client


def gets_all(client):
    return client.receive_fetch()[2]["t", 0][2].count(VALUE) == BATCHES


def stalled(port, count):
    """Returns clients whose answers have begun, and do not fit into the host's buffers."""
    clients = [fetching(client_of(port)) for _ in range(count)]
    wait_for(lambda: all(map(has_news, clients)), PATIENCE)
    return clients


def flood(client):
    """Sends bytes behind a waiting request, until the broker takes no more."""
    client.send_fetch({"t": {0: BATCHES}}, wait_ms=PATIENCE * 1000)
    client.socket.setblocking(False)
    with contextlib.suppress(OSError):
        while True:
            client.socket.send(VALUE)
    return client


def stalls(broker, port, kind):
    clients, flooder = stalled(port, 3), flood(client_of(port))
    say(gets_all(fetching(client_of(port))), f"{kind}: stalled clients do not block another one")
    received, unsent = map(max, zip(*connections(broker)))
    say(0 < received < MIB / 5 and 0 < unsent < MIB / 2, f"{kind}: they hold little memory",
        received, unsent)
    say(gets_all(clients.pop()), f"{kind}: one that reads again gets its whole answer")
    for client in (*clients, flooder):
        reset(client.socket)
    all_released(broker, f"{kind}: a reset ends the others")


def resets(broker, port, kind):
    def cut_off(number):
        client = client_of(port) if number % 5 else connect(port)
        if number % 5 == 1:
            client.socket.sendall(struct.pack(">i", MIB) + VALUE[:number * 1000])
        elif number % 5 == 2:
            fetching(client).exactly(number * 1000)
        elif number % 5 == 3:
            client.send_fetch({"t": {0: BATCHES}}, wait_ms=2 * PATIENCE * 1000)
        if number % 2:
            reset(client.socket)
        client.close()

    with ThreadPoolExecutor(4) as pool:
        list(pool.map(cut_off, range(40)))
    all_released(broker, f"{kind}: clients that leave at any point leave nothing behind")


def half_close(port, kind):
    client = client_of(port)
    asking(client).receive()
    client.send_produce({kind: {0: LARGE}})
    fetching(client).send_fetch({"t": {0: BATCHES}}, wait_ms=2 * PATIENCE * 1000)
    socket.socket.shutdown(client.socket, socket.SHUT_WR)
    equal(f"{kind}: a client that has half-closed gets all answers, and then the end",
          (client.receive_produce()[kind, 0][0], gets_all(client),
           client.receive_fetch()[2]["t", 0][2], client.socket.recv(1)), (0, True, b"", b""))
    with contextlib.closing(client_of(port)) as client:
        asking(client).receive()
        for _ in range(2):
            client.send_produce({kind: {0: LARGE}}, acks=0)
    say(comes_true(lambda: connect().fetch(kind, 0, 0)[2].count(VALUE) == 3, PATIENCE),
        f"{kind}: records without acknowledgements are read after their client has closed")


def memory_pressure(broker):
    def tcp_bytes():
        return int(re.search(r"TCP:.* mem (-?\d+)", broker.sh("cat /proc/net/sockstat"))[1]) * 4096

    setting, before = "/sys/module/hostsock/parameters/memory_percent", tcp_bytes()
    usual, clients = broker.sh(f"cat {setting}; echo 1 >{setting}").strip(), stalled(PLAIN, 150)
    clients += stalled(PLAIN, 1)
    unsent = [each for _, each in connections(broker)]
    say(unsent[-1] < 40000 < max(unsent), "with many stalled clients, a new queue is small", unsent)
    say(tcp_bytes() - before < sum(unsent) / 2, "they leave the memory of TCP to the nodes")
    broker.sh(f"echo 0 >{setting}")
    for port in (PLAIN, TLS):
        client = client_of(port)
        equal(f"port {port} is served with the smallest queues",
              (client.produce("plain", 0, LARGE)[0], gets_all(fetching(client))), (0, True))
    broker.sh(f"echo {usual} >{setting}")
    setting = "/sys/module/hostsock/parameters/full_percent"
    usual, new = broker.sh(f"cat {setting}; echo 1 >{setting}").strip(), asking(connect())
    say(broker.says("new clients wait.*--memory") and not has_news(new),
        "when the queues hold too much, a new client waits, with a warning")
    for client in clients:
        reset(client.socket)
    say(new.receive(), "it is served when the stalled clients have left")
    broker.sh(f"echo {usual} >{setting}")


def late_readers(broker):
    """The answers fit into the host's send buffer, but not into the client's receive buffer."""
    sizes = Path("/proc/sys/net/ipv4/tcp_wmem")
    usual = sizes.read_text()
    sizes.write_text(f"4096 {4 * MIB} {4 * MIB}")
    # Kernel TLS cannot be switched on for a connection that is already half closed.
    secure = asking(client_of(TLS))
    secure.receive()
    clients = stalled(PLAIN, 1) + [fetching(secure)]
    for client in clients:
        socket.socket.shutdown(client.socket, socket.SHUT_WR)
    all_released(broker, "clients that half-close and do not read are left to the host")
    say(all(map(gets_all, clients)), "they get their whole answers later")
    quiet, talker = stalled(PLAIN, 2)
    flood(talker).socket.settimeout(PATIENCE)
    broker.sh("kbroker broker restart")
    all_released(broker, "a restart leaves unread answers to the host")
    say(gets_all(quiet), "such an answer arrives")
    say(gets_all(talker), "it also arrives if the broker has left input unread")
    sizes.write_text(usual)


def socket_calls(broker, action):
    """Counts the kernel's reads and writes of TCP sockets, and its calls of poll()."""
    with traced(broker, "-yy", "-s0", "-e", "trace=recvmsg,sendmsg,poll,ppoll") as trace:
        action()
    # With two processors, an idle one sleeps in a poll() without a timeout, for its signals.
    text = re.sub(r"poll\(.*, 1, -1\b", "", trace.read_text()) if KASAN else trace.read_text()
    return collections.Counter(re.findall(r"\w+(?=\(\d+<TCP)|poll(?=\()", text))


def idle(broker):
    clients = [asking(connect()) for _ in range(500)]
    say(all(client.receive() for client in clients), "500 connections are served")
    calls = socket_calls(broker, lambda: [asking(clients[0]).receive() for _ in range(20)])
    equal("beside them, a request takes one read and one write", calls,
          {"recvmsg": 20, "sendmsg": 20})


def no_descriptors(broker):
    def limit(soft):
        sh(*AS_USER, "prlimit", f"--pid={broker.child('kernel')}", f"--nofile={soft}:")

    old = [client_of(port) for port in (PLAIN, TLS)]
    for client in old:
        asking(client).receive()
    # The kernel never closes a descriptor with a lower number.
    limit(12)
    began = time.monotonic()
    with traced(broker, "-e", "trace=accept4") as trace:
        new = asking(connect())
        wait_for(lambda: trace.read_text().count("EMFILE") >= 5, PATIENCE)
        say(all(asking(client).receive() for client in old) and not has_news(new),
            "without descriptors, old clients are served and a new one waits")
    tries, seconds = trace.read_text().count("EMFILE"), time.monotonic() - began
    say(tries <= 2 + 25 * seconds, "the kernel pauses between its tries", tries, seconds)
    say(broker.exec("true")[0], "a program fails to start")
    limit(resource.getrlimit(resource.RLIMIT_NOFILE)[1])
    say(new.receive(), "the client is served when there are descriptors again")


def listeners(broker):
    clients = stalled(PLAIN, 1) + stalled(TLS, 1)
    broker.sh("kbroker broker restart")
    all_released(broker, f"a restart drops {len(clients)} clients that do not read")
    say(advertised(connect()), "the listener is back after it")
    broker.sh("kbroker listener delete PLAIN")
    say(connect().closed(), "a port without a listener closes its connections")
    broker.sh(f"kbroker listener add PLAIN=PLAINTEXT://127.0.0.1:{PLAIN}")
    say(asking(connect()).closed(), "a listener on the guest's loopback is not exposed")
    broker.sh("kbroker listener delete PLAIN")


def program(broker):
    def said():
        return server.stdout.readline().strip()

    def until_end(peer):
        return b"".join(iter(lambda: peer.recv(MIB), b""))

    source = (TOP / "tests/system/serve/sockets_inside.py").read_text()
    server = spawn("exec", "--data", broker.data, "python3", "-uSc", source, PLAIN)
    equal("a program takes the port, and accepts from inside, too", said(), "127.0.0.1")
    with traced(broker, "-e", "trace=setsockopt") as trace, connect().socket as peer:
        equal("its blocking accept() returns the addresses", said(),
              f"10.0.2.2 {peer.getsockname()[1]} 10.0.2.15 {PLAIN}")
        equal("select() reports no further client", said(), "0")
        wanted = {"SO_KEEPALIVE": "1", "TCP_KEEPIDLE": "71", "TCP_KEEPINTVL": "72",
                  "TCP_KEEPCNT": "73", "TCP_USER_TIMEOUT": "740000"}
        say(comes_true(lambda: dict(re.findall(r"(\w+), \[(\d+)\], 4\) += 0",
                                               trace.read_text())) == wanted),
            "its timeout and keepalive reach the host's socket", trace.read_text())
        peer.sendall(b"12")
        peer.send(b"!", socket.MSG_OOB)
        peer.sendall(b"345")
        peer.shutdown(socket.SHUT_WR)
        equal("poll(), FIONREAD and MSG_PEEK see a half-closed stream", said(), "5 b'12345'")
    with connect().socket as peer:
        peer.sendall(VALUE * 4)
        say(until_end(peer) == VALUE * 4, "blocking calls move a megabyte, and shutdown() ends it")
        reset(peer)
        equal("a reset wakes a blocking read", said(), "ECONNRESET")
    with connect().socket as peer:
        size = int(said())
        equal("data that is queued at close() arrives", len(until_end(peer)), size)
    with connect().socket as peer:
        peer.send(b"1")
        select.select([peer], [], [], PATIENCE)
        equal("SO_LINGER resets the client", peer.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR),
              errno.ECONNRESET)
    equal("the program ends well", (server.communicate("", PATIENCE), server.returncode),
          (("", ""), 0))
    broker.sh(f"kbroker listener add PLAIN=0.0.0.0:{PLAIN} --listener-user 0")
    say(advertised(connect()), "a listener that is added again gets the port")


def one_broker():
    tls.make_certificates()
    pem = "".join(Path(tls.path(f"server.{part}")).read_text() for part in ("pem", "key"))
    with Broker(*OPTIONS, "-t", "t", "-t", "plain", "-t", "TLS",
                "--listener", f"PLAIN=PLAINTEXT://127.0.0.1:{PLAIN}",
                "--listener", f"SECURE=SSL://127.0.0.1:{TLS}",
                "--certificate", write("server.pem", pem)) as broker:
        check_kernel(broker)
        for _ in range(BATCHES):
            connect().produce("t", 0, LARGE)
        for port in (PLAIN, TLS):
            with contextlib.closing(client_of(port)) as client:
                calls = socket_calls(broker, lambda: gets_all(fetching(client)))
            diag(f"fetching a megabyte from port {port} took {dict(calls)}")
        # With these buffers in the test's own network, a megabyte is enough to stall.
        for name in ("tcp_rmem", "tcp_wmem"):
            Path("/proc/sys/net/ipv4", name).write_text("4096 131072 131072")
        for port, kind in ((PLAIN, "plain"), (TLS, "TLS")):
            stalls(broker, port, kind)
            resets(broker, port, kind)
            half_close(port, kind)
        for step in (idle, memory_pressure, no_descriptors, late_readers, listeners, program):
            step(broker)
            all_released(broker, f"no connection is left after {step.__name__}()")


def few_descriptors():
    def over_ipv6():
        return broker.sh("cat /proc/hostsock").count("[::1]")

    with Broker(*OPTIONS, "--port", PLAIN,
                program=("prlimit", "--nofile=512", *AS_USER, "kbroker-serve")) as broker:
        clients = [asking(connect()) for _ in range(520)]
        say(broker.says("new clients wait.*ulimit -Hn"), "too many clients cause a warning")
        equal("they leave a small reserve of descriptors", len(connections(broker)),
              430 if HAS_IPV6 else 439)
        equal("it is enough for 20 programs", broker.sh("echo 1" + " | cat" * 20), "1\n")
        if HAS_IPV6:
            others = [socket.create_connection(("::1", PLAIN)) for _ in range(9)]
            say(comes_true(lambda: over_ipv6() == 8, PATIENCE), "another port has its own reserve")
            for _ in range(10):
                clients.pop(0).close()
            say(comes_true(lambda: over_ipv6() == len(others), PATIENCE), "the ports take turns")
        else:
            skip("two ports of one listener", "this host has no IPv6")
        for client in clients[:-1]:
            client.close()
        say(clients[-1].receive(), "a waiting client is served when others have left")


def silence():
    with Broker(*OPTIONS, "--port", PLAIN, "--nodes", 3) as broker:
        old = connect(PLAIN + 1)
        asking(old).receive()
        broker.sh("ip link set node2 down")
        clients = [asking(old), asking(connect(PLAIN + 1))]
        say(comes_true(lambda: len(advertised(connect(PLAIN + 2))) == 2, PATIENCE),
            "the other nodes are served while the link of node 2 is down")
        say(not any(map(has_news, clients)), "node 2 is silent to old and new clients")
        broker.sh("ip link set node2 up")
        say(all(client.receive() for client in clients), "it answers both when the link is back")


run(choose_kernel, one_broker, few_descriptors, silence)
