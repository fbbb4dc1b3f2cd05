#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
"""The backup and the mirror of 0.6.0 move their holds from each node of a cluster at level 9."""
from hold_moves import run_holds

run_holds("6", 9)
