// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A backup into the place of the broker's tier leaves the records that only the tier has where they
 * are. Its lock keeps the service from deleting them until the manifest does (tier/keep.h).
 */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "backup/ledger/ledger.h"
#include "backup/save/saving.h"
#include "backup/source.h"
#include "backup/tiered.h"
#include "codec/batch.h"
#include "kernel/remote.h"
#include "tier/lineage.h"

/* This many of a partition's objects are tried to find one that is not damaged. */
#define PROBES_MAX	3

/**
 * struct referring - state shared by the threads
 * @saving: the backup
 * @nl: the connection to the module
 * @remotes: for each topic, what this node knows of its partitions; NULL if it is not tiered
 * @copies: the backup copies the tier's records all the same
 * @readable: an object of the tier was read with the backup's key
 * @mutex: guards @nl, standard error and the topics' texts of what they lack
 */
struct referring {
	struct kb_saving *saving;
	struct kb_nl *nl;
	struct kb_remote **remotes;
	bool copies;
	atomic_bool readable;
	pthread_mutex_t mutex;
};

/**
 * struct referrer - a tiered partition
 * @all: the shared state
 * @saved: its topic
 * @part: it in the backup
 * @folder: it in the tier
 * @index: the content of @folder
 * @buffer: for an object or a batch
 */
struct referrer {
	struct referring *all;
	struct kb_saved_topic *saved;
	struct kb_saved_partition *part;
	struct kb_tier_folder folder;
	struct kb_tier_index index;
	struct kb_buffer buffer;
};

static int open_device(const struct referrer *r)
{
	return kb_source_open(r->all->saving->root, &r->saved->topic, r->folder.partition);
}

/* A restore has only the backup's key. Returns 1 if that reads the tier, 0, or a store's error. */
static int is_readable(struct referrer *r)
{
	size_t count = r->index.piece_count, i;
	int err;

	for (i = 1; i <= MIN(count, PROBES_MAX) && !r->all->readable; i++) {
		size_t object = r->index.pieces[count - i].object;

		err = kb_tier_object_read(&r->folder, &r->index.objects[object], &r->buffer);
		if (!err)
			r->all->readable = true;
		else if (err == -ENOKEY || err == -EKEYREJECTED)
			break;
		else if (!kb_run_is_lost(r->folder.store, err))
			return err;
	}
	if (r->all->readable || !count)
		return count > 0;
	pthread_mutex_lock(&r->all->mutex);
	kb_warn_hint("use the same --key-file as the tier service, and run 'kbroker tier verify'",
		     "the backup copies all of %s partition %" PRId32
		     ", as it cannot read its tier: %s", r->saved->topic.name, r->folder.partition,
		     kb_store_error());
	pthread_mutex_unlock(&r->all->mutex);
	return 0;
}

/* The end of an object spares a reader the search for the seam within it. */
static int64_t seam_by_replica(const struct referrer *r, const struct kb_remote *remote)
{
	int64_t seam = MIN(remote->local_start, r->part->end);
	size_t i = kb_tier_index_seek(&r->index, seam - 1);

	if (seam > r->part->start && i < r->index.piece_count && r->index.pieces[i].first < seam &&
	    r->index.pieces[i].end <= MIN(remote->end, r->part->end))
		return r->index.pieces[i].end;
	return seam;
}

/* A restore takes the objects that count in the folder, so the seam lies below any foreign one. */
static int64_t own_by_replica(struct referrer *r, int64_t seam)
{
	struct kb_tier_replica replica;
	int ret;

	pthread_mutex_lock(&r->all->mutex);
	ret = kb_tier_replica_load(r->all->nl, r->saved->topic.name, r->folder.partition, &replica);
	pthread_mutex_unlock(&r->all->mutex);
	for (size_t i = kb_tier_index_seek(&r->index, r->part->start);
	     i < r->index.piece_count && r->index.pieces[i].first < MIN(seam, replica.local_start);
	     i++) {
		const struct kb_tier_piece *piece = &r->index.pieces[i];

		if (!kb_tier_replica_reads(&replica, &r->index.objects[piece->object],
					   MAX(piece->first, r->part->start),
					   MIN(piece->end, replica.local_start)))
			seam = piece->first;
	}
	kb_tier_history_free(&replica.history);
	return ret ? r->part->start : seam;
}

/* Marks the objects that share offsets with another one. The result is to be freed. */
static bool *find_overlaps(const struct kb_tier_index *index)
{
	bool *overlaps = kb_alloc(index->count + 1);

	for (size_t i = 1, longest = 0; i < index->count; i++) {
		overlaps[i] = index->objects[i].first < index->objects[longest].end;
		overlaps[longest] |= overlaps[i];
		if (index->objects[i].end > index->objects[longest].end)
			longest = i;
	}
	return overlaps;
}

static bool log_has(struct referrer *r, int fd, size_t piece)
{
	const struct kb_tier_object *object = &r->index.objects[r->index.pieces[piece].object];

	return object->last_batch < MIN(object->end, r->part->end) &&
	       kb_tier_device_has(fd, &r->folder, object, &r->buffer) > 0;
}

/*
 * The same without a history. A branch that competes with another one must end with a batch of the
 * log. If a successor has cut its last object short, the object before it may do so.
 */
static int64_t own_by_log(struct referrer *r, int fd, int64_t seam)
{
	const struct kb_tier_index *index = &r->index;
	const struct kb_tier_piece *pieces = index->pieces;
	size_t from = kb_tier_index_seek(index, r->part->start), last;
	bool *overlaps = find_overlaps(index);

	for (; from < index->piece_count && pieces[from].end < seam; from = last + 1) {
		uint64_t id = kb_tier_branch_of(&index->objects[pieces[from].object]);
		bool competes = overlaps[pieces[from].object], is_short;

		for (last = from; last + 1 < index->piece_count && pieces[last].end < seam &&
		     kb_tier_branch_of(&index->objects[pieces[last + 1].object]) == id;)
			competes |= overlaps[pieces[++last].object];
		is_short = pieces[last].end < index->objects[pieces[last].object].end;
		if (competes && pieces[last].end < seam && !log_has(r, fd, last) &&
		    !(is_short && last > from && log_has(r, fd, last - 1)))
			seam = pieces[from].first;
	}
	free(overlaps);
	return seam;
}

/* A node without a replica does not know the local start, so it compares the tier with the log. */
static int64_t seam_by_log(struct referrer *r)
{
	const struct kb_tier_object *refuted = NULL;
	size_t i = r->index.piece_count;
	int64_t seam = r->part->start;
	int fd = open_device(r);

	while (fd >= 0 && i-- && r->index.pieces[i].end > seam && !kb_interrupted()) {
		const struct kb_tier_piece *piece = &r->index.pieces[i];
		const struct kb_tier_object *object = &r->index.objects[piece->object];

		if (piece->end != object->end || piece->end > r->part->end ||
		    object->last_batch == object->end ||
		    (refuted && !kb_tier_writer_compare(refuted->writer, object->writer)))
			continue;
		if (log_has(r, fd, i))
			seam = piece->end;
		refuted = object;
	}
	if (fd >= 0) {
		seam = own_by_log(r, fd, seam);
		close(fd);
	}
	return seam;
}

/* Records can have been deleted since the backup began. */
static void renew_start(struct referrer *r)
{
	struct kbroker_position at;
	int fd = open_device(r);

	if (fd < 0)
		return;
	if (!kb_source_position(fd, &at))
		r->part->start = MAX(r->part->start, MIN(at.log_start, r->part->end));
	close(fd);
}

static void refer_up_to(struct referrer *r, int64_t seam)
{
	const struct kb_tier_marker *marker = kb_tier_index_marker(&r->index);
	struct kb_saved_partition *part = r->part;
	int64_t kept = marker ? marker->kept : 0;
	struct kb_tier_piece hole;
	size_t i;

	if (kept > part->start || kb_tier_index_hole(&r->index, part->start, seam, &hole))
		renew_start(r);
	part->tier.start = part->start;
	/* The owner of the tier has let go of records that this broker still shows. */
	if (kept > part->start || seam <= part->start)
		return;
	if (kb_tier_index_hole(&r->index, part->start, seam, &hole)) {
		pthread_mutex_lock(&r->all->mutex);
		kb_saving_lacks(&r->saved->lacks, "offsets %" PRId64 " to %" PRId64
				" of %s partition %" PRId32 ": they are missing in its tier",
				hole.first, hole.end - 1, r->saved->topic.name,
				r->folder.partition);
		pthread_mutex_unlock(&r->all->mutex);
	}
	for (i = kb_tier_index_seek(&r->index, part->start);
	     i < r->index.piece_count && r->index.pieces[i].first < seam; i++)
		part->tier.bytes += r->index.objects[r->index.pieces[i].object].bytes;
	part->tier.generation = r->index.generation;
	part->tier.end = seam;
	part->start = seam;
}

static int refer(const struct kb_tree *tree, void *arg)
{
	struct referring *all = arg;
	size_t t = tree->saved - all->saving->manifest.topics;
	struct referrer r = { all, &all->saving->manifest.topics[t] };
	const struct kb_saving_topic *work = &all->saving->topics[t];
	const struct kb_remote *remote;
	int ret;

	if (!all->remotes[t] || work->gone || work->errors[tree->index])
		return 0;
	remote = &all->remotes[t][tree->index];
	r.part = &r.saved->parts[tree->index];
	kb_tier_id_of(&r.saved->topic, r.part->tier.id);
	r.part->tier.start = r.part->start;
	if (all->copies || (remote->tiered && remote->local_start <= r.part->start))
		return 0;
	r.folder = kb_tier_folder_at(tree->store, r.part->tier.id, tree->index);
	ret = kb_tier_index_load(&r.folder, &r.index) ?: is_readable(&r);
	if (ret > 0)
		refer_up_to(&r, remote->tiered ? own_by_replica(&r, seam_by_replica(&r, remote)) :
						 seam_by_log(&r));
	kb_tier_index_free(&r.index);
	free(r.buffer.data);
	return MIN(ret, 0);
}

static void take_partition(const struct kb_nl_msg *msg, void *arg)
{
	const char *name = kb_attr_text(msg->attrs[KBROKER_A_PARTITION_TOPIC]);
	uint32_t index = kb_attr_u32(msg->attrs[KBROKER_A_PARTITION_INDEX]);
	struct referring *all = arg;
	const struct kb_manifest *manifest = &all->saving->manifest;
	const struct kb_saved_topic *saved = kb_manifest_find(manifest, name);

	if (saved && all->remotes[saved - manifest->topics] &&
	    index < (uint32_t)saved->topic.partitions)
		all->remotes[saved - manifest->topics][index] = kb_remote_of(msg);
}

/* A history outlives the backups, so it needs its own copy of each record. */
static bool keeps_history(struct kb_store *store)
{
	size_t len;
	char none;

	return kb_opt_has("keep-history") ||
	       store->ops->get(store, KB_KEY_HAS_HISTORY, &none, 0, &len) != -ENOENT;
}

static int refer_all(struct kb_nl *nl, struct referring *all)
{
	struct kb_saving *saving = all->saving;
	struct kb_store *store = saving->archive.store;
	struct nl_msg *msg = kb_request(nl, KBROKER_CMD_PARTITION_GET, NLM_F_DUMP);
	int err = kb_nl_call(nl, msg, take_partition, all);

	if (err)
		return kb_nl_refused(nl, err, NULL, "cannot list the partitions");
	all->copies = saving->full || keeps_history(store);
	return kb_trees_visit(store, saving->manifest.topics, saving->manifest.count, saving->jobs,
			      refer, all);
}

int kb_saving_refer(struct kb_nl *nl, struct kb_saving *saving)
{
	struct kb_manifest *manifest = &saving->manifest;
	struct referring all = { saving, nl, .mutex = PTHREAD_MUTEX_INITIALIZER };
	const char *location = kb_tier_location(&manifest->broker_configs);
	bool shared = kb_is_tier_place(saving->archive.store, location), any = false;
	size_t t;
	int ret;

	all.remotes = kb_alloc(manifest->count * sizeof(*all.remotes));
	for (t = 0; t < manifest->count && shared; t++) {
		const struct kb_topic *topic = &manifest->topics[t].topic;

		if (!kb_tier_is_enabled(topic))
			continue;
		all.remotes[t] = kb_alloc(topic->partitions * sizeof(**all.remotes));
		any = true;
	}
	ret = any ? refer_all(nl, &all) : KB_OK;
	for (t = 0; t < manifest->count; t++) {
		struct kb_config_list *configs = &manifest->topics[t].topic.configs;

		/* A released version would give the folder to the topic that it restores. */
		if (kb_config_list_find(configs, KB_CONFIG_TIER_ID))
			kb_config_list_put(configs, KB_CONFIG_TIER_ID, "", true);
		free(all.remotes[t]);
	}
	free(all.remotes);
	return ret;
}
