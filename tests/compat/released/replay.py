# SPDX-License-Identifier: GPL-2.0-only
"""The state that each daemon of a fixture has after a replay of its log. The effect of a stored
command must never change, so check() compares it with what a released daemon made of that log.

replay.py RELEASE VERSION...: record it in VERSION/replayed.txt with the daemon of RELEASE, which
"build" has compiled.
"""
import hashlib
import os
import pathlib
import subprocess
import sys
import tempfile

from tap import equal
from versions import HERE, TOP

PROGRAM = "tools/tests/kbrokerd-replay"
BUILD = pathlib.Path(os.environ.get("KBROKER_BUILD", TOP / "build"))
HEADER = """# SPDX-License-Identifier: GPL-2.0-only
# The SHA-256 of each daemon's state after a replay of its log, by the code of release {}.
"""


def copy_daemons(disk, work):
    """Copy the daemons' directories out of a disk of kbroker-serve, which stays as it is."""
    image = work / "image"
    subprocess.run(("cp", "--sparse=always", disk, image), check=True)
    quiet = {"capture_output": True, "env": os.environ | {"PATH": "/usr/sbin:/sbin"}}
    # The status is 1 if it has changed the file system.
    done = subprocess.run(("e2fsck", "-y", "-E", "journal_only", image), check=False, **quiet)
    if done.returncode > 1:
        raise RuntimeError(f"cannot replay the journal of {disk}: {done.stdout}{done.stderr}")
    subprocess.run(("debugfs", "-R", f"rdump /daemon1 /daemon2 /daemon3 {work}", image),
                   check=True, **quiet)


def states_in(daemons, program):
    for log in sorted(daemons.glob("daemon*/raft")):
        said = subprocess.run(program, cwd=log.parent, stdout=subprocess.PIPE, check=True).stdout
        head, state = said.split(b"\n", 1)
        yield f"{log.parent.name} {head.decode()} {hashlib.sha256(state).hexdigest()}"


def states(name, directory, program):
    """Return a line for each daemon of the fixture that is unpacked in @directory."""
    top = pathlib.Path(directory)
    found = list(states_in(top, program))
    for disk in sorted([*top.glob("disk"), *top.glob("*/disk")]):
        with tempfile.TemporaryDirectory(dir=top) as work:
            copy_daemons(disk, pathlib.Path(work))
            found += [f"{disk.relative_to(top)}/{line}"
                      for line in states_in(pathlib.Path(work), program)]
    if len(found) != 3:
        raise RuntimeError(f"{name} should have three daemons: {found}")
    return [f"{name} {line}" for line in found]


def check(version, name, directory):
    """Call it before a daemon has opened the directory."""
    recorded = (HERE / version / "replayed.txt").read_text(encoding="ascii").splitlines()
    equal(f"{name}: a replay gives each daemon the recorded state",
          states(name, directory, BUILD / PROGRAM),
          [line for line in recorded if line.startswith(f"{name} ")])


def record(release, version):
    path, lines = HERE / version / "replayed.txt", []
    if subprocess.check_output(("git", "-C", HERE, "ls-files", path)):
        sys.exit(f"version {version} has its checksums, and they are never replaced")
    for archive in sorted(path.parent.glob("*.tar.xz")):
        name = archive.name.removesuffix(".tar.xz")
        if name.startswith(("cluster-", "serve-")) and name != "serve-1":
            with tempfile.TemporaryDirectory(dir="/var/tmp") as work:
                subprocess.run(("tar", "-C", work, "-xf", archive), check=True)
                lines += states(name, work, BUILD / "released" / release / PROGRAM)
    path.write_text(HEADER.format(release) + "".join(f"{line}\n" for line in lines), "ascii")


if __name__ == "__main__":
    for each in sys.argv[2:]:
        record(sys.argv[1], each)
