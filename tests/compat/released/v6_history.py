#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
"""The histories that 0.6.0 kept are read, verified, continued and pruned."""
from histories import run_histories

run_histories("6")
