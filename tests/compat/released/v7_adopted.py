#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
"""The directory of a standalone broker of 0.7.0 becomes a cluster."""
from opened import run_adopted

run_adopted("7", "alone-cut")
