#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Requests that few clients send, and fields that clients leave at zero, get Apache Kafka's answers."""
import struct

from device_lib import batch, kbroker, run, topic
from flexible_lib import ask, nullable, numbers, quorum, receive, send, structs
from listener_client import LIST_OFFSETS, Connection, array, listen, string
from tap import equal, say
from txn_client import ADD_PARTITIONS, API_VERSIONS, END_TXN, TRANSACTIONAL, compact

CREATE_TOPICS, DELETE_TOPICS, DELETE_RECORDS, LEADER_EPOCH, CREATE_PARTITIONS = 19, 20, 21, 23, 37
DESCRIBE_ACLS, DELETE_ACLS, UPDATE_FEATURES, LIST_TRANSACTIONS = 29, 31, 57, 66
TIMEOUT = struct.pack(">i", 60000)
LATEST, LARGEST_TIMESTAMP = -1, -3


def send_list_offsets(c, name, timestamp, replica=-1):
    send(c, LIST_OFFSETS, 7, struct.pack(">ib", replica, 0) + structs([compact(name) + structs([struct.pack(">iiq", 0, -1, timestamp)])]))


def receive_list_offsets(c):
    """(error, offset)"""
    r = receive(c)
    r.take("i")
    _, error, _, offset, _ = r.structs(lambda: (r.string(), r.structs(lambda: r.take("ihqqi"))))[0][1][0]
    r.last_tags()
    return error, offset


def replica_ids(c):
    topic("zero")
    c.produce("zero", 0, batch())
    for replica in 0, 7:
        send_list_offsets(c, "zero", LATEST, replica)
        equal(f"ListOffsets with replica_id {replica}", receive_list_offsets(c), (0, 1))
        r = ask(c, LEADER_EPOCH, 4, struct.pack(">i", replica) + structs([compact("zero") + structs([struct.pack(">iii", 0, -1, 0)])]))
        r.take("i")
        equal("and OffsetForLeaderEpoch", r.structs(lambda: (r.string(), r.structs(lambda: r.take("hiiq")))), [("zero", [(0, 0, 0, 1)])])


def unsynced(c):
    """Each question follows a Produce with acks=1 without a pause."""
    def after_produce(send_question, receive_answer, wanted):
        wrong = []
        for _ in range(8):
            clock[0] += 1
            c.send_produce({"fresh": {0: batch(timestamp=clock[0])}}, acks=1)
            send_question(clock[0])
            c.receive_produce()
            answer = receive_answer()
            if answer != (0, clock[0] + wanted):
                wrong.append((clock[0], answer))
        return wrong

    def send_delete(offset):
        send(c, DELETE_RECORDS, 2, structs([compact("fresh") + structs([struct.pack(">iq", 0, offset)])]) + TIMEOUT)

    def receive_delete():
        r = receive(c)
        r.take("i")
        _, start, error = r.structs(lambda: (r.string(), r.structs(lambda: r.take("iqh"))))[0][1][0]
        return error, start
    topic("fresh", 1, "retention.ms=-1")
    # the offset and the timestamp of the last record
    clock = [-1]
    for name, timestamp, wanted in ("the latest offset", LATEST, 1), ("the largest timestamp", LARGEST_TIMESTAMP, 0), ("a timestamp", None, 0):
        equal(f"ListOffsets for {name} knows a record that was just acknowledged with acks=1",
              after_produce(lambda last: send_list_offsets(c, "fresh", timestamp or last), lambda: receive_list_offsets(c), wanted), [])
    equal("DeleteRecords deletes it", after_produce(lambda last: send_delete(last + 1), receive_delete, 1), [])
    equal("also with the offset -1", after_produce(lambda last: send_delete(-1), receive_delete, 1), [])
    send_delete(clock[0] + 2)
    equal("but nothing beyond it", receive_delete(), (1, -1))
    equal("a Produce that leaves its timeout at 0 waits for the sync", {c.produce("fresh", 0, batch(), timeout_ms=0)[0] for _ in range(8)}, {0})


def begin(c, name):
    """A transactional id, and its producer's id and epoch"""
    while (answer := c.producer_id(name))[0] in (14, 15, 51):
        pass
    return (name, *answer[1:])


def add(c, *additions):
    """AddPartitionsToTxn 4 with (who, verify_only, topic, partitions): its error, or the errors of all partitions"""
    r = ask(c, ADD_PARTITIONS, 4, structs([compact(who[0]) + struct.pack(">qh?", *who[1:], verify) + structs([compact(name) + numbers(indexes)])
                                           for who, verify, name, indexes in additions]))
    error = r.take("ih")[1]
    found = r.structs(lambda: (r.string(), r.structs(lambda: (r.string(), r.structs(lambda: r.take("ih")[1])))))
    r.last_tags()
    if not error and [name for name, _ in found] != [addition[0][0] for addition in additions]:
        raise ValueError(found)
    return error or [code for _, topics in found for _, codes in topics for code in codes]


def transactions(c):
    topic("txn", 2)
    one, two = begin(c, "pay-1"), begin(c, "pay-2")
    equal("AddPartitionsToTxn 4 adds a client's partition", add(c, (one, False, "txn", [0])), [0])
    equal("the client writes there", c.produce("txn", 0, batch(attributes=TRANSACTIONAL, producer=(*one[1:], 0)), transactional_id=one[0])[0], 0)
    equal("one unknown partition keeps the others out", add(c, (one, False, "txn", [1, 2])), [55, 3])
    equal("the broker's owner may verify several transactions", add(c, (one, True, "txn", [0, 1]), (two, True, "txn", [0])), [0, 120, 120])
    c.send(END_TXN, 2, string(one[0]) + struct.pack(">qh?", *one[1:], True))
    equal("the client commits", c.receive().take("ih")[1], 0)

    kbroker("broker", "alter", "--config", "authorizer.class.name=StandardAuthorizer")
    allow = ("acl", "add", "ANONYMOUS", "write")
    equal("with ACLs it needs its transactional id", add(c, (two, False, "txn", [0])), [53])
    kbroker(*allow, "transactional-id:" + two[0])
    equal("and the topic", add(c, (two, False, "txn", [0])), [29])
    kbroker(*allow, "topic:txn")
    equal("and no more", add(c, (two, False, "txn", [0])), [0])
    equal("except to verify, or for several transactions", (add(c, (two, True, "txn", [0])), add(c, *2 * [(two, False, "txn", [0])])), (31, 31))
    kbroker("broker", "alter", "--config", "super.users=User:ANONYMOUS")


def acl_filters(c):
    def acl_filter(resource=1, name=None, principal=None, host=None, operation=1):
        return bytes((resource,)) + nullable(name) + b"\1" + nullable(principal) + nullable(host) + bytes((operation, 1))

    def describe(**options):
        r = ask(c, DESCRIBE_ACLS, 3, acl_filter(**options))
        return r.take("ih")[1], r.string() is not None, r.take("5B")[0] & 127 > 1

    def delete(*filters):
        def acl():
            return r.take("h"), r.string(), r.take("b"), r.string(), r.take("b"), r.string(), r.string(), r.take("bb")
        r = ask(c, DELETE_ACLS, 3, structs([acl_filter(**options) for options in filters]))
        r.take("i")
        return r.structs(lambda: (r.take("h"), r.string() is not None, len(r.structs(acl))))
    nothing = [{"principal": text} for text in ("*", "alice", "Group:ops", "")]
    nothing += [{"resource": 6}, {"resource": 7}, {"name": ""}, {"host": ""}, {"host": "example"}, {"operation": 13}, {"operation": 14}]
    equal("DescribeAcls with a filter that can match nothing finds nothing", [describe(**options) for options in nothing], [(0, False, False)] * len(nothing))
    equal("DeleteAcls deletes nothing", delete(*nothing), [(0, False, 0)] * len(nothing))
    equal("the ACLs are still there", describe(), (0, False, True))
    equal("a number that Kafka does not know is an error", (describe(resource=0), describe(operation=15)), ((42, True, False),) * 2)
    equal("each filter has its own result", delete(nothing[0], {"resource": 8}, {"name": "txn"}), [(0, False, 0), (42, True, 0), (0, False, 1)])


def duplicates(c):
    def results(key, version, items, tail=b"\0"):
        c.send(key, version, array(items) + TIMEOUT + tail)
        r = c.receive()
        r.take("i")
        found = r.array(lambda: (r.string(), r.take("h"), key != DELETE_TOPICS and r.string())[:2])
        r.end()
        return found

    def existing():
        return {name for name in ("once", "twice") if name in kbroker("topic", "list").split()}
    names, wanted = ("twice", "once", "twice", "twice"), [("twice", 42), ("once", 0)]
    equal("CreateTopics refuses a topic that it names twice, once",
          results(CREATE_TOPICS, 4, [string(name) + struct.pack(">ihii", 1, 1, 0, 0) for name in names]), wanted)
    equal("and creates the others", existing(), {"once"})
    results(CREATE_TOPICS, 4, [string("twice") + struct.pack(">ihii", 1, 1, 0, 0)])
    equal("CreatePartitions likewise", results(CREATE_PARTITIONS, 1, [string(name) + struct.pack(">ii", 2 + i, -1) for i, name in enumerate(names)]), wanted)
    equal("DeleteTopics likewise", (results(DELETE_TOPICS, 3, [string(name) for name in names], b""), existing()), (wanted, {"twice"}))
    ids = [bytes([n] * 16) for n in (1, 2, 1)]
    r = ask(c, DELETE_TOPICS, 6, structs([nullable(None) + uuid for uuid in ids]) + TIMEOUT)
    r.take("i")
    equal("also by id", r.structs(lambda: (r.string(), r.bytes(16), r.take("h"), r.string())[1:3]), [(ids[0], 42), (ids[1], 100)])


def features(c):
    def announced(version):
        """supported, finalized"""
        send(c, API_VERSIONS, version, compact("selftest") + compact("1"))
        r = receive(c, False)
        r.take("h")
        r.structs(lambda: r.take("hhh"))
        r.take("i")
        tags = r.last_tags()
        return [dict(f.structs(lambda: (f.string(), f.take("hh")))) if f else None for f in (tags.get(0), tags.get(2))]

    def update(version, *levels):
        r = ask(c, UPDATE_FEATURES, version, TIMEOUT + structs([compact(name) + struct.pack(">hb", level, min(version, 1)) for name, level in levels]) +
                (b"\0" if version else b""))
        error, _ = r.take("ih")[1], r.string()
        each = r.structs(lambda: (r.string(), r.take("h"), r.string())[:2]) if version < 2 else None
        r.last_tags()
        return error, each
    metadata, txn = "metadata.version", "transaction.version"
    finalized = {metadata: (30, 30), txn: (2, 2), "share.version": (1, 1)}
    equal("ApiVersions announces metadata.version", announced(4), [{metadata: (30, 30), txn: (0, 2), "share.version": (0, 1)}, finalized])
    equal("version 3 cannot list a feature whose lowest level is 0", announced(3), [{metadata: (30, 30)}, finalized])
    equal("UpdateFeatures to the present levels succeeds", [update(version, (txn, 2), (metadata, 30)) for version in range(3)],
          [(0, [(txn, 0), (metadata, 0)])] * 2 + [(0, None)])
    equal("any other update is invalid", [update(1, (txn, 2), wish) for wish in ((txn, 1), (txn, 3), (metadata, 7), ("no.such", 1))], [(95, [])] * 4)


def min_insync(c):
    said = kbroker("topic", "create", "production", "--config", "min.insync.replicas=2")
    say("min.insync.replicas=2" in said and "1 replica" in said, "the command warns of a min.insync.replicas above the number of replicas", said)
    equal("which counts as that number", c.produce("production", 0, batch())[:2], (0, 0))
    with open("/dev/kbroker/production/0", "wb", buffering=0) as device:
        device.write(b"line\n")
    equal("for devices, too", c.offset("production", 0, LATEST)[2], 2)


def patterns(c):
    def listed(pattern):
        r = ask(c, LIST_TRANSACTIONS, 2, b"\1\1" + struct.pack(">q", -1) + nullable(pattern))
        error, _ = r.take("ih")[1], r.array(r.string)
        names = r.structs(lambda: (r.string(), r.take("q"), r.string())[0])
        r.last_tags()
        return error or sorted(names)
    everything = ["pay-1", "pay-2", "zahlung-\N{EURO SIGN}"]
    begin(c, everything[2])
    equal("ListTransactions 2 without a pattern", (listed(None), listed("")), (everything, everything))
    equal("a pattern must match a whole id", (listed(r"pay-\d"), listed("pay"), listed(".*-2|z.*")), (everything[:2], [], everything[1:]))
    equal("and be valid", listed("pay-("), 128)


def alone(c):
    equal("DescribeQuorum: a standalone broker is its own controller", [quorum(c, version) for version in range(3)], [(0, 1, [1], [])] * 3)
    equal("only the metadata log has a quorum", quorum(c, name="txn")[0], 3)


def main():
    listen()
    for part in replica_ids, unsynced, transactions, acl_filters, duplicates, features, min_insync, patterns, alone:
        try:
            part(Connection())
        except (EOFError, OSError) as error:
            say(False, f"{part.__name__}() runs to its end", repr(error))


run(main)
