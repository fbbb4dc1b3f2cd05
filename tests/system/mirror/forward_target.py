#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: check
# timeout: 900
"""A forwarder and the topics of its target: their configs, their retention, and their loss."""
import os
import subprocess
import time

import follow_lib
from device_lib import RECORD, open_, record, records_of
from follow_lib import Side
from forward_lib import PROXY, TARGET, Forwarder, Proxy, run_with_hub, values
from tap import equal, say
from waits import wait_for

here, there = Side("kbroker"), Side("hub", "hub")
DAY = 24 * 3600 * 1000


def put(topic, *ages):
    fd = open_(f"{here.dev}/{topic}/0", os.O_WRONLY, RECORD)
    for days in ages:
        os.write(fd, record(b"%d" % days, timestamp=int(time.time() * 1000) - days * DAY))
    os.close(fd)


def stops(mirror, name, topic, words):
    mirror.soon(name, lambda: words in (mirror.part(topic).get("stopped") or ""))


def configs():
    here.create("t.archive", 1, "retention.ms=-1", "segment.ms=7200000", "delete.retention.ms=1000")
    here.create("t.small", 1, "retention.ms=3600000", "retention.bytes=100000", "message.timestamp.type=LogAppendTime")
    here.create("t.existing", 1, "retention.ms=-1")
    there.create("t.existing")
    put("t.archive", 40)
    put("t.small", 0)
    put("t.existing", 1, 40, 0)
    mirror = Forwarder("edge", "t.*")
    for topic in "t.archive", "t.small":
        mirror.has_all(f"{topic} arrives with its timestamps", topic)
    equal("a new topic gets the local configs", [there.config("t.archive", name) for name in ("retention.ms", "segment.ms")], ["-1", "7200000"])
    say(there.config("t.small", "retention.bytes") == "-1" and "type=LogAppendTime, retention.bytes=100000, retention.ms=3600000" in mirror.log(),
        "but none that would remove or restamp records, and these are named", mirror.log())
    mirror.has_all("a kbroker gets records that are older than its retention", "t.existing")
    return mirror


def losses(mirror):
    there.run("topic", "delete", "--now", "t.existing")
    there.create("t.existing", 1, "retention.ms=-1")
    put("t.existing", 0)
    stops(mirror, "a topic that is created again under a running mirror stops", "t.existing", "shorter than it was")
    mirror.stop()
    there.run("topic", "delete", "--now", "t.archive", "t.existing")
    there.create("t.existing", 1, "retention.ms=-1")
    here.run("mirror", "delete", "edge")
    mirror.start()
    stops(mirror, "a new mirror stops a topic that was deleted, and names the remedy", "t.archive", "was deleted; start the mirror with --resend")
    stops(mirror, "and one that is shorter", "t.existing", "shorter than it was")
    mirror.stop()
    mirror = Forwarder("edge", "t.*", "--resend")
    for topic in "t.archive", "t.existing":
        mirror.has_all(f"--resend sends {topic} again", topic)
    equal("and no other topic", values("t.small"), [b"0"])
    mirror.stop()


def timestamp_zero():
    here.create("z.zero", 1, "retention.ms=-1")
    fd = open_(f"{here.dev}/z.zero/0", os.O_WRONLY, RECORD)
    os.write(fd, record(b"first", headers=((b"a\0b", b"1"),)))
    os.write(fd, record(b"zero", timestamp=0))
    os.close(fd)
    mirror = Forwarder("zero", "z.*", "--id", "zero")
    stops(mirror, "a partition stops before a timestamp that would be replaced", "z.zero",
          "offset 1 has the timestamp 0")
    mirror.soon("the record before it arrives", lambda: values("z.zero") == [b"first"])
    equal("with the whole name of its header", *(
        records_of(f"{side.dev}/z.zero/0")[0]["headers"] for side in (there, here)))
    there.run("topic", "alter", "z.zero", "--config", "message.timestamp.type=LogAppendTime")
    mirror.soon("it resumes when the target sets all timestamps",
                lambda: values("z.zero") == [b"first", b"zero"])
    mirror.stop()


def like_kafka():
    """The mirror recognizes a kbroker by a config that Kafka lacks."""
    proxy = Proxy()
    proxy.change = lambda api, response: response.replace(b"flush.policy", b"other.config")
    return proxy


def old_records():
    for topic, local in ("k.kept", "-1"), ("k.import", "7d"), ("k.outage", "7d"):
        here.create(topic, 1, f"retention.ms={local}")
        there.create(topic)
    put("k.kept", 1, 40, 0)
    put("k.import", 40)
    put("k.outage", 8)
    mirror = Forwarder("old", "k.*", "--id", "old", target=PROXY)
    stops(mirror, "a partition stops before a record that Kafka's retention would remove",
          "k.kept", "offset 1 immediately")
    stops(mirror, "also if only its arrival keeps it here", "k.import", "offset 0 immediately")
    mirror.has_all("but not if it may have expired here during an outage", "k.outage")
    mirror.soon("the mirror catches up", lambda: mirror.part("k.outage").get("lag_ms") == 0)
    put("k.outage", 8)
    stops(mirror, "so it knows that the next one is new", "k.outage", "offset 1 immediately")
    there.run("topic", "alter", "k.kept", "--config", "retention.ms=-1")
    mirror.has_all("a partition resumes when the target keeps the record", "k.kept")
    mirror.stop()


def unknown_retention(proxy):
    for topic in "u.failing", "u.hidden":
        here.create(topic, 1, "retention.ms=-1")
        there.create(topic)
    put("u.failing", 40)
    put("u.hidden", 0)
    there.run("broker", "alter", "--config", "authorizer.class.name=StandardAuthorizer", "--config", "allow.everyone.if.no.acl.found=true")
    there.run("acl", "add", "ANONYMOUS", "write", "topic:u.hidden")
    proxy.failing = b"u.failing"
    mirror = Forwarder("blind", "u.*", "--id", "blind", target=PROXY)
    mirror.has_all("a user that may not describe configs can forward", "u.hidden")
    equal("and gets one warning", mirror.log().count("does not show the configs of topic u.hidden"), 1)
    stops(mirror, "a topic waits while the first request for its configs fails", "u.failing", "does not send the configs")
    proxy.failing = None
    stops(mirror, "and is then guarded against the target's retention", "u.failing", "offset 0 immediately")
    equal("so the target has not got the old record", there.ranges("u.failing"), [(0, 0)])
    mirror.stop()


def denied():
    library = f"{os.environ['KBROKER_SELFTEST_BIN']}/forward_denied"
    with subprocess.Popen(("kbroker", "mirror", "--to", TARGET, "t.*"), env=os.environ | {"LD_PRELOAD": library}, stderr=subprocess.PIPE,
                          text=True) as process:
        wait_for(lambda: process.poll() is not None)
        process.kill()
        text = process.stderr.read()
    say(process.returncode == 1 and "access to the devices" in text, "a mirror that may not open the devices ends, for its service to restart", text)


def main():
    losses(configs())
    timestamp_zero()
    proxy = like_kafka()
    old_records()
    unknown_retention(proxy)
    denied()


follow_lib.need_program()
run_with_hub(main)
