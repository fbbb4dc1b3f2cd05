#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""The backup and the mirror of 0.5.0 move their holds from each node of a cluster at level 8."""
from hold_moves import run_holds

run_holds("5", 8)
