#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Karapace, a schema registry, keeps schemas in a compacted topic and elects its primary as a group. It
finds them again after it was killed, since it has no other storage. Skipped unless it is installed.
"""
import json
import shutil
import signal

from programs import Programs, answers, ask, eventually, free_port, restart_broker, run, skip_unless
from tap import equal, say
from waits import comes_true

KIND = "application/vnd.schemaregistry.v1+json"


def schema(*fields):
    return json.dumps({"type": "record", "name": "Order", "fields": [{"name": f, "type": "string", "default": ""} for f in fields]})


def refused(function, *args):
    """Does the registry refuse it?"""
    try:
        function(*args)
    except OSError as error:
        return " 409 " in str(error) or " 404 " in str(error)
    return False


def main():
    with Programs() as programs:
        port = free_port()
        url = f"http://127.0.0.1:{port}"
        with open(programs.settings("registry.env", PORT=port), encoding="utf-8") as lines:
            env = dict(line.strip().split("=", 1) for line in lines if not line.startswith("#"))

        def start():
            programs.start("karapace", "karapace", **env)
            return comes_true(lambda: programs.ended("karapace") or primary(), 120) and not programs.ended("karapace")

        def primary():
            return answers("GET", url + "/master_available", lambda answer: answer["master_available"])()

        def register(text):
            return ask("POST", f"{url}/subjects/orders-value/versions", {"schema": text}, KIND)["id"]

        if not say(start(), "a registry creates its topic and starts"):
            return
        first = register(schema("customer"))
        ask("PUT", f"{url}/config/orders-value", {"compatibility": "BACKWARD"}, KIND)
        second = register(schema("customer", "product"))
        say(first != second, "it registers two versions of a schema")
        equal("the same one again has the same id", register(schema("customer")), first)
        say(refused(register, '{"type": "record", "name": "Order", "fields": [{"name": "customer", "type": "int"}]}'),
            "it refuses one that is not compatible")

        def known():
            return (ask("GET", f"{url}/subjects"), ask("GET", f"{url}/subjects/orders-value/versions"),
                    json.loads(ask("GET", f"{url}/schemas/ids/{second}")["schema"]))
        before = known()
        equal("it finds them", before, (["orders-value"], [1, 2], json.loads(schema("customer", "product"))))
        programs.stop("karapace", signal.SIGKILL)
        say(start(), "it starts again after it was killed")
        say(comes_true(lambda: ask("GET", f"{url}/subjects") == before[0]), "it has read its topic")
        equal("it knows what it knew", known(), before)
        if restart_broker():
            # it has to become the primary again
            third = eventually(lambda: register(schema("customer", "product", "price")))
            say(third not in (first, second), "it goes on after a restart of the broker")
        ask("DELETE", f"{url}/subjects/orders-value")
        say(refused(ask, "GET", f"{url}/subjects/orders-value/versions"), "a subject is deleted")


skip_unless(shutil.which("karapace") or "", "Karapace is not installed")
run(main)
