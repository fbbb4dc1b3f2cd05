#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# timeout: 900
"""TLS between the nodes of a cluster that runs: switched on and off node by node while a client writes, through
failures, with certificates that are renewed, and with those of the operator, good and bad."""
import errno
import os
import random
import resource
import shutil
import socket
import ssl
import subprocess
import time
from pathlib import Path

import tls_lib
from clock_lib import DAY, later, simulated
from cluster_nodes import PORT, Producer, check_readback, leader_of, run, whole
from cluster_tls_lib import (
    all_are, all_encrypted, backs_off, cluster_command, inside, logs, refused, set_tls, shown,
    sockets)
from listener_client import Connection, string
from tap import equal, say
from tls_lib import openssl, path
from waits import comes_true, wait_for

SASL_HANDSHAKE, SASL_AUTHENTICATE = 17, 36


def read(name):
    with open(name, encoding="utf-8") as file:
        return file.read()


def write(name, text):
    with open(f"{name}.new", "w", encoding="utf-8") as file:
        file.write(text)
    os.rename(f"{name}.new", name)


def answers_plain_broker(node):
    """Does it answer the first message of a broker's proof?"""
    conn = Connection((node.address, PORT))
    try:
        conn.send(SASL_HANDSHAKE, 1, string("KBROKER-CLUSTER"))
        conn.receive()
        conn.send(SASL_AUTHENTICATE, 1, bytes(4))
        conn.receive()
        return True
    except (OSError, EOFError):
        return False
    finally:
        conn.close()


def switch_on(nodes, producer):
    say(all_are(nodes, "off") and not any(sockets(node)[0] for node in nodes), "a cluster begins without TLS")
    say(refused(nodes[0], "would not reach node [23] .*it does not use TLS(.|\n)*tls optional' on all nodes", "tls", "required"),
        "a node cannot require it before the others have it")
    say(refused(nodes[0], "must be off, optional or required", "tls", "yes") and refused(nodes[0], "needs a mode", "tls", "--reset"),
        "the command names its modes")
    eager, producer.eager = producer.eager, True
    producer.writes(1)
    producer.gaps.clear()
    for node in nodes:
        set_tls(node, "Optional")
        say(producer.writes(), f"it is optional at node {node.id}, and records are acknowledged")
    say(answers_plain_broker(nodes[0]), "brokers without TLS are still served")
    for node in nodes:
        set_tls(node, "required")
        say(producer.writes(), f"it is required at node {node.id}, and records are acknowledged")
    producer.eager = eager
    print(f"# longest wait for an acknowledgement: {max(producer.gaps)[0]:.2f} s")
    if simulated():
        say(max(producer.gaps)[0] < 0.2, "no record has waited for a fifth of a second")
    say(all_are(nodes, "required") and all_encrypted(nodes), "all connections between the nodes are encrypted")
    say(not answers_plain_broker(nodes[0]), "a broker without TLS is refused")
    say(not nodes[0].status() and logs(nodes[0], "refused 10.99.0.1: it does not use TLS"), "so is a daemon")
    say(refused(nodes[1], "would not reach node [13] .*it requires TLS", "tls", "off"), "a node cannot switch it off alone")
    leader = nodes[leader_of(nodes, "t", 0) - 1]
    equal("the leader lists its followers with their cipher", leader.run("connection", "list").count("TLS1.3 AES-256-GCM") >= 2, True)
    equal("all nodes have the same authority", len({read(f"{node.daemon_dir}/tls-ca.pem") for node in nodes}), 1)


def devices(nodes):
    """Writes that are forwarded and reads from the leader, of more than a socket has room for"""
    nodes[0].run("topic", "create", "far", "--replication-factor", "1")
    wait_for(lambda: all("far" in node.run("topic", "list") for node in nodes) and leader_of(nodes, "far", 0))
    writer, reader = (node for node in nodes if node.id != leader_of(nodes, "far", 0))
    lines = [random.Random(i).randbytes(450_000).hex() + "\n" for i in range(6)]
    with open(f"/dev/{writer.name}/far/0", "wb", buffering=0) as device:
        for line in lines:
            device.write(line.encode())
    say(reader.run("consume", "far", "--from-beginning", "--exit") == "".join(lines) and all_encrypted(nodes),
        "large records travel through two other brokers")


def failures(nodes, producer):
    leader = nodes[leader_of(nodes, "t", 0) - 1]
    leader.kill_daemon()
    leader.start_daemon()
    say(producer.writes() and whole(nodes, "t"), "the leader's daemon is killed and started again")
    leader = nodes[leader_of(nodes, "t", 0) - 1]
    leader.link("down")
    say(comes_true(lambda: leader_of([node for node in nodes if node is not leader], "t", 0) not in (None, leader.id)) and
        producer.writes(), "the leader is cut off, and another one goes on")
    leader.link("up")
    say(whole(nodes, "t"), "it comes back")
    leader.stop_broker()
    leader.start_broker()
    # libraft closes a daemon's broken connection to another one only when it next has a message for it
    say(whole(nodes, "t") and all_encrypted(nodes, dead=2), "a broker starts again, and its connections are encrypted")
    say(not answers_plain_broker(leader), "it requires TLS")


def strangers(nodes, producer):
    address = (nodes[0].address, 9094)
    incoming, outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
    anybody = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    anybody.check_hostname, anybody.verify_mode = False, ssl.CERT_NONE
    try:
        anybody.wrap_bio(incoming, outgoing).do_handshake()
    except ssl.SSLWantReadError:
        pass
    hello, rng, stalled = outgoing.read(), random.Random(1), []
    # A connection for each byte: the ClientHello of OpenSSL 3.5 has more than the usual limit of open files.
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    for length in range(len(hello) + 1):
        stalled.append(socket.create_connection(address))
        stalled[-1].sendall(hello[:length] + (rng.randbytes(40) if length % 5 == 4 else b""))
    say(all_are(nodes, "required") and producer.writes(), f"{len(stalled)} handshakes that stall or go astray keep no node out")
    # a member that is slow, while a stranger comes again and again
    with inside(nodes[1], lambda: socket.create_connection(address, 60)) as slow:
        began = time.monotonic()
        stalled += [socket.create_connection(address) for _ in range(70)]
        slow.sendall(hello)
        say(slow.recv(1) == b"\x16" or time.monotonic() - began > 3, "they do not take the place of a member's")

    def is_closed(conn):
        conn.settimeout(60)
        try:
            while conn.recv(4096):
                pass
        except OSError as error:
            return error.errno == errno.ECONNRESET
        finally:
            conn.close()
        return True
    say(all(map(is_closed, stalled)), "all of them are closed")
    say(nodes[0].daemon_log().count("refused 10.99.0.100") < 40, "they do not fill the log")
    with anybody.wrap_socket(socket.create_connection(address, 60)) as conn:
        try:
            got = conn.recv(1)
        except OSError:
            got = b""
    equal("a client without a certificate gets nothing", got, b"")


def renewal(nodes, producer):
    before = shown(nodes[0])
    with later(100):
        say(comes_true(lambda: [row.get("valid_until_ms", 0) > before[number]["valid_until_ms"] + 99_000 * DAY
                                for number, row in shown(nodes[0]).items()] == [True] * 3) and producer.writes(),
            "a hundred days later all nodes have new certificates")
    say(all_are(nodes, "required"), "and again when the clock is set back")


def issue(name, address, purposes="serverAuth, clientAuth", **more):
    with open(path("config"), "a", encoding="ascii") as out:
        out.write(f"[{name}]\nsubjectAltName = IP:{address}\nextendedKeyUsage = {purposes}\n")
    tls_lib.certificate(name, name, **more)
    return "--certificate", path(f"{name}.pem"), "--key", path(f"{name}.key")


def bad_certificates(node):
    tls_lib.authority("other")
    for why, options in (("is not valid for the node's address: it needs subjectAltName=IP:10.99.0.1", issue("far", "10.99.0.9")),
                         ("expired on", issue("old", node.address, days=-1)),
                         ("is not valid for both servers and clients", issue("half", node.address, "serverAuth")),
                         ("was not issued by a CA", issue("alien", node.address, issuer="other")),
                         ("cannot read .*missing.pem", ("--certificate", path("missing.pem")))):
        say(refused(node, why, "tls", "required", *options, "--ca", path("ca.pem"), "--force"), f"refused: {why}")
    say(refused(node, "--certificate needs --ca", "tls", "required", *issue("node1", node.address)), "a certificate needs its authority")


def own_certificates(nodes, producer):
    tls_lib.make_certificates()
    bad_certificates(nodes[0])
    files = [issue(f"node{node.id}", node.address) for node in nodes]
    write(path("both.pem"), read(path("ca.pem")) + read(f"{nodes[0].daemon_dir}/tls-ca.pem"))
    say(refused(nodes[0], "would not reach node [23] .*it refused the TLS handshake", "tls", "required", *files[0], "--ca", path("both.pem")) and
        logs(nodes[1], "refused 10.99.0.1: its certificate was not issued by a CA"), "others must trust an authority first")
    for node in nodes:
        set_tls(node, "required", "--ca", path("ca.pem"))
    for node, own in zip(nodes, files):
        set_tls(node, "required", *own, "--ca", path("both.pem"))
    for node in nodes:
        set_tls(node, "required", "--ca", path("ca.pem"))

    def days_left(number):
        return round((shown(nodes[0]).get(number, {}).get("valid_until_ms", 0) / 1000 - time.time()) / DAY)
    leftover = read(f"{nodes[0].daemon_dir}/tls-node.pem")
    with later(8):
        say(comes_true(lambda: read(f"{nodes[0].daemon_dir}/tls-node.pem") != leftover), "the certificate that listeners may have is still renewed")
    say(comes_true(lambda: [days_left(node.id) for node in nodes] == [30] * 3) and producer.writes(),
        "the nodes change to the operator's authority in three rounds")
    tls_lib.certificate("node2", "node2", days=20)
    say(comes_true(lambda: days_left(2) == 20) and producer.writes(),
        "a certificate that is replaced is used")

    write(path("index"), "")
    write(path("revoke"), "[ca]\ndefault_ca = it\n[it]\ndatabase = index\ndefault_md = sha256\ndefault_crl_days = 30\n")
    signer = ("ca", "-config", "revoke", "-cert", "ca.pem", "-keyfile", "ca.key")
    openssl(*signer, "-revoke", "node3.pem")
    openssl(*signer, "-gencrl", "-out", "list.pem")
    write(path("ca.pem"), read(path("ca.pem")) + read(path("list.pem")))
    say(comes_true(lambda: shown(nodes[0]).get(3, {}).get("message") == "its certificate was revoked"), "one that is revoked is refused")
    say(logs(nodes[2], "cannot renew the certificate: the certificate in .*node3.pem was revoked"), "its own node says so")
    nodes[2].kill_daemon()
    nodes[2].start_daemon()
    say(comes_true(lambda: "its log has the reason" in shown(nodes[0]).get(3, {}).get("message", "")) and
        logs(nodes[2], "refused 10.99.0.1: this node has no usable certificate"), "also after a restart, and others are told to look there")
    tls_lib.certificate("node3", "node3")
    say(all_are(nodes, "required") and producer.writes(), "until it has another one")


def impostor(nodes):
    """Node 3 has a good certificate and the secret, and says that it is node 2."""
    node = nodes[2]
    name = f"{node.daemon_dir}/daemon.conf"
    good = read(name)
    node.kill_daemon()
    shutil.copytree(node.daemon_dir, f"{node.daemon_dir}.kept", ignore=shutil.ignore_patterns("socket"))
    write(name, good.replace("node.id=3", "node.id=2").replace(f"broker={node.name}", "witness=1"))
    write(f"{node.daemon_dir}/joined", read(f"{nodes[1].daemon_dir}/joined"))
    node.start_daemon()
    say(logs(nodes[0], "refused node 2: there is no such member"), "a node cannot be another one")
    node.kill_daemon()
    shutil.rmtree(node.daemon_dir)
    os.rename(f"{node.daemon_dir}.kept", node.daemon_dir)
    node.start_daemon()


def other_secret(node):
    """With the operator's certificates the handshake succeeds, and only the proof fails."""
    secret = Path(node.daemon_dir, "secret")
    good = secret.read_bytes()
    node.kill_daemon()
    secret.write_bytes(b"77" * 32 + b"\n")
    node.start_daemon()
    say(backs_off(node, "another token"), "a node with another secret makes few handshakes")
    node.kill_daemon()
    secret.write_bytes(good)
    node.start_daemon()


def settings(nodes):
    node = nodes[2]
    name = f"{node.daemon_dir}/tls.conf"
    good = read(name)
    write(name, "mode=yes\n")
    say(logs(node, "tls.conf:1: invalid value for mode: 'yes'") and all_are(nodes, "required"), "a malformed tls.conf changes nothing")
    os.unlink(name)
    say(logs(node, "tls.conf is missing") and all_are(nodes, "required"), "nor does one that is gone")
    write(name, "")
    node.kill_daemon()
    done = subprocess.run(("kbrokerd", "--dir", node.daemon_dir), stderr=subprocess.PIPE, text=True, timeout=60, check=False)
    say(done.returncode == 1 and "tls.conf: mode is missing" in done.stderr, "no daemon starts with an empty one", done.stderr)
    write(name, "\ufeff" + good.replace("=", " = ").replace("required", "REQUIRED").replace("\n", " \r\n\r\n"))
    node.start_daemon()
    say(all_are(nodes, "required") and "--tls --plaintext-clients --certificate" in cluster_command(node, "token")[1],
        "one that Windows has saved means the same")


def main(nodes):
    nodes[0].run("topic", "create", "t", "--replication-factor", "3")
    say(whole(nodes, "t"), "a topic")
    producer = Producer(nodes, "t", 0)
    producer.start()
    say(producer.writes(), "a client writes")
    try:
        switch_on(nodes, producer)
        devices(nodes)
        failures(nodes, producer)
        renewal(nodes, producer)
        own_certificates(nodes, producer)
        strangers(nodes, producer)
        settings(nodes)
        impostor(nodes)
        other_secret(nodes[2])
        for mode in ("optional", "off"):
            for node in nodes:
                set_tls(node, mode)
        say(producer.writes() and whole(nodes, "t") and "TLS1.3" not in "".join(node.run("connection", "list") for node in nodes),
            "TLS is switched off the same way")
    finally:
        tls_lib.clean_up()
    say(producer.stop() and whole(nodes, "t") and comes_true(lambda: all(check_readback(node, producer) for node in nodes)),
        "all nodes have all that was acknowledged")


run(main, failover=True)
