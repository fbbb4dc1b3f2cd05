#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""replay.py DIR: runs in a machine. A compacted topic gets what Compact.java has written into Kafka's log. Its
last values go into DIR/values, and the partition's directory into DIR/ours-0 when the log was compacted.
The broker's meta.properties is copied, too.
"""
import json
import os
import shutil
import struct
import subprocess
import sys

from device_lib import (BATCH, DIR, kbroker, open_, records_of, topic, txn_abort, txn_begin,
                        txn_commit, txn_join)
from waits import comes_true


def written(path):
    """(kind, batch) of all that was appended"""
    with open(path, "rb") as stream:
        while header := stream.read(5):
            kind, length = struct.unpack(">ci", header)
            yield kind, stream.read(length)


def replay(node, path):
    fd, txn = open_(node, os.O_WRONLY, BATCH), None
    for kind, batch in written(path):
        if kind == b"T":
            txn = txn_begin(fd)
        elif kind == b"B":
            os.write(fd, batch)
        else:
            (txn_commit if kind == b"C" else txn_abort)(txn)
            txn_join(fd, -1)
            os.close(txn)
    os.close(fd)


def described():
    return json.loads(kbroker("partition", "describe", "ours", "0", "--json"))["partitions"][0]


def main():
    share = sys.argv[1]
    subprocess.run(("insmod", os.environ["KBROKER_MODULES"] + "/kbroker.ko"), check=True)
    os.makedirs(DIR)
    kbroker("broker", "start", "--dir", DIR, "--config", "log.cleaner.backoff.ms=50",
            # only what a checkpoint has noted is compacted
            "--config", "log.flush.offset.checkpoint.interval.ms=200")
    node = topic("ours", 1, "cleanup.policy=compact", "segment.bytes=16384", "min.cleanable.dirty.ratio=0", "delete.retention.ms=0",
                 "index.interval.bytes=512")
    replay(node, os.path.join(share, "written"))
    end = described()["log_end"]
    if not comes_true(lambda: described().get("compacted_end", 0) > end * 3 // 4):
        raise SystemExit(f"it is not compacted: {described()}")
    last = {record["key"]: record["value"] for record in records_of(node)}
    with open(os.path.join(share, "values"), "wb") as out:
        out.writelines(b"%s %s\n" % (key, value.strip()) for key, value in sorted(last.items()) if value is not None)
    kbroker("broker", "stop")
    shutil.copytree(os.path.join(DIR, "ours-0"), os.path.join(share, "ours-0"))
    shutil.copy(os.path.join(DIR, "meta.properties"), share)


main()
