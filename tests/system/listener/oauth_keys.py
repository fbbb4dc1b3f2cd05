#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# clock: simulated
"""kbroker-tokend follows the provider's keys through rotations, outages and restarts."""
import os
import shutil
import signal
import subprocess
import tempfile
import time
from pathlib import Path

from device_lib import kbroker, run
from listener_client import Connection
from sasl_lib import bearer_verdict, send_bearer
from tap import equal, say
from token_lib import CONFIG, Key, Provider, key_set, message, write_keys
from waits import comes_true, wait_for

SAVED, WORK = Path("/var/lib/kbroker-tokend/keys/kbroker.json"), tempfile.mkdtemp()
KEYS = [Key(f"key{n}") for n in range(3)]
ONE, TWO, THREE = (key.token() for key in KEYS)
UNKNOWN = KEYS[0].token(header={"kid": "unknown"})
provider = Provider(WORK, KEYS[0])


def begin(data):
    return send_bearer(Connection(("127.0.0.1", 9092)), data)


def verdicts(*tokens):
    return [bearer_verdict(client) for client in [begin(message(token)) for token in tokens]]


def alter(config):
    kbroker("broker", "alter", f"--config={CONFIG}{config}")


def daemon():
    return int(Path(f"/run/kbroker/tokend-{os.stat('/proc/self/ns/net').st_ino}.pid").read_text())


def explained(token):
    return subprocess.run(("kbroker", "oauth", "check"), input=token, text=True, check=False,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT).stdout


def messages():
    auth, odd = f"auth=Bearer {ONE}\1", KEYS[0].token("a,b=c")
    for wanted, texts in {
            "accepted": [f"n,a=alice,\1{auth}\1", f"y,,\1host=x\1{auth}logicalCluster=a b\1\1",
                         f"n,a=a=2Cb=3Dc,\1auth=bearer  {odd}\r\n\1\1"],
            "refused": ["", ONE, "n,,\1\1", f"n,a=root,\1{auth}\1", f"n,a=alice\0,\1{auth}\1",
                        f"n,a={'a' * 300},\1{auth}\1", f"p=tls-unique,,\1{auth}\1",
                        f"n,,\1{auth}", f"n,,\1{auth}\1x", f"n,,\1{auth}{auth}\1",
                        f"n,,\1auth=Basic {ONE}\1\1", f"n,,\1auth=Bearer {ONE}\0\1\1"]}.items():
        equal(f"messages that are {wanted}",
              [bearer_verdict(begin(text.encode())) for text in texts], [wanted] * len(texts))


def rotation():
    foreign = KEYS[1].token(iss="other")
    equal("known keys and foreign issuers cause no fetch",
          (verdicts(ONE, foreign), len(provider.requests)), (["accepted", "refused"], 1))
    equal("tokens of an unknown key are refused", set(verdicts(*[UNKNOWN] * 30)), {"refused"})
    say(len(provider.requests) <= 3, "they share their fetches", provider.requests)
    provider.body = key_set(*KEYS[:2])
    equal("a new key works at its first use, even right after those", verdicts(TWO), ["accepted"])
    provider.body = key_set(KEYS[1])
    os.kill(daemon(), signal.SIGHUP)
    say(comes_true(lambda: verdicts(ONE) == ["refused"]), "SIGHUP drops a withdrawn key")
    provider.body = key_set(KEYS[0])
    alter("jwks.endpoint.refresh.ms=30000")
    say(comes_true(lambda: verdicts(TWO) == ["refused"], 90, 10), "so does the regular fetch")
    alter("jwks.endpoint.refresh.ms=3600000")


def stall():
    count = len(provider.requests)
    provider.answers.clear()
    waiting = [begin(message(UNKNOWN)) for _ in range(70)]
    wait_for(lambda: len(provider.requests) > count)
    equal("a stalled fetch holds up no other login", verdicts(ONE), ["accepted"])
    states = [path.read_text() for path in Path(f"/proc/{daemon()}/task").glob("*/status")]
    say(len(states) > 1 and all(line in state for state in states for line in
                                ("CapPrm:\t" + "0" * 16, "NoNewPrivs:\t1")),
        "no thread of the daemon has a capability", *states)
    equal("those who wait for it may try again", set(map(bearer_verdict, waiting)), {"closed"})
    provider.body = key_set(KEYS[0], KEYS[2])
    client = begin(message(THREE))
    verdicts(ONE)
    provider.answers.set()
    equal("an answer that is older than a token does not refuse it", bearer_verdict(client),
          "accepted")


def outage():
    provider.status = 503
    wanted = ["accepted", "closed"]
    equal("the last keys serve while the provider fails", verdicts(ONE, TWO), wanted)
    kbroker("broker", "restart")
    equal("also after a restart", verdicts(ONE, TWO), wanted)
    text = explained(ONE)
    say("accepted" in text and "saved keys" in text and "503" in text, "the check says so", text)
    alter("jwks.max.age.ms=60000")
    count = len(provider.requests)
    time.sleep(61)
    say(len(provider.requests) - count < 15, "the fetches back off", provider.requests[count:])
    equal("keys that are too old serve nobody", verdicts(ONE), ["closed"])
    kbroker("broker", "restart")
    equal("a restart does not renew them", verdicts(ONE), ["closed"])
    say("undecided" in explained(ONE), "the check agrees")
    alter("jwks.max.age.ms=86400000")
    equal("a higher age brings them back", verdicts(ONE), ["accepted"])
    alter(f"jwks.endpoint.url={provider.url}2")
    equal("they do not count for another URL", verdicts(ONE), ["closed"])
    alter(f"jwks.endpoint.url={provider.url}")
    os.truncate(SAVED, SAVED.stat().st_size - 5)
    kbroker("broker", "restart")
    equal("a damaged file is ignored", verdicts(ONE), ["closed"])
    provider.status = 200
    say(comes_true(lambda: verdicts(ONE) == ["accepted"], 60, 1), "logins return with the provider")


def hang():
    second = subprocess.run(("kbroker-tokend", "--daemon"), capture_output=True, check=False)
    equal("a second daemon is no error with --daemon", second.returncode, 0)
    os.kill(daemon(), signal.SIGSTOP)
    kbroker("broker", "restart")
    equal("a restart replaces a daemon that hangs", verdicts(ONE), ["accepted"])


def file():
    alter("jwks.endpoint.url=" + write_keys(f"{WORK}/keys", KEYS[1]))
    equal("a file replaces the provider", verdicts(ONE, TWO), ["refused", "accepted"])
    heir = Key(KEYS[1].kid)
    write_keys(f"{WORK}/keys", heir)
    token = heir.token()
    equal("a new key with the old id works at its first use", verdicts(token), ["accepted"])
    write_keys(f"{WORK}/keys")
    say(comes_true(lambda: verdicts(token) == ["closed"], 60, 5), "an empty set withdraws all keys")


def rights():
    url = write_keys(f"{WORK}/private", KEYS[0])
    os.chmod(f"{WORK}/private", 0o660)
    alter(f"jwks.endpoint.url={url}")
    equal("the daemon cannot read root's files", verdicts(ONE), ["closed"])
    say("all users must be able" in explained(ONE), "the check names that cause")
    os.chmod(f"{WORK}/private", 0o644)
    kbroker("listener", "delete", "127.0.0.1:9092")
    say("valid, but cannot log in" in explained(ONE), "the check also judges the broker's set-up")


def main():
    os.chmod(WORK, 0o755)
    SAVED.unlink(missing_ok=True)
    kbroker("broker", "alter", *provider.options())
    kbroker("listener", "add", "--sasl", "--sasl-mechanism=oauthbearer", "--listener-user=nobody",
            "127.0.0.1:9092")
    for part in messages, rotation, stall, outage, hang, file, rights:
        part()
    shutil.rmtree(WORK)


run(main)
