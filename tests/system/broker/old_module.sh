#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-only
# The command refuses a module before 0.7.0, except on the way to replacing it. A mount over the
# module's version in /sys makes it look old. upgrade.sh has the replacement itself.
. "$(dirname "$0")/../lib.sh"

version=/sys/module/kbroker/version
refusal="module is older than 0.7.0"

broker_start
topic_create t --partitions 1
echo one >/dev/kbroker/t/0
touch "$T_TMP/version"
mount --bind "$T_TMP/version" $version || bail "cannot mount over $version"

for number in 0.7.0 0.10.0 1.0.0; do
	echo $number >"$T_TMP/version"
	check "a module of version $number is accepted" kbroker topic list
done
for number in 0.1.0 0.6.0; do
	echo $number >"$T_TMP/version"
	check_fails "one of version $number is refused" "$refusal" kbroker topic list
	cp "$T_TMP/out" "$T_TMP/said"
	check "with the remedy" grep -q "'kbroker upgrade'" "$T_TMP/said"
done
for line in "topic create u" "consume t --exit" "broker restart" "broker ready" "cluster init" \
	"tier run" "broker stop --return-within 1m"; do
	# shellcheck disable=SC2086
	check_fails "so is '$line'" "$refusal" kbroker $line
done
status 1 "a refusal" kbroker topic list
check_equal "the broker runs on" "$(cat /dev/kbroker/t/0.now)" one

check_equal "'version' shows the module" "$(kbroker version | tail -n 1)" "module 0.6.0"
for line in module "broker list --all" help "topic list --help" "completion bash" \
	"log dump $T_DIR/t-0"; do
	# shellcheck disable=SC2086
	check "'$line' works" kbroker $line
done
check_fails "'cluster stop' is not refused for it" "not a node of a cluster" kbroker cluster stop

# This descriptor keeps the module loaded.
exec 3</dev/kbroker/t/0
check "the broker stops" kbroker broker stop
check_fails "it does not start while the old module is in use" "$refusal" \
	kbroker broker start --dir "$T_DIR"
exec 3<&-
umount $version
check "it starts with a current one" kbroker broker start --dir "$T_DIR"
done_testing
