// SPDX-License-Identifier: GPL-2.0-or-later
/* The index of a partition's folder; see index.h. */
#include <stdlib.h>
#include <string.h>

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

	if (count && index->pieces[count - 1].object == piece.object)
		index->pieces[count - 1].end = piece.end;
	else
		APPEND(index->pieces, index->piece_count, piece);
}

/* Sweeps upwards. The objects in @open have begun, and the best of them counts. */
static void find_pieces(struct kb_tier_index *index)
{
	const struct kb_tier_object *objects = index->objects;
	size_t *open = NULL, open_count = 0, next = 0;
	int64_t at = 0;

	index->piece_count = 0;
	while (open_count || next < index->count) {
		struct kb_tier_piece piece;
		size_t left = 0, i;

		if (!open_count)
			at = objects[next].first;
		for (; next < index->count && objects[next].first == at; next++)
			APPEND(open, open_count, next);
		piece = (struct kb_tier_piece) { .first = at, .object = open[0] };
		for (i = 1; i < open_count; i++)
			if (compare_ranks(&objects[open[i]], &objects[piece.object]) > 0)
				piece.object = open[i];
		at = objects[piece.object].end;
		if (next < index->count && objects[next].first < at)
			at = objects[next].first;
		piece.end = at;
		add_piece(index, piece);
		for (i = 0; i < open_count; i++)
			if (objects[open[i]].end > at)
				open[left++] = open[i];
		open_count = left;
	}
	free(open);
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

void kb_tier_index_add(struct kb_tier_index *index, const struct kb_tier_object *object)
{
	APPEND(index->objects, index->count, *object);
	if (kb_tier_index_seek(index, object->first) < index->piece_count) {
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
	*index = (struct kb_tier_index) { 0 };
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
