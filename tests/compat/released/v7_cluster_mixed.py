#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
# needs: build-released
"""A cluster at level 9, one of whose nodes is upgraded only after the others have started"""
from opened import run_cluster
from starts import beside_old

run_cluster("7", "cluster-behind", beside_old)
