#!/usr/bin/env python3.15
# SPDX-License-Identifier: GPL-2.0-only
"""Takes orders over HTTP, and answers 202 once an order is stored."""
import json
import logging
import os
import signal
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import kbroker

LARGEST = 65536


class Hook(BaseHTTPRequestHandler):
    timeout = 10

    def read_order(self) -> tuple[bytes, bytes]:
        """Return the customer and the whole order."""
        length = int(self.headers.get("Content-Length", 0))
        if not 0 < length <= LARGEST:
            raise ValueError(f"an order needs a Content-Length from 1 to {LARGEST}")
        body = self.rfile.read(length)
        match json.loads(body):
            case {"id": str(name), "customer": str(customer)} if name and customer:
                return customer.encode(), body
        raise ValueError("an order needs an id and a customer, both as text")

    def do_POST(self) -> None:
        try:
            customer, order = self.read_order()
            orders.send(order, key=customer).wait(timeout=60)
        except ValueError as error:
            self.send_error(400, explain=str(error))
        except kbroker.Error as error:
            # The sender tries again. If the order was stored after all, its id shows the repeat.
            logging.error("%s", error)
            self.send_error(503)
        else:
            self.send_response(202)
            self.end_headers()


class Server(ThreadingHTTPServer):
    # Leaving the server's with block waits for the requests in progress.
    daemon_threads = False
    request_queue_size = 128


address = os.environ.get("ADDRESS", "127.0.0.1"), int(os.environ.get("PORT", 8000))
with kbroker.Producer("orders", wait=True) as orders, Server(address, Hook) as server:
    signal.signal(signal.SIGTERM, lambda *_: threading.Thread(target=server.shutdown).start())
    server.serve_forever()
    # If the broker is down, the last requests get 503 instead of delaying the shutdown.
    orders.stop_waiting()
