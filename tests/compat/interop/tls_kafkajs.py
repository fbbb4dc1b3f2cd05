#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: long
# kernels: 6.1
# needs: setup-kafkajs
# timeout: 1200
"""kafkajs over TLS, with each mechanism of SASL and with a certificate; it authenticates again."""
import os
import shutil

from logins import again, each_mechanism, run_logins
from tap import say


def main():
    if not shutil.which("node") or not os.path.isdir(os.environ.get("KBROKER_KAFKAJS", "")):
        say(True, "kafkajs # SKIP Node.js is not installed, or npm could not fetch kafkajs")
        return
    command = ["node", os.path.join(os.path.dirname(__file__), "login.mjs")]
    each_mechanism("kafkajs", command)
    again("kafkajs", command)


run_logins(main)
