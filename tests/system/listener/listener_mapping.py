#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# timeout: 600
"""Principals that act as Unix users: the command, modes with and without ACLs, changes that open
connections follow, and what a restart keeps.
"""
import errno
import json
import os
import struct
import subprocess

from device_lib import DEV, DIR, kbroker, opens_as, run
from listener_client import Connection, array, string
from sasl_lib import authenticate, produced
from tap import equal, say
from tls_lib import HOST, Client, Daemon, certificate, clean_up, context, listen, make_certificates, path
from waits import wait_for

PORT, TLS = 9094, 9093
DENIED, CREATE_TOPICS = 29, 19
AUTHORIZER = "authorizer.class.name"


def outcome(*argv, **options):
    done = subprocess.run(("kbroker",) + argv, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=100, **options)
    return done.returncode, done.stdout


def login(user):
    client = Connection((HOST, PORT))
    authenticate(client, user, "secret")
    return client


def rights(client, name):
    return ("r" if client.fetch(name, 0, 0, wait_ms=0)[0] != DENIED else "-") + ("w" if produced(client, name) != DENIED else "-")


def command():
    for argv, status, text in ((("map", "alice", "no-such-user"), 2, "has no user"), (("map", "*", "ann"), 1, "user of their listener"),
                               (("map", "ANONYMOUS", "ann"), 1, "user of their listener"), (("map", "a\tb", "ann"), 1, "control characters"),
                               (("map", "Group:a", "ann"), 2, "only users"), (("map", "x" * 512, "ann"), 2, "at most 511"),
                               (("unmap", "alice"), 1, "User:alice is not mapped")):
        got, out = outcome("user", *argv)
        say(got == status and text in out, f"refused: {' '.join(argv)[:40]!r}", out)
    equal("a user is mapped", outcome("user", "map", "user:alice", "ann"), (0, ""))
    kbroker("user", "map", "CN=Bob Lee,O=Example", "4002")
    equal("the list has names", [line.split() for line in kbroker("user", "mappings").splitlines()][-1], ["User:alice", "ann", "ann,readers"])
    equal("and as JSON numbers", json.loads(kbroker("user", "mappings", "--json")),
          [{"principal": "User:CN=Bob Lee,O=Example", "uid": 4002, "gid": 4002, "groups": []},
           {"principal": "User:alice", "uid": 4001, "gid": 4001, "groups": [4100]}])


def modes(alice, carol):
    equal("the owner, the group and the others of a topic", [rights(alice, name) for name in ("own", "shared", "closed")], ["rw", "r-", "--"])
    equal("a user that is not mapped is its listener's", [rights(carol, name) for name in ("own", "shared", "closed")], ["--"] * 3)
    kbroker("user", "map", "carol", "4002")
    equal("a mapping reaches an open connection", rights(carol, "closed"), "rw")
    kbroker("user", "map", "carol", "root")
    carol.send(CREATE_TOPICS, 2, array([string("made") + struct.pack(">ih", 1, 1) + array([]) + array([])]) + struct.pack(">i?", 60000, False))
    carol.receive()
    equal("so does another one; a topic belongs to the user who has created it", os.stat(f"{DEV}/made/0").st_uid, 0)
    end = carol.offset("closed", 0, -1)[2]
    carol.send_fetch({"closed": {0: end}})
    wait_for(lambda: any(row["in_flight"] for row in json.loads(kbroker("connection", "list", "--json"))))
    kbroker("user", "unmap", "carol")
    with open(f"{DEV}/closed/0", "w", encoding="ascii") as device:
        device.write("not for carol\n")
    equal("a Fetch that waits gets nothing after the mapping is deleted", carol.receive_fetch()[2]["closed", 0][::2], (DENIED, b""))
    make_certificates()
    certificate("bob", "client", subject="/O=Example/CN=Bob Lee")
    Daemon()
    listen(TLS, "--client-ca", path("ca.pem"))
    bob = Client(TLS, context("bob"))
    equal("a certificate is mapped, also at a listener of root", [rights(bob, name) for name in ("own", "closed")], ["--", "rw"])


def with_acls(alice, carol):
    kbroker("topic", "alter", "shared", "--mode", "0644")
    equal("without ACLs everybody has what the mode gives to others", rights(carol, "shared"), "r-")
    kbroker("broker", "alter", "--config", f"{AUTHORIZER}=StandardAuthorizer")
    equal("with them only those who are mapped", (rights(alice, "shared"), rights(carol, "shared")), ("r-", "--"))
    equal("and get a producer id", (alice.producer_id()[0], carol.producer_id()[0]), (0, 31))
    options = ["-b", f"{HOST}:{PORT}", "-X", "security.protocol=sasl_plaintext", "-X", "sasl.mechanism=SCRAM-SHA-256",
               "-X", "sasl.username=alice", "-X", "sasl.password=secret"]
    subprocess.run(["kcat", "-P", "-t", "own", "-X", "enable.idempotence=true"] + options, input=b"from kcat\n", timeout=100)
    got = subprocess.run(["kcat", "-C", "-e", "-q", "-t", "own", "-o", "-1"] + options, stdout=subprocess.PIPE, timeout=100).stdout
    equal("kcat needs no ACL for a topic of its Unix user", got, b"from kcat\n")
    kbroker("acl", "add", "alice", "write", "topic:shared")
    equal("an ACL adds to the mode", rights(alice, "shared"), "rw")
    kbroker("topic", "alter", "shared", "--mode", "0600")
    equal("another mode reaches an open connection", rights(alice, "shared"), "-w")
    kbroker("acl", "add", "alice", "read", "topic:own", "--deny")
    equal("an ACL that denies overrides the mode", rights(alice, "own"), "-w")
    devices()
    kbroker("broker", "alter", "--delete-config", AUTHORIZER)
    equal("without the authorizer it does not count at devices", opens_as(4001, f"{DEV}/own/0"), 0)


def devices():
    def opens(uid, name):
        return "".join("-" if opens_as(uid, f"{DEV}/{name}/0", flags) else letter for letter, flags in (("r", os.O_RDONLY), ("w", os.O_WRONLY)))

    equal("N7b: also at the devices", (opens(4001, "own"), opens_as(4001, f"{DEV}/own/0", os.O_RDWR)), ("-w", errno.EACCES))
    status, out = outcome("consume", "own", user=4001, group=4001)
    say(status == 1 and "an ACL denies it" in out, "the command says why", out)
    equal("an ACL that allows opens none", opens(4001, "shared"), "--")
    kbroker("topic", "create", "public", "--mode", "0666")
    kbroker("acl", "add", "alice", "write", "topic:pub*", "--deny", "--host", "127.0.0.1")
    equal("no ACL is needed, and one for an address does not count", (opens(4001, "public"), opens(4003, "public")), ("rw", "rw"))
    kbroker("acl", "add", "*", "write", "topic:pub*", "--deny")
    equal("a denial to everybody binds all but root", [opens(uid, "public") for uid in (4001, 4003, 0)], ["r-", "r-", "rw"])
    kbroker("broker", "alter", "--config", "super.users=User:alice")
    equal("and the users of super users", [opens(uid, "public") for uid in (4001, 4003)], ["rw", "r-"])
    kbroker("broker", "alter", "--delete-config", "super.users")
    kbroker("acl", "add", "alice", "read", "group:billing", "--deny")
    equal("a group is denied, by path and by ioctl, and only that one and to that user",
          [opens_as(4001, f"{DEV}/public/@billing"), opens_as(4001, f"{DEV}/public/all", group=b"billing"),
           opens_as(4001, f"{DEV}/public/@other"), opens_as(4003, f"{DEV}/public/@billing")], [errno.EACCES, errno.EACCES, 0, 0])


def restart():
    before = kbroker("user", "mappings")
    kbroker("broker", "stop")
    kbroker("broker", "start", "--dir", DIR, "--listener", f"SASL_PLAINTEXT://{HOST}:{PORT}")
    equal("a restart keeps the mappings", kbroker("user", "mappings"), before)
    equal("and they apply", [rights(login("alice"), name) for name in ("own", "closed")], ["rw", "--"])


def work():
    for name, options in ("own", ("--owner", "ann", "--mode", "0600")), ("shared", ("--group", "readers", "--mode", "0640")), \
                         ("closed", ("--owner", "4002", "--mode", "0600")):
        kbroker("topic", "create", name, *options)
    for user in "alice", "carol":
        outcome("user", "add", user, "--password-file", "-", input="secret")
    kbroker("listener", "add", "--sasl", f"{HOST}:{PORT}", "--listener-user", "nobody")
    command()
    alice, carol = login("alice"), login("carol")
    modes(alice, carol)
    with_acls(alice, carol)
    restart()


def main():
    added = {"/etc/passwd": "ann:x:4001:4001::/:/bin/false\n", "/etc/group": "ann:x:4001:\nreaders:x:4100:ann\n"}
    for name, lines in added.items():
        with open(name, encoding="utf-8") as old, open(path(os.path.basename(name)), "w", encoding="utf-8") as new:
            new.write(old.read() + lines)
        subprocess.run(["mount", "--bind", new.name, name], check=True)
    try:
        work()
    finally:
        subprocess.run(["umount", *added], check=False)
        clean_up()


run(main)
