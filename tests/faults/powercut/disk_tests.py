#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""The tests of tests/faults/powercut/disks (runs in the machine). Prints TAP.

They judge by acknowledgements and records alone, however the module syncs.

For a power cut all disks stop making anything stable. The writers run on until they rest, and all that they were
acknowledged by then must be in the image of that moment. The disks then continue, so that one run gives several
images. Afterwards each image is mounted, and a broker recovers it.
"""
import contextlib
import ctypes
import errno
import fcntl
import glob
import os
import re
import string
import subprocess
import sys
import time
import traceback
from collections.abc import Callable, Iterator, Sequence

import store
import verify
from disk_load import Ack, Load
from disks_lib import Disks, set_flushes
from layouts import LAYOUTS
from tap import diag, plan, say
from waits import comes_true, wait_for

MOUNT = "/run/disks"
BALLAST = f"{MOUNT}/ballast"
FIFREEZE, FITHAW = 0xC0045877, 0xC0045878
CHECKPOINT_MS = "log.flush.offset.checkpoint.interval.ms"
# Each partition has two writers, so that some always wait for the next sync.
WRITERS = 2 * store.PARTITIONS
# With segments of 64 KiB, small lines stay in the first one, and large ones begin a new one after about ten.
SMALL, LARGE = (10, 100, 300), (100, 3000, 9000, 12000)
# So many small writes of each writer make the module use its journal.
BUSY = 45


def libc(function: str, *arguments: object) -> None:
    """A call takes far less time under emulation than a program does."""
    if getattr(ctypes.CDLL(None, use_errno=True), function)(*arguments):
        raise OSError(ctypes.get_errno(), f"{function}: {os.strerror(ctypes.get_errno())}")


def sync_file_system() -> None:
    fd = os.open(MOUNT, os.O_RDONLY)
    try:
        libc("syncfs", fd)
    finally:
        os.close(fd)


class KernelLog:
    """The kernel's messages from now on"""

    def __init__(self) -> None:
        self.fd = os.open("/dev/kmsg", os.O_RDONLY | os.O_NONBLOCK)
        os.lseek(self.fd, 0, os.SEEK_END)
        self.lines: list[str] = []

    def matching(self, pattern: str) -> list[str]:
        with contextlib.suppress(BlockingIOError):
            while True:
                with contextlib.suppress(BrokenPipeError):  # Messages were overwritten.
                    self.lines.append(os.read(self.fd, 8192).decode(errors="replace").partition(";")[2].strip())
        return [line for line in self.lines if re.search(pattern, line)]


class Bench:
    """A layout on the disks, a broker on it, and all that the broker has acknowledged"""

    def __init__(self, disks: Disks, layout: str, seed: str) -> None:
        self.disks, self.layout, self.seed = disks, LAYOUTS[layout], seed
        self.names = dict(zip("ABC", disks.devices), MIB="64")
        self.broker = store.Broker(MOUNT)
        self.log = KernelLog()
        self.acks: dict[str, list[Ack]] = {}
        self.images: dict[str, dict[str, list[Ack]]] = {}
        self.opened = 0
        self.wrong: list[str] = []

    def shell(self, command: str) -> None:
        if not command:
            return
        names = self.names | {"CUT": str(self.opened)}
        done = subprocess.run(("sh", "-ec", command), env=os.environ | names, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True, check=False)
        if done.returncode:
            raise RuntimeError(f"{command}: {done.stdout.strip()}")

    @contextlib.contextmanager
    def mounted(self, prepare: str) -> Iterator[None]:
        with contextlib.ExitStack() as undo:
            self.shell(prepare)
            undo.callback(self.shell, self.layout.release)
            kind, device, options = (string.Template(word).substitute(self.names).encode() for word in self.layout.mount)
            libc("mount", device, MOUNT.encode(), kind, ctypes.c_ulong(0), options)
            undo.callback(libc, "umount", MOUNT.encode())
            yield

    @contextlib.contextmanager
    def running(self, prepare: str, *configs: str) -> Iterator[None]:
        with self.mounted(prepare):
            self.broker.start(*configs)
            try:
                yield
            finally:
                self.broker.stop()

    def fresh(self, *configs: str) -> contextlib.AbstractContextManager[None]:
        self.disks.erase()
        # The cuts are to test the broker, so all that mkfs wrote is made stable.
        return self.running(f"{self.layout.make}; sync $A $B $C", *configs)

    def create(self, topic: str) -> None:
        self.broker.create(topic, lazy=False)
        self.acks[topic] = []

    def load(self, topic: str, sizes: Sequence[int], writers: int = WRITERS) -> Load:
        return Load(self.broker, topic, self.acks[topic], writers, sizes, self.seed)

    def configure(self, config: str) -> None:
        store.run("kbroker", "broker", "alter", "--config", config)

    def save(self, name: str, share: float) -> None:
        self.images[name] = {topic: list(acks) for topic, acks in self.acks.items()}
        self.disks.save(name, share, f"{self.seed} {name}")

    def cut(self, name: str, load: Load, share: float = 0) -> None:
        """Keeps the image of a power cut under LOAD, which that share of the cached blocks survives."""
        with self.disks.held():
            load.settle()
            self.save(name, share)

    def judge(self, when: str, acks: dict[str, list[Ack]]) -> None:
        wrong = [sentence for topic in acks for sentence in verify.judge(self.broker, {"phase": topic, "acks": acks[topic]})]
        if len(wrong) > 2:
            wrong[2:] = [f"and {len(wrong) - 2} more faults, with {sum(map(len, acks.values()))} records acknowledged"]
        self.wrong += [f"{when}: {sentence}" for sentence in wrong]

    def recover(self) -> None:
        """Each image must have what was acknowledged before it, and take a new record unless it is full."""
        for name, acks in self.images.items():
            self.disks.load(name)
            self.opened += 1
            try:
                with self.running(self.layout.assemble):
                    self.judge(name, acks)
                    if not os.path.exists(BALLAST):
                        wrong = verify.write_on(self.broker, {"phase": list(acks)[-1]})
                        self.wrong += [f"{name}: {sentence}" for sentence in wrong]
            except (OSError, RuntimeError, TypeError) as error:
                self.wrong.append(f"{name}: {error}")


def cut(bench: Bench) -> None:
    with bench.fresh("log.retention.check.interval.ms=500"):
        bench.create("first")
        with bench.load("first", SMALL) as load:
            load.advance(4)
            bench.cut("growing segments", load)
            load.advance(BUSY)
            if len(glob.glob(f"{bench.broker.directory}/first-*/journal.*")) != store.PARTITIONS:
                bench.wrong.append("not all partitions use the journal")
            bench.cut("records in the journal", load)
        with bench.load("first", SMALL, writers=1) as load:
            load.advance(5)
            bench.cut("one writer", load)
        bench.configure(f"{CHECKPOINT_MS}=200")
        bench.create("second")
        with bench.load("first", SMALL, writers=store.PARTITIONS), bench.load("second", LARGE) as load:
            load.advance(10)
            bench.cut("new segments, half of the cache written", load, share=0.5)
    bench.recover()


def control(bench: Bench) -> None:
    """The planted fault: the last disk of the layout is not told to flush."""
    device = bench.disks.devices[bench.layout.disks - 1]
    with bench.fresh():
        bench.create("first")
        set_flushes(device, False)
        try:
            with bench.load("first", SMALL) as load:
                load.advance(4)
                bench.cut("no flushes", load)
        finally:
            set_flushes(device, True)
    expect_loss(bench)


def fua(bench: Bench) -> None:
    """The planted fault: the journal's writes lose their sync, while flushes still work."""
    with bench.fresh():
        bench.create("first")
        with bench.load("first", SMALL) as load:
            load.advance(BUSY)
            with bench.disks.ignoring_fua():
                # A flush for another reason can save the records just before one of the cuts.
                for name in ("no FUA", "still no FUA"):
                    load.advance(3)
                    bench.cut(name, load)
    expect_loss(bench)


def expect_loss(bench: Bench) -> None:
    bench.recover()
    found = any(sentence.endswith(" is lost") for sentence in bench.wrong)
    bench.wrong = [] if found else ["no loss was found", *bench.wrong]


@contextlib.contextmanager
def frozen() -> Iterator[None]:
    fd = os.open(MOUNT, os.O_RDONLY)
    try:
        fcntl.ioctl(fd, FIFREEZE)
        try:
            yield
        finally:
            fcntl.ioctl(fd, FITHAW)
    finally:
        os.close(fd)


def freeze(bench: Bench) -> None:
    with bench.fresh():
        for topic, sizes, each in (("first", SMALL, BUSY), ("second", LARGE, 8)):
            bench.create(topic)
            with bench.load(topic, sizes) as load:
                load.advance(each)
                with frozen():
                    load.settle()
                    bench.save(f"snapshot under the {topic} load", share=1)
                load.advance(3)
                if topic == "second":
                    bench.cut("power cut after the thaw", load)
        bench.judge("after the thaw", bench.acks)
    bench.recover()


def has_room(action: Callable[[], object]) -> bool:
    try:
        action()
    except OSError as error:
        if error.errno != errno.ENOSPC:
            raise
        return False
    return True


def fill(fd: int) -> None:
    """Gives a file every block that its file system has left."""
    size = -1
    while size != os.fstat(fd).st_size:
        size = os.fstat(fd).st_size
        for step in (16 << 20, 1 << 20, 64 << 10, 4096):
            while has_room(lambda: os.posix_fallocate(fd, os.fstat(fd).st_size, step)):
                pass
        # This returns the blocks that were reserved in excess, and those of deleted files.
        sync_file_system()


def occupy(name: str, size: int) -> None:
    with open(f"{MOUNT}/{name}", "wb") as file:
        os.posix_fallocate(file.fileno(), 0, size)


def free(name: str) -> None:
    # XFS frees the blocks of a deleted file only later.
    os.truncate(f"{MOUNT}/{name}", 0)
    sync_file_system()


def write_until_full(bench: Bench, sizes: Sequence[int]) -> None:
    with bench.load("first", sizes) as load:
        load.join()
    bench.wrong += [f"a writer got {error!r} instead of ENOSPC" for error in load.errors
                    if getattr(error, "errno", None) != errno.ENOSPC]


def await_checkpoint(bench: Bench, started: float, ballast: int) -> None:
    """Has the broker try its first checkpoint, while no block is free."""
    def written() -> int:
        with contextlib.suppress(FileNotFoundError):
            return os.stat(f"{bench.broker.directory}/recovery-point-offset-checkpoint").st_mtime_ns
        return 0

    before = written()
    # The change needs some room, and the rest of that is taken away before the checkpoint is due.
    free("for the config")
    bench.configure(f"{CHECKPOINT_MS}={int((time.monotonic() - started + 3) * 1000)}")
    fill(ballast)
    if not comes_true(lambda: written() != before or bench.log.matching("cannot write the offset checkpoints"), 120):
        bench.wrong.append("the broker tries no checkpoint")


def full(bench: Bench) -> None:
    def writes() -> bool:
        with bench.load("first", LARGE) as load:
            wait_for(lambda: load.errors or min(load.counts) >= 3)
        return not load.errors and min(load.counts) >= 3

    with bench.fresh(f"{CHECKPOINT_MS}={2**31 - 1}", "log.retention.check.interval.ms=500"):
        started = time.monotonic()
        bench.create("first")
        occupy("for the writers", 2 << 20)
        occupy("for the config", 256 << 10)
        with open(BALLAST, "wb") as ballast:
            fill(ballast.fileno())
            free("for the writers")
            write_until_full(bench, (30000,))
            fill(ballast.fileno())
            write_until_full(bench, LARGE)
            if not bench.acks["first"]:
                bench.wrong.append("nothing was acknowledged before the disk was full")
            await_checkpoint(bench, started, ballast.fileno())
            bench.save("power cut on the full disk", share=0)
            bench.judge("on the full disk", bench.acks)
            bench.broker.stop()
            bench.broker.start()
            bench.judge("after a restart on the full disk", bench.acks)
            write_until_full(bench, (30000,))
        os.unlink(BALLAST)
        if not comes_true(writes):
            bench.wrong.append("writing does not resume when there is space")
        bench.save("power cut after there was space again", share=0)
    bench.recover()


def verdict(bench: Bench) -> None:
    bench.disks.erase()
    # The selftest wants 256 MiB.
    bench.names["MIB"] = "299"
    with bench.mounted(bench.layout.make), subprocess.Popen(
            ("kbroker", "selftest", "--dir", MOUNT, "--timeout", "10m"), stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
            text=True) as selftest:
        said = ""
        for line in selftest.stdout or ():
            said += line
            # The later steps add nothing to the verdict.
            if line.startswith("flushes"):
                selftest.terminate()
    if not re.search(f"^file system.*; it {bench.layout.verdict}", said, re.MULTILINE):
        bench.wrong.append(said)


ROWS = [name for name in LAYOUTS if name != "ext4-discard"]
KINDS = {
    "cut": (cut, ROWS, "power cuts lose no acknowledged record"),
    "full": (full, ["ext4", "ext4-discard", "xfs", "btrfs"], "a full disk refuses writers, and loses nothing"),
    "freeze": (freeze, ["ext4", "xfs", "btrfs"], "a snapshot has all that was acknowledged, and writing resumes"),
    "verdict": (verdict, ROWS, "kbroker selftest says what the table says"),
    "control": (control, ["ext4", "xfs-realtime"], "a loss is found if one disk gets no flushes"),
    "fua": (fua, ["ext4", "xfs"], "a loss is found if the journal's writes lose their sync"),
}
SETS = {kind: [f"{kind}:{name}" for name in layouts] for kind, (_, layouts, _) in KINDS.items()} | {
    "sample": ["cut:ext4", "cut:ext4-external-journal", "cut:ext4-no-journal", "cut:xfs-realtime",
               "full:xfs", "freeze:ext4", "verdict:ext4", "control:xfs-realtime", "fua:ext4"],
    "two": [f"cut:{name}" for name, layout in LAYOUTS.items() if layout.disks == 2] + ["control:xfs-realtime"],
}


def run(disks: Disks, test: str, seed: str) -> None:
    kind, _, layout = test.partition(":")
    function, _, claim = KINDS[kind]
    start = time.monotonic()
    bench = Bench(disks, layout, seed)
    try:
        function(bench)
    except (OSError, RuntimeError, subprocess.TimeoutExpired):
        bench.wrong.append(traceback.format_exc())
    bench.wrong += [f"the kernel complained: {line}" for line in bench.log.matching(os.environ["KB_COMPLAINTS"])[:3]]
    say(not bench.wrong, f"{test}: {claim}", "\n".join(bench.wrong))
    if bench.wrong:
        print("".join(f"# kernel: {line}\n" for line in bench.log.lines[-15:]), end="")
    print(f"# {sum(map(len, bench.acks.values()))} records, {len(bench.images)} images, "
          f"{time.monotonic() - start:.0f} s", flush=True)


def main() -> int:
    seed, *words = sys.argv[1:]
    tests = [test for word in words or KINDS for test in SETS.get(word, [word])]
    for test in tests:
        kind, _, layout = test.partition(":")
        if kind not in KINDS or layout not in LAYOUTS:
            sys.exit(f"no such test: {test} (kinds: {' '.join(KINDS)}; layouts: {' '.join(LAYOUTS)})")
    diag(f"Linux {os.uname().release}")
    os.makedirs(MOUNT)
    disks = Disks(3, without_fua=(2,))
    for test in tests:
        run(disks, test, seed)
    return plan()


if __name__ == "__main__":
    sys.exit(main())
