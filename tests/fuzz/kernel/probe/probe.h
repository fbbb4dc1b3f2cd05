/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The probe is linked into the fuzzer's build of the module. It counts the blocks that the module runs and
 * the memory that it holds, and makes its allocations and syncs fail. The fuzzer opens PROBE_PATH:
 * read() returns what was reached since the last read, a byte for each of PROBE_COUNTERS.
 */
#ifndef _KBR_FUZZ_PROBE_H
#define _KBR_FUZZ_PROBE_H

#include <linux/ioctl.h>
#include <linux/types.h>

#define PROBE_PATH	"/sys/kernel/debug/kbroker-probe"
#define PROBE_COUNTERS	(1 << 18)
/* The brokers whose charges are reported */
#define PROBE_BROKERS	{ "a", "b" }

/* Memory counts for the folder whose code has allocated it, and what the codec writes into for the server. */
enum probe_account { PROBE_OTHER, PROBE_GROUPS, PROBE_TXN, PROBE_SERVER, PROBE_SHARE, PROBE_ACCOUNTS };

/**
 * struct probe_status - PROBE_IOC_STATUS
 * @blocks: basic blocks that have run
 * @allocations: that are not freed
 * @held: their bytes
 * @pieces: their number in each account
 * @charged: what the brokers have counted against their limits, and the coordinators' own size
 * @peak: most bytes held in all accounts since the last call
 * @written: the largest buffer for a reply or a request since the last call
 * @running: brokers that run
 * @partitions: of the brokers
 * @most_partitions: since the last call, with those that a request is still making or has given up
 * @connections: of the brokers
 * @references: to the module
 * @napping: tasks that the probe keeps asleep
 */
struct probe_status {
	__u64 blocks;
	__s64 allocations;
	__s64 held[PROBE_ACCOUNTS];
	__s64 pieces[PROBE_ACCOUNTS];
	__s64 charged[PROBE_ACCOUNTS];
	__s64 peak;
	__s64 written;
	__u32 running;
	__u32 partitions;
	__u32 most_partitions;
	__u32 connections;
	__s32 references;
	__u32 napping;
};

enum probe_fault_kind {
	PROBE_ALLOC,	/* an allocation fails */
	PROBE_SYNC,	/* a sync fails */
	PROBE_SLOW,	/* a sync takes a second */
	PROBE_YIELD,	/* other tasks that can run do so before a mutex is taken, or after it is released */
	PROBE_FAULTS
};

/** struct probe_fault - PROBE_IOC_FAULT: after @skip chances for a fault of @kind, the next @count are taken */
struct probe_fault {
	__u32 kind;
	__u32 skip;
	__u32 count;
};

#define PROBE_IOC_STATUS	_IOR('p', 1, struct probe_status)
#define PROBE_IOC_FAULT		_IOW('p', 2, struct probe_fault)
/* Writes to the kernel's log where the module has run lately, and where it has allocated what it holds. */
#define PROBE_IOC_SHOW		_IO('p', 3)
/* The module's random numbers begin again, so that an input repeats. */
#define PROBE_IOC_RESEED	_IO('p', 4)

#endif
