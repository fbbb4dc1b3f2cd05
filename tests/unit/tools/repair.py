#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""repair.py KBROKER: "log check" reports each damage, and "repair" keeps all that is intact.

tests/system/log/repair_dir.py shows that the module works with the results. Prints TAP.
"""
import fcntl
import itertools
import json
import os
import re
import shutil
import struct
import subprocess
import sys
import tempfile
from pathlib import Path

from mkbroker import META, METADATA, Broker, crc32c, data, marker, topic_id, txn_log
from mklog import BLOCK, split, with_crc
from tap import equal, plan, say

WORK = Path(tempfile.mkdtemp())
TOP = WORK / "broker"
SIZE = len(data(0))
EMPTY, ONGOING, COMMIT, ABORT = range(4)
CLUSTER = "cluster.id=CCCCCCCCCCCCCCCCCCCCCA\n"


def kbroker(*words, stdin=subprocess.DEVNULL, **faults):
    done = subprocess.run(
        (sys.argv[1], *words), stdin=stdin, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
        errors="replace", check=False,
        env={"LD_PRELOAD": WORK / "bad_disk.so", **{name: str(n) for name, n in faults.items()}})
    return done.returncode, done.stdout


def repair(*words, **more):
    return kbroker("repair", "--dir", TOP, "--daemon-dir", WORK, *words, **more)


def expect(name, result, status, pattern):
    say(result[0] == status and re.search(pattern, result[1], re.S), name, *result)


def files(pattern="**/*"):
    return {path: path.read_bytes() for path in sorted(TOP.glob(pattern)) if path.is_file()}


def flip(path, position, bit=1):
    content = bytearray(path.read_bytes())
    content[position] ^= bit
    path.write_bytes(content)


def offsets(log="t-0"):
    """Of the committed records; a record at a wrong offset, or a warning, stays a text."""
    lines = kbroker("log", "dump", TOP / log, "--format", r"%o %s\n")[1].splitlines()
    return [int(match[1]) if (match := re.fullmatch(r"(\d+) value \1", line)) else line
            for line in lines]


def end():
    """The offset behind the log of t; None unless its segments and batches form one row."""
    at = 0
    for path, content in files("t-0/*.log").items():
        if int(path.stem) != at:
            return None
        for _, one in split(content):
            if struct.unpack_from(">q", one)[0] != at:
                return None
            at += struct.unpack_from(">i", one, 23)[0] + 1
    return at


def case(name, reported, kept, last, *words, status=1, **faults):
    """The check prints @reported. After the repair the log has @kept, and ends at @last."""
    check, done = kbroker("log", "check", TOP, **faults), repair("--yes", *words, **faults)
    after = kbroker("log", "check", TOP, **faults), repair(**faults)
    got = check[0], done[0], after[0][0], after[1][0], offsets(), end()
    say(got == (status, 0, 0, 0, list(kept), last) and re.search(reported, check[1], re.S) and
        not files("journal.?") and not files("*-0/journal.*") and
        re.fullmatch(r"version=1\n((?!journal).*\n)*", (TOP / "meta.properties").read_text()),
        name, got, check[1], done[1], after[0][1])
    return done


def without(*lost, count=9):
    return [offset for offset in range(count) if offset not in lost]


def plain():
    return Broker(TOP, *([data(base + i) for i in range(3)] for base in (0, 3, 6)))


def crashed(**how):
    return Broker(TOP, [data(0), data(1)]).crash([data(i) for i in range(2, 9)], **how)


def command_line():
    broker = plain()
    before = files()
    expect("a sound directory", repair("--yes"), 0, "needs no repair")
    equal("stays as it is", files(), before)
    flip(broker.file(3), SIZE + 70)
    before = files()
    expect("a dry run", repair("--dry-run"), 0, "checksum.*keep 8 records.*abandon offsets 4 to 4")
    expect("as other commands spell it", kbroker("repair", "-n", TOP), 0, "nothing was changed")
    lost, = json.loads(repair("--dry-run", "--json")[1])["lost"]
    equal("as JSON", (lost["topic"], lost["first_offset"], lost["last_offset"]), ("t", 4, 4))
    expect("no terminal and no --yes", repair(), 1, "nothing was changed")
    expect("a wrong name", repair("--yes", "--accept-loss", "t/1"), 2, "TOPIC/PARTITION")
    expect("a full disk", repair("--yes", FREE_BYTES=1), 1, r"needs \S+ ?KiB of free space")
    expect("another directory", kbroker("repair", "--dir", WORK), 1, "not a broker.s directory")
    with open(TOP / ".lock", "wb") as lock:
        fcntl.lockf(lock, fcntl.LOCK_EX)
        expect("a running broker", repair("--yes"), 1, "in use.*broker stop")
    keyboard, terminal = os.openpty()
    os.write(keyboard, b"n\n Yes\n")
    expect("the answer no", repair(stdin=terminal), 1, r"\[y/N\].*nothing was changed")
    equal("none of these changes a file", files(), before)
    with open(TOP / ".reserve", "wb") as reserve:
        os.posix_fallocate(reserve.fileno(), 0, 1 << 16)
    os.utime(TOP, (1 << 32, 1 << 32))
    expect("the answer yes, with the reserve", repair(stdin=terminal, FREE_BYTES=1), 0, "repaired")
    equal("the damaged batch is set aside", list(files("__repair-0.deleted-*-stray/*").values()),
          [before[broker.file(3)][SIZE:2 * SIZE]])
    say(int(next(TOP.glob("__repair-*")).name.split("-")[2], 16) >> 16 >= 1000 << 32,
        "a clock that is behind does not shorten its stay")


def segments():
    for offset, position in itertools.product((0, 4, 5, 8), (0, 7, 9, 11, 12, 16, 17, 26, 70)):
        flip(plain().file(offset // 3 * 3), offset % 3 * SIZE + position,
             128 if position in (0, 12) else 2)
        case(f"a bit in byte {position} of batch {offset}",
             *(("its records are intact", without()) if position < 17 else
               (f"offsets {offset} to {offset} are lost", without(offset))), 9)
    flip(plain().file(3), 2 * SIZE + 15)
    case("a raised leader epoch", "leader epoch 1 instead of 0", without(), 9)
    for base, size in itertools.product((0, 3, 6), (-1, 0, 30, SIZE, SIZE + 70)):
        path, first = plain().file(base), base + max(size, 0) // SIZE
        os.truncate(path, max(size, 0))
        for each in files(f"t-0/{path.stem}.*") if size < 0 else ():
            each.unlink()
        case(f"segment {base} " + ("is removed" if size < 0 else f"has only {size} bytes"),
             f"offsets {first} to {base + 2} are lost", without(*range(first, base + 3)), 9)
    shutil.rmtree(plain().top / "t-0")
    case("a missing directory", "t-0: the directory is missing.*0 to 8 are lost", [], 9)
    broker = plain()
    broker.checkpoint("recovery-point", broker.ends | {"t": 5 << 30})
    case("more offsets than a segment can have", "are lost", without(), 5 << 30)
    plain().set_id("t", topic_id("other"))
    case("the directory of another topic", "another topic", [], 9)
    equal("is set aside", offsets(*TOP.glob("t-0.deleted-*-stray")), without())
    plain().file(4).write_bytes(data(4) + data(5))
    case("a segment that compaction had replaced", "end of the previous segment", without(), 9)
    for position in 16, 30:
        broker = Broker(TOP, [data(0), data(1, value=data(1) + data(2) + data(3)), data(2)])
        flip(broker.file(), SIZE + position)
        flip(broker.file(), SIZE + 31)
        case("batches within a damaged record stay there", "1 to 1 are lost", [0, 2], 3)
    path = Broker(TOP, [data(i) for i in range(150)]).file()
    whole = path.read_bytes()
    kept = [i for i, (at, one) in enumerate(split(whole)) if not BLOCK - len(one) < at < 2 * BLOCK]
    case("an unreadable block", "cannot read", kept, 150, BAD_INODE=path.stat().st_ino)
    say(whole in files("__repair-*/*").values(), "its file is set aside")
    broker = plain()
    broker.file(0).unlink()
    broker.checkpoint("log-start", {METADATA: 0, "t": 3})
    expect("deleted records are no loss", repair(), 0, "needs no repair")


def ages():
    """Retention goes by the time of a segment's file."""
    def repaired(path):
        for each in files():
            os.utime(each, (10 ** 9,) * 2)
        return repair("--yes")[0], path.stat().st_mtime - 10 ** 9

    flip(path := plain().file(3), SIZE + 70)
    equal("a segment that is copied keeps its time", repaired(path), (0, 0))
    path = plain().file(6)
    path.write_bytes(path.read_bytes() + b"junk")
    equal("so does one that is shortened", repaired(path), (0, 0))
    equal("a replay adds an hour at most", repaired(crashed().file()), (0, 3600))


def journal():
    crashed()
    case("an intact journal is replayed", "good", without(), 9, status=0)
    flip(crashed().top / "journal.0", 20)
    expect("a derived header, and a round of receipts", kbroker("log", "dump", TOP / "journal.0"),
           0, r"header is corrupt.*entries 0\n +receipt \w+\tlog t-0\towner \w+\tend 9\n$")
    case("that header costs nothing", "good", without(), 9, status=0)
    flip(crashed().top / "journal.0", 3 * BLOCK)
    before = files("journal.?")
    expect("a dump warns of a bad round", kbroker("log", "dump", TOP / "t-0"), 0, "may lack")
    case("which costs only its own batch", "journal is corrupt.*4 to 4 are lost", without(4), 9)
    equal("that is set aside", offsets(*TOP.glob("t-0.deleted-*-stray")), [4])
    equal("and so is the journal", [*files("__repair-*/journal.?").values()], [*before.values()])
    case("an unreadable round", "2 to 2 are lost", without(2), 9,
         BAD_INODE=(crashed().top / "journal.0").stat().st_ino)
    flip(crashed().top / "journal.0", 7 * BLOCK + 160)
    case("a receipt keeps the last offset in use", "8 to 8 are lost", without(8), 9)
    flip(crashed(idle=False).top / "journal.0", 7 * BLOCK)
    expect("a torn last round", kbroker("log", "dump", TOP / "journal.0"), 0, "wrong checksum")
    case("is only set aside", "warning.*set aside", without(8), 8, status=0)
    crashed(idle=False).marker_file().unlink()
    case("a missing marker file", "offsets 2 to 8 are only in the journal", without(), 9)
    (crashed().top / "meta.properties").write_text("version=1\n" + META)
    case("a stale one", "only in the journal", without(), 9)
    (crashed(owned=False).top / "meta.properties").write_text("version=1\n" + META)
    case("a stale one of no owner", "2 to 8 are lost", [0, 1], 9)
    equal("has its batches set aside", offsets(*TOP.glob("t-0.deleted-*-stray")), without(0, 1))
    broker = Broker(TOP, [data(0)]).crash([data(1, value=b"of a deleted topic")], owned=False)
    broker.file().write_bytes(data(0) + data(1))
    broker.marker_file().write_bytes(struct.pack(">ii", 5, ~5))
    case("the marker file of another topic", "good", [0, 1], 2, status=0)
    commit = data(0, key=b"\0\1\0\1g\0\1t\0\0\0\0", value=struct.pack(">hq", 3, 7))
    for pattern in "journal.?", "**/journal.*":
        Broker(TOP, [data(0)], __consumer_offsets=[[commit]]).crash([data(1)])
        for path in files(pattern):
            path.unlink()
        case(f"without {pattern}, a group tells the end", "journal in .* is missing", [0], 7)


def two_transactions(first, second):
    """The marker of the first one is damaged."""
    broker = Broker(TOP, [data(0, 5), marker(1, 5, first), data(2, 5), marker(3, 5, second)])
    broker.aborts((5, 2, 3) if first else (5, 0, 1))
    flip(broker.file(), SIZE + 70)
    return broker


def two_producers():
    broker = Broker(TOP, [data(0, 5), data(1, 6), marker(2, 6, False)],
                    [data(3, 6), marker(4, 5, True), marker(5, 6, True)])
    os.truncate(broker.file(), 2 * SIZE)


def transactions():
    two_transactions(False, True)
    case("a lost abort stays one", "1 to 1 are lost", [2], 4)
    two_transactions(True, False)
    case("a lost commit stays one", "1 to 1 are lost", [0], 4)
    two_transactions(False, True).file(0, "txnindex").unlink()
    expect("and is named", case("an unknown outcome is an abort", "are lost", [2], 4), 0,
           "abort the records of producer 5 from offset 0 to 0, whose outcome is unknown")
    for mark in False, True:
        broker = two_transactions(mark, True)
        broker.file(0, "txnindex").unlink()
        broker.file(0, "abortsum").unlink()
        if mark:
            broker.file(0, "committed").touch()
        case("only a mark proves that none was aborted", "are lost", [0] * mark + [2], 4)
    two_producers()
    case("also with more transactions than lost offsets", "2 to 2 are lost", [3], 6)
    flip(Broker(TOP, [data(0, 5)]).crash([data(1), marker(2, 5, True)]).top / "journal.0", BLOCK)
    case("a lost record ends no transaction", "1 to 1 are lost", [0], 3)


def decided(*states, **how):
    """The second of three transactions has lost its marker, and the others were aborted."""
    broker = Broker(TOP, [data(0, 5), marker(1, 5, False), data(2, 5), marker(3, 5, True),
                          data(4, 5), marker(5, 5, False)],
                    __transaction_state=txn_log(*states, **how))
    flip(broker.file(), 2 * SIZE + len(marker(1, 5, False)) + 70)


def lose_last_marker():
    Broker(TOP, [data(0, 5)], __transaction_state=txn_log((COMMIT, 1, 1), version=2)).crash(
        [marker(1, 5, True)])
    for path in files("journal.?"):
        path.unlink()


def decisions():
    def txn(decision, delay):
        return [(ONGOING, 0, delay), (decision, 0, delay), (decision + 2, 0, delay)]

    first = [(EMPTY, 0, -9), *txn(ABORT, -1)]
    for name, states, how, kept, unknown in (
            ("a commit between aborts", first + txn(COMMIT, 1) + txn(ABORT, 2), {}, [2], False),
            ("an abort before a commit", first + txn(ABORT, 1) + txn(COMMIT, 2), {}, [], False),
            ("a commit behind a hole", first + [None] + txn(COMMIT, 2), {}, [], True),
            ("a commit without a past", txn(COMMIT, 2), {}, [], True),
            ("two in one millisecond", first + txn(COMMIT, 0) + txn(ABORT, 0), {}, [], True),
            ("a clock that went back", first + txn(ABORT, -5) + txn(COMMIT, 2), {}, [], True),
            ("version 2", [(COMMIT, 1, 1), None, (ABORT, 2, 2)], {"version": 2}, [2], False),
            ("a device", [(COMMIT, 0, 1), (ABORT, 1, 2)], {"name": b"__kbroker-x"}, [2], False),
            ("a deleted topic's", [(COMMIT, 0, 1)], {"name": b"__kbroker-owed:x"}, [], True)):
        decided(*states, **how)
        done = case(f"the coordinator's log: {name}", "3 to 3 are lost", kept, 6, "--json")
        equal("only an unknown outcome is a loss",
              [(each["first_offset"], each["last_offset"]) for each in json.loads(done[1])["lost"]
               if each.get("producer_id") == 5], [(2, 2)] * unknown)
    lose_last_marker()
    case("a marker behind an unknown end is appended", "may lack", [0], 2)


def transactional_ids():
    def written(offset, producer):
        body = data(offset, producer)[21:]
        return data(offset, producer)[:17] + with_crc(body[:30] + b"\0\1" + body[32:])

    states = [data(at, key=b"\0\0\0\1" + name, value=struct.pack(">hqh", 0, producer, epoch))
              for at, (name, producer, epoch) in enumerate(
                  ((b"a", 5, 0), (b"b", 6, 0), (b"a", 5, 1), (b"b", 6, 1)))]
    broker = Broker(TOP, [written(0, 5), written(1, 6), marker(2, 5, True), marker(3, 6, True)],
                    __transaction_state=[states])
    flip(broker.file(topic="__transaction_state"), -2)
    case("a lost producer epoch", "3 to 3 are lost", [0, 1], 4)
    expect("deletes only its transactional id",
           kbroker("log", "dump", TOP / "__transaction_state-0", "--format", r"%o %k %S\n"), 0,
           r"\n2 ....a 12\n4 ....b -1\n$")


def lose_metadata():
    shutil.rmtree(plain().top / f"{METADATA}-0")


def lose_id():
    crashed()
    shutil.rmtree(TOP / f"{METADATA}-0")
    (TOP / "t-0/partition.metadata").write_bytes(b"")


def moved_directories():
    shutil.copytree(plain().top / "t-0", TOP / "t-copy-0")
    expect("a copy of a log becomes no topic", repair(), 0, "needs no repair")
    (plain().top / "t-0").rename(TOP / "t-0.bak")
    expect("a renamed log is not given up", repair("--yes"), 1, "t-0.bak has this log")
    (TOP / "t-0").symlink_to(TOP / "t-0.bak")
    expect("a link fails the check", kbroker("log", "check", TOP), 1, "symbolic link")
    expect("and is left", repair("--yes"), 1, "replace the link")
    (TOP / "t-0").unlink()
    case("unless the loss is accepted", "is missing", [], 9, "--accept-loss", "t/0")


def metadata():
    lose_id()
    case("a topic whose id is lost everywhere", "t-0: .* no topic", without(), 9)
    lose_metadata()
    (TOP / ".users").write_text(f"1\ndecoy {'A' * 43}\n")
    expect("with the least rights", case("a lost metadata log", "is missing", without(), 9), 0,
           "broker: set authorizer.*topic t: set the owner to root and the mode to 0600")
    path = Broker(TOP, [data(0)], u=[[data(0)]]).file(topic=METADATA)
    flip(path, -4)
    done = case("a damaged record of a topic", "u-0: .* no topic", [0], 1)
    equal("concerns only that one", set(re.findall(r"  (topic .|broker):", done[1])), {"topic u"})
    os.truncate(Broker(TOP, [data(0)], u=[[data(0)]]).file(topic=METADATA),
                split(path.read_bytes())[-1][0])
    expect("casts doubt on all before it", case("a lost record", "2 to 2 are lost", [0], 1), 0,
           "topic t: [^\n]* instead of 1000:1000 and 0666")
    (plain().top / "t-0").rename(TOP / "t-0-stray")
    expect("a stray directory comes back", repair("--yes"), 0, "rename it to t-0")
    equal("with its records", offsets(), without())


def tiered_logs():
    def tiered():
        broker = plain()
        rows = f"{METADATA} 0 0\nt 0 3\nt 1000000000 1\n"
        starts.write_text(f"0\n4\n{rows}{METADATA} 1 {crc32c(rows.encode())}\n")
        broker.file(0).unlink()
        return broker

    starts = TOP / "log-start-offset-checkpoint"
    tiered()
    expect("the log start of a tiered partition", kbroker("log", "check", TOP), 0, "good")
    expect("is no damage", repair(), 0, "needs no repair")
    flip(tiered().file(3), SIZE + 70)
    before = files()
    expect("a loss waits for the remote storage", repair("--yes"), 1,
           "remote storage may have.*location is not set.*--accept-loss t/0")
    equal("and nothing changes", files(), before)
    expect("unless it is accepted", repair("--yes", "--accept-loss", "t/0"), 0,
           "without reading the remote storage.*abandon offsets 4 to 4")
    equal("both starts stay", starts.read_bytes(), before[starts])
    shutil.rmtree(tiered().top / f"{METADATA}-0")
    expect("a topic whose configs are lost stays tiered", repair("--yes"), 0,
           "set remote.log.storage.location again.*topic t: set remote.storage.enable=true")


def small_files():
    for name, content in (("index", bytes(range(8))), ("snapshot", b"?")):
        plain().file(3, name).write_bytes(content)
        case(f"a wrong {name}", name, without(), 9)
    flip(plain().top / "t-0/partition.metadata", 30)
    case("a wrong topic id", "topic_id", without(), 9)
    path = plain().top / "t-0/partition.metadata"
    path.write_text(path.read_text(), newline="\r\n")
    case("the right one from an editor", "additional characters", without(), 9)
    flip(plain().top / "recovery-point-offset-checkpoint", 31)
    case("a wrong recovery point", "checkpoint: the file is corrupt", without(), 9, status=0)
    (plain().top / "log-start-offset-checkpoint").unlink()
    (TOP / "t-0/leader-epoch-checkpoint").write_text("0\n1\n0 2\n")
    case("lost log starts", "checkpoint: the file is missing", without(), 9, status=0)
    say("\nt 0 2\n" in (TOP / "log-start-offset-checkpoint").read_text(), "come from the epochs")
    for path in TOP.glob("*-checkpoint"):
        path.write_bytes(b"")
    case("emptied checkpoints", "checkpoint: the file is corrupt", without(), 9, status=0)
    say("\nt 0 2\n" in (TOP / "log-start-offset-checkpoint").read_text(), "undelete nothing")
    (crashed().top / "meta.properties").unlink()
    case("a lost meta.properties", "meta.properties: the file is missing", without(), 9)
    (plain().top / "meta.properties").write_text(
        "version=1\n" + re.sub("=(.*)", r'="\1"', META), "utf-16", newline="\r\n")
    case("one that an editor has saved", "the file is corrupt", without(), 9)
    equal("keeps its ids", (TOP / "meta.properties").read_text(), "version=1\n" + META)
    users = f"1\ndecoy {'A' * 43}\nSCRAM-SHA-256 4096 AAAA {'A' * 43} {'A' * 43} bob\n"
    for name, text in ("a damaged", users + "SCRAM-SHA-256 40"), ("an outdated", users):
        (plain().top / ".users").write_text(text)
        crc = crc32c(b"the last one")
        (TOP / "users.required").write_bytes(struct.pack(">III", crc, 1, crc ^ 1 ^ 0xFFFFFFFF))
        expect(f"{name} .users is left", repair("--yes"), 1, "--accept-loss users")
        case("until that is accepted", r"\.users is corrupt", without(), 9, "--accept-loss", "users")
        equal("its whole lines stay", (TOP / ".users").read_text(), users)


def deleted_topics():
    name = "deleted-019b4d1c2a3f0007"
    old = (f"version=1\nname=u\nid={'A' * 22}\npartitions=1\nreplication.factor=1\nuid=0\ngid=0\n"
           "mode=384\nkeep.ms=9\nconfig.retention.ms=9\nlog.0=0 9\n")
    for text in old, f"keep.ms={crc32c(old.encode()):010d}\n{old}":
        log = shutil.copytree(plain().top / "t-0", TOP / f"u-0.{name}-stray")
        (TOP / name).write_text(text)
        expect("a sound deleted topic", repair(), 0, "needs no repair")
        max(log.glob("*.log")).unlink()
        case("its lost segment", "stray: offsets 6 to 8 are lost", without(), 9)
        flip(TOP / name, text.index("gid"))
        case("its damaged file", "corrupt, so u/0 can only be copied", without(), 9)
        equal("its other records stay", offsets(log), without(6, 7, 8))


def node():
    flip(crashed(owned=False).top / "journal.0", 3 * BLOCK)
    (TOP / "meta.properties").write_text("version=2\nnode.id=3\ncluster.id=CCC")
    expect("half a cluster id shows a node", repair("--yes"), 1, "--daemon-dir")
    (TOP / ".broker-epoch").write_text("1\n")
    (TOP / "meta.properties").unlink()
    expect("a node never becomes standalone", repair("--yes"), 1, "--daemon-dir")
    (WORK / "daemon.conf").write_text(f"{CLUSTER}node.id=3\nbroker.dir={TOP}\n")
    before = files("t-0/*") | files("journal.?")
    expect("it leaves lost records to the cluster", repair("--yes"), 1, "--accept-loss t/0")
    equal("with log and journal as they were", files("t-0/*") | files("journal.?"), before)
    say(re.fullmatch(f"version=3\nnode.id=3\n.*\n{CLUSTER}", (TOP / "meta.properties").read_text()),
        "its ids come from the daemon")
    case("a loss that is accepted", "cluster copies", without(4), 9, "--accept-loss", "t/0")
    (WORK / "daemon.conf").unlink()


def much_damage():
    broker = plain().crash([data(i) for i in range(9, 13)], base=6, owned=False)
    flip(broker.file(0), 2 * SIZE + 70)
    os.truncate(broker.file(3), 30)
    flip(broker.file(6), 70)
    for block in 2, 4:
        flip(TOP / "journal.0", block * BLOCK)


def interruptions():
    def outcome():
        return (repair("--yes")[0], kbroker("log", "check", TOP)[0], offsets(), end(),
                [*files("t-0.deleted-*/*.log").values()], files("journal.?"))

    for name, damage, fault in (
            ("segments and journal", much_damage, "KILL_AT"),
            ("segments and journal", much_damage, "FAIL_AT"),
            ("a missing marker file", lambda: crashed().marker_file().unlink(), "KILL_AT"),
            ("a lost commit", lambda: two_transactions(True, False), "KILL_AT"),
            ("a last marker", lose_last_marker, "KILL_AT"),
            ("two open transactions", two_producers, "KILL_AT"),
            ("a lost topic id", lose_id, "KILL_AT"),
            ("the metadata log", lose_metadata, "KILL_AT")):
        damage()
        wanted, wrong = outcome(), []
        for step in itertools.count(1):
            damage()
            if not repair("--yes", **{fault: step})[0]:
                break
            if (got := outcome()) != wanted:
                wrong.append((step, got))
        say(wanted[:2] == (0, 0) and step > 10 and not wrong,
            f"{name}: the same result with {fault} each of {step - 1} steps", wanted, *wrong[:3])


def main():
    try:
        subprocess.run(("cc", "-shared", "-fPIC", "-o", WORK / "bad_disk.so",
                        Path(__file__).with_name("bad_disk.c")), check=True)
        for part in (command_line, segments, journal, transactions, metadata, small_files, node,
                     decisions, transactional_ids, deleted_topics, moved_directories,
                     tiered_logs, ages, interruptions):
            part()
    finally:
        shutil.rmtree(WORK)
    return plan()


if __name__ == "__main__":
    sys.exit(main())
