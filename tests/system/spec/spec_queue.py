#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# kernels: uml 6.1 7.3
"""Workers of a queue, sentence by sentence: J1 to J9, J11, J14 and J17 of the ABI text.

spec_queue_dead.py has J10 and J16, spec_queue_log.py J12 and J15, cluster_queues.py J13, and spec_queue_order.py
J22 to J25.
"""
import ctypes
import errno
import fcntl
import os
import select
import signal
import stat
import subprocess
import tempfile
import time

import device_lib
from clock_lib import at_most
from device_lib import (BATCH, DEV, LINES, RECORD, RECORD_STRUCT, Thread, commit, fails, info,
                        kbroker, next_, open_, opens_as, record, set_format, set_max_poll)
from queue_lib import (ACCEPT, ACK, EXPLICIT, HOUR_MS, NO_PAUSE, READ_ACCEPTS, REJECT, RELEASE,
                       RENEW, RETURN, SET_WORKER, Worker, brief, configure, numbered, outcome, put,
                       remaining, run_parts, values_of)
from tap import equal, say
from waits import comes_true

HEAD = RECORD_STRUCT.size
libc = ctypes.CDLL(None, use_errno=True)


def nodes(q):
    path = f"{DEV}/{q}/+a group"
    fails("J1 an open for writing alone is refused", errno.EROFS, os.open, path, os.O_WRONLY)
    fails("J1 a name is needed", errno.ENOENT, Worker, q, "")
    fails("J1 of 249 bytes at most", errno.ENAMETOOLONG, Worker, q, "x" * 250)
    say(stat.S_ISCHR(os.stat(path).st_mode), "J1 the node exists without preparation")
    say("a group" not in kbroker("group", "list"), "J2 a look at it creates no group")
    put(q, b"early")
    with Worker(q, "a group", form=LINES) as worker:
        say("a group" in kbroker("group", "list"), "J2 open() does")
        equal("J3 it begins at the log start", worker.read(), b"early\n")
        equal("J1 the node is not listed", sorted(os.listdir(f"{DEV}/{q}")), ["0", "all"])
        with tempfile.TemporaryDirectory(dir="/dev") as folder:
            os.mknod(f"{folder}/copy", stat.S_IFCHR | 0o600, os.fstat(worker.fd).st_rdev)
            fails("N9b a copy of it is refused", errno.ENXIO, os.open, f"{folder}/copy", os.O_RDONLY)
        equal("J1 every group gets the job", {brief(Worker(q, name).take()) for name in ("x" * 249, "+", "@", "작업")}, {(b"early", 1)})
    fails("J2 \"@\" with the name of a share group", errno.EBUSY, os.open, f"{DEV}/{q}/@a group", os.O_RDONLY)
    with open(f"{DEV}/{q}/@readers", "rb", buffering=0) as member:
        fails("J2 the name of a consumer group", errno.EBUSY, Worker, q, "readers")
        member.read(99)
        commit(member)
    fails("J2 also if that has only offsets", errno.EBUSY, Worker, q, "readers")
    for mode, wanted in ("0642", errno.EACCES), ("0644", 0):
        kbroker("topic", "alter", q, "--mode", mode)
        equal(f"J1 another user needs the permission to read: {mode}", opens_as(1000, path), wanted)


def taking(q):
    put(q, *numbered(4))
    a, b = Worker(q, q), Worker(q, q)
    say(not a.idle(), "J4 with O_NONBLOCK, the first read() gets a job that is there")
    a.close()
    a = Worker(q, q)
    equal("J4 workers share a batch, lowest offset first", [w.take().offset for w in (a, b, b)], [0, 1, 2])
    a.ack(RETURN)
    equal("J4 also if that was delivered before", values_of(b.gather(2)), [b"0", b"3"])
    fails("J4 nobody gets a job that another worker holds", errno.EAGAIN, os.read, a.fd, 999)
    kbroker("topic", "alter", q, "--partitions", "3")
    for partition in range(3):
        put(q, *numbered(4), partition=partition)
    equal("J4 partitions that are added are read from their start", sorted(job[:2] for job in a.gather(12) if job.partition),
          [(partition, offset) for partition in (1, 2) for offset in range(4)])
    for partition in range(3):
        put(q, *numbered(2), partition=partition)
    equal("J4 the partitions take turns", [{job.partition for job in a.gather(3)} for _ in range(2)], [{0, 1, 2}] * 2)
    a.sync()
    b.sync()
    a.close()
    b.close()
    kbroker("topic", "alter", q, "--partitions", "4")
    put(q, b"unseen", partition=3)
    equal("J4 a partition that was added while there was no worker", values_of(remaining(q, q, 4)), [b"unseen"])


def waiting(q):
    workers = [Worker(q, q, form=LINES) for _ in range(4)]
    for worker in workers:
        os.set_blocking(worker.fd, True)
    signal.signal(signal.SIGALRM, lambda *_: None)
    signal.setitimer(signal.ITIMER_REAL, 0.05, 0.05)
    got = libc.read(workers[0].fd, ctypes.create_string_buffer(9), 9), ctypes.get_errno()
    signal.setitimer(signal.ITIMER_REAL, 0)
    equal("W12 a signal ends the wait for a job", got, (-1, errno.EINTR))
    reads = [Thread(os.read, worker.fd, 99) for worker in workers]
    say(all(read.sleeps() for read in reads), "J4 without a job, read() waits")
    put(q, *numbered(4))
    equal("J4 one batch wakes as many workers as it has jobs", {read.result() for read in reads}, {b"0\n", b"1\n", b"2\n", b"3\n"})
    read = Thread(os.read, workers[0].fd, 99)
    read.sleeps()
    equal("J6 a thread that waits does not hold up another one's fsync()", Thread(workers[0].sync).result(), None)
    workers[1].close()
    equal("J7 a release wakes a worker", read.result(), reads[1].result())
    read = Thread(os.read, workers[0].fd, 99)
    read.sleeps()
    kbroker("topic", "alter", q, "--partitions", "2")
    put(q, b"new", partition=1)
    equal("J4 and so does a job in a new partition", read.result(), b"new\n")


def formats(q):
    headers = [(b"h", b"1"), (b"null", None), (b"h", b"")]
    now = int(time.time() * 1000)
    with open(open_(f"{DEV}/{q}/0", os.O_WRONLY, RECORD), "wb", buffering=0) as out:
        for value in b"two\nlines", None, b"", b"x" * 300000:
            out.write(record(value, b"key", headers, timestamp=now))
    lines = Worker(q, "lines", 8, form=LINES)
    fails("J5 the batch format is refused", errno.EINVAL, set_format, lines.fd, BATCH)
    equal("J5 a line is read in pieces, and no read() has two jobs", [lines.read(size) for size in (2, 7, 99, 99, 99)],
          [b"tw", b"o\nlines", b"\n", b"\n", b"\n"])
    fails("J5 another format while the worker holds a job", errno.EBUSY, set_format, lines.fd, RECORD)
    equal("F2 the same format changes nothing", outcome(set_format, lines.fd, LINES), 0)
    equal("J5 a long line", lines.read(200000) + lines.read(200000), b"x" * 300000 + b"\n")
    a, b = Worker(q, q), Worker(q, q)
    a.events(60)
    equal("J5 NEXT takes no job", next_(a.fd)[0], -1)
    size = len(record(b"two\nlines", b"key", headers))
    fails("J5 a buffer that is too small", errno.EMSGSIZE, a.read, size - 1)
    equal("J5 NEXT describes the job", next_(a.fd), (0, 0, size))
    equal("J5 the worker holds it", b.take(), (0, 1, 1, b"key", None, now, headers))
    fails("J8 but has not read it", errno.ENOENT, a.ack, ACCEPT, (0, 0))
    a.sync()
    equal("F5 nor after a read into bad memory", (libc.read(a.fd, None, 999), ctypes.get_errno()), (-1, errno.EFAULT))
    equal("J5 it comes with all fields, as the first attempt", a.take(size), (0, 0, 1, b"key", b"two\nlines", now, headers))
    equal("J5 NEXT without an unread job", next_(a.fd)[0], -1)


def accepting(q):
    # Each call has the flags with which it accepts the job.
    calls = (("the next read()", 9, lambda w: outcome(os.read, w.fd, 9), (READ_ACCEPTS,)),
             ("fsync()", 9, Worker.sync, (0, READ_ACCEPTS)),
             ("COMMIT", 9, lambda w: commit(w.fd), (0, READ_ACCEPTS)),
             ("poll()", 9, Worker.events, ()),
             ("fsync() before the newline", 3, Worker.sync, ()),
             ("the read() of its last piece", 3, Worker.read, ()))
    for flags in 0, EXPLICIT, READ_ACCEPTS:
        for name, size, then, accepts in calls:
            put(q, b"job")
            with Worker(q, q, 1, flags, form=LINES) as worker:
                worker.read(size)
                then(worker)
            verb, left = ("accepts", []) if flags in accepts else ("keeps", [(b"job", 2)])
            equal(f"J6 flags {flags}: {name} {verb} a job", list(map(brief, remaining(q, q))), left)
    a, b = Worker(q, q), Worker(q, q)
    say(comes_true(lambda: not a.events()), "W13 without a job, poll() reports nothing")
    put(q, b"job")
    equal("J6 poll() reports a job and does not take it", (a.events(60), brief(b.take())), (select.POLLIN, (b"job", 1)))
    put(q, b"next")
    subprocess.run(("dd", "count=1", "of=/dev/null", "status=none"), stdin=b.fd, check=True)
    say(a.idle(), "J7 a close() that is not the last releases nothing")
    b.close()
    equal("J6 processes that share an open are one worker", values_of(remaining(q, q)), [b"next"])


def unanswered(q):
    put(q, *numbered(2))
    with Worker(q, q, 1, 0) as worker:
        job = worker.take()
        equal("J6 a read before the answer fails, and poll() leads to it",
              (outcome(os.read, worker.fd, 999), worker.events()), ("ENOBUFS", select.POLLIN))
        equal("J6 the worker keeps its job", outcome(worker.ack, ACCEPT, job), 0)
        equal("J6 and resumes after the answer", brief(worker.take()), (b"1", 1))
        worker.sync()
    kbroker("topic", "alter", q, "--partitions", "2")
    put(q, *numbered(3), partition=1)
    with Worker(q, q, 4, 0) as worker:
        worker.gather(3)
        put(q, b"skipped", b"behind")
        with Worker(q, q, 1, 0) as other:
            other.take()
            equal("J11 with room for more, a read adds jobs", worker.take()[:2], (0, 3))
            fails("J11 up to the maximum", errno.ENOBUFS, os.read, worker.fd, 999)
            equal("J6 fsync() accepts the jobs of several partitions", outcome(worker.sync), 0)
    equal("J6 and no others", values_of(remaining(q, q, 2)), [b"skipped"])


def leaving(q):
    heir = Worker(q, q)
    for name, end in ("exit", lambda child: child.stdin.close()), ("SIGKILL", subprocess.Popen.kill):
        put(q, b"a", b"b")
        with Worker(q, q, 2, EXPLICIT) as worker:
            worker.gather(2)
            child = subprocess.Popen(("cat",), stdin=subprocess.PIPE, pass_fds=(worker.fd,))
        say(heir.idle(), "J7 a process holds two jobs")
        end(child)
        child.wait()
        equal(f"J7 its {name} releases them at once", [brief(*heir.jobs(seconds=0)) for _ in range(2)], [(b"a", 2), (b"b", 2)])


def times(q):
    configure(q, NO_PAUSE, "share.record.lock.duration.ms=1000")
    put(q, b"for ever", b"timed")
    a, b = Worker(q, q, 2, EXPLICIT), Worker(q, q)
    b.take()
    set_max_poll(b.fd, 1)
    equal("J7 the longest time", [outcome(set_max_poll, a.fd, ms) for ms in (2 ** 31 - 1, 2 ** 31)], [0, "EINVAL"])
    set_max_poll(a.fd, 1000)
    heir = Worker(q, q)
    began = time.monotonic()
    job = a.take()
    time.sleep(0.2)
    renewed = time.monotonic()
    got = outcome(a.ack, RENEW, job)
    # A busy machine may be too late for it.
    say(not got or (got == "ESTALE" and time.monotonic() - began > 0.98), "J8 a worker renews its time", str(got))
    equal("J7 a job is released when its time is over", brief(heir.take()), (b"timed", 2))
    say(time.monotonic() - (began if got else renewed) > 0.98, "J8 which counts from the renewal")
    equal("J8 the first worker has lost it, and then forgets it", [got or outcome(a.ack, ACCEPT, job), outcome(a.ack, ACCEPT, job)],
          ["ESTALE", "ENOENT"])
    equal("J7 neither a later limit nor the lock time of clients ends a hold", outcome(b.ack, ACCEPT), 0)
    put(q, b"late")
    b.take()
    equal("J7 the limit holds for the next job", brief(heir.take()), (b"late", 2))
    equal("J12 fsync() reports an acceptance that came too late, once", [outcome(b.sync), outcome(b.sync)], ["ESTALE", 0])
    heir.close()
    equal("J12 and that job is not finished", [brief(job) for job in remaining(q, q)], [(b"late", 3)])


def acknowledging(q):
    put(q, *numbered(4))
    a, b = Worker(q, q, 3, EXPLICIT), Worker(q, q)
    fails("J8 without a job", errno.ENOENT, a.ack, ACCEPT)
    jobs, foreign = a.gather(3), b.take()
    equal("J8 any other job is ENOENT", {outcome(a.ack, kind, job) for kind in (ACCEPT, RELEASE, REJECT, RENEW, RETURN)
                                         for job in (foreign, (0, 4), (0, 2 ** 63 - 1), (1, 0), (2 ** 31 - 1, 0))}, {"ENOENT"})
    for name, kind, delay, flags in (("type 0", 0, 0, 0), ("type 11", 11, 0, 0), ("type 257", 257, 0, 0), ("flags", ACCEPT, 0, 1),
                                     ("a delay without a release", ACCEPT, 1, 0), ("a delay over a week", RELEASE, 168 * HOUR_MS + 1, 0)):
        fails(f"I1 ACK with {name}", errno.EINVAL, a.ack, kind, jobs[0], delay, flags)
    equal("I1 memory that is not there", {outcome(fcntl.ioctl, a.fd, number, 1) for number in (ACK, SET_WORKER)}, {"EFAULT"})
    equal("J8 a job is accepted once", [outcome(a.ack, ACCEPT, jobs[1]) for _ in range(2)], [0, "ENOENT"])
    a.ack(RELEASE, (-1, 99))
    equal("J8 partition -1 is the last job that was read", brief(b.take()), (b"2", 2))
    seen = set()
    for _ in range(8):
        b.ack(RETURN)
        seen.add(brief(*b.jobs(seconds=0)))
    equal("J8 a job that is returned is available at once, and not counted", seen, {(b"2", 2)})
    a.close()
    equal("J8 the other jobs were not touched", values_of(remaining(q, q)), [b"0"])


def pause(worker, delay_ms=0):
    """Release the job and take it again: the ms in between, with a tick of the kernel's clock added"""
    began = time.monotonic()
    worker.ack(RELEASE, delay_ms=delay_ms)
    worker.take()
    return (time.monotonic() - began) * 1000 + 11


def retries(q):
    put(q, b"job")
    worker = Worker(q, q)
    worker.take()
    worker.ack(RELEASE)
    equal("J9 the first retry is at once", brief(*worker.jobs(seconds=0)), (b"job", 2))
    say(pause(worker) >= 1000, "J3 the second waits for a second")
    configure("doubled", "share.retry.backoff.ms=30", "share.retry.backoff.max.ms=120", "share.delivery.count.limit=10")
    worker = Worker(q, "doubled")
    worker.take()
    took = [pause(worker) for _ in range(9)]
    say(all(ms >= least for ms, least in zip(took, [0, 30, 60] + [120] * 6)), "J9 each further pause is twice as long", str(took))
    say(min(took[-2:]) < 1000 * at_most(0.03 * 2 ** 6), "J9 up to the limit", str(took))
    configure("slow", f"share.retry.backoff.ms={HOUR_MS}", f"share.retry.backoff.max.ms={HOUR_MS}")
    worker = Worker(q, "slow")
    worker.take()
    say(min(pause(worker, 100), pause(worker, 100)) >= 100, "J9 delay_ms replaces a shorter and a longer pause")
    worker.close()
    put(q, b"other")
    equal("J9 a pause follows a close(), too, and other jobs do not wait", values_of(remaining(q, "slow")), [b"other"])


def many(q):
    put(q, *numbered(10))
    a = Worker(q, q)
    modes = (0,), (1025,), (1, 4), (1, EXPLICIT | READ_ACCEPTS), (1024,), (4, READ_ACCEPTS)
    equal("J11 1 to 1024 jobs, and one known flag", [outcome(a.set_mode, *mode) for mode in modes],
          ["EINVAL"] * 4 + [0, 0])
    equal("J11 one read() returns as many as the worker may hold", values_of(a.jobs()), numbered(4))
    fails("J11 no change while it holds any", errno.EBUSY, a.set_mode, 2)
    equal("J11 or as many as fit, at multiples of 8 bytes", values_of(a.jobs(3 * (HEAD + 8) - 8)), [b"4", b"5"])
    a.close()
    a = Worker(q, q, 6, EXPLICIT)
    equal("J11 a job that was delivered before comes alone", [[brief(job) for job in a.jobs()] for _ in range(2)], [[(b"4", 2)], [(b"5", 2)]])
    equal("J5 jobs that no read() has returned were not delivered", [brief(job) for job in a.gather(4)], [(value, 1) for value in numbered(10)[6:]])
    put(q, b"more", b"most")
    a.sync()
    commit(a.fd)
    fails("J11 with EXPLICIT, only ACK accepts: the worker is full", errno.ENOBUFS, os.read, a.fd, 999)
    equal("J11 and not readable", a.events(), 0)
    poll = Thread(a.events, 60)
    poll.sleeps()
    a.ack(ACCEPT, (0, 7))
    equal("J11 an acknowledgement makes room for one job", (poll.result(at_most(50)), values_of(a.jobs())), (select.POLLIN, [b"more"]))
    put(q, *numbered(1100))
    equal("J11 a worker can hold 1024 jobs", [job.offset for job in Worker(q, "greedy", 1024, EXPLICIT).gather(1024)], list(range(1024)))


def window(q):
    configure(q, "share.partition.max.record.locks=100")
    put(q, *numbered(500))
    slow, quick = Worker(q, q), Worker(q, q, 50)
    slow.take()
    equal("J14 one slow job does not stop the others", values_of(quick.gather(499)), numbered(500)[1:])
    quick.sync()
    put(q, *numbered(200))
    greedy = Worker(q, q, 1024, EXPLICIT)
    jobs = greedy.gather(99)
    equal("J14 no more than the limit are held", (len(jobs), greedy.idle(), quick.idle()), (99, True, True))
    greedy.ack(RELEASE, jobs[0], HOUR_MS)
    equal("J14 a job that waits for its retry does not count", (brief(greedy.take()), quick.idle(), quick.events()), ((b"99", 1), True, 0))
    greedy.ack(RELEASE, jobs[1])
    equal("J14 a released job goes before the new ones", brief(greedy.take()), (b"1", 2))
    read = Thread(quick.jobs)
    read.sleeps()
    greedy.ack(ACCEPT, jobs[50])
    equal("J14 an acceptance in their middle makes room for one", values_of(read.result()), [b"100"])


def other_calls(q):
    put(q, b"job")
    worker = Worker(q, q)
    equal("J17 lseek()", {outcome(os.lseek, worker.fd, 0, whence) for whence in range(3)}, {"ESPIPE"})
    pipe = os.pipe()
    fails("J17 splice()", errno.EINVAL, os.splice, worker.fd, pipe[1], 999)
    fails("J17 sendfile()", errno.EINVAL, os.sendfile, pipe[1], worker.fd, None, 999)
    got = info(worker.fd)
    equal("J17 GET_INFO", (got["format"], got["partition"], got["partitions"], got["features"] >> 9 & 1), (RECORD, -1, 1, 1))
    names = "SET_ACKS GET_POSITION SEEK_TIME LAST_WRITE SET_TARGET JOIN_GROUP GET_SHARE SET_ISOLATION TXN_BEGIN TXN_JOIN TXN_COMMIT TXN_ABORT OPEN_PROGRESS"
    equal("J17 other ioctls are ENOTTY",
          [name for name in names.split() if outcome(fcntl.ioctl, worker.fd, getattr(device_lib, name), bytes(64)) != "ENOTTY"], [])
    for node in "0", "all", "@members":
        with open(f"{DEV}/{q}/{node}", "rb", buffering=0) as other:
            equal(f"I1 {node} does not know those of workers", {outcome(fcntl.ioctl, other, number, bytes(24)) for number in (ACK, SET_WORKER)}, {"ENOTTY"})
    with open(f"{DEV}/{q}/0", "wb", buffering=0) as writer:
        fails("T5 a worker is no transaction", errno.EINVAL, device_lib.txn_join, writer, worker.fd)
    equal("none of that has taken the job", brief(Worker(q, q).take()), (b"job", 1))
    for fd in pipe:
        os.close(fd)


def quota(q):
    put(q, b"x" * 10000, b"second", b"third")
    worker = Worker(q, q)
    kbroker("quota", "set", "--cgroup", "/", "--consumer-byte-rate", "1")
    try:
        worker.take()
        equal("J17 a quota holds a worker back", (worker.idle(), worker.events()), (True, 0))
    finally:
        kbroker("quota", "remove", "--cgroup", "/")
    other = Worker(q, q)
    equal("Q4 it takes no job meanwhile, and goes on afterwards", (other.take().value, worker.take().value), (b"second", b"third"))


def shells(q):
    loop = ('work() { printf "%s\\n" "$1"; [ "$1" != stop ]; }; '
            'while read -r job <&3; do work "$job" 3<&- || exit; echo accept >&3; done 3<>"$0"')
    jobs = numbered(40) + [b"$(false) * \\n", b""]
    put(q, *jobs, b"stop", b"after")
    for shell in "bash", "dash":
        configure(shell, NO_PAUSE)
        done = subprocess.run((shell, "-c", loop, f"{DEV}/{q}/+{shell}"), stdout=subprocess.PIPE, timeout=60, check=False)
        equal(f"a loop of {shell} does each job until one fails", done.stdout.splitlines(), jobs + [b"stop"])
        equal("and gives that one back", [brief(job) for job in remaining(q, shell)], [(b"stop", 2), (b"after", 1)])
    remaining(q, "bash")
    loops = [subprocess.Popen((shell, "-c", loop, f"{DEV}/{q}/+bash"), stdout=subprocess.PIPE) for shell in ("bash", "dash") * 2]
    put(q, *jobs, b"stop")
    equal("four loops at once do each job once, and each tries the one that fails",
          sorted(line for each in loops for line in each.communicate(timeout=60)[0].splitlines()), sorted(jobs + [b"stop"] * 4))


def careless(q):
    """Programs that read without an answer lose no job."""
    loop = 'while read -r job <&3; do echo "$job"; false; done 3<"$0"'
    programs = {"cat": ("cat",), "head": ("head", "-n", "3"),
                "xargs": ("xargs", "-n", "1", "-a"),
                "a pipe": ("sh", "-c", 'cat "$0" | { read -r job; echo "$job"; exit 1; }'),
                "bash": ("bash", "-c", loop), "dash": ("dash", "-c", loop),
                "read -t": ("bash", "-c", loop.replace("-r", "-r -t 100"))}
    put(q, *numbered(5))
    for name, command in programs.items():
        done = subprocess.run((*command, f"{DEV}/{q}/+{name}"), capture_output=True, timeout=60,
                              check=False)
        with Worker(q, name, 5, EXPLICIT) as heir:
            equal(f"J6 {name} ends after one job, and leaves all",
                  (done.stdout, [brief(job) for job in heir.gather(5)]),
                  (b"0\n", [(b"0", 2)] + [(value, 1) for value in numbered(5)[1:]]))
        if name == "cat":
            equal("J6 with an error that the manual explains",
                  (done.returncode, b"No buffer space available" in done.stderr), (1, True))


def memory(q):
    kbroker("broker", "alter", "--config", "group.memory.max.bytes=65536")
    workers = []
    fails("J2 group.memory.max.bytes is used up", errno.ENOMEM, lambda: workers.extend(Worker(q, f"{number:0200}") for number in range(400)))
    kbroker("broker", "alter", "--config", "group.memory.max.bytes=268435456")
    put(q, b"job")
    equal("J2 with more, that group works", Worker(q, f"{len(workers):0200}").take().value, b"job")


run_parts(nodes, taking, waiting, formats, accepting, unanswered, leaving, times, acknowledging,
          retries, many, window, other_calls, quota, careless, shells, memory)
