# SPDX-License-Identifier: GPL-2.0-only
"""sockets_inside.py PORT: the server with blocking calls that the test of sockets runs inside."""
import errno
import fcntl
import select
import socket
import struct
import sys
import termios

PORT = int(sys.argv[1])
listener = socket.create_server(("0.0.0.0", PORT))
listener.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
with socket.socket() as inner:
    inner.connect(("127.0.0.1", PORT))
    print(listener.accept()[1][0])

with listener.accept()[0] as peer:
    for name, value in ((socket.TCP_KEEPIDLE, 71), (socket.TCP_KEEPINTVL, 72),
                        (socket.TCP_KEEPCNT, 73), (socket.TCP_USER_TIMEOUT, 740000)):
        peer.setsockopt(socket.SOL_TCP, name, value)
    print(*peer.getpeername(), *peer.getsockname())
    print(len(select.select([listener], [], [], 0)[0]))
    poll = select.poll()
    poll.register(peer, select.POLLRDHUP)
    poll.poll()
    print(*struct.unpack("i", fcntl.ioctl(peer, termios.FIONREAD, bytes(4))),
          peer.recv(9, socket.MSG_PEEK))

with listener.accept()[0] as peer:
    peer.send(peer.recv(1 << 20, socket.MSG_WAITALL))
    peer.shutdown(socket.SHUT_WR)
    try:
        print(peer.recv(1))
    except OSError as error:
        print(errno.errorcode[error.errno])

with listener.accept()[0] as peer:
    size = 0
    while select.select([], [peer], [], 0)[1]:
        size += peer.send(bytes(1 << 20), socket.MSG_DONTWAIT)
print(size)

with listener.accept()[0] as peer:
    peer.recv(1)
    peer.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
