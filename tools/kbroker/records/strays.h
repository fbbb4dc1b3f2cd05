/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The stray keys of a topic: those with a value in another partition than murmur2 chooses. Another
 * client's partitioner has put them there, or the topic has got more partitions since.
 *
 * Compaction works within a partition, so such a value needs a tombstone of its own. A tombstone in
 * every partition would do, too. But a consumer of the whole topic may read one of those after the
 * key's next value, and would lose that.
 */
#ifndef KBROKER_TOOL_RECORDS_STRAYS_H
#define KBROKER_TOOL_RECORDS_STRAYS_H

#include "kernel/device.h"
#include "records/record.h"

/**
 * struct kb_strays - the stray keys that have been found; zeroed before its first use
 * @partitions: the number of partitions for which the topic was read
 * @progress: how far each of them was read
 * @slots: a hash table of the hashes of partition and key; 0 is an empty slot
 * @size: number of @slots, a power of two
 * @used: number of hashes in @slots
 */
struct kb_strays {
	uint32_t partitions;
	struct kb_strays_progress *progress;
	uint64_t *slots;
	size_t size;
	size_t used;
};

/** kb_strays_update() - read the records that the topic has got since the last call */
void kb_strays_update(struct kb_strays *strays, const struct kb_topic_dev *dev,
		      const struct kbroker_info *info, uint32_t partitions);

/**
 * kb_strays_next() - the first partition after @after in which @key is stray, or -1
 *
 * Any key may be in a partition that could not be read, or whose keys needed too much memory.
 */
int32_t kb_strays_next(const struct kb_strays *strays, struct kb_bytes key, int32_t after);

void kb_strays_release(struct kb_strays *strays);

#endif /* KBROKER_TOOL_RECORDS_STRAYS_H */
