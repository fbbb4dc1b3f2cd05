#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# kernels: uml 6.1
"""A restart is only a pause for open devices: S1 to S10 of the ABI text."""
import contextlib
import ctypes
import errno
import fcntl
import mmap
import os
import pathlib
import select
import shutil
import struct
import subprocess
import time

from device_group_progress import Member, fill
from device_lib import (BATCH, DEV, DIR, RECORD, Thread, commit, drain, fails, info, join_group,
                        kbroker, lines_of, next_, open_, parse_batches, parse_record, position,
                        seek_time, set_acks, set_format, set_max_poll, share, topic, txn_begin,
                        txn_commit, txn_join)
from pause_lib import NONBLOCK, Follower, events, numbers_of, open_as, paused, resumed, waiting
from queue_lib import (ACCEPT, EXPLICIT, ORDERED, Worker, brief, configure, outcome, put,
                       put_jobs, remaining, run_parts, values_of)
from syscalls import RWF_NOWAIT, preadv2
from tap import equal, say, skip
from waits import comes_true, wait_for

LIBC = ctypes.CDLL(None, use_errno=True)


@contextlib.contextmanager
def pause(*how, within="10m", directory=DIR):
    kbroker("broker", "stop", "--return-within", within, *how)
    try:
        yield
    finally:
        kbroker("broker", "start", "--dir", directory)


def restart(*how):
    with pause(*how):
        pass


def shell(command):
    return subprocess.check_output(command, shell=True, text=True).strip()


def close(*fds):
    for fd in fds:
        os.close(fd)


def through_uring(opcode, fd, data):
    """Run one request of io_uring, and return the bytes that it has read or written."""
    params, memory = ctypes.create_string_buffer(120), ctypes.create_string_buffer(data)
    ring = LIBC.syscall(425, 1, params)
    if ring < 0:
        raise OSError(ctypes.get_errno(), "io_uring_setup")
    tail, cqes = struct.unpack_from("=44xI52xI", params)
    with mmap.mmap(ring, mmap.PAGESIZE) as rings, mmap.mmap(ring, 64, offset=1 << 28) as sqe:
        struct.pack_into("=B3xiqQI", sqe, 0, opcode, fd, -1, ctypes.addressof(memory), len(data))
        struct.pack_into("=I", rings, tail, 1)
        LIBC.syscall(426, ring, 1, 1, 1, None, None)
        result, = struct.unpack_from("=i", rings, cqes + 8)
    os.close(ring)
    if result < 0:
        raise OSError(-result, "io_uring")
    return memory.raw[:result]


def partitions_in_memory():
    cache = pathlib.Path("/sys/kernel/slab/kbr_partition")
    (cache / "shrink").write_text("1", encoding="ascii")
    return int((cache / "objects").read_text(encoding="ascii").split()[0])


def bounded(name):
    if os.path.islink("/sys/kernel/slab/kbr_partition"):
        skip("S1 memory", "this kernel merges its slab caches")
        return
    fds = [open_(f"{DEV}/{name}/{node}") for node in ("all", "@idle", "+idler")]
    fds.append(open_(f"{DEV}/{name}/0", os.O_WRONLY))
    before = partitions_in_memory()
    for _ in range(10):
        restart()
        os.write(fds[-1], b"line\n")
    # A file's inode keeps the topic in which it was opened.
    say(comes_true(lambda: partitions_in_memory() <= before + 1),
        "S1 opens do not collect stopped brokers", before, partitions_in_memory())
    close(*fds)


def readers(name):
    path = f"{DEV}/{name}/0"
    put(name, b"first", b"second")
    half, now, ended = (open_(path + end, NONBLOCK) for end in ("", ".now", ".now"))
    records, batches = open_(path, os.O_RDONLY, RECORD), open_(path, os.O_RDONLY, BATCH)
    both, spliced, sought, fresh = open_(path, os.O_RDWR), open_(path), open_(path), open_(path)
    for fd, size in ((half, 2), (now, 2), (ended, 99), (records, 99), (batches, 999), (both, 99)):
        os.read(fd, size)
    os.write(both, b"thi")
    os.lseek(spliced, 0, os.SEEK_END)
    out, into = os.pipe()
    splice = waiting(os.splice, spliced, into, 99)
    with pause():
        equal("S2 a paused reader has nothing to read",
              [(outcome(os.read, fd, 9), events(fd), paused(fd), next_(fd)[0])
               for fd in (half, now)],
              [("EAGAIN", 0, True, -1)] * 2)
        equal("S2 a finished snapshot ends",
              (events(ended), os.read(ended, 9)), (select.POLLIN, b""))
        set_format(fresh, RECORD)
        calls = [waiting(os.lseek, sought, 1, os.SEEK_SET), waiting(os.write, both, b"rd\n"),
                 waiting(lambda: seek_time(fresh, 0)[0]), waiting(lambda: next_(records)[1]),
                 waiting(lambda: position(batches)["position"])]
    equal("S3 calls wait for the broker", [call.result() for call in calls], [1, 3, 0, 1, 2])
    equal("S1 splice() goes on", splice.result() == 6 and os.read(out, 99), b"third\n")
    restart()
    restart("--now")
    resumed(half, now)
    equal("S1 half a line outlasts three restarts", drain(half), b"rst\nsecond\nthird\n")
    equal("S1 a snapshot keeps its end", (drain(now), os.read(now, 9)), (b"rst\nsecond\n", b""))
    equal("S6 records go on", [parse_record(os.read(fd, 99))["value"] for fd in (records, fresh)],
          [b"second", b"first"])
    equal("S6 batches go on", parse_batches(os.read(batches, 999)), [(2, 1)])
    equal("S1 an open for both goes on", (os.read(both, 99), position(both)["written_end"]),
          (b"third\n", 3))
    kbroker("broker", "stop")
    kbroker("broker", "start", "--dir", DIR)
    restart()
    equal("P12 a plain stop ends readers for good",
          (os.read(sought, 9), outcome(os.write, both, b"\n")),
          (b"", "ENODEV"))
    close(half, now, ended, records, batches, both, spliced, sought, fresh, out, into)


def writers(name):
    path = f"{DEV}/{name}/0"
    hasty, closing, joined = (open_(path, os.O_WRONLY | os.O_NONBLOCK) for _ in range(3))
    set_acks(hasty, 1)
    os.write(closing, b"closed")
    txn = txn_begin(joined)
    os.write(joined, b"aborted\n")
    with select.epoll() as epoll:
        epoll.register(hasty, select.EPOLLOUT | select.EPOLLET)
        epoll.poll()
        with pause():
            fails("S3 a write that may not wait", errno.EAGAIN, os.write, hasty, b"early\n")
            calls = [waiting(epoll.poll), waiting(os.close, closing), waiting(os.fsync, hasty)]
        equal("S3 epoll, close() and fsync() wait", [call.result() for call in calls],
              [[(hasty, select.EPOLLOUT)], None, None])
    equal("S1 the transaction is aborted",
          (outcome(os.write, joined, b"\n"), outcome(txn_commit, txn)),
          ("ECANCELED", "ECANCELED"))
    txn_join(joined, -1)
    os.write(joined, b"plain\n")
    say(comes_true(lambda: lines_of(path) == b"closed\nplain\n"), "S1 the other lines are stored")
    close(hasty, joined, txn)


def uring(name):
    reader, writer = open_(f"{DEV}/{name}/0"), open_(f"{DEV}/{name}/0", os.O_WRONLY)
    if outcome(through_uring, 0, -1, b"") == "ENOSYS":
        skip("S1 io_uring", "this kernel has none")
    else:
        for line in b"one\n", b"two\n":
            read = waiting(through_uring, 22, reader, bytes(99))
            with pause():
                write = waiting(through_uring, 23, writer, line)
            equal("S1 requests of io_uring go on", (write.result(), read.result()), (line, line))
    close(reader, writer)


def members(_):
    topic("two", 2)
    slow, quick = open_(f"{DEV}/two/@g", NONBLOCK), open_(f"{DEV}/two/all", NONBLOCK)
    join_group(quick, b"g")
    for partition in 0, 1:
        put("two", b"one", b"two", b"three", partition=partition)
    os.read(slow, 5)
    os.read(quick, 99)
    mine, = share(slow)["partitions"]
    with pause():
        fails("S2 a member has nothing to read", errno.EAGAIN, os.read, quick, 9)
    resumed(slow, quick)
    equal("S7 only the read in the pause has counted",
          [position(slow, partition)["position"] for partition in (mine, 1 - mine)], [0, 3])
    restart()
    resumed(slow, quick)
    equal("S7 members get no record twice", (drain(quick), drain(slow)), (b"", b"wo\nthree\n"))
    put("two", b"four", partition=mine)
    os.read(slow, 99)
    restart()
    resumed(slow, quick)
    os.close(slow)
    say(comes_true(lambda: events(quick)) and os.read(quick, 99) == b"four\n",
        "G5 what a member has not counted goes to its successor")
    with pause():
        set_max_poll(quick, 100)
        call = waiting(commit, quick)
        time.sleep(0.3)
        set_max_poll(quick, 0)
    equal("S7 a commit waits, and the pause is no delay of G13",
          (call.result(), position(quick, mine)["position"]), (None, 4))
    os.close(quick)


def progress(name):
    fill(f"{DEV}/{name}/0")
    member = Member(name, name)
    member.read()
    member.consume(4)
    with pause():
        member.consume(5)
    restart()
    resumed(member.fd)
    equal("S7 the page counts the record that was begun, and no more", member.read()[1], 5)
    member.consume(12)
    equal("S7 and it still works", member.read()[1], 12)
    member.close()


def workers(name):
    kbroker("broker", "alter", "--config", "group.share.drain.timeout.ms=100")
    configure(name, ORDERED)
    put_jobs(name, *((b"job%d" % number, b"%d" % (number % 5)) for number in range(6)))
    idle, plain, ahead = Worker(name, name), Worker(name, name), Worker(name, name, 2, EXPLICIT)
    talker, half = open_(f"{DEV}/{name}/+{name}", os.O_RDWR), open_(f"{DEV}/{name}/+{name}")
    jobs = ahead.gather(2)
    plain.take()
    os.read(talker, 99)
    os.read(half, 2)
    os.write(talker, b"acc")
    take = waiting(idle.take)
    with pause():
        equal("S2 a worker gets no job",
              (outcome(os.read, plain.fd, 99), plain.events()), ("EAGAIN", 0))
        calls = [waiting(os.write, talker, b"ept\n"), waiting(ahead.ack, ACCEPT, jobs[1])]
    equal("S8 answers wait, and apply", [call.result() for call in calls], [4, None])
    restart()
    resumed(idle.fd, half)
    equal("S8 half a job is finished", os.read(half, 99), b"b4\n")
    with pause():
        read = waiting(os.read, half, 99)
    equal("J6 a read that meets the pause accepts nothing", read.result(), "ENOBUFS")
    say(take.is_alive(), "S8 no other worker gets these jobs, or the next one of their keys")
    ahead.ack(ACCEPT, jobs[0])
    equal("S8 until the answer", brief(take.result()), (b"job5", 1))
    equal("J12 no acceptance is lost",
          {outcome(os.fsync, fd) for fd in (idle.fd, ahead.fd, talker, half)}, {0})
    plain.close()
    close(talker, half)
    equal("S8 no job runs twice", remaining(name, name), [])
    kbroker("broker", "alter", "--config", "group.share.drain.timeout.ms=60000")


def expired(name):
    put(name, b"closed", b"slow")
    slow, talker = Worker(name, name, 1, EXPLICIT), open_(f"{DEV}/{name}/+{name}", os.O_RDWR)
    set_max_poll(slow.fd, 1000)
    os.read(talker, 99)
    slow.take()
    set_max_poll(slow.fd, 0)
    other = Worker(name, name)
    wait_for(other.events)
    os.write(talker, b"accept")
    with pause("--now"):
        closing = waiting(os.close, talker)
    fails("S8 a job that was lost before stays lost", errno.ESTALE, slow.ack, ACCEPT)
    equal("S3 close() waits with its answer", (closing.result(), values_of(remaining(name, name))),
          (None, [b"slow"]))


def lost_end(name):
    path = f"{DEV}/{name}/0"
    put(name, b"kept")
    topic("unsynced", 1, "flush.policy=async")
    lines, records = open_(path, NONBLOCK), open_(path, os.O_RDONLY, RECORD)
    member, worker = open_(f"{DEV}/{name}/@lost", NONBLOCK), Worker(name, name, 2, EXPLICIT)
    with pause():
        shutil.copytree(DIR, DIR + ".old")
    writer = open_(path, os.O_WRONLY)
    set_acks(writer, 1)
    os.write(writer, b"lost\n")
    acked = open_(f"{DEV}/unsynced/0", os.O_WRONLY)
    os.write(acked, b"lost\n")
    jobs = worker.gather(2)
    resumed(lines, member)
    for fd, size in (lines, 7), (records, 99), (records, 99), (member, 99):
        os.read(fd, size)
    now = open_(path + ".now")
    os.read(now, 5)
    with pause("--crash"):
        read = waiting(os.read, now, 9)
        shutil.rmtree(DIR)
        os.rename(DIR + ".old", DIR)
        os.unlink(f"{DIR}/.kafka_cleanshutdown")
    equal("E3 a snapshot that has lost its end fails", read.result(), "EIO")
    put(name, b"new")
    restart("--now")
    resumed(lines, member)
    fails("S6 a lost end is reported", errno.EPIPE, os.read, records, 99)
    equal("S6 and its offsets are read again", parse_record(os.read(records, 99))["value"], b"new")
    equal("S6 a line is finished first", (drain(lines), info(lines)["lost"]), (b"st\nnew\n", 1))
    equal("S7 a commit says once that it has not counted", [outcome(commit, member) for _ in "12"],
          ["ESTALE", 0])
    equal("S7 a member misses nothing", drain(member), b"kept\nnew\n")
    equal("S8 an answer does not accept the new job at its offset",
          [outcome(worker.ack, ACCEPT, job) for job in jobs], [0, "ESTALE"])
    equal("S8 which is delivered", values_of(remaining(name, name)), [b"new"])
    equal("S1 the writer learns of its loss, once",
          [outcome(os.fsync, writer) for _ in "12"], ["EIO", 0])
    equal("S6 fsync() reports the loss of a write that was acknowledged",
          [position(acked)["written_end"], os.write(acked, b"\n"), outcome(os.fsync, acked),
           outcome(os.fsync, acked)], [-1, 1, "EIO", 0])
    close(lines, records, member, writer, acked, now)


def late(name):
    fds = [open_(f"{DEV}/{name}/{node}") for node in ("0", "@late", "+later")]
    writer = open_(f"{DEV}/{name}/0", os.O_WRONLY)
    calls = [waiting(os.read, fd, 9) for fd in fds]
    polls = [waiting(select.select, [fd], [], []) for fd in fds]
    with pause(within="1s"):
        calls.append(Thread(os.write, writer, b"never\n"))
        equal("S4 calls fail at the deadline", [call.result() for call in calls], ["ENODEV"] * 4)
        equal("S4 pollers wake", [poll.result()[0] for poll in polls], [[fd] for fd in fds])
        equal("S4 and see an error", {events(fd) for fd in fds}, {select.POLLIN | select.POLLERR})
    os.write(writer, b"late\n")
    equal("S4 a later start still counts", [os.read(fd, 9) for fd in fds], [b"late\n"] * 3)
    os.fsync(fds[-1])
    calls = [waiting(os.read, fd, 9) for fd in fds]
    with pause():
        kbroker("broker", "stop")
        equal("S4 a plain stop ends the pause", [call.result() for call in calls], [b""] * 3)
    equal("P12 but not the writer", os.write(writer, b"\n"), 1)
    close(writer, *fds)


def rights(name):
    kbroker("topic", "alter", name, "--mode", "0666")
    kbroker("broker", "alter", "--config", "authorizer.class.name=StandardAuthorizer")
    fds = [open_as(1000, f"{DEV}/{name}/{node}", os.O_RDONLY)
           for node in ("0", "@no", "+nor", "@yes")]
    writer = open_as(1000, f"{DEV}/{name}/0", os.O_WRONLY)
    kbroker("acl", "add", "*", "read", "group:no*", "--deny")
    restart()
    os.write(writer, b"open\n")
    equal("S5 the ACLs of groups are checked again", [os.read(fd, 9) for fd in fds],
          [b"open\n", b"", b"", b"open\n"])
    kbroker("topic", "alter", name, "--mode", "0602")
    restart()
    os.write(writer, b"secret\n")
    equal("S5 so is the mode, for the opener and not the caller",
          {os.read(fd, 9) for fd in fds}, {b""})
    kbroker("topic", "alter", name, "--mode", "0600")
    kbroker("broker", "stop")
    kbroker("broker", "start", "--dir", DIR)
    fails("S5 also for a writer after a plain stop", errno.ENODEV, os.write, writer, b"\n")
    reader = open_(f"{DEV}/{name}/0")
    os.mkdir(DIR + ".other")
    with pause(directory=DIR + ".other"):
        read = waiting(os.read, reader, 9)
    equal("S5 another directory ends the open", read.result(), b"")
    restart()
    shutil.rmtree(DIR + ".other")
    close(reader, writer, *fds)


def hanging(name):
    """A read hangs in a page fault, because its buffer is a file of a frozen file system."""
    image, point, freeze, thaw = f"{DIR}.image", f"{DIR}.frozen", 0xC0045877, 0xC0045878
    subprocess.run(("modprobe", "-q", "loop"), check=False)
    loop = shell(f"truncate -s 8M {image} && mkfs.ext4 -q {image} && losetup --show -f {image}")
    shell(f"mkdir {point} && mount {loop} {point} && truncate -s 4 {point}/buffer")
    put(name, b"one", b"two")
    stuck, other = open_(f"{DEV}/{name}/0"), open_(f"{DEV}/{name}/0")
    with open(f"{point}/buffer", "r+b") as file:
        fcntl.ioctl(file, freeze)
        code = f"import mmap, os; os.readv(0, [mmap.mmap({file.fileno()}, 4)])"
        with subprocess.Popen(("python3", "-c", code), stdin=stuck,
                              pass_fds=[file.fileno()]) as child:
            try:
                # This read takes nothing, and is EFAULT until the child holds the open's lock.
                bad = (ctypes.c_char * 1).from_address(8)
                wait_for(lambda: outcome(preadv2, stuck, [bad], -1, RWF_NOWAIT) == "EAGAIN")
                restart()
                restart()
                equal("S10 a call that hangs holds up only its open",
                      (os.read(other, 9), paused(stuck)), (b"one\ntwo\n", True))
            finally:
                fcntl.ioctl(file, thaw)
        equal("S10 which goes on afterwards", (child.returncode, file.read(), os.read(stuck, 9)),
              (0, b"one\n", b"two\n"))
    shell(f"umount {point} && losetup -d {loop} && rm -r {point} {image}")
    close(stuck, other)


def busy(_):
    topic("busy3", 3)
    kinds = {node: [Follower(open_(f"{DEV}/busy3/{node}"), trigger)
                    for trigger in (None, 0, select.EPOLLET)]
             for node in ("all", "@busy", "+jobs")}
    writer, written, restarts = open_(f"{DEV}/busy3/all", os.O_WRONLY), [], []

    def write():
        while len(restarts) < 8:
            os.write(writer, b"%d\n" % len(written))
            written.append(len(written))
            time.sleep(0.005)

    with subprocess.Popen(("unshare", "--mount", "cat", f"{DEV}/busy3/all"),
                          stdout=subprocess.PIPE) as cat:
        writing = Thread(write)
        first = cat.stdout.readline()
        for how in [(), ("--now",)] * 4:
            count = len(written)
            wait_for(lambda count=count: len(written) > count + 5)
            restart(*how)
            restarts.append(how)
        equal("S1 no write fails in eight restarts", writing.result(), None)
        lines = [first] + [cat.stdout.readline() for _ in written[1:]]
        equal("S1 cat goes on in another mount namespace", sorted(map(int, lines)), written)
        for node, followers in kinds.items():
            wanted = sorted(written * 3) if node == "all" else written
            say(comes_true(lambda them=followers, wanted=wanted: numbers_of(*them) == wanted),
                f"S1 {node} gets each record once, blocking and with epoll", numbers_of(*followers))
        with pause():
            cat.terminate()
            equal("S2 a signal ends the wait", cat.wait(60), -15)
    kbroker("topic", "delete", "busy3")
    for followers in kinds.values():
        equal("P12 all end with their topic", {each.thread.result() for each in followers}, {None})
        close(*(each.fd for each in followers))
    os.close(writer)


if __name__ == "__main__":
    run_parts(bounded, readers, writers, uring, members, progress, workers, expired, lost_end,
              late, hanging, busy, rights)
