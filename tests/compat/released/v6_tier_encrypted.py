#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
"""A broker of 0.6.0 with tiered topics in an encrypted store, after a power cut"""
from stores import run_store

run_store("6", "encrypted")
