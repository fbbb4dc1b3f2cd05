# SPDX-License-Identifier: GPL-2.0-only
"""Two transforms in a row pass numbered records exactly once while their cluster fails."""
import argparse
import collections
import random
import shutil
import time

from faults import FAULTS, REPEATS
from pipeline import GROUPS, JARS, PARTITIONS, SUFFIX, TOPICS, Pipeline, inside, tell
from serve_lib import BUILD, run
from tap import diag, equal, say, skip_all
from waits import comes_true

# The machine may be busy. The test shows the state of the nodes if a wait is slow.
SLOW, RECOVERY = 20, 180
# No recovery may wait for a transaction's timeout of 60 s.
STALL = 40
# With fewer records for each fault, they would stop flowing before it.
RECORDS_MIN = 5000


def reaches(pipeline, what, condition):
    """Raises an exception unless the condition comes true without a problem."""
    def is_decided():
        return pipeline.problems() or condition()

    if not (came := comes_true(is_decided, SLOW, 0.1)):
        tell(f"still waiting until {what}\n{pipeline.describe()}")
        came = comes_true(is_decided, RECOVERY - SLOW, 0.1)
    if problems := pipeline.problems() or ([] if came else [f"not within {RECOVERY} s"]):
        raise RuntimeError(f"{what}: " + "\n".join(problems))


def recover(pipeline):
    """Returns the seconds until the consumer has all records that were sent so far."""
    began, sent = time.monotonic(), pipeline.clients.sent
    pipeline.start_copies()
    reaches(pipeline, "the consumer catches up", lambda: pipeline.clients.have_seen(sent))
    seconds = time.monotonic() - began
    pipeline.cluster.wait_until_whole()
    reaches(pipeline, "each copy has partitions", lambda: all(map(pipeline.is_shared, GROUPS)))
    return seconds


def suffer(pipeline, kind, allowed, chance):
    """Returns whether records were flowing when the fault began."""
    clients = pipeline.clients
    fresh = clients.sent + PARTITIONS
    clients.order("pace", allowed)
    reaches(pipeline, "new records pass each partition", lambda: clients.have_seen(fresh))
    time.sleep(chance.random())
    flowed = clients.sent < allowed
    FAULTS[kind](pipeline, chance)
    seconds = recover(pipeline)
    tell(f"{kind}: caught up after {seconds:.1f} s, at {sum(clients.seen)} records")
    if seconds > STALL:
        say(False, f"{kind}: the consumer catches up within {STALL} s")
    return flowed


def finish(pipeline):
    clients = pipeline.clients
    clients.order("rush", options.records)
    reaches(pipeline, "the consumer gets all", lambda: clients.have_seen(options.records))
    equal("the copies stop cleanly", [copy.kill("TERM") for copy in pipeline.copies], [0] * 4)
    # The consumer reaches these only after all other records, and if no transaction stays open.
    for index in range(PARTITIONS):
        inside(pipeline.cluster.nodes[0],
               f"echo {index}{SUFFIX} >/dev/kbroker/{TOPICS[-1]}/{index}")
    ended = comes_true(lambda: len(clients.wrong) >= PARTITIONS, RECOVERY)
    say(ended and sorted(each.split()[:2] for each in clients.wrong) ==
        [[str(index), f"{index}{SUFFIX}"] for index in range(PARTITIONS)],
        "the consumer objects only to a planted duplicate at the end of each partition",
        *clients.wrong[:20])
    equal(f"it has seen each of {options.records} records once, in order", sum(clients.seen),
          options.records)


def transforms():
    logs = BUILD / "log" / f"fault-transforms-{options.seed}"
    shutil.rmtree(logs, ignore_errors=True)
    logs.mkdir(parents=True)
    diag(f"repeat with: tests/faults/transforms/run --seed {options.seed} --records "
         f"{options.records} --rounds {options.rounds}"
         + (f" --faults {','.join(options.faults)}" if options.faults != list(FAULTS) else ""))
    diag(f"the logs of the nodes, copies and clients are in {logs}")
    began, pipeline, in_flow = time.monotonic(), Pipeline(logs), collections.Counter()
    try:
        recover(pipeline)
        random.Random(options.seed).shuffle(plan)
        for number, kind in enumerate(plan, 1):
            in_flow[kind] += suffer(pipeline, kind, options.records * number // len(plan),
                                    random.Random(f"{options.seed} {number}"))
        finish(pipeline)
    finally:
        pipeline.keep_logs()
    for kind, count in in_flow.items():
        equal(f"{kind} has happened while records were flowing ({count})", count, plan.count(kind))
    diag(f"it took {time.monotonic() - began:.0f} s")


def kinds(text):
    names = [name.strip().lower() for name in text.split(",")]
    if unknown := set(names) - set(FAULTS):
        raise argparse.ArgumentTypeError(f"{min(unknown)!r} is not one of {', '.join(FAULTS)}")
    return names


parser = argparse.ArgumentParser(prog="tests/faults/transforms/run", description=__doc__)
parser.add_argument("--records", type=int, default=1000000, help="default: a million")
parser.add_argument("--seed", type=int, default=random.randrange(1 << 31),
                    help="choose the same faults as an earlier run (default: a random one)")
parser.add_argument("--rounds", type=int, default=2,
                    help="each round has every kind of fault (default: 2)")
parser.add_argument("--faults", type=kinds, default=list(FAULTS), metavar="KIND,...",
                    help=f"use only some of {', '.join(FAULTS)}")
options = parser.parse_args()
plan = [kind for kind in options.faults for _ in range(options.rounds * REPEATS.get(kind, 1))]
if not plan:
    parser.error("--rounds must be at least 1")
if options.records < RECORDS_MIN * len(plan):
    parser.error(f"{len(plan)} faults need --records {RECORDS_MIN * len(plan)} or more")
if not JARS.is_dir() or not shutil.which("javac"):
    skip_all("it needs a JDK, and the classes of 'tools/build/setup.sh fault-clients'")
run(transforms)
