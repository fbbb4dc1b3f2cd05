#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# kernels: uml 6.1 7.3
"""Workers that answer in words, and answers with a reason or a range, and a planned stop: J18 to J21 of the ABI text."""
import contextlib
import errno
import os
import re
import select
import shutil
import subprocess
import tempfile
import textwrap
import time

from device_lib import (DEV, DIR, RECORD, Thread, fails, info, kbroker, lines_of, open_, opens_as,
                        record, set_format, set_max_poll)
from queue_lib import (ACCEPT, NO_PAUSE, READ_ACCEPTS, REJECT, RELEASE, Worker, brief, configure,
                       dead_letters, numbered, outcome, put, remaining, run_parts, values_of)
from tap import equal, say
from waits import comes_true, wait_for
from words_lib import CANCEL, LATER, REVOKE, SKIP, Talker, answer, reason_of

TOP = os.path.normpath(os.path.dirname(os.path.realpath(__file__)) + "/../../..")
SHELLS = {"bash": ("bash",), "dash": ("dash",), "busybox": ("busybox", "sh")}
# This stands for the manual's command. It reads its input, as ssh does.
COMMAND = '#!/bin/sh\ncat >/dev/null\nprintf "%s\\n" "$1"\n[ "$1" != bad ] || exit 3\n'
# The echo of dash would expand the backslashes in a job.
PLAIN = 'while read -r job <&3; do printf "%%s\\n" "$job"; %s; done 3<>"$0"'


def opening(q):
    path = f"{DEV}/{q}/+{q}"
    for mode, wanted in ("0642", errno.EACCES), ("0644", 0):
        kbroker("topic", "alter", q, "--mode", mode)
        equal(f"J18 another user needs only the permission to read: {mode}", opens_as(1000, path, os.O_RDWR | os.O_CREAT), wanted)
    equal("J18 which lets it write nothing else",
          [opens_as(1000, path, os.O_WRONLY), opens_as(1000, f"{DEV}/{q}/0", os.O_RDWR), opens_as(0, f"{DEV}/{q}/@g", os.O_RDWR)],
          [errno.EROFS, errno.EACCES, errno.EROFS])
    put(q, b"job")
    with tempfile.TemporaryDirectory() as folder:
        script = f'mount --bind {DEV} "$0" && mount -o remount,bind,ro "$0" && exec 3<>"$0/{q}/+{q}" && read -r job <&3 && echo accept >&3'
        equal("J18 a read-only mount will do", subprocess.run(("unshare", "-m", "sh", "-c", script, folder), check=False).returncode, 0)
    with Talker(q, q) as worker:
        equal("J18 other text is refused, and no record", (worker.say("a line"), lines_of(f"{DEV}/{q}/0")), ("EINVAL", b"job\n"))
        say(info(worker.fd)["features"] & 1 << 12, "J20 the module reports the feature")
    with Worker(q, q) as reader:
        fails("J18 an open for reading alone cannot write", errno.EBADF, os.write, reader.fd, b"accept\n")
    equal("J19 the answer has accepted the job", remaining(q, q), [])


def holding(q):
    configure(q, NO_PAUSE)
    put(q, b"a", b"b")
    worker = Talker(q, q)
    equal("J19 an answer needs a job", (worker.job(), worker.say("accept")), (None, "ENOENT"))
    equal("J18 fdinfo names the job", (worker.read(), worker.job()), (b"a\n", (0, 0, 1)))
    equal("J18 a read before the answer gets no job", (outcome(worker.read), worker.events()), ("ENOBUFS", 0))
    say(select.select([], [worker.fd], [], 0)[1], "J18 poll() reports room for the answer")
    worker.sync()
    worker.close()
    worker = Talker(q, q)
    worker.set_mode(1, READ_ACCEPTS)
    equal("J18 neither a read, poll(), fsync() nor close() has accepted it", (worker.read(), worker.job()), (b"a\n", (0, 0, 2)))
    equal("J18 KBROKER_IOC_SET_WORKER does not change that", outcome(worker.read), "ENOBUFS")
    equal("J19 an answer for another job fails", {worker.say(f"accept {name}") for name in ("0:1", "1:0", "4294967296:0", f"0:{2 ** 64}")},
          {"ENOENT"})
    poll = Thread(worker.events, 100)
    poll.sleeps()
    equal("J19 one for its own job wakes poll()", (worker.say("renew"), worker.say("accept 0:0"), poll.result()), (0, 0, select.POLLIN))
    set_max_poll(worker.fd, 20)
    worker.read()
    with Worker(q, q) as other:
        equal("J19 it fails if the worker has lost the job", (brief(other.take()), worker.say("accept 0:1"), worker.job()),
              ((b"b", 2), "ESTALE", None))
        other.sync()
    put(q, b"c", b"d")
    set_max_poll(worker.fd, 0)
    set_format(worker.fd, RECORD)
    worker.set_mode(2)
    worker.gather(2)
    equal("J19 a worker with several jobs writes one answer at a time",
          [worker.say(text) for text in ("retry 0:2\naccept 0:3", "accept 0:2", "accept 0:3")], ["EINVAL", 0, 0])


def wording(q):
    configure(q, NO_PAUSE)
    good = ("accept\n", "ACCEPT\r\n", " \tAccept  \n", "\ufeffaccept\n", "\naccept\n\n", "acc|ept|\r|\n", "accept" + " " * 5000 + "\n")
    put(q, *numbered(len(good) + 3))
    with Talker(q, q) as worker:
        worker.read()
        bad = ("", "ok", "accepted", "accept it", "accept 0:", "accept 0:0x", "accept\0", "accept\naccept", "accept\nretry", "renew 5m", "later",
               "later 5", "later soon", "later 5m because", "later -5m", "later 8d", "later 1w1ms", f"later {2 ** 64}s", "retry 5", "retry 5x",
               "retry 5 months", "retry 503 Service Unavailable", "retry 1h30", "retry 1 hour 30",
               "retry 1d 2months", "retry +5m", "retry 1h -5m", "retry .5w 4d")
        equal("J19 other text is EINVAL", [text for text in bad if worker.say(text) != "EINVAL"], [])
        equal("J19 and changes nothing", worker.job(), (0, 0, 1))
        equal("J19 case, blanks and pieces do not matter",
              [text for text in good if any(map(worker.write, text.split("|"))) or worker.job() or not worker.read()], [])
        equal("J19 a read ends an answer without a newline", (worker.write("oops"), outcome(worker.read), worker.write("accept"),
                                                              worker.events(), worker.read()), (0, "EINVAL", 0, select.POLLIN, b"8\n"))
        equal("J19 so does fsync()", (worker.write("accept"), worker.sync(), worker.job()), (0, None, None))
        worker.read()
        worker.write("accept")
    equal("J19 and the last close()", remaining(q, q), [])


def times(q):
    long = ("retry 5m", "retry 1H30M -1 or 503", "retry 1 hour 30 min", "retry 0.5d -- 503", "later 7d", "later 1w", "later 90000ms", "later 0 s 2 hrs")
    put(q, *numbered(len(long) + 1))
    with Talker(q, q) as worker:
        equal("J19 times have units", [(worker.read(), worker.say(text)) for text in long], [(b"%d\n" % n, 0) for n in range(len(long))])
        worker.read()
        for text, least, attempt in ("later 0.1s 100ms", 0.2, 1), ("retry .002m", 0.12, 2), ("later 0s", 0, 2):
            began = time.monotonic()
            got = worker.say(text), worker.read(), worker.job()[2]
            equal(f"J19 after '{text}' the job waits, and has attempt {attempt}", (*got, time.monotonic() - began > least - 0.01),
                  (0, b"8\n", attempt, True))


def reasons(q):
    configure(q, "share.delivery.count.limit=1")
    texts = {"reject  Voilà\r": "Voilà", "reject 404  not found": "404  not found", "reject 0:2 -- 12:30 is late": "12:30 is late",
             "retry 5m -- 503": "503", "retry two\nlines": "two\nlines", "reject " + "가" * 9000: "가" * 85}
    put(q, *numbered(len(texts) + 1))
    with Talker(q, q) as worker:
        equal("J19 answers have reasons", {worker.read() and worker.say(text) for text in texts}, {0})
        worker.read()
        equal("J20 fields that do not belong to the type are refused",
              {answer(worker, ACCEPT, 6, reason=b"x"), answer(worker, LATER, 6, reason=b"x"), answer(worker, REJECT, 6, 6),
               answer(worker, REJECT, 6, delay_ms=1), answer(worker, RELEASE, 6, flags=1), answer(worker, 11, 6)}, {"EINVAL"})
        equal("J20 the ioctl has a reason, too", answer(worker, REJECT, 6, reason=b"x" * 999), 0)
        letters = sorted(dead_letters(f"dlq.{q}.{q}", 7), key=lambda letter: letter["value"])
        equal("J20 dead letters have them", list(map(reason_of, letters)), [*texts.values(), "x" * 256])


def pieces(q):
    large = b"x" * 300000 + b"\nend"
    put(q, b"first", b"second")
    with open(open_(f"{DEV}/{q}/0", os.O_WRONLY, RECORD), "wb", buffering=0) as device:
        device.write(record(large))
    with Talker(q, q) as worker:
        equal("J19 a part of a job cannot be accepted", (worker.read(2), worker.say("accept")), (b"fi", "EBUSY"))
        equal("J19 other answers drop its rest", (worker.say("later 1h"), worker.read()), (0, b"second\n"))
        equal("J18 lseek() stays within the job", {outcome(os.lseek, worker.fd, *each) for each in ((-8, 1), (1, 1), (0, 0), (0, 2))}, {"ESPIPE"})
        equal("J18 and not after the answer", (worker.say("accept"), outcome(os.lseek, worker.fd, -1, 1)), (0, "ESPIPE"))
        say(worker.read(1 << 20) == large + b"\n", "J5 a read returns all lines of a job")
        equal("J18 lseek() goes back", (os.lseek(worker.fd, -4, 1), worker.say("accept"), worker.read(), worker.say("accept")),
              (300001, "EBUSY", b"end\n", 0))
    script = PLAIN.replace('"$job"', '"${#job}"') % 'echo accept 2>/dev/null >&3 && echo accepted; [ "$job" != end ] || exit 0'
    equal("J18 so bash, which reads ahead, accepts a job only after its last line",
          subprocess.check_output(("bash", "-c", script, f"{DEV}/{q}/+bash"), timeout=60).split(),
          b"5 accepted 6 accepted 300000 3 accepted".split())


def ranges(q):
    put(q, *numbered(8))
    with Talker(q, q) as worker, Worker(q, q) as admin:
        worker.read()
        equal("J20 a worker loses a job that is revoked", (answer(admin, REVOKE, 0), worker.say("accept"), worker.read(), worker.job()),
              (0, "ESTALE", b"0\n", (0, 0, 1)))
        equal("J20 or cancelled", (answer(admin, CANCEL, 0, 1), worker.say("accept")), (0, "ESTALE"))
        equal("J20 a range can lie ahead", answer(admin, SKIP, 4, 6), 0)
        equal("J20 ranges without jobs are refused", [answer(admin, CANCEL, *each) for each in ((0, 1), (8, 9), (3, 2), (-1, 2), (2, 2, 1), (2, 2, -1))],
              ["EALREADY", "ERANGE"] + ["EINVAL"] * 4)
        kbroker("topic", "alter", q, "--mode", "0644")
        os.seteuid(1000)
        refused = {answer(admin, kind, 2) for kind in (CANCEL, SKIP, REVOKE)}
        os.seteuid(0)
        equal("J20 users who only read may not do that", refused, {"EACCES"})
    equal("J20 the other jobs come", values_of(remaining(q, q)), [b"2", b"3", b"7"])


def holds_no_job(shell):
    """While its command runs, dash has moved the descriptor away."""
    with contextlib.suppress(FileNotFoundError), open(f"/proc/{shell}/fdinfo/3", encoding="ascii") as fdinfo:
        return "job:" not in fdinfo.read()
    return False


def shells(q):
    with open(f"{TOP}/tools/man/kbroker.4.rst", encoding="utf-8") as page:
        manual = textwrap.dedent(re.search(r"^  while IFS= read.*?^  done 3<>", page.read(), re.M | re.S).group()) + '"$0"'
    jobs = [b"1", b"  $(false) * \\n ", b"", b"bad", "작업".encode(), b"last"]
    put(q, *jobs)
    with tempfile.TemporaryDirectory() as folder:
        with open(os.open(f"{folder}/make-thumbnail", os.O_WRONLY | os.O_CREAT, 0o755), "w", encoding="ascii") as command:
            command.write(COMMAND)

        def start(shell, script, group):
            return subprocess.Popen((*shell, "-c", script, f"{DEV}/{q}/+{group}"), cwd=folder, stdin=subprocess.DEVNULL,
                                    stdout=subprocess.PIPE, stderr=subprocess.PIPE)

        def lines(script, group, shell):
            return start(shell, script, group).communicate(timeout=60)[0].splitlines()

        for name, shell in SHELLS.items():
            if not shutil.which(shell[0]):
                say(True, f"the loops in {name} # SKIP it is not installed")
                continue
            configure(name, "share.delivery.count.limit=2")
            with start(shell, manual, name) as loop, contextlib.ExitStack() as end:
                end.callback(loop.kill)
                output = Thread(lambda: [loop.stdout.readline()[:-1] for _ in range(7)])
                output.join(60)
                equal(f"{name}: the manual's loop does each job, and retries one", output.value, jobs[:4] + jobs[3:])
                equal(f"{name}: whose dead letter has the reason", list(map(reason_of, dead_letters(f"dlq.{q}.{name}", 1))), ["status 3"])
                say(comes_true(lambda: holds_no_job(loop.pid)), f"{name}: it accepts its last job")
            equal(f"{name}: a child that reads the device accepts no job",
                  (lines(PLAIN % "cat <&3; exit", f"{name}-cat", shell), brief(Worker(q, f"{name}-cat").take())), ([b"1"], (b"1", 2)))
            named = r'''name=$(sed -n 's/^job:\t//p' /proc/self/fdinfo/3); printf 'accept ' >&3; echo "$name" >&3 && echo "$name"; exit'''
            equal(f"{name}: an answer in pieces names its job", lines(PLAIN % named, f"{name}-name", shell), [b"1", b"0:0"])
            equal(f"{name}: a failed answer fails the command", lines(PLAIN % "echo done >&3 || echo failed; exit", f"{name}-typo", shell),
                  [b"1", b"failed"])
            equal(f"{name}: an answer needs no newline", len(lines(PLAIN % '[ "$job" != last ] || exit; printf accept >&3', f"{name}-bare", shell)), 6)
            if name == "dash":
                continue
            timed = (PLAIN % "echo accept >&3").replace("read -r", "read -r -t 1")
            equal(f"{name}: a loop with a time limit accepts its last job", (len(lines(timed, f"{name}-t", shell)), Worker(q, f"{name}-t").idle()), (6, True))
        equal("a loop that gives no answer ends after one job", [lines(PLAIN % ":", f"{name}-mute", SHELLS[name]) for name in ("bash", "dash")],
              [[b"1"]] * 2)
        if shutil.which("mawk"):
            awk = '''mawk %s '{ print > "/dev/stderr"; print "accept" } /^last/ { exit }' <>"$0" >&0'''
            equal("awk answers", (start(("sh",), awk % "-W interactive", "awk").communicate(timeout=60)[1].count(b"\n") >= 6, Worker(q, "awk").idle()),
                  (True, True))
            start(("sh",), '''mawk '{ system("false") }' <>"$0"''', "ahead").communicate(timeout=60)
            equal("and accepts nothing by reading ahead", brief(Worker(q, "ahead").take()), (b"1", 2))


def python(q):
    put(q, b"a", b"b", "다".encode())
    got = []
    with open(f"{DEV}/{q}/+{q}", "r+", encoding="utf-8") as queue:
        for job in queue:
            got.append(job)
            print(*(("retry", "at once") if len(got) == 1 else ("accept",)), file=queue, flush=True)
            if len(got) == 4:
                break
    equal('Python\'s open("r+") is a worker', (got, remaining(q, q)), (["a\n", "a\n", "b\n", "다\n"], []))
    with open(f"{DEV}/{q}/+forgetful", "r+b") as queue:
        equal("whose loop fails if it forgets to answer", (queue.readline(), outcome(queue.readline)), (b"a\n", "ENOBUFS"))


def stopping(q):
    def restart(ms):
        kbroker("broker", "start", "--dir", DIR)
        kbroker("broker", "alter", "--config", f"group.share.drain.timeout.ms={ms}")

    def stop():
        """Begin a planned stop, and wait until it hands out no jobs."""
        probe = Talker(q, "probe")
        stopper = Thread(kbroker, "broker", "stop")
        wait_for(lambda: not probe.events() & select.POLLIN)
        return stopper

    put(q, *numbered(3))
    kbroker("broker", "alter", "--config", "group.share.drain.timeout.ms=3600000")
    worker, other = Talker(q, q), Talker(q, q)
    worker.read()
    stopper = stop()
    idle = subprocess.run(("kbroker", "work", q, "--group", q, "--idle", "10ms", "--", "true"), capture_output=True, text=True, check=False)
    equal("kbroker work --idle does not take a planned stop for an empty queue", (idle.returncode, "is stopping" in idle.stderr), (1, True))
    equal("J21 a planned stop hands out no jobs, and waits for a held one", (other.idle(0.2), stopper.is_alive(), worker.say("accept")), (True, True, 0))
    stopper.result()
    equal("J21 then it goes on", worker.read(), b"")
    restart(3600000)
    worker = Talker(q, q)
    equal("J21 that job does not come again", worker.read(), b"1\n")
    stopper = stop()
    kbroker("broker", "stop", "--now", "--no-wait")
    stopper.result()
    equal("J21 --now ends the wait", worker.say("accept"), "ENODEV")
    restart(200)
    worker = Talker(q, q)
    worker.read()
    kbroker("broker", "stop")
    equal("J21 and so does the time limit", worker.say("accept"), "ENODEV")
    restart(0)
    equal("J21 a job that was not finished comes again", list(map(brief, remaining(q, q))), [(b"1", 1), (b"2", 1)])


run_parts(opening, holding, wording, times, reasons, pieces, ranges, shells, python, stopping)
