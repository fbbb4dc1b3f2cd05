/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The tiers of a place, as the commands show and choose them. The functions return KB_OK, or
 * KB_USAGE or KB_REFUSED (reported).
 */
#ifndef KBROKER_TOOL_TIER_OVERVIEW_H
#define KBROKER_TOOL_TIER_OVERVIEW_H

#include "tier/broker_view.h"
#include "tier/topic_file.h"

/**
 * struct kb_tier_entry - a tier
 * @folder: its folder
 * @file: its file "topic", unless @file_error is set
 * @file_error: 0, -ENOENT or -EBADMSG
 * @use: its use; KB_TIER_UNUSED without a broker
 * @user: that topic of the broker, or NULL
 * @name: the name of @user, or else that in @file; NULL if neither is known
 * @partitions: the number of its partitions
 * @freeing: it is being deleted
 */
struct kb_tier_entry {
	const struct kb_topic_folder *folder;
	struct kb_topic_file file;
	int file_error;
	enum kb_tier_use use;
	const struct kb_topic *user;
	const char *name;
	int32_t partitions;
	bool freeing;
};

/**
 * struct kb_tiers - a place; zero it to start
 * @store: the place
 * @has_broker: it is that of this machine's broker
 * @nl: connection to the module, if @has_broker
 * @topics: the topics of that broker
 * @owner: its owner's file, unless @owner_error is set
 * @owner_error: 0, -ENOENT or -EBADMSG
 * @folders: its folders, and empty ones for the broker's tiered topics that have none
 * @list: one for each folder, sorted by name
 * @count: number of @list
 */
struct kb_tiers {
	struct kb_store *store;
	bool has_broker;
	struct kb_nl nl;
	struct kb_topics_view topics;
	struct kb_owner_file owner;
	int owner_error;
	struct kb_topic_folders folders;
	struct kb_tier_entry *list;
	size_t count;
};

/**
 * kb_tiers_open() - open a place, and read its owner's file
 * @place: NULL for the broker's
 * @create: make the directory if there is none
 *
 * Close @tiers also after an error.
 */
int kb_tiers_open(struct kb_tiers *tiers, const char *place, bool create);
/** kb_tiers_load() - list the tiers */
int kb_tiers_load(struct kb_tiers *tiers);
void kb_tiers_close(struct kb_tiers *tiers);

/** kb_tiers_check_choice() - check that each --topic is a pattern that chooses a tier */
int kb_tiers_check_choice(const struct kb_tiers *tiers);
/** kb_tiers_is_chosen() - is there no --topic, or one with this tier's name or id? */
bool kb_tiers_is_chosen(const struct kb_tier_entry *tier);
/**
 * kb_tiers_find_former() - find a tier that the topic of @tier may have used before, or NULL
 *
 * An attached topic looks in another folder once it has lost its remote.storage.id.
 */
const struct kb_tier_entry *kb_tiers_find_former(const struct kb_tiers *tiers,
						 const struct kb_tier_entry *tier);
/** kb_tiers_refuse() - report an error of the store; returns KB_REFUSED */
int kb_tiers_refuse(int err);

#endif /* KBROKER_TOOL_TIER_OVERVIEW_H */
