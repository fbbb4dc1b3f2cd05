#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""Backups in S3, while requests fail: backup, verify, prune, log dump and restore. tests/unit/s3/run tests the store itself."""
import itertools
import os
import pathlib
import shutil
import signal
import subprocess

from backup_lib import PLACE, all_codecs, bulk, call, contents, fresh_broker, manifests, objects, state_of, transaction, write
from device_lib import LINES, run, topic
from s3_lib import KEY_ID, MISSING, SECRET, Proxy, Server, environment, error, find_rclone, write_config
from tap import equal, say, skip_all

URL, FILES, CONFIG = "s3://bucket/site", f"{PLACE}/bucket/site", f"{PLACE}.conf"
TOPICS = ("orders", "large")


def s3(*argv):
    return call(*argv, "--s3-config", CONFIG, env=environment(PLACE))


def ends(name, status, argv, *words):
    done = s3(*argv)
    text = done.stdout + done.stderr
    say(done.returncode == status and all(word in text for word in words) and SECRET not in text, name,
        f"status {done.returncode}\n{text}")


def now_and_then():
    kinds = itertools.cycle(("reset", error(503, "SlowDown"), "lost", "short", error(500, "InternalError")))
    numbers = itertools.count()
    return lambda *_: next(kinds) if next(numbers) % 5 == 2 else None


def interrupt(proxy):
    proxy.fault = lambda method, path: "stall" if method == "PUT" and "/records/" in path else None
    with subprocess.Popen(("kbroker", "backup", URL, "--s3-config", CONFIG), env=environment(PLACE), stderr=subprocess.PIPE,
                          preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL)) as process:
        stalled = proxy.stalled.wait(120)
        process.send_signal(signal.SIGINT)
        equal("Ctrl-C ends a backup whose upload stalls, and leaves no lock",
              (stalled, process.wait(120), len(manifests(FILES)), list(pathlib.Path(FILES).glob("locks/*"))), (True, 1, 1, []))


def story(proxy):
    orders = topic("orders", 2)
    all_codecs(orders[0])
    transaction(orders[1], (b"in",), True)
    transaction(orders[1], (b"out",), False)
    bulk(topic("large"), 2)
    call("user", "add", "alice", "--password-file", "-", input="a secret word\n")
    ends("a backup", 0, ("backup", URL))
    write(orders[1], LINES, b"later\n")
    interrupt(proxy)
    proxy.fault = now_and_then()
    ends("a second one", 0, ("backup", URL))
    ends("verify", 0, ("backup", "verify", URL))
    stored = b"".join(path.read_bytes() for path in pathlib.Path(FILES).rglob("*") if path.is_file())
    say(b"later" in stored and KEY_ID.encode() not in stored and SECRET.encode() not in stored, "the bucket has no credentials")

    before = objects(FILES)
    proxy.fault = lambda method, path: (lambda body: body[:body.rfind(b"<Contents>")]) if "backups%2F" in path else None
    write_config(CONFIG, proxy.endpoint, max_attempts=1)
    ends("prune fails if a listing is cut", 1, ("backup", "prune", URL, "--keep", "1"), "listing")
    equal("and has removed nothing", (objects(FILES), len(manifests(FILES))), (before, 2))
    write_config(CONFIG, proxy.endpoint)
    proxy.fault = now_and_then()
    ends("prune", 0, ("backup", "prune", URL, "--keep", "1"))
    equal("keeps one backup", len(manifests(FILES)), 1)

    wanted = [state_of(name) for name in TOPICS]
    fresh_broker()
    ends("restore", 0, ("restore", URL, "--without", "passwords"))
    equal("brings each record back", [state_of(name) for name in TOPICS], wanted)
    copy = topic("copy", 2)
    call("produce", "copy", "--input", "json", input=s3("log", "dump", URL, "--topic", "orders", "--json", "--records").stdout)
    equal("log dump prints them, and produce reads that", [[r[1:] for r in contents(path)] for path in copy],
          [[r[1:] for r in partition[2]] for partition in wanted[0]])

    name = os.path.basename(before[0])
    proxy.fault = lambda method, path: error(404, "NoSuchKey") if path.endswith(name) else None
    ends("a missing object is named", 1, ("backup", "verify", URL), name, "missing")
    proxy.fault = lambda method, path: (lambda body: body[:-1] + bytes([body[-1] ^ 1])) if path.endswith(name) else None
    ends("so is a damaged one", 1, ("backup", "verify", URL), name)
    proxy.fault = lambda method, path: error(403, "AccessDenied", "Object quota is reached") if method == "PUT" else None
    ends("a prune explains a full bucket", 1, ("backup", "prune", URL), "too full to write the prune", "is full")
    ends("a verify needs no lock there", 0, ("backup", "verify", URL))
    proxy.fault, proxy.more_headers = lambda *_: None, {"x-amz-version-id": "1"}
    ends("a prune explains a bucket that keeps versions", 0, ("backup", "prune", URL, "--backup", "2"), "frees no space")
    ends("a missing bucket", 1, ("backup", "list", "s3://none"), "has no bucket none")


def main():
    os.makedirs(f"{PLACE}/bucket")
    try:
        with Server(PLACE) as server, Proxy(server, now_and_then()) as proxy:
            write_config(CONFIG, proxy.endpoint)
            story(proxy)
    finally:
        shutil.rmtree(PLACE)
        pathlib.Path(CONFIG).unlink(missing_ok=True)


if not find_rclone():
    skip_all(MISSING)
run(main)
