#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-only
# kernels: uml 6.1 7.3
# Small batches that nobody syncs replace zeros only where that is cheaper: on ext4 whose blocks are pages.
. "$(dirname "$0")/../lib.sh"

# try BLOCK: 400 small batches on a disk with blocks of that size; sets $size to that of their segment
try()
{
	local disk=/run/blocks-$1 i

	small_disk "$disk" 128M -b "$1" 2>/dev/null
	mkdir "$disk/dir"
	kbroker broker start --dir "$disk/dir" >/dev/null || bail "the broker does not start"
	kbroker topic create t --partitions 1 --config flush.policy=async >/dev/null || bail "no topic"
	for ((i = 1; i <= 400; i++)); do
		echo $i
	done >/dev/kbroker/t/0
	size=$(stat -c %s "$disk/dir/t-0/00000000000000000000.log")
	check_equal "blocks of $1 bytes: the records are there" "$(head -n 400 /dev/kbroker/t/0)" "$(seq 400)"
	kbroker broker stop >/dev/null
}

try 1024
check "and have no zeros behind them ($size bytes)" test "$size" -lt 65536
if printf '%s\n' "$(uname -r)" 6.13 | sort -C -V; then
	try "$(getconf PAGESIZE)"
	check "and have zeros behind them ($size bytes)" test "$size" -gt 262144
else
	skip "blocks as large as pages get zeros" "ext4 of this kernel may have large folios"
fi
done_testing
