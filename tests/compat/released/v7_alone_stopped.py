#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
"""The directory of a broker that was stopped, of 0.7.0"""
from opened import run_alone

run_alone("7", "alone-stopped")
