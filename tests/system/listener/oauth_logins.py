#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""Logins with tokens at a standalone broker: the set-up, rights, restarts and the status."""
import json
import os
import signal
import subprocess

from device_lib import DIR, batch, kbroker, run, topic
from listener_client import Connection
from monitor_lib import Monitor
from sasl_lib import bearer_verdict, handshake, is_served, produced, send_bearer, try_login
from tap import equal, say
from tls_lib import HOST, Client, clean_up, make_certificates, path, pid_file
from token_lib import CONFIG, Key, message, options, write_keys
from waits import comes_true, wait_for

ADDRESS, DENIED = (HOST, 9092), 29
AUTHORIZER = "authorizer.class.name"
ACLS = f"--config={AUTHORIZER}=StandardAuthorizer"
ADD = "listener", "add", "--sasl", "--sasl-mechanism=oauthbearer", "--sasl-mechanism=scram-sha-256"
KEY = Key("one")
ALICE = KEY.token()


def outcome(*argv):
    done = subprocess.run(("kbroker", *argv), input="secret", capture_output=True, text=True)
    return done.returncode, done.stdout + done.stderr


def verdict(token=ALICE, client=None):
    return bearer_verdict(send_bearer(client or Connection(ADDRESS), message(token)))


def session(token=ALICE, address=ADDRESS):
    client = Connection(address)
    if (said := verdict(token, client)) != "accepted":
        raise RuntimeError(said)
    return client


def status():
    probes = json.loads(kbroker("broker", "status", "--json"))["probes"]
    return "".join(f"{p['result']}: {p['reason']}" for p in probes if p["probe"] == "tokens")


def set_up(configs):
    for lacking, added in ("jwks.endpoint.url", configs), ("needs ACLs", [ACLS]):
        code, out = outcome(*ADD, f"{HOST}:9092")
        say(code == 1 and lacking in out, f"an incomplete set-up is refused: {lacking}", out)
        kbroker("broker", "alter", *added)
    kbroker("listener", "add", "--sasl", f"{HOST}:9095")
    equal("OAUTHBEARER is no default", handshake(Connection((HOST, 9095)), "OAUTHBEARER")[0], 33)
    kbroker(*ADD, f"{HOST}:9092")
    equal("a token works as soon as the listener is added", verdict(), "accepted")
    say("SCRAM-SHA-256,OAUTHBEARER" in kbroker("listener", "list"), "the list has the mechanism")
    large = KEY.token(groups=[f"group-{number}" for number in range(3000)])
    equal("a token with thousands of groups works", verdict(large), "accepted")
    bad = KEY.token(seconds=-100), KEY.token(aud="x"), KEY.token(iss="x"), Key("one").token()
    equal("bad ones do not", {verdict(token) for token in bad}, {"refused"})
    client = session(KEY.token(seconds=600))
    say(0 < client.lifetime <= 600000, "the session ends with the token")
    say(verdict(ALICE, client) == "accepted" and client.lifetime > 600000, "or with the next one")
    log = subprocess.check_output("dmesg", text=True)
    say("is refused: " in log and not any(part in log for each in bad for part in each.split(".")),
        "the log has reasons, but no tokens", log[-1000:])


def rights():
    topic("t")
    outcome("user", "add", "alice", "--password-file", "-")
    kbroker("broker", "alter", "--config", "super.users=User:alice")
    client, users = session(), []
    try_login(ADDRESS, "alice", "secret", clients=users)
    equal("a subject is not the super user of the same name",
          (produced(client, "t"), produced(users[0], "t")), (DENIED, 0))
    say("User:oauth:alice" in kbroker("connection", "list"), "its principal has a prefix")
    kbroker("acl", "add", "oauth:alice", "write", "topic:t")
    equal("ACLs apply to it",
          (produced(client, "t"), produced(session(KEY.token("bob")), "t")), (0, DENIED))
    kbroker("quota", "set", "--user", "oauth:alice", "--producer-byte-rate", "1")
    client.send_produce({"t": {0: batch([bytes(1000)])}})
    say(any(client.receive().data[-4:]), "and so do quotas")
    kbroker("quota", "remove", "--user", "oauth:alice")

    kbroker("broker", "alter", "--config", f"{CONFIG}principal.prefix=")
    client = session()
    equal("without a prefix it is that super user", produced(client, "t"), 0)
    equal("but never anonymous", verdict(KEY.token("ANONYMOUS")), "refused")
    say("same user and mechanism" in verdict(ALICE, users[0]), "a connection keeps its mechanism")
    kbroker("user", "delete", "alice")
    say(is_served(client), "the deletion of a password ends no session with a token")
    kbroker("broker", "alter", "--delete-config", f"{CONFIG}principal.prefix")


def without_acls():
    out = kbroker(*ADD, "0.0.0.0:9096", "--listener-user", "root")
    say("tokens without TLS" in out, "an unencrypted listener for other machines has a warning")
    busy, idle, chosen = session(), session(), session(address=(HOST, 9096))
    out = kbroker("broker", "alter", "--delete-config", AUTHORIZER)
    say("needs ACLs" in out and "failed: OAUTHBEARER needs ACLs" in status(),
        "the command and the status tell when ACLs are turned off", out)
    equal("no token acts as the broker's owner then",
          (is_served(busy), idle.closed(), verdict()), (False, True, "closed"))
    equal("unless the listener names that user", produced(chosen, "t"), 0)
    kbroker("broker", "restart")
    equal("a restart keeps both",
          (verdict(), verdict(ALICE, Connection((HOST, 9096)))), ("closed", "accepted"))
    kbroker("broker", "alter", ACLS)
    equal("logins return with the ACLs", (verdict(), status()), ("accepted", "ok: None"))


def from_file(configs):
    with open(path("server.properties"), "w", encoding="ascii") as file:
        print(f"log.dirs={DIR}", f"listeners=SASL_SSL://{HOST}:9093",
              f"ssl.keystore.certificate.chain={path('server.pem')}",
              f"ssl.keystore.key={path('server.key')}", "sasl.enabled.mechanisms=OAUTHBEARER",
              f"listener.name.sasl_ssl.oauthbearer.{CONFIG}sub.claim.name=azp",
              *(each.removeprefix("--config=") for each in (ACLS, *configs)), sep="\n", file=file)
    kbroker("broker", "restart", "--config", file.name)
    client = Client(9093)
    equal("Kafka's file sets up tokens with TLS",
          (verdict(KEY.token("x", azp="alice"), client), produced(client, "t")), ("accepted", 0))


def trouble(monitor):
    say(comes_true(lambda: ({"verdict": "accepted"}, 1) in monitor.series("kbroker_tokens_total")),
        "the metrics count logins")
    equal("and keys", [monitor.value(f"kbroker_token_{end}") for end in ("keys", "trouble")],
          [1, 0])
    os.unlink(path("keys"))
    kbroker("broker", "alter", "--config", f"{CONFIG}jwks.endpoint.refresh.ms=1000")
    wait_for(lambda: monitor.value("kbroker_token_trouble") == 1)
    say("ok: old keys" in status() and "warning: Tokens are checked with old" in monitor.notices(),
        "a failed fetch is a warning", status())
    with open(pid_file().replace("tlsd", "tokend"), encoding="ascii") as file:
        pid = int(file.read())
    os.kill(pid, signal.SIGSTOP)
    wait_for(lambda: monitor.value("kbroker_token_trouble") == 2, pause=10)
    say("failed: kbroker-tokend is not responding" in status(), "a hanging daemon is a problem")
    os.kill(pid, signal.SIGKILL)
    wait_for(lambda: "is not responding" not in status())
    code, out = outcome("broker", "status", "--check")
    say(code == 1 and "kbroker-tokend is not running" in out, "and so is a dead one", out)
    code, out = outcome(*ADD, f"{HOST}:9093")
    say(code == 1 and "in use by listener" in out and "not running" not in status(),
        "a repeated command adds no twin, but starts the daemon", out)
    kbroker("broker", "alter", "--config", "allow.everyone.if.no.acl.found=true")
    out = kbroker(*ADD, f"{HOST}:9097")
    say("cannot log in with tokens" in out and path("keys") in out and "everybody with a" in out,
        "a new listener has warnings of missing keys and of open ACLs", out)


def main():
    try:
        make_certificates()
        os.chmod(path(""), 0o755)
        configs = options(write_keys(path("keys"), KEY))
        set_up(configs)
        rights()
        without_acls()
        from_file(configs)
        with Monitor() as monitor:
            trouble(monitor)
    finally:
        clean_up()


run(main)
