#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A broker is backed up twice, loses its disk, and is restored: whole, in part, renamed and up to a time."""
import glob
import json
import os
import stat

from backup_lib import (PLACE, all_codecs, as_json, call, contents, ends_with, extent, fresh_broker, manifests, now_ms, objects,
                        state_of, transaction, write)
from device_lib import (BATCH, DEV, DIR, LINES, RECORD, batch, gzip_, kbroker, open_, record, run,
                        topic, txn_begin, varint)
from tap import equal, say
from waits import comes_true

AUTHORIZER = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"
NO_CLEANER = "log.cleaner.enable=false"
TOPICS = ("empty", "jobs", "keys", "late", "old", "orders", "stamped", "timed")
T0 = now_ms() - 3600_000
ODD_GROUP = os.fsdecode(b"caf\xe9")


def timed_batch(first, count):
    """Compressed records that are a second apart"""
    body = b""
    for delta in range(count):
        one = b"\0" + varint(1000 * delta) + varint(delta) + varint(-1) + varint(1) + b"%c" % (65 + first + delta) + varint(0)
        body += varint(len(one)) + one
    return batch(records=gzip_(body), attributes=1, count=count, timestamp=T0 + 1000 * first)


def fill_topics():
    orders = topic("orders", 2, "retention.ms=999999999")
    kbroker("topic", "alter", "orders", "--owner", "daemon", "--group", "4321", "--mode", "640")
    all_codecs(orders[0])
    transaction(orders[0], (b"in", b"too"), True)
    transaction(orders[0], (b"out",), False)
    write(orders[0], RECORD, record(None, key=b"\0\xff"), record(b""))
    transaction(orders[1], (b"only aborted",), False)
    topic("empty")
    write(topic("jobs"), LINES, b"a\nb\nc\nd\n")
    write(topic("late"), LINES, b"0\n1\n2\n", b"3\n4\n5\n", b"6\n")
    kbroker("partition", "delete-records", "late", "0", "--offset", "4")
    write(topic("stamped", 1, "message.timestamp.type=LogAppendTime"), LINES, b"x\ny\n")
    write(topic("timed"), BATCH, timed_batch(0, 5), timed_batch(5, 5))
    write(topic("old", 1, "retention.ms=-1"), RECORD, record(b"ancient", timestamp=1000))
    keys = topic("keys", 1, "cleanup.policy=compact", "segment.bytes=16384", "min.cleanable.dirty.ratio=0.01")
    write(keys, RECORD, record(None, key=b"gone"), *(record(b"%01000d" % n, key=b"k%d" % (n % 5)) for n in range(60)))
    say(comes_true(lambda: len(contents(keys)) < 40), "a topic is compacted")
    kbroker("broker", "stop")
    kbroker("broker", "start", "--dir", DIR, "--config", AUTHORIZER, "--config", NO_CLEANER)


def fill_settings():
    call("user", "add", "alice", "--password-file", "-", input="a secret word\n")
    kbroker("user", "map", "alice", "daemon")
    kbroker("acl", "add", "alice", "read", "topic:ord*", "group:billing")
    kbroker("acl", "add", "bob", "read", "topic:orders", "--deny")
    kbroker("quota", "set", "--user", "alice", "--producer-byte-rate", "1M")
    kbroker("quota", "set", "--default-client-id", "--request-percentage", "50")
    kbroker("group", "reset-offsets", "billing", "--topic", "orders:0", "--to-offset", "7")
    kbroker("group", "reset-offsets", "billing", "--topic", "timed", "--to-offset", "9")
    kbroker("group", "reset-offsets", ODD_GROUP, "--topic", "late", "--to-offset", "5")
    kbroker("group", "alter", "workers", "--config", "share.delivery.count.limit=7")
    kbroker("group", "alter", "readers", "--config", "consumer.session.timeout.ms=2min")
    kbroker("work", "jobs", "--group", "workers", "--count", "2", "--", "true")


def settings():
    return [kbroker(*argv) for argv in (("user", "list"), ("user", "mappings"), ("acl", "list"), ("quota", "list"),
                                        ("group", "configs"))]


def lines_of_type(path, kind):
    with open(path, encoding="utf-8") as file:
        return [line for line in map(json.loads, file) if line.get("type") == kind]


def offsets(group):
    return {(o["topic"], o["partition"]): o["committed_offset"] for o in as_json("group", "describe", group)[0]["offsets"]
            if o["committed_offset"] is not None}


def described(name):
    told = as_json("topic", "describe", name)[0]
    return {key: told[key] for key in ("uid", "gid", "mode", "configs")}


def back_up():
    first = as_json("backup", PLACE)
    before = set(objects())
    equal("only the owner has access", {stat.S_IMODE(os.stat(path).st_mode) for path in glob.glob(f"{PLACE}/**", recursive=True)},
          {0o700, 0o600})
    equal("a backup without changes adds nothing", (as_json("backup", PLACE)["added_bytes"], set(objects())), (0, before))
    write(f"{DEV}/orders/0", LINES, b"later\n")
    write(f"{DEV}/keys/0", RECORD, record(None, key=b"k1"))
    fd = open_(f"{DEV}/orders/0", os.O_WRONLY)
    txn = txn_begin(fd)
    os.write(fd, b"not committed\n")
    wanted = {name: state_of(name) for name in TOPICS}
    third = as_json("backup", PLACE, "--ignore-transactions")
    os.close(txn)
    os.close(fd)
    new = sorted(int(os.path.basename(path).split("-")[0]) for path in set(objects()) - before)
    equal("the next one adds the new records, and the changed compacted partition whole", new, [0, wanted["orders"][0][1] - 1])
    listed = as_json("backup", "list", PLACE)
    equal("the list has them in order", (len(listed), listed[0], listed[2]), (3, first, third))
    equal("and counts their records", third["records"], sum(len(part[2]) for parts in wanted.values() for part in parts))
    ends_with("verify finds them whole", 0, ("backup", "verify", PLACE), f"{third['id']}: whole")
    ends_with("the list of one has its topics", 0, ("backup", "list", PLACE, "--backup", "3"), "orders", "authorizer.class.name")
    return wanted


def dump():
    equal("log dump prints the committed records",
          kbroker("log", "dump", PLACE, "--topic", "orders", "--offset", "25", "--format", "%t %p %o %s\n").splitlines(),
          ["orders 0 25 in", "orders 0 26 too", "orders 0 30 ", "orders 0 31 ", "orders 0 32 later"])
    equal("but no deleted ones", kbroker("log", "dump", PLACE, "--topic", "late", "--backup", "1", "--format", "%s"), "456")
    equal("and JSON", [part["topic"] for part in as_json("log", "dump", PLACE, "-t", "j*", "-r")[0]["segments"]], ["jobs"])


def restore_all(wanted, configs, access):
    fresh_broker(AUTHORIZER, NO_CLEANER)
    plan = as_json("restore", PLACE, "--dry-run")
    equal("a dry run shows the topics, and changes nothing", ([t["name"] for t in plan["topics"]], os.listdir(DEV)),
          (list(TOPICS), []))
    ends_with("everything is restored", 0, ("restore", PLACE), "restored")
    for name in TOPICS:
        equal(f"{name} has its offsets and records", state_of(name), wanted[name])
        equal("and its owner, mode and configs", described(name), configs[name])
    equal("users, mappings, ACLs, quotas and group configs are back", settings(), access)
    kbroker("backup", f"{PLACE}-again")
    equal("with the hashes of the passwords", lines_of_type(manifests(f"{PLACE}-again")[0], "user"),
          lines_of_type(manifests()[-1], "user"))
    equal("groups have their offsets", (offsets("billing"), offsets(ODD_GROUP)),
          ({("orders", 0): 7, ("timed", 0): 9}, {("late", 0): 5}))
    equal("a queue goes on with its unfinished jobs",
          call("work", "jobs", "--group", "workers", "--count", "2", "--", "cat").stdout.replace("\n", ""), "cd")
    write(f"{DEV}/orders/0", LINES, b"new\n")
    equal("a producer goes on at the end", contents(f"{DEV}/orders/0")[-1][0], wanted["orders"][0][1])
    done = call("restore", PLACE, "--json")
    equal("the same command again has nothing to do", ({t["state"] for t in json.loads(done.stdout)["topics"]}, done.returncode),
          ({"present"}, 0))
    say(done.stderr.count("warning") == 1 and "topic orders has newer records than this backup" in done.stderr,
        "it warns of the topic that has grown, and not of what is equal", done.stderr)


def restore_parts(wanted):
    ends_with("a topic is restored under another name", 0, ("restore", PLACE, "orders", "--as", "copy"), "copy")
    equal("with its records", state_of("copy"), wanted["orders"])
    equal("its groups' offsets", offsets("billing")[("copy", 0)], 7)
    equal("and ACLs of its own", sorted((a["principal"], a["permission"], a["pattern"]) for a in as_json("acl", "list")
                                        if a["name"] == "copy"),
          [("User:alice", "allow", "literal"), ("User:bob", "deny", "literal")])
    until = ("restore", PLACE, "timed", "--prefix", "then.", "--until", str(T0 + 7000))
    ends_with("--until cuts within a batch", 0, until)
    equal("before the first record of that time", state_of("then.timed"), [(0, 7, wanted["timed"][0][2][:7])])
    equal("and lowers the offsets of groups", offsets("billing")[("then.timed", 0)], 7)
    ends_with("it can be repeated", 0, until, "present")
    ends_with("but the whole topic does not pass for the cut one", 1, ("restore", PLACE, "timed", "--until", str(T0 + 7000)),
              "topic timed exists")
    ends_with("--until refuses to cut a compacted topic", 1, ("restore", PLACE, "keys", "--as", "k", "--until", str(T0)),
              "compacted", "--backup")
    ends_with("an earlier backup is restored by its number", 0, ("restore", PLACE, "keys", "--as", "k", "--backup", "1"))
    equal("as it was then", extent(f"{DEV}/k/0")[1], wanted["keys"][0][1] - 1)
    write(topic("mine"), LINES, b"1\n2\n3\n4\n5\n")
    mine = state_of("mine")
    ends_with("an existing topic is refused", 1, ("restore", PLACE, "jobs", "--as", "mine"), "topic mine exists", "--prefix")
    equal("and stays as it is", state_of("mine"), mine)
    ends_with("a topic that no backup has is named", 1, ("restore", PLACE, "typo"), "'typo'")
    ends_with("--as takes one topic", 2, ("restore", PLACE, "o*", "--as", "x"), "exactly one")
    ends_with("more replicas than brokers are refused", 1, ("restore", PLACE, "jobs", "--as", "x", "--replication-factor", "3"),
              "3 replicas")
    ends_with("and so is a wrong retention", 2, ("restore", PLACE, "jobs", "--as", "x", "--config", "retention.ms=long"), "'long'")
    member = os.open(f"{DEV}/timed/@billing", os.O_RDONLY)
    ends_with("a group with members is named before anything changes", 1, ("restore", PLACE, "timed", "--as", "x"),
              "group billing", "--without offsets")
    say(not os.path.exists(f"{DEV}/x"), "so there is no topic")
    ends_with("'--without offsets' goes past it", 0, ("restore", PLACE, "timed", "--as", "x", "--without", "offsets"))
    os.close(member)


def restore_elsewhere(wanted):
    fresh_broker("log.retention.ms=1000", "log.retention.check.interval.ms=100")
    call("user", "add", "alice", "--password-file", "-", input="another secret\n")
    kbroker("backup", f"{PLACE}-other")
    ends_with("another broker: the restore warns of its defaults and its users", 0, ("restore", PLACE),
              "timed keeps retention.ms=604800000", 'keeps its user {"name": "alice"}')
    ends_with("it warns of what retention will delete", 0,
              ("restore", PLACE, "old", "--as", "doomed", "--config", "retention.bytes=0"),
              "delete up to 1 of the 1 records")
    say(comes_true(lambda: not contents(f"{DEV}/doomed/0")), "which it then does")
    equal("while the other topics keep their records", state_of("timed"), wanted["timed"])
    kbroker("backup", PLACE, "--secrets", "no")
    equal("'--secrets no' leaves out the hashes", {key for user in lines_of_type(manifests()[-1], "user")
                                                   for one in user["credentials"] for key in one}, {"mechanism", "iterations"})
    ends_with("backups of two brokers in one place need --backup", 1, ("restore", PLACE), "several brokers", "--backup")
    kbroker("user", "remove", "alice")
    ends_with("a user without a password is named", 1, ("restore", PLACE, "--backup", "4", "--exclude", "*"),
              "lacks user alice", "--without passwords")
    equal("prune keeps the newest of each broker", [name.split("-")[0] for name in
                                                    as_json("backup", "prune", PLACE, "--keep", "1", "--origin", "all")["kept"]], ["3", "4"])
    ends_with("and they are whole", 0, ("backup", "verify", PLACE))
    for name, configs in ("same", ()), ("longer", ("log.retention.ms=-1",)):
        fresh_broker(AUTHORIZER, *configs)
        for what in "a topic is restored", "and is recognized afterwards":
            ends_with(what, 0, ("restore", f"{PLACE}-again", "timed"))
        say("retention.ms=" not in kbroker("topic", "describe", "timed"),
            f"a restore sets no retention time if the broker's is the {name} one")


def main():
    fresh_broker(AUTHORIZER, "log.cleaner.backoff.ms=50", "log.flush.offset.checkpoint.interval.ms=200")
    fill_topics()
    fill_settings()
    wanted = back_up()
    configs, access = {name: described(name) for name in TOPICS}, settings()
    dump()
    restore_all(wanted, configs, access)
    restore_parts(wanted)
    restore_elsewhere(wanted)


run(main)
