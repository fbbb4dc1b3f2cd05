# SPDX-License-Identifier: GPL-2.0-only
"""Two sites for the tests of mirrors: Apache Kafka on this machine, and kbroker in the user-mode kernel, with a
link between them that can be cut. A test ends with run(main).

The test reaches both brokers directly, at their "bootstrap". Programs in the machine reach Kafka over the link, at
FAR, FAR_SASL (TLS, with PLAIN or SCRAM-SHA-256 for USER and PASSWORD) and FAR_TLS (TLS with a client's certificate).
"""
import contextlib
import os
import shlex
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import traceback

HERE = os.path.dirname(os.path.abspath(__file__))
TOP = os.path.abspath(f"{HERE}/../../../..")
sys.path += [f"{TOP}/tests/compat/interop", f"{TOP}/tests/lib/python"]
from machine import BUILD, Machine, free_port  # noqa: E402
from mirror_lib import Site  # noqa: E402
from tap import plan, say, skip_all  # noqa: E402
from waits import comes_true  # noqa: E402

JARS = os.path.join(os.environ.get("KBROKER_CACHE") or os.path.join(
    os.environ.get("XDG_CACHE_HOME") or os.path.expanduser("~/.cache"), "kbroker"), "kafka")
JAVA = ("java", "-Xmx1g", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", f"{JARS}/*")
FAR, FAR_SASL, FAR_TLS = "10.0.2.2:9092", "10.0.2.2:9093", "10.0.2.2:9094"
USER, PASSWORD, STORE_PASSWORD = "mirror", "open-sesame", "store-sesame"
# The mirror says this when Kafka 4 refuses the SCRAM login of an old librdkafka.
SCRAM_HINT = "librdkafka 2.6.1 or later"


class Link:
    """Leads from the machine to Kafka. "bytes" counts what has passed, in both directions."""

    def __init__(self, work, ports):
        self.lock, self.sockets, self.bytes = threading.Lock(), set(), 0
        self.refuses, self.passes = False, threading.Event()
        self.passes.set()
        self.forwards = []
        for far, port in ports.items():
            server = socket.create_server(f"{work}/link-{port}", family=socket.AF_UNIX)
            self.forwards.append(f"{far.split(':')[1]}:{server.getsockname()}")
            threading.Thread(target=self.accept, args=(server, port), daemon=True).start()

    def accept(self, server, port):
        while True:
            near, far = server.accept()[0], socket.socket()
            far.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            with self.lock:
                if self.refuses or far.connect_ex(("127.0.0.1", port)):
                    near.close()
                    far.close()
                    continue
                self.sockets |= {near, far}
            for pair in (near, far), (far, near):
                threading.Thread(target=self.copy, args=pair, daemon=True).start()

    def copy(self, source, target):
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 18):
                self.passes.wait()
                target.sendall(data)
                with self.lock:
                    self.bytes += len(data)
        with self.lock, contextlib.suppress(OSError):
            self.sockets.discard(source)
            target.shutdown(socket.SHUT_RDWR)

    def cut(self):
        """End all connections, drop what is under way, and refuse new ones."""
        with self.lock:
            self.refuses = True
            for sock in self.sockets:
                with contextlib.suppress(OSError):
                    sock.shutdown(socket.SHUT_RDWR)
        self.passes.set()

    def stall(self):
        """Keep the connections, and let nothing pass."""
        self.passes.clear()

    def mend(self):
        self.refuses = False
        self.passes.set()


def make_certificates(work):
    """ca.pem; server and client, each as .pem, .key and .p12; and Java's trust store trust.p12"""
    def call(*argv):
        subprocess.run(argv, cwd=work, check=True, capture_output=True)
    new = ("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2")
    call(*new, "-subj", "/CN=ca", "-keyout", "ca.key", "-out", "ca.pem")
    for name in "server", "client":
        call(*new, "-subj", f"/CN={name}", "-keyout", f"{name}.key", "-out", f"{name}.pem", "-CA", "ca.pem", "-CAkey", "ca.key",
             "-addext", "subjectAltName=IP:10.0.2.2,DNS:10.0.2.2", "-addext", "basicConstraints=CA:FALSE")
        call("openssl", "pkcs12", "-export", "-in", f"{name}.pem", "-inkey", f"{name}.key", "-out", f"{name}.p12",
             "-passout", f"pass:{STORE_PASSWORD}")
    call("keytool", "-importcert", "-noprompt", "-file", "ca.pem", "-keystore", "trust.p12", "-storepass", STORE_PASSWORD)


class Kafka(Site):
    """It is started, and answers after wait()."""

    def __init__(self, work, configs):
        port, controller = free_port(), free_port()
        super().__init__(f"127.0.0.1:{port}")
        self.work, self.port, self.process = work, port, None
        self.far = {far: free_port() for far in (FAR, FAR_SASL, FAR_TLS)}
        names = dict(zip(("FAR", "SASL", "TLS"), self.far))
        make_certificates(work)
        security = "org.apache.kafka.common.security"
        settings = {
            "process.roles": "broker,controller", "node.id": 1, "log.dirs": f"{work}/logs",
            "listeners": f"NEAR://{self.bootstrap},CONTROLLER://127.0.0.1:{controller}," +
                         ",".join(f"{name}://127.0.0.1:{self.far[far]}" for name, far in names.items()),
            "advertised.listeners": f"NEAR://{self.bootstrap}," + ",".join(f"{name}://{far}" for name, far in names.items()),
            "listener.security.protocol.map": "NEAR:PLAINTEXT,CONTROLLER:PLAINTEXT,FAR:PLAINTEXT,SASL:SASL_SSL,TLS:SSL",
            "inter.broker.listener.name": "NEAR", "controller.listener.names": "CONTROLLER",
            "controller.quorum.voters": f"1@127.0.0.1:{controller}",
            "ssl.keystore.location": f"{work}/server.p12", "ssl.keystore.password": STORE_PASSWORD,
            "ssl.truststore.location": f"{work}/trust.p12", "ssl.truststore.password": STORE_PASSWORD,
            "listener.name.tls.ssl.client.auth": "required", "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256",
            "listener.name.sasl.plain.sasl.jaas.config": f'{security}.plain.PlainLoginModule required user_{USER}="{PASSWORD}";',
            "listener.name.sasl.scram-sha-256.sasl.jaas.config": f"{security}.scram.ScramLoginModule required;",
            "offsets.topic.replication.factor": 1, "offsets.topic.num.partitions": 1,
            "transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1,
            "transaction.state.log.num.partitions": 1, "group.initial.rebalance.delay.ms": 0,
            "log.cleaner.backoff.ms": 500, "log.cleaner.dedupe.buffer.size": 1 << 22, "log.initial.task.delay.ms": 1000,
            # A broker that was killed can register again soon.
            "broker.session.timeout.ms": 4000, "broker.heartbeat.interval.ms": 500,
        } | configs
        with open(f"{work}/server.properties", "w", encoding="ascii") as file:
            file.writelines(f"{name}={value}\n" for name, value in settings.items())
        subprocess.run((*JAVA, "kafka.tools.StorageTool", "format", "-t", "AAAAAAAAAAAAAAAAAAAAAQ", "-c", file.name,
                        "--add-scram", f"SCRAM-SHA-256=[name={USER},password={PASSWORD}]"), check=True, capture_output=True)
        self.start()

    def start(self):
        with open(f"{self.work}/kafka.log", "ab") as log:
            self.process = subprocess.Popen((*JAVA, "kafka.Kafka", f"{self.work}/server.properties"), stdout=log, stderr=log)

    def wait(self):
        def listens():
            with socket.socket() as sock:
                return not sock.connect_ex(("127.0.0.1", self.port))
        if not comes_true(lambda: self.process.poll() is not None or listens(), 300) or self.process.poll() is not None:
            with open(f"{self.work}/kafka.log", encoding="utf-8", errors="replace") as log:
                raise RuntimeError("Apache Kafka does not start:\n" + log.read()[-3000:])

    def kill(self):
        self.process.kill()
        self.process.wait()


class Guest(Machine, Site):
    """The machine with its broker. It sees this machine's files, but for /dev/shm, and can write to "share"."""

    def __init__(self, link, name):
        self.link, self.port = link, free_port()
        Machine.__init__(self, "uml", f"{BUILD}/{name}")
        Site.__init__(self, self.bootstrap)
        self.start_broker()

    def plan(self, options):
        port = free_port()
        return f"127.0.0.1:{port}", [f"{port}:9092", f"{self.port}:7000", *self.link.forwards], [f"{HERE}/guest", self.share]

    def attempt(self, command):
        """The exit status and the output of a command for bash"""
        with socket.create_connection(("127.0.0.1", self.port), timeout=300) as sock, sock.makefile("rb") as stream:
            sock.sendall(command.encode())
            sock.shutdown(socket.SHUT_WR)
            return int(stream.readline()), stream.read().decode(errors="replace")

    def sh(self, command):
        status, output = self.attempt(command)
        if status:
            raise RuntimeError(f"{command}: {status}: {output}")
        return output

    def spawn(self, command, log):
        """Start a program, whose output is added to the file "log" of the machine. Returns its pid."""
        return int(self.sh(f"{command} >>{log} 2>&1 & echo $!"))

    def kill(self, pid, how="KILL"):
        self.sh(f"kill -{how} {pid}; while grep -qs '^State:.[^Z]' /proc/{pid}/status; do sleep 0.1; done")

    def write(self, path, text):
        self.sh(f"printf %s {shlex.quote(text)} >{path}")

    def start_broker(self):
        self.sh("mkdir -p /var/lib/kbroker/b && kbroker broker start --dir /var/lib/kbroker/b --listener PLAINTEXT://0.0.0.0:9092 "
                f"--advertised-listener {self.bootstrap}")

    def stop(self):
        self.attempt("kbroker broker stop")
        self.attempt("halt")
        return Machine.stop(self)


def run(main, name, configs=None):
    """The frame of a test: main(kafka, guest, link), with these configs of Kafka, and the plan. The certificates are
    in kafka.work."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    subprocess.run((f"{TOP}/tools/build/setup.sh", "kafka", "interop"), check=True)
    if not os.path.isdir(JARS):
        skip_all("Maven cannot fetch Apache Kafka")
    with tempfile.TemporaryDirectory(prefix="kbroker-mirrors.") as work:
        kafka = Kafka(work, configs or {})
        try:
            link = Link(work, kafka.far)
            guest = Guest(link, name)
            try:
                kafka.wait()
                main(kafka, guest, link)
            except Exception:  # the rest could not run: that is a failure, too
                say(False, "the test ran to its end", traceback.format_exc())
            say(not guest.stop(), "the kernel does not complain", guest.tail())
        finally:
            kafka.kill()
    sys.exit(plan())
