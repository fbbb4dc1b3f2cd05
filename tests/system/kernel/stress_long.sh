#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-only
# tier: long
# timeout: 1200
# stress.sh for some minutes and with several seeds, also without restarts.
. "$(dirname "$0")/../../lib/tap.sh"
dir=$(dirname "$0")
for run in "40 11 none" "60 12 restart" "60 13 restart" "60 14 restart"; do
	read -r seconds seed how <<<"$run"
	if KBROKER_STRESS_SECONDS=$seconds KBROKER_STRESS_SEED=$seed KBROKER_STRESS_HOW=$how \
	   "$dir/stress.sh" >/run/stress.out 2>&1; then
		ok "$seconds s, seed $seed, $how"
	else
		sed 's/^/# /' /run/stress.out
		not_ok "$seconds s, seed $seed, $how"
	fi
done
done_testing
