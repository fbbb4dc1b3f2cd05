#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Clients that tests/compat/interop does not have: aiokafka, franz-go and sarama each produce in every codec,
consume half as a member of a group, and go on there as another member. Then each reads what the others
have written.
"""
import os
import subprocess

from confluent_kafka.admin import AdminClient, NewTopic

from programs import BOOTSTRAP, HERE, UNIQUE, Programs, run
from tap import equal, say

CODECS = ("none", "gzip", "snappy", "lz4", "zstd")
EACH = 20
TOTAL = EACH * len(CODECS)


def fetched(programs):
    """The command of each client, without those that can't be had here"""
    clients = {"aiokafka": ["python3", f"{HERE}/asyncio_client.py"]}
    for name, package in ("franz-go", "franz"), ("sarama", "sarama"):
        try:
            subprocess.run(["go", "build", "-o", programs.dir, f"./{package}"], cwd=f"{HERE}/go", check=True, timeout=300)
            clients[name] = [programs.path(package)]
        except (OSError, subprocess.SubprocessError) as error:
            say(True, f"{name} # SKIP it cannot be built here: {error}")
    return clients


def call(command, topic, *words):
    """What it prints; None and a complaint if it fails."""
    done = subprocess.run([*command, BOOTSTRAP, topic, *map(str, words)], capture_output=True, text=True,
                          timeout=120, check=False)
    if done.returncode:
        say(False, f"{os.path.basename(command[-1])}: {words[0]}", done.stderr)
        return []
    return done.stdout.split()


def main():
    with Programs() as programs:
        clients = fetched(programs)
        if clients:
            test(clients)
        else:
            say(True, "other clients # SKIP none can be fetched here")


def test(clients):
    admin = AdminClient({"bootstrap.servers": BOOTSTRAP})
    topics = {name: name + UNIQUE for name in clients}
    for future in admin.create_topics([NewTopic(topic, 3, 1) for topic in topics.values()], request_timeout=60).values():
        future.result(60)
    wanted = sorted(map(str, range(TOTAL)))
    for name, topic in topics.items():
        for i, codec in enumerate(CODECS):
            call(clients[name], topic, "produce", codec, i * EACH, (i + 1) * EACH - 1)
        first, second = (call(clients[name], topic, "consume", "halves", TOTAL // 2) for _ in range(2))
        equal(f"{name}: a member of a group reads half of the records", len(first), TOTAL // 2)
        equal(f"{name}: the next one reads the others", sorted(first + second), wanted)
    for name, command in clients.items():
        for writer, topic in topics.items():
            if writer != name:
                equal(f"{name} reads what {writer} wrote", sorted(call(command, topic, "consume", name, TOTAL)), wanted)


run(main)
