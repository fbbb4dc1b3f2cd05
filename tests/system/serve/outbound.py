# SPDX-License-Identifier: GPL-2.0-only
"""Connections from inside: none by default, and with --outbound a mirror and a backup to S3."""
import re
import select
import shutil
import socket

from s3_lib import MISSING, Server, find_rclone, write_config
from serve_clients import Ledger, stored
from serve_lib import AS_USER, HOME, PATIENCE, WORK, Broker, call, run, sh, write
from tap import equal, say, skip
from waits import comes_true, wait_for

# The test gives this address to the loopback device of its own network.
LAN = "192.0.2.1"
# This program takes the kernel's place, under its filter. The broker's port does not listen yet, so
# only the filter keeps that socket from connecting to the test's server at PORT.
PROBE = r"""
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>

#define TRY(name, call) printf("%s=%s\n", name, (call) < 0 ? strerrorname_np(errno) : "done")
#define SET(level, name) TRY(#name, setsockopt(fd, level, name, &on, sizeof(on)))

int main(void)
{
    struct sockaddr_in to = { AF_INET, htons(PORT), { htonl(INADDR_LOOPBACK) } };
    struct mmsghdr message = { { &to, sizeof(to) } };
    int fd = 0, on = 1;

    while (fd < 100 && setsockopt(fd, SOL_TCP, TCP_KEEPCNT, &on, sizeof(on)))
        fd++;
    SET(SOL_TCP, TCP_USER_TIMEOUT);
    SET(SOL_TCP, TCP_FASTOPEN_CONNECT);
    SET(SOL_TCP, TCP_ULP);
    SET(SOL_IP, IP_OPTIONS);
    SET(SOL_SOCKET, SO_REUSEPORT);
    TRY("socket", socket(AF_INET, SOCK_STREAM, 0));
    TRY("connect", connect(fd, &to, sizeof(to)));
    TRY("sendto", sendto(fd, "", 0, MSG_FASTOPEN, &to, sizeof(to)));
    TRY("sendmsg", sendmsg(fd, &message.msg_hdr, MSG_FASTOPEN));
    TRY("sendmmsg", sendmmsg(fd, &message, 1, MSG_FASTOPEN));
    message.msg_hdr.msg_flags = MSG_FASTOPEN;
    TRY("msg_flags", sendmmsg(fd, &message, 1, MSG_NOSIGNAL));
    TRY("bind", bind(fd, &to, sizeof(to)));
    TRY("listen", listen(fd, 1));
}
"""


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


def inherited_sockets():
    refused = ("TCP_FASTOPEN_CONNECT TCP_ULP IP_OPTIONS SO_REUSEPORT socket connect sendto sendmsg "
               "sendmmsg bind listen").split()
    copy = shutil.copytree(WORK / "bin", WORK / "probe")
    with socket.create_server(("127.0.0.1", 0)) as server:
        sh("gcc", "-static", "-D_GNU_SOURCE", f"-DPORT={server.getsockname()[1]}", "-o",
           copy / "linux", write("probe.c", PROBE))
        call("--data", "probed", program=(*AS_USER, copy / "kbroker-serve"))
        equal("the kernel's filter lets it use its ports only to serve",
              dict(re.findall(r"(\w+)=(\w+)", (HOME / "probed/kernel.log").read_text())),
              dict.fromkeys(refused, "EPERM") | {"TCP_USER_TIMEOUT": "done", "msg_flags": "EPIPE"})
        say(not select.select([server], [], [], 0)[0], "no connection has come out")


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


run(connections, inherited_sockets, mirror, s3)
