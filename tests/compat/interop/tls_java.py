#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: long
# needs: build-clients
# timeout: 3000
"""Kafka's Java client over TLS, with each mechanism of SASL and with a certificate; it authenticates again."""
import os

from logins import again, each_mechanism, run_logins
from tap import say


def main():
    classes = os.environ.get("KBROKER_CLIENTS", "")
    if not os.path.exists(os.path.join(classes, "Login.class")):
        say(True, "Java # SKIP it is not installed, or Maven could not fetch Apache Kafka")
        return
    command = ["java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx256m", "-cp", f"{classes}:{os.environ['KBROKER_KAFKA']}/*", "Login"]
    each_mechanism("Java", command)
    again("Java", command)


run_logins(main)
