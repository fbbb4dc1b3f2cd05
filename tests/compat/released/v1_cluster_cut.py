#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
"""The directories of a cluster all of whose machines lost their power, of 0.1.0"""
from opened import run_cluster
from starts import killed_in_raise

run_cluster("1", "cluster-cut", killed_in_raise)
