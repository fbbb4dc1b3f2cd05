#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
# clock: simulated
# timeout: 1200
"""A store that is slow, does not answer, or keeps old versions."""
import os
import pathlib
import time

from backup_lib import PLACE, call, fresh_broker
from device_lib import kbroker
from hold_lib import OFTEN
from sickness import Drive
from tap import equal, say
from tier_client import cat
from tier_lib import (LOCATION, S3_CONFIG, URL, Service, each_part, fill, in_state, keep_local,
                      lines, offload, offloaded, offsets, run_s3, tiered)
from waits import comes_true

WAITING, WORKS = "a request has been waiting", "the remote storage works again"


def heal(proxy):
    proxy.fault = lambda *_: None


def reported(what, name, service, logged):
    say(comes_true(lambda: offsets(name).remote_state == "failing", 15, 0.2),
        f"{what} is reported within 15 seconds", offsets(name))
    equal("by topic describe, the findings and the log",
          ("failing" in kbroker("topic", "describe", name),
           "tier_store_failing" in call("broker", "status", "--json").stdout,
           WAITING in service.log()[logged:]), (True, True, True))


def recovers(name, service, logged):
    in_state(name, "ok")
    say(comes_true(lambda: WORKS in service.log()[logged:]), "afterwards the state is ok again")


def crawling(name, service, proxy):
    path = tiered(name, "segment.bytes=1048576")
    offload(name, 1000)
    faults = iter(("crawl",))
    proxy.fault = lambda _, url: next(faults, None) if url.endswith(".log") else None
    began = time.monotonic()
    equal("a reader gets its records although a GET crawls", cat(path), lines(0, 1000))
    say(time.monotonic() - began < 10 and not list(faults), "within seconds")
    say(WAITING not in service.log(), "and that is no failure")


def narrow(name, service, proxy):
    """Reading an object back takes up to a minute and a half."""
    tiered(name, "segment.bytes=4194304")
    keep_local(name)
    proxy.fault = lambda _, url: "narrow" if url.endswith(".log") else None
    end, states = fill(name, 40000), set()
    in_state(name, "ok")

    def is_saved():
        at = offsets(name)
        states.add(at.remote_state)
        return (at.remote_end or 0) > end // 3
    say(comes_true(is_saved, 1000), "a backlog is uploaded over a slow line")
    equal("which is no failure", (states, WAITING in service.log()), ({"ok"}, False))
    heal(proxy)


def frozen(name, service, proxy):
    tiered(name)
    offload(name, 100)
    logged = len(service.log())
    proxy.fault = lambda *_: "stall"
    end = fill(name, 100)
    reported("an upload without an answer", name, service, logged)
    heal(proxy)
    offloaded(name, end)
    recovers(name, service, logged)

    service.kill()
    logged = len(service.log())
    proxy.fault = lambda *_: "stall"
    service.start()
    reported("a store that is frozen when the service starts", name, service, logged)
    heal(proxy)
    recovers(name, service, logged)


def versions(name, service, proxy):
    key = pathlib.Path(PLACE, "key")
    key.touch(0o600)
    key.write_text(os.urandom(32).hex(), encoding="ascii")
    say("old versions" not in service.log(), "a bucket without versions gets no warning")
    proxy.more_headers = {"x-amz-version-id": "3"}
    for kind, more in ("plain", ()), ("encrypted", ("--key-file", str(key))):
        service.stop()
        fresh_broker(OFTEN)
        service = Service("--s3-config", S3_CONFIG, *more)
        kbroker("broker", "alter", "--config", f"{LOCATION}={URL}/{kind}")
        tiered(name)
        offload(name, 100, 100, 100)
        time.sleep(5)
        equal(f"one with versions gets one ({kind})",
              service.log().count("old versions, so retention frees no space"), 1)
    service.stop()


def directory(name, *_):
    drive = Drive("/var/lib/kbroker/store", 32)
    fresh_broker(OFTEN)
    kbroker("broker", "alter", "--config", f"{LOCATION}={drive.path}/tier")
    service = Service()
    try:
        tiered(name)
        offload(name, 100)
        drive.freeze()
        end = fill(name, 100)
        reported("a directory that hangs", name, service, 0)
        drive.resume()
        offloaded(name, end)
        recovers(name, service, 0)

        service.kill()
        logged = len(service.log())
        drive.freeze()
        service.start()
        reported("one that hangs when the service starts", name, service, logged)
        drive.resume()
        recovers(name, service, logged)
    finally:
        drive.resume()
        service.kill()
        drive.remove()


def main(service, proxy):
    for part in crawling, narrow, frozen, versions, directory:
        each_part(part, given=(service, proxy))
        heal(proxy)


run_s3(main)
