#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-only
# tier: release
# kernels: uml 6.12 7.3
# A producer and a consumer in a memory cgroup that is far smaller than the data they move.
. "$(dirname "$0")/../lib.sh"

cg=/sys/fs/cgroup
if ! [ -e $cg/cgroup.controllers ]; then
	cg=$T_TMP/cgroup
	mkdir "$cg"
	mount -t cgroup2 none "$cg" 2>/dev/null || skip_all "no cgroup2"
	at_end "umount $cg"
fi
grep -qw memory $cg/cgroup.controllers || skip_all "no memory controller"
echo +memory >$cg/cgroup.subtree_control
mkdir $cg/small
at_end "rmdir $cg/small"

mib=16
data=$T_TMP/data
seq -f 'line %08.0f: what is produced in a small group is much more than the group may have' 1000000 |
	head -c $((mib << 20)) >"$data"
echo >>"$data"
sum=$(sha256sum <"$data")

# in_group LIMIT COMMAND...: run it with so much memory, page cache included
in_group()
{
	echo "$1" >$cg/small/memory.max
	shift
	bash -c 'echo $$ >"$0"/cgroup.procs && exec "$@"' $cg/small "$@"
}
event() { sed -n "s/^$1 //p" $cg/small/memory.events; }

broker_start
topic_create t --partitions 1

in_group 4M dd if="$data" of=/dev/kbroker/t/0 bs=64k iflag=fullblock status=none
check_equal "a producer in 4 MiB writes $mib MiB" $? 0
# Reclaiming memory for it would hold up everybody who writes to the partition.
check "the log's page cache is not charged to it" test "$(sed -n 's/^file //p' $cg/small/memory.stat)" -lt $((2 << 20))
in_group 4M head -c $(((mib << 20) + 1)) /dev/kbroker/t/0 | sha256sum >"$T_TMP/sum"
check_equal "a consumer in 4 MiB reads them, unchanged" "$(cat "$T_TMP/sum")" "$sum"
check_equal "nobody was killed for it" "$(event oom_kill)" 0

# With next to nothing a program may be killed; nobody else may notice, not even on the same partition.
for _ in 1 2 3; do
	in_group 256K dd if="$data" of=/dev/kbroker/t/0 bs=1M count=2 status=none >/dev/null 2>&1
	in_group 256K dd if=/dev/kbroker/t/0 of=/dev/null bs=1M count=2 status=none >/dev/null 2>&1
done &
small=$! written=0 refused=0
while [ $written = 0 ] || kill -0 $small 2>/dev/null; do
	timeout 60 bash -c 'echo others >/dev/kbroker/t/0' || refused=$((refused + 1))
	written=$((written + 1))
done
wait $small
diag "in 256 KiB: $(event oom_kill) killed"
check_equal "others write to the same partition meanwhile, $written times" $refused 0
check "and afterwards" timeout 60 bash -c 'echo others >/dev/kbroker/t/0'
check "the broker stops" kbroker broker stop
check "and its logs are whole" kbroker log check "$T_DIR"
done_testing
