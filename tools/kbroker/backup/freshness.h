/* SPDX-License-Identifier: GPL-2.0-only */
/* The time of the last complete backup to each of this machine's regular destinations, for "kbroker top". */
#ifndef KBROKER_TOOL_BACKUP_FRESHNESS_H
#define KBROKER_TOOL_BACKUP_FRESHNESS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

/**
 * struct kb_fresh_place - a backup destination
 * @path: its file on this machine
 * @place: its location
 * @since_ms: when its last whole backup began; without one, the first attempt
 * @limit_ms: --warn-after
 * @good: the destination has a complete backup
 */
struct kb_fresh_place {
	char *path;
	char *place;
	int64_t since_ms;
	int64_t limit_ms;
	bool good;
};

struct kb_freshness {
	struct kb_fresh_place *list;
	size_t count;
};

/* A time in the future comes from a wrong clock and says nothing about the age, so the distance counts either way. */
static inline bool kb_fresh_is_overdue(const struct kb_fresh_place *place, int64_t now_ms)
{
	return llabs(now_ms - place->since_ms) > place->limit_ms;
}

/**
 * kb_freshness_note() - record a backup attempt to @place; a nonzero @good_ms is the start time of a complete backup
 * @limit_ms: --warn-after; with 0, only a destination that is already monitored is updated
 */
void kb_freshness_note(const char *place, int64_t limit_ms, int64_t good_ms);
/** kb_freshness_read() - the backup destinations of a broker, the one with the oldest backup first */
void kb_freshness_read(const char *broker, struct kb_freshness *all);
void kb_freshness_free(struct kb_freshness *all);

#endif /* KBROKER_TOOL_BACKUP_FRESHNESS_H */
