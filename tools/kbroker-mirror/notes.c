// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Numbers that outlast a mirror's process; see notes.h. Each note is a line with a key in
 * hexadecimal and its number. An empty first line announces the last one, "# CHECKSUM". A file
 * with neither is read without that check.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/replace.h"
#include "kbroker.h"
#include "mirror/definition.h"
#include "notes.h"

#define FNV_PRIME	UINT64_C(0x100000001b3)

struct kb_note_entry {
	uint64_t key;
	int64_t value;
	bool used;
};

uint64_t kb_hash(uint64_t hash, const void *bytes, size_t len)
{
	size_t i;

	hash = (hash ^ (bytes ? len : UINT64_MAX)) * FNV_PRIME;
	for (i = 0; bytes && i < len; i++)
		hash = (hash ^ ((const uint8_t *)bytes)[i]) * FNV_PRIME;
	return hash;
}

uint64_t kb_notes_key(const uint8_t topic_id[16], int32_t partition, const char *word)
{
	return kb_hash(kb_hash(kb_hash(KB_HASH_INIT, topic_id, 16), &partition, sizeof(partition)), word, strlen(word));
}

/* The place of @key, or of the first greater one */
static size_t place_of(const struct kb_notes *notes, uint64_t key)
{
	size_t low = 0, high = notes->count;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (notes->list[middle].key < key)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

int64_t kb_notes_get(struct kb_notes *notes, uint64_t key)
{
	size_t at = place_of(notes, key);

	if (at == notes->count || notes->list[at].key != key)
		return -1;
	notes->list[at].used = true;
	return notes->list[at].value;
}

void kb_notes_put(struct kb_notes *notes, uint64_t key, int64_t value)
{
	size_t at = place_of(notes, key);

	if (at == notes->count || notes->list[at].key != key) {
		notes->list = kb_realloc(notes->list, (notes->count + 1) * sizeof(*notes->list));
		memmove(notes->list + at + 1, notes->list + at, (notes->count++ - at) * sizeof(*notes->list));
		notes->dirty = true;
	} else if (notes->list[at].value != value) {
		notes->dirty = true;
	}
	notes->list[at] = (struct kb_note_entry) { key, value, true };
}

static uint64_t checksum_of(const struct kb_notes *notes)
{
	uint64_t hash = KB_HASH_INIT;
	size_t i;

	for (i = 0; i < notes->count; i++) {
		hash = kb_hash(hash, &notes->list[i].key, sizeof(notes->list[i].key));
		hash = kb_hash(hash, &notes->list[i].value, sizeof(notes->list[i].value));
	}
	return hash;
}

/* Returns false if the file is damaged or cannot be read. */
static bool read_file(struct kb_notes *notes, const char *path)
{
	FILE *file = fopen(path, "re");
	bool sealed, good;
	uint64_t key, sum;
	int64_t value;
	int fields;

	if (!file)
		return errno == ENOENT;
	sealed = ungetc(getc(file), file) == '\n';
	while ((fields = fscanf(file, "%" SCNx64 " %" SCNd64, &key, &value)) == 2)
		kb_notes_put(notes, key, value);
	good = sealed ? fscanf(file, "# %" SCNx64, &sum) == 1 && sum == checksum_of(notes) :
			fields == EOF && !ferror(file);
	fclose(file);
	return good;
}

void kb_notes_load(struct kb_notes *notes, const char *mirror, const char *suffix)
{
	static atomic_flag warned = ATOMIC_FLAG_INIT;
	bool good;
	size_t i;

	*notes = (struct kb_notes) { .path = kb_mirror_state_path(mirror, suffix) };
	good = read_file(notes, notes->path);
	if (!good && !atomic_flag_test_and_set(&warned))
		kb_warn("the mirror's notes in %s are corrupt or unreadable", notes->path);
	if (!good)
		notes->count = 0;
	for (i = 0; i < notes->count; i++)
		notes->list[i].used = false;
	notes->dirty = !good;
}

void kb_notes_verify(struct kb_notes *notes)
{
	struct kb_notes stored = { 0 };

	notes->dirty = notes->dirty || !read_file(&stored, notes->path) ||
		       checksum_of(&stored) != checksum_of(notes);
	kb_notes_free(&stored);
}

void kb_notes_prune(struct kb_notes *notes)
{
	size_t i, kept = 0;

	for (i = 0; i < notes->count; i++)
		if (notes->list[i].used)
			notes->list[kept++] = notes->list[i];
	notes->dirty |= kept < notes->count;
	notes->count = kept;
}

FILE *kb_notes_begin_file(const char *path)
{
	return kt_replace_begin(path, 0666);
}

bool kb_notes_end_file(FILE *file, const char *path)
{
	static atomic_flag warned = ATOMIC_FLAG_INIT;
	int err = kt_replace_end(file, path, true, KT_SYNC_ALL);

	if (err && !atomic_flag_test_and_set(&warned))
		kb_warn("cannot save the mirror's notes in %s: %s", path, strerror(err));
	return !err;
}

bool kb_notes_save(struct kb_notes *notes)
{
	FILE *file;
	size_t i;

	if (!notes->dirty)
		return true;
	file = kb_notes_begin_file(notes->path);
	if (file)
		fputc('\n', file);
	for (i = 0; file && i < notes->count; i++)
		fprintf(file, "%016" PRIx64 " %" PRId64 "\n", notes->list[i].key, notes->list[i].value);
	if (file)
		fprintf(file, "# %016" PRIx64 "\n", checksum_of(notes));
	notes->dirty = !kb_notes_end_file(file, notes->path);
	return !notes->dirty;
}

void kb_notes_free(struct kb_notes *notes)
{
	free(notes->path);
	free(notes->list);
}
