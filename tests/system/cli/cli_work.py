#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""The command "kbroker work": what a job's command gets, what becomes of the job, and how the worker ends."""
import base64
import glob
import json
import os
import signal
import subprocess
import tempfile
from pathlib import Path

from device_lib import DEV, DIR, RECORD, kbroker, open_, record
from queue_lib import NO_PAUSE, Worker, configure, dead_letters, numbered, outcome, put, run_parts
from tap import equal, say
from waits import comes_true, wait_for
from work_lib import ends, is_dead, left, output, says, shell, start

# The command prints the pid of a child, and succeeds when that has ended.
WAITS = "sleep 600 & echo $!; wait"


def has_device(pid):
    return "/+" in subprocess.run(["readlink", *glob.glob(f"/proc/{pid}/fd/*")], stdout=subprocess.PIPE, text=True, check=False).stdout


def contents(name):
    def seen(value, **fields):
        fd = open_(f"{DEV}/{name}/0", os.O_WRONLY, RECORD)
        os.write(fd, record(value, **fields))
        os.close(fd)
        job, rest = output(shell(name, "-c 1", 'cat "$KBROKER_JOB"; env -0; printf "\\0"; base64')).split("\n", 1)
        variables, got = rest.split("\0\0")
        equal("the value is the standard input", base64.b64decode(got), value or b"")
        return dict(each.removeprefix("KBROKER_").split("=", 1) for each in variables.split("\0")), json.loads(job)

    os.environ.update(KBROKER_KEY="inherited", KBROKER_HEADER_OLD="inherited")
    env, job = seen(b"$(exit 1)", key=b"`k`\n\xff", timestamp=17, headers=[(b"trace-id", b"1"), (b"trace-id", b"2"), (b"a=\0", b"")])
    wanted = {"TOPIC": name, "GROUP": name, "PARTITION": "0", "OFFSET": "0", "TIMESTAMP": "17", "ATTEMPT": "1", "KEY": "`k`\n\xff",
              "HEADER_TRACE_ID": "2", "HEADER_A__": "", "HEADER_OLD": None, "OMITTED": "0"}
    equal("the rest is in the environment", {key: env.get(key) for key in wanted}, wanted)
    env, job = seen(None)
    equal("null stays null", (env.get("KEY"), job), (None, {"key": None, "null_value": True, "headers": []}))
    env, job = seen(os.urandom(200000), key=b"a\0b", headers=[(b"big", b"x" * 140000)] + [(b"%d" % n, b"v") for n in range(259)])
    equal("what an environment cannot hold is left out", [env.get(key) for key in ("KEY", "HEADER_BIG", "HEADER_0", "OMITTED")],
          [None, None, "v", "6"])
    equal("the file has it", (job["key"], job["headers"][0]["value"], len(job["headers"])), ("a\0b", "x" * 140000, 260))


def statuses(name):
    configure(name, NO_PAUSE, "share.delivery.count.limit=2")
    put(name, b"exit 0", b"exit 65", b"exit 127", b"kill -9 $$", b"test $KBROKER_ATTEMPT = 2")
    ends("failed jobs are named", start(name, "--count 8", "sh", "-s"), 0,
         f"job {name}/0/1, attempt 1: the command ended with status 65; the job is rejected")
    equal("65 rejects, and other failures release",
          sorted((each["value"], each["about"]["delivery.count"]) for each in dead_letters(f"dlq.{name}.{name}", 3)),
          [(b"exit 127", "2"), (b"exit 65", "1"), (b"kill -9 $$", "2")])
    equal("0 accepts", left(name), [])
    ends("--idle ends a worker without jobs", start(name, "--idle 100ms", "false"), 0)


def several(name):
    put(name, *numbered(26))
    workers = [start(name, "-j 4 --count 11", "awk", "1") for _ in range(2)]
    done = [(line.encode(), 1) for each in workers for line in output(each).split()]
    equal("workers share the jobs, and leave those beyond --count untouched", (len(done), sorted(done + left(name))),
          (22, [(value, 1) for value in sorted(numbered(26))]))
    put(name, b"a")
    worker = start(name, "", "echo")
    worker.stdout.readline()
    worker.stdout.close()
    equal("a worker ends when its output has no reader", worker.wait(60), 0)


def signals(name):
    put(name, b"a", b"b", b"c")
    worker = shell(name, "-j 2", WAITS)
    pids = [int(worker.stdout.readline()) for _ in range(2)]
    equal("two commands run, without the device", [has_device(pid) for pid in (worker.pid, *pids)], [True, False, False])
    os.killpg(worker.pid, signal.SIGINT)
    say(says(worker, "waiting for 2 jobs"), "Ctrl-C waits for them")
    for pid in pids:
        os.kill(pid, signal.SIGTERM)
    ends("then the worker ends", worker, 0)
    equal("it has accepted their jobs and taken no other", left(name), [(b"c", 1)])
    for title, number, status, attempt in ("a third signal", signal.SIGTERM, 1, 1), ("SIGKILL", signal.SIGKILL, -9, 2):
        put(name, b"d")
        worker = shell(name, "", f"trap '' TERM; {WAITS}")
        pid = int(worker.stdout.readline())
        wait_for(lambda: worker.poll() is not None or os.killpg(worker.pid, number))
        ends(f"{title} ends the worker", worker, status)
        say(comes_true(lambda: is_dead(pid)), "and the child of its command")
        equal("the job is released", left(name), [(b"d", attempt)])


def overdue(name):
    put(name, b"trap 'exit 0' TERM; (trap '' TERM; sleep 600) & wait", b"trap '' TERM; sleep 600")
    worker = start(name, "-j 2 --count 2 --timeout 500ms", "sh")
    ends("--timeout ends commands and their children, also if they ignore SIGTERM", worker, 0, "timed out")
    equal("their jobs are released, whatever the status", [attempt for _, attempt in left(name)], [2, 2])


def unrunnable(name):
    put(name, b"a")
    ends("a missing program is refused", start(name, "", "echo hello"), 127, "give its words separately")
    say(name not in kbroker("group", "list"), "before the group is created")
    with tempfile.TemporaryDirectory() as folder:
        script = Path(folder, "script")
        script.write_text("#!/bin/sh\r\n")
        ends("so is one that is not executable", start(name, "", script), 127, "chmod +x")
        script.chmod(0o755)
        ends("a missing interpreter ends the worker", start(name, "", script), 127, "interpreter is missing")
        with script.open("w") as file:
            worker = start(name, "-c 1", script)
            say("trying again" in worker.stderr.readline(), "a program that is being written is waited for")
            file.write("#!/bin/sh\necho $KBROKER_ATTEMPT\n")
        equal("none of this has cost an attempt", output(worker), "1\n")
    configure(name, "share.retry.backoff.ms=60000")
    put(name, *numbered(9))
    ends("a script that lacks a program ends the worker", shell(name, "", "no-such-program"), 127, "taking no more jobs")
    equal("after three jobs", [attempt for _, attempt in left(name)].count(1), 6)


def refusals(name):
    for options, words in ("--timeout 30", "needs a unit"), ("-j 0", "outside the range"), ("--group a/b", "no '/'"):
        ends(f"{options} is refused", start(name, options, "true"), 2, words)
    ends("so is a missing topic", start("missing", "", "true"), 1, "does not exist")
    with open(f"{DEV}/{name}/@{name}", "rb"):
        ends("and a consumer group", start(name, "", "true"), 1, "it is a consumer group")
    with Worker(name, "completed"):
        equal("groups and commands are completed", [kbroker("completion", "words", "--", "work", name, *words)
                                                    for words in (("--group", "compl"), ("--", ""))], ["completed\n", ":command\n"])
    kbroker("broker", "alter", "--config", "group.memory.max.bytes=65536")
    workers = []
    outcome(workers.extend, (Worker(name, f"{number:0200}") for number in range(400)))
    ends("a lack of memory names the config", start(name, f"--idle 1s --group {'x' * 249}", "true"), 1, "raise group.memory.max.bytes")
    kbroker("broker", "alter", "--delete-config", "group.memory.max.bytes")


def restart(name):
    put(name, b"a")
    worker = shell(name, "-c 2", WAITS)
    pid = int(worker.stdout.readline())
    kbroker("broker", "stop", "--now")
    say(says(worker, "waiting for topic") and not has_device(worker.pid) and not is_dead(pid),
        "when the broker stops, a busy worker closes its device")
    os.kill(pid, signal.SIGTERM)
    say("had returned to the queue" in worker.stderr.readline(), "it reports the job that it has lost")
    kbroker("broker", "start", "--dir", DIR)
    os.kill(int(worker.stdout.readline()), signal.SIGTERM)
    ends("it goes on after the start", worker, 0, "is back")
    equal("and has done the job", left(name), [])


run_parts(contents, statuses, several, signals, overdue, unrunnable, refusals, restart)
