#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""The option --hold of "kbroker work": the jobs that it saves, and how it changes the list."""
import json
import shutil
import subprocess

from device_lib import kbroker, topic
from hold_lib import GROUPS, OFTEN, SHORT, age, checked, holders, options, reaches, starts
from monitor_lib import AS_DYNAMIC_USER, COMMAND
from queue_lib import put, run_parts
from queue_view_lib import shows
from tap import equal, say
from waits import comes_true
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
    kbroker("topic", "alter", name, *options(SHORT[0]))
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


run_parts(unheld, held, together, topics, refusals)
