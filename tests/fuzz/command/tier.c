// SPDX-License-Identifier: GPL-2.0-only
/*
 * The listing of a partition's folder in a tier, one key a line. A key that is accepted is spelled
 * the same again, and each offset gets the piece that a search through all objects would choose.
 */
#include <string.h>

#include "kbroker.h"
#include "tests/fuzz/fuzz.h"
#include "tier/index.h"

struct kb_state kb;

static void check_key(const char *key)
{
	char again[KB_TIER_KEY_SIZE];
	struct kb_tier_key parsed;

	switch (kb_tier_key_parse(key, &parsed)) {
	case KB_TIER_KEY_OBJECT:
		FUZZ_HOLDS(!strcmp(key, kb_tier_object_key(&parsed.folder, &parsed.object, again)));
		FUZZ_HOLDS(parsed.object.first >= 0 && parsed.object.first < parsed.object.end);
		FUZZ_HOLDS(!!strstr(key, KB_KEY_RANGED) ==
			   !!(parsed.object.branch.id & KB_TIER_BRANCH_BIT));
		break;
	case KB_TIER_KEY_MARKER:
		FUZZ_HOLDS(!strcmp(key, kb_tier_marker_key(&parsed.folder, &parsed.marker, again)));
		FUZZ_HOLDS(parsed.marker.kept >= 0 && parsed.marker.kept <= parsed.marker.start);
		break;
	case KB_TIER_KEY_LEFTOVER:
		/* Such a key is deleted. */
		FUZZ_HOLDS(!strcmp(strrchr(key, '.'), ".part"));
		FUZZ_HOLDS(!strncmp(key, kb_tier_folder_key(&parsed.folder, again), strlen(again)));
		break;
	case KB_TIER_KEY_OTHER:
		break;
	}
}

static bool covers(const struct kb_tier_object *object, int64_t offset)
{
	return object->first <= offset && offset < object->end;
}

/* May a branch that supersedes @object have lost its own object at @offset? */
static bool is_hidden(const struct kb_tier_index *index, const struct kb_tier_object *object,
		      int64_t offset)
{
	for (size_t i = 0; i < index->count; i++) {
		const struct kb_tier_object *later = &index->objects[i];

		if (!later->branch.id || offset >= later->first)
			continue;
		for (size_t j = 0; j < index->count; j++)
			if (index->objects[j].branch.id == later->branch.id &&
			    (index->objects[j].branch.first <= offset ||
			     index->objects[j].end <= offset) &&
			    kb_tier_writer_compare(later->writer, object->writer) >= 0)
				return true;
	}
	return false;
}

static void check_offset(const struct kb_tier_index *index, int64_t offset)
{
	size_t at = kb_tier_index_seek(index, offset), i;
	const struct kb_tier_object *chosen = NULL;
	struct kb_tier_piece hole;

	if (at < index->piece_count && index->pieces[at].first <= offset)
		chosen = &index->objects[index->pieces[at].object];
	FUZZ_HOLDS(!chosen || covers(chosen, offset));
	for (i = 0; i < index->count; i++)
		if (covers(&index->objects[i], offset))
			FUZZ_HOLDS(chosen ? kb_tier_writer_compare(chosen->writer,
								   index->objects[i].writer) >= 0 :
					    is_hidden(index, &index->objects[i], offset));
	if (offset < INT64_MAX)
		FUZZ_HOLDS(kb_tier_index_hole(index, offset, offset + 1, &hole) == !chosen);
}

static void check_index(const struct kb_tier_index *index)
{
	const struct kb_tier_marker *marker = kb_tier_index_marker(index);
	int64_t end = 0, start = marker ? marker->start : 0;
	size_t i;

	for (i = 0; i < index->piece_count; i++) {
		FUZZ_HOLDS(index->pieces[i].first >= end);
		end = index->pieces[i].end;
		FUZZ_HOLDS(index->pieces[i].first < end);
	}
	for (i = 0; i < index->count; i++) {
		FUZZ_HOLDS(index->objects[i].writer.generation <= index->generation);
		check_offset(index, index->objects[i].first);
		check_offset(index, index->objects[i].end - 1);
		check_offset(index, index->objects[i].end);
	}
	for (i = 0; i < index->marker_count; i++)
		FUZZ_HOLDS(kb_tier_writer_compare(marker->writer, index->markers[i].writer) >= 0);
	FUZZ_HOLDS(kb_tier_index_end(index) >= start);
	FUZZ_HOLDS(kb_tier_index_end(index) <= (end > start ? end : start));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *text = strndup((const char *)data, size), *rest, *line;
	struct kb_tier_index index = { 0 };

	for (line = strtok_r(text, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest)) {
		/* A copy lets the sanitizer see a read behind the key. */
		char *key = strdup(line);

		check_key(key);
		kb_tier_index_take(&index, key, strlen(key), (struct kb_listed) { 0 });
		free(key);
	}
	kb_tier_index_build(&index);
	check_index(&index);
	kb_tier_index_free(&index);
	free(text);
	return 0;
}
