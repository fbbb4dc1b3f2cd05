# SPDX-License-Identifier: GPL-2.0-only
"""Draws the steps of a story, each when the one before has been taken."""
from sickness import HELPERS
from source import SOURCE, TOPICS

MACHINES = 6
DAEMON_HELPERS = [name for name in HELPERS if name.startswith("kbrokerd-")]
# Calls at which a command is killed, with the highest number of the call
CALLS = {"fsync": 4, "sendmsg": 12, "sendto": 12, "wait4": 4, "clock_nanosleep": 4, "unlink": 2, "poll": 4, "recvfrom": 10, "mount": 1}


def modifiers(rng):
    call = rng.choice(sorted(CALLS))
    return rng.choices(("", f" kill={call}:{rng.randint(1, CALLS[call])}", f" crash=read:{rng.randint(1, 40)}", " twice", " beside"),
                       (8, 6, 2, 2, 2))[0]


def joins(story, rng, racks):
    free = [number for number in range(1, MACHINES + 1) if story.world[number].options is None]
    if not free:
        return "wait 1 5"
    return f"join {free[0]}" + (" witness" if rng.random() < 0.2 else "") + (f" rack={rng.choice('abc')}" if racks else "")


def command(story, rng, racks):
    nodes = story.world.nodes()
    brokers = [each for each in nodes if not each.is_witness] or nodes
    node, at = rng.choice(nodes).id, rng.choice(brokers).id
    factor = rng.randint(1, min(3, len(brokers)))
    topic = rng.choice(sorted(story.load.topics) or ["none"])
    ids = ",".join(str(each.node_id or 1) for each in rng.sample(brokers, factor))
    return rng.choice((
        joins(story, rng, racks), joins(story, rng, racks), f"leave {node}", f"leave {node} {at}",
        f"topic {at} t{len(story.steps)} 2 {factor}", f"delete {at} {topic}", f"factor {at} {topic} {factor}",
        f"rebalance {node} {factor}", f"reassign {node} {topic}/0 {ids}", f"maintenance {at} {rng.choice(('on', 'off'))}",
        f"heal {node} 8s", f"replace {node} {rng.choice(brokers).node_id or 1}", f"handover {node}", f"elect {node}",
        f"address {node}", f"rekey {node}", f"stop {node}", f"start {node}", f"rescue {node}", f"backup {at}", f"backup {at}",
        *((f"work {at} {topic}", f"clear {at}") * 2 if story.crews else ()),
        *((f"prune {at}", f"retrieve {at} {topic}") * 2 if story.newest_backup() else ())))


def copying(story, rng):
    """A step of a story that is about backups and mirrors"""
    at = rng.choice([each for each in story.world.nodes() if not each.is_witness] or story.world.nodes()).id
    own, topic = rng.choice(sorted(story.load.topics) or ["none"]), rng.choice(sorted(TOPICS))
    growth, less = rng.choice(("shorter", "equal", "longer")), rng.choice((0, 0, 3, 9))
    if not story.migration:
        return rng.choice((f"renew {at} {own}", f"trim {at} {own}", *(step + modifiers(rng) for step in (
            f"backup {at}", f"hold {at} {own}", f"prune {at}", f"retrieve {at} {own}", f"overlay {at} {own}"))))
    return rng.choice((
        f"mirror {at}", f"mirror {at}", f"forward {at}", f"check {at}", f"promote {at}{modifiers(rng)}",
        *(f"{verb} {SOURCE} {words}".strip() for verb, words in (
            ("halt", ""), ("halt", ""), ("unplug", ""), ("plug", ""), ("feed", topic), ("feed", topic), ("hang", topic), ("drop", topic),
            ("purge", f"{topic} {less}"), ("recreate", f"{topic} {growth}"), ("recreate", f"{topic} {growth} {less}"), ("rewind", growth),
            ("repoint", rng.choice(("stranger", "here", "source")))))))


def accident(story, rng):
    nodes = story.world.nodes()
    machine = rng.choice(nodes)
    node, other, which = machine.id, rng.choice(nodes).id, rng.choice(("", " broker", " daemon"))
    rack = " ".join(str(each.id) for each in nodes
                    if each is machine or any(word.startswith("--rack") and word in machine.options for word in each.options))
    return rng.choice((
        f"die {node}", f"die {rack}", f"crash {node}", f"pause {node} 2", f"fill {node}",
        f"flip {node} {rng.choice(('broker', 'daemon'))} {rng.randrange(10 ** 6)}", f"wipe {node}{which}",
        f"save {node}", f"snapshot {node}", f"restore {node}{which}", f"restore {node}{which}", f"block {node} {other}" if other != node else f"die {node}",
        f"deafen {node}", f"clock 1 {rng.choice((-3000, 86400))}", f"wait 1 {rng.choice((6, 15))}"))


def sickness(story, rng):
    """Yield the steps of one. Half of them are cured before anything else happens."""
    node = rng.choice(story.world.nodes()).id
    at = rng.choice(story.world.brokers() or story.world.nodes()).id
    how = rng.choice(("KILL", "TERM"))
    step = rng.choice((
        f"freeze {at}", f"stall {at}", f"slow {at}", f"fail {at}{rng.choice(('', ' abort'))}",
        f"{rng.choice(('freeze', 'stall'))} {at} {rng.choice((2, 3, 6, 12))}", f"unmount {at}",
        f"lossy {node} {rng.choice((5, 20, 50))}", f"narrow {node}", f"clone {node}",
        f"slay {node} {rng.choice(DAEMON_HELPERS)} {how}",
        *(f"slay {at} kbroker-tlsd {how}",) * 2 * ("tls-clients" in story.traits),
        *(f"expire {node}", f"expire {node}", f"expire {node} all") *
        ("certificates" in story.traits)))
    yield step
    if step.startswith("clone"):
        yield from rng.choice(((), (f"stop {node}", "wait 1 15", f"start {node}")))
    elif story.world.ailments() and rng.random() < 0.5:
        yield "cure 1"


def draw(story, rng, count):
    racks = rng.random() < 0.4
    tls = rng.choices(("", " tls", " tls-clients"), (5, 2, 3))[0]
    traits = tls + rng.choice(("", tls and " certificates")) + rng.choice(("", " apart"))
    yield "init 1" + traits + (" rack=a" if racks else "") + modifiers(rng).replace(" beside", "")
    yield "topic 1 first 2 1"
    if rng.random() < 0.3:
        yield "save 1"
    for _ in range(rng.choice((1, 2, 2, 3, 3))):
        yield joins(story, rng, racks) + modifiers(rng)
    yield f"rebalance 1 {min(3, sum(not each.is_witness for each in story.world.nodes())) or 1}"
    theme = rng.choices(("", "backup 1", "mirror 1", "mirror 1 slow"), (12, 5, 5, 2))[0]
    if theme:
        yield theme
    if rng.random() < 0.4:
        yield f"work {rng.choice([each for each in story.world.nodes() if not each.is_witness] or [story.world[1]]).id} first"
    if rng.random() < 0.3:
        yield f"snapshot {rng.choice(story.world.nodes() or [story.world[1]]).id}"
    while len(story.steps) < count and story.world.nodes():
        if rng.random() < (0.25 if theme else 0.5):
            # Rule 9 needs a healthy cluster.
            if not story.calm and rng.random() < 0.6:
                yield "mend 1"
            if story.world.nodes():
                yield from sickness(story, rng)
            continue
        kind = rng.choices(("command", "accident", "mend", "copying"), (5, 4, 0 if story.calm else 3, 11 if theme else 0))[0]
        yield "mend 1" if kind == "mend" else accident(story, rng) if kind == "accident" else \
            copying(story, rng) if kind == "copying" else command(story, rng, racks) + modifiers(rng)
