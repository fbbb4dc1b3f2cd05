#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
"""The directories of a cluster whose nodes were stopped, of 0.7.0"""
from opened import run_cluster

run_cluster("7", "cluster-stopped")
