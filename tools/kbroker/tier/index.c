// SPDX-License-Identifier: GPL-2.0-or-later
/* The index of a partition's folder; see index.h. */
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "kbroker.h"
#include "tier/index.h"

#define COMPARE(a, b)	(((a) > (b)) - ((a) < (b)))
/* The arrays grow by this many elements. */
#define STEP		32

static void *with_room(void *array, size_t count, size_t size)
{
	return count % STEP ? array : kb_realloc(array, (count + STEP) * size);
}

#define APPEND(array, count, value)					\
	do {								\
		(array) = with_room(array, count, sizeof(*(array)));	\
		(array)[(count)++] = (value);				\
	} while (0)

int kb_tier_index_take(void *arg, const char *key, uint64_t size, struct kb_listed about)
{
	struct kb_tier_index *index = arg;
	struct kb_tier_key parsed;

	switch (kb_tier_key_parse(key, &parsed)) {
	case KB_TIER_KEY_OBJECT:
		parsed.object.bytes = size < UINT32_MAX ? (uint32_t)size : UINT32_MAX;
		parsed.object.uploaded_ms = about.modified_ms;
		APPEND(index->objects, index->count, parsed.object);
		break;
	case KB_TIER_KEY_MARKER:
		APPEND(index->markers, index->marker_count, parsed.marker);
		break;
	case KB_TIER_KEY_LEFTOVER:
		APPEND(index->leftovers, index->leftover_count, kb_strdup(key));
		break;
	case KB_TIER_KEY_OTHER:
		break;
	}
	return 0;
}

int kb_tier_index_load(const struct kb_tier_folder *folder, struct kb_tier_index *index)
{
	char key[KB_TIER_KEY_SIZE];
	int err;

	*index = (struct kb_tier_index) { 0 };
	err = folder->store->ops->list(folder->store, kb_tier_folder_key(folder, key),
				       kb_tier_index_take, index);
	if (!err)
		kb_tier_index_build(index);
	return err;
}

/* The objects of one writer do not overlap, but the order must not depend on that. */
static int compare_ranks(const struct kb_tier_object *a, const struct kb_tier_object *b)
{
	return kb_tier_writer_compare(a->writer, b->writer) ?: COMPARE(a->end, b->end) ?:
	       memcmp(a->digest, b->digest, sizeof(a->digest));
}

static int compare_objects(const void *left, const void *right)
{
	const struct kb_tier_object *a = left, *b = right;

	return COMPARE(a->first, b->first) ?: compare_ranks(a, b);
}

static int compare_markers(const void *left, const void *right)
{
	const struct kb_tier_marker *a = left, *b = right;

	return kb_tier_writer_compare(a->writer, b->writer) ?: COMPARE(a->start, b->start) ?:
	       COMPARE(a->kept, b->kept);
}

static void add_piece(struct kb_tier_index *index, struct kb_tier_piece piece)
{
	size_t count = index->piece_count;

	if (count && index->pieces[count - 1].object == piece.object &&
	    index->pieces[count - 1].end == piece.first)
		index->pieces[count - 1].end = piece.end;
	else
		APPEND(index->pieces, index->piece_count, piece);
}

uint64_t kb_tier_branch_of(const struct kb_tier_object *object)
{
	return object->branch.id ?:
	       (uint64_t)object->writer.generation << 31 | (uint32_t)object->writer.epoch;
}

/**
 * struct claim - offsets for which an object may count
 * @piece: the offsets, and the object
 * @lost: they precede the object in its branch, and their own object is missing
 */
struct claim {
	struct kb_tier_piece piece;
	bool lost;
};

static int compare_by_branch(const void *left, const void *right, void *arg)
{
	const struct claim *a = left, *b = right;
	const struct kb_tier_object *objects = arg;

	return COMPARE(objects[a->piece.object].branch.id, objects[b->piece.object].branch.id) ?:
	       COMPARE(a->piece.object, b->piece.object);
}

static int compare_claims(const void *left, const void *right)
{
	const struct claim *a = left, *b = right;

	return COMPARE(a->piece.first, b->piece.first);
}

/*
 * A branch has no gaps of its own, so a gap shows a lost object. It is claimed all the same, or the
 * records that the branch has superseded would count again.
 */
static struct claim *find_claims(const struct kb_tier_index *index, size_t *count)
{
	struct claim *claims = kb_alloc((2 * index->count + 1) * sizeof(*claims));
	uint64_t id = 0;
	int64_t at = 0;
	size_t i;

	for (i = 0; i < index->count; i++)
		claims[i].piece = (struct kb_tier_piece) {
			index->objects[i].first, index->objects[i].end, i
		};
	qsort_r(claims, index->count, sizeof(*claims), compare_by_branch, index->objects);
	*count = index->count;
	for (i = 0; i < index->count; i++) {
		struct kb_tier_piece piece = claims[i].piece;
		struct kb_tier_branch branch = index->objects[piece.object].branch;

		if (branch.id != id)
			at = branch.first;
		id = branch.id;
		if (id && at < piece.first)
			claims[(*count)++] = (struct claim) {
				{ at, piece.first, piece.object }, .lost = true,
			};
		at = MAX(at, piece.end);
	}
	qsort(claims, *count, sizeof(*claims), compare_claims);
	return claims;
}

/* The branch that the history demands at @offset, or 0. It holds up to *@end. */
static uint64_t branch_at(const struct kb_tier_index *index, int64_t offset, int64_t *end)
{
	uint64_t id = kb_tier_history_at(&index->history, offset, end);

	*end = offset < index->history_end ? MIN(*end, index->history_end) : INT64_MAX;
	return offset < index->history_end ? id : 0;
}

/* The best of the @count claims at @open, among those of the branch @id unless that is 0 */
static const struct claim *best_claim(const struct kb_tier_index *index, const struct claim *open,
				      size_t count, uint64_t id)
{
	const struct claim *best = NULL;

	for (size_t i = 0; i < count; i++) {
		const struct kb_tier_object *object = &index->objects[open[i].piece.object];

		if ((!id || kb_tier_branch_of(object) == id) &&
		    (!best || compare_ranks(object, &index->objects[best->piece.object]) > 0))
			best = &open[i];
	}
	return best;
}

/* Sweeps upwards. The claims in @open have begun, and the best of them counts. */
static void find_pieces(struct kb_tier_index *index)
{
	size_t count, open_count = 0, next = 0;
	struct claim *claims = find_claims(index, &count), *open = NULL;
	int64_t at = 0, end;

	index->piece_count = 0;
	while (open_count || next < count) {
		const struct claim *best;
		size_t left = 0, i;

		if (!open_count)
			at = claims[next].piece.first;
		for (; next < count && claims[next].piece.first == at; next++)
			APPEND(open, open_count, claims[next]);
		best = best_claim(index, open, open_count, branch_at(index, at, &end));
		if (best)
			end = MIN(end, best->piece.end);
		if (next < count)
			end = MIN(end, claims[next].piece.first);
		if (best && !best->lost)
			add_piece(index, (struct kb_tier_piece) { at, end, best->piece.object });
		at = end;
		for (i = 0; i < open_count; i++)
			if (open[i].piece.end > at)
				open[left++] = open[i];
		open_count = left;
	}
	free(open);
	free(claims);
}

static void count_object(struct kb_tier_index *index, const struct kb_tier_object *object)
{
	index->bytes += object->bytes;
	if (object->writer.generation > index->generation)
		index->generation = object->writer.generation;
}

void kb_tier_index_build(struct kb_tier_index *index)
{
	size_t i;

	if (index->count)
		qsort(index->objects, index->count, sizeof(*index->objects), compare_objects);
	index->generation = 0;
	if (index->marker_count) {
		qsort(index->markers, index->marker_count, sizeof(*index->markers),
		      compare_markers);
		index->generation = kb_tier_index_marker(index)->writer.generation;
	}
	index->bytes = 0;
	for (i = 0; i < index->count; i++)
		count_object(index, &index->objects[i]);
	find_pieces(index);
}

/*
 * A folder can have objects without a branch that are newer than the history's last branch. The
 * history does not name them, but they continue that branch.
 */
void kb_tier_index_follow(struct kb_tier_index *index)
{
	const struct kb_tier_object *objects = index->objects;
	struct kb_tier_history *history = &index->history;
	struct kb_tier_branch last = { 0 };
	const struct kb_tier_marker *marker = kb_tier_index_marker(index);
	int64_t end, uploaded_ms = 0;
	bool is_trimmed;
	size_t i;

	if (history->count)
		last = history->branches[history->count - 1];
	end = last.first;
	/* Unless retention has removed the branch, its absence is a loss that nothing may fill. */
	is_trimmed = marker && marker->kept > last.first;
	for (i = 0; i < index->count; i++) {
		if (kb_tier_branch_of(&objects[i]) != last.id)
			continue;
		end = MAX(end, objects[i].end);
		uploaded_ms = MAX(uploaded_ms, objects[i].uploaded_ms);
	}
	for (i = 0; i < index->count; i++)
		if (!objects[i].branch.id && objects[i].end > end && end < index->history_end &&
		    objects[i].uploaded_ms > uploaded_ms && (uploaded_ms || is_trimmed))
			kb_tier_history_set(history, end, 0);
	kb_tier_index_build(index);
}

/* Does @object just continue the branch at the folder's end, so that no other piece changes? */
static bool continues(const struct kb_tier_index *index, const struct kb_tier_object *object)
{
	const struct kb_tier_object *last;
	int64_t end;
	uint64_t id = branch_at(index, object->first, &end);

	if (!index->piece_count || (id && id != kb_tier_branch_of(object)) || end < object->end)
		return false;
	last = &index->objects[index->count - 1];
	return index->pieces[index->piece_count - 1].end == object->first &&
	       last->end == object->first && kb_tier_branch_of(last) == kb_tier_branch_of(object) &&
	       compare_ranks(object, last) > 0;
}

void kb_tier_index_add(struct kb_tier_index *index, const struct kb_tier_object *object)
{
	bool simple = continues(index, object);

	APPEND(index->objects, index->count, *object);
	if (!simple) {
		kb_tier_index_build(index);
		return;
	}
	count_object(index, object);
	add_piece(index, (struct kb_tier_piece) { object->first, object->end, index->count - 1 });
}

void kb_tier_index_mark(struct kb_tier_index *index, const struct kb_tier_marker *marker)
{
	APPEND(index->markers, index->marker_count, *marker);
	if (marker->writer.generation > index->generation)
		index->generation = marker->writer.generation;
}

void kb_tier_index_free(struct kb_tier_index *index)
{
	while (index->leftover_count)
		free(index->leftovers[--index->leftover_count]);
	free(index->leftovers);
	free(index->objects);
	free(index->pieces);
	free(index->markers);
	kb_tier_history_free(&index->history);
	*index = (struct kb_tier_index) { 0 };
}

void kb_tier_index_history(const struct kb_tier_index *index, int64_t first, int64_t end,
			   struct kb_tier_history *history)
{
	*history = (struct kb_tier_history) { 0 };
	for (int64_t at = first, next; at < end; at = next) {
		size_t i = kb_tier_index_seek(index, at);
		uint64_t id = branch_at(index, at, &next);

		if (i < index->piece_count && index->pieces[i].first <= at) {
			id = kb_tier_branch_of(&index->objects[index->pieces[i].object]);
			next = index->pieces[i].end;
		} else if (i < index->piece_count) {
			next = MIN(next, index->pieces[i].first);
		}
		kb_tier_history_set(history, at, id);
	}
}

size_t kb_tier_index_seek(const struct kb_tier_index *index, int64_t offset)
{
	size_t low = 0, high = index->piece_count;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (index->pieces[middle].end > offset)
			high = middle;
		else
			low = middle + 1;
	}
	return low;
}

const struct kb_tier_marker *kb_tier_index_marker(const struct kb_tier_index *index)
{
	return index->marker_count ? &index->markers[index->marker_count - 1] : NULL;
}

int64_t kb_tier_index_end(const struct kb_tier_index *index)
{
	const struct kb_tier_marker *marker = kb_tier_index_marker(index);
	struct kb_tier_writer newest = { 0 };
	int64_t end = 0;
	size_t i;

	/* A former leader that has loaded late has a higher generation than its successor. */
	for (i = 0; i < index->piece_count; i++) {
		const struct kb_tier_piece *piece = &index->pieces[i];
		struct kb_tier_writer writer = index->objects[piece->object].writer;

		if (kb_tier_writer_compare(writer, newest) >= 0)
			newest = writer;
		else if (piece->first != end || writer.epoch <= newest.epoch)
			continue;
		end = piece->end;
	}
	return marker && marker->start > end ? marker->start : end;
}

bool kb_tier_index_hole(const struct kb_tier_index *index, int64_t from, int64_t to,
			struct kb_tier_piece *hole)
{
	size_t i = kb_tier_index_seek(index, from);

	for (; i < index->piece_count && from < to && index->pieces[i].first <= from; i++)
		from = index->pieces[i].end;
	if (i < index->piece_count && index->pieces[i].first < to)
		to = index->pieces[i].first;
	*hole = (struct kb_tier_piece) { .first = from, .end = to };
	return from < to;
}
