#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""The kernel's part of SASL OAUTHBEARER, with this test in the daemon's place."""
import errno
import os
import select
import struct
import subprocess

from clock_lib import later
from device_lib import kbroker, run, topic
from listener_client import Connection, blob, string
from nlclient import Client as Netlink, K, Refused, attr, be, parse, u32
from sasl_lib import HANDSHAKE, bearer_verdict, handshake, hear, is_served, send_bearer
from tap import equal, say

ADDRESS = ("127.0.0.1", 9092)
JOB, RESULT, LONGEST = struct.Struct("=QII64s"), struct.Struct("=QIIQ256s128s"), 65536
UNDECIDED, REFUSED, ACCEPTED = range(3)
SECRET = b"open-sesame"


class Daemon:
    def __init__(self):
        reply = parse(Netlink().ask(K["KBROKER_CMD_VERIFIER_NEW"], b"")[0][1])
        self.fd = be(reply[K["KBROKER_A_HASHER_FD"]])
        self.version = self.peer = self.message = None
        os.set_blocking(self.fd, False)

    def read(self):
        return os.read(self.fd, JOB.size + LONGEST)

    def take(self):
        select.select([self.fd], [], [], 60)
        job = self.read()
        number, self.version, length, self.peer = JOB.unpack_from(job)
        self.message, = struct.unpack(f"{length}s", job[JOB.size:])
        return number

    def answer(self, number, verdict=ACCEPTED, name=b"ann", ms=3600000, flags=0, reason=b""):
        os.write(self.fd, RESULT.pack(number, verdict, flags, ms, name, reason))

    def login(self, client=None, message=SECRET, **result):
        client = send_bearer(client or Connection(ADDRESS), message)
        self.answer(self.take(), **result)
        return bearer_verdict(client)


def errno_of(function, *argv):
    try:
        return function(*argv)
    except (OSError, Refused) as error:
        return error.errno


def begin(message=SECRET, **options):
    return send_bearer(Connection(ADDRESS, **options), message)


def kernel_log():
    return subprocess.check_output("dmesg", text=True)


def verdicts(daemon):
    equal("the file is open only once", errno_of(Daemon), errno.EBUSY)
    equal("without a job it is not ready",
          (select.select([daemon.fd], [], [], 0)[0], errno_of(daemon.read)), ([], errno.EAGAIN))
    for message in b"", bytes(range(256)) * 256:
        equal(f"a message of {len(message)} bytes arrives unchanged",
              (daemon.login(message=message), daemon.message == message), ("accepted", True))
    say(daemon.peer.startswith(b"127.0.0.1:"), "with the client's address")
    equal("a longer one is refused", bearer_verdict(begin(bytes(LONGEST + 1))), "refused")
    equal("a refusal has another round", daemon.login(verdict=REFUSED, reason=b"a\nb"), "refused")
    say(r"is refused: a\nb" in kernel_log(), "and the log has its reason on one line")
    for result in {"verdict": UNDECIDED}, {"verdict": 3}, {"flags": 1}:
        equal(f"{result} disconnects the client", daemon.login(**result), "closed")
    for name in b"", b"ANONYMOUS", b"*", b"a\nb", b"\xff", b"x" * 250, b"x" * 256:
        equal(f"nobody is called {name[:12]} ({len(name)})", daemon.login(name=name), "refused")
    equal("no session is endless", daemon.login(ms=0), "refused")
    client = begin()
    daemon.answer(daemon.take(), REFUSED)
    hear(client)
    client.send(HANDSHAKE, 1, string("OAUTHBEARER"))
    say(client.closed(), "a refused client has no second try")
    slow, job = begin(), daemon.take()
    equal("a slow verdict holds up no other", daemon.login(), "accepted")
    daemon.answer(job, REFUSED)
    equal("and reaches its own client", bearer_verdict(slow), "refused")


def old_client(daemon, **result):
    """Returns a client of SaslHandshake 0, and the answer to its bare token."""
    client = Connection(ADDRESS)
    handshake(client, "OAUTHBEARER", 0)
    client.socket.sendall(blob(SECRET))
    daemon.answer(daemon.take(), **result)
    return client, client.exactly(be(client.exactly(4)))


def sessions(daemon):
    topic("t")
    old, answer = old_client(daemon, verdict=REFUSED)
    old.socket.sendall(blob(b"\1"))
    say(b"invalid_token" in answer and old.closed(), "an old client is refused in the same rounds")
    old, answer = old_client(daemon, ms=20000)
    say(not answer and is_served(old), "or accepted")
    idle, late, renewed, waiting = clients = [Connection(ADDRESS) for _ in range(4)]
    for client in clients:
        daemon.login(client, ms=20000)
    say(0 < idle.lifetime <= 20000, "a client is told the lifetime of its token")
    equal("it can send a new one", daemon.login(renewed), "accepted")
    equal("a Fetch waits only until the token ends",
          waiting.fetch("t", 0, 0, wait_ms=600000), (0, 0, b""))
    equal("then only the renewed session is served",
          [is_served(each) for each in (old, late, renewed)], [False, False, True])
    say(daemon.login(waiting) == "accepted" and is_served(waiting), "a late renewal counts, too")
    say(idle.closed(), "an idle connection is closed")
    say("same user" in daemon.login(renewed, name=b"bob") and renewed.closed(),
        "a connection cannot change its subject")
    version = daemon.version
    kbroker("broker", "alter", "--config", "connections.max.reauth.ms=60000")
    daemon.login(waiting)
    say(0 < waiting.lifetime <= 60000, "connections.max.reauth.ms shortens a session")
    say(daemon.version != version, "the daemon hears of changed configs")
    equal("a bad token ends a good session", daemon.login(waiting, verdict=REFUSED), "refused")
    kbroker("broker", "alter", "--delete-config", "connections.max.reauth.ms")


def clock(daemon):
    busy, waiting, lasting = (Connection(ADDRESS) for _ in range(3))
    for client, days in (busy, 1), (waiting, 1), (lasting, 3):
        daemon.login(client, ms=days * 86400000)
    waiting.send_fetch({"t": {0: 0}}, wait_ms=600000)
    with later(2):
        equal("a step of the clock ends the sessions whose tokens it passes",
              (is_served(busy), waiting.closed(), is_served(lasting)), (False, True, True))


def memory(daemon):
    client = Connection(ADDRESS, timeout=20)
    client.socket.sendall(struct.pack(">i", 20000))
    say(client.closed(), "a stranger's other requests must still be small")
    kbroker("broker", "alter", "--config", f"queued.max.request.bytes={1 << 20}")
    crowd = [(begin(bytes(60000)), daemon.take()) for _ in range(5)]
    say(begin(bytes(60000), timeout=5).closed(), "large tokens get only a part of the memory")
    equal("small ones still pass", daemon.login(), "accepted")
    other = Connection(ADDRESS, source="127.0.0.2")
    equal("and so does a large one from elsewhere", daemon.login(other, bytes(30000)), "accepted")
    equal("the clients of a hanging daemon are disconnected",
          {bearer_verdict(client) for client, _ in crowd}, {"closed"})
    equal("and its verdicts come too late", errno_of(daemon.answer, crowd[0][1]), errno.ENOENT)
    say("kbroker-tokend does not answer" in kernel_log(), "the log says so")


def ends(daemon):
    lost = begin(timeout=5)
    daemon.take()
    unread = begin()
    os.close(daemon.fd)
    equal("a daemon's death disconnects those whom it has read", bearer_verdict(lost), "closed")
    daemon = Daemon()
    daemon.answer(daemon.take())
    equal("the others wait for the next daemon", bearer_verdict(unread), "accepted")
    waiting = begin()
    daemon.take()
    kbroker("broker", "stop")
    equal("a stop refuses nobody", bearer_verdict(waiting), "closed")
    equal("and ends the file",
          (select.select([daemon.fd], [], [], 0)[0], daemon.read()), ([daemon.fd], b""))
    os.close(daemon.fd)


def main():
    equal("without a listener nobody gets the file", errno_of(Daemon), errno.ENOENT)
    Netlink().ask(K["KBROKER_CMD_LISTENER_NEW"],
                  attr(K["KBROKER_A_LISTENER_ADDRESS"], ADDRESS[0]) +
                  attr(K["KBROKER_A_LISTENER_PORT"], struct.pack(">H", ADDRESS[1])) +
                  attr(K["KBROKER_A_LISTENER_SASL"], b"\x08") + u32(K["KBROKER_A_LISTENER_UID"], 0))
    daemon = Daemon()
    for test in verdicts, sessions, clock, memory, ends:
        test(daemon)
    say(SECRET.decode() not in kernel_log(), "the log has no token")


run(main)
