// SPDX-License-Identifier: LGPL-2.1-or-later
/*
 * Choosing a partition by the hash of the key. The results are those of other clients,
 * so that all producers put the records of a key into the same partition.
 */
#include <errno.h>
#include <string.h>
#include <zlib.h>

#include <kbroker/partitioner.h>

#include "codec/murmur2.h"

static const char * const kbl_partitioner_names[] = {
	[KBROKER_PARTITIONER_MURMUR2] = "murmur2",
	[KBROKER_PARTITIONER_CRC32] = "crc32",
	[KBROKER_PARTITIONER_STICKY] = "sticky",
	[KBROKER_PARTITIONER_ROUND_ROBIN] = "round-robin",
};

#define KBL_PARTITIONERS	(sizeof(kbl_partitioner_names) / sizeof(kbl_partitioner_names[0]))

int kbroker_partitioner_find(const char *name)
{
	size_t i;

	for (i = 0; i < KBL_PARTITIONERS; i++)
		if (!strcmp(name, kbl_partitioner_names[i]))
			return (int)i;
	return -EINVAL;
}

const char *kbroker_partitioner_name(int partitioner)
{
	if (partitioner < 0 || (size_t)partitioner >= KBL_PARTITIONERS)
		return NULL;
	return kbl_partitioner_names[partitioner];
}

uint32_t kbroker_murmur2(const void *key, size_t len)
{
	return kbr_murmur2(key, len);
}

uint32_t kbroker_crc32(const void *key, size_t len)
{
	return (uint32_t)crc32_z(0, key, len);
}

uint32_t kbroker_partition_of(int partitioner, const void *key, size_t len, uint32_t partitions)
{
	if (partitioner == KBROKER_PARTITIONER_CRC32)
		return kbroker_crc32(key, len) % partitions;
	/* Java masks the sign away */
	return (kbroker_murmur2(key, len) & 0x7fffffff) % partitions;
}
