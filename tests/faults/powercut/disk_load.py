# SPDX-License-Identifier: GPL-2.0-only
"""The writers of tests/faults/powercut/disks, and the list of what they were acknowledged."""
import itertools
import random
import threading
import time
from collections.abc import Sequence

import store
from waits import comes_true

# Writers have come to rest if none was acknowledged for so long. A shorter time would find less, but nothing false.
QUIET_SECONDS = 0.15

Ack = dict[str, int]
writer_ids = itertools.count()


class Load:
    """WRITERS threads that write lines of SIZES to the partitions of a topic, until they are stopped or fail.

    Each acknowledgement is appended to ACKS, in the form that verify.judge() takes.
    """

    def __init__(self, broker: store.Broker, topic: str, acks: list[Ack], writers: int, sizes: Sequence[int],
                 seed: str) -> None:
        self.topic, self.acks, self.sizes = topic, acks, sizes
        self.counts = [0] * writers
        self.errors: list[Exception] = []
        self.stopping = False
        self.threads = [threading.Thread(target=self.work, args=(broker, n, next(writer_ids), seed), daemon=True)
                        for n in range(writers)]
        for thread in self.threads:
            thread.start()

    def work(self, broker: store.Broker, n: int, writer: int, seed: str) -> None:
        rng = random.Random(f"{seed} {writer}")
        partition = n % store.PARTITIONS
        try:
            write = broker.writer(self.topic, partition)
            try:
                while not self.stopping:
                    seq = self.counts[n]
                    offset = write(store.line(self.topic, writer, seq, 0, 1, rng.choice(self.sizes)), 1)
                    self.acks.append({"p": partition, "w": writer, "s": seq, "o": offset})
                    self.counts[n] += 1
            finally:
                write.close()
        except (OSError, RuntimeError) as error:
            self.errors.append(error)

    def advance(self, each: int) -> None:
        """Waits until each writer has so many more acknowledgements."""
        goals = [count + each for count in self.counts]
        done = comes_true(lambda: self.errors or all(count >= goal for count, goal in zip(self.counts, goals)), 120)
        if self.errors or not done:
            raise RuntimeError(f"the writers of {self.topic} do not get on: {self.errors or self.counts}")

    def settle(self) -> None:
        """Waits until the writers rest, or until it is plain that nothing holds them up."""
        first, seen = len(self.acks), -1
        while seen != len(self.acks) and len(self.acks) < first + 4 * len(self.threads):
            seen = len(self.acks)
            time.sleep(QUIET_SECONDS)

    def join(self) -> None:
        """Waits until each writer has stopped or failed."""
        if not comes_true(lambda: not any(thread.is_alive() for thread in self.threads), 120):
            raise RuntimeError(f"a writer of {self.topic} does not end")

    def __enter__(self) -> Load:
        return self

    def __exit__(self, *_: object) -> None:
        self.stopping = True
        self.join()
