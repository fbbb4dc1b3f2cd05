# SPDX-License-Identifier: GPL-2.0-only
"""A relay before an S3 server on loopback, which counts the requests and can delay them."""
import contextlib
import re
import socket
import threading
import time

MIB = 1 << 20


class Relay:
    """It notes the method and the target of each request. A listing has the method LIST."""

    def __init__(self, port: int) -> None:
        self.port, self.delay = port, 0.0
        self.requests: list[tuple[str, str]] = []
        self.downloaded, self.lock = 0, threading.Lock()
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.endpoint = f"http://127.0.0.1:{self.listener.getsockname()[1]}"
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self) -> None:
        while True:
            client = self.listener.accept()[0]
            threading.Thread(target=self.serve, args=(client,), daemon=True).start()

    def serve(self, client: socket.socket) -> None:
        with client, socket.create_connection(("127.0.0.1", self.port)) as server:
            for each in client, server:
                each.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            back = threading.Thread(target=self.pass_responses, args=(server, client), daemon=True)
            back.start()
            with contextlib.suppress(OSError):
                self.pass_requests(client, server)
            with contextlib.suppress(OSError):
                server.shutdown(socket.SHUT_RDWR)
            back.join()

    def pass_requests(self, client: socket.socket, server: socket.socket) -> None:
        with client.makefile("rb") as stream:
            while head := stream.readline():
                while not head.endswith(b"\r\n\r\n") and (line := stream.readline()):
                    head += line
                method, target = head.decode().split()[:2]
                self.requests.append(("LIST" if "list-type=" in target else method, target))
                time.sleep(self.delay)
                server.sendall(head)
                length = re.search(rb"(?im)^content-length: *(\d+)", head)
                left = int(length[1]) if length else 0
                while left and (data := stream.read(min(left, MIB))):
                    server.sendall(data)
                    left -= len(data)

    def pass_responses(self, server: socket.socket, client: socket.socket) -> None:
        buffer = memoryview(bytearray(MIB))
        with contextlib.suppress(OSError):
            while size := server.recv_into(buffer):
                with self.lock:
                    self.downloaded += size
                client.sendall(buffer[:size])
        with contextlib.suppress(OSError):
            client.shutdown(socket.SHUT_RDWR)
