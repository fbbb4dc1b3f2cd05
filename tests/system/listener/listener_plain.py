#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: check
# kernels: uml 6.1 7.3
# timeout: 900
"""SASL PLAIN: logins with the users of SCRAM, and the file through which the TLS daemon hashes the
passwords (linux/kbroker_hasher.h), with this test in the daemon's place.
"""
import errno
import hashlib
import hmac
import os
import socket
import struct
import subprocess

from device_lib import DIR, kbroker, run
from listener_client import Connection, blob
from nlclient import Client as Netlink, K, Refused, attr, be, parse
from sasl_lib import AUTHENTICATE, Failed, authenticate, handshake, hear, served, try_login
from tap import equal, say
from tls_lib import HOST, Client, Daemon, clean_up, listen, log_text, logged, make_certificates, path
from waits import comes_true, wait_for

PORT = 9093
JOB = struct.Struct("=QII1024s" + "III128s" * 2)
RESULT = struct.Struct("=Q64s64s")


def outcome(*argv, **options):
    done = subprocess.run(("kbroker",) + argv, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=100, **options)
    return done.returncode, done.stdout


def add(name, password, *options):
    equal(f"user {name} is added", outcome("user", "add", name, "--password-file", "-", *options, input=password), (0, ""))


def add_slow(name, password, mechanism=b"\2"):
    """A user as Kafka's tools can make them: one mechanism, and more iterations."""
    salted = hashlib.pbkdf2_hmac("sha512", password.encode(), b"salt", 8192)
    parts = {"MECHANISM": mechanism, "ITERATIONS": (8192).to_bytes(4, "big"), "SALT": b"salt",
             "STORED_KEY": hashlib.sha512(hmac.digest(salted, b"Client Key", "sha512")).digest(),
             "SERVER_KEY": hmac.digest(salted, b"Server Key", "sha512")}
    credential = b"".join(attr(K["KBROKER_A_CREDENTIAL_" + key], value) for key, value in parts.items())
    Netlink().ask(K["KBROKER_CMD_USER_SET"], attr(K["KBROKER_A_USER_NAME"], name) + attr(K["KBROKER_A_USER_CREDENTIAL"], credential, nested=True))
    wait_for(lambda: name in kbroker("user", "list"))


def login(user, password, clients=None):
    return try_login(PORT, user, password, "PLAIN", clients, connect=Client)


def begin(client, text):
    handshake(client, "PLAIN")
    client.send(AUTHENTICATE, 1, blob(text.encode()))
    return client


def ending(client):
    """None if it has authenticated, else why it has not."""
    try:
        hear(client)
        return None
    except (Failed, EOFError, OSError) as error:
        return str(error) if isinstance(error, Failed) else "closed"


def only_with_tls():
    for more in ((), ("--sasl-mechanism", "scram-sha-256")):
        status, out = outcome("listener", "add", "--sasl", f"{HOST}:9094", "--sasl-mechanism", "plain", *more)
        say(status == 2 and "sends the password" in out, "the command refuses PLAIN without TLS", out)
    try:
        Netlink().ask(K["KBROKER_CMD_LISTENER_NEW"], attr(K["KBROKER_A_LISTENER_ADDRESS"], HOST) + attr(K["KBROKER_A_LISTENER_SASL"], b"\4"))
        say(False, "so does the module")
    except Refused as error:
        say("needs TLS" in error.sentence, "so does the module", str(error))
    kbroker("listener", "add", "--sasl", f"{HOST}:9094")
    equal("a listener without TLS does not offer it", handshake(Connection((HOST, 9094)), "PLAIN"), (33, ["SCRAM-SHA-256", "SCRAM-SHA-512"]))
    equal("and then nobody gets the file", open_file(), errno.ENOENT)


def logins():
    try:
        add_slow("plain", "x", b"\4")
        say(False, "PLAIN has no passwords of its own")
    except Refused as error:
        say("one mechanism of SCRAM" in error.sentence, "PLAIN has no passwords of its own", str(error))
    equal("a listener with TLS offers it", handshake(Client(PORT), "PLAIN"), (0, ["SCRAM-SHA-256", "SCRAM-SHA-512", "PLAIN"]))
    say("SCRAM,PLAIN" in kbroker("listener", "list"), "as the list shows")
    clients = []
    equal("the right password", login("alice", "secret", clients), None)
    say("User:alice" in kbroker("connection", "list"), "makes the client that user")
    wrong = login("alice", "Secret")
    say("58 Authentication failed" in wrong and wrong.endswith("PLAIN"), "a wrong password", wrong)
    equal("the same answer to an unknown user", login("nobody", "secret"), wrong)
    for text in ("", "alice", "\0alice\0", "root\0alice\0secret", "\0alice\0secret\0", "\0alice\0" + "x" * 5000):
        equal(f"and to {text[:20]!r}", ending(begin(Client(PORT), text)), wrong)
    equal("it may name itself twice", ending(begin(Client(PORT), "alice\0alice\0secret")), None)
    add("b", "c", "--mechanism", "scram-sha-256")
    equal("a user with SCRAM-SHA-256 only", login("b", "c"), None)
    listen(PORT + 7, "--sasl", "--sasl-mechanism", "scram-sha-512", "--sasl-mechanism", "plain")
    equal("but not where only SCRAM-SHA-512 is offered", try_login(PORT + 7, "b", "c", "PLAIN", connect=Client), wrong)
    equal("others are served there", try_login(PORT + 7, "alice", "secret", "PLAIN", connect=Client), None)
    equal("one with SCRAM-SHA-512 and more iterations", login("slow", "pass\u00e9"), None)
    add("long", "x" * 1023)
    equal("the longest password", login("long", "x" * 1023), None)
    for password, served_ in ("c", True), ("d", False):
        client = Client(PORT)
        handshake(client, "PLAIN", 0)
        client.socket.sendall(blob(f"\0b\0{password}".encode()))
        equal(f"the old form of the exchange, with password {password}", client.socket.recv(4), bytes(4) if served_ else b"")
    many = [begin(Client(PORT), f"\0alice\0{'secret' if i % 2 else i}") for i in range(20)]
    equal("many at once each get their own answer", [ending(client) for client in many], [wrong, None] * 10)
    authenticate(clients[0], "alice", "secret", "PLAIN")
    served(clients[0])
    equal("a user is removed", outcome("user", "remove", "alice"), (0, ""))
    say(clients[0].closed(), "and its connections are closed")
    add("alice", "secret")


def open_file():
    """The descriptor, or an errno"""
    try:
        return open(be(parse(Netlink().ask(K["KBROKER_CMD_HASHER_NEW"], b"")[0][1])[K["KBROKER_A_HASHER_FD"]]), "r+b", buffering=0)
    except Refused as error:
        return error.errno


def errno_of(function, *argv):
    try:
        return function(*argv)
    except OSError as error:
        return error.errno


def read_job(file):
    """Its password, the iterations with each function, and its result."""
    number, length, _, password, *params = JOB.unpack(file.read(JOB.size))
    password, both = password[:length], (("sha256", *params[:4]), ("sha512", *params[4:]))
    hashes = [hashlib.pbkdf2_hmac(name, password, salt[:size], iterations) for name, iterations, _, size, salt in both]
    return password, [part[1] + part[2] for part in both], RESULT.pack(number, *hashes)


def the_file(daemon):
    equal("no other process gets the file while the daemon has it", open_file(), errno.EBUSY)
    clients = [Client(PORT) for _ in range(8)]
    for client in clients:
        handshake(client, "PLAIN")
    daemon.kill()
    file = open_file()
    equal("reads and writes of another size are refused", (errno_of(file.read, JOB.size - 1), errno_of(file.write, b"x")), (errno.EINVAL,) * 2)
    work = []
    for user, password in ("alice", "secret"), ("slow", "pass\u00e9"), ("nobody", "guess"):
        client = begin(clients.pop(), f"\0{user}\0{password}")
        got, iterations, result = read_job(file)
        work.append(iterations)
        file.write(result)
        equal(f"{user}: the job has the password, and its result decides", (got, ending(client) is None), (password.encode(), user != "nobody"))
    equal("all names take the same work", work, [[4097, 8193]] * 3)
    equal("a result counts once", errno_of(file.write, result), errno.ENOENT)
    add_slow("slower", "x")
    work = []
    for user in "slow", "slower":
        kbroker("user", "remove", user)
        client = begin(clients.pop(), "\0nobody\0guess")
        _, iterations, result = read_job(file)
        work.append(iterations)
        file.write(result)
        ending(client)
    equal("the work falls when the last slow user is removed", work, [[4097, 8193], [4097, 4097]])
    add_slow("slow", "pass\u00e9")
    client = begin(clients.pop(), "\0alice\0secret")
    result = read_job(file)[2]
    add("alice", "another")
    file.write(result)
    say("58" in ending(client), "a password that is changed meanwhile does not count")
    daemon = Daemon()
    say(logged("not open: cannot check passwords for PLAIN: another process"), "the daemon accepts nobody while another process has the file", log_text())
    client = begin(clients.pop(), "\0alice\0another")
    read_job(file)
    file.close()
    equal("a client whose job is lost is disconnected, not refused", ending(client), "closed")
    daemon.kill()
    client = begin(clients.pop(), "\0alice\0another")
    daemon = Daemon()
    equal("one whose job was not read waits for the next daemon", ending(client), None)
    return daemon


def is_open():
    with socket.socket() as probe:
        return not probe.connect_ex((HOST, PORT))


def away(daemon):
    wait_for(is_open)
    client = Client(PORT)
    handshake(client, "PLAIN")
    daemon.kill()
    equal("without a daemon a client is disconnected after a while", ending(begin(client, "\0alice\0another")), "closed")
    log = subprocess.run(["dmesg"], stdout=subprocess.PIPE, text=True).stdout
    say("its password cannot be checked: kbroker-tlsd does not answer" in log, "and the log says why")
    return Daemon()


def has_file(daemon):
    folder = f"/proc/{daemon.process.pid}/fd"
    return any("kbroker-logins" in str(errno_of(os.readlink, f"{folder}/{name}")) for name in os.listdir(folder))


def restart(daemon):
    say(comes_true(lambda: is_open() and has_file(daemon)), "the daemon has the file")
    kbroker("broker", "stop")
    say(not has_file(daemon), "but not when the broker has stopped, so that the module can be unloaded")
    with open(path("server.properties"), "w", encoding="ascii") as out:
        out.write(f"log.dirs={DIR}\nlisteners=SASL_SSL://{HOST}:{PORT},SASL_PLAINTEXT://{HOST}:9094\nsasl.enabled.mechanisms=GSSAPI, plain\n"
                  f"ssl.keystore.certificate.chain={path('server.pem')}\nssl.keystore.key={path('server.key')}\n")
    status, out = outcome("broker", "start", "--config", path("server.properties"))
    say(status == 0 and "9094 has no effect: PLAIN sends the password" in out, "a file with PLAIN alone opens no listener without TLS", out)
    equal("the one with TLS offers nothing else", handshake(Client(PORT), "SCRAM-SHA-256"), (33, ["PLAIN"]))
    equal("and works with the next broker", login("slow", "pass\u00e9"), None)


def main():
    try:
        make_certificates()
        only_with_tls()
        add("alice", "secret")
        add_slow("slow", "pass\u00e9")
        daemon = Daemon()
        listen(PORT, "--sasl")
        logins()
        restart(away(the_file(daemon)))
    finally:
        clean_up()


run(main)
