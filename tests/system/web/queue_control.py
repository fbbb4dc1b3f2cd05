#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""The commands of "kbroker group" that look into a queue and change it while its workers run, and --retry-for."""
import json
import os
import pwd
import shutil
import time

from backup_lib import call, ends_with, now_ms, write
from device_lib import (DEV, DIR, RECORD, kbroker, open_, record, topic, txn_abort, txn_begin,
                        txn_commit)
from queue_lib import (ACCEPT, DEAD, EXPLICIT, HOUR_MS, REJECT, RELEASE, Worker, brief, configure, numbered, outcome, put, remaining,
                       run_parts, values_of)
from queue_view_lib import described, jobs_of, shows
from tap import equal, say
from waits import wait_for
from web import Web, sample

# The command in the source tree may be in root's home, which is closed to others.
NOBODY = {"user": pwd.getpwnam("nobody").pw_uid, "group": pwd.getpwnam("nobody").pw_gid, "extra_groups": (),
          "executable": shutil.copy(shutil.which("kbroker"), "/run/kbroker-for-others")}


def start(name, *topics):
    for each in topics or (name,):
        kbroker("group", "reset-offsets", name, "--queue", "--topic", each, "--to-earliest")


def later(value, at_ms):
    return record(value, headers=((b"__kbroker.deliver.at", b"%d" % at_ms),))


def states(name, *options):
    return [(job["offset"], job["state"], job["attempts"]) for job in jobs_of(name, *options)]


def attention():
    return "\n".join(notice["text"] for notice in json.loads(kbroker("top", "--json", "-i", "1"))["attention"])


def crash():
    kbroker("broker", "stop", "--crash")
    kbroker("broker", "start", "--dir", DIR)


def names(name):
    put(name, b"job")
    start(name)
    kbroker("group", "reset-offsets", "readers", "--topic", name, "--to-earliest")
    before = kbroker("group", "list", "--json"), kbroker("group", "configs")
    for command in (("pause",), ("resume",), ("purge",), ("jobs",), ("cancel", "0:0"), ("release", "0:0")):
        ends_with(f"{command[0]} refuses a mistyped group", 1, ("group", command[0], "nmaes", *command[1:]), "does not exist")
        ends_with("and a consumer group", 1, ("group", command[0], "readers", *command[1:]), "is a consumer group")
    topic("unused")
    for command in (("purge", name), ("jobs", name), ("cancel", name, "0:0")):
        ends_with(f"{command[0]} refuses a topic that the group does not use", 1, ("group", *command, "--topic", "unused"), "does not work on")
    for job in ("0", "0:", "a:1", "0:1x", "0:-1", "0:1:2", "t/0", "/0/1", "t/0:1", "t/0/1/2", "0:" + "9" * 19):
        ends_with(f"{job} is no job", 2, ("group", "cancel", name, job), "PARTITION:OFFSET")
    ends_with("a partition has to exist", 1, ("group", "cancel", name, "1:0"), "no partition 1")
    ends_with("and an offset", 1, ("group", "cancel", name, "0:1"), "does not have that offset")
    for command in "cancel", "release":
        ends_with(f"{command} takes a job with its topic", 1, ("group", command, name, f"{name}/0/1"), f"job 0:1 of topic {name}: the partition does not")
    ends_with("which the group has to use", 1, ("group", "cancel", name, "unused/0/0"), "does not work on topic unused")
    ends_with("and --topic must not contradict", 2, ("group", "cancel", name, f"{name}/0/0", "--topic", "unused"), "does not belong to topic")
    equal("no group and no config has come of that", ([group["group"] for group in json.loads(kbroker("group", "list", "--json"))], kbroker("group", "configs")),
          ([group["group"] for group in json.loads(before[0])], before[1]))
    equal("nor a further topic of the queue", [at["topic"] for at in described(name)["offsets"]], [name])


def rights(name):
    put(name, b"secret")
    start(name)
    for mode, value in (("0600", None), ("0644", "secret")):
        kbroker("topic", "alter", name, "--mode", mode)
        done = call("group", "jobs", name, "--json", **NOBODY)
        equal(f"with the mode {mode} another user sees the job, and the value {value}",
              (done.returncode, [(job["offset"], job.get("value")) for job in json.loads(done.stdout)]), (0, [(0, value)]))
    for command in (("pause", name), ("resume", name), ("purge", name), ("cancel", name, "0:0"), ("release", name, "0:0")):
        done = call("group", *command, **NOBODY)
        say(done.returncode == 1 and "root" in done.stderr, f"a reader may not {command[0]}", done.stderr)
    shows("the queue is unchanged", name, waiting=1, dropped=0, paused=False)
    kbroker("broker", "alter", "--owner", "nobody")
    equal("the broker's owner may cancel a job", call("group", "cancel", name, "0:0", **NOBODY).returncode, 0)
    kbroker("broker", "alter", "--owner", "root")


def listing(name):
    configure(name, "share.order.by.key=true", DEAD + "auto.create.topics.enable=false")
    due = now_ms() + HOUR_MS
    write(f"{DEV}/{name}/0", RECORD, *(record(b"%d" % number, key) for number, key in enumerate((b"a", b"a", b"b", None, None))),
          later(b"5", due), record(b"\xff\0\x1b" + "가".encode() * 40))
    fd = open_(f"{DEV}/{name}/0", os.O_WRONLY, RECORD)
    txn = txn_begin(fd)
    os.write(fd, record(b"aborted"))
    txn_abort(txn)
    os.close(txn)
    os.close(fd)
    put(name, "가".encode() * 40)
    start(name)
    before = described(name)
    equal("jobs that the group has not come to are listed by their records", states(name),
          [(0, "waiting", 0), (1, "blocked", 0), (2, "waiting", 0), (3, "waiting", 0), (4, "waiting", 0), (5, "delayed", 0), (6, "waiting", 0),
           (9, "waiting", 0)])
    equal("which changes nothing", [described(name)[key] for key in ("state", "generation", "state_ms", "lag_records")],
          [before[key] for key in ("state", "generation", "state_ms", "lag_records")])
    with Worker(name, name, 4, EXPLICIT) as worker:
        held = worker.gather(4)
        worker.ack(RELEASE, held[1], HOUR_MS)
        worker.ack(REJECT, held[2])
        worker.ack(ACCEPT, held[3])
        worker.sync()
        jobs = jobs_of(name)
        equal("each job has its state", states(name)[:5], [(0, "working", 1), (1, "blocked", 0), (2, "delayed", 1), (3, "failed", 1), (5, "delayed", 0)])
        equal("its holder, key and value", [jobs[0][key] for key in ("pid", "key", "value")], [os.getpid(), "a", "0"])
        say(all(0 <= job["due_ms"] - due + 5 < 60000 for job in (jobs[2], jobs[4])), "and its time", str(jobs))
        say("value_base64" in jobs[5], "a value that is no text is encoded", str(jobs[5]))
        equal("states can be chosen", [states(name, "--state", "working"), states(name, "--state", "failed", "--state", "blocked")],
              [[(0, "working", 1)], [(1, "blocked", 0), (3, "failed", 1)]])
        rows = [line.split("\t") for line in call("group", "jobs", name).stdout.splitlines()]
        say(rows[1][:5] + rows[1][6:] == [name, "0:0", "working", "1", "-", "a", "0"] and f"[{os.getpid()}]" in rows[1][5], "the table has the same", str(rows))
        equal("it cuts values between characters, and shows no control bytes", (rows[-2][-1][:4], rows[-1][-1]), ("????", "가" * 26 + "..."))
        ends_with("a limit is announced", 0, ("group", "jobs", name, "--limit", "2"), "more than these 2 jobs")
        equal("the worker still holds its job", outcome(worker.ack, ACCEPT, held[0]), 0)


def many(name):
    put(name, *numbered(6000))
    with Worker(name, name, 1000, EXPLICIT) as worker:
        for _ in range(6):
            for job in worker.gather(1000, 1 << 20):
                worker.ack(RELEASE if job.offset % 3 else ACCEPT, job, job.offset % 3 * HOUR_MS)
        worker.sync()
    equal("thousands of stored jobs are listed once each, with their records", [(job["offset"], job["value"], job["state"]) for job in jobs_of(name)],
          [(offset, str(offset), "delayed") for offset in range(6000) if offset % 3])
    equal("and purged", kbroker("group", "purge", name), f"{name}: 4000 jobs purged\n")
    equal("then none is left", jobs_of(name), [])


def pause(name):
    put(name, *numbered(3))
    with Worker(name, name, 1, EXPLICIT) as worker:
        worker.ack(ACCEPT, worker.take())
        job = worker.take()
        kbroker("group", "pause", name)
        equal("a paused queue delivers nothing, and a held job can be finished", (outcome(worker.ack, ACCEPT, job), worker.idle()), (0, True))
        worker.sync()
        say("paused\tyes" in kbroker("group", "describe", name) and f"Queue {name} is paused; 1 waiting" in attention(), "describe and top show the pause")
        web = Web()
        wait_for(lambda: web.get("/state")["queues"])
        equal("so do the page and the metrics", (web.get(f"/group?name={name}")["queue"]["paused"],
              sample(web.ask("/metrics")[1], f'kbroker_queue_paused{{group="{name}",topic="{name}",partition="0"}}')), (True, 1))
        web.end()
    crash()
    with Worker(name, name) as worker:
        say(worker.idle(0.1), "the pause outlasts a crash")
        kbroker("group", "resume", name)
        equal("the waiting worker gets its job after it", brief(worker.take()), (b"2", 1))
    kbroker("group", "pause", name)
    kbroker("group", "delete", name)
    kbroker("group", "resume", name)
    say(name not in kbroker("group", "configs"), "the pause of a deleted group can be ended")


def single(name):
    put(name, *numbered(4))
    write(f"{DEV}/{name}/0", RECORD, later(b"later", now_ms() + HOUR_MS), later(b"never", now_ms() + HOUR_MS))
    start(name)
    kbroker("group", "release", name, "0:4")
    with Worker(name, name, 3, EXPLICIT) as worker:
        jobs = worker.gather(3)
        worker.ack(RELEASE, jobs[2], HOUR_MS)
        kbroker("group", "cancel", name, "0:0")
        kbroker("group", "release", name, " 0:1\r")
        kbroker("group", "release", name, "0:2")
        kbroker("group", "cancel", name, "0:3")
        equal("a worker has lost a job that was cancelled or released", [outcome(worker.ack, ACCEPT, job) for job in jobs[:2]], ["ESTALE"] * 2)
        ends_with("a job is cancelled only once", 1, ("group", "cancel", name, "0:0"), "already finished")
        ends_with("and a waiting one is not released", 1, ("group", "release", name, "0:1"), "neither held nor delayed")
        crash()
    equal("the changes were on disk", list(map(brief, remaining(name, name))), [(b"1", 1), (b"2", 2), (b"later", 1)])
    shows("cancelled jobs are dropped, without dead letters", name, dropped=2, dead_letters=0, delayed=1)


def purge(name):
    kbroker("topic", "alter", name, "--partitions", "2")
    topic("second")
    for each, partition in ((name, 0), (name, 1), ("second", 0)):
        put(each, *numbered(3), partition=partition)
    start(name, name, "second")
    start("bystander", name)
    ends_with("with several topics a job needs its topic", 2, ("group", "cancel", name, "0:0"), "--topic")
    equal("a dry run counts", json.loads(kbroker("group", "purge", name, "-n", "--json")), [{"topic": name, "jobs": 6}, {"topic": "second", "jobs": 3}])
    equal("partitions can be chosen", kbroker("group", "purge", name, "--topic", f"{name}:1"), f"{name}: 3 jobs purged\n")
    fd = open_(f"{DEV}/{name}/0", os.O_WRONLY, RECORD)
    txn = txn_begin(fd)
    os.write(fd, record(b"uncommitted"))
    with Worker(name, name, 1, EXPLICIT) as worker:
        job = worker.take()
        kbroker("group", "purge", name)
        equal("a purge takes held jobs, too", outcome(worker.ack, ACCEPT, job), "ESTALE")
        shows("all jobs are dropped", name, dropped=9, waiting=0, working=0)
    txn_commit(txn)
    os.close(txn)
    os.close(fd)
    crash()
    equal("only the job of an open transaction is left, also after a crash", values_of(remaining(name, name, 2)), [b"uncommitted"])
    equal("another group has all its jobs", len(remaining(name, "bystander", 2)), 7)


def busy(name):
    configure(name, "share.order.by.key=true", "share.partition.max.waiting=5")
    kbroker("topic", "alter", name, "--mode", "0600")
    write(f"{DEV}/{name}/0", RECORD, *(record(b"job", key) for key in [b"calm"] * 2 + [b"hot"] * 9 + [b"other"]))
    with Worker(name, name, 8, EXPLICIT) as worker:
        worker.gather(2)
        say(worker.idle(0.1), "a busy key holds up another one at the limit")
        group = shows("the blocked jobs are counted", name, blocked=6, stuck_partitions=1)
        equal("describe names the key", [group["offsets"][0]["queue"].get(key) for key in ("busy_key", "busy_jobs", "busy_offset")], ["hot", 6, 2])
        ends_with("also as text", 0, ("group", "describe", name), "'hot' has 6 jobs", "blocked\t6", "share.partition.max.waiting")
        text = call("group", "describe", name, **NOBODY).stdout
        say("the key at offset 2 has 6 jobs" in text and "hot" not in text, "but not to a user who may not read it", text)


def behind(name):
    write(f"{DEV}/{name}/0", RECORD, record(b"old", timestamp=now_ms() - 5 * HOUR_MS))
    with Worker(name, name, 1, EXPLICIT) as worker:
        job = worker.take()
        say(f"queue {name} is 5.0 h old" in attention(), "an old job needs attention")
        worker.ack(RELEASE, job, HOUR_MS)
        say(f"queue {name} " not in attention(), "unless it is delayed")


def retries(name):
    def planned(span):
        kbroker("group", "alter", name, "--retry-for", span)
        configs = json.loads(kbroker("group", "configs", name, "--json"))["as_queue"]
        limit, first, most = (int(configs[f"share.{key}"]) for key in ("delivery.count.limit", "retry.backoff.ms", "retry.backoff.max.ms"))
        return limit, sum(min(first << doublings, most) for doublings in range(limit - 2))
    for span, ms in (("1s", 1000), ("90s", 90000), ("1h", HOUR_MS), ("365d", 365 * 24 * HOUR_MS)):
        limit, total = planned(span)
        say(ms <= total <= ms * 1.1 and limit < 100, f"the pauses of --retry-for {span} add up to that time", f"{limit} deliveries, {total} ms")
    kbroker("broker", "alter", "--config", "group.share.max.delivery.count.limit=6")
    equal("the broker's bound makes the pauses longer", planned("1h"), (6, HOUR_MS))
    ends_with("as far as that can go", 1, ("group", "alter", name, "--retry-for", "29d"), "at most 6 times")
    kbroker("broker", "alter", "--delete-config", "group.share.max.delivery.count.limit")
    ends_with("the time needs a unit", 2, ("group", "alter", name, "--retry-for", "3600"), "unit")
    ends_with("and no config may contradict it", 2, ("group", "alter", name, "--retry-for", "1h", "--config", "share.retry.backoff.ms=1"), "as well")
    ends_with("a group that does not exist brings a remark", 0, ("group", "alter", "slow", "--retry-for", "1s"), "group slow does not exist yet")
    start("slow", name)
    kbroker("topic", "alter", name, "--config", "retention.ms=1d")
    ends_with("retries beyond the retention get a warning", 0, ("group", "alter", "slow", "--retry-for", "2d"), "retention.hold.groups=slow'")
    kbroker("topic", "alter", name, "--config", "retention.hold.groups=slow")
    equal("unless the topic waits for the group", kbroker("group", "alter", "slow", "--retry-for", "2d"), "")
    kbroker("group", "alter", "slow", "--delete-config", "share.retry.backoff.max.ms")
    ends_with("a back-off above its maximum gets a warning", 0, ("group", "alter", "slow", "--config", "share.retry.backoff.ms=600000"),
              "limits each backoff to 60000 ms")
    equal("and one within it none", kbroker("group", "alter", "slow", "--config", "share.retry.backoff.max.ms=10m"), "")
    planned("1s")
    put(name, b"job")
    began = time.monotonic()
    with Worker(name, name, 1, EXPLICIT) as worker:
        for _ in range(3):
            worker.ack(RELEASE, worker.take())
        say(time.monotonic() - began >= 0.99, "a job is retried for that long")
        shows("and then becomes a dead letter", name, dead_letters=1, retries=2)


if __name__ == "__main__":
    run_parts(names, rights, listing, many, pause, single, purge, busy, behind, retries)
