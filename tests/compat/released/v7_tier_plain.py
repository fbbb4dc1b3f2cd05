#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A broker of 0.7.0 with tiered topics in a store, after a power cut"""
from stores import run_store

run_store("7", "plain")
