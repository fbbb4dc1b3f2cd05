# SPDX-License-Identifier: GPL-2.0-only
"""The steps of a story that run "kbroker work" on the load's records, with each key in order, and that pause and purge the queue."""
import contextlib
import os
import pathlib
import signal
import threading
import time

from cluster_nodes import ROOT
from load import key_of
from rules import Broken
from waits import comes_true

GROUP = "crew"
# Each command notes its job here when it begins. It then takes some time, so that accidents meet jobs that are held.
BEGUN, SAID = pathlib.Path(ROOT, "jobs"), pathlib.Path(ROOT, "workers")
COMMAND = "sh", "-c", f'read -r job; echo "$job" >>{BEGUN}; sleep 0.3'
RESTART_SECONDS = 2
PATIENCE = 120


def begun():
    """The values of the jobs, by the number of their first delivery"""
    return {value: number for number, value in enumerate(dict.fromkeys(BEGUN.read_text(encoding="ascii").split()))}


class Crew(threading.Thread):
    """Runs a worker at a machine, and starts it again when it ends, as its unit would."""

    def __init__(self, machine, topic):
        super().__init__(daemon=True)
        self.machine, self.topic, self.ended = machine, topic, threading.Event()
        self.start()

    def run(self):
        process = None
        with open(SAID, "ab") as said:
            while not self.ended.is_set():
                if (not process or process.poll() is not None) and self.machine.has_broker():
                    process = self.machine.begin(["work", self.topic, "--group", GROUP, "-j", "2", "--", *COMMAND], stdout=said)
                self.ended.wait(RESTART_SECONDS)
        if process and process.poll() is None:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()

    def stop(self):
        self.ended.set()
        self.join()


class WorkerSteps:
    """A part of Story"""

    def step_work(self, machine, topic):
        if topic not in self.load.topics:
            return
        BEGUN.touch()
        configs = "--config", "share.order.by.key=true", "--config", "share.delivery.count.limit=1000"
        if self.crews or not self.command(machine, ["group", "alter", GROUP, *configs]).status:
            self.crews.append(Crew(machine, topic))

    def jobs_of(self, topics):
        return {place: [value for _, value, _ in self.load.acked[place]] for place in self.load.partitions() if place[0] in topics}

    def step_clear(self, machine):
        """The queue is paused, jobs pile up, they are purged, and it goes on."""
        topics = {crew.topic for crew in self.crews} & self.load.topics.keys()
        if not self.calm or self.besides or self.forgetful or not topics:
            return
        with self.load.lock:
            paused = not self.command(machine, ["group", "pause", GROUP]).status
            time.sleep(1)
            before = {value for values in self.jobs_of(topics).values() for value in values}
            self.load.write_all()
            time.sleep(1)
            jobs = {value for values in self.jobs_of(topics).values() for value in values}
            if paused and (jobs - before) & begun().keys():
                raise Broken(2, "a queue that is paused delivers jobs")
            purged = not self.command(machine, ["group", "purge", GROUP]).status
            self.purged |= jobs
        self.command(machine, ["group", "resume", GROUP])
        time.sleep(3)
        if paused and purged and (jobs - before) & begun().keys():
            raise Broken(2, "jobs come after their queue was purged")

    def conclude_work(self):
        """The machines of the first workers may be gone, so each topic gets another one."""
        def undone():
            return sorted({value for values in jobs.values() for value in values} - self.purged - begun().keys())

        machine, topics = self.world.brokers()[0], {crew.topic for crew in self.crews} & self.load.topics.keys()
        if not topics:
            return
        self.command(machine, ["group", "resume", GROUP])
        self.crews += [Crew(machine, topic) for topic in topics]
        jobs = {place: values for place, values in self.jobs_of(topics).items() if place not in self.excused}
        if not comes_true(lambda: not undone(), PATIENCE, pause=2):
            self.tell(machine, ("group", "describe"), machine.do("group", "describe", GROUP))
            raise Broken(8, f"these jobs are not done: {undone()[:10]}")
        order = begun()
        self.note(f"the workers have done {len(order)} jobs")
        for place, values in jobs.items() if not self.forgetful else ():
            for key in set(map(key_of, values)):
                done = [value for value in values if key_of(value) == key and value in order]
                if done != sorted(done, key=order.get):
                    raise Broken(8, f"{place} has delivered the jobs of key {key} as {sorted(done, key=order.get)}")

    def end_work(self):
        for crew in self.crews:
            crew.stop()
        if self.crews:
            self.told += [f"worker: {line[:240]}" for line in SAID.read_text(encoding="utf-8", errors="replace").splitlines()[-14:]]
        for path in BEGUN, SAID:
            path.unlink(missing_ok=True)
