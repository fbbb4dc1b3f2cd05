#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""The option --hold of "kbroker work", and what the commands say about the holds of groups."""
import json
import shutil
import subprocess

from device_lib import DIR, kbroker, topic
from hold_lib import (DAY, GROUPS, OFTEN, SHORT, age, checked, commit, free_space, hold_of, holders,
                      options, reaches, starts)
from monitor_lib import AS_DYNAMIC_USER, COMMAND
from queue_lib import Worker, put, run_parts
from queue_view_lib import shows
from tap import equal, say
from waits import comes_true, wait_for
from work_lib import ends, left, output, says, start

IDLE = "--hold", "--idle", "1ms", "true"


def worker(name, group, command=("kbroker",)):
    return subprocess.Popen((*command, "work", name, "--group", group, *IDLE), text=True,
                            stderr=subprocess.PIPE)


def advice(name):
    return "".join(each["text"] for each in json.loads(kbroker("top", "--json"))["attention"]
                   if each["kind"] == "jobs_lost" and f"Queue {name} " in each["text"])


def one_of_ten(name, hold):
    """Run one of ten jobs that are two hours old, and then shorten the retention to an hour."""
    kbroker("topic", "alter", name, *options(SHORT[0], "retention.ms=7d"))
    age(name, *[2] * 10)
    said = ends("a worker runs one job", start(name, f"{hold} --count 1", "true"), 0)
    kbroker("topic", "alter", name, *options(SHORT[1]))
    return said


def unheld(name):
    kbroker("broker", "alter", *options(OFTEN))
    one_of_ten(name, "")
    reaches(name, [10])
    shows("without --hold, retention deletes the other nine", name, lost=9)
    say(comes_true(lambda: "'kbroker work --hold'" in advice(name)), "top recommends the option")


def held(name):
    kbroker("broker", "alter", *options(OFTEN))
    topic("zz", 1, *SHORT, f"{GROUPS}=zz")
    said = one_of_ten(name, "--hold")
    say(f"group {name} has not finished for 30" in said, "it says how long the hold is", said)
    reaches(name, [1])
    checked("zz", group="zz")
    equal("with --hold, retention deletes only the finished job", starts(name), [1])
    said = ends("another worker runs the rest", start(name, "--hold --count 9", "true"), 0)
    equal("it has nothing to change or to say", (holders(name), said), ([name], ""))
    shows("no job is lost", name, lost=0, accepted=10)
    equal("the finished jobs are deleted", reaches(name, [10]), [10])
    age(name, 2)
    checked("zz", group="zz")
    equal("the hold outlasts the workers", starts(name), [10])
    kbroker("topic", "alter", name, "--delete-config", GROUPS)
    equal("until the config is deleted", reaches(name, [11]), [11])


def together(name):
    kbroker("topic", "alter", name, *options(f"{GROUPS}=__backup:s3"))
    groups = [f"g{number}" for number in range(8)]
    workers = [worker(name, group) for group in groups + groups[:2]]
    said = [each.communicate(timeout=120)[1] for each in workers]
    say(not any(each.returncode for each in workers), "ten workers start together", str(said))
    equal("the list has each group once", sorted(holders(name)), ["__backup:s3", *groups])


def topics(name):
    topic("bulk")
    running = start(name, "--then bulk --hold --count 1", "cat")
    says(running, "added topic bulk")
    equal("each topic is held", (holders(name), holders("bulk")), ([name], [name]))
    kbroker("topic", "delete", "bulk")
    says(running, "waiting for topic bulk")
    topic("bulk")
    put("bulk", b"job")
    equal("also one that is created again", (output(running), holders("bulk")), ("job", [name]))


def refusals(name):
    shutil.copy(shutil.which("kbroker"), COMMAND)
    user = *AS_DYNAMIC_USER, COMMAND
    kbroker("topic", "alter", name, "--mode", "0644")
    put(name, b"job")
    ends("a user who may not alter the topic is told what to do", worker(name, name, user), 1,
         f"cannot hold topic {name} for group {name}", "run it once as root")
    equal("and runs no job", left(name), [(b"job", 1)])
    ends("root sets the hold", worker(name, name), 0)
    ends("then that user may give the option", worker(name, name, user), 0)
    ends("a comma would make two groups", worker(name, "a,b"), 2, "without a comma")
    full = [f"g{number}" for number in range(16)]
    kbroker("topic", "alter", name, *options(f"{GROUPS}={','.join(full)}"))
    ends("a full list is refused", worker(name, name), 1, "more than 16 groups")
    equal("and stays", holders(name), full)
    topic("table", 1, "cleanup.policy=compact")
    ends("so is a compacted topic", worker("table", name), 1, "does not wait for groups")
    topic("long", 1, "retention.ms=60d")
    ends("a hold that ends before the retention is pointed out", worker("long", name), 0,
         "has no effect on topic long")


def findings(kind, name):
    """This fails unless the health check passes."""
    status = json.loads(kbroker("broker", "status", "--check", "--json"))
    return [(each["level"], each["text"], each["command"]) for each in status["attention"]
            if each["kind"] == kind and f"opic {name} " in each["text"]]


def finds(what, kind, name, level, group):
    wait_for(lambda: findings(kind, name))
    equal(what, [(found, f"roup {group} " in text, command)
                 for found, text, command in findings(kind, name)],
          [(level, True, f"kbroker group describe {group}")])


def produce(name, *more):
    producer = subprocess.Popen(("kbroker", "produce", name, *more), text=True,
                                stdin=subprocess.PIPE, stderr=subprocess.PIPE)
    said = producer.communicate("job\n", timeout=120)[1]
    return producer.returncode, said


def unset(name):
    kbroker("broker", "alter", *options(OFTEN))
    kbroker("topic", "alter", name, *options(SHORT[0]))
    equal("without a queue, a job cannot wait for ten days", produce(name, "--delay", "10d")[0], 1)
    Worker(name, name).close()
    age(name, *[40 * DAY] * 3)
    equal("without a retention time, a worker does not warn of old jobs",
          ends("it runs one", start(name, "--later 75=7d --count 1", "true"), 0), "")
    finds("the status names the queue", "retention_held", name, "warning", name)
    say(f"kept, because group {name} " in kbroker("topic", "describe", name), "so does the topic")
    said = ends("--hold is accepted", start(name, "--hold --count 1", "true"), 0)
    say("30" not in said and "warning" not in said, "and sets no limit", said)
    equal("so the old job is no error", [each[0] for each in findings("retention_held", name)],
          ["warning"])
    equal("a job can wait for months", produce(name, "--delay", "90d")[0], 0)


def low(name):
    kbroker("broker", "alter", *options(OFTEN))
    for each in name, "idle":
        kbroker("topic", "create", each, "--if-not-exists")
        kbroker("topic", "alter", each, *options(SHORT[0]))
    Worker(name, "slow").close()
    commit("forgotten", "idle", 0)
    for each in name, "idle":
        age(each, 8 * DAY, 8 * DAY)
    finds("an idle group is named", "retention_held", "idle", "warning", "forgotten")
    topic("input")
    put("input", b"record")
    with free_space(DIR, 2):
        finds("a refusal is an error, and no problem", "writes_refused", name, "error", "slow")
        finds("so is a group's loss", "group_overtaken", "idle", "error", "forgotten")
        say("group slow has not" in kbroker("topic", "describe", name) and
            "group forgotten lost" in kbroker("topic", "describe", "idle"), "the topics show both")
        status, said = produce(name)
        say(status == 1 and "group slow has not" in said, "produce names the group", said)
        transform = subprocess.Popen(("kbroker", "transform", "input", name, "--group", "copy",
                                      "--idle", "1ms", "cat"), text=True, stderr=subprocess.PIPE)
        say(says(transform, "group slow has not"), "and so does a transform")
        kbroker("group", "purge", "slow")
        wait_for(lambda: not hold_of(name)[0])
        ends("which continues after a purge", transform, 0)
        equal("that ends the finding", findings("writes_refused", name), [])


run_parts(unheld, held, together, topics, refusals, unset, low)
