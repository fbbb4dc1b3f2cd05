#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-only
# kernels: 6.1 7.3
# allow: XFS
# A quota on the broker's directory is a full disk: deleted topics go first, then writers get
# ENOSPC, and delete-records makes room.
. "$(dirname "$0")/../lib.sh"

modprobe -a loop xfs quota_v2 || skip_all "this kernel has no xfs or no quotas"
at_end "rm -f /run/quota.img"
at_end "umount /run/quota"
at_end "kbroker broker stop"
mkdir -p /run/quota
json_begin

# with_quota FS MKFS-OPTION...
with_quota()
{
	local fs=$1 topic n

	rm -f /run/quota.img
	truncate -s 320M /run/quota.img
	"mkfs.$fs" -q "${@:2}" /run/quota.img
	mount -o loop,prjquota /run/quota.img /run/quota || bail "cannot mount $fs"
	mkdir /run/quota/dir
	xfs_quota -f -x -c "project -s -p /run/quota/dir 7" -c "limit -p bhard=32m 7" /run/quota >/dev/null || bail "no quota"
	kbroker broker start --dir /run/quota/dir >"$T_TMP/out" 2>&1 || { diag "$(cat "$T_TMP/out")"; bail "the broker does not start"; }

	for topic in old new; do
		topic_create $topic --partitions 1 --config segment.bytes=1048576
	done
	check_equal "$fs: a topic is written" "$(fill_topic old 50)" 50
	check "and deleted" kbroker topic delete old
	check_equal "it is kept" "$(deleted_topics)" "['old']"
	n=$(fill_topic new 2000)
	diag "$n lines of 64 KiB were taken"
	check "the quota ends the writes with ENOSPC" test "$n" -gt 50 -a "$n" -le 512
	check_equal "after the deleted topic has made room" "$(deleted_topics)" "[]"
	check "other programs still have room" dd if=/dev/zero of=/run/quota/other bs=1M count=8 conv=fsync status=none
	check_equal "every record that was taken is read" "$(kbroker consume new --exit | wc -l)" "$n"
	check "delete-records works at the limit" kbroker partition delete-records new 0 --offset "$n"
	check "writing resumes" comes_true 60 bash -c 'head -c 65000 /dev/zero >/dev/kbroker/new/0'
	check "the broker stops" kbroker broker stop
	umount /run/quota
}

with_quota xfs
# ext4 lets root exceed a quota.
with_quota ext4 -O quota,project
done_testing
