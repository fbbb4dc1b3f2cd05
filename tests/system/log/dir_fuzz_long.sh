#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-only
# tier: long
# timeout: 1200
# dir_fuzz.py for some minutes, with a new seed every day.
seed=$(date +%j)
echo "# KBROKER_FUZZ_SEED=$seed"
KBROKER_FUZZ_SECONDS=240 KBROKER_FUZZ_SEED=$seed exec "$(dirname "$0")/dir_fuzz.py"
