#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
"""Mirrors of 0.7.0 in both directions, with their saved definitions and state"""
from mirrors import run_mirrors

run_mirrors("7")
