#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-only
"""franz-go's own test of transactions, with three brokers. Three groups pass records from topic to topic in
transactions while their members come and go, with each assignor of the old and the new group protocol.
"""
import os
import re
import subprocess

from programs import BOOTSTRAP, HERE, Programs, equal, run, say

# The producer of the first topic begins another transaction after 10,000.
RECORDS = 25000
SECONDS = 600
CASES = ("range", "cooperative-sticky", "range/848", "sticky/848", "cooperative-sticky/static", "sticky/848/static")


def main():
    with Programs() as programs:
        try:
            subprocess.run(["go", "test", "-c", "-vet=off", "-o", programs.path("kgo"),
                            "github.com/twmb/franz-go/pkg/kgo"],
                           cwd=f"{HERE}/go", check=True, timeout=280)
        except (OSError, subprocess.SubprocessError) as error:
            say(True, f"franz-go # SKIP its tests cannot be built here: {error}")
            return
        programs.start("kgo", programs.path("kgo"), "-test.v", "-test.run=^TestTxnEtl$", f"-test.timeout={SECONDS}s",
                       KGO_SEEDS=BOOTSTRAP, KGO_TEST_RF="3", KGO_TEST_MAX_TOPIC_PARTS="7",
                       KGO_TEST_RECORDS=os.environ.get("KGO_TEST_RECORDS", str(RECORDS)))
        status = programs.running["kgo"].wait()
        log = programs.log("kgo")
        found = {case: verdict for verdict, case in re.findall(r"--- (\w+): TestTxnEtl/(\S+)", log)}
        for case in CASES:
            equal(f"TestTxnEtl/{case}", found.get(case), "PASS")
        complaints = re.findall(r"^ +\w+_test\.go:\d+: (?!deleting|FAILED TESTING).*", log, re.MULTILINE)
        say(status == 0, "TestTxnEtl", "\n".join(complaints))


run(main)
