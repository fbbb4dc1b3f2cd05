#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-only
# tier: long
# timeout: 900
# The tests that follow the specifications, with more cases.
. "$(dirname "$0")/../../lib/tap.sh"
export KBROKER_SPEC_LONG=1
for name in spec_device spec_netlink spec_disk spec_mirror; do
	subtest $name "$(dirname "$0")/$name.py"
done
done_testing
