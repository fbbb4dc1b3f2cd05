#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""The command "kbroker group redrive"."""
import json
import os
import subprocess
import time

from device_lib import DEV, DIR, RECORD, Thread, kbroker, lines_of, open_, record, topic
from queue_lib import DEAD, REJECT, Worker, brief, configure, dead_letters, numbered, put, remaining, run_parts, values_of
from tap import equal, say
from waits import wait_for


def command(group, *options):
    return subprocess.run(["kbroker", "group", "redrive", group, "--json", *options], capture_output=True, text=True, check=False)


def counts(done):
    return tuple(sum(each[key] for each in json.loads(done.stdout)) for key in ("redriven", "repeated", "gone"))


def redrive(group, *options):
    done = command(group, *options)
    return done.stderr if done.returncode else counts(done)


def reject(name, group, count, box=None):
    """Returns the jobs, once their letters are written."""
    def letters():
        path = f"{DEV}/{box or f'dlq.{name}.{group}'}/all"
        return lines_of(path).count(b"\n") if os.path.exists(path) else 0

    before, jobs = letters(), []
    with Worker(name, group) as worker:
        for _ in range(count):
            jobs.append(brief(worker.take()))
            worker.ack(REJECT)
        wait_for(lambda: letters() >= before + count)
    return jobs


def write(name, value, **fields):
    fd = open_(f"{DEV}/{name}/0", os.O_WRONLY, RECORD)
    os.write(fd, record(value, **fields))
    os.close(fd)


def usual(name):
    write(name, b"a", key=b"k", headers=[(b"__dlq.errors.group", b"other")])
    put(name, b"b")
    reject(name, name, 2)
    remaining(name, "other")
    equal("--dry-run counts", kbroker("group", "redrive", name, "-n"), f"{name}: 2 jobs would be redriven from dlq.{name}.{name}\n")
    equal("and changes nothing", (remaining(name, name), "__redrive" in kbroker("group", "list")), ([], False))
    equal("the letters are redriven", redrive(name), (2, 0, 0))
    kbroker("broker", "stop")
    kbroker("broker", "start", "--dir", DIR)
    equal("the jobs outlast a restart, and begin anew", (reject(name, name, 1), values_of(remaining(name, name))), ([(b"a", 1)], [b"b"]))
    equal("another group gets nothing", remaining(name, "other"), [])
    equal("the next run takes only the job that has failed again", (redrive(name), redrive(name)), ((1, 0, 0), (0, 0, 0)))
    equal("no letter is deleted", lines_of(f"{DEV}/dlq.{name}.{name}/0"), b"a\nb\na\n")
    kbroker("group", "delete", f"__redrive:{name}:{name}")
    equal("without its place it reads all letters, and gives each job back once", (redrive(name), values_of(remaining(name, name))),
          ((1, 2, 0), [b"a", b"b"]))


def common(name):
    topic("box", 2, "message.timestamp.type=LogAppendTime")
    topic("second", 2)
    put(name, b"early", b"a")
    put("second", b"b", partition=1)
    reject(name, name, 1)
    configure(name, f"{DEAD}topic.name=box")
    configure("bare", f"{DEAD}topic.name=box", f"{DEAD}copy.record.enable=false")
    for source, group, count in (name, name, 1), ("second", name, 1), (name, "bare", 2):
        reject(source, group, count, "box")
    put("box", b"no letter")
    for offset in b"", b"-1", b"9" * 30, None:
        about = {b"topic": name.encode(), b"group": name.encode(), b"partition": b"0", b"offset": offset}
        write("box", b"a", headers=[(b"__dlq.errors." + key, value) for key, value in about.items()])
    equal("--topic picks from a common dead-letter topic", (redrive(name, "-t", "second"), values_of(remaining("second", name, 2))),
          ((1, 0, 0), [b"b"]))
    equal("the other topic's letters remain, also in the default topic", redrive(name), (2, 0, 0))
    equal("so do another group's, which have no copies", (remaining(name, "bare"), redrive("bare")), ([], (2, 0, 0)))


def gone(name):
    put(name, b"a", b"b", b"c")
    reject(name, name, 3)
    kbroker("partition", "delete-records", name, "0", "--offset", "1")
    equal("a record before the log start is gone", redrive(name, "-n"), (2, 0, 1))
    kbroker("topic", "delete", name, "--now")
    topic(name)
    write(name, b"a", timestamp=1)
    remaining(name, name)
    done = command(name)
    equal("other records at the same offsets are not redriven", (counts(done), remaining(name, name)), ((0, 0, 3), []))
    advice = done.stderr.split("'")[1].replace("-- COMMAND", "--count 3 cat").split()
    equal("the command that the warning names works on the letters", kbroker(*advice[1:]).splitlines(),
          [f"kbroker work: created group NEW; 3 jobs are waiting in topic dlq.{name}.{name}", "abc"])


def partly_gone(name):
    put(name, b"a", b"b", b"c")
    reject(name, name, 3)
    kbroker("partition", "delete-records", name, "0", "--offset", "1")
    for title, options, want in (
            ("a letter whose record is gone fails the run", [], (1, (2, 0, 1), True, [b"b", b"c"])),
            ("and the next one, which repeats no job", [], (1, (0, 0, 1), True, [])),
            ("--skip-gone gives it up", ["--skip-gone"], (0, (0, 0, 1), True, [])),
            ("also for later runs", [], (0, (0, 0, 0), False, []))):
        done = command(name, *options)
        jobs = values_of(remaining(name, name))
        equal(title, (done.returncode, counts(done), "no longer has" in done.stderr, jobs), want)


def full(name):
    configure(name, "share.partition.max.waiting=3")
    put(name, *numbered(10))
    reject(name, name, 10)
    done = command(name, "--timeout", "1s")
    say((done.returncode, counts(done)) == (1, (3, 0, 0)) and "max.waiting" in done.stderr, "a full queue ends the run", done.stderr)
    rest = Thread(redrive, name)
    with Worker(name, name) as worker:
        first = list(map(brief, worker.gather(3)))
        worker.sync()
    equal("the next one goes on as a worker makes room", sorted(first + reject(name, name, 7)), [(value, 1) for value in numbered(10)])
    equal("and ends, although the jobs fail again", rest.result(), (7, 0, 0))


def refuse(name, *reasons):
    """Reject the next jobs with these reasons, and wait for their letters."""
    before = len(dead_letters(f"dlq.{name}.{name}"))
    with open(f"{DEV}/{name}/+{name}", "r+b", buffering=0) as worker:
        for reason in reasons:
            worker.read(4096)
            worker.write(b"reject " + reason + b"\n")
        return dead_letters(f"dlq.{name}.{name}", before + len(reasons))


def chosen(name):
    def listed(*options):
        done = command(name, "-nv", *options)
        return done.stderr if done.returncode else [letter["offset"] for letter in json.loads(done.stdout)[0]["letters"]]

    def back():
        return b"".join(values_of(remaining(name, name)))

    # The first job was a dead letter itself, and its old reason must not count.
    write(name, b"0", key=b"a", headers=[(b"__dlq.errors.topic", b"old"), (b"__dlq.errors.reason", b"disk full")])
    for number, key in enumerate(b"abcab", 1):
        write(name, b"%d" % number, key=bytes((key,)), headers=[(b"tenant", b"%d" % (number % 2))])
    refuse(name, b"exit status 1", b"exit status 137", b"Disk full")
    time.sleep(0.005)
    between = min(each["about"]["time"] for each in refuse(name, b"disk full again", "Größe".encode(), b"exit status 1")[3:])
    for options, offsets in ((("--offset", "4, 1-2"), [1, 2, 4]), (("-p", "1"), []), (("-k", "b", "-k", "c"), [2, 3, 5]),
                             (("--job", "0:4", "--job", f"{name}/0/2", "--job", "other/0/3", "--job", "1:5"), [2, 4]),
                             (("-H", "tenant"), [1, 2, 3, 4, 5]), (("-H", "tenant=1", "-k", "a"), [1]),
                             (("--reason", "disk FULL"), [2, 3]), (("--reason", "status 1"), [0, 5]),
                             (("--reason", "Größe", "--reason", "137"), [1, 4]), (("--reason", "rejected by"), [0, 1, 2, 3, 4, 5]),
                             (("--since", between), [3, 4, 5]), (("--until", between, "--since", "-2h"), [0, 1, 2])):
        equal(f"{' '.join(options).replace(between, 'TIME')} chooses", listed(*options), offsets)
    equal("a choice that is malformed or empty is refused",
          {command(name, *options).returncode for options in (("--job", "4"), ("-o", "3-1"), ("-o", ""), ("-o", "1,"), ("-o", "9" * 20), ("--reason", ""),
                                                              ("-H", "=1"), ("--since", "soon"), ("--since", "now", "--until", "-1h"))}, {2})
    line, summary = kbroker("group", "redrive", name, "-nv", "-o", "2").splitlines()
    equal("the text has the job, its key and its reason", (line.split("\t")[::2], line.split("\t")[3], summary),
          ([f"{name}/0/2", "b"], "Disk full", f"{name}: 1 job would be redriven from dlq.{name}.{name}, 5 left there"))
    equal("the first letter is redriven without a note", (redrive(name, "-o", "0"), back(), os.path.exists(f"{DEV}/dlq.redriven")),
          ((1, 0, 0), b"0", False))
    equal("later ones are redriven out of turn", (redrive(name, "-k", "b"), back()), ((2, 0, 0), b"25"))
    kbroker("broker", "stop", "--crash")
    kbroker("broker", "start", "--dir", DIR)
    equal("only once, also after a crash", (redrive(name, "-k", "b"), redrive(name, "--reason", "disk full"), back()), ((0, 0, 0), (1, 0, 0), b"3"))
    equal("a run without a choice takes the rest", (redrive(name), back(), redrive(name)), ((2, 0, 0), b"14", (0, 0, 0)))
    kbroker("group", "delete", f"__redrive:{name}:{name}")
    equal("the notes end with the place", (redrive(name, "-o", "3"), redrive(name), back()), ((1, 0, 0), (5, 0, 0), b"012345"))


def names(name):
    say("cannot redrive group typo" in redrive("typo") and "typo" not in kbroker("group", "list"), "a typo creates no group")
    kbroker("group", "reset-offsets", "readers", "--topic", name, "--to-earliest")
    say("is a consumer group" in redrive("readers"), "a consumer group is refused")
    group = "é " * 83
    remaining(name, group)
    equal("a group without letters has nothing to redrive", redrive(group), (0, 0, 0))
    say("does not work on topic typo" in redrive(group, "--topic", "typo"), "a wrong topic is refused")
    put(name, b"a")
    reject(name, group, 1, json.loads(command(group).stdout)[0]["dead_letter_topic"])
    equal("the longest name works", (redrive(group), redrive(group)), ((1, 0, 0), (0, 0, 0)))


run_parts(usual, common, chosen, gone, partly_gone, full, names)
