# SPDX-License-Identifier: GPL-2.0-only
"""Shared by the tests of backups: running the command, records of all kinds, and slowing a command down."""
import contextlib
import glob
import hashlib
import json
import os
import shutil
import subprocess
import time

from device_lib import (BATCH, DEV, DIR, RECORD, batch, batch_records, gzip_, kbroker, lz4, open_,
                        position, record, records_of, snappy, txn_abort, txn_begin, txn_commit,
                        zstd)
from tap import say

PLACE = "/var/lib/kbroker/backups"
CGROUPS = "/run/backup-cgroups"
MIB = 1 << 20


def call(*argv, **more):
    return subprocess.run(("kbroker", *argv), capture_output=True, text=True, errors="replace", check=False, **more)


def as_json(*argv):
    done = call(*argv, "--json")
    if done.returncode:
        raise RuntimeError(f"kbroker {' '.join(argv)}: {done.stderr}")
    return json.loads(done.stdout)


def ends_with(name, status, argv, *words):
    """The command exits with that status, and each of the words is in its output."""
    done = call(*argv)
    text = done.stdout + done.stderr
    say(done.returncode == status and all(word in text for word in words), name, f"status {done.returncode}\n{text}")
    return text


def fresh_broker(*configs):
    """The broker loses its disk, and an empty one starts."""
    kbroker("broker", "stop")
    shutil.rmtree(DIR)
    os.makedirs(DIR)
    kbroker("broker", "start", "--dir", DIR, *(word for config in configs for word in ("--config", config)))


def contents(path):
    return [(r["offset"], r["timestamp"], r["key"], r["value"], r["headers"]) for r in records_of(path)]


def extent(path):
    fd = os.open(path, os.O_RDONLY)
    try:
        at = position(fd)
        return at["log_start"], at["high_watermark"]
    finally:
        os.close(fd)


def state_of(name, root=DEV):
    """For each partition: log start, end and records"""
    paths = [f"{root}/{name}/{number}" for number in range(len(os.listdir(f"{root}/{name}")) - 1)]
    return [(*extent(path), contents(path)) for path in paths]


def write(path, format_, *pieces):
    fd = open_(path, os.O_WRONLY, format_)
    try:
        for piece in pieces:
            os.write(fd, piece)
    finally:
        os.close(fd)


def all_codecs(path, tag=b"codec"):
    values = [tag + b" %d " % number + b"x" * 100 for number in range(5)]
    plain = batch_records(values, b"key", ((b"h", b"v"), (b"null", None)))
    packed = (plain, gzip_(plain), snappy(plain), lz4(plain), zstd(plain))
    write(path, BATCH, *(batch(values, records=data, attributes=codec) for codec, data in enumerate(packed)))


def transaction(path, values, commit):
    fd = open_(path, os.O_WRONLY, RECORD)
    txn = txn_begin(fd)
    for value in values:
        os.write(fd, record(value, key=value))
    (txn_commit if commit else txn_abort)(txn)
    os.close(txn)
    os.close(fd)


def bulk(path, mebibytes, timestamp=None):
    """Batches of one record each, which differ in their offsets"""
    one = batch([os.urandom(MIB // 2 - 100)], timestamp=timestamp)
    write(path, BATCH, *[one * 2] * mebibytes)


def objects(place=PLACE):
    return sorted(glob.glob(f"{place}/records/*/*/*.log"))


def manifests(place=PLACE):
    return sorted(glob.glob(f"{place}/backups/[0-9]*.jsonl"), key=lambda path: int(os.path.basename(path).split("-")[0]))


def edit_manifest(path, change):
    """change() gets the list of its lines, as JSON."""
    with open(path, "r+b") as file:
        lines = [json.loads(line) for line in file.readlines()[:-1]]
        change(lines)
        text = "".join(json.dumps(line, separators=(",", ":")) + "\n" for line in lines).encode()
        file.seek(0)
        file.write(text + b'{"sha256":"%s"}\n' % hashlib.sha256(text).hexdigest().encode())
        file.truncate()


def flip(path):
    with open(path, "r+b") as file:
        file.seek(66)
        byte = file.read(1)
        file.seek(66)
        file.write(bytes((byte[0] ^ 1,)))


def now_ms():
    return int(time.time() * 1000)


@contextlib.contextmanager
def slowed(*argv, rate="1M", broker=()):
    """The command, running under a quota: ten seconds' worth at once, then `rate` a second. Its hurry() lifts that."""
    if not os.path.ismount(CGROUPS):
        os.makedirs(CGROUPS, exist_ok=True)
        subprocess.run(("mount", "-t", "cgroup2", "none", CGROUPS), check=True)
    os.makedirs(f"{CGROUPS}/slow", exist_ok=True)
    kbroker(*broker, "quota", "set", "--cgroup", "/slow", "--producer-byte-rate", rate, "--consumer-byte-rate", rate)
    process = subprocess.Popen(("sh", "-c", f'echo 0 >{CGROUPS}/slow/cgroup.procs && exec kbroker "$@"', "sh", *broker, *argv),
                               stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    process.hurry = lambda: call(*broker, "quota", "remove", "--cgroup", "/slow")
    try:
        yield process
    finally:
        process.kill()
        process.communicate()
        process.hurry()
        os.rmdir(f"{CGROUPS}/slow")
        subprocess.run(("umount", CGROUPS), check=True)


def finishes(name, process, status=0, *words):
    process.hurry()
    text = process.communicate(timeout=200)[0]
    say(process.returncode == status and all(word in text for word in words), name, f"status {process.returncode}\n{text}")
    return text
