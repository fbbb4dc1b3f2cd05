#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Dead letters are no easier to read than their jobs, and "top" warns of older topics that are."""
import errno
import json

from config_client import DELETE, INVALID_REQUEST, TOPIC, Configs
from device_lib import DEV, kbroker, opens_as, run
from queue_lib import REJECT, Worker, configure, dead_letters, put
from tap import equal

LETTERS, OLD, SOURCE, DENIED = "dlq.jobs.new", "dlq.jobs.old", "dead.letter.source", 29
NOBODY = 65534


def do(words):
    return kbroker(*words.split())


def reject(name, group, letters=None):
    with Worker(name, group) as worker:
        worker.take()
        worker.ack(REJECT)
        dead_letters(letters or f"dlq.{name}.{group}", 1)


def warnings():
    """The command of each warning, by its topic"""
    return {notice["text"].split()[2]: notice["command"].removeprefix("kbroker ")
            for notice in json.loads(do("top --json --count 1"))["attention"]
            if "easier to read" in notice["text"]}


def fetch(client, name):
    return client.fetch(name, 0, 0, wait_ms=0)[0]


def reads(client, name):
    return fetch(client, name), opens_as(NOBODY, f"{DEV}/{name}/0")


def modes(client):
    refused = DENIED, errno.EACCES
    equal("a reader of the jobs reads the letters", reads(client, LETTERS), (0, 0))
    equal("equal rights get no warning", warnings(), {})
    for change in "--mode 0600", "--owner 1000 --mode 0640":
        do(f"topic alter jobs {change}")
        equal(f"{change} for the jobs reaches the letters", reads(client, LETTERS), refused)
    equal("and the letters of letters", reads(client, f"dlq.{LETTERS}.again"), refused)
    equal("and a topic with a configured name", reads(client, "named"), refused)
    equal("an older topic keeps its rights", reads(client, OLD), (0, 0))
    do(f"topic alter named --delete-config {SOURCE}")
    found = warnings()
    equal("top warns of those without the config", sorted(found), [OLD, "named"])
    for command in found.values():
        do(command)
    equal("and its commands close them", (reads(client, OLD), warnings()), (refused, {}))
    do(f"topic alter {OLD} --config {SOURCE}={OLD}")
    equal("a loop lets nobody in", reads(client, OLD), refused)
    do(f"topic alter {OLD} --delete-config {SOURCE}")
    do("topic alter jobs --owner 0 --mode 0644")
    equal("rights come back with those of the jobs", reads(client, LETTERS), (0, 0))


def acls(client):
    do(f"topic alter {OLD} --mode 0600")
    do("broker alter --config authorizer.class.name=StandardAuthorizer")
    everything = "ANONYMOUS read topic:*"
    for rules, wider in (([everything], False), (["ANONYMOUS read topic:dlq.*"], True),
                         (["* all topic:dlq.*", "* read topic:jobs"], False),
                         ([everything, "ANONYMOUS read topic:jobs --deny"], True),
                         ([everything, "* all topic:jo* --deny --host 127.0.0.1"], True)):
        for rule in rules:
            do(f"acl add {rule}")
        equal(f"the new topic, the old one and top with {rules}",
              (fetch(client, LETTERS), fetch(client, OLD), OLD in warnings()),
              (DENIED if wider else 0, 0, wider))
        for rule in rules:
            do(f"acl remove {rule}")
    do("broker alter --config allow.everyone.if.no.acl.found=true")
    do("acl add alice read topic:jobs")
    equal("letters without an ACL are not for everyone",
          (fetch(client, LETTERS), list(warnings())), (DENIED, [OLD]))
    do("topic create dlq.jobs.early --partitions 1 --mode 0600")
    reject("jobs", "early")
    equal("nor are those in a topic that was there first", fetch(client, "dlq.jobs.early"), DENIED)
    do("topic delete dlq.jobs.early")
    equal("a client cannot delete the config",
          client.alter((TOPIC, LETTERS), DELETE, SOURCE, None), INVALID_REQUEST)
    equal("nor replace it", (client.replace((TOPIC, LETTERS), {}), fetch(client, LETTERS)),
          (0, DENIED))
    do("acl add * read topic:jobs --deny")
    equal("a denial reaches the devices", reads(client, LETTERS)[1], errno.EACCES)
    do("broker alter --delete-config authorizer.class.name")


def main():
    do("broker alter --config offsets.topic.num.partitions=1")
    do(f"listener add 127.0.0.1:9092 --listener-user {NOBODY}")
    for name in "jobs", OLD:
        do(f"topic create {name} --partitions 1 --mode 0644")
    put("jobs", b"secret")
    reject("jobs", "new")
    reject(LETTERS, "again")
    configure("other", "errors.deadletterqueue.topic.name=named")
    reject("jobs", "other", "named")
    client = Configs()
    modes(client)
    acls(client)
    equal("without ACLs the modes decide again", reads(client, LETTERS), (0, 0))
    do("topic delete jobs")
    equal("the letters of a deleted topic are for root",
          (reads(client, LETTERS), len(dead_letters(LETTERS, 1))), ((DENIED, errno.EACCES), 1))
    equal("and top says so", do("top --json --count 1").count("source, jobs, is gone"), 2)


run(main)
