#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
"""The directories of a cluster whose nodes were stopped, of 0.3.0"""
from opened import run_cluster
from starts import one_late

run_cluster("3", "cluster-stopped", one_late)
