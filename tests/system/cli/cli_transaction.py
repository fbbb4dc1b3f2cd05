#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: check
"""Transactions of a Kafka client, as devices and "kbroker transaction" show them."""
import errno
import json
import os
import struct
import subprocess

from device_lib import batch, fails, open_, position, run, set_isolation, topic
from listener_client import Connection, array, listen, string
from tap import equal, say
from waits import wait_for

ADD_PARTITIONS, END_TXN = 24, 26
TRANSACTIONAL = 0x10
NAME = "billing-1"


def show(*argv):
    return json.loads(subprocess.run(["kbroker", "--json", *argv], stdout=subprocess.PIPE, check=True).stdout)


def begin(conn):
    """A producer takes over the id: (producer id, epoch)"""
    answer = []

    def asked():
        answer[:] = conn.producer_id(NAME)
        return answer[0] not in (14, 15, 16, 51)
    wait_for(asked)
    equal("InitProducerId", answer[0], 0)
    return tuple(answer[1:])


def ask(conn, key, who, body):
    conn.send(key, 0, string(NAME) + struct.pack(">qh", *who) + body)
    reader = conn.receive()
    reader.take("i")
    return reader


def write(conn, who, value, sequence):
    ask(conn, ADD_PARTITIONS, who, array([string("txn") + array([struct.pack(">i", 0)])]))
    return conn.produce("txn", 0, batch((value,), attributes=TRANSACTIONAL, producer=(*who, sequence)),
                        transactional_id=NAME)[0]


def lags():
    group, = show("group", "describe", "waits")
    return group["lag_records"], group["held_records"]


def main():
    node = topic("txn")
    reader = open_(node, os.O_RDONLY | os.O_NONBLOCK)
    listen()
    conn = Connection()
    who = begin(conn)
    equal("a transaction is open", write(conn, who, b"aborted", 0), 0)
    plain = os.open(node, os.O_WRONLY)
    os.write(plain, b"behind\n")

    fails("T1: readers wait before it", errno.EAGAIN, os.read, reader, 100)
    equal("P4: SEEK_END", os.lseek(reader, 0, os.SEEK_END), 0)
    equal("P13: GET_POSITION", position(reader)["high_watermark"], 0)
    part = show("partition", "describe", "txn", "0")["partitions"][0]
    equal("partition describe", (part["last_stable_offset"], part["high_watermark"], part["transaction_producer_id"], part["transaction_offset"]),
          (0, 2, who[0], 0))
    member = open_(f"{os.path.dirname(node)}/@waits", os.O_RDONLY | os.O_NONBLOCK)
    equal("group describe: what is held back is no lag", lags(), (0, 2))
    table = subprocess.check_output(["kbroker", "group", "describe", "waits"], text=True).splitlines()
    equal("and has a column", [line.split()[-1] for line in table[-2:]], ["HELD", "2"])
    set_isolation(reader, 0)
    equal("T3: isolation 0 reads everything", os.read(reader, 100), b"aborted\nbehind\n")
    set_isolation(reader, 1)
    os.lseek(reader, 0, os.SEEK_SET)

    ids = show("transaction", "list")
    equal("transaction list", [(txn["transactional_id"], txn["state"], txn["producer_id"], txn["partitions"]) for txn in ids],
          [(NAME, "ongoing", who[0], 1)])
    equal("the id is also a string, for programs that would round it", (ids[0]["producer_id_text"], part["transaction_producer_id_text"]),
          (str(who[0]),) * 2)
    equal("transaction describe", show("transaction", "describe", NAME)["partition_list"], ["txn/0"])
    say(subprocess.run(["kbroker", "transaction", "describe", "nobody"], stderr=subprocess.DEVNULL, check=False).returncode != 0,
        "an id that nobody has used")
    subprocess.run(["kbroker", "transaction", "abort", NAME], check=True)
    equal("transaction abort", show("transaction", "describe", NAME)["state"], "empty")
    equal("the member reads what was held back", os.read(member, 100), b"behind\n")
    fails("and nothing else", errno.EAGAIN, os.read, member, 100)
    equal("then its lag is 0, although the last offset is a marker's", lags(), (0, 0))
    os.close(member)
    say(subprocess.run(["kbroker", "transaction", "abort", NAME], stderr=subprocess.DEVNULL, check=False).returncode != 0,
        "no transaction is open")
    equal("T2: readers go on behind it", os.read(reader, 100), b"behind\n")
    fails("T2: to the end", errno.EAGAIN, os.read, reader, 100)
    equal("T2: over its marker", position(reader)["position"], 3)
    say(write(conn, who, b"late", 1) != 0, "its producer is refused")

    who = begin(conn)
    equal("the next transaction", write(conn, who, b"committed", 0), 0)
    equal("is committed", ask(conn, END_TXN, who, struct.pack(">?", True)).take("h"), 0)
    wait_for(lambda: position(reader)["high_watermark"] == 5)
    equal("T1: and read", os.read(reader, 100), b"committed\n")
    equal("consume --exit ends behind the last marker",
          subprocess.run(["kbroker", "consume", "txn", "--exit"], stdout=subprocess.PIPE, timeout=60, check=True).stdout,
          b"behind\ncommitted\n")
    conn.close()


run(main)
