#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# kernels: uml 6.1 6.12 7.3
"""kbroker-tokend does its work within its sandbox. Only Debian's kernels have seccomp."""
import os
import subprocess
import tempfile
from pathlib import Path

from device_lib import kbroker, run
from listener_client import Connection
from sasl_lib import bearer_verdict, send_bearer
from tap import equal, say
from token_lib import Key, Provider, message
from waits import comes_true

SAVED, KEY = Path("/var/lib/kbroker-tokend/keys/kbroker.json"), Key("one")
MESSAGE, NOBODY = message(KEY.token()), 65534


def logs_in():
    return bearer_verdict(send_bearer(Connection(("127.0.0.1", 9092)), MESSAGE)) == "accepted"


def nobody_can(script):
    return not subprocess.call(script, shell=True, user=NOBODY, stderr=subprocess.DEVNULL)


def rights():
    pid = int(Path(f"/run/kbroker/tokend-{os.stat('/proc/self/ns/net').st_ino}.pid").read_text())
    lines = Path(f"/proc/{pid}/status").read_text().splitlines()
    status = {name: values for name, *values in map(str.split, lines)}
    say(not nobody_can(f": >{SAVED}"), "other processes of nobody cannot plant keys")
    if "Seccomp:" in status:
        equal("a filter keeps it at that user", (status["Seccomp:"], status["Uid:"][1]),
              (["2"], str(NOBODY)))
        say(not nobody_can(f"kill -0 {pid}"), "those processes cannot signal it")
    else:
        equal("without a filter, it gives up root for good", status["Uid:"], [str(NOBODY)] * 4)


def main():
    SAVED.unlink(missing_ok=True)
    with tempfile.TemporaryDirectory() as work:
        os.chmod(work, 0o755)
        provider = Provider(work, KEY)
        kbroker("broker", "alter", *provider.options())
        kbroker("listener", "add", "--sasl", "--sasl-mechanism=oauthbearer", "--listener-user=0",
                "127.0.0.1:9092")
        say(comes_true(logs_in), "the daemon fetches keys, and checks a token")
        provider.status = 503
        kbroker("broker", "restart")
        say(comes_true(logs_in), "it has saved the keys, and reads them again")
        rights()


run(main)
