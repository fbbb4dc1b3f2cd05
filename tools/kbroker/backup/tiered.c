// SPDX-License-Identifier: GPL-2.0-or-later
/* The records that a backup has left in a tier, as runs; see tiered.h. */
#include <errno.h>
#include <inttypes.h>
#include <search.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>

#include "backup/format/tree.h"
#include "backup/tiered.h"
#include "kbroker.h"

_Static_assert(KB_KEY_SIZE >= KB_TIER_KEY_SIZE, "a run can have the key of a tier's object");
_Static_assert(sizeof(((struct kb_tier_range *)0)->id) == KB_TIER_ID_SIZE, "the sizes differ");

/**
 * struct listing - a folder that was listed
 * @folder: the folder
 * @index: its content
 * @refs: one for each object of @index, and a last one for the offsets that it lacks
 */
struct listing {
	struct kb_tier_folder folder;
	struct kb_tier_index index;
	struct kb_tier_ref *refs;
};

/* ---- places ---- */

const char *kb_tier_location(const struct kb_config_list *configs)
{
	const struct kb_config *config = kb_config_list_find(configs, KB_CONFIG_TIER_LOCATION);

	return config && config->value && *config->value ? config->value : NULL;
}

/* Slashes count once, and not at all at the end. */
static bool is_same_prefix(const char *a, const char *b)
{
	size_t len;

	do {
		a += strspn(a, "/");
		b += strspn(b, "/");
		len = strcspn(a, "/");
		if (len != strcspn(b, "/") || strncmp(a, b, len))
			return false;
		a += len;
		b += len;
	} while (len);
	return true;
}

bool kb_is_tier_place(const struct kb_store *store, const char *location)
{
	const char *url = location ? strstr(location, "://") : NULL;
	const char *own = strstr(store->location, "://");
	struct stat a, b;

	if (!location || store->remote)
		return url && own && is_same_prefix(url + 1, own + 1);
	return !stat(location, &a) && !stat(store->location, &b) && a.st_dev == b.st_dev &&
	       a.st_ino == b.st_ino;
}

struct kb_tier_folder kb_tier_folder_at(struct kb_store *store, const char *id, int32_t partition)
{
	struct kb_tier_folder folder = { .store = store, .partition = partition };

	snprintf(folder.id, sizeof(folder.id), "%s", id);
	return folder;
}

/* ---- listings ---- */

static int compare_folders(const void *a, const void *b)
{
	const struct kb_tier_folder *left = a, *right = b;

	return strcmp(left->id, right->id) ?: left->partition - right->partition;
}

static void free_listing(void *arg)
{
	struct listing *listing = arg;

	kb_tier_index_free(&listing->index);
	free(listing->refs);
	free(listing);
}

void kb_listings_clear(struct kb_listings *listings)
{
	tdestroy(listings->root, free_listing);
	listings->root = NULL;
}

static int load_listing(struct listing *listing)
{
	const struct kb_tier_index *index = &listing->index;
	int err = kb_tier_index_load(&listing->folder, &listing->index);
	size_t i;

	if (err)
		return err;
	listing->refs = kb_alloc((index->count + 1) * sizeof(*listing->refs));
	for (i = 0; i < index->count; i++)
		listing->refs[i] = (struct kb_tier_ref) {
			&listing->folder, &index->objects[i], { .bytes = index->objects[i].bytes },
		};
	listing->refs[i].folder = &listing->folder;
	return 0;
}

/* No two threads ask for the same folder at a time. */
static int find_listing(struct kb_listings *listings, const struct kb_tier_folder *folder,
			struct listing **result)
{
	struct listing **found;
	int err;

	pthread_mutex_lock(&listings->mutex);
	found = tfind(folder, &listings->root, compare_folders);
	*result = found ? *found : NULL;
	pthread_mutex_unlock(&listings->mutex);
	if (*result)
		return 0;
	*result = kb_alloc(sizeof(**result));
	(*result)->folder = *folder;
	err = load_listing(*result);
	if (err) {
		free_listing(*result);
		return err;
	}
	pthread_mutex_lock(&listings->mutex);
	if (!tsearch(*result, &listings->root, compare_folders))
		abort();
	pthread_mutex_unlock(&listings->mutex);
	return 0;
}

int kb_listings_get(struct kb_listings *listings, const struct kb_tier_folder *folder,
		    const struct kb_tier_index **index)
{
	struct listing *listing;
	int err = find_listing(listings, folder, &listing);

	*index = err ? NULL : &listing->index;
	return err;
}

/* ---- one run ---- */

char *kb_tier_run_key(const struct kb_run *run, char key[KB_KEY_SIZE])
{
	const struct kb_tier_ref *ref = run->tier;

	return ref->object ? kb_tier_object_key(ref->folder, ref->object, key) :
	       kb_tier_folder_key(ref->folder, key);
}

/* Leaves the batches of @run at the beginning of @buffer. */
static int read_clipped(const struct kb_run *run, struct kb_buffer *buffer,
			struct kb_tier_clip *clip)
{
	const struct kb_tier_ref *ref = run->tier;
	char key[KB_KEY_SIZE];
	int err;

	if (!ref->object)
		return kb_store_fail(-ENOENT, "their object is missing in %s/%s",
				     ref->folder->store->location, kb_tier_run_key(run, key));
	err = kb_tier_object_read(ref->folder, ref->object, buffer);
	if (err)
		return err;
	*clip = kb_tier_clip(buffer->data, kb_tier_batch_bytes(ref->object), run->first, run->end);
	if (clip->at)
		memmove(buffer->data, buffer->data + clip->at, clip->len);
	return 0;
}

int kb_tier_run_read(const struct kb_run *run, struct kb_buffer *buffer)
{
	struct kb_tier_clip clip = { 0 };
	char key[KB_KEY_SIZE];
	int err = read_clipped(run, buffer, &clip);

	if (!err && clip.len != run->bytes)
		return kb_store_fail(-EBADMSG, "%s/%s changed while it was read",
				     run->tier->folder->store->location, kb_tier_run_key(run, key));
	return err;
}

/* ---- the runs of a partition ---- */

static void add_hole(struct listing *listing, int64_t first, int64_t end,
		     struct kb_saved_partition *part)
{
	struct kb_run run = {
		.first = first, .end = end, .oldest = INT64_MAX, .newest = INT64_MAX,
		.records = end - first, .bytes = KB_TIER_FILLER_LEN,
		.tier = &listing->refs[listing->index.count],
	};

	if (first < end)
		kb_partition_add_run(part, &run);
}

/* Only a run that has a part of its object needs to be read now, for its size. */
static int add_piece(struct listing *listing, struct kb_tier_ref *ref, int64_t first, int64_t end,
		     int64_t oldest, struct kb_saved_partition *part)
{
	const struct kb_tier_object *object = ref->object;
	struct kb_run run = {
		.first = first, .end = end, .oldest = MIN(oldest, object->newest_ms),
		.newest = object->newest_ms, .records = end - first, .tier = ref,
	};
	/* An object that is too short for its table must still be read, and found damaged. */
	struct kb_tier_clip clip = { .len = kb_tier_batch_bytes(object) ?: 1, .cut = end };
	struct kb_buffer buffer = { 0 };
	int err = 0;

	if (first != object->first || end != object->end)
		err = read_clipped(&run, &buffer, &clip);
	free(buffer.data);
	if (err && !kb_run_is_lost(ref->folder->store, err))
		return err;
	run.end = clip.cut;
	run.records = clip.cut - first;
	run.bytes = clip.len;
	memcpy(run.digest, object->digest, sizeof(run.digest));
	if (clip.len)
		kb_partition_add_run(part, &run);
	add_hole(listing, clip.cut, end, part);
	return 0;
}

/* Building sorts the objects, so each carries its place in the listing instead of its time. */
static void index_up_to(const struct kb_tier_index *all, uint32_t generation,
			struct kb_tier_index *then)
{
	size_t i;

	*then = (struct kb_tier_index) { .objects = kb_alloc(all->count * sizeof(*all->objects)) };
	for (i = 0; i < all->count; i++) {
		if (all->objects[i].writer.generation > generation)
			continue;
		then->objects[then->count] = all->objects[i];
		then->objects[then->count++].uploaded_ms = i;
	}
	kb_tier_index_build(then);
}

/* A later generation can have other records at the same offsets, if the log was cut. */
static int add_range(struct listing *listing, uint32_t generation, int64_t start, int64_t end,
		     struct kb_saved_partition *part)
{
	int64_t next = start, oldest = INT64_MAX;
	struct kb_tier_index then;
	int err = 0;
	size_t i;

	index_up_to(&listing->index, generation, &then);
	for (i = kb_tier_index_seek(&then, start); i < then.piece_count && !err; i++) {
		const struct kb_tier_piece *piece = &then.pieces[i];
		struct kb_tier_ref *ref = &listing->refs[then.objects[piece->object].uploaded_ms];

		if (MAX(piece->first, next) >= end)
			break;
		add_hole(listing, next, piece->first, part);
		next = MIN(piece->end, end);
		err = add_piece(listing, ref, piece->first, next, oldest, part);
		oldest = ref->object->newest_ms ?: oldest;
	}
	add_hole(listing, next, end, part);
	kb_tier_index_free(&then);
	return err;
}

int kb_listings_runs(struct kb_listings *listings, const struct kb_tier_folder *folder,
		     struct kb_saved_partition *part)
{
	struct listing *listing;

	return find_listing(listings, folder, &listing) ?:
	       add_range(listing, UINT32_MAX, part->start, part->end, part);
}

static int add_tier(const struct kb_tree *tree, void *listings)
{
	struct kb_saved_partition *part = &tree->saved->parts[tree->index], all = { 0 };
	struct kb_tier_folder folder = kb_tier_folder_at(tree->store, part->tier.id, tree->index);
	struct listing *listing;
	size_t i;
	int err;

	if (!kb_partition_refers(part))
		return 0;
	err = find_listing(listings, &folder, &listing) ?:
	      add_range(listing, part->tier.generation, part->tier.start, part->start, &all);
	for (i = 0; i < part->count; i++)
		kb_partition_add_run(&all, &part->runs[i]);
	free(part->runs);
	part->runs = all.runs;
	part->count = all.count;
	part->start = part->tier.start;
	return err;
}

int kb_topic_add_tier(struct kb_listings *listings, struct kb_store *store,
		      struct kb_saved_topic *saved, int jobs)
{
	if (!kb_saved_topic_refers(saved))
		return KB_OK;
	kb_saved_topic_sum(saved, &saved->records, &saved->bytes);
	return kb_trees_visit(store, saved, 1, jobs, add_tier, listings);
}
