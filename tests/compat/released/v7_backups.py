#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
"""The backups that 0.7.0 made in a directory"""
from backups import run_backups

run_backups("7")
