#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# timeout: 600
"""Clients without a Unix user, and principals that act as one: the command, modes with and without
ACLs, changes that open connections follow, and what a restart keeps.
"""
import errno
import json
import os
import struct
import subprocess

from config_client import BROKER, GROUP, SET, TOPIC, Configs
from device_lib import DEV, DIR, kbroker, opens_as, run
from group_client import compact_array
from listener_client import array, string
from queue_lib import REJECT, Worker, configure, dead_letters, put
from queue_view_lib import described
from sasl_lib import authenticate, produced, set_password, try_login
from share_client import ShareConsumer
from tap import equal, say
from tls_lib import HOST, Client, Daemon, certificate, clean_up, context, listen, make_certificates, path
from waits import wait_for

PORT, TLS, OPEN = 9094, 9093, 9092
DENIED, GROUP_DENIED, CLUSTER_DENIED, NON_EMPTY_GROUP = 29, 30, 31, 68
CREATE_TOPICS, DELETE_TOPICS, WRITE_MARKERS = 19, 20, 27
LETTERS = "errors.deadletterqueue.topic.name"
AUTHORIZER = "authorizer.class.name"


def outcome(*argv, **options):
    done = subprocess.run(("kbroker",) + argv, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=100, **options)
    return done.returncode, done.stdout


def login(user, port=PORT):
    client = Configs((HOST, port))
    authenticate(client, user, "secret")
    return client


def rights(client, name):
    return ("r" if client.fetch(name, 0, 0, wait_ms=0)[0] != DENIED else "-") + ("w" if produced(client, name) != DENIED else "-")


def create(client, name):
    client.send(CREATE_TOPICS, 2, array([string(name) + struct.pack(">ih", 1, 1) + array([]) * 2]) +
                struct.pack(">i?", 60000, False))
    client.receive()


def delete(client, name):
    client.send(DELETE_TOPICS, 1, array([string(name)]) + struct.pack(">i", 60000))
    return struct.unpack(">h", client.receive().data[-2:])[0]


def abort(client, name):
    """Write a marker, as kafka-transactions.sh does, and return the error."""
    part = bytes([len(name) + 1]) + name.encode() + compact_array([bytes(4)]) + b"\0"
    marker = struct.pack(">qh?", 7, 0, False) + compact_array([part]) + bytes(4) + b"\0"
    client.send(WRITE_MARKERS, 1, b"\0" + compact_array([marker]) + b"\0")
    return struct.unpack(">h", client.receive().data[-6:-4])[0]


def all_rights(client, name):
    """These are reading, writing, describing and altering."""
    try:
        sees = client.configs((TOPIC, name)) and "d"
    except RuntimeError:
        sees = "-"
    alters = client.alter((TOPIC, name), SET, "retention.ms", "-1") != DENIED
    return rights(client, name) + sees + ("a" if alters else "-")


def default_rights(client):
    kbroker("topic", "create", "older")
    for options in ("--group 4100 --mode 0640", "--owner 4001 --mode 0600",
                    "--owner 0 --group 0 --mode 0660"):
        kbroker("broker", "alter", *options.split())
        create(client, "its")
        kbroker("topic", "create", "private", "--mode", "0640" if "0640" in options else "0600")
        equal(f"with {options} for the broker, a client has its own topic, but no private one",
              [all_rights(client, "its"), all_rights(client, "private"), delete(client, "its")],
              ["rwda", "----", 0])
        kbroker("topic", "delete", "private", "--now")
        if "--owner" not in options:
            equal("and keeps the older topics", all_rights(client, "older"), "rwda")
    equal("it can name a dead-letter topic", client.alter((GROUP, "q"), SET, LETTERS, "named"), 0)
    client.alter((GROUP, "q"), SET, "share.auto.offset.reset", "earliest")
    put("older", b"job")
    consumer = ShareConsumer("q", ["older"]).join()
    consumer.finish(consumer.take(1), REJECT)
    dead_letters("named", 1)
    consumer.close()
    equal("and use it", all_rights(client, "named"), "rwda")


def set_rights(client):
    kbroker("topic", "create", "t")
    client.commit("g", {"t": {0: 0}})
    client.commit("other", {"older": {0: 0}})
    for options, wanted in (("--owner root --mode 0600", "----"), ("--mode 0660", "rwda"),
                            ("--mode 0644", "r-d-"), ("--mode 0602", "-wd-"),
                            ("--mode 0666", "rwd-"), ("--mode 0660 --group 4100", "----"),
                            ("--group root", "rwda"), ("--owner 4001", "----")):
        kbroker("topic", "alter", "t", *options.split())
        equal(f"{options} binds a client without a Unix user", all_rights(client, "t"), wanted)
    equal("which neither deletes the topic nor ends its transactions",
          [delete(client, "t"), abort(client, "t"), abort(client, "older")],
          [DENIED, CLUSTER_DENIED, 0])
    equal("nor sees, commits or deletes its offsets",
          [client.committed("g", {"t": [0]})[1]["t", 0][3], client.commit("g", {"t": {0: 1}}),
           client.delete_offsets("g", {"t": [0]})[1]], [DENIED, *[{("t", 0): DENIED}] * 2])
    equal("nor redirects its dead letters", client.alter((GROUP, "jobs"), SET, LETTERS, "older"),
          CLUSTER_DENIED)
    put("t", b"secret")
    create(client, "dlq.t.jobs")
    configure("shared", f"{LETTERS}=named")
    for group in "jobs", "shared":
        with Worker("t", group) as worker:
            worker.take()
            worker.ack(REJECT)
            wait_for(lambda group=group: (queue := described(group)["queue"])["stuck_partitions"] or
                     queue["dead_letters"])
    equal("nor reads them in a topic that it has created, or shares",
          (rights(client, "dlq.t.jobs")[0], described("shared")["queue"]["dead_letters"]), ("-", 0))
    wait_for(lambda: client.delete("jobs") != {"jobs": NON_EMPTY_GROUP})
    equal("it deletes only the groups of other topics", client.delete("g", "jobs", "other"),
          {"g": GROUP_DENIED, "jobs": GROUP_DENIED, "other": 0})
    kbroker("topic", "delete", "t")
    kbroker("topic", "undelete", "t")
    equal("an undeleted topic keeps its rights", all_rights(client, "t"), "----")
    kbroker("listener", "add", f"{HOST}:9095", "--listener-user", "root")
    equal("--listener-user grants them", all_rights(Configs((HOST, 9095)), "t"), "rwda")


def without_user():
    kbroker("broker", "alter", "--config", "offsets.topic.num.partitions=1")
    kbroker("listener", "add", f"PLAINTEXT://{HOST}:{OPEN}")
    client = Configs((HOST, OPEN))
    wait_for(lambda: not client.find("g")[0] and not client.committed("g", None)[0])
    default_rights(client)
    kbroker("topic", "create", "original")
    kbroker("topic", "copy", "original", "copy")
    for name in "_transform_stops", "dlq.redriven":
        kbroker("topic", "create", name, "--mode", "0644")
    equal("the topics with the tools' notes do not keep a client from changing broker configs",
          client.alter((BROKER, ""), SET, "num.partitions", "1"), 0)
    kbroker("topic", "alter", "dlq.redriven", "--mode", "0600")
    equal("unless one gets another mode",
          client.alter((BROKER, ""), SET, "num.partitions", "1"), CLUSTER_DENIED)
    kbroker("topic", "delete", "dlq.redriven", "--now")
    set_rights(client)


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
    create(carol, "made")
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


def super_users():
    def changes(client):
        return [set_password(client, "erin", "secret", 256),
                client.alter((BROKER, ""), SET, "num.partitions", "1")]

    kbroker("listener", "add", "--sasl", f"{HOST}:9096")
    outcome("user", "add", "dora", "--password-file", "-", input="secret")
    dora, refused = login("dora", 9096), [CLUSTER_DENIED] * 2
    equal("a login does not allow changing users and broker configs", changes(dora), refused)
    say("--config super.users=User:" in dora.message, "the refusal names the remedy", dora.message)
    certificate("dora", "client", subject="/CN=dora")
    equal("neither does a certificate",
          set_password(Client(TLS, context("dora")), "erin", "secret", 256), CLUSTER_DENIED)
    create(dora, "doras")
    equal("a user creates topics, and reads broker configs",
          (all_rights(dora, "doras"), bool(dora.configs((BROKER, "1")))), ("rwda", True))
    equal("a client of an open listener changes neither while a topic is closed to it",
          changes(Configs((HOST, OPEN))), refused)
    for name in "doras", "alice":
        kbroker("broker", "alter", "--config", f"super.users=User:{name}")
        equal(f"the super user {name} changes nothing for others", changes(dora), refused)
    equal("a super user needs no Unix user that owns the broker", changes(login("alice")), [0, 0])
    kbroker("broker", "alter", "--config", "super.users=User:dora")
    equal("it is still bound by modes", (changes(dora), rights(dora, "own")), ([0, 0], "--"))
    kbroker("broker", "alter", "--delete-config", "super.users")
    kbroker("user", "map", "dora", "root")
    equal("a user that is mapped to root is an administrator", changes(dora), [0, 0])
    kbroker("user", "unmap", "dora")
    equal("a user changes its own password",
          (set_password(dora, "dora", "new", 256), try_login((HOST, PORT), "dora", "new")),
          (0, None))


def with_acls(alice, carol):
    kbroker("topic", "alter", "shared", "--mode", "0644")
    equal("without ACLs everybody has what the mode gives to others", rights(carol, "shared"), "r-")
    kbroker("broker", "alter", "--config", f"{AUTHORIZER}=StandardAuthorizer")
    equal("with them only those who are mapped", (rights(alice, "shared"), rights(carol, "shared")), ("r-", "--"))
    equal("and get a producer id", (alice.producer_id()[0], carol.producer_id()[0]), (0, 31))
    equal("a user's own password then needs an ACL", set_password(carol, "carol", "new", 256),
          CLUSTER_DENIED)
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
    without_user()
    for name, options in ("own", ("--owner", "ann", "--mode", "0600")), ("shared", ("--group", "readers", "--mode", "0640")), \
                         ("closed", ("--owner", "4002", "--mode", "0600")):
        kbroker("topic", "create", name, *options)
    for user in "alice", "carol":
        outcome("user", "add", user, "--password-file", "-", input="secret")
    kbroker("listener", "add", "--sasl", f"{HOST}:{PORT}", "--listener-user", "nobody")
    command()
    alice, carol = login("alice"), login("carol")
    modes(alice, carol)
    super_users()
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
