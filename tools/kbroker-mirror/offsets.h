/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Copying the offsets of the source's groups. */
#ifndef KBROKER_MIRROR_OFFSETS_H
#define KBROKER_MIRROR_OFFSETS_H

#include "groups/groups.h"
#include "source.h"

/**
 * kb_offsets_lock() - serialize offset copies of a running mirror and "promote"; returns an fd to close, or -errno
 *
 * "promote" holds the lock until the topics are promoted, so the running mirror cannot write older offsets afterwards.
 */
int kb_offsets_lock(const char *mirror);

/**
 * kb_offsets_copy() - commit the offsets of @groups for the local topics of a mirror, under kb_offsets_lock()
 * @promoted: NULL in the running mirror. "promote" passes its topics: only their offsets are copied, and a notice is
 *	printed for each group whose offsets differ
 *
 * Return: KB_OK or KB_REFUSED (reported).
 */
int kb_offsets_copy(struct kb_nl *nl, const char *mirror, const struct kb_source_groups *groups,
		    const struct kb_patterns *promoted);

/**
 * kb_offsets_committed() - get the local @group's committed offset for the partition that @from names
 *
 * Return: the offset, or -1 if there is none or @group is NULL.
 */
int64_t kb_offsets_committed(const struct kb_group *group, const rd_kafka_topic_partition_t *from);

/** kb_offsets_is_hold() - is @group the name of a backup's or a forwarding mirror's hold? */
bool kb_offsets_is_hold(const char *group);

/**
 * kb_offsets_is_own() - must a group's offset @local be kept, because a local consumer committed it?
 *
 * @copied is the offset that the mirror copied last, and @offset is the source's current one. A local commit is kept
 * unless the source's offset has changed since the copy and has reached @local.
 */
bool kb_offsets_is_own(int64_t local, int64_t copied, int64_t offset);

/**
 * kb_offsets_find_user() - find a local group that reads a partition: it has members or a locally committed offset
 * @group: result: its name, to be freed; or NULL
 *
 * Return: 0 or -errno.
 */
int kb_offsets_find_user(const char *mirror, const char *topic, const uint8_t topic_id[16], int32_t partition,
			 char **group);

#endif /* KBROKER_MIRROR_OFFSETS_H */
