# SPDX-License-Identifier: GPL-2.0-only
"""NATS JetStream, the peer for work queues."""
import shutil
import urllib.request

from timed.servers import CACHE, DATA, Server

NATS = f"{CACHE}/nats-server/nats-server"


class Nats(Server):
    """A single server has the defaults. The servers of a cluster sync each write."""
    name = "NATS"

    def __init__(self, nodes: int) -> None:
        super().__init__()
        self.nodes, first = nodes, 4220 + 10 * nodes
        self.ports = range(first, first + nodes)

    def launch(self) -> None:
        routes = ", ".join(f'"nats://127.0.0.1:{port + 2000}"' for port in self.ports)
        sync = ", sync_interval: always" * (self.nodes > 1)
        for port in self.ports:
            path = f"{DATA}/nats-{port}"
            shutil.rmtree(path, ignore_errors=True)
            with open(f"{path}.conf", "w", encoding="utf-8") as file:
                file.write(f'server_name: "{port}"\nlisten: "127.0.0.1:{port}"\n'
                           f'http: "127.0.0.1:{port + 4000}"\n'
                           f'jetstream {{ store_dir: "{path}"{sync} }}\n')
                if self.nodes > 1:
                    file.write(f'cluster {{ name: bench, listen: "127.0.0.1:{port + 2000}", '
                               f'routes: [{routes}] }}\n')
            self.spawn(f"nats-{port}", [NATS, "-c", file.name])

    def wait_until_started(self) -> None:
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        for port in self.ports:
            url = f"http://127.0.0.1:{port + 4000}/healthz"
            self.wait_until(lambda: direct.open(url, timeout=10).close())

    def target(self) -> str:
        return f"127.0.0.1:{self.ports[0]}"
