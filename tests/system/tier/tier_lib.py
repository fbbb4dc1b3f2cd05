# SPDX-License-Identifier: GPL-2.0-only
"""Shared by the tests of tiered storage: a broker with a store, its service, and numbered records.

A function with the parameter @node works on that node of cluster_nodes, and by default on the
standalone broker.
"""
import contextlib
import glob
import os
import pathlib
import shutil
import signal
import subprocess
import types

import device_lib
from backup_lib import PLACE, fresh_broker
from convergence import Object
from device_lib import BATCH, DEV, batch, kbroker, open_
from hold_lib import OFTEN, options
from network import in_namespace
from nlclient import K, Client, attr, u32
from s3_lib import MISSING, Proxy, Server, environment, find_rclone, write_config
from tap import aborted, diag, results, skip_all
from waits import TimedOut, comes_true, wait_for

LOCATION = "remote.log.storage.location"
URL, BUCKET, S3_CONFIG = "s3://bucket/site", f"{PLACE}/bucket/site", f"{PLACE}.conf"
# Records leave the disk as soon as they are saved, and stay in the store forever.
TIERED = {"remote.storage.enable": "true", "segment.bytes": 16384, "local.retention.ms": 1,
          "retention.ms": -1}
STATES = {number: name.removeprefix("KBROKER_REMOTE_STATE_").lower().replace("_", "-")
          for name, number in K.items() if name.startswith("KBROKER_REMOTE_STATE_")}
NUMBERS = ("leader", "leader_epoch", "log_start", "high_watermark", "log_end", "bytes", "segments",
           "last_stable_offset", "local_start", "remote_end", "remote_bytes", "remote_lag_bytes",
           "remote_lag_ms", "remote_lost_start", "remote_lost_end", "remote_state", "oldest_ms")


def command(*argv, node=None):
    return node.run(*argv) if node else kbroker(*argv)


def device(name, partition=0, node=None):
    return f"{f'/dev/{node.name}' if node else DEV}/{name}/{partition}"


# --- the service ------------------------------------------------------------

class Service:
    """A process of "kbroker tier run" with these further arguments. It starts at once."""

    all = []

    def __init__(self, *argv, node=None, env=None):
        where = ("--netns", node.net, "--broker", node.name) if node else ()
        self.argv, self.env = ("kbroker", *where, "tier", "run", *argv), env or environment(PLACE)
        self.path = pathlib.Path(f"/run/tier-{os.getpid()}-{len(Service.all)}.log")
        self.process = None
        Service.all.append(self)
        self.start()

    def start(self):
        with self.path.open("ab") as out:
            self.process = subprocess.Popen(self.argv, env=self.env, stdin=subprocess.DEVNULL,
                                            stdout=out, stderr=out)

    def stop(self, how=signal.SIGTERM):
        """Return its exit status."""
        self.process.send_signal(how)
        return self.process.wait(120)

    def kill(self):
        self.stop(signal.SIGKILL)

    def restart(self):
        self.kill()
        self.start()

    def log(self):
        return self.path.read_text(errors="replace")


@contextlib.contextmanager
def store():
    """Provide an empty PLACE. End all services afterwards, and show their logs after a failure."""
    shutil.rmtree(PLACE, ignore_errors=True)
    os.makedirs(PLACE)
    finished = False
    try:
        yield
        finished = True
    finally:
        for service in Service.all:
            service.kill()
            if not (finished and all(results)):
                diag("\n".join((" ".join(service.argv), *service.log().splitlines()[-40:])))
            service.path.unlink()
        Service.all.clear()
        shutil.rmtree(PLACE, ignore_errors=True)


def run(main, *configs):
    """The frame of a test: a broker whose store is the directory PLACE, main(service), the plan"""
    def framed():
        with store():
            fresh_broker(OFTEN, *configs)
            kbroker("broker", "alter", "--config", f"{LOCATION}={PLACE}")
            main(Service())
    device_lib.run(framed)


def run_s3(main, *configs):
    """The same with the store URL, whose files are in BUCKET. It calls main(service, proxy)."""
    def framed():
        with store():
            os.makedirs(f"{PLACE}/bucket")
            fresh_broker(OFTEN, *configs)
            kbroker("broker", "alter", "--config", f"{LOCATION}={URL}")
            with Server(PLACE) as server, Proxy(server) as proxy:
                write_config(S3_CONFIG, proxy.endpoint)
                try:
                    main(Service("--s3-config", S3_CONFIG), proxy)
                finally:
                    os.unlink(S3_CONFIG)
    if not find_rclone():
        skip_all(MISSING)
    device_lib.run(framed)


def each_part(*parts, given=()):
    """Call each function with its own name and @given, also after another one has failed."""
    for part in parts:
        try:
            part(part.__name__, *given)
        except Exception:
            aborted()


# --- topics and records -----------------------------------------------------

def tiered(name, *configs, partitions=1, more=(), node=None):
    """Create a topic with TIERED and these NAME=VALUE, and return its first partition's device."""
    merged = TIERED | dict(config.split("=", 1) for config in configs)
    command("topic", "create", name, "--partitions", str(partitions), *more,
            *options(*(f"{key}={each}" for key, each in merged.items())), node=node)
    return device(name, node=node)


def alter(name, *configs, node=None):
    command("topic", "alter", name, *options(*configs), node=node)


def value(offset):
    """The record that fill() writes at an offset has 200 bytes."""
    return b"%08d" % offset * 25


def values(first, end):
    return [value(offset) for offset in range(first, end)]


def numbered(first, end):
    return list(enumerate(values(first, end), first))


def lines(first, end):
    return b"".join(each + b"\n" for each in values(first, end))


def fill(name, count, partition=0, node=None, timestamp=None):
    """Append numbered records, and return the log's end. Each batch has 10, and a segment 70.

    @timestamp: milliseconds, or a function of a batch's first offset; the default is now.
    """
    path = device(name, partition, node)
    first = offsets(name, partition, node).log_end
    wait_for(lambda: os.path.exists(path))
    with open(open_(path, os.O_WRONLY, BATCH), "wb", buffering=0) as file:
        for at in range(first, first + count, 10):
            stamp = timestamp(at) if callable(timestamp) else timestamp
            file.write(batch(values(at, min(at + 10, first + count)), timestamp=stamp))
    return first + count


def offsets(name, partition=0, node=None):
    """Return the partition's attributes, as in offsets("t").local_start. Absent ones are None.

    remote_state is a word like "not-owner", and remote_start_unknown is true or false.
    """
    request = attr(K["KBROKER_A_PARTITION_TOPIC"], name) + \
        u32(K["KBROKER_A_PARTITION_INDEX"], partition)
    with contextlib.closing(in_namespace(node.net, Client) if node else Client()) as client:
        found = Object("PARTITION", client.ask(K["KBROKER_CMD_PARTITION_GET"], request)[0][1])
    at = {key: found.number(key.upper()) if found.all(key.upper()) else None for key in NUMBERS}
    at["remote_state"] = STATES.get(at["remote_state"])
    return types.SimpleNamespace(**at, remote_start_unknown=bool(found.all("REMOTE_START_UNKNOWN")))


def until(name, condition, partition=0, node=None, seconds=60):
    """Wait until condition(offsets()) is true, and return those attributes."""
    seen = [None]

    def holds():
        seen[0] = offsets(name, partition, node)
        return condition(seen[0])
    if not comes_true(holds, seconds):
        code = condition.__code__
        raise TimedOut(f"timed out at {code.co_filename}:{code.co_firstlineno}\n{name}: {seen[0]}")
    return seen[0]


def offloaded(name, offset, partition=0, node=None):
    """Wait until the records below the offset have left the disk, and return the attributes."""
    return until(name, lambda at: (at.local_start or 0) >= offset, partition, node)


def saved(name, offset, partition=0, node=None):
    """Wait until the store has the records below the offset, and return the attributes."""
    return until(name, lambda at: (at.remote_end or 0) >= offset, partition, node)


def in_state(name, state, partition=0, node=None):
    return until(name, lambda at: at.remote_state == state, partition, node)


def keep_local(name, node=None):
    """From now on, local retention removes no more than retention does."""
    alter(name, "local.retention.ms=-2", node=node)


def offload(name, *counts, node=None, timestamp=None):
    """Write so many records, and wait until they have left the disk. Each count ends an object."""
    for count in counts:
        offloaded(name, fill(name, count, node=node, timestamp=timestamp), node=node)


def both_tiers(name, remote, local, *configs, timestamp=None):
    """Create a topic with @remote records only in the store, and @local ones behind them."""
    path = tiered(name, *configs)
    offload(name, remote, timestamp=timestamp)
    keep_local(name)
    fill(name, local, timestamp=timestamp)
    return path


# --- the store --------------------------------------------------------------

def folders(place=PLACE):
    """Return the folders of the topics in the store."""
    return sorted(glob.glob(f"{place}/_tier/topics/*"))


def folder(name, place=PLACE):
    """Wait for the one folder of a topic with this name. The store must not be encrypted."""
    def named():
        return [path for path in glob.glob(f"{place}/_tier/topics/*/topic")
                if f'"{name}"' in pathlib.Path(path).read_text(errors="replace")]
    (path,) = wait_for(named)
    return os.path.dirname(path)


def objects(name=None, partition="*", place=PLACE):
    """Return the paths of a topic's objects, or of all topics' objects, sorted by their names."""
    top = folder(name, place) if name else f"{place}/_tier/topics/*"
    return sorted(glob.glob(f"{top}/{partition}/*.log"))


def backdate_objects(name):
    """Let each object have been uploaded at its newest timestamp, and the services notice it."""
    for path in objects(name):
        os.utime(path, (int(os.path.basename(path).split("-")[4]) / 1000,) * 2)
    for service in Service.all:
        service.restart()


def batches_of(path):
    """Return the bytes of an object without its table."""
    data = pathlib.Path(path).read_bytes()
    return data[:-24 * min(len(data) // 65536 + 1, 65)] if str(path).endswith(".v2.log") else data


def extent(path):
    """Return the first offset and the end of the batches in an object."""
    data, at, end = batches_of(path), 0, None
    while at < len(data):
        end = int.from_bytes(data[at:at + 8], "big") + int.from_bytes(data[at + 23:at + 27], "big")
        at += 12 + int.from_bytes(data[at + 8:at + 12], "big")
    return int.from_bytes(data[:8], "big"), end + 1


def first_stored(name, place=PLACE):
    """Return the first offset in the objects of a topic's partition 0, or None without objects."""
    firsts = []
    for path in objects(name, 0, place):
        with contextlib.suppress(FileNotFoundError):
            firsts.append(extent(path)[0])
    return min(firsts, default=None)
