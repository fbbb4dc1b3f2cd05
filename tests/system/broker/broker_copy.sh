#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-only
# A copy of a broker's directory that lacks hidden files is not taken for a broker without users and ACLs.
. "$(dirname "$0")/../lib.sh"

new=$T_DIR.new
at_end "rm -rf $new"

# copy FILE...: a new directory with these
copy()
{
	kbroker broker stop 2>/dev/null
	rm -rf $new
	mkdir $new
	cp -a "$@" $new
}

broker_start
topic_create t
echo secret | kbroker user add alice --password-file -
kbroker acl add alice read topic:t
kbroker quota set --user alice --producer-byte-rate 1M

copy "$T_DIR"/*
check_fails "the check of a copy without hidden files" '\.acls is missing' kbroker log check $new
check_fails "its start" 'is missing.*hidden' kbroker broker start --dir $new
for file in users acls entries; do
	copy "$T_DIR"/.
	rm $new/.$file
	check_fails "a copy without .$file" "\\.$file is missing.*kbroker-repair" \
		kbroker broker start --dir $new
	check "a repair does without it" kbroker repair --dir $new --yes --accept-loss $file
	check "starts once that is accepted" kbroker broker start --dir $new
done
copy "$T_DIR"/.
check_equal "a whole copy starts without a word" "$(kbroker log check $new 2>&1 >/dev/null; kbroker broker start --dir $new 2>&1)" ""

# as versions before 0.3.0 leave it
rm -f "$T_DIR"/*.required
copy "$T_DIR"/*
check_fails "the strict check of an older copy" "warning: .*hidden files" kbroker log check --strict $new
check "its start warns" grep -q "warning: .*hidden files" <(kbroker broker start --dir $new 2>&1; echo)
wait $!
copy "$T_DIR"/.
kbroker broker start --dir $new
kbroker broker stop
rm $new/.acls
check_fails "one start protects an older directory" '\.acls is missing' kbroker broker start --dir $new
done_testing
