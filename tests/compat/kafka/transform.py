# SPDX-License-Identifier: GPL-2.0-only
"""transform --bootstrap-server against Apache Kafka: exactly once amid kills, and topics' configs.

    tests/system/serve/run tests/compat/kafka/transform.py [RECORDS [ROUNDS]]
"""
import os
import shutil
import subprocess
import sys

from serve_lib import PATIENCE, WORK, ends, is_open, run, sh
from serve_transform import SERVER, configs_of, create, exactly_once, produce, read, transform
from tap import equal
from waits import wait_for

RECORDS = int(sys.argv[1]) if sys.argv[1:] else 100000
ROUNDS = int(sys.argv[2]) if sys.argv[2:] else 3
JAVA = (shutil.which("java") or "java", "-Xmx512M", "-XX:TieredStopAtLevel=1", "-cp",
        f"{os.environ['KB_CACHE']}/kafka-peer/*")
SETTINGS = f"""node.id=0
process.roles=broker,controller
log.dirs={WORK}/kafka
listeners=PLAINTEXT://{SERVER},CONTROLLER://127.0.0.1:9093
controller.listener.names=CONTROLLER
controller.quorum.voters=0@127.0.0.1:9093
offsets.topic.replication.factor=1
offsets.topic.num.partitions=2
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
transaction.state.log.num.partitions=2
"""


class Kafka:
    def __init__(self):
        self.config = WORK / "kafka.properties"
        self.config.write_text(SETTINGS)
        sh(*JAVA, "kafka.tools.StorageTool", "format", "-t", "YmVuY2htYXJrLXBlZXItMQ", "-c",
           self.config)
        self.start()

    def start(self):
        with open(WORK / "kafka.log", "ab") as log:
            self.process = subprocess.Popen((*JAVA, "kafka.Kafka", self.config), stdout=log,
                                            stderr=log)
        wait_for(lambda: self.process.poll() is not None or is_open(9092), PATIENCE)
        if self.process.returncode is not None:
            raise RuntimeError((WORK / "kafka.log").read_text()[-2000:])

    def restart(self):
        self.process.kill()
        self.process.wait()
        self.start()


def configs():
    create("in", "out")
    create("dead", segment_ms=3600000)
    produce("in", ["1", "{", "3"])
    ends("a bad record becomes a dead letter",
         transform("in", "out", "--dead-letters", "dead", "--", "jq", "-c", "[.]"), 0, "in/0/1")
    equal("the others have their output", (read("out"), read("dead")),
          ([[b"[1]", b"[3]"]], [[b"{"]]))
    equal("dead letters do not expire, and their topic keeps its other configs",
          [configs_of("dead")[name] for name in ("retention.ms", "segment.ms")], ["-1", "3600000"])
    ends("--hold is refused", transform("in", "out", "--hold", "cat"), 1, "only kbroker has holds")
    ends("no topic is created", transform("in", "missing", "cat"), 1, "missing does not exist")


def main():
    kafka = Kafka()
    configs()
    exactly_once(RECORDS, ROUNDS, kafka.restart)


run(main)
