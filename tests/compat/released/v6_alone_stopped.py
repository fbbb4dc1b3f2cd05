#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
"""The directory of a broker that was stopped, of 0.6.0"""
from opened import run_alone

run_alone("6", "alone-stopped")
