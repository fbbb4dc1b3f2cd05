# SPDX-License-Identifier: GPL-2.0-only
"""Shared by the tests tls*.py: a client logs in over TLS with each mechanism, and with a certificate.

A client is a command that gets BOOTSTRAP MECHANISM USER PASSWORD TOPIC COUNT. It writes so many records, one
each 20 ms, reads them, and prints "COUNT records". KBROKER_CA is the authority. With the mechanism SSL,
KBROKER_KEYSTORE has its key and certificate. Only User:alice may use the topics.
"""
import json
import os
import subprocess
from collections.abc import Callable, Sequence

from lib import HERE, kbroker, run
from tap import equal, say
from tls_lib import HOST, certificate, clean_up, listen, make_certificates, openssl, path
from waits import comes_true

SASL, CERTIFICATES = 9093, 9094
MECHANISMS = ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "SSL")
SESSION_MS = 3000


def prepare() -> None:
    make_certificates()
    certificate("alice", "client", subject="/O=Example/CN=Alice")
    openssl("pkcs8", "-topk8", "-nocrypt", "-in", "alice.key", "-out", "both.pem")
    with open(path("both.pem"), "a", encoding="ascii") as out, open(path("alice.pem"), encoding="ascii") as more:
        out.write(more.read())
    os.environ.update(KBROKER_CA=path("ca.pem"), KBROKER_KEYSTORE=path("both.pem"))
    subprocess.run(("kbroker", "user", "add", "alice", "--password-file", "-"), input=b"secret", check=True)
    kbroker("broker", "alter", "--config", "authorizer.class.name=StandardAuthorizer")
    kbroker("acl", "add", "alice", "all", "topic:*", "group:*")
    listen(SASL, "--sasl")
    listen(CERTIFICATES, "--client-ca", path("ca.pem"), "--principal-rules", "RULE:^CN=(.*?),O=Example$/$1/L")


def start(command: Sequence[str], topic: str, mechanism: str, password: str, count: int) -> subprocess.Popen[str]:
    kbroker("topic", "create", topic)
    port = CERTIFICATES if mechanism == "SSL" else SASL
    return subprocess.Popen([*command, f"{HOST}:{port}", mechanism, "alice", password, topic, str(count)],
                            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)


def each_mechanism(name: str, command: Sequence[str]) -> None:
    for mechanism in MECHANISMS:
        out = start(command, f"{name}-{mechanism}", mechanism, "secret", 5).communicate()[0]
        say("5 records" in out.splitlines(), f"{name}: {mechanism}", out[-2000:])
    out = start(command, f"{name}-wrong", "PLAIN", "wrong", 5).communicate()[0]
    say("invalid credentials with SASL mechanism PLAIN" in out, f"{name}: hears that a password is wrong", out[-2000:])


def again(name: str, command: Sequence[str]) -> None:
    """The broker would close a connection that is used after its session."""
    def has_lasted() -> bool:
        return any(row["age_ms"] - row["idle_ms"] > 2 * SESSION_MS for row in json.loads(kbroker("connection", "list", "--json")))
    kbroker("broker", "alter", "--config", f"connections.max.reauth.ms={SESSION_MS}")
    for mechanism in "PLAIN", "SCRAM-SHA-512":
        equal("no client is connected", comes_true(lambda: not json.loads(kbroker("connection", "list", "--json"))), True)
        client = start(command, f"{name}-again-{mechanism}", mechanism, "secret", 100000)
        lasted = comes_true(lambda: has_lasted() or client.poll() is not None, 300) and client.poll() is None
        client.kill()
        say(lasted, f"{name}: authenticates again with {mechanism}", client.communicate()[0][-2000:])
    kbroker("broker", "alter", "--delete-config", "connections.max.reauth.ms")


def run_logins(main: Callable[[], None]) -> None:
    def work() -> None:
        if not HERE:
            say(True, "logins # SKIP the broker needs listeners and users of its own")
            os.rmdir(path(""))
            return
        try:
            prepare()
            main()
        finally:
            clean_up()
    run(work)
