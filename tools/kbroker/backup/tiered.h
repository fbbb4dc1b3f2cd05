/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The records that a backup has left in the tier of its own place. A manifest names only their
 * offsets (struct kb_tier_range). A reader lists the tier, and puts a run for each object before
 * the partition's own runs, so that all other code reads them alike.
 *
 * The name of a tier's object has no count of records and no oldest timestamp. Its run therefore
 * counts each offset as a record, and takes the time of its predecessor for the oldest.
 */
#ifndef KBROKER_TOOL_BACKUP_TIERED_H
#define KBROKER_TOOL_BACKUP_TIERED_H

#include <pthread.h>

#include "tier/index.h"

#define KB_CONFIG_TIER_TOKEN	"remote.log.storage.owner"

/**
 * struct kb_tier_ref - the origin of a run in a tier
 * @folder: its partition
 * @object: its object; NULL if the tier lacks the offsets of the run
 * @stored: the object as an inventory would have it
 */
struct kb_tier_ref {
	const struct kb_tier_folder *folder;
	const struct kb_tier_object *object;
	struct kb_stored stored;
};

/**
 * struct kb_listings - the folders that were listed; the runs in a tier point into them
 * @mutex: guards @root
 * @root: a tree of tsearch(3)
 */
struct kb_listings {
	pthread_mutex_t mutex;
	void *root;
};

#define KB_LISTINGS_INIT { .mutex = PTHREAD_MUTEX_INITIALIZER }

/** kb_listings_clear() - free all listings; @listings can be used again */
void kb_listings_clear(struct kb_listings *listings);

/** kb_is_tier_place() - does @location, a remote.log.storage.location or NULL, name @store? */
bool kb_is_tier_place(const struct kb_store *store, const char *location);
/** kb_tier_location() - the remote.log.storage.location in a broker's @configs, or NULL */
const char *kb_tier_location(const struct kb_config_list *configs);

/**
 * kb_topic_add_tier() - give the partitions of @saved the runs and the start that they refer to
 *
 * Its counts then include them. Return: KB_OK or KB_REFUSED (reported).
 */
int kb_topic_add_tier(struct kb_listings *listings, struct kb_store *store,
		      struct kb_saved_topic *saved, int jobs);

/* These return 0 or a negative errno, and leave the cause in kb_store_error(). */

/** kb_listings_get() - list a folder, unless that was done before */
int kb_listings_get(struct kb_listings *listings, const struct kb_tier_folder *folder,
		    const struct kb_tier_index **index);
/** kb_listings_runs() - append the runs that a folder has now from @part->start up to @part->end */
int kb_listings_runs(struct kb_listings *listings, const struct kb_tier_folder *folder,
		     struct kb_saved_partition *part);

/* For kb_run_key() and kb_run_read() */
char *kb_tier_run_key(const struct kb_run *run, char key[KB_KEY_SIZE]);
int kb_tier_run_read(const struct kb_run *run, struct kb_buffer *buffer);

/** kb_tier_folder_at() - the folder of a partition of the tier @id */
struct kb_tier_folder kb_tier_folder_at(struct kb_store *store, const char *id, int32_t partition);

#endif /* KBROKER_TOOL_BACKUP_TIERED_H */
