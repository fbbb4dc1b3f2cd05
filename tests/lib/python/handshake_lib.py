# SPDX-License-Identifier: GPL-2.0-only
"""A TLS client that can stop at any byte of its handshake, and go on later."""
import contextlib
import socket
import ssl
import struct
import time

from tls_lib import HOST

# ApiVersions, version 0, with the correlation id 7; and how the response begins after its length
REQUEST, RESPONSE = struct.pack(">ihhih", 10, 18, 0, 7, -1), struct.pack(">ih", 7, 0)


class Handshake:
    """A client sends flights of messages, and hears from the server between them: two, or three if the server asks
    for another ClientHello. This one stops after so many bytes of a flight, counted from 0, but before its last byte:
    signatures, and so flights, differ in length. The flight after the last one has the length 0."""

    def __init__(self, port, tls, flight, count):
        self.began = time.monotonic()
        self.socket = socket.create_connection((HOST, port), 120)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.incoming, self.outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self.tls = tls.wrap_bio(self.incoming, self.outgoing, server_hostname="localhost")
        data = self.next_flight()
        for _ in range(flight):
            self.socket.sendall(data)
            data = self.next_flight()
        self.length = len(data)
        count = min(count, self.length - 1)
        self.socket.sendall(data[:count])
        self.rest = data[count:]

    def listen(self):
        data = self.socket.recv(1 << 16)
        if not data:
            raise EOFError
        self.incoming.write(data)

    def next_flight(self):
        while True:
            with contextlib.suppress(ssl.SSLWantReadError):
                self.tls.do_handshake()
                return self.outgoing.read()
            if self.outgoing.pending:
                return self.outgoing.read()
            self.listen()

    def is_served(self):
        """Go on. With TLS 1.3 a request leaves together with the handshake's last bytes."""
        asked, answer = False, b""
        try:
            while len(answer) < 10:
                try:
                    if not asked:
                        self.tls.do_handshake()
                        asked = self.tls.write(REQUEST)
                    answer += self.tls.read(10 - len(answer))
                except ssl.SSLWantReadError:
                    self.socket.sendall(self.rest + self.outgoing.read())
                    self.rest = b""
                    self.listen()
        except (OSError, EOFError):
            return False
        return answer[4:] == RESPONSE

    def is_ended(self):
        """Wait until the server closes the connection."""
        try:
            while self.socket.recv(1 << 16):
                pass
        except OSError as error:
            return isinstance(error, ConnectionResetError)
        return True

    def age(self):
        return time.monotonic() - self.began

    def close(self):
        self.socket.close()
