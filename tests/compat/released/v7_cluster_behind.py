#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
"""A cluster of 0.7.0 that still has level 9"""
from opened import run_cluster
from starts import killed_in_raise

run_cluster("7", "cluster-behind", killed_in_raise)
