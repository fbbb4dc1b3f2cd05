// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Freeing the objects below a session's log start. The marker is written first, so that a later
 * session can tell such a deletion from a loss.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "kbroker.h"
#include "tier/session.h"

/* A turn deletes objects for so long, and at least one. */
#define DELETING_MS	500

/* Only the name counts, but a clean-up would remove an empty file. */
static const char marker_text[] = "start\n";

/* Raises @marker->kept as far as the backups in the place allow. */
static int ask_backups(struct kb_session *s, struct kb_tier_marker *marker)
{
	struct kb_tier_keep *keep = s->service->keep;
	int32_t partition = s->folder.partition;
	int64_t lowest, seen_ms;
	int err;

	pthread_mutex_lock(&s->lock);
	seen_ms = s->start_seen_ms;
	pthread_mutex_unlock(&s->lock);
	/* An old answer costs no request, and is good enough to keep the objects. */
	err = kb_tier_keep_lowest(keep, s->folder.id, partition, 0, &lowest);
	if (!err && lowest > marker->kept)
		err = kb_tier_keep_lowest(keep, s->folder.id, partition, seen_ms, &lowest);
	if (!err && lowest > marker->kept)
		marker->kept = lowest < marker->start ? lowest : marker->start;
	return err;
}

/* The marker for the log start, as far as that needs no request */
static struct kb_tier_marker next_marker(const struct kb_turn *turn)
{
	const struct kb_tier_index *index = &turn->session->index;
	const struct kb_tier_marker *old = kb_tier_index_marker(index);
	struct kb_tier_marker marker = { turn->session->writer, turn->log.start, turn->log.start };

	if (index->count && index->objects[0].first < marker.kept)
		marker.kept = index->objects[0].first;
	if (old && old->kept > marker.kept)
		marker.kept = old->kept < marker.start ? old->kept : marker.start;
	return marker;
}

static int write_marker(struct kb_turn *turn, const struct kb_tier_marker *marker)
{
	struct kb_session *s = turn->session;
	struct kb_store *store = s->folder.store;
	char key[KB_TIER_KEY_SIZE];
	int err = kb_turn_check_owner(turn, KB_TIER_TO_WRITE);

	if (err)
		return err;
	s->used_generation = marker->writer.generation;
	err = store->ops->put(store, kb_tier_marker_key(&s->folder, marker, key), marker_text,
			      strlen(marker_text));
	if (err)
		return err;
	pthread_mutex_lock(&s->lock);
	kb_tier_index_mark(&s->index, marker);
	pthread_mutex_unlock(&s->lock);
	return 0;
}

int kb_turn_mark(struct kb_turn *turn, bool first)
{
	struct kb_session *s = turn->session;
	const struct kb_tier_marker *old = kb_tier_index_marker(&s->index);
	struct kb_tier_marker marker = next_marker(turn);

	if (marker.kept < marker.start && kb_tier_has_below(&s->index, marker.start) &&
	    (turn->deletes || !old || old->start != marker.start)) {
		turn->backups_err = ask_backups(s, &marker);
		snprintf(turn->backups_cause, sizeof(turn->backups_cause), "%s", kb_store_error());
	}
	if (!old && !first && !s->index.count)
		return 0;
	if (old && old->start == marker.start &&
	    (old->kept == marker.kept || !kb_tier_has_below(&s->index, marker.kept)))
		return 0;
	/* Among one writer's markers the highest counts, so a lower one needs a new generation. */
	if (old && old->start > marker.start && !kb_tier_writer_compare(old->writer, s->writer)) {
		pthread_mutex_lock(&s->lock);
		kb_session_doubt(s);
		pthread_mutex_unlock(&s->lock);
		return KB_TURN_LATER;
	}
	return write_marker(turn, &marker);
}

static int remove_key(struct kb_turn *turn, const char *key)
{
	struct kb_store *store = turn->session->folder.store;

	return kb_turn_check_owner(turn, KB_TIER_TO_DELETE) ?: store->ops->remove(store, key);
}

/* Takes the objects that end up to @kept out of the first @count ones of the index. */
static void forget_objects(struct kb_session *s, size_t count, int64_t kept)
{
	struct kb_tier_index *index = &s->index;
	size_t left = 0, i;

	pthread_mutex_lock(&s->lock);
	for (i = 0; i < index->count; i++)
		if (i >= count || index->objects[i].end > kept)
			index->objects[left++] = index->objects[i];
	index->count = left;
	kb_tier_index_build(index);
	pthread_mutex_unlock(&s->lock);
}

static int remove_objects(struct kb_turn *turn, int64_t kept)
{
	struct kb_session *s = turn->session;
	const struct kb_tier_index *index = &s->index;
	int64_t deadline = kb_mono_ms() + DELETING_MS;
	char key[KB_TIER_KEY_SIZE];
	size_t done, removed = 0;
	int err = 0;

	for (done = 0; done < index->count && index->objects[done].first < kept; done++) {
		if (index->objects[done].end > kept)
			continue;
		if (removed && kb_mono_ms() > deadline)
			break;
		err = remove_key(turn, kb_tier_object_key(&s->folder, &index->objects[done], key));
		if (err)
			break;
		removed++;
	}
	if (removed)
		forget_objects(s, done, kept);
	return err ?: kb_tier_has_below(index, kept);
}

/* Removes one superseded marker or leftover. Returns 1 if there are more. */
static int remove_litter(struct kb_turn *turn)
{
	struct kb_session *s = turn->session;
	struct kb_tier_index *index = &s->index;
	size_t markers = index->marker_count;
	char key[KB_TIER_KEY_SIZE];
	int err;

	if (markers < 2 && !index->leftover_count)
		return 0;
	err = remove_key(turn, markers < 2 ? index->leftovers[index->leftover_count - 1] :
			 kb_tier_marker_key(&s->folder, &index->markers[markers - 2], key));
	if (err)
		return err;
	pthread_mutex_lock(&s->lock);
	if (markers < 2) {
		free(index->leftovers[--index->leftover_count]);
	} else {
		index->markers[markers - 2] = index->markers[markers - 1];
		index->marker_count--;
	}
	pthread_mutex_unlock(&s->lock);
	return index->marker_count > 1 || index->leftover_count;
}

int kb_turn_delete(struct kb_turn *turn)
{
	const struct kb_tier_marker *marker = kb_tier_index_marker(&turn->session->index);
	int64_t kept = marker ? marker->kept : 0;
	int objects, litter;

	if (kb_turn_look(turn) || turn->log.start_unknown || kept > turn->log.start)
		return KB_TURN_LATER;
	objects = remove_objects(turn, kept);
	if (objects < 0)
		return objects;
	litter = remove_litter(turn);
	if (objects || litter)
		return litter ?: objects;
	if (turn->backups_err && turn->backups_err != -EBUSY)
		return kb_store_fail(turn->backups_err, "%s", turn->backups_cause);
	return 0;
}
