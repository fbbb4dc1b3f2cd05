#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A bucket expires or archives the objects of a history, or its name cannot be resolved."""
import email.utils
import os
import pathlib
import re
import shutil
import subprocess
import time

from backup_lib import PLACE, ends_with, fresh_broker
from device_lib import run, topic
from history_lib import YEAR, add, forget_places, trim
from hold_lib import GROUPS, OFTEN, SHORT, age, checked, reaches, starts
from s3_lib import MISSING, Proxy, Server, environment, error, find_rclone, write_config
from tap import equal, say, skip_all

CONFIG, KEY = f"{PLACE}/s3.conf", pathlib.Path(PLACE, "key")
OBJECTS = "/_history/records/"


def expiring(days, prefix):
    date = email.utils.formatdate(time.time() + days * 86400, usegmt=True)
    header = {"x-amz-expiration": f'expiry-date="{date}", rule-id="tidy"'}
    return lambda _, path: header if prefix in path else None


def expiry(proxy):
    place = "s3://bucket/a", "--s3-config", CONFIG, "--key-file", str(KEY)
    backup = "backup", *place, "--topic", "held"
    topic("held", 1, *SHORT, f"{GROUPS}=__backup:s3")
    topic("witness", 1, *SHORT, f"{GROUPS}=g")
    age("held", 2, 2)
    proxy.fault = expiring(30, "/")
    ends_with("a plain backup warns of an expiry", 0, backup, "lifecycle rule", "30.0 days")
    proxy.fault = expiring(30, OBJECTS)
    ends_with("one within the span is an error", 1, (*backup, *YEAR, "--hold", "s3"), "365.0 days")
    ends_with("also without new records", 1, backup, "lifecycle rule")
    checked("witness", group="g")
    equal("the hold stays", starts("held"), [0])
    ends_with("the records are saved, and a verify names the rule", 1, ("backup", "verify", *place),
              "whole, 1 object", "expires the history")

    puts = []

    def expired(method, path):
        if OBJECTS in path and method == "PUT":
            puts.append(path)
        if not puts and "_history%2Frecords" in path:
            return lambda body: re.sub(rb"(?s)<Contents>.*</Contents>", b"", body)
        if not puts and OBJECTS in path:
            return error(404, "NoSuchKey")
        return expiring(400, OBJECTS)(method, path)

    proxy.fault = expired
    ends_with("an expiry beyond the span is a warning", 0, backup, "lifecycle rule")
    equal("the object that expired meanwhile is replaced, and the hold moves",
          (len(puts), reaches("held", [2])), (1, [2]))


def archive(proxy):
    def glacier(body):
        body = re.sub(rb"<StorageClass>\w*</StorageClass>", b"", body)
        return body.replace(b".log</Key>", b".log</Key><StorageClass>GLACIER</StorageClass>")

    def thawed(_, path):
        return glacier if "list-type" in path else None

    def frozen(method, path):
        return error(403, "InvalidObjectState") if path.endswith(".log") else thawed(method, path)

    place = "s3://bucket/b", "--s3-config", CONFIG
    backup, verify = ("backup", *place, "--topic", "t"), ("backup", "verify", *place, "--quick")
    topic("t")
    add("t", ["r0", "r1"])
    proxy.fault = thawed
    ends_with("a backup", 0, (*backup, *YEAR))
    proxy.fault = frozen
    named = "offsets 0 to 1: s3://bucket/b/"
    ends_with("a quick verify names archived objects", 1, verify, f"{named}records/",
              f"{named}_history/records/", ".log is archived")
    ends_with("so does a restore", 1, ("restore", *place, "t", "--as", "copy"), named)
    trim("t", 2)
    ends_with("and a reader", 1, ("consume", "t", "--exit", "--history", *place), named)
    ends_with("a backup warns", 0, backup, "archived objects")
    proxy.fault = thawed
    ends_with("they are no loss", 0, verify, "history: whole")

    written = set()

    def old_frozen(method, path):
        if method == "PUT":
            written.add(path)
        return None if path in written else frozen(method, path)

    for value in "r2", "r3":
        add("t", [value])
        ends_with(f"a backup of {value}", 0, backup)
    proxy.fault = old_frozen
    ends_with("a full backup continues an archived history", 0, (*backup, "--full"))
    trim("t", 4)
    ends_with("and its records can be read", 0,
              ("consume", "t", "--exit", "--offset", "2", "--history", *place), "r2\nr3")


def lookup():
    """The command has no network, so its queries go nowhere."""
    write_config(CONFIG, "http://store.invalid")
    done = subprocess.run(("unshare", "--net", "kbroker", "backup", "list", "s3://bucket",
                           "--s3-config", CONFIG), env=environment(PLACE, http_proxy=""),
                          capture_output=True, text=True, check=False)
    say(done.returncode == 1 and re.search("after 3 attempts.*resolve.*store.invalid", done.stderr),
        "a failed name lookup is retried and named", done.stderr)


def main():
    os.makedirs(f"{PLACE}/bucket")
    KEY.touch(0o600)
    KEY.write_text(os.urandom(32).hex())
    fresh_broker(OFTEN)
    try:
        lookup()
        with Server(PLACE) as server, Proxy(server) as proxy:
            write_config(CONFIG, proxy.endpoint)
            expiry(proxy)
            archive(proxy)
    finally:
        shutil.rmtree(PLACE)
        forget_places()


if not find_rclone():
    skip_all(MISSING)
run(main)
