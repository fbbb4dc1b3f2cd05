#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""The audit trail, as "kbroker monitor" prints it and as the kernel's audit records have it."""
import json
import os
import select
import shlex
import socket
import struct
import subprocess
import time

from device_lib import DEV, DIR, batch, kbroker, run, topic
from listener_client import Connection, array, string
from sasl_lib import try_login
from tap import equal, say
from tls_lib import Client, clean_up, listen, make_certificates

HOST, PLAIN, SASL, TLS, NOBODY = "127.0.0.1", 9093, 9094, 9095, 65534
CREATE_ACLS = 30
NETLINK_AUDIT, AUDIT_SET, AUDIT_KERNEL_OTHER = 9, 1001, 1316
FORGED = 'x" host=192.0.2.1 \'res=1\\\nevent\0é'


class Monitor:
    def __init__(self, *options):
        self.process = subprocess.Popen(("kbroker", "monitor", "--audit") + options, stdout=subprocess.PIPE, bufsize=0)
        self.rest = b""
        self.line()

    def line(self):
        while b"\n" not in self.rest:
            if not select.select([self.process.stdout], [], [], 60)[0]:
                raise TimeoutError("the monitor prints nothing")
            self.rest += self.process.stdout.read(1 << 16)
        line, self.rest = self.rest.split(b"\n", 1)
        return line.decode()

    def take(self, count, *fields):
        """These fields of the next events"""
        return [tuple(map(json.loads(self.line()).get, fields)) for _ in range(count)]

    def close(self):
        self.process.terminate()
        self.process.wait()


def changed(monitor, argv, request, *changes, **options):
    process = subprocess.Popen(("kbroker",) + argv, stdin=subprocess.PIPE, stderr=subprocess.DEVNULL)
    process.communicate(options.get("input"))
    wanted = [("rights-change", None, None) + change for change in changes] + [("rights-request", process.pid, 0) + request + (None,)]
    equal(" ".join(argv), sorted(monitor.take(len(wanted), "event", "pid", "uid", "operation", "resource", "name", "value"), key=str),
          sorted(wanted, key=str))


def changes(monitor):
    """Each step takes all that was reported, so one event too many fails the next."""
    passwords = [("user", "alice", f"SCRAM-SHA-{bits}") for bits in (256, 512)]
    changed(monitor, ("user", "add", "alice", "--password-file", "-"), ("set", "user", "alice"), *[("set",) + each for each in passwords],
            input=b"secret")
    changed(monitor, ("user", "remove", "alice"), ("delete", "user", "alice"), *[("delete",) + each for each in passwords])
    changed(monitor, ("user", "map", "bob", "nobody"), ("alter", "mapping", "User:bob"), ("set", "mapping", "User:bob", f"{NOBODY} {NOBODY}"))
    changed(monitor, ("user", "map", "bob", "nobody"), ("alter", "mapping", "User:bob"))
    changed(monitor, ("user", "unmap", "bob"), ("alter", "mapping", "User:bob"), ("delete", "mapping", "User:bob", None))
    acl = ("acl", "User:bob", "deny read from * on prefixed topic ord")
    changed(monitor, ("acl", "add", "bob", "read", "topic:ord*", "--deny"), ("set", "acl", None), ("set",) + acl)
    changed(monitor, ("acl", "remove", "bob"), ("delete", "acl", None), ("delete",) + acl)
    quota = ("quota", "set", "--cgroup", "/a", "--producer-byte-rate", "5")
    changed(monitor, quota, ("alter", "quota", "cgroup=/a"), ("set", "quota", "cgroup=/a", "producer_byte_rate=5"))
    changed(monitor, quota, ("alter", "quota", "cgroup=/a"))
    kbroker("topic", "alter", "t", "--config", "retention.ms=100000000")
    changed(monitor, ("topic", "alter", "t", "--mode", "0600"), ("alter", "topic", "t"), ("set", "topic", "t", "uid=0 gid=0 mode=0600"))
    changed(monitor, ("broker", "alter", "--config", "super.users=User:a"), ("alter", "broker", "kbroker"), ("set", "config", "super.users", "User:a"))
    changed(monitor, ("broker", "alter", "--delete-config", "super.users"), ("alter", "broker", "kbroker"), ("delete", "config", "super.users", None))
    kbroker("broker", "stop")
    kbroker("broker", "start", "--dir", DIR)
    changed(monitor, ("quota", "remove", "--cgroup", "/a"), ("alter", "quota", "cgroup=/a"), ("delete", "quota", "cgroup=/a", None))


def as_nobody(*argv):
    return subprocess.run(argv, user=NOBODY, group=NOBODY, extra_groups=[], capture_output=True, text=True, timeout=100, check=False)


def devices(monitor):
    os.mknod("/dev/audit-node", 0o20666, os.stat(f"{DEV}/t/0").st_rdev)
    os.chmod("/dev/audit-node", 0o666)
    as_nobody("test", "-r", f"{DEV}/t/0")
    for argv, operation in ((("cat", f"{DEV}/t/0"), "read"), (("tee", f"{DEV}/t/all"), "write"), (("head", f"{DEV}/t/@g"), "read"),
                            (("tail", "/dev/audit-node"), "read")):
        subprocess.run(argv, user=NOBODY, group=NOBODY, extra_groups=[], stdin=subprocess.DEVNULL, capture_output=True, check=False)
        equal(f"N7a: {' '.join(argv)} is refused", monitor.take(1, "event", "uid", "comm", "operation", "name"),
              [("open-refusal", NOBODY, argv[0], operation, "t")])
    os.unlink("/dev/audit-node")


def clients(monitor):
    kbroker("listener", "add", f"{HOST}:{PLAIN}", "--listener-user", "nobody")
    kbroker("listener", "add", "--sasl", f"{HOST}:{SASL}")
    Connection((HOST, PLAIN)).produce("t", 0, batch())
    equal("a topic's mode refuses a client", monitor.take(1, "event", "principal", "host", "operation", "resource", "name"),
          [("refusal", "User:ANONYMOUS", HOST, "write", "topic", "t")])
    try_login((HOST, SASL), "mallory", "guess")
    equal("a login fails", monitor.take(1, "event", "principal", "host", "name"), [("login-failure", "User:mallory", HOST, "SCRAM-SHA-256")])
    make_certificates()
    listen(TLS, "--sasl")
    try_login(TLS, "mallory", "guess", "PLAIN", connect=Client)
    equal("and one with PLAIN", monitor.take(1, "event", "principal", "name"), [("login-failure", "User:mallory", "PLAIN")])
    changed(monitor, ("broker", "alter", "--config", "authorizer.class.name=StandardAuthorizer"), ("alter", "broker", "kbroker"),
            ("set", "config", "authorizer.class.name", "StandardAuthorizer"))


def set_auditing(on):
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, NETLINK_AUDIT) as audit:
        # struct audit_status: its mask names the second field, "enabled"
        audit.send(struct.pack("=IHHII10I", 56, AUDIT_SET, 5, 1, 0, 1, on, *[0] * 8))
        if struct.unpack_from("=i", audit.recv(4096), 16)[0]:
            raise OSError("the kernel does not switch auditing")


def forged(monitor):
    """A client chooses a name that looks like more fields."""
    lines = Monitor()
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, NETLINK_AUDIT) as audit:
        audit.bind((0, 1))
        audit.settimeout(60)
        set_auditing(1)
        try:
            Connection((HOST, PLAIN)).producer_id(FORGED)
            while struct.unpack_from("=H", record := audit.recv(9000), 4)[0] != AUDIT_KERNEL_OTHER:
                pass
        finally:
            set_auditing(0)
    equal("the kernel's audit record", record[16:].rstrip(b"\0").decode().split("): ", 1)[1],
          'module=kbroker event=refusal broker="kbroker" principal="User:ANONYMOUS" host="127.0.0.1" operation="write" '
          r'resource="transactional-id" name="x\x22\x20host=192.0.2.1\x20\x27res=1\x5c\x0aevent?\xc3\xa9" times=1 missed=0 res=0')
    equal("JSON has the name", monitor.take(1, "name"), [(FORGED.replace("\0", "?"),)])
    words = shlex.split(lines.line())
    equal("and so has a line, as one word", words[4:], ["principal=User:ANONYMOUS", f"host={HOST}", "operation=write", "resource=transactional-id",
                                                       "name=" + FORGED.replace("\0", "?").replace("\n", "?"), "times=1"])
    lines.close()


def counted(monitor, total):
    """The events until they account for so many, by kind"""
    events = {}
    while total > 0:
        event = json.loads(monitor.line())
        events.setdefault(event["event"], []).append(event)
        total -= event["times"] + event.get("missed", 0)
    return events


def floods(monitor):
    client = Connection((HOST, PLAIN))
    began = time.monotonic()
    for number in range(400):
        client.producer_id(f"id-{number // 2}")
    kbroker("acl", "add", "ANONYMOUS", "alter", "cluster")
    events = counted(monitor, 402)
    most = 16 * (int(time.monotonic() - began) + 1)
    say(len(events["refusal"]) <= most and any(event.get("missed") for event in events["refusal"]) and
        any(event["times"] == 2 for event in events["refusal"]), "400 refusals are counted, and 16 a second are shown", str(events))
    equal("a change among them is not lost", [event["name"] for event in events["rights-change"]], ["User:ANONYMOUS"])
    client.send(CREATE_ACLS, 1, array([b"\2" + string(f"t{number}") + b"\3" + string("User:a") + string("*") + b"\3\3" for number in range(1000)]))
    client.receive()
    events = counted(monitor, 1001)
    equal("a client's request has its principal", [(event["principal"], event["host"]) for event in events["rights-request"]],
          [("User:ANONYMOUS", HOST)])
    say(256 <= len(events["rights-change"]) < 1000, "1000 new ACLs are counted, and 256 a second are shown", str(len(events["rights-change"])))


def main():
    topic("t")
    done = as_nobody("kbroker", "monitor", "--audit", "--timeout-ms", "0")
    say(done.returncode == 1 and "this requires root" in done.stderr, "the trail is for root", done.stderr)
    monitor = Monitor("--json")
    try:
        for test in changes, devices, clients, forged, floods:
            test(monitor)
    finally:
        clean_up()
    kbroker("acl", "remove", "ANONYMOUS")
    kbroker("broker", "stop")
    equal("what happens just before a stop is reported", len(counted(monitor, 2)), 2)
    monitor.close()


run(main)
