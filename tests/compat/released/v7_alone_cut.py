#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""The directory of a broker whose machine lost its power, of 0.7.0"""
from opened import run_alone

run_alone("7", "alone-cut")
