#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
# timeout: 900
"""The rights that Documentation/operate/forwarding.rst and migration.rst name are enough for a mirror, and one that lacks a
right says so. The mirrors are User:ANONYMOUS at the other broker."""
import follow_lib
from follow_lib import Mirror, Side
from forward_lib import TARGET, Forwarder, processes, run_with_hub
from tap import equal, say
from waits import comes_true, wait_for

here, hub = Side("kbroker"), Side("hub", "hub")


def allow(*argv):
    hub.run("acl", "add", "ANONYMOUS", *argv)


def trouble(mirror):
    status = mirror.status()
    return " ".join(text or "" for text in (status.get("error"), *(each["stopped"] for each in status["partitions_list"])))


def names(mirror, what, *words):
    say(comes_true(lambda: all(word in trouble(mirror) for word in words), 120), what, f"{mirror.log()}{mirror.status()}")


def forwards():
    here.create("readings")
    here.write("readings", range(5))
    mirror = Forwarder("edge", "readings", "--id", "shop")
    names(mirror, "forwarding names the transactional id that is refused", "transactional id kbroker-mirror-shop")
    allow("write", "transactional-id:kbroker-mirror-shop")
    names(mirror, "then the topic of its positions", "__kbroker-mirror-shop")
    allow("read,write,create", "topic:__kbroker-mirror-shop")
    names(mirror, "then the topic of the records", "readings", "ACL")
    allow("write,create", "topic:readings")
    mirror.has_all("with the rights of the page it forwards all records", "readings")
    mirror.stop()


def follows():
    hub.create("orders", 1, "retention.ms=123456789")
    hub.write("orders", range(5))
    hub.commit("readers", "orders", 3)
    allow("describe", "topic:orders")
    mirror = Mirror(here, "old", "--from", TARGET, "orders", "--name", "old")
    processes.append(mirror.process)
    say(mirror.says("without the DescribeConfigs ACL"), "following warns that the configs are refused", mirror.log())
    names(mirror, "and that the records are", "fetch", "uthoriz")
    allow("read", "topic:orders")
    allow("describe", "group:readers")
    say(comes_true(lambda: here.ranges("orders") == [(0, 5)] and here.committed("readers") == 3, 120),
        "with the rights of the page it copies the records and the group's offset", mirror.log())
    wait_for(lambda: not mirror.stopped("orders"))
    status, text = here.attempt("mirror", "promote", "--timeout", "2min")
    say(status == 1 and "add the DescribeConfigs ACL" in text, "a promotion refuses a topic without its configs", text)
    allow("describe-configs", "topic:orders")
    say(comes_true(lambda: "retention.ms=123456789" in here.run("topic", "describe", "orders"), 120), "with that right it copies them", mirror.log())
    equal("these rights are enough for a promotion", here.attempt("mirror", "promote", "--timeout", "2min", "--quiet"), (0, "promoted orders\n"))


def main():
    hub.run("broker", "alter", "--config", "authorizer.class.name=StandardAuthorizer")
    forwards()
    follows()


follow_lib.need_program()
run_with_hub(main)
