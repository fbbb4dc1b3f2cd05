#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: check
"""An encrypted connection whose keys are used up ends in good order: what the broker has taken is answered.

The test makes both ends as the TLS daemon would, so that it can choose the number of the first record.
"""
import os
import socket
import ssl
import struct

from device_lib import batch, position, run, topic
from listener_client import Connection
from nlclient import Client as Netlink, K, attr, be, u16, u32
from tap import equal, say

HOST = "127.0.0.1"
TCP_ULP, SOL_TLS, TLS_TX, TLS_RX, AES_GCM_128 = 31, 282, 1, 2, 51
SET_RECORD_TYPE, GET_RECORD_TYPE, ALERT, HANDSHAKE = 1, 2, 21, 22
KEY_UPDATE = bytes((24, 0, 0, 1, 0))
RECORDS_MAX = 15 << 20


def keys(first):
    return struct.pack("=HH", ssl.TLSVersion.TLSv1_3, AES_GCM_128) + os.urandom(28) + struct.pack(">Q", first)


def connect(listener, sent=0, received=0):
    """A client that has sent and received so many records before"""
    with socket.create_server((HOST, 0)) as door:
        client = Connection(door.getsockname(), timeout=60)
        with door.accept()[0] as server:
            up, down = keys(sent), keys(received)
            for sock, tx, rx in (client.socket, up, down), (server, down, up):
                sock.setsockopt(socket.IPPROTO_TCP, TCP_ULP, b"tls")
                sock.setsockopt(SOL_TLS, TLS_TX, tx)
                sock.setsockopt(SOL_TLS, TLS_RX, rx)
            Netlink().ask(K["KBROKER_CMD_CONNECTION_NEW"],
                          u32(K["KBROKER_A_CONNECTION_LISTENER"], listener) + u32(K["KBROKER_A_CONNECTION_FD"], server.fileno()))
    return client


def send(client, count):
    for _ in range(count):
        client.send_produce({"t": {0: batch([b"x"])}})


def answers(client):
    """How many requests are answered, and whether TLS' announcement of the end follows"""
    count = 0
    try:
        while client.expected:
            client.receive_produce()
            count += 1
    except (EOFError, OSError):
        pass
    client.socket.settimeout(60)
    try:
        return count, client.socket.recvmsg(2, socket.CMSG_SPACE(1))[:2] == (b"\1\0", [(SOL_TLS, GET_RECORD_TYPE, bytes([ALERT]))])
    except OSError:
        return count, False


def main():
    device = os.open(topic("t"), os.O_RDONLY)
    listener = be(Netlink().get(K["KBROKER_CMD_LISTENER_NEW"],
                                attr(K["KBROKER_A_LISTENER_ADDRESS"], HOST) + u16(K["KBROKER_A_LISTENER_PORT"], 9093) +
                                attr(K["KBROKER_A_LISTENER_CERTIFICATE"], "/unused.pem"))[K["KBROKER_A_LISTENER_ID"]])

    client = connect(listener, sent=RECORDS_MAX - 3)
    send(client, 6)
    equal("the requests up to the limit of records are answered, and the end is announced", answers(client), (3, True))
    equal("no other request has had an effect", position(device)["log_end"], 3)

    client = connect(listener, received=RECORDS_MAX - 1)
    send(client, 1)
    equal("the records that the broker sends count, too", answers(client), (1, True))

    client = connect(listener)
    # They arrive together, so the requests still wait for the disk when the broker finds the wish.
    client.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_CORK, 1)
    send(client, 3)
    client.socket.sendmsg([KEY_UPDATE], [(SOL_TLS, SET_RECORD_TYPE, bytes([HANDSHAKE]))])
    client.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_CORK, 0)
    equal("a client that asks for new keys gets the answers to its earlier requests", answers(client), (3, True))

    client = connect(listener, sent=RECORDS_MAX - 100, received=RECORDS_MAX - 100)
    say(not any(client.produce("t", 0, batch([b"x"]))[0] for _ in range(5)), "below the limit a connection goes on")


run(main)
