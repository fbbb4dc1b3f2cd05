# SPDX-License-Identifier: GPL-2.0-only
"""The host's network as a test makes it up: files of /etc, a name server, and TCP servers."""
import contextlib
import ctypes
import re
import select
import socket
import struct
import threading
from pathlib import Path

from serve_lib import PATIENCE, WORK, sh, spawn
from tap import equal
from waits import wait_for

# Docker has its name server there.
NAME_SERVER = "127.0.0.11"
SO_ATTACH_FILTER, SO_DETACH_FILTER = 26, 27


def set_etc(name, text):
    """Gives a file of /etc these contents, for the test's own mounts only."""
    ours, theirs = WORK / name, Path("/etc", name).resolve()
    is_mounted = ours.exists()
    ours.write_text(text)
    if is_mounted:
        return
    # The test has an empty /run, into which systemd's link leads.
    if theirs.is_relative_to("/run"):
        theirs.parent.mkdir(parents=True, exist_ok=True)
        theirs.touch()
    sh("mount", "--bind", ours, theirs)


def add_addresses(*addresses):
    for address in addresses:
        sh("ip", "address", "replace", address, "dev", "lo")


class NameServer:
    """Answers with the IPv4 addresses in self.names, and notes each name in self.asked."""

    def __init__(self, names, address=NAME_SERVER):
        self.names, self.asked = names, []
        self.socket = socket.socket(type=socket.SOCK_DGRAM)
        self.socket.bind((address, 53))
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self):
        while True:
            question, client = self.socket.recvfrom(512)
            labels, end = [], 12
            while size := question[end]:
                labels.append(question[end + 1:end + 1 + size].decode())
                end += 1 + size
            self.asked.append(name := ".".join(labels))
            address, answer = self.names.get(name), b""
            if address and question[end + 1:end + 3] == b"\0\1":
                answer = struct.pack("!HHHIH", 0xc00c, 1, 1, 0, 4) + socket.inet_aton(address)
            head = struct.pack("!5H", 0x8180 if address else 0x8183, 1, bool(answer), 0, 0)
            self.socket.sendto(question[:2] + head + question[12:end + 5] + answer, client)


def arrives_at(broker, host, *before):
    """Returns the host's address at which a connection from inside to @host arrives, or None."""
    with socket.create_server(("0.0.0.0", 0)) as server:
        status = broker.exec(*before, "bash", "-c", f": >/dev/tcp/{host}/{port_of(server)}")[0]
        if not select.select([server], [], [], 0 if status else PATIENCE)[0]:
            return None
        with server.accept()[0] as connection:
            return connection.getsockname()[0]


def port_of(server):
    return server.getsockname()[1]


def silence(connection):
    """Makes the host drop each packet for this socket."""
    drop = ctypes.create_string_buffer(struct.pack("HBBI", 6, 0, 0, 0))
    connection.setsockopt(socket.SOL_SOCKET, SO_ATTACH_FILTER,
                          struct.pack("HP", 1, ctypes.addressof(drop)))


def hear_again(connection):
    connection.setsockopt(socket.SOL_SOCKET, SO_DETACH_FILTER, 0)


def reset(connection):
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    connection.close()


def has_news(client):
    poll = select.poll()
    poll.register(client.socket, select.POLLIN)
    return bool(poll.poll(0))


def sockets_to(server):
    """Describes the host's sockets that lead to this server."""
    return sh("ss", "-Htnoi", "dport", port_of(server))


@contextlib.contextmanager
def inside(broker, script):
    """Runs a script inside during the block, and gives its process."""
    with spawn("exec", "--data", broker.data, "bash", "-c", script) as process:
        try:
            yield process
        finally:
            process.kill()


def check_closed_window(broker, host):
    size = 16 << 20
    with socket.create_server(("0.0.0.0", 0)) as server, \
            inside(broker, f"head -c {size} /dev/zero >/dev/tcp/{host}/{port_of(server)}"), \
            server.accept()[0] as connection:
        # Five probes of the window take twice as long as a node may be silent.
        wait_for(lambda: re.search(r"backoff:[5-9]|\A\Z", sockets_to(server)), PATIENCE)
        equal("a receiver that pauses for long gets all data",
              len(connection.makefile("rb").read()), size)
