#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""kbrokerd as a program: three witnesses on loopback elect a controller, authenticate each other
with their secret, and survive deaths, lost directories and messages from strangers. They have no
broker and need no kernel module.

	cluster.py KBROKERD DIRECTORY [FOREIGN]

With FOREIGN, a kbrokerd of another architecture, the only test is a cluster of both.
"""
import contextlib
import glob
import os
import pathlib
import random
import re
import shutil
import signal
import socket
import struct
import subprocess
import sys
import time
from tap import plan, results, say
from waits import comes_true, wait_for

PROGRAM, TOP, *FOREIGN = sys.argv[1:]
CLUSTER, OTHER = "AAECAwQFBgcICQoLDA0ODw", "BBECAwQFBgcICQoLDA0ODw"
SECRET, WRONG = "5a" * 32, "a5" * 32
DEADLINE = 60
LEVEL = 11
RAISED = f"the cluster is now at level {LEVEL}"
BASE = random.randrange(20000, 30000, 10)
KIND_STATUS, KIND_ANSWER, KIND_JOIN, KIND_LEAVE, KIND_UPGRADE = 9, 10, 12, 13, 14
A_CLUSTER, A_EPOCH, A_ERROR, A_DAEMON = 64, 74, 76, 78


def secret_file(path, secret=SECRET):
    with open(os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "w", encoding="ascii") as file:
        file.write(secret + "\n")
    return path


def attr(kind, data):
    return struct.pack("<HH", len(data) + 4, kind) + data + bytes(-len(data) % 4)


def message(kind, body=b""):
    return bytes((1, kind, 0, 0)) + body


def frame(token, msg, flags=0):
    return struct.pack(">IQB", 9 + len(msg), token, flags) + msg


class Daemon:
    def __init__(self, number, port=None):
        self.id = number
        self.dir = f"{TOP}/{number}"
        self.address = f"127.0.0.1:{port or BASE + number}"
        self.process = None
        self.program = PROGRAM

    def write(self, **extra):
        os.makedirs(self.dir, mode=0o700)
        secret_file(f"{self.dir}/secret")
        keys = {"cluster.id": CLUSTER, "node.id": self.id, "listen": self.address, "witness": 1} | extra
        with open(f"{self.dir}/daemon.conf", "w", encoding="ascii") as file:
            file.write("# written by a test\n" + "".join(f"{key}={value}\n" for key, value in keys.items()))
        return self

    def start(self):
        with open(f"{self.dir}/out", "ab") as out:
            self.process = subprocess.Popen((self.program, "--dir", self.dir), stderr=out)
        return self

    def log(self):
        with open(f"{self.dir}/out", encoding="utf-8") as file:
            return file.read()

    def end(self, how):
        self.process.send_signal(how)
        return self.process.wait(DEADLINE)

    def request(self, msg):
        """A request at the Unix socket; errno of the answer."""
        with socket.socket(socket.AF_UNIX) as conn:
            conn.settimeout(DEADLINE)
            conn.connect(f"{self.dir}/socket")
            conn.sendall(frame(7, msg))
            head = receive(conn, 13)
            length, token, flags = struct.unpack(">IQB", head)
            answer = receive(conn, length - 9)
        if token != 7 or flags != 1 or answer[:2] != bytes((1, KIND_ANSWER)):
            raise RuntimeError(f"no answer: {head} {answer}")
        at = 4
        while at < len(answer):
            size, kind = struct.unpack_from("<HH", answer, at)
            if kind & 0x7fff == A_ERROR:
                return struct.unpack_from(">I", answer, at + 4)[0]
            at += size + (-size % 4)
        return None


def receive(conn, count):
    data = b""
    while len(data) < count:
        piece = conn.recv(count - len(data))
        if not piece:
            raise ConnectionError("closed")
        data += piece
    return data


def ask(daemon, cluster=CLUSTER, secret=None):
    return subprocess.run((PROGRAM, "--ask", daemon.address, "--cluster-id", cluster, "--secret-file",
                           secret or f"{daemon.dir}/secret"), capture_output=True, text=True, check=False,
                          timeout=DEADLINE)


def asks_again(secret):
    """Does --ask connect a second time to a daemon that is too slow for the first?"""
    with socket.create_server(("127.0.0.1", 0)) as slow:
        slow.settimeout(DEADLINE)
        with subprocess.Popen((PROGRAM, "--ask", f"127.0.0.1:{slow.getsockname()[1]}", "--cluster-id", CLUSTER,
                               "--secret-file", secret)) as asker:
            try:
                with slow.accept()[0], slow.accept()[0]:
                    asker.kill()
                    return True
            except TimeoutError:
                return False


def members(daemon):
    """Voters by id, and the controller's id"""
    lines = [line.split() for line in ask(daemon).stdout.splitlines()]
    voters = {int(line[1]) for line in lines if line[0] == "daemon" and line[3] == "voter"}
    leaders = [int(line[1]) for line in lines if line[0] == "daemon" and line[-1] == "controller"]
    return voters, leaders[0] if leaders else None


def wake_ups(daemon):
    """How often its main thread wakes in a second"""
    def sleeps():
        status = pathlib.Path(f"/proc/{daemon.process.pid}/status").read_text(encoding="ascii")
        return int(re.search(r"^voluntary_ctxt_switches:\s*(\d+)", status, re.MULTILINE)[1])
    begin, before = time.monotonic(), sleeps()
    time.sleep(1)
    return (sleeps() - before) / (time.monotonic() - begin)


def join_request(number, address, level=LEVEL):
    daemon = attr(1, struct.pack(">I", number)) + attr(2, address.encode() + b"\0")
    uuid = bytes(range(16))
    return message(KIND_JOIN, attr(A_CLUSTER, attr(4, uuid)) + attr(A_DAEMON, daemon) +
                   attr(A_EPOCH, struct.pack(">Q", level)))


def ask_to_join(daemon, *newcomer):
    """Return the errno. Like a real daemon, ask again while the last change is not committed."""
    errors = []
    wait_for(lambda: errors.append(daemon.request(join_request(*newcomer))) or errors[-1] != 16)
    return errors[-1]


def leave_request(number):
    return message(KIND_LEAVE, attr(A_DAEMON, attr(1, struct.pack(">I", number))))


def hears(conn):
    """Is it hung up on?"""
    conn.settimeout(DEADLINE)
    try:
        return not conn.recv(1)
    except ConnectionError:
        return True


def strangers(daemon):
    host, port = daemon.address.split(":")
    at = (host, int(port))
    rng = random.Random(BASE)
    for junk in (b"GET / HTTP/1.0\r\n\r\n" + bytes(200), bytes(61), bytes((1,)) + bytes(60),
                 bytes((1,)) + bytes(range(16)) + bytes(44) + bytes(400), rng.randbytes(4096)):
        with socket.create_connection(at) as conn:
            conn.sendall(junk)
            try:
                conn.shutdown(socket.SHUT_WR)
            except OSError:
                pass
            while not hears(conn):
                pass
    # half a hello, for ever: hung up on in time; many at once take nobody's place
    idle = [socket.create_connection(at) for _ in range(200)]
    alive = ask(daemon).returncode == 0
    gone = all(hears(conn) for conn in idle)
    for conn in idle:
        conn.close()
    return alive and gone


def hostile_frames(daemon):
    for junk in (struct.pack(">I", 0), struct.pack(">I", 0xffffffff), struct.pack(">I", 12) + bytes(12),
                 frame(1, bytes(4), flags=1), struct.pack(">I", 4 << 20) + bytes(100000)):
        with socket.socket(socket.AF_UNIX) as conn:
            conn.connect(f"{daemon.dir}/socket")
            # it may hang up before it has all
            with contextlib.suppress(OSError):
                conn.sendall(junk)
                conn.shutdown(socket.SHUT_WR)
            if not hears(conn):
                return False
    # messages that are none are answered, with an error
    if daemon.request(bytes(4)) != 71 or daemon.request(message(99)) != 71:
        return False
    if daemon.request(message(KIND_STATUS, attr(200, b""))) != 71:
        return False
    if daemon.request(message(KIND_STATUS, bytes(2 << 20))) != 90:
        return False
    # one byte at a time, two requests at once
    with socket.socket(socket.AF_UNIX) as conn:
        conn.settimeout(DEADLINE)
        conn.connect(f"{daemon.dir}/socket")
        for byte in frame(1, message(KIND_STATUS)) + frame(2, message(KIND_STATUS)):
            conn.sendall(bytes((byte,)))
        tokens = []
        for _ in range(2):
            length, token, _ = struct.unpack(">IQB", receive(conn, 13))
            receive(conn, length - 9)
            tokens.append(token)
    return sorted(tokens) == [1, 2]


def refusals():
    """Configurations that can't be; each is said what is wrong with."""
    good = True
    for name, extra, words in (("a", {"node.id": "x"}, "invalid value for node.id"), ("b", {"colour": "red"}, "unknown key"),
                               ("c", {"listen": "here"}, "invalid value for listen"), ("d", {}, "no address to join"),
                               ("f", {"session.timeout.ms": 100}, "timeout.ms"),
                               ("g", {"election.timeout.ms": 4}, "timeout.ms")):
        daemon = Daemon(name, BASE + 9).write(**({"node.id": 9} | extra))
        done = subprocess.run((PROGRAM, "--dir", daemon.dir), capture_output=True, text=True, check=False,
                              timeout=DEADLINE)
        good = good and done.returncode == 1 and words in done.stderr
    daemon = Daemon("e", BASE + 9).write(**{"node.id": 9, "bootstrap": 1})
    os.chmod(f"{daemon.dir}/secret", 0o644)
    done = subprocess.run((PROGRAM, "--dir", daemon.dir), capture_output=True, text=True, check=False, timeout=DEADLINE)
    return good and done.returncode == 1 and "chmod 600" in done.stderr


def levels():
    """The key "level" of a stored daemon.conf has no effect, and older daemons cannot join."""
    one = Daemon(11).write(bootstrap=1, level=0).start()
    two = Daemon(12).write(join=one.address).start()
    say(comes_true(lambda: members(one) == ({11, 12}, 11)) and "level" not in one.log(),
        "a new cluster needs no raise of its level")
    say(ask_to_join(one, 13, "127.0.0.1:1", LEVEL - 1) == 22, "an older daemon cannot join")
    say(two.request(message(KIND_UPGRADE)) == 0 and RAISED in one.log(),
        "the request for a raise succeeds")
    for daemon in (one, two):
        daemon.end(signal.SIGTERM)
        if re.search("ERROR: |runtime error|refused system call", daemon.log()):
            say(False, f"sanitizers or the filter: {daemon.log()}")


def observers():
    """Of seven daemons five vote; another one does when a voter has left."""
    first = Daemon(21).write(bootstrap=1).start()
    daemons = [first] + [Daemon(n).write(join=first.address).start() for n in range(22, 28)]

    def roles():
        lines = [line.split() for line in ask(daemons[-1]).stdout.splitlines()]
        return sorted(line[3] for line in lines if line[0] == "daemon")

    say(comes_true(lambda: len(members(first)[0]) == 5 and len(roles()) == 7), "five of seven daemons vote")
    voter = max(members(first)[0] - {21})
    say(comes_true(lambda: first.request(leave_request(voter)) != 16) and
        comes_true(lambda: len(members(first)[0] - {voter}) == 5), "an observer follows a voter that leaves")
    for daemon in daemons:
        daemon.end(signal.SIGKILL)
        if re.search("ERROR: |runtime error|refused system call", daemon.log()):
            say(False, f"sanitizers or the filter: {daemon.log()}")


def old_copies():
    """A daemon whose directory is an old copy forgets its votes: it joins again as a new member."""
    first = Daemon(31)
    daemons = [first, Daemon(32), Daemon(33)]
    everybody = {daemon.id for daemon in daemons}
    for daemon in daemons:
        logs = f"{TOP}/logs{daemon.id}"
        os.makedirs(logs)
        with open(f"{logs}/meta.properties", "w", encoding="ascii"):
            pass
        how = {"bootstrap": 1} if daemon is first else {"join": first.address}
        daemon.write(**{"broker.dir": logs} | how).start()
    say(comes_true(lambda: members(first)[0] == everybody), "three daemons note their promises")
    for daemon in daemons[:2]:
        daemon.end(signal.SIGTERM)
        shutil.copytree(f"{daemon.dir}/raft", f"{TOP}/copy{daemon.id}")
        daemon.start()
        say(comes_true(lambda: members(daemon)[1]) and "old copy" not in daemon.log(), f"daemon {daemon.id} restarts as it was")
        # a new controller needs a vote from the one that will forget it
        leader = next(other for other in daemons if other.id == members(daemon)[1])
        leader.end(signal.SIGKILL)
        say(comes_true(lambda: members(daemon)[1] not in (None, leader.id)), "another controller is elected")
        leader.start()
        say(comes_true(lambda: members(leader)[1]), "and the last one returns")
        daemon.end(signal.SIGKILL)
        shutil.rmtree(f"{daemon.dir}/raft")
        shutil.copytree(f"{TOP}/copy{daemon.id}", f"{daemon.dir}/raft")
        daemon.start()
        say(comes_true(lambda: "raft is an old copy" in daemon.log() and members(daemon)[0] == everybody) and
            any(f"removed daemon {daemon.id} from" in other.log() for other in daemons),
            f"daemon {daemon.id} finds that its log is an old copy, and joins again")
        daemon.end(signal.SIGTERM)
        daemon.start()
        say(comes_true(lambda: members(daemon)[0] == everybody) and daemon.log().count("old copy") == 1, "it restarts as a member")
    for daemon in daemons:
        daemon.end(signal.SIGTERM)
        if re.search("ERROR: |runtime error|refused system call", daemon.log()):
            say(False, f"sanitizers or the filter: {daemon.log()}")


def snapshots():
    """A daemon in its sandbox takes and installs snapshots, and notes its promises on a disk that comes late."""
    logs = f"{TOP}/logs41"
    one = Daemon(41).write(**{"bootstrap": 1, "broker.dir": logs}).start()
    wait_for(lambda: members(one)[1])
    os.makedirs(logs)
    with open(f"{logs}/meta.properties", "w", encoding="ascii"):
        pass
    # Each of these requests is an entry, and a snapshot follows 1024 of them.
    for _ in range(1100):
        one.request(message(KIND_UPGRADE))
    say(os.path.exists(f"{logs}/.kbrokerd"), "promises are noted in a directory that was made after the start")
    say(comes_true(lambda: glob.glob(f"{one.dir}/raft/snapshot-*.meta")), "a snapshot is taken")
    two = Daemon(42).write(join=one.address).start()
    say(comes_true(lambda: members(two)[0] == {41, 42} and glob.glob(f"{two.dir}/raft/snapshot-*.meta")), "and installed")
    for daemon in (one, two):
        daemon.end(signal.SIGTERM)
        if re.search("ERROR: |runtime error|refused system call", daemon.log()):
            say(False, f"sanitizers or the filter: {daemon.log()}")


def files_in(path):
    return {file.name: file.read_bytes() for file in pathlib.Path(path).iterdir()}


def crashes(daemon, sync):
    """Start it with an order for a rescue, and kill that at a sync. It exits afterwards, since its port is taken."""
    host, port = daemon.address.split(":")
    with socket.create_server((host, int(port))):
        subprocess.run(("strace", "-f", "-o", "/dev/null", "-e", "trace=fsync", "-e", f"inject=fsync:signal=KILL:when={sync}",
                        PROGRAM, "--dir", daemon.dir), stderr=subprocess.DEVNULL, check=False, timeout=DEADLINE)
    return os.path.exists(f"{daemon.dir}/raft.rescue")


def rescue():
    lost = Daemon(51).write(bootstrap=1).start()
    left = Daemon(52).write(join=lost.address).start()
    wait_for(lambda: members(left)[0] == {51, 52})
    lost.end(signal.SIGKILL)
    left.end(signal.SIGTERM)
    old = files_in(f"{left.dir}/raft")
    survey = subprocess.check_output((PROGRAM, "--dir", left.dir, "--survey"), text=True)
    say(f"node 51 {lost.address} voter witness silent lost" in survey and files_in(f"{left.dir}/raft") == old,
        "a survey finds the lost daemon, and leaves the log alone")
    secret_file(f"{left.dir}/secret.rescue", WRONG)
    pathlib.Path(left.dir, "raft.rescue").write_text("1 52\n", encoding="ascii")
    shutil.copytree(left.dir, f"{TOP}/ordered", ignore=shutil.ignore_patterns("socket"))
    sync, crashed, good = 0, True, True
    while crashed and good:
        sync += 1
        shutil.rmtree(left.dir)
        shutil.copytree(f"{TOP}/ordered", left.dir)
        crashed = crashes(left, sync)
        left.start()
        good = comes_true(lambda: members(left) == ({52}, 52)) and files_in(f"{left.dir}/raft.before-rescue.1") == old and \
            ask(left, secret=f"{lost.dir}/secret").returncode
        left.end(signal.SIGKILL)
    say(good and sync > 10, f"after a crash at each of {sync} syncs, a rescue ends with the new secret and keeps the old log")
    new = Daemon(53).write(join=left.address)
    secret_file(f"{new.dir}/secret", WRONG)
    daemons = [daemon.start() for daemon in (left, lost, new)]
    say(comes_true(lambda: members(new)[0] == {52, 53}), "a new daemon joins, and the old one stays out")
    say(not any([daemon.end(signal.SIGTERM) for daemon in daemons]), "they end")


def mixed(number, first, second, name):
    """Two programs send each other a snapshot, entries and requests, and then open each other's directory."""
    one = Daemon(number).write(bootstrap=1)
    two = Daemon(number + 1).write(join=one.address)
    one.program, two.program = first, second
    both, upgrade = {one.id, two.id}, message(KIND_UPGRADE)
    one.start()
    wait_for(lambda: members(one)[1])
    for _ in range(1100):
        one.request(upgrade)
    two.start()
    say(comes_true(lambda: members(two)[0] == both and glob.glob(f"{two.dir}/raft/snapshot-*.meta")) and
        comes_true(lambda: RAISED in two.log()),
        f"{name}: the other installs its snapshot")
    say(comes_true(lambda: two.request(upgrade) == 0) and two.request(leave_request(99)) == 2,
        f"{name}: the other's requests are committed, or refused with the right errno")
    one.end(signal.SIGKILL)
    two.end(signal.SIGTERM)
    one.program, two.program = second, first
    one.start()
    two.start()
    say(comes_true(lambda: members(one)[1] and members(one)[0] == both) and
        all(comes_true(lambda d=daemon: d.request(upgrade) == 0) for daemon in (one, two)),
        f"{name}: each goes on in the other's directory")
    say([daemon.end(signal.SIGTERM) for daemon in (one, two)] == [0, 0], f"{name}: both end when told to")


def run():
    one = Daemon(1).write(bootstrap=1).start()
    two, three = (Daemon(n).write(join=one.address) for n in (2, 3))
    two.start()
    three.start()
    daemons = {1: one, 2: two, 3: three}
    # another cluster, one of whose daemons never came; see below
    other = Daemon(5).write(bootstrap=1).start()
    say(comes_true(lambda: members(other)[1] == 5) and ask_to_join(other, 7, "127.0.0.1:1") == 0,
        "a daemon that is not there is a member")
    late = Daemon(8).write(join=other.address).start()
    say(comes_true(lambda: members(one) == ({1, 2, 3}, 1)), "three daemons become a cluster")
    say(comes_true(lambda: members(three) == ({1, 2, 3}, 1)), "who is not the controller passes a question on")
    say("different cluster id or secret" in ask(two, secret=secret_file(f"{TOP}/wrong", WRONG)).stderr, "another secret is refused")
    say("different cluster id or secret" in ask(two, cluster=OTHER).stderr, "another cluster is refused")
    say(asks_again(f"{one.dir}/secret"), "a question is repeated after a time-out")
    again = subprocess.run((PROGRAM, "--dir", one.dir), capture_output=True, text=True, check=False, timeout=DEADLINE)
    say(again.returncode == 3 and "already running" in again.stderr, "a directory has one daemon")
    say(refusals(), "what is wrong with a configuration is said")
    say(strangers(two), "strangers are hung up on")
    say(hostile_frames(two), "frames that can't be are hung up on, messages answered")
    say(ask_to_join(two, 3, "127.0.0.1:1") == 17, "an id that is another's is refused")

    one.end(signal.SIGKILL)
    say(comes_true(lambda: members(two)[1] in (2, 3)), "another controller follows one that was killed")
    leader = members(two)[1]
    one.start()
    say(comes_true(lambda: members(one) == ({1, 2, 3}, leader)), "the killed one comes back")

    lost = daemons[5 - leader]
    lost.end(signal.SIGKILL)
    shutil.rmtree(lost.dir)
    lost.write(join=next(d for d in daemons.values() if d.id not in (leader, lost.id)).address).start()
    say(comes_true(lambda: members(lost) == ({1, 2, 3}, leader)) and
        bool(re.search(f"removed daemon {lost.id} from", daemons[leader].log())), "one that lost its directory comes as another")

    lost.end(signal.SIGKILL)
    shutil.rmtree(f"{lost.dir}/raft")
    lost.start()
    say(comes_true(lambda: members(lost) == ({1, 2, 3}, leader)) and
        len(re.findall(f"removed daemon {lost.id} from", daemons[leader].log())) == 2, "so does one that lost its log alone")

    say(comes_true(lambda: members(other) == ({5, 8}, 5)), "a member that is not there keeps no other one from voting")
    # not while the one that is not there is tried again
    say(comes_true(lambda: other.request(leave_request(5)) != 16) and comes_true(lambda: members(late) == ({8}, 8)),
        "the controller itself leaves, and another one follows")
    say(late.end(signal.SIGTERM) == 0 and other.end(signal.SIGTERM) == 0, "they end")

    for daemon in daemons.values():
        say(daemon.end(signal.SIGTERM) == 0, f"daemon {daemon.id} ends when told to")
    for daemon in daemons.values():
        daemon.start()
    say(comes_true(lambda: members(one)[1] and members(one)[0] == {1, 2, 3}), "all come back")

    # There are 20 heartbeats a second, and a tick of its own would add as many wake-ups.
    say(comes_true(lambda: min(map(wake_ups, daemons.values())) < 30),
        "a follower wakes only for heartbeats")
    leader = members(one)[1]
    went = daemons[leader % 3 + 1]
    leave = leave_request(went.id)
    other = next(d for d in daemons.values() if d.id not in (leader, went.id))
    say(other.request(leave) == 0, "a daemon leaves")
    say(comes_true(lambda: members(other) == ({leader, other.id}, leader)), "two are left")
    say(other.request(leave) == 2, "who is gone can't leave")
    went.end(signal.SIGKILL)
    daemons[leader].end(signal.SIGKILL)
    say(other.request(message(KIND_STATUS)) == 107, "without a majority there is no controller, which is said")
    other.end(signal.SIGTERM)
    for daemon in [*daemons.values(), late]:
        if re.search("ERROR: |runtime error|refused system call", daemon.log()):
            say(False, f"sanitizers or the filter: {daemon.log()}")


if __name__ == "__main__":
    try:
        if FOREIGN:
            mixed(1, PROGRAM, FOREIGN[0], "a native daemon begins")
            mixed(3, FOREIGN[0], PROGRAM, "a foreign daemon begins")
        else:
            run()
            levels()
            observers()
            old_copies()
            snapshots()
            rescue()
    finally:
        plan()
        # whoever reads the results waits for the daemons, which have the same output
        subprocess.run(("pkill", "-KILL", "-P", str(os.getpid())), check=False)
    sys.exit(0 if all(results) else 1)
