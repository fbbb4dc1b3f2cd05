/* SPDX-License-Identifier: GPL-2.0-only */
/* Copying the offsets of the source's groups. */
#ifndef KBROKER_MIRROR_OFFSETS_H
#define KBROKER_MIRROR_OFFSETS_H

#include "groups/groups.h"
#include "source.h"

/**
 * kb_offsets_lock() - exclude the mirror's other process; returns a descriptor to close, or -errno
 *
 * "promote" holds it until the topics are ordinary ones, so the running mirror cannot write older offsets after it.
 */
int kb_offsets_lock(const char *mirror);

/**
 * kb_offsets_copy() - commit the offsets of @groups for the local topics of a mirror, under kb_offsets_lock()
 * @promoted: NULL in the running mirror. Else only these topics count, and a remark names each group that differs
 *
 * Return: KB_OK or KB_REFUSED (reported).
 */
int kb_offsets_copy(struct kb_nl *nl, const char *mirror, const struct kb_source_groups *groups,
		    const struct kb_patterns *promoted);

/** kb_offsets_committed() - the offset of a local group, which may be NULL, in the partition of @from; or -1 */
int64_t kb_offsets_committed(const struct kb_group *group, const rd_kafka_topic_partition_t *from);

/** kb_offsets_is_own() - has a group committed @local here, so that the source's @offset does not replace it? */
bool kb_offsets_is_own(int64_t local, int64_t copied, int64_t offset);

/**
 * kb_offsets_find_user() - find a group that reads a partition here: one with members, or with an offset of its own
 * @group: result: its name, to be freed; or NULL
 *
 * Return: 0 or -errno.
 */
int kb_offsets_find_user(const char *mirror, const char *topic, const uint8_t topic_id[16], int32_t partition,
			 char **group);

#endif /* KBROKER_MIRROR_OFFSETS_H */
