/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * "kbroker mirror promote": make the topics of mirrors ordinary ones. promote_wait.c waits until everything is here.
 * promote.c then compares both sides, and changes the topics only if they do not differ.
 */
#ifndef KBROKER_MIRROR_PROMOTE_H
#define KBROKER_MIRROR_PROMOTE_H

#include <sys/types.h>

#include "source.h"

#define KB_HINT_FORCE	"this mirror was not promoted; --force promotes what is here"

/**
 * struct kb_promotion - the topics of one mirror
 * @nl: connection
 * @asked: the patterns of the command line; none chooses all topics
 * @accepted: those of --accept
 * @end_ms: when it gives up waiting, by kb_mono_ms(); 0 never
 * @name: the mirror's name
 * @mirror: its definition; no servers if this machine has none
 * @path: the file of that
 * @source: a client of its source, or NULL
 * @topics: the names of its local topics that are to be promoted
 * @partitions: how many each one has
 * @survey: the source's topics at the last look
 * @groups: its groups then
 * @child: the mirror, if this process runs it
 * @left: offsets that are not copied
 * @why: what it waits for, or NULL
 * @why_kind: the format of @why
 * @hash: of the source's ends and offsets
 * @held: at the last look, a partition ended before an open transaction
 * @held_ms: since when each look has found one
 * @grown: a topic whose ends are others than at the look before, or NULL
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

/** kb_promotion_find_topics() - find the local topics again; @others, unless NULL: the mirror has further ones */
int kb_promotion_find_topics(struct kb_promotion *p, bool *others);
/** kb_promotion_look() - ask the source again, and set @p->why unless everything is here */
int kb_promotion_look(struct kb_promotion *p);
/** kb_promotion_wait() - look until everything is here, and the source has stayed as it is for some seconds */
int kb_promotion_wait(struct kb_promotion *p);

#endif /* KBROKER_MIRROR_PROMOTE_H */
