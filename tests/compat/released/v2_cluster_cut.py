#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""The directories of a cluster all of whose machines lost their power, of 0.2.0"""
from opened import run_cluster
from starts import killed_in_raise

run_cluster("2", "cluster-cut", killed_in_raise)
