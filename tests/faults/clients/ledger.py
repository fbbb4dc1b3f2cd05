# SPDX-License-Identifier: GPL-2.0-only
"""What the clients have reported, and the rules that their reports and the logs must obey.

A log is {(partition, offset): value} of a topic's committed records, in order within a partition.
Each faults_in() returns a sentence for every broken rule.
"""
import collections
import itertools
import threading

RECORDS, TRANSACTIONS, PARTITIONS = "records", "transactions", 3


class Account:
    """The reports of one client. Each event calls the method on_EVENT()."""
    topic = RECORDS

    def __init__(self, name):
        self.name, self.death, self.done = name, None, False
        self.mistakes, self.retries, self.unanswered = [], collections.Counter(), 0

    def on_died(self, *words):
        self.death = self.death or " ".join(words)

    def on_retries(self, *words):
        self.retries[" ".join(words)[:160]] += 1

    def on_unanswered(self):
        self.unanswered += 1

    def on_done(self):
        self.done = True


class Writer(Account):
    def __init__(self, name):
        super().__init__(name)
        # The values that readers must get, and the number of records or transactions begun
        self.promised, self.begun = set(), 0


class Producer(Writer):
    rule = "each acknowledged record is stored once, in order, and at its offset"
    # So many records reach every partition.
    round = 30

    def __init__(self, name):
        super().__init__(name)
        self.places = {}

    def on_sent(self, number):
        self.begun = int(number) + 1

    def on_acked(self, number, partition, offset):
        self.places[f"{self.name}:{number}"] = int(partition), int(offset)
        self.promised.add(f"{self.name}:{number}")

    def has_finished(self, count):
        return all(f"{self.name}:{number}" in self.promised for number in reversed(range(count)))

    def faults_in(self, log):
        own = [(place, value) for place, value in log.items() if value.startswith(self.name + ":")]
        found = dict.fromkeys(self.places)
        last = {}
        for place, value in own:
            number = int(value.partition(":")[2])
            if number >= self.begun:
                yield f"{value} is at {place}, but was never sent"
            elif found.get(value):
                yield f"{value} is at {found[value]} and again at {place}"
            elif number < last.get(place[0], 0):
                yield f"{value} at {place} follows number {last[place[0]]}"
            found[value], last[place[0]] = place, number
        for value, place in self.places.items():
            # The response to a repeated batch may lack the offset.
            if not found[value] or place[1] >= 0 and log.get(place) != value:
                yield f"{value} was acknowledged at {place}, but is at {found[value]}"


class Transactor(Writer):
    rule = "committed transactions are whole and in order, and aborted ones are invisible"
    topic = TRANSACTIONS
    # So many transactions include a commit and an abort.
    round = 4

    def __init__(self, name):
        super().__init__(name)
        self.values, self.outcomes = {}, {}

    def on_began(self, number, count):
        self.begun = int(number) + 1
        self.values[int(number)] = {f"{number}:{index}" for index in range(int(count))}

    def on_committed(self, number):
        self.outcomes[int(number)] = True
        self.promised |= self.values[int(number)]

    def on_aborted(self, number):
        self.outcomes[int(number)] = False

    def has_finished(self, count):
        return self.outcomes.get(max(self.outcomes, default=0)) and len(self.outcomes) >= count

    def faults_in(self, log):
        found, last = collections.defaultdict(set), {}
        for (partition, offset), value in log.items():
            numbers = tuple(map(int, value.split(":")))
            if numbers <= last.get(partition, ()):
                yield f"{value} at {partition, offset} follows {last[partition]}"
            found[numbers[0]].add(value)
            last[partition] = numbers
        for number in sorted({*found, *self.values}):
            whole, outcome = self.values.get(number), self.outcomes.get(number)
            if found[number] not in {True: [whole], False: [set()], None: [whole, set()]}[outcome]:
                state = {True: "committed", False: "aborted", None: "unfinished"}[outcome]
                yield f"the {state} transaction {number} has the records {sorted(found[number])}"


class Receiver(Account):
    def __init__(self, name):
        super().__init__(name)
        self.received = set()


class Consumer(Receiver):
    """All members of a share group. They may get a record again, and in any order."""
    rule = "it has read every committed record, and no other"

    def __init__(self, name):
        super().__init__(name)
        self.seen = {}

    def on_read(self, partition, offset, value):
        place = int(partition), int(offset)
        if self.seen.setdefault(place, value) != value:
            self.mistakes.append(f"{place} was {self.seen[place]}, and later {value}")
        self.received.add(value)

    def faults_in(self, log):
        for place in sorted({*log, *self.seen}):
            if log.get(place) != self.seen.get(place):
                yield f"{place} is {log.get(place)}, but it has read {self.seen.get(place)}"


class Group(Consumer):
    """All members of a consumer group. They may go back, but only to their committed offsets."""
    rule = "it has read every committed record in order, and no other"

    def __init__(self, name, topic=RECORDS):
        super().__init__(name)
        self.topic, self.highest, self.committed = topic, {}, {}

    def on_read(self, partition, offset, value):
        place = index, number = int(partition), int(offset)
        if place not in self.seen and number < self.highest.get(index, 0):
            self.mistakes.append(f"{place} came after offset {self.highest[index]}")
        if number < self.committed.get(index, 0):
            self.mistakes.append(f"{place} came after a commit of offset {self.committed[index]}")
        self.highest[index] = max(number, self.highest.get(index, 0))
        super().on_read(partition, offset, value)


class Streams(Receiver):
    """Counter.java. Its output is in the topic that has its name."""

    def __init__(self, name, exactly):
        super().__init__(name)
        self.exactly = exactly
        self.rule = f"it has counted every record {'exactly' if exactly else 'at least'} once"

    def on_counted(self, value):
        self.received.add(value)

    def faults_in(self, log, output):
        wanted, found = collections.Counter(log.values()), collections.Counter()
        counts = collections.defaultdict(list)
        for line in output.values():
            key, count, value = line.split()
            counts[key].append(int(count))
            found[value] += 1
        for value in wanted | found:
            may_repeat = wanted[value] and not self.exactly
            if found[value] < wanted[value] or found[value] > wanted[value] and not may_repeat:
                yield f"{value} is {wanted[value]} times in the input, {found[value]} in the output"
        for key, total in collections.Counter(value[-1] for value in log.values()).items():
            if self.exactly and counts[key] != list(range(1, total + 1)):
                yield f"the counts of key {key} are not the numbers from 1 to {total}"
            elif max(counts[key], default=0) < total:
                yield f"the count of key {key} has not reached {total}"


class Admin(Account):
    """Administrator.java. A node may lag, so only what has settled binds an answer."""
    rule = "its acknowledged changes hold, and no answer is wrong"

    def __init__(self, name):
        super().__init__(name)
        self.rounds = self.judged = 0
        # For each fact: the values since its last settled change, that one included
        self.allowed, self.changes, self.constants = {}, [], {}
        # For each fact that only rises: the highest value so far, and the settled one
        self.highest, self.floors = {}, {}

    def on_asks(self):
        self.rounds += 1

    def on_tried(self, fact, value, acknowledged=False):
        self.changes.append((fact, value, acknowledged))
        if fact in self.allowed:
            self.allowed[fact].add(value)

    def on_changed(self, fact, value):
        self.on_tried(fact, value, True)

    def on_answer(self, fact, *words):
        kind, value = fact.partition("/")[0], " ".join(words)
        if kind == "constant":
            wanted = self.constants.setdefault(fact, value)
            good = value == wanted and value not in ("absent", "false")
        elif kind == "rising":
            wanted = f"at least {self.floors.get(fact, -1)}"
            good = value != "absent" and int(value) >= self.floors.get(fact, -1)
            if good:
                self.highest[fact] = max(int(value), self.highest.get(fact, -1))
        elif fact in self.allowed:
            wanted, good = " or ".join(sorted(self.allowed[fact])), value in self.allowed[fact]
        else:
            return
        self.judged += 1
        if not good:
            self.mistakes.append(f"round {self.rounds}: {fact} is {value}, but should be {wanted}")

    def mark(self):
        return len(self.changes), dict(self.highest)

    def settle(self, mark):
        count, self.floors = mark
        self.allowed = {}
        for index, (fact, value, acknowledged) in enumerate(self.changes):
            if acknowledged and index < count:
                self.allowed[fact] = {value}
            elif fact in self.allowed:
                self.allowed[fact].add(value)

    def faults_in(self, _):
        for kind in ("topic", "config", "offset"):
            if not any(fact.startswith(kind) for fact in self.allowed):
                yield f"no change of the kind {kind} was acknowledged"


class Ledger:
    """The accounts of all clients. Hold its lock to use them while the clients run."""

    def __init__(self, accounts):
        self.accounts, self.lock = {each.name: each for each in accounts}, threading.Lock()

    def enter(self, line):
        name, event, *words = line.split()
        with self.lock:
            getattr(self.accounts[name], f"on_{event}")(*words)

    def living(self, kind=Account):
        return [each for each in self.accounts.values()
                if isinstance(each, kind) and not each.death]

    def targets_of_writers(self):
        """Returns for each writer the condition that a round of new writes has succeeded."""
        def target(writer, count):
            return lambda: writer.done or writer.has_finished(count)

        return {each: target(each, each.begun + each.round) for each in self.living(Writer)}

    def targets_of_readers(self):
        """Returns for each other client the condition that it has caught up with the present."""
        def receives(reader):
            values = set(itertools.chain.from_iterable(
                each.promised for each in self.accounts.values()
                if isinstance(each, Writer) and each.topic == reader.topic))
            return lambda: values <= reader.received

        def asks(admin, rounds):
            return lambda: admin.rounds >= rounds

        return {each: receives(each) for each in self.living(Receiver)} | \
            {each: asks(each, each.rounds + 2) for each in self.living(Admin)}

    def mark(self):
        return {admin: admin.mark() for admin in self.living(Admin)}

    def settle(self, marks):
        """Every node knows by now what was acknowledged before the marks."""
        for admin, mark in marks.items():
            admin.settle(mark)
            for group in self.living(Group):
                group.committed = {index: admin.floors.get(f"rising/{group.name}/{index}", 0)
                                   for index in range(PARTITIONS)}
