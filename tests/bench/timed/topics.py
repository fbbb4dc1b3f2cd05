# SPDX-License-Identifier: GPL-2.0-only
"""Create and delete topics on kbroker and on Kafka, with the same requests."""
import contextlib
import itertools
import socket
import struct
from collections.abc import Iterator

from timed.servers import PATIENCE, Server

CREATE_TOPICS, DELETE_TOPICS, VERSION = 19, 20, 3
TIMEOUT = struct.pack(">i", PATIENCE * 1000)
NUMBERS = itertools.count()


def string(text: str) -> bytes:
    return struct.pack(">h", len(text)) + text.encode()


def ask(server: Server, key: int, name: str, rest: bytes) -> None:
    """Both requests begin with a list of topics, and both responses with a list of errors."""
    request = struct.pack(">hhihi", key, VERSION, 0, 0, 1) + string(name) + rest
    host, port = server.target().split(":")
    with socket.create_connection((host, int(port)), PATIENCE) as link, link.makefile("rb") as file:
        link.sendall(struct.pack(">i", len(request)) + request)
        response = file.read(int.from_bytes(file.read(4), "big"))
    error = response.partition(string(name))[2]
    if not error.startswith(bytes(2)):
        verb = "create" if key == CREATE_TOPICS else "delete"
        raise SystemExit(f"{server.name} does not {verb} the topic {name}: {error!r}")


def create_topic(server: Server, partitions: int, replicas: int = 1,
                 more: dict[str, int | str] | None = None) -> str:
    """Return the name of a new topic. Without more configs, only kbroker syncs it."""
    name = f"field{next(NUMBERS)}"
    configs = {"file.delete.delay.ms": 0, "min.insync.replicas": min(replicas, 2)} | (more or {})
    pairs = b"".join(string(key) + string(str(value)) for key, value in configs.items())
    ask(server, CREATE_TOPICS, name,
        struct.pack(">ihii", partitions, replicas, 0, len(configs)) + pairs + TIMEOUT + b"\0")
    return name


def delete_topic(server: Server, name: str) -> None:
    ask(server, DELETE_TOPICS, name, TIMEOUT)
    server.wait_until_deleted(name)


@contextlib.contextmanager
def topic(server: Server, partitions: int, replicas: int = 1) -> Iterator[str]:
    name = create_topic(server, partitions, replicas)
    try:
        yield name
    finally:
        delete_topic(server, name)
