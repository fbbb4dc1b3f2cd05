# SPDX-License-Identifier: GPL-2.0-only
"""A client of NATS JetStream that makes its server work as little as the protocol allows: thousands of
records are published before their acknowledgements are read, and pulled without acknowledging any."""
import json
import socket
from typing import Any

# Records that wait for their acknowledgement, as with NATS's own client for Go; and those of one pull
WINDOW, PULL = 4000, 10000
INBOX = b"inbox"


class JetStream:
    """A connection to a server on this machine."""

    def __init__(self, port: int, timeout: float) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), timeout)
        self.replies = self.socket.makefile("rb", 1 << 20)
        self.version: str = json.loads(self.replies.readline().removeprefix(b"INFO "))["version"]
        self.socket.sendall(b'CONNECT {"verbose": false, "pedantic": false}\r\nSUB %s 1\r\n' % INBOX)
        self.consumers = 0

    @staticmethod
    def message(subject: str, payload: bytes) -> bytes:
        return b"PUB %s %s %d\r\n%s\r\n" % (subject.encode(), INBOX, len(payload), payload)

    def receive(self) -> bytes:
        """The payload of the next message"""
        while True:
            line = self.replies.readline()
            if line.startswith(b"MSG "):
                return self.replies.read(int(line.rsplit(None, 1)[1]) + 2)[:-2]
            if line.startswith(b"PING"):
                self.socket.sendall(b"PONG\r\n")
            elif not line.startswith(b"INFO "):
                raise SystemExit(f"NATS says {line!r}")

    def ask(self, subject: str, request: dict[str, Any]) -> None:
        self.socket.sendall(self.message(f"$JS.API.{subject}", json.dumps(request).encode()))
        answer = json.loads(self.receive())
        if "error" in answer:
            raise SystemExit(f"NATS refuses {subject}: {answer['error']}")

    def create(self, stream: str) -> None:
        self.ask(f"STREAM.CREATE.{stream}", {"name": stream, "subjects": [stream], "storage": "file"})

    def produce(self, stream: str, size: int, records: int) -> None:
        one = self.message(stream, b"x" * size)
        for done in range(0, records, WINDOW):
            count = min(WINDOW, records - done)
            self.socket.sendall(one * count)
            for _ in range(count):
                if b'"error"' in (answer := self.receive()):
                    raise SystemExit(f"NATS refuses a record: {answer!r}")

    def consume(self, stream: str, size: int, records: int) -> None:
        """From the first record on"""
        self.consumers += 1
        name = f"c{self.consumers}"
        self.ask(f"CONSUMER.DURABLE.CREATE.{stream}.{name}",
                 {"stream_name": stream, "config": {"durable_name": name, "ack_policy": "none", "mem_storage": True}})
        for done in range(0, records, PULL):
            count = min(PULL, records - done)
            self.socket.sendall(self.message(f"$JS.API.CONSUMER.MSG.NEXT.{stream}.{name}", b"%d" % count))
            for _ in range(count):
                if len(value := self.receive()) != size:
                    raise SystemExit(f"NATS returns something else than a record: {value!r}")
        # or it would be told of each record that is produced later
        self.socket.sendall(self.message(f"$JS.API.CONSUMER.DELETE.{stream}.{name}", b""))
        self.receive()
