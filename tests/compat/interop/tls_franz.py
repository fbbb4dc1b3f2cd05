#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: long
# needs: build-clients
# timeout: 1200
"""franz-go over TLS, with each mechanism of SASL and with a certificate; it authenticates again."""
import os

from logins import again, each_mechanism, run_logins
from tap import say


def main():
    program = os.path.join(os.environ.get("KBROKER_CLIENTS", ""), "franz-login")
    if not os.path.exists(program):
        say(True, "franz-go # SKIP it could not be built")
        return
    each_mechanism("franz-go", [program])
    again("franz-go", [program])


run_logins(main)
