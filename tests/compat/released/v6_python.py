#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A Python program for 0.6.0 runs with the current module, library and package."""
from programs import run_program

run_program("6", "consumer member worker")
