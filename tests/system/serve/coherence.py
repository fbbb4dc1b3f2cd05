# SPDX-License-Identifier: GPL-2.0-only
"""A write inside reaches the host's file or fails, and a lock excludes the host or fails."""
import contextlib
import fcntl
import os
import sqlite3
import struct
from pathlib import Path

from serve_kasan import KASAN, KERNEL_OPTIONS, check_kernel, choose_kernel
from serve_lib import HOME, PATIENCE, QEMU, UID, Broker, directory, run, sh, spawn, write
from tap import equal, say
from waits import wait_for

ROWS = 30 if QEMU else 200
# This runs on both sides. It answers each line with its value, or with the name of its error.
AGENT = """
import errno, fcntl, mmap, os, signal, sqlite3, struct, sys
def ofd(fd, command, kind=fcntl.F_WRLCK):
    lock = fcntl.fcntl(fd, command, struct.pack("hhqqi4x", kind, 0, 0, 0, 0))
    return struct.unpack("hhqqi4x", lock)[:4]
def interrupt(*_):
    raise OSError(errno.EINTR, "")
def insert(path, side, rows):
    committed = 0
    with sqlite3.connect(path, timeout=rows / 10, autocommit=True) as db:
        try:
            for committed in range(rows):
                db.execute("insert into t values (?)", (side,))
        except sqlite3.OperationalError:
            return committed
    return rows
signal.signal(signal.SIGALRM, interrupt)
for line in sys.stdin:
    try:
        print(repr(eval(line)), flush=True)
    except OSError as error:
        print(errno.errorcode[error.errno], flush=True)
"""
# The ways to lock: on the host, at once inside, and with waiting inside
LOCKS = {
    "flock": (lambda fd: fcntl.flock(fd, fcntl.LOCK_EX | fcntl.LOCK_NB),
              "fcntl.flock(f, fcntl.LOCK_EX | fcntl.LOCK_NB)", "fcntl.flock(f, fcntl.LOCK_EX)"),
    "POSIX": (lambda fd: fcntl.lockf(fd, fcntl.LOCK_EX | fcntl.LOCK_NB),
              "fcntl.lockf(f, fcntl.LOCK_EX | fcntl.LOCK_NB)", "fcntl.lockf(f, fcntl.LOCK_EX)"),
    "OFD": (lambda fd: fcntl.fcntl(fd, fcntl.F_OFD_SETLK,
                                   struct.pack("hhqqi4x", fcntl.F_WRLCK, 0, 0, 0, 0)),
            "ofd(f, fcntl.F_OFD_SETLK) and None", "ofd(f, fcntl.F_OFD_SETLKW) and None"),
}


class Agent(contextlib.AbstractContextManager):
    """A Python in the shared directory, inside the broker or on the host"""

    def __init__(self, broker=None):
        words = ("python3", "-Sc", AGENT)
        self.process = (spawn("exec", "--data", broker.data, *words, cwd="common") if broker else
                        spawn(*words, program=(), cwd="common", user=UID, group=UID))

    def send(self, line):
        print(line, file=self.process.stdin, flush=True)

    def answer(self):
        return self.process.stdout.readline().strip() or self.process.stderr.read()

    def __call__(self, line):
        self.send(line)
        return self.answer()

    def __exit__(self, *_):
        self.process.kill()
        self.process.communicate(timeout=PATIENCE)


def failing(broker, *commands):
    """Returns those commands that fail inside."""
    return tuple(broker.sh("".join(f"({line}) 2>/dev/null || echo '{line}'\n"
                                   for line in commands)).splitlines())


def writes(broker):
    for place in (HOME / "host", Path("/tmp/host")):
        write(directory(place) / "file", "old")
        changes = tuple(f"cd {place} && {change}" for change in (
            "echo >new", "echo >>file", "rm file", "mv file moved", "mkdir new", "chmod 0 file"))
        equal(f"no change in {place.parent.name}/host succeeds", failing(broker, *changes), changes)
    write("/tmp/file", "old")
    changes = ("echo >>/tmp/file", "rm /tmp/file", "echo >/var/tmp/new", "echo >/new",
               "echo >~/new", *(() if QEMU else ("sed -i s/old/new/ /tmp/file",)))
    equal("nor does one of the host's other files", failing(broker, *changes), changes)
    equal("/tmp and /run take new files", broker.sh("""for d in /tmp /run; do
        cd $(mktemp -dp $d); mkdir a; echo own >a/f; mv a b; ln b/f g; cat g; rm -r $PWD; done
        echo own >/tmp/f; sed -i s/own/new/ /tmp/f; cat /tmp/f; rm /tmp/f"""), "own\nown\nnew\n")


def scripts(broker):
    def put(path, word):
        write(path, f"#!/bin/sh\necho {word}\n").chmod(0o755)

    for place in (HOME, Path("/tmp"), HOME / "common"):
        script, said = place / "script", []
        said.append(broker.exec(script)[0])
        put(script, "first")
        said.append(broker.exec(script)[1])
        put(script, "edited")
        said.append(broker.exec(script)[1])
        with contextlib.nullcontext() if QEMU else Agent(broker) as agent:
            if agent:
                agent(f"os.open('{script}', os.O_RDONLY)")
            put(place / "other", "renamed")
            (place / "other").rename(script)
            said.append(broker.exec(script)[1])
        equal(f"a script in {place.name} is the host's current one", said,
              [127, "first\n", "edited\n", "renamed\n"])
    said = []
    for name in ("true", "false"):
        sh("cp", f"/bin/{name}", HOME / "program")
        os.utime(HOME / "program", (len(said), len(said)))
        said.append(broker.exec(HOME / "program")[0])
    equal("so is a program that was overwritten", said, [0, 1])


def contents(inside):
    file = write("common/data", "one\n")
    inside("(f := os.open('data', os.O_RDWR | os.O_APPEND), os.read(f, 99))")
    with file.open("a") as host:
        host.write("two\n")
    equal("an open file shows what the host has added", inside("os.read(f, 99)"), r"b'two\n'")
    with file.open("a") as host:
        host.write("three\n")
    inside(r"os.writev(f, [b'fo', b'ur\n'])")
    equal("an append goes to the host's end", file.read_text(), "one\ntwo\nthree\nfour\n")
    inside("(g := os.open('data', os.O_RDWR), os.pread(g, 99, 0))")
    file.write_text("ONE")
    equal("the size and the bytes are the host's",
          inside("os.fstat(g).st_size, os.pread(g, 99, 0)"), "(3, b'ONE')")
    equal("a writable shared mapping is refused", inside("mmap.mmap(g, 0)"), "EINVAL")
    equal("a private one is current", inside("mmap.mmap(g, 0, mmap.MAP_PRIVATE)[:]"), "b'ONE'")
    inside("(b := bytes(range(251)) * 20000, os.pwrite(g, memoryview(b)[7:], 3), os.fsync(g))")
    say(file.read_bytes() == b"ONE" + (bytes(range(251)) * 20000)[7:], "a large write arrives")
    equal("and is read back", inside("open('data', 'rb').read()[3:] == b[7:]"), "True")
    equal("a new file can be written without having that right",
          inside("os.write(os.open('fixed', os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o444), b'a')"),
          "1")
    equal("a full file system of the host is reported",
          inside("[os.write(os.open('small/f', os.O_WRONLY | os.O_CREAT | os.O_APPEND), b) "
                 "for _ in range(2)]"), "ENOSPC")


def is_free(path, lock):
    fd = os.open(path, os.O_RDONLY if path.is_dir() else os.O_RDWR)
    try:
        lock(fd)
    except BlockingIOError:
        return False
    finally:
        os.close(fd)
    return True


def lock_crosses(broker, inside, name, path):
    on_host, at_once, waiting = LOCKS[name]
    flags = os.O_RDONLY if path.is_dir() else os.O_RDWR
    opening, what = f"(f := os.open('{path}', {flags}))", f"{name} on a {path.name}"
    inside(opening)
    held = os.open(path, flags)
    on_host(held)
    if QEMU:
        equal(f"{what} is refused", (inside(at_once), inside(waiting)), ("ENOLCK", "ENOLCK"))
        os.close(held)
        return
    equal(f"{what}: the host excludes the guest", inside(at_once), "EAGAIN")
    equal("a signal ends the wait",
          inside(f"signal.setitimer(signal.ITIMER_REAL, 0.05), {waiting}"), "EINTR")
    inside.send(waiting)
    broker.sh("true")
    os.close(held)
    equal("the waiter gets it, and excludes the host", (inside.answer(), is_free(path, on_host)),
          ("None", False))
    with Agent(broker) as other:
        other(opening)
        equal("and other programs inside", other(at_once), "EAGAIN")
        inside("os.close(f)")
        equal("until it closes the file", other(at_once), "None")
        other.process.stdin.close()
        other.process.wait(PATIENCE)
        other.process.stdin = None
        say(is_free(path, on_host), "the end of a program releases it")


def locks(broker, inside):
    file = write("common/file", "")
    for name in LOCKS:
        lock_crosses(broker, inside, name, file)
    lock_crosses(broker, inside, "flock", directory("common/directory"))
    equal("locks in /tmp work", inside("fcntl.flock(open('/tmp/lock', 'w'), fcntl.LOCK_EX)"),
          "None")
    if QEMU:
        return
    inside("(f := os.open('file', os.O_RDWR), g := os.open('file', os.O_RDWR))")
    equal("a process does not exclude itself",
          inside("fcntl.lockf(f, fcntl.LOCK_EX, 10), fcntl.lockf(g, fcntl.LOCK_EX, 10)"),
          "(None, None)")
    with file.open("r+") as host:
        fcntl.lockf(host, fcntl.LOCK_EX | fcntl.LOCK_NB, 5, 10)
        equal("a query finds the host's range", inside("ofd(f, fcntl.F_GETLK)"),
              repr((fcntl.F_WRLCK, 0, 10, 5)))


def databases(inside):
    for mode in ("delete", "wal"):
        path = write(f"common/{mode}.db", "")
        with Agent() as host:
            host(f"(db := sqlite3.connect('{path}')).executescript("
                 f"'pragma journal_mode = {mode}; create table t (side)')")
            for side, agent in (("host", host), ("inside", inside)):
                agent.send(f"insert('{path}', '{side}', {ROWS})")
            committed = {"host": int(host.answer()), "inside": int(inside.answer())}
        with contextlib.closing(sqlite3.connect(path)) as db:
            kept = {side: db.execute("select count(*) from t where side = ?", (side,)).fetchone()[0]
                    for side in committed}
        wanted = {"host": ROWS, "inside": 0 if QEMU or mode == "wal" else ROWS}
        equal(f"SQLite keeps each committed row in the mode {mode}", (committed, kept),
              (wanted, wanted))


def with_host_files():
    with Broker("--no-web", "--outbound", "--share", "common", *KERNEL_OPTIONS) as broker:
        check_kernel(broker)
        writes(broker)
        write("hosts", "192.0.2.1 later\n")
        say(wait_for(lambda: "later" in broker.sh("cat /etc/hosts"), PATIENCE),
            "the copy of /etc/hosts still follows the host's")
        scripts(broker)
        with Agent(broker) as inside:
            contents(inside)
            locks(broker, inside)
            databases(inside)
        broker.sh("kbroker -q topic create t; echo a | kbroker -q produce t; kbroker backup copy",
                  cwd="common")
        say(any(Path("common/copy").iterdir()), "a backup needs no lock of the host")


def without_them():
    with Broker("--no-web", "--share", "common", "--share", "host") as broker:
        changes = (f"echo >{HOME}/new", f"mkdir {HOME}/../new")
        equal("the directories above a share are read-only", failing(broker, *changes), changes)


def prepare():
    choose_kernel()
    sh("mount", "-t", "tmpfs", "tmp", "/tmp")
    sh("mount", "--bind", write("hosts", ""), "/etc/hosts")
    sh("mount", "-t", "tmpfs", "-o", "size=64k", "small", directory(directory("common") / "small"))


run(prepare, with_host_files, *(() if KASAN else (without_them,)))
