# SPDX-License-Identifier: GPL-2.0-only
"""A job is a build, a suite, or one test in one kind of machine."""
import dataclasses
import shlex

from .catalog import Row, Test
from .counts import Count


@dataclasses.dataclass(frozen=True)
class Machine:
    """The kind of machine that a test gets. Only the user-mode kernel has a choice of clocks."""
    kernel: str
    clock: str = "real"
    leaks: bool = False
    environment: tuple[str, ...] = ()

    def label(self) -> str:
        real = self.kernel == "uml" and self.clock == "real"
        return "+".join((self.kernel, *["real"] * real, *["leaks"] * self.leaks, *self.environment))

    def options(self) -> list[str]:
        clock = ["--clock", self.clock] * (self.kernel == "uml")
        return ["--on", self.kernel, *clock, *["--leaks"] * self.leaks]


@dataclasses.dataclass
class Job:
    name: str
    when: str       # its tier, or "build"
    needs: list[str]

    def emulates(self) -> bool:
        """Returns whether it runs virtual machines, or a user-mode kernel with two processors."""
        raise NotImplementedError

    def alone(self) -> bool:
        """Returns whether no other job may run beside it."""
        return False

    def repeat(self) -> str:
        """Returns the command that runs this job alone."""
        raise NotImplementedError


@dataclasses.dataclass
class CommandJob(Job):
    """A build or a suite, which runs on the host."""
    row: Row

    @classmethod
    def of(cls, row: Row) -> CommandJob:
        return cls(row.name, row.when, row.needs, row)

    def emulates(self) -> bool:
        command = self.row.command
        return "--kernel" in command or command[0].startswith(
            ("tests/compat/platforms/deb/", "tests/compat/platforms/distributions/",
             "tests/system/make/"))

    def alone(self) -> bool:
        # These keep two or three processors busy, and miss their deadlines with a part of one.
        return self.row.command[0].startswith(("tests/faults/machines/", "tests/faults/races/"))

    def repeat(self) -> str:
        if self.when == "long":     # Its name may stand for another kernel after a change.
            return shlex.join(self.row.command)
        return f"tests/run {self.name}"


@dataclasses.dataclass
class TestJob(Job):
    test: Test
    machine: Machine

    def emulates(self) -> bool:
        return self.machine.kernel != "uml"

    def timeout(self) -> int:
        return self.test.timeout * (3 if self.emulates() else 1)

    def repeat(self) -> str:
        return shlex.join((*self.machine.environment, "tests/run", *self.machine.options(),
                           self.test.path))


@dataclasses.dataclass
class Outcome:
    count: Count
    text: str
    seconds: float = 0
    cpu: float = 0
    cannot: str = ""    # the reason why this host cannot do the job
