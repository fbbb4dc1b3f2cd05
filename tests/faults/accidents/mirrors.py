# SPDX-License-Identifier: GPL-2.0-only
"""The steps of a story that mirror, forward, check and promote, and the accidents at the other side."""
import contextlib
import glob
import os
import pathlib
import re
import signal
import time

from cluster_nodes import ROOT
from follow_lib import remove_files
from rules import Broken
from source import ADDRESS, GROUP, GROUP_OFFSET, SOURCE, STRANGER, TOPICS, Source, point_at, read
from waits import comes_true

# What a log gets back after it has lost its end, against its former length
GROWTH = {"shorter": -3, "equal": 0, "longer": 7}
FOLLOW = "mirror", "--from", ADDRESS, "--name", "old", "--exclude", "sent.*"
FORWARD = "mirror", "--to", ADDRESS, "--name", "back", "first", "--prefix", "sent."
PROMOTE = "mirror", "promote", "--timeout", "40s"
PLACES = [(topic, number) for topic, (partitions, *_) in TOPICS.items() for number in range(partitions)]


class Migration:
    """What is known of the mirrors. They stay on the node on which the first one has started."""

    def __init__(self, world, home):
        self.home, self.joined = home, home.joined
        self.source, self.stranger = Source(world[SOURCE]), None
        self.processes = {}     # by the mirror's name
        self.seen = {}          # (topic, partition, offset): value, of what has been read here
        self.purged = set()     # values that the source has removed from a log that was still theirs
        self.disturbed = self.repointed = self.rewound = self.promoted = self.follows = self.forwards = False
        point_at(self.source.machine)

    def has_home(self):
        return self.home.options is not None and self.home.joined == self.joined

    def start(self, words):
        name = words[words.index("--name") + 1]
        self.kill(name)
        with open(f"{ROOT}/mirror-{name}.log", "a", encoding="ascii") as log:
            self.processes[name] = self.home.begin(words, stdout=log)

    def kill(self, *names):
        for name in names or list(self.processes):
            if name in self.processes:
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(self.processes[name].pid, signal.SIGKILL)
                self.processes.pop(name).wait()

    def mirrored(self):
        """The topics that refuse producers, or None if the broker does not say"""
        listed = self.home.ask("topic", "list")
        described = {topic: self.home.do("topic", "describe", topic, "--configs") for topic in TOPICS
                     if any(each["topic"] == topic for each in listed or ())}
        if listed is None or any(done.status for done in described.values()):
            return None
        return {topic for topic, done in described.items() if re.search(r"^mirror\.source\told", done.said, re.M)}

    def is_copying(self, topic):
        return any(each["state"] == "up" and part["topic"] == topic and not part["stopped"]
                   for each in self.home.ask("mirror", "list") or () for part in each["partitions_list"])

    def lacks(self, wanted):
        """Of {topic: records}"""
        here = {topic: read(self.home, topic) for topic in wanted}
        if None in here.values() and self.mirrored() is None:
            return []
        return [(topic, *place) for topic in wanted for place, value in wanted[topic].items() if (here[topic] or {}).get(place) != value]

    def end(self):
        """Return the last lines of the mirrors' logs."""
        self.kill()
        self.source.release()
        remove_files()
        lines = []
        for path in map(pathlib.Path, glob.glob(f"{ROOT}/mirror-*.log")):
            lines += [f"{path.stem}: {line}" for line in path.read_text(encoding="utf-8", errors="replace").splitlines()[-20:]]
            path.unlink()
        return lines


class MirrorSteps:
    """A part of Story. The steps at the other side have the number of the source's machine."""

    migration = None

    def mirror_places(self):
        return PLACES if self.migration and self.migration.follows else []

    def has_lost(self, places):
        """An accident of the cluster may have destroyed records of these partitions."""
        return bool(self.restored or self.excused.intersection(places))

    def begin_migration(self, machine):
        if not self.migration and not machine.is_witness:
            self.migration = Migration(self.world, machine)
        return self.migration and self.migration.has_home()

    def end_migration(self):
        if self.migration:
            self.told += self.migration.end()
        self.migration = None

    # --- the operator's steps ---------------------------------------------------------

    def step_mirror(self, machine, speed=""):
        """Start the mirror, or kill it and start it again. A slow one is still busy during the next step."""
        if self.begin_migration(machine):
            self.migration.follows = True
            self.migration.start(FOLLOW + (("--rate", "100") if speed else ()))
            time.sleep(6)

    def step_forward(self, machine):
        if self.begin_migration(machine):
            self.migration.forwards = True
            self.migration.start(FORWARD)
            time.sleep(4)

    def may_compare(self):
        migration = self.migration
        return migration and migration.follows and migration.has_home() and not migration.promoted

    def check_whole(self, words, before):
        migration = self.migration
        if self.has_lost(PLACES) or not self.calm or self.besides or self.tracers:
            return
        if not comes_true(lambda: not migration.lacks(before), 2, pause=2):
            raise Broken(2, f"after 'kbroker {' '.join(words)}' the copy lacks {migration.lacks(before)[:5]}")

    def step_check(self, _):
        if not self.may_compare():
            return
        words, before = ("mirror", "--name", "old", "--check"), self.migration.source.records()
        done = self.command(self.migration.home, words)
        if done.status:
            return
        self.check_whole(words, before)
        if self.migration.source.hangs() and "transaction" not in done.said:
            raise Broken(2, "the check is silent about a transaction that keeps records back")

    def step_promote(self, _):
        if not self.may_compare():
            return None
        migration, alone = self.migration, self.calm and not self.local.how and not self.besides
        before, mirrored, held = migration.source.records(), migration.mirrored(), migration.source.hangs()
        done = self.command(migration.home, PROMOTE)
        left = migration.mirrored()
        if mirrored is None or left is None:
            # What it has done is unknown, unless there was no broker.
            migration.promoted = mirrored is not None or not done.status
            return done
        # One that was interrupted may have promoted some topics, which no longer follow the source.
        migration.promoted = bool(mirrored - left)
        if done.status and alone and migration.promoted:
            raise Broken(6, f"the promotion has failed, but {mirrored - left} were promoted")
        if done.status or self.has_lost(PLACES):
            return done
        if alone and not comes_true(lambda: not migration.mirrored(), 4, pause=2):
            raise Broken(2, f"{left} were not promoted")
        migration.promoted = True
        if held and migration.source.hangs():
            raise Broken(2, "the promotion has left records behind a hanging transaction")
        self.check_whole(PROMOTE, before)
        if alone and not migration.disturbed:
            said = migration.home.do("group", "describe", GROUP, "--json").said
            if not re.search(rf'"committed_offset": *{GROUP_OFFSET}\b', said):
                raise Broken(2, f"the promotion has not copied the group's offset: {said}")
        return done

    # --- accidents at the other side ------------------------------------------------------

    def step_halt(self, _):
        self.migration.kill()

    def step_unplug(self, machine):
        machine.link("down")

    def step_plug(self, machine):
        machine.link("up")
        time.sleep(6)

    def step_feed(self, _, topic):
        if topic in self.migration.source.topics():
            self.migration.source.feed(topic, 5)
            time.sleep(2)

    def step_hang(self, _, topic):
        if topic in self.migration.source.topics():
            self.migration.source.hang(topic)

    def step_purge(self, _, topic, less="0"):
        """The logs lose their start, up to so many offsets before their end."""
        migration, source = self.migration, self.migration.source
        source.release()
        before = source.records().get(topic, {})
        source.purge(topic, [max(end - int(less), 0) for end in source.ends(topic)])
        migration.purged |= set(before.values()) - set(source.records().get(topic, {}).values())
        migration.disturbed = True
        time.sleep(6)

    def step_drop(self, _, topic):
        self.migration.disturbed = True
        self.migration.source.drop(topic)
        time.sleep(3)

    def step_recreate(self, _, topic, growth, less=None):
        """The topic is created again, with the default configs and other records, and may lose its start at once."""
        source = self.migration.source
        ends = [max(end + GROWTH[growth], 0) for end in source.ends(topic)] or [5] * TOPICS[topic][0]
        self.migration.disturbed = True
        source.drop(topic)
        # A mirror cannot tell this from a purge if all of it happens between two surveys; see kbroker-mirror(8).
        if less is not None:
            time.sleep(2)
            if not comes_true(lambda: not self.migration.is_copying(topic), 12, pause=2):
                self.note(f"the mirror has not noticed that {topic} is gone")
        source.create_with_defaults(topic)
        source.fill_to(topic, ends)
        if less is None:
            time.sleep(6)
        else:
            self.step_purge(None, topic, less)

    def step_rewind(self, _, growth):
        """All logs lose their ends, and get other records."""
        source = self.migration.source
        ends = {topic: [end + GROWTH[growth] for end in source.ends(topic)] for topic in TOPICS}
        self.migration.disturbed = self.migration.rewound = True
        source.rewind()
        for topic in TOPICS:
            source.fill_to(topic, ends[topic])
        time.sleep(6)

    def step_repoint(self, _, where):
        """The source's name leads to another cluster with the same topics, to this one, or to the source again."""
        migration = self.migration
        # Until it has a topic, a mirror takes whichever cluster answers.
        if migration.follows and not migration.seen:
            return
        if where == "stranger" and not migration.stranger:
            migration.stranger = Source(self.world[STRANGER])
            migration.stranger.purge("log", migration.stranger.ends("log"))
        migration.repointed = True
        point_at({"stranger": self.world[STRANGER], "here": migration.home, "source": migration.source.machine}[where])
        # That ends the connections.
        for each in filter(None, (migration.source, migration.stranger)):
            each.stop()
            each.start()
        time.sleep(6)

    # --- the rules ----------------------------------------------------------------------------

    def check_copies(self):
        """Whatever has been read here stays, unless the source has removed that very record."""
        migration = self.migration
        if not migration or not migration.follows or not migration.has_home() or not self.calm or self.restored:
            return
        for topic in TOPICS:
            def gone(topic=topic):
                here = read(migration.home, topic)
                migration.seen |= {(topic, *place): value for place, value in (here or {}).items() if (topic, *place) not in migration.seen}
                return [place for place, value in migration.seen.items() if here is not None and place[0] == topic and
                        here.get(place[1:]) != value and value not in migration.purged and place[:2] not in self.excused]
            if not comes_true(lambda: not gone(), 2, pause=2):
                raise Broken(7, f"{gone()[:5]} are gone")
            if migration.seen.get((topic, 0, 0)) not in migration.purged and not self.has_lost(PLACES):
                self.check_retention(topic)

    def check_retention(self, topic):
        """Retention runs too seldom for a story, so this looks at the config with which it would remove the old records."""
        home = self.migration.home
        old = home.do("consume", topic, "--from-beginning", "--exit", "--count", 1, "--partition", 0, "--format", "%T %s\\n").said.split()
        configs = home.do("topic", "describe", topic, "--configs").said
        if len(old) == 2 and old[0].isdigit() and time.time() - int(old[0]) / 1000 > 30 * 86400 and old[1] not in self.migration.purged and \
                re.search(r"^cleanup\.policy\tdelete", configs, re.M) and re.search(r"^retention\.ms\t\d", configs, re.M):
            raise Broken(7, f"the old records of {topic} have got the retention of another topic")

    def conclude_following(self):
        """The promotion succeeds, at the latest after its advice to copy the topics again."""
        migration = self.migration
        self.step_mirror(migration.home)
        self.check_copies()
        if migration.promoted or self.has_lost(PLACES):
            return
        self.local.how = {}
        done = self.step_promote(None)
        self.check_copies()
        if done.status and migration.disturbed:
            for topic in TOPICS:
                migration.home.do("topic", "delete", topic, "--now")
            migration.seen.clear()
            time.sleep(6)
            done = self.step_promote(None)
        if done.status:
            raise Broken(5, f"the promotion fails: {done.said}")

    def conclude_forwarding(self):
        """The target gets each acknowledged record, and once unless it has lost some."""
        migration = self.migration
        if "first" not in self.load.topics or ("first", 0) in self.starts or self.has_lost([("first", 0), ("first", 1)]):
            return
        migration.start(FORWARD + (("--resend",) if migration.rewound else ()))
        wanted = {value for number in range(2) for _, value, _ in self.load.acked["first", number]}

        def sent():
            return list((read(migration.source.machine, "sent.first") or {}).values())
        if not comes_true(lambda: wanted <= set(sent()), 90, pause=2):
            raise Broken(5, f"the target lacks {sorted(wanted - set(sent()))[:5]}: {migration.home.do('mirror', 'list').said}")
        if not migration.rewound and len(sent()) != len(set(sent())):
            raise Broken(2, "the target has a record twice")

    def conclude_migration(self):
        migration = self.migration
        if not migration or not migration.has_home():
            return
        migration.source.release()
        if migration.repointed:
            self.step_repoint(None, "source")
        if migration.follows:
            self.conclude_following()
        if migration.forwards:
            self.conclude_forwarding()
