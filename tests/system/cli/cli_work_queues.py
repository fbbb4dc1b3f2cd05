#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""The command "kbroker work" and its queues: priorities, jobs that are put off, reasons, and what it says about the group."""
import json
import os
import subprocess
import time

from device_lib import DEV, RECORD, kbroker, open_, record, topic
from queue_lib import DEAD, HOUR_MS, NO_PAUSE, configure, dead_letters, numbered, put, run_parts
from queue_view_lib import shows
from tap import equal, say
from waits import comes_true
from work_lib import ends, left, output, says, shell, start


def priorities(name):
    topic("bulk")
    topic("rest")
    put("rest", b"r")
    put("bulk", b"b1", b"b2")
    put(name, b"u1", b"u2")
    script = f'job=$(cat); echo $KBROKER_TOPIC $job; [ $job != b1 ] || echo u3 >{DEV}/{name}/0'
    equal("a topic's jobs start only while those before it have none", output(shell(name, "--then bulk --then rest -c 6", script)),
          f"{name} u1\n{name} u2\nbulk b1\n{name} u3\nbulk b2\nrest r\n")
    put("bulk", b"x")
    worker = start(name, "--then bulk --then rest -c 2", "awk", "1")
    worker.stdout.readline()
    shows("all jobs are accepted in their own topics", name, accepted=7)
    kbroker("topic", "delete", "bulk")
    say(says(worker, "waiting for topic bulk"), "a topic that is deleted is waited for")
    put("rest", b"y")
    equal("meanwhile a job of the last topic wakes the worker", output(worker), "y\n")
    ends("a topic cannot be named twice", start(name, f"--then {name}", "true"), 2, "named twice")
    ends("nor can it be missing", start(name, "--then missing", "true"), 1, "topic missing does not exist")


def later(name):
    put(name, b"a")
    worker = shell(name, "-c 3 --later 75=200ms --later 127:100ms", "echo $KBROKER_ATTEMPT $(date +%s%3N); exit 75")
    said, told = worker.communicate(timeout=60)
    attempts, times = zip(*(map(int, line.split()) for line in said.splitlines()))
    equal("a status that means later costs no attempt", attempts, (1, 1, 1))
    say(times[1] - times[0] >= 190 and times[2] - times[1] >= 190 and "delayed for 200 ms" in told, "the job waits for its delay", said + told)
    for text, words in ("75", "like 75=5m"), ("75=5", "needs a unit"), ("65=5m", "rejects"), ("0=5m", "1 to 255"), ("75=8d", "range"):
        ends(f"--later {text} is refused", start(name, f"--later {text}", "true"), 2, words)


def reasons(name):
    configure(name, NO_PAUSE, "share.delivery.count.limit=2")
    put(name, b"exit 65", b"exit 3", b"kill -9 $$", b"sleep 600")
    output(start(name, "-j 4 -c 7 --timeout 1s", "sh"))
    wanted = {b"exit 65": "ended with status 65", b"exit 3": "ended with status 3", b"kill -9 $$": "was killed by signal 9",
              b"sleep 600": "timed out"}
    equal("a dead letter says how the command has ended",
          {each["value"]: each["about"].get("reason") for each in dead_letters(f"dlq.{name}.{name}", 4)},
          {value: f"the command {words}" for value, words in wanted.items()})


def retries(name):
    kbroker("group", "alter", "model", "--retry-for", "1h")
    ends("--retry-for is taken", start(name, "--retry-for 1h --idle 1ms", "true"), 0)
    equal("it sets the configs as group alter does",
          *(json.loads(kbroker("group", "configs", group, "--json"))["configs"] for group in (name, "model")))


def created(name):
    put(name, *numbered(3))
    ends("a new group is announced with its jobs", start(name, "-c 1", "true"), 0, f"created group {name}; 3 jobs are waiting in topic {name}")
    equal("a worker of a sound queue says nothing", ends("the next worker ends", start(name, "--idle 50ms", "true"), 0), "")
    topic("second")
    put("second", b"a")
    ends("a new topic is announced", start(name, "--then second -c 1", "true"), 0, f"added topic second to group {name}; 1 job is waiting")


def dropping(name):
    configure(name, DEAD + "enable=false")
    put(name, b"a")
    ends("a worker warns if dead letters are off", shell(name, "-c 1", "exit 65"), 0, f"drops the failed jobs of topic {name}",
         "the job is dropped without a dead letter")


def stuck(name):
    configure(name, DEAD + "topic.name=letters", DEAD + "auto.create.topics.enable=false")
    put(name, b"a")
    ends("--idle fails while a dead letter cannot be written", shell(name, "--idle 500ms", "exit 65"), 1,
         f"stuck in partition {name}/0: cannot write dead letters to letters", "has not finished the jobs")
    worker = start(name, "", "true")
    say(says(worker, "is stuck"), "a worker that waits says why")
    topic("letters")
    say(says(worker, "no longer stuck"), "and when that is over")
    worker.terminate()
    ends("it ends as usual", worker, 0)


def paused(name):
    configure(name, "share.paused=true")
    ends("a paused group without jobs is done", start(name, "--idle 50ms", "true"), 0, "is paused")
    put(name, b"a")
    ends("with jobs --idle fails", start(name, "--idle 50ms", "true"), 1, f"kbroker group resume {name}", "is paused, and has not finished")
    configure(name, "share.paused=false")
    equal("the job is untouched", left(name), [(b"a", 1)])


def retention(name):
    def warnings(*configs):
        kbroker("topic", "alter", name, *(word for config in configs for word in ("--config", config)))
        return shell(name, "-c 1 --quiet", "true").communicate(timeout=60)[1]

    fd = open_(f"{DEV}/{name}/0", os.O_WRONLY, RECORD)
    for _ in range(8):
        os.write(fd, record(b"x" * 100000, timestamp=int(time.time() * 1000) - 6 * HOUR_MS))
    os.close(fd)
    equal("young jobs bring no warning", warnings("retention.ms=13h"), "")
    said = warnings("retention.ms=10h", "retention.hold.groups=other")
    say("is 6.0 h old, and retention deletes jobs after 10.0 h" in said and f"--config retention.hold.groups=other,{name}'" in said,
        "at half of the retention the worker names the remedy", said)
    say("'kbroker work --hold'" in said, "and the option for it", said)
    equal("which ends the warning", warnings(f"retention.hold.groups=other,{name}"), "")
    said = warnings("retention.hold.max.ms=11h")
    say("after 11.0 h" in said and "retention.hold.max.ms=" in said, "a hold has a limit, too", said)
    say("--hold" not in said, "which the option does not raise", said)
    said = warnings("retention.hold.max.ms=-1", "retention.bytes=500000")
    say("raise retention.bytes" in said and "oldest" not in said, "and so has the size", said)


def outlasting(name):
    kbroker("topic", "alter", name, "--config", "retention.ms=10h", "--config", "retention.hold.max.ms=2d")
    for option, remedy in ("--later 75=11h", "'"), ("--retry-for 11h", "'"), ("--later 75=3d", " --config retention.hold.max.ms=TIME'"):
        ends(f"{option} outlasts the retention", start(name, f"{option} --idle 1ms", "true"), 0, f"{option.split()[0]} lets a job wait",
             f"retention.hold.groups={name}{remedy}")
    fd = open_(f"{DEV}/{name}/0", os.O_WRONLY, RECORD)
    os.write(fd, record(b"old", timestamp=int(time.time() * 1000) - 6 * HOUR_MS))
    os.close(fd)
    ends("an old job that waits calls for workers", shell(name, "-c 1 --later 75=1h", "exit 75"), 0, "add workers")
    said = ends("a delayed one for a hold", start(name, "--idle 50ms", "true"), 0, "is delayed and 6.0 h old", "retention.hold.groups")
    say("add workers" not in said, "and not for workers", said)
    kbroker("topic", "alter", name, "--config", f"retention.hold.groups={name}")
    equal("a time within the hold brings no warning", ends("the worker ends", start(name, "--later 75=11h --idle 1ms", "true"), 0), "")


def throttled(name):
    """A quota lets ten seconds' worth through at once, and then keeps the next job from the worker."""
    kbroker("quota", "set", "--cgroup", "/", "--consumer-byte-rate", "1000")
    try:
        put(name, b"x" * 12000)
        put(name, b"x" * 500000)
        put(name, b"last")
        worker = start(name, "--idle 1ms", "wc", "-c")
        equal("--idle outlasts a short throttle while jobs wait", [worker.stdout.readline() for _ in range(2)], ["12000\n", "500000\n"])
        stopped = start(name, "--idle 1ms", "true")
        listing = ("ls", "-l", f"/proc/{stopped.pid}/fd")
        say(comes_true(lambda: f"/+{name}" in subprocess.run(listing, capture_output=True, text=True, check=False).stdout),
            "a second worker opens the queue")
        stopped.terminate()
        ends("a signal ends that wait as any other", stopped, 0)
        ends("a long throttle makes it fail", worker, 1, f"jobs are waiting in topic {name}", "kbroker quota list")
    finally:
        kbroker("quota", "remove", "--cgroup", "/")


def contained(name):
    put(name, b"a", b"sleep 600")
    command = f"kbroker work {name} --group {name} --timeout 300ms"
    worker = subprocess.Popen(["unshare", "--net", "--pid", "--fork", *command.split(), "--count", "2", "awk", "/sleep/ { system($0) }"],
                              stderr=subprocess.PIPE, text=True)
    ends("a worker needs neither the broker's network namespace nor its own /proc", worker, 0, "0/1, attempt 1: the command timed out")
    worker = subprocess.Popen(["unshare", "--net", *command.split(), "--idle", "50ms", "true"], stderr=subprocess.PIPE, text=True)
    equal("it says nothing about its group", ends("--idle works there", worker, 0), "")


def contained_idle(name):
    def idle(*command):
        return subprocess.Popen(["unshare", "--net", "kbroker", "work", name, "--group", name,
                                 "--idle", "500ms", *command], stderr=subprocess.PIPE, text=True)

    configure(name, "share.paused=true", DEAD + "topic.name=absent",
              DEAD + "auto.create.topics.enable=false")
    ends("with only the devices, a paused group without jobs is done", idle("true"), 0)
    put(name, b"exit 65")
    ends("with jobs --idle fails there, too", idle("true"), 1, "is paused, and has not finished")
    configure(name, "share.paused=false")
    ends("and so it does if the queue is stuck", idle("sh"), 1, "is stuck, and has not finished",
         "cannot write dead letters to absent")


run_parts(priorities, later, reasons, retries, created, dropping, stuck, paused, retention, outlasting, throttled, contained,
          contained_idle)
