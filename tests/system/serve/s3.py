# SPDX-License-Identifier: GPL-2.0-only
"""The requests of the tier and of backups use the host's sockets, on each way to a server.

With libslirp, as under QEMU, they have the same results, and their bytes pass the guest's card.
"""
import contextlib
import json
import os
import re
import shutil
import socket
import threading
from pathlib import Path

from s3_lib import MISSING, Server, find_rclone, write_config
from serve_clients import kcat
from serve_lib import MIB, PATIENCE, UID, WORK, Broker, ends, run, sh
from serve_network import NAME_SERVER, NameServer, add_addresses, port_of, set_etc, silence
from tap import say, skip
from waits import wait_for

LAN, LAN6, NAME = "198.51.100.1", "2001:db8::1", "s3.example.test"
# Only the proxy knows this name.
HIDDEN = "hidden.example.test"
RECORDS = [os.urandom(4096).hex() for _ in range(512)]
# The records have twice this size, and no compression can halve them.
LEAST = 2 * MIB
TIER = "s3://bucket/tier"


def copy(source, target):
    with contextlib.suppress(OSError):
        while data := source.recv(MIB):
            target.sendall(data)
    with contextlib.suppress(OSError):
        target.shutdown(socket.SHUT_WR)


def forward(client, port):
    with client, socket.create_connection(("127.0.0.1", port)) as server:
        back = threading.Thread(target=copy, args=(server, client), daemon=True)
        back.start()
        copy(client, server)
        back.join()


def front(port, greet=lambda client: None):
    """Returns a port of all the host's addresses that leads to @port on its loopback."""
    def serve(client):
        greet(client)
        forward(client, port)

    def accept():
        while True:
            threading.Thread(target=serve, args=(listener.accept()[0],), daemon=True).start()

    listener = socket.create_server(("::", 0), family=socket.AF_INET6, dualstack_ipv6=True)
    threading.Thread(target=accept, daemon=True).start()
    return port_of(listener)


def open_tunnel(client):
    head = b""
    while not head.endswith(b"\r\n\r\n") and (more := client.recv(1)):
        head += more
    client.sendall(b"HTTP/1.1 200 OK\r\n\r\n")


def card_bytes(broker):
    counters = re.search(r"vec0:(.*)", broker.sh("cat /proc/net/dev"))[1].split()
    return int(counters[0]) + int(counters[8])


@contextlib.contextmanager
def carried(broker, slirp, name):
    before = card_bytes(broker)
    yield
    passed = card_bytes(broker) - before
    say(passed > LEAST if slirp else passed < LEAST / 16,
        f"{name} {'pass' if slirp else 'bypass'} libslirp", passed)


def request(broker, command, endpoint, proxy="", **settings):
    config = write_config("other.conf", endpoint, addressing_style="path", **settings)
    broker.sh("umask 77; cat >/tmp/s3.conf", given=Path(config).read_text())
    return broker.exec("env", f"https_proxy={proxy}", "kbroker", *command.split(),
                       "--s3-config", "/tmp/s3.conf")


def service(broker, slirp):
    def local_start():
        return json.loads(broker.sh("kbroker partition list t --json"))[0]["local_start"]

    broker.sh("kbroker topic create t --config remote.storage.enable=true")
    broker.sh("kbroker topic create local")
    kcat("-Pt", "local", given="\n".join(RECORDS))
    # Clients are served like outgoing connections, so the records move inside the guest.
    with carried(broker, slirp, "the service's uploads"):
        broker.sh("cat /dev/kbroker/local/0.now >/dev/kbroker/t/0")
        broker.sh("kbroker topic alter t --config local.retention.ms=1")
        wait_for(lambda: local_start() == len(RECORDS), PATIENCE, 0.5)
    with carried(broker, slirp, "its downloads"):
        broker.sh("cmp /dev/kbroker/local/0.now /dev/kbroker/t/0.now")


def ways(broker, slirp, plain, secure):
    port, secure_port, trust = front(plain), front(secure), {"ca_bundle": "/tmp/ca.pem"}
    broker.sh("cat >/tmp/ca.pem", given=Path("cert.pem").read_text())
    for number, (name, endpoint, more) in enumerate((
            ("an address", f"http://{LAN}:{port}", {}),
            ("a name with TLS", f"https://{NAME}:{secure_port}", trust),
            ("a proxy", f"https://{HIDDEN}",
             trust | {"proxy": f"http://{LAN}:{front(secure, open_tunnel)}"}))):
        with carried(broker, slirp, f"uploads to {name}"):
            ends(f"a backup reaches {name}", request(
                broker, f"backup s3://bucket/{number} -t local -j 1", endpoint, **more), 0, "")
        with carried(broker, slirp, f"downloads from {name}"):
            ends(f"the tier is verified through {name}",
                 request(broker, f"tier verify {TIER}", endpoint, **more), 0, "")
    with socket.create_server((LAN, 0)) as mute, socket.create_server((LAN, 0)) as gone:
        silence(gone)
        for name, endpoint, pattern in (
                ("an unknown CA", f"https://{NAME}:{secure_port}", "certificate"),
                ("an unknown name", f"http://{HIDDEN}", "resolve"),
                ("an IPv6 address", f"http://[{LAN6}]:{port}", "connect"),
                ("a closed port", f"http://{LAN}:9", "connect"),
                ("a host that does not answer", f"http://{LAN}:{port_of(gone)}", "(?i)time"),
                ("a server that does not answer", f"http://{LAN}:{port_of(mute)}",
                 "(?i)slow|time")):
            stall = {"stall_seconds": 1} if "answer" in name else {}
            ends(f"{name} is an error", request(broker, f"tier list {TIER}", endpoint,
                                                max_attempts=1, **stall), 1, pattern)


def through(slirp):
    top = WORK / f"s3-{slirp}"
    (top / "bucket").mkdir(parents=True)
    # The second server must see what the first one writes. With a time of 0, rclone's timers
    # for the cache fire without a pause, and can block its requests for minutes.
    with Server(str(top)) as plain, \
            Server(str(top), "--cert", "cert.pem", "--key", "key.pem",
                   "--dir-cache-time", "100ms") as secure:
        shutil.chown(write_config("s3.conf", f"http://localhost:{plain.port}"), UID)
        with Broker("-d", top.name, "--no-web", "--remote-storage", TIER, "--s3-config", "s3.conf",
                    "--config", "log.retention.check.interval.ms=100",
                    env={"KBROKER_SERVE_SLIRP": "1"} if slirp else {}) as broker:
            service(broker, slirp)
            ways(broker, slirp, plain.port, secure.port)


def prepare():
    add_addresses(LAN, LAN6)
    set_etc("resolv.conf", f"nameserver {NAME_SERVER}\n")
    NameServer({NAME: LAN})
    sh("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
       "-subj", f"/CN={NAME}", "-addext", f"subjectAltName=DNS:{NAME},DNS:{HIDDEN}",
       "-keyout", "key.pem", "-out", "cert.pem")


if find_rclone():
    run(prepare, lambda: through(slirp=False), lambda: through(slirp=True))
else:
    run(lambda: skip("requests to S3", MISSING))
