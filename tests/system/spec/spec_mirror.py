#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Mirrors on one broker: M1 to M6, M9 and I3 of the ABI text, the config mirror.source, and the flag
"secrets" of user-get. spec_mirror_log.py has the readers of a mirror, and cluster_mirror_writes.py M7 and M8.
KBROKER_SPEC_LONG makes it write the largest batch (spec_long.sh).
"""
import ctypes
import errno
import json
import os
import struct
import subprocess

from config_client import APPEND, DELETE, INVALID_CONFIG, INVALID_REQUEST, SET, SUBTRACT, TOPIC, Configs
from device_lib import (BATCH, DEV, DIR, LINES, RECORD, batch, crc32c, info, kbroker, last_write,
                        lines_of, open_, position, record, records_of, set_format, topic, txn_begin,
                        txn_commit, txn_join, varint)
from listener_client import array, listen, string
from nlclient import Client, K, NLM_F_DUMP, Refused, attr, parse, text, walk
from queue_lib import REJECT, Worker, dead_letters, outcome, put, run_parts
from sasl_lib import try_login
from sparse_lib import (APPEND_TIME, CONTROL, GZIP, MIRROR, NOW, SPAN_MAX, TRANSACTIONAL, complaints, mirror_writer, set_mirror,
                        sparse, split, stored, without_epochs)
from tap import equal, say
from waits import comes_true, wait_for

CREATE_TOPICS, ADD_PARTITIONS, END_TXN = 19, 24, 26
CONCURRENT_TRANSACTIONS, COORDINATOR_AWAY = 51, (14, 15, 16)
RETRIABLE = (2, 3, 5, 6, 7, 19, 20, 56, 74, 75, 100)
CAP_NET_ADMIN, PR_SET_KEEPCAPS, CLONE_NEWUSER = 12, 8, 0x10000000
libc = ctypes.CDLL(None, use_errno=True)


def node(name):
    return f"{DEV}/{name}/0"


def make_mirror(name, *configs):
    kbroker("topic", "alter", name, *(word for config in (MIRROR, *configs) for word in ("--config", config)))


def promote(name):
    kbroker("topic", "alter", name, "--delete-config", "mirror.source")


def where(name):
    fd = os.open(node(name), os.O_RDONLY)
    try:
        return position(fd)
    finally:
        os.close(fd)


def end(name):
    return where(name)["log_end"]


def offsets(name):
    return [found["offset"] for found in records_of(node(name))]


def as_process(uid, capabilities, function):
    """The outcome of function() for this user with only these capabilities"""
    pid = os.fork()
    if not pid:
        status = 255
        try:
            libc.prctl(PR_SET_KEEPCAPS, 1, 0, 0, 0)
            os.setresgid(uid, uid, uid)
            os.setresuid(uid, uid, uid)
            mask = sum(1 << number for number in capabilities)
            if not libc.capset(struct.pack("=Ii", 0x20080522, 0), struct.pack("=6I", mask, mask, 0, 0, 0, 0)):
                function()
                status = 0
        except (OSError, Refused) as error:
            status = error.errno
        finally:
            os._exit(status)
    status = os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
    return errno.errorcode.get(status, status)


# --- M1 ---------------------------------------------------------------------------

def ordinary(name):
    put(name, b"before")
    early, halfway = (os.open(node(name), os.O_WRONLY) for _ in range(2))
    os.write(halfway, b"unfinished")
    make_mirror(name)
    for path in node(name), f"{DEV}/{name}/all":
        got = []
        for form, data in (LINES, b"line\n"), (RECORD, record(b"v")), (BATCH, batch(base_offset=1)):
            fd = open_(path, os.O_WRONLY, form)
            got.append(outcome(os.write, fd, data))
            os.close(fd)
        equal(f"M1 a mirror refuses the writes of ordinary opens in all formats: {path}", got, ["EROFS"] * 3)
    equal("M1 also of an open from before", outcome(os.write, early, b"line\n"), "EROFS")
    equal("M1 also the beginning of a line", outcome(os.write, early, b"li"), "EROFS")
    equal("M1 and a line that waited for its close()", outcome(os.close, halfway), "EROFS")
    equal("M1 it is read like any other topic", (lines_of(node(name)), end(name)), (b"before\n", 1))
    writer = mirror_writer(node(name))
    os.write(writer, sparse(1, 9, (3,)))
    promote(name)
    equal("M2 its writer is refused while the topic is no mirror", outcome(os.write, writer, sparse(10, 1, (0,))), "EROFS")
    os.write(early, b"after\n")
    equal("M1 without the config it is ordinary, and goes on at the end of its log", offsets(name), [0, 4, 10])
    make_mirror(name)
    equal("M2 the writer goes on when it is a mirror again", outcome(os.write, writer, sparse(11, 1, (0,))), 0)
    kbroker("topic", "alter", name, "--config", "mirror.source=")
    equal("M1 with an empty config it is no mirror", [outcome(os.write, early, b"x\n"), outcome(os.write, writer, sparse(13, 1))], [0, "EROFS"])
    os.close(early)
    os.close(writer)


def producers(name):
    listen()
    make_mirror(name)
    client = Configs()
    who = client.producer_id()[1:]
    errors = [client.produce(name, 0, data, acks=acks)[0] for acks in (1, -1) for data in (batch(), batch(producer=(*who, 0)), sparse(0, 5, (1,)))]
    say(all(errors) and not set(errors) & set(RETRIABLE), "M1 Kafka's producers are refused, with an error that they do not retry", str(errors))
    silent = Configs()
    silent.send_produce({name: {0: batch()}}, acks=0)
    say(silent.closed(), "M1 one with acks 0 loses its connection, as after any error")
    equal("M1 nothing of theirs is stored", end(name), 0)
    promote(name)
    say(client.produce(name, 0, sparse(0, 5, (1,)))[0] and client.produce(name, 0, sparse(0, 5))[0], "B1 producers cannot write sparse or empty batches")
    equal("M1 without the config they are served", client.produce(name, 0, batch())[:2], (0, 0))


class Transaction:
    """A Kafka client's, in the protocol that names its partitions first"""

    def __init__(self, name):
        self.client, self.name, self.sequence = Configs(), name, 0
        self.client.find(name, 1)
        self.settled(self.init)

    @staticmethod
    def settled(function):
        errors = []
        wait_for(lambda: errors.append(function()) or errors[-1] not in (CONCURRENT_TRANSACTIONS, *COORDINATOR_AWAY))
        return errors[-1]

    def init(self):
        error, *self.who = self.client.producer_id(self.name)
        return error

    def ask(self, key, body):
        """The last error in the response"""
        def once():
            self.client.send(key, 0, string(self.name) + struct.pack(">qh", *self.who) + body)
            return struct.unpack(">h", self.client.receive().data[-2:])[0]
        return self.settled(once)

    def add(self, name):
        return self.ask(ADD_PARTITIONS, array([string(name) + array([bytes(4)])]))

    def produce(self, name):
        data = batch(attributes=TRANSACTIONAL, producer=(*self.who, self.sequence))
        error = self.client.produce(name, 0, data, transactional_id=self.name)[0]
        self.sequence += not error
        return error

    def end(self, commit):
        return self.ask(END_TXN, struct.pack(">?", commit))


def transactions(name):
    kbroker("broker", "alter", "--config", "transaction.state.log.num.partitions=1")
    make_mirror(name)
    topic("beside")
    txn = Transaction("x")
    for commit in True, False:
        equal(f"M1 a transaction names a mirror, cannot write to it, and ends: commit {commit}",
              (txn.add(name), txn.add("beside"), txn.produce("beside"), bool(txn.produce(name)), txn.end(commit)), (0, 0, 0, True, 0))
    equal("M1 it is finished, so that its producer can start again", txn.settled(txn.init), 0)
    equal("M1 the other partition has the markers, and the mirror has none", (end("beside"), offsets("beside"), end(name)), (4, [0], 0))

    fd, beside = os.open(node(name), os.O_WRONLY), os.open(node("beside"), os.O_WRONLY)
    begun = txn_begin(beside)
    txn_join(fd, begun)
    os.write(beside, b"x\n")
    equal("M1 in a device's transaction the write fails, and so does the commit (T8)",
          (outcome(os.write, fd, b"x\n"), outcome(txn_commit, begun)), ("EROFS", "ECANCELED"))
    for each in fd, beside, begun:
        os.close(each)
    equal("M1 it leaves no marker either", (comes_true(lambda: end("beside") == 6), end(name)), (True, 0))

    late = topic("late")
    txn = Transaction("y")
    equal("a transaction writes to a topic that then becomes a mirror", (txn.add("late"), txn.produce("late"), make_mirror("late")), (0, 0, None))
    equal("M1 it ends", (txn.end(False), txn.settled(txn.init)), (0, 0))
    writer, at = mirror_writer(late), end("late")
    os.write(writer, sparse(at, 1, (0,)))
    os.close(writer)
    equal("T1 and holds up no reader", offsets("late"), [at])


def dead(name):
    def stuck():
        return json.loads(kbroker("group", "describe", name, "--json"))[0]["queue"]["stuck_partitions"]
    letters = f"dlq.{name}.{name}"
    topic(letters, 1, MIRROR)
    put(name, b"job")
    with Worker(name, name) as worker:
        worker.ack(REJECT, worker.take())
        equal("M1 a mirror takes no dead letters either", (comes_true(stuck), end(letters)), (True, 0))
        promote(letters)
        equal("J10 the job is kept until it does", [letter["value"] for letter in dead_letters(letters, 1)], [b"job"])


def configs(name):
    client, resource = Configs(), (TOPIC, name)

    def source():
        return client.config(resource, "mirror.source")
    equal("a topic lists mirror.source only while it is set",
          ("mirror.source" in client.configs(resource), "mirror.source" in kbroker("topic", "describe", name, "--configs")), (False, False))
    client.send(CREATE_TOPICS, 4, array([string("wished") + struct.pack(">ihi", 1, 1, 0) + array([string("mirror.source") + string("x")])]) +
                struct.pack(">i?", 60000, False))
    reader = client.receive()
    _, _, error = reader.take("ii"), reader.string(), reader.take("h")
    equal("M1 CreateTopics cannot set it", (error, os.path.exists(f"{DEV}/wished")), (INVALID_CONFIG, False))
    equal("M1 nor can AlterConfigs", (client.replace(resource, {"mirror.source": "x"}), source()), (INVALID_REQUEST, None))
    equal("M1 nor IncrementalAlterConfigs", (client.alter(resource, SET, "mirror.source", "x"), source()), (INVALID_REQUEST, None))
    make_mirror(name, "retention.ms=123456789")
    listed = client.configs(resource).get("mirror.source")
    equal("a mirror lists it, as one that clients cannot change", listed and (listed.value, listed.read_only), ("elsewhere", True))
    say("elsewhere" in kbroker("topic", "describe", name, "--configs"), "and so does \"kbroker topic describe\"")
    for operation, value in (DELETE, None), (SET, ""), (SET, "other"), (APPEND, "other"), (SUBTRACT, "elsewhere"):
        equal(f"M1 IncrementalAlterConfigs cannot change it: operation {operation}, {value!r}",
              (client.alter(resource, operation, "mirror.source", value), source()[0]), (INVALID_REQUEST, "elsewhere"))
    for value in "", "other":
        equal(f"M1 nor can AlterConfigs: {value!r}", (client.replace(resource, {"mirror.source": value}), source()[0]), (INVALID_REQUEST, "elsewhere"))
    equal("M1 an AlterConfigs that does not name it replaces only the others",
          (client.replace(resource, {"segment.ms": "987654321"}), source()[0], client.config(resource, "retention.ms")[0] == "123456789"),
          (0, "elsewhere", False))
    equal("M1 also one that names nothing", (client.replace(resource, {}), source()[0]), (0, "elsewhere"))
    for value in "a b=c", "/var/backups/\u00e4", "x" * 1023:
        kbroker("topic", "alter", name, "--config", f"mirror.source={value}")
        equal(f"its value is any text: {value[:16]}", source()[0], value)
    promote(name)
    equal("once it is deleted it is not listed", source(), None)


# --- M2 to M6 ---------------------------------------------------------------------

def writers(name):
    kbroker("topic", "alter", name, "--config", MIRROR, "--mode", "0666")

    def attempt(path=node(name), flags=os.O_WRONLY, form=BATCH):
        fd = open_(path, flags, form)
        try:
            set_mirror(fd)
        finally:
            os.close(fd)

    def in_user_namespace():
        if libc.unshare(CLONE_NEWUSER):
            raise OSError(errno.EPERM, "not in a chroot")       # then there is nothing to see
        attempt()
    equal("M2 the caller needs CAP_NET_ADMIN, also if it is root",
          [as_process(uid, has, attempt) for uid in (0, 1000) for has in ((), (CAP_NET_ADMIN,))], ["EPERM", 0] * 2)
    equal("M2 in the initial user namespace", as_process(1000, (), in_user_namespace), "EPERM")
    equal("M2 the open must be in the batch format", [outcome(attempt, node(name), os.O_WRONLY, form) for form in (LINES, RECORD)], ["EINVAL"] * 2)
    equal("M2 on \"all\" it is ENOTTY", outcome(attempt, f"{DEV}/{name}/all"), "ENOTTY")
    equal("I3 it needs an open for writing", [outcome(attempt, node(name), flags) for flags in (os.O_RDONLY, os.O_RDWR)], ["EBADF", 0])
    joined = open_(node(name), os.O_WRONLY, BATCH)
    txn = txn_begin(joined)
    equal("M2 it must not have joined a transaction", outcome(set_mirror, joined), "EINVAL")
    fd = mirror_writer(node(name))
    equal("GET_INFO has the feature", info(fd)["features"] >> 10 & 1, 1)
    equal("M2 afterwards it can neither change its format nor join one",
          [outcome(set_format, fd, LINES), outcome(set_format, fd, RECORD), outcome(txn_join, fd, txn), outcome(txn_begin, fd)], ["EINVAL"] * 4)
    equal("F2 the current format changes nothing, and neither does the ioctl again", [outcome(set_format, fd, BATCH), outcome(set_mirror, fd)], [0, 0])
    txn_join(joined, -1)
    equal("M2 an open that has left its transaction can be the writer", outcome(set_mirror, joined), 0)
    os.close(joined)
    os.close(txn)
    kbroker("broker", "stop")
    kbroker("broker", "start", "--dir", DIR)
    equal("M2 it is the writer until it is closed, also after a restart (P12)", (outcome(os.write, fd, sparse(0, 4, (2,))), offsets(name)), (0, [2]))
    os.close(fd)
    fd = open_(node(name), os.O_WRONLY, BATCH)
    equal("M1 the next open is an ordinary one, and the topic still a mirror", outcome(os.write, fd, batch(base_offset=4)), "EROFS")
    os.close(fd)


def bases(name):
    make_mirror(name)
    fd, other = mirror_writer(node(name)), mirror_writer(node(name))
    first = [sparse(0, 3, (0, 1, 2)), sparse(3, 4), sparse(7, 3, (1,))]
    equal("M3 the first batch cannot begin after the end of an empty log", outcome(os.write, fd, sparse(1, 1, (0,))), "ERANGE")
    equal("M3 a write of batches that follow each other is taken", os.write(fd, b"".join(first)), len(b"".join(first)))
    for what, batches in (("the same again", first), ("one below the end", [sparse(9, 2, (1,))]), ("one above it", [sparse(11, 1, (0,))]),
                          ("2^32 above it", [sparse(10 + (1 << 32), 1)]), ("a gap between two", [sparse(10, 2, (0,)), sparse(13, 1, (0,))]),
                          ("two that overlap", [sparse(10, 2, (0,)), sparse(11, 1, (0,))]),
                          ("a wrong third one", [sparse(10, 1), sparse(11, 1), sparse(11, 1)])):
        equal(f"M3 ERANGE, and nothing is appended: {what}", (outcome(os.write, fd, b"".join(batches)), end(name)), ("ERANGE", 10))
    for base in -1, -1 << 63, (1 << 63) - 1:
        got = outcome(os.write, fd, sparse(base, 2))
        say(got in ("ERANGE", "EBADMSG") and end(name) == 10, f"M3 a base offset of {base} is refused", str(got))
    mine = sparse(10, 2, (1,))
    equal("M3 two writers cannot store an offset twice",
          [outcome(os.write, other, mine), outcome(os.write, fd, sparse(10, 2, (0,)))], [0, "ERANGE"])
    equal("W10 KBROKER_IOC_LAST_WRITE has the base offset", last_write(other)[2], 10)
    equal("M8 the other one goes on at the high watermark", outcome(os.write, fd, sparse(position(fd)["high_watermark"], 1)), 0)
    equal("M3 batches keep their base offsets", without_epochs(stored(f"{DIR}/{name}-0")), [*first, mine, sparse(12, 1)])

    half = SPAN_MAX // 2
    equal("M6 more than 2^31 offsets in a write are EBADMSG",
          [outcome(os.write, fd, sparse(13, one) + sparse(13 + one, two)) for one, two in ((half, half + 1), (SPAN_MAX, 1), (SPAN_MAX, SPAN_MAX))] + [end(name)],
          ["EBADMSG"] * 3 + [13])
    equal("M6 2^31 are taken, in two batches and in one",
          [outcome(os.write, fd, sparse(13, half) + sparse(13 + half, half, (half - 1,))), outcome(os.write, fd, sparse(13 + SPAN_MAX, SPAN_MAX, (0,)))], [0, 0])
    equal("M6 and read", (offsets(name)[-2:], end(name)), ([12 + SPAN_MAX, 13 + SPAN_MAX], 13 + 2 * SPAN_MAX))
    os.close(fd)
    os.close(other)


def changed(data, at, layout, value):
    """The batch with another field, and the checksum of that"""
    data = bytearray(data)
    struct.pack_into(layout, data, at, value)
    struct.pack_into(">I", data, 17, crc32c(data[21:]))
    return bytes(data)


def contents(name):
    make_mirror(name)
    fd, good = mirror_writer(node(name)), sparse(1, 5, (1, 3))
    for what, data in (
            ("offset deltas that fall", sparse(1, 5, (3, 1))), ("an offset delta twice", sparse(1, 5, (2, 2))),
            ("one beyond the last offset delta", sparse(1, 5, (1, 5))), ("a negative one", sparse(1, 5, (-1, 2))),
            ("compressed ones that fall", sparse(1, 5, (3, 1), attributes=GZIP)), ("a compressed one beyond", sparse(1, 5, (5,), attributes=GZIP)),
            ("no offsets", sparse(1, 0)), ("a last offset delta of -2^31", sparse(1, 1 - SPAN_MAX)),
            ("a producer id", sparse(1, 1, (0,), producer=(7, 0, 0))), ("a producer id without records", sparse(1, 1, producer=(7, 0, 0))),
            ("part of a transaction", sparse(1, 1, (0,), attributes=TRANSACTIONAL)), ("a control batch", sparse(1, 1, (0,), attributes=CONTROL)),
            ("an empty control batch", sparse(1, 1, attributes=CONTROL)),
            ("a record's timestamp below -1", sparse(1, 5, (1, 3), stamp=-2, max_stamp=5)),
            ("an empty batch's", sparse(1, 5, max_stamp=-2)),
            ("one of LogAppendTime", sparse(1, 5, (1,), max_stamp=-2, attributes=APPEND_TIME)),
            ("B1 a wrong checksum", good[:-2] + b"x\0"), ("B1 another magic", changed(good, 16, "b", 1)), ("B1 a batch that is cut", good[:-1]),
            ("B1 a count that is too high", changed(good, 57, ">i", 3)), ("B1 one that is too low", changed(good, 57, ">i", 1)),
            ("B1 a count of 0 before records", changed(good, 57, ">i", 0)), ("B1 a negative count", changed(sparse(1, 5), 57, ">i", -1)),
            ("B1 a count without records", changed(sparse(1, 5), 57, ">i", 1)), ("B1 an unknown codec", changed(good, 21, ">h", 7)),
            ("B1 records that are not compressed as it says", changed(good, 21, ">h", GZIP))):
        equal(f"M4 EBADMSG, and nothing of the write is appended: {what}", (outcome(os.write, fd, sparse(0, 1) + data), end(name)), ("EBADMSG", 0))
    taken = [sparse(0, 1), good, sparse(6, 9, (8,), attributes=GZIP), sparse(15, 2, (0,), stamp=-1), sparse(17, 100)]
    equal("M4 offsets without a record, no records at all, and the timestamp -1 are taken", [outcome(os.write, fd, data) for data in taken], [0] * 5)
    equal("M4 the records have their offsets", (offsets(name), end(name)), ([2, 4, 14, 15], 117))
    os.close(fd)


def times(name):
    for kind in "CreateTime", "LogAppendTime":
        path = topic(kind, 1, MIRROR, f"message.timestamp.type={kind}", "message.timestamp.before.max.ms=1000", "message.timestamp.after.max.ms=1000",
                     "retention.ms=-1")
        fd = mirror_writer(path)
        kept = [sparse(0, 2, (0, 1), 1000), sparse(2, 1, (0,), 2 * NOW), sparse(3, 2, max_stamp=77), sparse(5, 2, (1,), 5, 99, APPEND_TIME)]
        equal(f"M5 the limits for timestamps do not apply: {kind}", [outcome(os.write, fd, data) for data in kept], [0] * 4)
        os.write(fd, changed(sparse(7, 5, (1, 2), 2000, 1), 12, ">i", 55) + sparse(12, 5, (1, 2), 3000, 9999, GZIP))
        log = stored(f"{DIR}/{kind}-0")
        equal("M5 a max timestamp of CreateTime with records is corrected, and all others stay",
              without_epochs(log), kept + [sparse(7, 5, (1, 2), 2000), sparse(12, 5, (1, 2), 3000, attributes=GZIP)])
        equal("M5 readers get them", [found["timestamp"] for found in records_of(path)], [1000, 1001, 2 * NOW, 99, 2000, 2001, 3000, 3001])
        equal("M5 the broker sets the leader epoch", {struct.unpack_from(">i", data, 12)[0] for data in split(log)}, {position(fd)["leader_epoch"]})
        os.close(fd)


def times_x(crc, other):
    """The product of two polynomials of CRC-32C"""
    product = 0
    for bit in range(32):
        product ^= other * (crc >> 31 - bit & 1)
        other = other >> 1 ^ 0x82F63B78 * (other & 1)
    return product


def zeros(base, size):
    """A batch of @size bytes, at least 2 MiB, with one record of zeros. Python would take minutes for its checksum."""
    length = size - 61 - 13
    head = sparse(base, 1, (0,))[21:61] + varint(length + 9) + b"\0\0\0" + varint(-1) + varint(length)
    crc, power = crc32c(head) ^ 0xffffffff, 1 << 23
    for bit in range(32):
        crc = times_x(crc, power) if length + 1 >> bit & 1 else crc
        power = times_x(power, power)
    return struct.pack(">qiibI", base, size - 12, -1, 2, crc ^ 0xffffffff) + head + bytes(length + 1)


def sizes(name):
    make_mirror(name, "max.message.bytes=1000", "segment.bytes=16384", "cleanup.policy=compact")
    fd = mirror_writer(node(name))
    equal("M5 L9 does not apply", outcome(os.write, fd, sparse(0, 1, (0,), key=None)), 0)
    equal("M5 nor do max.message.bytes and segment.bytes", os.write(fd, zeros(1, 5 << 20)), 5 << 20)
    os.write(fd, sparse(2, 1, (0,)))
    reader = open_(node(name), os.O_RDONLY, BATCH)
    os.lseek(reader, 1, os.SEEK_SET)
    say(without_epochs(os.read(reader, 5 << 20)) == [zeros(1, 5 << 20)], "M5 such a batch is read")
    os.close(reader)
    if os.environ.get("KBROKER_SPEC_LONG"):
        equal("M4 a batch may have 100 MiB", [outcome(os.write, fd, zeros(3, (100 << 20) + more)) for more in (1, 0)], ["EBADMSG", 0])
    os.close(fd)
    kbroker("topic", "delete", name, "--now")


def later_start(name):
    make_mirror(name)
    fd, start = mirror_writer(node(name)), 2 * SPAN_MAX + 1000
    for base, span in (0, SPAN_MAX), (SPAN_MAX, SPAN_MAX), (2 * SPAN_MAX, 1000):
        os.write(fd, sparse(base, span))
    kbroker("partition", "delete-records", name, "0", "--offset", str(start))
    equal("M9 a log begins at a later offset after empty batches that are deleted", (where(name)["log_start"], end(name)), (start, start))
    os.write(fd, sparse(start, 2, (0, 1)))
    os.close(fd)
    kbroker("broker", "stop", "--crash")
    kbroker("broker", "start", "--dir", DIR)
    equal("M9 also after a crash", (where(name)["log_start"], offsets(name)), (start, [start, start + 1]))
    equal("M9 \"kbroker log check\" finds nothing", complaints(f"{DIR}/{name}-0"), [])


# --- user-get ---------------------------------------------------------------------

def users(secrets):
    """{name: [the attributes of a credential]}"""
    client = Client()
    answers = client.ask(K["KBROKER_CMD_USER_GET"], attr(K["KBROKER_A_USER_SECRETS"], b"") * secrets, NLM_F_DUMP)
    client.close()
    return {text(parse(body)[K["KBROKER_A_USER_NAME"]]): [data for kind, data, _ in walk(body) if kind == K["KBROKER_A_USER_CREDENTIAL"]]
            for _, body in answers}


def secrets(_):
    def fields(found):
        return [sorted(parse(credential)) for credential in found["alice"]]
    public = [K[f"KBROKER_A_CREDENTIAL_{word}"] for word in ("MECHANISM", "ITERATIONS")]
    hidden = [K[f"KBROKER_A_CREDENTIAL_{word}"] for word in ("SALT", "STORED_KEY", "SERVER_KEY")]
    subprocess.run(("kbroker", "user", "add", "alice", "--password-file", "-"), input=b"secret\n", stdout=subprocess.DEVNULL, check=True)
    kept = users(True)
    equal("user-get has only the mechanism and the iterations", fields(users(False)), [public] * 2)
    equal("with \"secrets\" it has the salts and the keys", fields(kept), [public + hidden] * 2)
    equal("the sender must be root: CAP_NET_ADMIN is enough only without the flag",
          [as_process(1000, (CAP_NET_ADMIN,), lambda: users(flag)) for flag in (False, True)], [0, "EPERM"])
    equal("and it needs that capability", [as_process(uid, (), lambda: users(True)) for uid in (0, 1000)], ["EPERM"] * 2)
    kbroker("user", "remove", "alice")
    client = Client()
    reply = client.get(K["KBROKER_CMD_USER_SET"], attr(K["KBROKER_A_USER_NAME"], "alice") +
                       b"".join(attr(K["KBROKER_A_USER_CREDENTIAL"], data, nested=True) for data in kept["alice"]))
    client.wait_op(int.from_bytes(reply[K["KBROKER_A_USER_OP_ID"]], "big"))
    equal("user-set takes them back", users(True), kept)
    kbroker("listener", "add", "127.0.0.1:9093", "--sasl")
    equal("and the password works again",
          [try_login(("127.0.0.1", 9093), "alice", "secret", mechanism) for mechanism in ("SCRAM-SHA-256", "SCRAM-SHA-512")], [None] * 2)


run_parts(producers, transactions, dead, configs, secrets, ordinary, bases, contents, times, sizes, writers, later_start)
