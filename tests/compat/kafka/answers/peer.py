# SPDX-License-Identifier: GPL-2.0-only
"""Apache Kafka, as one node or as a cluster, on the loopback address."""
import atexit
import socket
import subprocess

from machine import free_port
from waits import wait_for


class Kafka:
    """Each node is a broker, and the first is the controller, too."""

    def __init__(self, jars, work, count, configs):
        ports = set()
        while len(ports) <= count:
            ports.add(free_port())
        self.controller, *self.ports = ports
        self.java = ("java", "-Xmx1g", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC",
                     "-cp", f"{jars}/*")
        self.processes = [self.start(f"{work}/{number}", (*configs, *self.settings(number)))
                          for number in range(1, count + 1)]

    def settings(self, number):
        roles, listeners = "broker", f"PLAINTEXT://127.0.0.1:{self.ports[number - 1]}"
        if number == 1:
            roles += ",controller"
            listeners += f",CONTROLLER://127.0.0.1:{self.controller}"
        return (f"node.id={number}", f"process.roles={roles}", f"listeners={listeners}",
                "controller.listener.names=CONTROLLER",
                f"controller.quorum.voters=1@127.0.0.1:{self.controller}",
                *(f"{topic}.replication.factor={len(self.ports)}" for topic in (
                    "offsets.topic", "transaction.state.log", "share.coordinator.state.topic")),
                *(["default.replication.factor=3"] if len(self.ports) > 1 else []),
                "transaction.state.log.min.isr=1", "share.coordinator.state.topic.min.isr=1",
                "share.coordinator.state.topic.num.partitions=1",
                "group.coordinator.append.linger.ms=0", "share.coordinator.append.linger.ms=0")

    def start(self, home, configs):
        with open(f"{home}.properties", "w", encoding="ascii") as file:
            print(*configs, f"log.dirs={home}", sep="\n", file=file)
        with open(f"{home}.log", "wb") as log:
            subprocess.run((*self.java, "kafka.tools.StorageTool", "format", "-t",
                            "AAAAAAAAAAAAAAAAAAAAAQ", "-c", file.name),
                           stdout=log, stderr=log, check=True)
            process = subprocess.Popen((*self.java, "kafka.Kafka", file.name),
                                       stdout=log, stderr=log)
        atexit.register(process.kill)
        return process

    def listens(self, port):
        if any(process.poll() is not None for process in self.processes):
            raise SystemExit("Apache Kafka does not start")
        with socket.socket() as sock:
            return not sock.connect_ex(("127.0.0.1", port))

    def wait(self):
        wait_for(lambda: all(map(self.listens, self.ports)), 300)

    def stop(self, number):
        self.processes[number - 1].terminate()
        self.processes[number - 1].wait()

    def kill(self):
        for process in self.processes:
            process.kill()
            process.wait()
