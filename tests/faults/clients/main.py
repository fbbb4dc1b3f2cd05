# SPDX-License-Identifier: GPL-2.0-only
"""Kafka's clients keep running while a cluster restarts, crashes and is cut apart."""
import argparse
import itertools
import random
import shutil
import time

import programs
import stored
from cluster import FAULTS, KILLS, Cluster, tell
from ledger import PARTITIONS, RECORDS, TRANSACTIONS, Ledger, Streams, Writer
from serve_lib import BUILD, run
from tap import diag, say
from waits import comes_true

TOPICS = RECORDS, TRANSACTIONS, "streams-at-least-once", "streams-exactly-once"
# The longest outage of a node in the first round, and in later ones. The latter outlasts the
# clients' request timeout of 30 s, but not the 60 s in which a transaction has to end.
BRIEF, LONG = 6, 40
# A client may need a request timeout and a session timeout, and the machine may be busy.
RECOVERY = 180
# tests/system/serve/run stops a test after 3000 s.
MAX_SECONDS = 2400


class Trial:
    def __init__(self, logs):
        self.cluster = Cluster([f"{topic}:{PARTITIONS}" for topic in TOPICS], logs)
        self.cluster.wait_until_whole()
        status, *said = self.cluster.nodes[0].exec(
            "kbroker", "group", "alter", "java-share", "--config",
            "share.auto.offset.reset=earliest")
        if status:
            raise RuntimeError(said)
        self.programs = programs.available(self.cluster.servers)
        self.ledger = Ledger(account for each in self.programs for account in each.accounts)
        self.mourned = set()
        for program in self.programs:
            program.start(self.ledger, logs)

    def laggards(self, make_targets):
        """Waits until each living client has reached its target, and returns those that fail."""
        def are_reached():
            with self.ledger.lock:
                for account in [each for each in targets if each.death or targets[each]()]:
                    del targets[account]
                    self.slowest = account.name
            return not targets

        with self.ledger.lock:
            targets = make_targets()
        return [] if comes_true(are_reached, RECOVERY, 0.2) else [each.name for each in targets]

    def recovers(self, name):
        """Checks that all clients live and catch up. Returns whether none is stuck."""
        began = time.monotonic()
        with self.ledger.lock:
            marks = self.ledger.mark()
        self.cluster.wait_until_whole()
        times, stuck = [f"in sync after {time.monotonic() - began:.0f} s"], []
        for targets in self.ledger.targets_of_writers, self.ledger.targets_of_readers:
            self.slowest = "nobody"
            stuck += self.laggards(targets)
            times.append(f"{self.slowest} after {time.monotonic() - began:.0f} s")
        tell(", ".join(times))
        with self.ledger.lock:
            self.ledger.settle(marks)
            dead = [each for each in self.ledger.accounts.values()
                    if each.death and each not in self.mourned]
            unanswered = [each for each in self.ledger.accounts.values() if each.unanswered]
            for each in unanswered:
                each.unanswered = 0
        self.mourned.update(dead)
        if unanswered and name not in KILLS:
            say(False, f"{name}: no node closes a connection before it answers ApiVersions",
                *(each.name for each in unanswered))
        say(not dead and not stuck, f"{name}: every client lives and catches up",
            *(f"{each.name} died: {each.death}" for each in dead),
            *(f"{each} has not caught up in {RECOVERY} s" for each in stuck))
        return not stuck

    def suffer(self):
        """Each round has one fault of each kind. The first round is always completed."""
        end = time.monotonic() + options.seconds
        for number in itertools.count():
            order = random.Random(f"{options.seed} {number}")
            for kind in order.sample(options.faults, len(options.faults)):
                if number and time.monotonic() > end:
                    return
                FAULTS[kind](self.cluster, random.Random(f"{options.seed} {number} {kind}"),
                             LONG if number else BRIEF)
                if not self.recovers(kind):
                    return

    def read(self, topic):
        """Returns the topic's log, or None while its replicas differ or one cannot be read."""
        log = {}
        for index in range(PARTITIONS):
            try:
                first, *others = (stored.fetch_all(node.address, topic, index)
                                  for node in self.cluster.nodes)
            except ConnectionError as error:
                diag(error)
                return None
            if any(other != first for other in others):
                return None
            log |= {(index, offset): value for offset, value in stored.committed(first).items()}
        return log

    def audit(self):
        def is_read(topic):
            logs[topic] = self.read(topic)
            return logs[topic] is not None

        def faults(account):
            output = [logs[account.name] or {}] if isinstance(account, Streams) else []
            with self.ledger.lock:
                return [*account.mistakes, *account.faults_in(logs[account.topic] or {}, *output)]

        logs = {}
        for topic in RECORDS, TRANSACTIONS:
            equal = comes_true(lambda: is_read(topic), RECOVERY)
            say(equal, f"the replicas of {topic} are equal ({len(logs[topic] or ())} records)")
        for account in self.ledger.accounts.values():
            # The last output of Streams may not be committed yet.
            is_complete = not isinstance(account, Streams) or comes_true(
                lambda: is_read(account.name) and (account.death or not faults(account)), RECOVERY)
            found = faults(account)
            say(is_complete and not found and not account.death, f"{account.name}: {account.rule}",
                *([f"it died: {account.death}"] if account.death else []),
                *found[:10], f"faults in all: {len(found)}")
            for error, count in account.retries.most_common(5):
                diag(f"it has retried {count} times after {error}")

    def finish(self):
        for program in self.programs:
            program.stop_writing()
        stuck = self.laggards(lambda: {each: (lambda each=each: each.done)
                                       for each in self.ledger.living(Writer)})
        say(not stuck, "the producers finish", stuck)
        self.recovers("the end")
        # The admin client has to ask once more, now that its last changes have settled.
        stuck = self.laggards(self.ledger.targets_of_readers)
        say(not stuck, "the readers finish", stuck)
        self.audit()


def clients():
    logs = BUILD / "log" / f"fault-clients-{options.seed}-{options.seconds}"
    shutil.rmtree(logs, ignore_errors=True)
    logs.mkdir(parents=True)
    diag(f"repeat with: tests/faults/clients/run --seed {options.seed} --seconds {options.seconds}"
         + (f" --faults {','.join(options.faults)}" if options.faults != list(FAULTS) else ""))
    diag(f"the logs of the nodes and clients are in {logs}")
    trial = Trial(logs)
    try:
        # The second wait settles the admin client's first changes.
        if trial.recovers("the start") and trial.recovers("without a fault"):
            trial.suffer()
        trial.finish()
    finally:
        for node in trial.cluster.nodes:
            trial.cluster.keep_logs(node)


def kinds(text):
    names = [name.strip().lower() for name in text.split(",")]
    if unknown := [name for name in names if name not in FAULTS]:
        raise argparse.ArgumentTypeError(f"{unknown[0]!r} is not one of {', '.join(FAULTS)}")
    return names


parser = argparse.ArgumentParser(prog="tests/faults/clients/run", description=__doc__)
parser.add_argument("--seconds", type=int, default=0,
                    help="add faults for so long (default: one fault of each kind)")
parser.add_argument("--seed", type=int, default=random.randrange(1 << 31),
                    help="choose the same faults as an earlier run (default: a random one)")
parser.add_argument("--faults", type=kinds, default=list(FAULTS), metavar="KIND,...",
                    help=f"use only some of {', '.join(FAULTS)}")
options = parser.parse_args()
if not 0 <= options.seconds <= MAX_SECONDS:
    parser.error(f"--seconds must be between 0 and {MAX_SECONDS}")
run(clients)
