#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
"""A cluster of 0.7.0 whose log has the raise to level 10 after its last snapshot"""
from opened import run_cluster
from starts import one_late

run_cluster("7", "cluster-raised", one_late)
