#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-only
# What programs have written under the mount point while no broker ran is not hidden without a word.
. "$(dirname "$0")/../lib.sh"

at=$T_TMP/devices
start() { kbroker broker start --dir "$T_DIR" --mount "$1" 2>&1; }

mkdir -p "$at/t"
broker_start --mount "$at"
check_equal "empty directories are no reason to warn" "$(grep -c hide "$T_TMP/start")" 0
topic_create t
broker_stop >/dev/null

echo a >>"$at/t/0"
check "a start names a file that it hides" grep -q "warning: .*hide $at/t/0" <<<"$(start "$at")"
check "the devices are mounted all the same" test -c "$at/t/0"
broker_stop >/dev/null
check_equal "the file is as it was" "$(cat "$at/t/0")" a

ln -s "$at" "$T_TMP/link"
check "also through a symbolic link" grep -q "hide $at/t/0" <<<"$(start "$T_TMP/link/")"
broker_stop >/dev/null

rm -r "$at"
echo a >"$at"
check_fails "a file in place of the mount point" "move the file away" start "$at"
check_fails "the broker does not stay" "no broker" kbroker listener list
mkfifo "$T_TMP/fifo"
check_fails "a special file is no logger's" "choose another mount point" start "$T_TMP/fifo"
done_testing
