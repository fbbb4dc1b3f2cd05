# SPDX-License-Identifier: GPL-2.0-only
"""Connections from inside: none by default, and with --outbound a mirror and a backup to S3."""
import select
import socket

from s3_lib import MISSING, Server, find_rclone, write_config
from serve_clients import Ledger, stored
from serve_lib import PATIENCE, WORK, Broker, run, sh, write
from tap import equal, say, skip
from waits import comes_true, wait_for

# The test gives this address to the loopback device of its own network.
LAN = "192.0.2.1"


def reaches(broker, protocol, host, seconds):
    """Returns whether a socket of the test hears from a program inside."""
    kind = socket.SOCK_STREAM if protocol == "tcp" else socket.SOCK_DGRAM
    with socket.socket(type=kind) as server:
        server.bind(("0.0.0.0", 0))
        if protocol == "tcp":
            server.listen()
        broker.exec("bash", "-c", f"echo hello >/dev/{protocol}/{host}/{server.getsockname()[1]}")
        return bool(select.select([server], [], [], seconds)[0])


def connections():
    sh("ip", "address", "add", LAN, "dev", "lo")
    ways = [(protocol, host) for protocol in ("tcp", "udp") for host in ("host.internal", LAN)]
    # The end of exec passes through the same network, after all that its command has sent.
    with Broker("--temporary") as broker:
        equal("by default nothing gets out", [way for way in ways if reaches(broker, *way, 0)], [])
    with Broker("--temporary", "--outbound") as broker:
        equal("--outbound reaches the host's loopback and other addresses",
              [way for way in ways if reaches(broker, *way, 60)], ways)
        equal("it gives no files", broker.exec("test", "-e", WORK)[0], 1)


def mirror():
    ledger, script = Ledger(), write("setup", "kbroker mirror --from host.internal:9092 t &")
    with Broker("-d", "source", "-t", "t", "--advertise", "host.internal"):
        ledger.write()
        with Broker("-d", "copy", "-p", 7000, "--outbound", "--setup", script) as copy:
            wait_for(lambda: copy.exec("cat", "/dev/kbroker/t/all.now")[1], PATIENCE)
            with ledger.writing():
                ledger.grows(50)
            say(comes_true(lambda: stored(7000) == dict(ledger.acknowledged), PATIENCE),
                "a mirror that --setup has started follows another broker", copy.said())


def s3():
    def inside(broker, verb):
        broker.sh(f"umask 77; cat >/run/s3; kbroker {verb} s3://bucket/b --s3-config /run/s3",
                  given=config.read_text())

    if not find_rclone():
        skip("a backup to S3", MISSING)
        return
    ledger = Ledger()
    (WORK / "s3/bucket").mkdir(parents=True)
    with Server(str(WORK / "s3")) as server:
        config = write_config(WORK / "s3.conf", f"http://host.internal:{server.port}")
        with Broker("-d", "saved", "-t", "t", "--outbound") as broker:
            with ledger.writing():
                ledger.grows(100)
            inside(broker, "backup")
        with Broker("-d", "restored", "--outbound") as broker:
            inside(broker, "restore")
            ledger.check("a backup to S3 is restored in another broker")


run(connections, mirror, s3)
