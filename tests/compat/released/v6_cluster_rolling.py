#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""A cluster of 0.6.0 starts with its own daemons, and is upgraded node by node."""
from opened import run_cluster

run_cluster("6", "cluster-stopped", rolling=True)
