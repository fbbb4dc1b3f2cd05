# SPDX-License-Identifier: GPL-2.0-only
"""Logins with tokens, whose keys are in a file of the host or at a provider."""
import re

from sasl_lib import bearer_verdict, produced, send_bearer
from serve_clients import connect
from serve_lib import HOME, PATIENCE, TOP, WORK, Broker, call, ends, run
from tap import equal, say
from token_lib import ISSUER, Key, Provider, message, options, write_keys
from waits import comes_true

TOKENS = "--sasl", "--sasl-mechanism=oauthbearer", "--listener-user=0"
OLD, NEW = Key("old"), Key("new")


def gets(key, verdict):
    data = message(key.token())
    return comes_true(lambda: bearer_verdict(send_bearer(connect(), data)) == verdict, PATIENCE)


def from_file():
    with Broker("-d", "file", *TOKENS, *options(write_keys(HOME / "keys", OLD))) as broker:
        say(gets(OLD, "accepted"), "a token of a key in the host's file logs in")
        write_keys(HOME / "keys", NEW)
        say(gets(NEW, "accepted"), "the broker follows that file")
        ends("the check runs inside", broker.exec("kbroker", "oauth", "check", given=OLD.token()),
             1, "the provider has 'new'")
        broker.sh("""printf '#!/bin/sh\\nkill -9 $$' >/tmp/dies; chmod +x /tmp/dies
            mount --bind /tmp/dies $(type -P kbroker-tokend); kill -9 $(pidof kbroker-tokend)""")
        broker.says("kbroker-tokend could not be restarted")
        broker.sh("umount -l $(type -P kbroker-tokend)")
        say(gets(NEW, "accepted"), "a killed daemon returns, also if its first start is killed")


def from_provider():
    provider = Provider(WORK, OLD, name="host.internal")
    words = "-d", "provider", *TOKENS, *provider.options()
    ends("a provider needs --outbound", call(*words), 1, "add --outbound")
    ends("localhost is not the host", call("--outbound", *TOKENS, *options("https://localhost/")),
         1, "host.internal")
    with Broker("--outbound", *words) as broker:
        say(gets(OLD, "accepted"), "the keys come from the provider")
        equal("no warning is about them", "tokend" in broker.said(), False)
    provider.status = 503
    with Broker("--outbound", *words) as broker:
        say(gets(OLD, "accepted"), "the disk keeps them for a start during an outage")
        say(broker.says("status 503"), "the launcher warns of that")


def from_manual():
    page = (TOP / "Documentation/operate/oauth.rst").read_text().replace("\\\n", "")
    example = re.search(r"^  kbroker-serve (--sasl .*)", page, re.M)[1]
    write_keys(HOME / "keys.json", OLD)
    words = example.replace("$PWD", str(HOME)).replace("$realm", ISSUER).split()
    with Broker("-d", "manual", *words) as broker:
        broker.sh("kbroker topic create orders")
        broker.sh("kbroker acl add User:oauth:alice write topic:orders")
        for subject, error in ("alice", 0), ("stranger", 29):
            client = send_bearer(connect(), message(OLD.token(subject)))
            equal(f"the manual's example answers a write of {subject} with {error}",
                  (bearer_verdict(client), produced(client, "orders")), ("accepted", error))


run(from_manual, from_file, from_provider)
