#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# timeout: 900
"""kcat and confluent-kafka over TLS, with each mechanism of SASL and with a certificate."""
import os
import sys

from logins import each_mechanism, run_logins


def main():
    for name in "kcat", "confluent":
        each_mechanism(name, [sys.executable, os.path.join(os.path.dirname(__file__), "login.py"), name])


run_logins(main)
