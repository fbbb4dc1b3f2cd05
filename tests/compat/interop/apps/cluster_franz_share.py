#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""franz-go's own tests of share groups, with three brokers."""
from programs import franz_tests, run

run(lambda: franz_tests("^TestShareGroup", ("TestShareGroup", "TestShareGroupETL", "TestShareGroupAckOnClose", "TestShareGroupOffsetsAdmin"), 25000))
