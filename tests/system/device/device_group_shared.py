#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Devices and clients of the consumer group protocol are members of one group: G12 and G19 to G21 of the ABI
text, and "Consumer groups" of kafka.rst. KBROKER_GROUP_SEED repeats the random joins and leaves.
"""
import errno
import itertools
import json
import os
import random
import subprocess
import traceback
from types import SimpleNamespace

from device_lib import DEV, fails, kbroker, position, run, set_max_poll, topic
from group_client import Groups, subscription
from group_members import Classic, Client, Device, Group
from listener_client import HOST, listen
from tap import equal, say
from txn_client import Producer, Unanswered
from waits import comes_true

ILLEGAL_GENERATION, INCONSISTENT_GROUP_PROTOCOL, UNKNOWN_MEMBER_ID = 22, 23, 25
NON_EMPTY_GROUP, GROUP_MAX_SIZE_REACHED, STALE_MEMBER_EPOCH = 68, 81, 113
SEED = int(os.environ.get("KBROKER_GROUP_SEED", random.SystemRandom().randrange(1 << 32)))
# Topics are named after the number of their partitions.
TOPICS = {"two": 2, "four": 4, "six": 6, "more": 4}
broker = SimpleNamespace(id=None, address=HOST, name="kbroker")
written = {(name, index): 0 for name, count in TOPICS.items() for index in range(count)}
numbers = itertools.count()


def new_group(*topics):
    """It has no offsets, so it has to read what earlier cases have written, too."""
    group = Group([broker], f"g{next(numbers)}", topics)
    group.ends = {partition: written[partition] for partition in group.ends}
    return group


def write(group, count=3, partitions=None):
    for partition in partitions or group.ends:
        first = written[partition]
        with open(f"{DEV}/{partition[0]}/{partition[1]}", "wb", buffering=0) as device:
            device.write(b"".join(b"%d\n" % offset for offset in range(first, first + count)))
        group.ends[partition] = written[partition] = first + count


def settle(group, name):
    """The members read little meanwhile, so that partitions move in the middle of their records."""
    group.until(name, group.even, lambda: [member.step(1) for member in group.members])


def end(group):
    for member in reversed(group.members[:]):
        member.leave()


def device_first():
    group = new_group("four")
    write(group, 10)
    device = Device(group, "four")
    device.step(15)
    client = Client(group, "four")
    settle(group, "G19: a client joins a device, and gets half of the partitions")
    group.check_records("G20: it goes on where the device stopped")
    write(group)
    group.check_records("each of them reads its new records")
    equal("G17: the group is not deleted", Groups().delete(group.name), {group.name: NON_EMPTY_GROUP})
    write(group)
    client.step(1)
    client.leave()
    settle(group, "G20: the client leaves, and the device gets all partitions")
    group.check_records("G20: it goes on where the client stopped")
    end(group)


def client_first():
    group = new_group("six")
    write(group, 10)
    client = Client(group, "six")
    settle(group, "a client has all partitions")
    device = Device(group, "six")
    group.until("G19: a device joins it, and the client is asked for half of them", lambda: len(client.assigned) == 3,
                client.heartbeat)
    client.heartbeat()
    equal("G20: the device has none until the client gives them up", device.has(), set())
    fails("G9: so it has nothing to read", errno.EAGAIN, os.read, device.fd, 4096)
    settle(group, "G20: then it has them")
    before = client.has()
    second = Device(group, "six")
    settle(group, "G19: each open counts as a member")
    say(client.has() < before, "the client keeps the rest of its partitions")
    group.check_records("G20: the devices begin at the committed offsets")
    write(group)
    for member in device, second:
        member.step(2)
        member.leave()
    settle(group, "G5: the devices close, and the client gets all partitions")
    group.check_records("G20: it gets the records that they had not counted, and no others again")
    end(group)


def keeps_record(partition):
    """Is this the partition that goes to the client?"""
    group = new_group("two")
    device = Device(group, "two")
    group.until("a device has read everything", lambda: group.due == group.ends)
    write(group, 3, [partition])
    group.until("and then a record that does not count yet", lambda: device.uncounted, lambda: device.step(1))
    client = Client(group, "two")
    for _ in range(5):
        client.step()
    say(partition in device.has() and partition not in client.assigned, "G6: a client does not get its partition")
    settle(group, "G6: the device reads again, and they share the partitions")
    moved = partition in client.has()
    group.check_records("G20: no record comes twice")
    end(group)
    return moved


def uncounted():
    """The assignor chooses the partition that moves, so the device keeps a record of each in turn."""
    say(keeps_record(("two", 0)) or keeps_record(("two", 1)), "the partition of such a record was the one to move")


def pair(name):
    """A group with a device and a client that have read everything"""
    group = new_group(name)
    device, client = Device(group, name), Client(group, name)
    group.until("a device and a client share a topic", lambda: group.even() and group.due == group.ends)
    return group, device, client


def killed():
    group, device, client = pair("four")
    write(group, 5)
    group.until("the device has a record that does not count", lambda: device.uncounted, lambda: device.step(3))
    with subprocess.Popen(("sleep", "600"), pass_fds=[device.fd]) as process:
        device.leave()
        client.step()
        equal("G1: it is a member while another process has it open", len(client.assigned), 2)
        process.kill()
    settle(group, "G5: that process is killed, and the client gets its partitions")
    group.check_records("G20: with that record, and without those that counted")
    end(group)


def stalled():
    group, device, client = pair("two")
    write(group, 5)
    set_max_poll(device.fd, 100)
    group.until("the device keeps a record", lambda: device.uncounted, lambda: device.step(1))
    device.forget()
    group.until("G13: after its limit the client gets its partition, and that record",
                lambda: len(client.has()) == 2 and group.due == group.ends, client.step)
    fails("G13: the device's next read fails", errno.ESTALE, os.read, device.fd, 4096)
    set_max_poll(device.fd, 0)
    write(group)
    settle(group, "G13: then it gets a partition again")
    group.check_records("G20: no other record comes twice")
    end(group)


def refused_commits():
    group, device, client = pair("six")
    other = Client(group, "six")
    settle(group, "a second client joins")
    for member in group.members:
        member.commit()
    before = client.committed(group.ends)
    mine, theirs, devices = (min(member.has()) for member in (client, other, device))
    equal("G21: a client cannot commit for a partition of a device", client.try_commit({devices: 1}),
          {devices: STALE_MEMBER_EPOCH})
    equal("G21: nor for one of another client", client.try_commit({theirs: 1}), {theirs: STALE_MEMBER_EPOCH})
    equal("a client that is no member cannot commit", Groups().commit(group.name, {"six": {devices[1]: 1}}),
          {devices: UNKNOWN_MEMBER_ID})
    for version in 1, 2:
        producer = Producer([broker], group.name, version)
        producer.init(60000)
        equal(f"G21: nor can a transaction of version {version} for a partition of a device",
              producer.commit_offset(devices, 1, 60), UNKNOWN_MEMBER_ID)
        producer.end(True)
        producer.close()
    equal("G21: the offsets are as they were", client.insist(client.committed, group.ends), before)
    equal("G21: a client commits for its own partition", client.try_commit({mine: 2}), {mine: 0})
    equal("G21: which is the position that the device reports", position(device.fd, mine[1])["position"], 2)
    end(group)


def open_transaction():
    group = new_group("two")
    client = Client(group, "two")
    group.until("a client has read everything", lambda: group.even() and group.due == group.ends)
    write(group, 5)
    producer = Producer([broker], group.name, 2)
    producer.init(60000)
    offsets = {partition: end - 2 for partition, end in group.ends.items()}
    equal("a transaction commits offsets for its partitions",
          [producer.commit_offset(*one, 60) for one in offsets.items()], [0, 0])
    group.due, client.positions = dict(offsets), dict(offsets)
    device = Device(group, "two")
    group.until("a device joins, and the client is asked for a partition", lambda: len(client.assigned) == 1,
                client.heartbeat)
    client.positions = {partition: offsets[partition] for partition in client.assigned}
    for _ in range(5):
        client.heartbeat()
        device.step()
    equal("G20: it gives it up, but the device waits for the transaction", device.has(), set())
    equal("that is committed", producer.end(True), 0)
    settle(group, "G20: then the device gets the partition")
    group.check_records("G20: and begins at the transaction's offset")
    producer.close()
    end(group)


def two_topics():
    group = new_group("four", "more")
    write(group)
    first, second, narrow = Device(group, "four"), Device(group, "more"), Client(group, "four")
    group.until("a client of one topic shares only that with the devices",
                lambda: [len(member.has()) for member in (first, second, narrow)] == [2, 4, 2])
    write(group)
    wide = Client(group, "four", "more")
    group.until("a client of both topics joins, and each member has partitions",
                lambda: group.whole() and all(group.shares().values()) and
                Groups().consumer_describe(group.name)["state"] == "Stable")
    shown = Groups().consumer_describe(group.name)["members"]
    equal("Kafka's tools show one member for the devices of each topic",
          sorted((one["topics"], one["has"]) for one in shown if one["client"] == "devices"),
          [(["four"], first.has()), (["more"], second.has())])
    write(group)
    second.step(2)
    second.leave()
    group.until("the device of one topic leaves it to the client that reads it",
                lambda: {("more", index) for index in range(4)} <= wide.has())
    group.check_records("each record of both topics comes once")
    end(group)


def described():
    group, device, client = pair("six")
    second = Device(group, "six")
    settle(group, "a second device joins")
    client.commit()
    committed = dict(group.ends)
    write(group)
    group.check_records("all of them read on")
    group.step()
    with open("/proc/self/comm", encoding="utf-8") as stream:
        program = stream.read().strip()
    wanted = [(program, os.getpid(), device), (program, os.getpid(), second), ("selftest", None, client)]

    told, = json.loads(kbroker("group", "describe", group.name, "--members", "--json"))
    equal("describe --json shows the state, type and size of the group",
          (told["state"], told["type"], told["members_count"]), ("stable", "consumer", 3))
    equal("and each device and the client, with process and partitions",
          sorted((one["client_id"], one["pid"], sorted((p["topic"], p["partition"]) for p in one["partitions"]))
                 for one in told["members"]),
          sorted((name, pid, sorted(member.has())) for name, pid, member in wanted))
    equal("and for each partition its member, and how far that has counted or committed",
          {(one["topic"], one["partition"]): (one["client_id"], one["pid"], one["current_offset"])
           for one in told["offsets"]},
          {partition: (name, pid, (group.ends if pid else committed)[partition])
           for name, pid, member in wanted for partition in member.has()})
    lines = kbroker("group", "describe", group.name, "--members", "--verbose").splitlines()
    equal("describe --members shows the same members",
          sorted((row[1] == "local", *row[2:]) for row in (line.split() for line in lines if "six(" in line)),
          sorted((bool(pid), name, str(pid or "-"), "-", "2", f"six({min(member.has())[1]},{max(member.has())[1]})")
                 for name, pid, member in wanted))

    shown = Groups().consumer_describe(group.name)
    equal("ConsumerGroupDescribe shows a stable group", (shown["error"], shown["state"], shown["assignor"]),
          (0, "Stable", "uniform"))
    both = device.has() | second.has()
    equal("with the devices as one member",
          sorted((one["client"], one["host"] == "kbroker", one["topics"], one["has"], one["target"])
                 for one in shown["members"]),
          [("devices", True, ["six"], both, both), ("selftest", False, ["six"], client.has(), client.has())])
    client.leave()
    settle(group, "the client leaves")
    equal("DescribeGroups then shows each device",
          [one[1:3] for one in Groups().describe(group.name)["members"].values()], 2 * [(program, "local")])
    equal("G12: and a classic client cannot join them",
          Groups().join_new(group.name, protocols=[("range", subscription("six"))])["error"],
          INCONSISTENT_GROUP_PROTOCOL)
    end(group)


def command():
    group = new_group("four")
    client = Client(group, "four")
    group.until("a client has read everything", lambda: group.even() and group.due == group.ends)
    with subprocess.Popen(("timeout", "120", "kbroker", "consume", "four", "--group", group.name,
                           "--format", "%p %o %s\\n"), stdout=subprocess.PIPE) as process:
        try:
            group.until("kbroker consume --group joins it", lambda: len(client.has()) == 2)
            client.heartbeat()
            write(group)
            for _ in range(6):
                index, offset, value = process.stdout.readline().split()
                group.deliver("the command", ("four", int(index)), int(offset), value)
            group.check_records("it prints the new records of its partitions")
        finally:
            process.terminate()
        equal("and no others", process.stdout.read(), b"")
    write(group)
    settle(group, "it ends, and the client gets its partitions")
    group.check_records("without the records that it printed")
    end(group)


def classic_group():
    group, conn = new_group("two"), Groups()
    joined = conn.join_new(group.name, protocols=[("range", subscription("two"))])
    equal("a classic client has a group", joined["error"], 0)
    fails("G12: a device cannot join it", errno.EBUSY, Device, group, "two")
    done = subprocess.run(("kbroker", "consume", "two", "--group", group.name, "--exit"), capture_output=True,
                          text=True, check=False)
    say((done.returncode, done.stdout) == (1, "") and "clients use the classic protocol" in done.stderr and
        "group.protocol=consumer" in done.stderr, "kbroker consume says why, and what to do", repr(done))
    conn.leave(group.name, joined["member"])


def classic_member():
    group, device, client = pair("six")
    write(group)
    classic = Classic(group, "six")
    settle(group, "a classic client joins them, and gets its share")
    theirs = min(device.has())
    equal("G21: it cannot commit for a partition of a device", classic.try_commit({theirs: 1}),
          {theirs: ILLEGAL_GENERATION})
    write(group)
    client.leave()
    settle(group, "the other client leaves, and the broker still assigns the partitions")
    write(group)
    Device(group, "six")
    settle(group, "also to a second device")
    write(group)
    classic.leave()
    settle(group, "the classic client leaves")
    group.check_records("each record came once")
    end(group)


def full():
    kbroker("broker", "alter", "--config", "group.max.size=2")
    try:
        group, device, _ = pair("six")
        second = Device(group, "six")
        settle(group, "G19: the devices of a topic are one member for group.max.size")
        fails("G19: a device of another topic is one too many", errno.ENOMEM, Device, group, "two")
        other = Client(group, "six")
        equal("and so is another client", other.try_heartbeat(0), GROUP_MAX_SIZE_REACHED)
        device.leave()
        second.leave()
        group.until("it joins when the devices have left", lambda: other.epoch, lambda: other.try_heartbeat(0))
        fails("G19: then there is no room for a device", errno.ENOMEM, Device, group, "six")
        end(group)
    finally:
        kbroker("broker", "alter", "--config", "group.max.size=2147483647")


def at_random():
    print(f"# KBROKER_GROUP_SEED={SEED}", flush=True)
    rng, group = random.Random(SEED), new_group("six")
    for number in range(1, 121):
        if len(group.members) > rng.randrange(8):
            rng.choice(group.members).leave()
        else:
            rng.choice((Device, Client))(group, "six")
        write(group, rng.randint(1, 4), rng.sample(sorted(group.ends), 2))
        for _ in range(rng.randrange(6) if group.members else 0):
            rng.choice(group.members).step(rng.randint(1, 3))
            owned = list(itertools.chain(*group.shares().values()))
            if len(owned) != len(set(owned)):
                group.faults.append(f"a partition has two members after change {number}: {group.shares()}")
        if number % 20 == 0:
            if not group.members:
                Device(group, "six")
            settle(group, f"after {number} random joins and leaves the members share the partitions evenly")
    group.check_records("no partition had two members, and each record came once")
    group.step()
    end(group)
    conn = Groups()
    say(comes_true(lambda: all(conn.offset_of(group.name, *partition) == end for partition, end in group.ends.items())),
        "G11: everything is committed when the last one has left")
    say(comes_true(lambda: conn.delete(group.name) == {group.name: 0}), "and the group can be deleted")


def main():
    # Devices write their positions only when they have to.
    for config in ("auto.commit.interval.ms=3600000", "group.initial.rebalance.delay.ms=0",
                   "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1"):
        kbroker("broker", "alter", "--config", config)
    for name, count in TOPICS.items():
        topic(name, count)
    listen()
    conn = Groups()
    say(comes_true(lambda: conn.find("g")[0] == 0), "the coordinator is there")
    broker.id = conn.find("g")[1]
    for case in (device_first, client_first, uncounted, killed, stalled, refused_commits, open_transaction, two_topics,
                 described, command, classic_group, classic_member, full, at_random):
        try:
            case()
        except (OSError, RuntimeError, ValueError, Unanswered):
            say(False, f"the case {case.__name__} runs to its end", traceback.format_exc())


if __name__ == "__main__":
    run(main)
