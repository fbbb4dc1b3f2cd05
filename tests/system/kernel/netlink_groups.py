#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A group's mutex is held across writes, so also on a single broker workers answer requests for groups, outside
generic netlink's lock. Only their queue makes requests wait behind a dump that nobody reads."""
import errno
import struct

from device_lib import run
from nlclient import K, NLM_F_DUMP, NLMSG_ERROR, Client, attr
from tap import equal

USER_MAX = 128


def main():
    client = Client()
    client.send(K["KBROKER_CMD_MODULE_GET"], b"", 0)
    client.send(K["KBROKER_CMD_GROUP_GET"], b"", NLM_F_DUMP)
    for _ in range(USER_MAX):
        client.send(K["KBROKER_CMD_GROUP_GET"], attr(K["KBROKER_A_GROUP_NAME"], "none"), 0)
    errors = []
    while len(errors) < USER_MAX:
        errors += [-struct.unpack_from("=i", body)[0] for kind, _, _, body in client.messages() if kind == NLMSG_ERROR]
    equal("one request finds the queue full, the others are answered after the dump",
          (errors[0], set(errors[1:])), (errno.EBUSY, {errno.ENOENT}))


run(main)
