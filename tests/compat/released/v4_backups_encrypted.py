#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-2.0-only
"""The encrypted backups that 0.4.0 made in a directory"""
from backups import run_backups

run_backups("4", "backups-encrypted")
