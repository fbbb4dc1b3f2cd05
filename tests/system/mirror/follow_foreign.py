#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: check
# timeout: 900
"""A following mirror whose source has what only Kafka can have, or hides its configs. A proxy edits the answers of a kbroker."""
import os
import re
import struct

import follow_lib
from device_lib import RECORD, crc32c, open_, record
from follow_lib import Mirror, Side
from forward_lib import DESCRIBE_CONFIGS, PROXY, Proxy, processes, run_with_hub
from tap import equal, say
from waits import comes_true

here, there = Side("kbroker"), Side("hub", "hub")
# The proxy turns this timestamp into one before 1970.
ANCIENT = 123456789
# librdkafka does not tell the length of a header's name.
CUT = {"cut": ((b"a\0b", b"1"),), "cut-null": ((b"a", b"1"), (b"a\0", None))}


def like_kafka(api, response):
    if api == DESCRIBE_CONFIGS:
        return response.replace(b"104857600", b"999999999").replace(b"0.0001", b"1.0E-4")
    at = response.find(struct.pack(">qq", ANCIENT, ANCIENT))
    if at < 0:
        return response
    start = at - 27
    end = start + 12 + struct.unpack_from(">i", response, start + 8)[0]
    checked = response[start + 21:at] + struct.pack(">qq", -5, -5) + response[at + 16:end]
    return response[:start + 17] + struct.pack(">I", crc32c(checked)) + checked + response[end:]


def fill():
    there.create("wide", 1, "max.message.bytes=104857600", "min.cleanable.dirty.ratio=0.0001")
    there.create("ancient", 1, "retention.ms=-1")
    fd = open_(f"{there.dev}/ancient/0", os.O_WRONLY, RECORD)
    for timestamp in 1, 2, ANCIENT, 3:
        os.write(fd, record(b"v", timestamp=timestamp))
    os.close(fd)
    for topic, headers in CUT.items():
        there.create(topic, 1)
        fd = open_(f"{there.dev}/{topic}/0", os.O_WRONLY, RECORD)
        os.write(fd, record(b"v", headers=((b"a", None), (b"a", b""), (b"", None), (b"a", None))))
        os.write(fd, record(b"v", headers=headers))
        os.close(fd)
    there.create("hidden", 1, "cleanup.policy=compact")
    there.run("broker", "alter", "--config", "authorizer.class.name=StandardAuthorizer", "--config", "allow.everyone.if.no.acl.found=true")
    there.run("acl", "add", "ANONYMOUS", "read", "topic:hidden")


def main():
    fill()
    Proxy().change = like_kafka
    mirror = Mirror(here, "old", "--from", PROXY, "--name", "old")
    processes.append(mirror.process)
    say(comes_true(lambda: all(here.ranges(topic) for topic in ("wide", "ancient", "hidden"))), "the topics are created", mirror.log())
    say(mirror.says("offset 2: its timestamp is before 1970"), "a record from before 1970 is named", mirror.log())
    say(comes_true(lambda: here.ranges("ancient") == [(0, 2)]), "and those before it are copied", mirror.log())
    for topic in CUT:
        say(comes_true(lambda topic=topic: re.search(f"{topic}[/ ].*offset 1: .*a zero byte",
                                                     mirror.log())
                       and here.ranges(topic) == [(0, 1)]),
            f"{topic}: a partition stops before a header whose name would be cut", mirror.log())
    equal("a config gets the nearest value that the broker takes, and an exponent is read",
          [here.config("wide", name) for name in ("max.message.bytes", "min.cleanable.dirty.ratio")], ["104857600", "0.0001"])
    status, text = here.attempt("mirror", "promote", "hidden", "--timeout", "1min")
    say(status == 1 and "does not show the configs of topic hidden" in text, "a promotion refuses a topic whose configs are unknown", text)


follow_lib.need_program()
run_with_hub(main)
