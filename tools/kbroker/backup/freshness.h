/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * This machine's notes of its regular backup destinations: the time of the last complete backup,
 * for "kbroker top", and the facts by which place.h recognizes a destination.
 */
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
 * @limit_ms: --warn-after, or 0
 * @good: the destination has a complete backup
 * @last: id of this machine's last backup there, or NULL
 * @mount: mount point of the file system that has got that backup, or NULL
 * @lost_ms: when the destination was found to have lost backups, or 0
 */
struct kb_fresh_place {
	char *path;
	char *place;
	int64_t since_ms;
	int64_t limit_ms;
	bool good;
	char *last;
	char *mount;
	int64_t lost_ms;
};

/**
 * struct kb_freshness - the destinations whose age is watched
 * @list: the destinations
 * @count: number of @list
 * @damaged: the path of a note that cannot be read, or NULL
 * @lossy: the destinations, watched or not, whose history has unacknowledged losses. Only their
 *	path and place are set
 * @lossy_count: number of @lossy
 */
struct kb_freshness {
	struct kb_fresh_place *list;
	size_t count;
	char *damaged;
	struct kb_fresh_place *lossy;
	size_t lossy_count;
};

/* A time in the future comes from a wrong clock and says nothing about the age, so the distance counts either way. */
static inline bool kb_fresh_is_overdue(const struct kb_fresh_place *place, int64_t now_ms)
{
	return llabs(now_ms - place->since_ms) > place->limit_ms;
}

/**
 * kb_fresh_place_load() - read the note of @place, or begin a new one; always free @note
 *
 * Return: 0; -ENOENT there is none; -EBADMSG it cannot be read.
 */
int kb_fresh_place_load(const char *place, struct kb_fresh_place *note);
/** kb_fresh_place_save() - write a note, or warn */
void kb_fresh_place_save(const struct kb_fresh_place *note);
void kb_fresh_place_free(struct kb_fresh_place *note);
/** kb_fresh_set_lossy() - note whether the history in @place has unacknowledged losses, or warn */
void kb_fresh_set_lossy(const char *place, bool lossy);

/** kb_fresh_set_history() - note the options of the history in @place; @hold can be NULL */
void kb_fresh_set_history(const char *place, int64_t span_ms, const char *hold);
/** kb_fresh_has_history() - does this machine expect a history in @place? */
bool kb_fresh_has_history(const char *place);
/** kb_fresh_set_gone() - note that the expected history is gone as a whole */
void kb_fresh_set_gone(const char *place);
/** kb_fresh_warn_gone() - warn and return true while that loss is not acknowledged */
bool kb_fresh_warn_gone(const char *place);
/**
 * kb_fresh_accept_gone() - acknowledge that loss; with @ended, also expect no history any more
 *
 * Return: the number of notes that were removed, or -1 after a warning.
 */
int kb_fresh_accept_gone(const char *place, bool ended);

/** kb_freshness_read() - the backup destinations of a broker, the one with the oldest backup first */
void kb_freshness_read(const char *broker, struct kb_freshness *all);
void kb_freshness_free(struct kb_freshness *all);

#endif /* KBROKER_TOOL_BACKUP_FRESHNESS_H */
