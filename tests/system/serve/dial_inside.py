# SPDX-License-Identifier: GPL-2.0-only
"""dial_inside.py HOST PORT: the program inside for the test of outgoing connections.

It gets its statements over a connection of its own, which also works while "exec" does not.
"""
import contextlib
import errno
import fcntl
import json
import os
import resource
import select
import signal
import socket
import struct
import sys
from concurrent.futures import ThreadPoolExecutor

TCP, SOCKET = socket.SOL_TCP, socket.SOL_SOCKET


def outcome(action, *arguments):
    """Returns the name of the call's error, or its result."""
    try:
        return action(*arguments)
    except OSError as error:
        return errno.errorcode[error.errno]


def begin(to):
    """Returns a socket that is connecting without blocking."""
    peer = socket.socket()
    peer.setblocking(False)
    if (error := peer.connect_ex(to)) != errno.EINPROGRESS:
        peer.close()
        raise OSError(error, os.strerror(error))
    return peer


def settled(peer):
    """Waits for the end of connect(), and returns the name of its error, or None."""
    poll = select.poll()
    poll.register(peer, select.POLLOUT)
    poll.poll()
    return errno.errorcode.get(peer.getsockopt(SOCKET, socket.SO_ERROR))


def signal_at_end(peer):
    """Asks for SIGIO, and returns a function that waits for it."""
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGIO])
    fcntl.fcntl(peer, fcntl.F_SETOWN, os.getpid())
    fcntl.fcntl(peer, fcntl.F_SETFL, os.O_ASYNC | os.O_NONBLOCK)
    return lambda: signal.sigwait([signal.SIGIO]).name


def interrupted(action, *arguments):
    def interrupt(*_):
        raise OSError(errno.EINTR, "alarm")

    signal.signal(signal.SIGALRM, interrupt)
    signal.setitimer(signal.ITIMER_REAL, 0.1)
    return outcome(action, *arguments)


def fill(to):
    """Opens connections until one fails, and returns them with the name of that error."""
    peers = []
    while not isinstance(peer := outcome(socket.create_connection, to), str):
        peers.append(peer)
    return peers, peer


@contextlib.contextmanager
def named(name):
    """Gives this process the name of another program."""
    with open("/proc/self/comm", "w") as comm:
        print(name, end="", file=comm, flush=True)
        yield
        print("python3", end="", file=comm, flush=True)


def storm(targets, count):
    """Leaves connections at each possible point, and returns how many it has begun."""
    def attempt(number):
        with contextlib.suppress(OSError), begin(targets[number % len(targets)]) as peer:
            steps = (lambda: peer.setsockopt(SOCKET, socket.SO_KEEPALIVE, 1),
                     lambda: select.select([], [peer], [], number % 7 / 1000),
                     lambda: peer.send(bytes(1 << 20)),
                     lambda: peer.shutdown(socket.SHUT_WR),
                     lambda: peer.connect_ex(targets[0]),
                     lambda: select.select([peer], [], [], number % 3 / 1000),
                     lambda: peer.recv(1000))
            for step in steps[:number // len(targets) % (len(steps) + 1)]:
                outcome(step)
            if number % 11 < 5:
                peer.setsockopt(SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        return 1

    with ThreadPoolExecutor(4) as pool:
        return sum(pool.map(attempt, range(count)))


resource.setrlimit(resource.RLIMIT_NOFILE, (4096, 4096))
with socket.create_connection(sys.argv[1:3]).makefile("rw") as test:
    for line in test:
        *statements, last = json.loads(line)
        exec("\n".join(statements))
        print(json.dumps(outcome(eval, last, globals())), file=test, flush=True)
