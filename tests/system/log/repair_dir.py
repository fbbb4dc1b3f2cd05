#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""The module works with what "kbroker repair" leaves. tests/unit/tools/repair.py has more cases."""
import json
import os
import shutil
import subprocess
from pathlib import Path

from device_lib import DEV, DIR, kbroker, lines_of, run, topic, txn_abort, txn_begin, txn_commit
from tap import equal, say
from waits import comes_true

TOP = Path(DIR)
MARKER_BYTES = 78


def start():
    kbroker("broker", "start", "--dir", DIR,
            "--config", "log.flush.offset.checkpoint.interval.ms=3600000")


def write(name, numbers):
    with open(f"{DEV}/{name}/0", "wb", buffering=0) as node:
        for number in numbers:
            node.write(b"<%d> %s\n" % (number, b"." * 2000))


def read(name, *options):
    """The numbers of the records, which are also their offsets"""
    lines = kbroker("consume", name, "--from-beginning", "--exit", "--quiet", "--format",
                    r"%o %s\n", *options).splitlines()
    return [int(at) if text == f"<{at}>" else text for at, text, *_ in map(str.split, lines)]


def flip(path, text, shift=0):
    content = bytearray(path.read_bytes())
    content[content.index(text) + shift] ^= 1
    path.write_bytes(content)


def segments(name):
    return sorted(TOP.glob(f"{name}-0/*.log"))


def repair(*options):
    say(subprocess.run(("kbroker", "log", "check", DIR), capture_output=True).returncode,
        "the check fails")
    said = kbroker("repair", "--dir", DIR, "--yes", *options)
    start()
    return said


def stop():
    kbroker("broker", "stop")
    say("needs no repair" in kbroker("repair", "--dir", DIR), "the broker leaves nothing to repair")


def gaps():
    topic("t", 1, "segment.bytes=16384")
    write("t", range(40))
    equal("a group reads all records", read("t", "--group", "g"), list(range(40)))
    busy = subprocess.run(("kbroker", "repair", "--dir", DIR), capture_output=True, text=True)
    say(busy.returncode == 1 and "in use" in busy.stderr, "a running broker is left alone", busy)
    stop()
    files = segments("t")
    bases = [int(path.stem) for path in files]
    flip(files[1], b"<%d>" % (bases[1] + 1))
    for path in files[0], files[3], files[-1]:
        path.unlink()
    repair()
    kept = [bases[1], *range(bases[1] + 2, bases[3]), *range(bases[4], bases[-1])]
    equal("the intact records keep their offsets", read("t"), kept)
    write("t", (40, 41))
    equal("no offset is used again", read("t"), kept + [40, 41])
    equal("the group skips nothing", read("t", "--group", "g"), [40, 41])
    say("__repair" in kbroker("topic", "list", "--deleted"), "the broker knows what is set aside")


def transactions():
    node = topic("x")
    fd = os.open(node, os.O_WRONLY)
    for number, finish in enumerate((txn_abort, txn_commit, txn_abort, txn_commit, txn_commit)):
        txn = txn_begin(fd)
        os.write(fd, b"<%d>\n" % (2 * number))
        finish(txn)
        os.close(txn)
    os.close(fd)
    write("x", [10])
    stop()
    for number in 0, 2, 8:
        flip(segments("x")[0], b"<%d>" % number, MARKER_BYTES)
    for path in *TOP.glob("__consumer_offsets-*/*.log"), *TOP.glob("__transaction_state-*/*.log"):
        os.truncate(path, max(path.stat().st_size - 1, 0))
    repair()
    equal("transactions end as their lost markers did", read("x"), [2, 6, 8, 10])
    equal("groups work after a loss in their topic", read("x", "--group", "g"), [2, 6, 8, 10])


def journal():
    sizes = {}
    for name in "a", "b":
        topic(name)
        write(name, range(50))
        sizes[name] = len(segments(name)[0].read_bytes().rstrip(b"\0")) + 1
    for name in sizes:
        write(name, range(50, 55))
    kbroker("broker", "stop", "--crash")
    for name, size in sizes.items():
        os.truncate(segments(name)[0], size)
    next(TOP.glob("b-0/journal.*")).unlink()
    file = next(path for path in TOP.glob("journal.?") if b"<52>" in path.read_bytes())
    flip(file, b"<52>", -(file.read_bytes().index(b"<52>") % 4096))
    repair()
    equal("a bad round costs only its record", read("a"), [*range(52), 53, 54])
    equal("a lost marker file costs nothing", read("b"), list(range(55)))
    kbroker("topic", "undelete", "a", "--partition", "0", "--as", "rescued")
    equal("the bad round's record was set aside", lines_of(f"{DEV}/rescued/0")[:4], b"<52>")


def metadata():
    kbroker("acl", "add", "alice", "read", "topic:t")
    kbroker("topic", "alter", "t", "--mode", "0666", "--config", "max.message.bytes=54321")
    kbroker("topic", "alter", "t", "--mode", "0640")
    before = read("t"), read("x")
    stop()
    last = segments("__cluster_metadata")[-1]
    os.truncate(last, last.stat().st_size - 1)
    repair()
    equal("a lost change brings no rights back", os.stat(f"{DEV}/t/0").st_mode & 0o777, 0o600)
    say("54321" in kbroker("topic", "describe", "t"), "the other configs stay")
    stop()
    shutil.rmtree(TOP / "__cluster_metadata-0")
    for name in "meta.properties", "log-start-offset-checkpoint", ".acls":
        (TOP / name).unlink()
    repair("--accept-loss", "acls")
    equal("the topics come back from their directories", (read("t"), read("x")), before)
    # The coordinator had lost its last record, so it has sent that marker again.
    write("x", [12])
    equal("and so do the groups", read("x", "--group", "g"), [12])
    say("StandardAuthorizer" in kbroker("broker", "describe", "--configs"), "ACLs are on")


def main():
    for part in gaps, transactions, metadata, journal:
        part()
    kbroker("broker", "alter", "--config", "deleted.topic.retention.ms=1",
            "--config", "log.retention.check.interval.ms=100")
    say(comes_true(lambda: not list(TOP.glob("__repair-*"))), "the damaged files expire")
    kept = json.loads(kbroker("topic", "list", "--deleted", "--json"))
    for name in {each["topic"] for each in kept if each.get("pinned")}:
        kbroker("topic", "discard", name, "--yes")
    say(comes_true(lambda: not list(TOP.glob("*-stray"))), "intact records can be discarded")
    stop()


run(main)
