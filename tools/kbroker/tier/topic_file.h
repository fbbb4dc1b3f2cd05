/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The two files that describe a folder in the store. "topic" has all that is needed to create its
 * topic again, and the tombstone "gone" says that no topic uses the folder. The janitor writes
 * both.
 *
 * The functions print nothing. They return 0 or a negative errno, with the cause in
 * kb_store_error(); -ENOENT means that there is no such file, and -EBADMSG that it is damaged.
 */
#ifndef KBROKER_TOOL_TIER_TOPIC_FILE_H
#define KBROKER_TOOL_TIER_TOPIC_FILE_H

#include <jansson.h>

#include "tier/broker_view.h"

#define KB_TOPIC_FILE_NAME	"topic"
#define KB_TOMBSTONE_NAME	"gone"

/**
 * struct kb_topic_file - the file "topic"
 * @topic: the topic that last used the folder, with the configs that it sets, and its broker's
 *	defaults of retention, which the file may lack. Its user and group are this
 *	machine's of the same names
 * @user: its user as the file has it, with the name and the number
 * @group: the same for its group
 * @term: the term of the owner that wrote the file
 */
struct kb_topic_file {
	struct kb_topic topic;
	json_t *user;
	json_t *group;
	char term[KB_TIER_TERM_SIZE];
};

/** kb_topic_file_read() - free @file afterwards, also after an error */
int kb_topic_file_read(struct kb_store *store, const char *tier_id, struct kb_topic_file *file);
void kb_topic_file_free(struct kb_topic_file *file);
/** kb_topic_file_write() - describe @topic, unless the file does so already */
int kb_topic_file_write(struct kb_store *store, const char *tier_id, const struct kb_topic *topic,
			const struct kb_retention *defaults, const char *term);
int kb_topic_file_remove(struct kb_store *store, const char *tier_id);

/**
 * struct kb_tombstone - the file "gone"
 * @until_ms: the time until which the folder is left alone
 * @freeing: its objects are being deleted, so no topic should be attached to it
 */
struct kb_tombstone {
	int64_t until_ms;
	bool freeing;
};

int kb_tombstone_read(struct kb_store *store, const char *tier_id, struct kb_tombstone *stone);
int kb_tombstone_write(struct kb_store *store, const char *tier_id,
		       const struct kb_tombstone *stone);
int kb_tombstone_remove(struct kb_store *store, const char *tier_id);

/**
 * struct kb_topic_folder - a topic's folder
 * @id: its name, the tier id
 * @partitions: one more than the highest partition that has an object or a marker in it
 * @objects: the number of its objects
 * @bytes: their size
 */
struct kb_topic_folder {
	char *id;
	int32_t partitions;
	uint64_t objects;
	uint64_t bytes;
};

/** struct kb_topic_folders - the folders of a place, sorted by their ids */
struct kb_topic_folders {
	struct kb_topic_folder *list;
	size_t count;
};

/** kb_topic_folders_list() - list all keys of all tiers; free @folders also after an error */
int kb_topic_folders_list(struct kb_store *store, struct kb_topic_folders *folders);
void kb_topic_folders_free(struct kb_topic_folders *folders);
/** kb_topic_folders_add() - return the folder @tier_id, after adding it if the list lacks it */
struct kb_topic_folder *kb_topic_folders_add(struct kb_topic_folders *folders, const char *tier_id);

#endif /* KBROKER_TOOL_TIER_TOPIC_FILE_H */
