#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Debezium, in Kafka Connect, copies a table of PostgreSQL and each change to it into a compacted topic.
The worker and the broker restart meanwhile. In the end the topic has the table, row by row.
"""
import glob
import json
import os
import shutil
import subprocess
import tempfile

from confluent_kafka import Consumer

from programs import (BOOTSTRAP, CACHE, UNIQUE, Programs, Worker, free_port, restart_broker, run,
                      skip_unless)
from tap import equal, say
from waits import comes_true

DEBEZIUM = os.path.join(CACHE, "debezium")
TOPIC = f"shop{UNIQUE}.public.orders"
# PostgreSQL refuses to run as root.
NOBODY = {"user": "nobody", "group": "nogroup"} if os.geteuid() == 0 else {}


def postgres():
    """The directory of its newest version's programs"""
    found = sorted(glob.glob("/usr/lib/postgresql/*/bin/initdb"))
    return os.path.dirname(found[-1]) if found else "/usr/lib/postgresql"


class Database:
    """A server of its own, and its data"""

    def __init__(self, programs):
        self.port = free_port()
        # programs.dir can be read by its owner alone
        self.dir = tempfile.mkdtemp(prefix="kbroker-postgres.")
        if NOBODY:
            shutil.chown(self.dir, **NOBODY)
        subprocess.run((postgres() + "/initdb", "-D", self.dir + "/data", "-U", "postgres", "-A", "trust", "-E", "UTF8", "--locale=C"),
                       cwd=self.dir, stdout=subprocess.DEVNULL, check=True, **NOBODY)
        with open(programs.path("postgres.log"), "wb") as log:
            self.process = subprocess.Popen(
                (postgres() + "/postgres", "-D", self.dir + "/data", "-p", str(self.port), "-k", self.dir,
                 "-c", "listen_addresses=127.0.0.1", "-c", "wal_level=logical", "-c", "fsync=off"),
                cwd=self.dir, stdin=subprocess.DEVNULL, stdout=log, stderr=log, **NOBODY)

    def sql(self, text):
        done = subprocess.run((postgres() + "/psql", "-h", "127.0.0.1", "-p", str(self.port), "-U", "postgres", "-AtqX",
                               "-v", "ON_ERROR_STOP=1", "-c", text),
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, check=False)
        if done.returncode:
            raise OSError(done.stderr)
        return done.stdout.splitlines()

    def answers(self):
        try:
            return self.sql("SELECT 1") == ["1"]
        except OSError:
            return False

    def rows(self):
        return dict((int(number), article) for number, article in
                    (line.split("|") for line in self.sql("SELECT id, article FROM orders")))

    def stop(self):
        self.process.kill()
        self.process.wait()
        shutil.rmtree(self.dir, ignore_errors=True)


class Topic:
    """What the topic says of the table, as far as it was read"""

    def __init__(self, group):
        self.rows, self.kinds = {}, []
        self.consumer = Consumer({"bootstrap.servers": BOOTSTRAP, "group.id": group + UNIQUE, "auto.offset.reset": "earliest",
                                  "topic.metadata.refresh.interval.ms": 1000})
        self.consumer.subscribe([TOPIC])

    def take(self):
        for message in self.consumer.consume(500, 1):
            if message.error():
                continue
            number = json.loads(message.key())["payload"]["id"]
            if message.value() is None:
                self.kinds.append("tombstone")
                continue
            change = json.loads(message.value())["payload"]
            self.kinds.append(change["op"])
            if change["after"]:
                self.rows[number] = change["after"]["article"]
            else:
                self.rows.pop(number, None)

    def comes_to(self, rows):
        def same():
            self.take()
            return self.rows == rows
        return comes_true(same, 120)


def main():
    with Programs() as programs:
        database = Database(programs)
        try:
            follow(programs, database)
        finally:
            database.stop()


def follow(programs, database):
    if not say(comes_true(database.answers), "PostgreSQL starts"):
        return
    database.sql("CREATE TABLE orders (id int PRIMARY KEY, article text)")
    database.sql("INSERT INTO orders SELECT n, 'article ' || n FROM generate_series(1, 200) n")
    # a directory of plugins, each in one of its own
    os.mkdir(programs.path("plugins"))
    os.symlink(DEBEZIUM, programs.path("plugins", "debezium"))
    worker = Worker(programs, "worker", programs.path("plugins"))
    if not say(worker.start(), "a worker finds the connector"):
        return
    worker.create("orders", connector_class="io.debezium.connector.postgresql.PostgresConnector", plugin_name="pgoutput",
                  database_hostname="127.0.0.1", database_port=str(database.port), database_user="postgres",
                  database_password="", database_dbname="postgres", topic_prefix="shop" + UNIQUE, table_include_list="public.orders",
                  topic_creation_default_replication_factor="1", topic_creation_default_partitions="1",
                  topic_creation_default_cleanup_policy="compact")
    topic = Topic("reader")
    say(comes_true(worker.runs("orders"), 120), "the connector runs")
    say(topic.comes_to(database.rows()), "the topic has the table")
    equal("as a snapshot", set(topic.kinds), {"r"})

    topic.kinds.clear()
    database.sql("INSERT INTO orders VALUES (201, 'new'); UPDATE orders SET article = 'changed' WHERE id = 1; "
                 "DELETE FROM orders WHERE id = 2")
    say(topic.comes_to(database.rows()), "changes follow")
    say(comes_true(lambda: topic.take() or "tombstone" in topic.kinds), "a deleted row ends with a tombstone")
    equal("each once, in order", topic.kinds, ["c", "u", "d", "tombstone"])

    worker.stop()
    database.sql("UPDATE orders SET article = 'while away ' || id WHERE id % 2 = 0")
    say(worker.start() and topic.comes_to(database.rows()), "a worker that restarts goes on where it was")
    equal("without another snapshot", topic.kinds.count("r"), 0)
    if restart_broker():
        database.sql("DELETE FROM orders WHERE id % 3 = 0")
        say(topic.comes_to(database.rows()), "it goes on after a restart of the broker")
    topic.consumer.close()
    say(Topic("again").comes_to(database.rows()), "a consumer that reads from the beginning gets the table")


skip_unless(os.path.join(DEBEZIUM, "pom.xml"), "Maven could not fetch Debezium")
skip_unless(postgres() + "/initdb", "PostgreSQL is not installed")
run(main)
