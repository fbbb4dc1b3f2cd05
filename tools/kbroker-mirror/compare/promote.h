/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * "kbroker mirror promote": turn mirrored topics into ordinary topics. promote_wait.c waits until everything is copied.
 * promote.c then compares both sides, and changes the topics only if they do not differ.
 */
#ifndef KBROKER_MIRROR_PROMOTE_H
#define KBROKER_MIRROR_PROMOTE_H

#include <sys/types.h>

#include "kbroker-mirror/source.h"

#define KB_HINT_FORCE	"this mirror was not promoted; --force promotes the records copied so far"

/**
 * struct kb_promotion - the state of "promote", which turns one mirror's topics into ordinary topics
 * @nl: netlink connection to the local broker
 * @asked: the patterns of the command line; none chooses all topics
 * @accepted: the patterns of --accept
 * @end_ms: when it gives up waiting, by kb_mono_ms(); 0 never
 * @name: the mirror's name
 * @mirror: its definition; no servers if this machine has none
 * @path: the definition's file
 * @source: a client of its source, or NULL
 * @topics: the names of its local topics that are to be promoted
 * @partitions: the partition count of each topic
 * @survey: the source's topics and offsets at the last poll (kb_promotion_look())
 * @groups: the source's groups at the last poll
 * @child: the mirror's process, if this command has started it
 * @left: number of offsets that are not copied yet
 * @why: the reason for waiting, or NULL
 * @why_kind: the printf format that produced @why
 * @hash: of the source's ends and offsets
 * @held: at the last poll, an open transaction at the source held back a partition
 * @held_ms: since when every poll has found such a partition
 * @grown: a topic whose end offsets changed since the previous poll, or NULL
 */
struct kb_promotion {
	struct kb_nl *nl;
	struct kb_patterns asked;
	struct kb_patterns accepted;
	int64_t end_ms;
	const char *name;
	struct kb_mirror mirror;
	char *path;
	struct kb_source *source;
	struct kb_patterns topics;
	int32_t *partitions;
	struct kb_source_survey *survey;
	struct kb_source_groups groups;
	pid_t child;
	int64_t left;
	char *why;
	const char *why_kind;
	uint64_t hash;
	bool held;
	int64_t held_ms;
	const char *grown;
};

static inline bool kb_promotion_asks(const struct kb_patterns *asked, const char *topic)
{
	return !asked->count || kb_patterns_match(asked, topic);
}

/* These return KB_OK or KB_REFUSED (reported). */

/**
 * kb_promotion_find_topics() - set @p->topics to the local topics that are to be promoted
 *
 * Unless @others is NULL, it is set to true if the mirror has additional topics that were not asked for.
 */
int kb_promotion_find_topics(struct kb_promotion *p, bool *others);
/** kb_promotion_look() - query the source again; set @p->why to the reason to wait, or NULL if all is copied */
int kb_promotion_look(struct kb_promotion *p);
/** kb_promotion_wait() - poll until everything is copied and the source has been unchanged for some seconds */
int kb_promotion_wait(struct kb_promotion *p);

#endif /* KBROKER_MIRROR_PROMOTE_H */
