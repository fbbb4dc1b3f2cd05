# SPDX-License-Identifier: GPL-2.0-only
"""Open devices and Kafka clients as members of one group, on a standalone broker or in a cluster.

A member acts only when the test calls its step(), so the records of all members arrive in one order, and the
group checks each of them at once. Partitions are pairs of topic and index.
"""
import itertools
import os

from cluster_nodes import PORT
from device_lib import RECORD, commit, info, open_, parse_record, share
from group_client import Groups, subscription
from listener_client import Reader
from tap import say
from txn_client import AGAIN, BROKEN, GROUP, Consumer, Unanswered
from waits import comes_true

REBALANCE_IN_PROGRESS, UNSTABLE_OFFSET_COMMIT = 27, 88
PATIENCE = 60


def by_topic(offsets):
    """{topic: {index: offset}} of {partition: offset}"""
    topics = {}
    for (name, index), offset in offsets.items():
        topics.setdefault(name, {})[index] = offset
    return topics


class Group:
    """The members, and what they were given. The value of each record is its offset."""

    def __init__(self, nodes, name, topics):
        """A node has an id, an address and the name of its broker."""
        self.nodes, self.name, self.members, self.ids = nodes, name, [], {}
        self.ends = {}      # how many records each partition has
        self.again = {}     # the lowest offset from which a partition may be delivered once more
        self.faults = []
        for topic in topics:
            fd = os.open(f"/dev/{nodes[0].name}/{topic}/all", os.O_RDONLY)
            self.ids[topic] = info(fd)["topic_id"]
            self.ends |= {(topic, index): 0 for index in range(info(fd)["partitions"])}
            os.close(fd)
        self.due = dict(self.ends)

    def deliver(self, member, partition, offset, value):
        due = self.due[partition]
        if not self.again.pop(partition, due) <= offset <= due or value != b"%d" % offset:
            self.faults.append(f"{member} got {value} at offset {offset} of {partition}, but {due} was due")
        self.due[partition] = offset + 1

    def step(self):
        for member in self.members:
            member.step()

    def shares(self):
        return {member: member.has() for member in self.members}

    def whole(self):
        """Does each partition have one member?"""
        return sorted(itertools.chain(*self.shares().values())) == sorted(self.ends)

    def even(self):
        """And do the members' numbers of partitions differ by one at most?"""
        counts = [len(has) for has in self.shares().values()]
        return self.whole() and sum(counts) == len(self.ends) and max(counts) - min(counts) <= 1

    def until(self, name, condition, step=None):
        """A check that the members work until the condition holds. The test cannot go on without it."""
        def reached():
            (step or self.step)()
            return condition()
        if not comes_true(reached, PATIENCE):
            raise RuntimeError(f"{name}: not with {self.shares()}, due {self.due}, ends {self.ends}, {self.faults}")
        say(True, name)

    def check_records(self, name):
        """A check that all records come, in order, and none twice unless that was allowed"""
        def done():
            self.step()
            return self.due == self.ends
        good = comes_true(done, PATIENCE)
        say(good and not self.faults, name, "\n".join([*self.faults, f"due {self.due}", f"ends {self.ends}"]))
        self.faults = []


class Device:
    """An open of TOPIC/@GROUP"""

    def __init__(self, group, topic, node=None):
        self.group, self.topic, self.node = group, topic, node or group.nodes[0]
        self.fd = open_(f"/dev/{self.node.name}/{topic}/@{group.name}", os.O_RDONLY, RECORD)
        os.set_blocking(self.fd, False)
        self.uncounted = None   # the partition of the last record, until that counts
        group.members.append(self)

    def __repr__(self):
        return f"device {self.fd} at broker {self.node.id}"

    def has(self):
        return {(self.topic, index) for index in share(self.fd)["partitions"]}

    def step(self, most=1000):
        for _ in range(most):
            self.uncounted = None
            try:
                record = parse_record(os.read(self.fd, 4096))
            except BlockingIOError:
                return
            self.uncounted = self.topic, record["partition"]
            self.group.deliver(self, self.uncounted, record["offset"], record["value"])

    def commit(self):
        commit(self.fd)
        self.uncounted = None

    def forget(self):
        """G5: the record that does not count must come again."""
        if self.uncounted:
            self.group.due[self.uncounted] -= 1
        self.uncounted = None

    def leave(self):
        self.forget()
        self.group.members.remove(self)
        os.close(self.fd)


class Client:
    """A client of the consumer protocol. By itself it commits only when it gives up a partition or leaves."""

    numbers = itertools.count()

    def __init__(self, group, *topics):
        self.group, self.topics, self.id = group, topics, f"client-{next(Client.numbers)}"
        self.epoch, self.assigned, self.positions = 0, set(), {}
        self.kafka, self.conn = Consumer(group.nodes), None
        group.members.append(self)

    def __repr__(self):
        return self.id

    def has(self):
        return set(self.positions)

    def ask(self, method, *args, errors=lambda answer: answer[:1], **options):
        """One request to the coordinator. Unanswered means that it has to be sent again."""
        what = GROUP, self.group.name
        try:
            if not self.conn and (number := self.kafka.broker_of(what)) is not None:
                self.conn = Groups((self.kafka.nodes[number].address, PORT), timeout=10)
            if self.conn:
                answer = method(self.conn, self.group.name, *args, **options)
                if not set(errors(answer)) & {*AGAIN, UNSTABLE_OFFSET_COMMIT}:
                    return answer
        except BROKEN:
            pass
        if self.conn:
            self.conn.close()
        self.conn = self.kafka.known[what] = None
        raise Unanswered(method.__name__)

    def insist(self, function, *args):
        """What the function returns once the coordinator answers"""
        answers = []

        def answered():
            try:
                answers.append(function(*args))
            except Unanswered:
                pass
            return answers
        if not comes_true(answered, PATIENCE):
            raise RuntimeError(f"{self}: the coordinator does not answer {function.__name__}")
        return answers[0]

    def try_heartbeat(self, epoch):
        """The error"""
        owned = {self.group.ids[name]: list(parts) for name, parts in by_topic(self.positions).items()}
        error, epoch, assigned = self.ask(Groups.consumer_heartbeat, self.id, epoch, self.topics, owned)
        if not error:
            self.epoch = epoch
        if assigned is not None and not error:
            self.assigned = {(name, index) for name, uuid in self.group.ids.items() for index in assigned.get(uuid, ())}
        return error

    def heartbeat(self):
        if error := self.try_heartbeat(self.epoch):
            raise RuntimeError(f"{self}: error {error} for a heartbeat with epoch {self.epoch}")

    def try_commit(self, offsets):
        """{partition: error}"""
        return self.ask(Groups.consumer_commit, self.id, self.epoch, by_topic(offsets), errors=dict.values)

    def commit(self, partitions=None):
        offsets = {partition: self.positions[partition] for partition in partitions or self.positions}
        if offsets and any((errors := self.try_commit(offsets)).values()):
            raise RuntimeError(f"{self}: its commit with epoch {self.epoch} is refused: {errors}")

    def committed(self, partitions):
        """{partition: offset}, -1 for none"""
        error, found = self.ask(Groups.committed, by_topic(dict.fromkeys(partitions)), version=7,
                                errors=lambda answer: [answer[0], *(one[3] for one in answer[1].values())])
        if error or any(one[3] for one in found.values()):
            raise RuntimeError(f"{self}: error {error} for OffsetFetch: {found}")
        return {partition: one[0] for partition, one in found.items()}

    def give_up(self, partitions):
        if partitions:
            self.commit(partitions)
        for partition in partitions:
            del self.positions[partition]

    def step(self, most=1000):
        try:
            self.heartbeat()
            self.give_up(self.has() - self.assigned)
            if new := self.assigned - self.has():
                self.positions |= {partition: max(offset, 0) for partition, offset in self.committed(new).items()}
            for partition, position in sorted(self.positions.items()):
                if most and position < self.group.ends[partition]:
                    for offset, value in self.kafka.fetch(partition, position)[0][:most]:
                        self.group.deliver(self, partition, offset, value)
                        self.positions[partition] = offset + 1
        except Unanswered:
            pass

    def goodbye(self):
        return self.try_heartbeat(-1)

    def leave(self):
        self.insist(self.give_up, self.has())
        if self.epoch and (error := self.insist(self.goodbye)):
            raise RuntimeError(f"{self}: error {error} when it leaves")
        self.group.members.remove(self)
        self.kafka.close()
        if self.conn:
            self.conn.close()


class Classic(Client):
    """A client of the classic protocol, in a group whose partitions the broker assigns"""

    member, synced = "", False

    def heartbeat(self):
        if self.synced:
            error = self.ask(Groups.heartbeat, self.epoch, self.member, errors=lambda error: [error])
            if not error:
                return
            if error != REBALANCE_IN_PROGRESS:
                raise RuntimeError(f"{self}: error {error} for a heartbeat")
        self.give_up(self.has())
        self.assigned, self.synced = set(), False
        joined = self.ask(Groups.join, self.member, [("range", subscription(*self.topics))], version=3,
                          errors=lambda answer: [answer["error"]])
        self.member, self.epoch = joined["member"], joined["generation"]
        error, data = (joined["error"], None) if joined["error"] else self.ask(Groups.sync, self.epoch, self.member)
        if error not in (0, REBALANCE_IN_PROGRESS):
            raise RuntimeError(f"{self}: error {error} when it joins")
        if not error:
            reader = Reader(data[2:])
            topics = reader.array(lambda: (reader.string(), reader.array(lambda: reader.take("i"))))
            self.assigned, self.synced = {(name, index) for name, parts in topics for index in parts}, True

    def try_commit(self, offsets):
        return self.ask(Groups.commit, by_topic(offsets), generation=self.epoch, member=self.member, errors=dict.values)

    def goodbye(self):
        return self.ask(Groups.leave, self.member, version=1, errors=lambda error: [error])
