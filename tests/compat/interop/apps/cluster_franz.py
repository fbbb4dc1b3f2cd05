#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""franz-go's own test of transactions, with three brokers. Three groups pass records from topic to topic in
transactions while their members come and go, with each assignor of the old and the new group protocol.
"""
from programs import franz_tests, run

# The producer of the first topic begins another transaction after 10,000.
RECORDS = 25000
CASES = ("range", "cooperative-sticky", "range/848", "sticky/848", "cooperative-sticky/static", "sticky/848/static")

run(lambda: franz_tests("^TestTxnEtl$", [f"TestTxnEtl/{case}" for case in CASES], RECORDS))
