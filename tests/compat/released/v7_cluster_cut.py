#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""The directories of a cluster all of whose machines lost their power, of 0.7.0"""
from opened import run_cluster
from starts import one_late

run_cluster("7", "cluster-cut", one_late)
