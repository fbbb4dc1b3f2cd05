#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
"""The directory of a broker whose machine lost its power, of 0.6.0"""
from opened import run_alone

run_alone("6", "alone-cut")
