#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-only
# tier: long
# timeout: 1800
# device_txns_random.py with many more transactions
KBROKER_TXN_COMMITS=400 exec "$(dirname "$0")/device_txns_random.py"
