// SPDX-License-Identifier: GPL-2.0-or-later
/* The tiers of a place; see overview.h. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "kernel/objects.h"
#include "tier/index.h"
#include "tier/overview.h"

int kb_tiers_refuse(int err)
{
	return kb_fail(-err, NULL, "%s", kb_store_error());
}

static bool is_lost(int err)
{
	return err == -ENOENT || err == -EBADMSG;
}

static int open_brokers(struct kb_tiers *tiers, bool create)
{
	char *place = NULL;
	int ret;

	if (kb_nl_open(&tiers->nl))
		return KB_REFUSED;
	tiers->has_broker = true;
	ret = kb_check_broker(&tiers->nl) ?:
	      kb_config_ask(&tiers->nl, NULL, KB_CONFIG_TIER_LOCATION, &place);
	if (ret)
		ret = kb_nl_refused(&tiers->nl, ret, NULL, "cannot find the remote storage");
	else if (!place || !*place)
		ret = kb_fail(ENOENT, "set " KB_CONFIG_TIER_LOCATION " with 'kbroker broker alter'",
			      "the broker has no remote storage");
	else
		ret = kb_tier_open(place, create, &tiers->store);
	free(place);
	return ret;
}

int kb_tiers_open(struct kb_tiers *tiers, const char *place, bool create)
{
	int ret;

	ret = place ? kb_tier_open(place, create, &tiers->store) : open_brokers(tiers, create);
	if (ret != KB_OK)
		return ret;
	tiers->owner_error = kb_owner_file_read(tiers->store, &tiers->owner);
	if (tiers->owner_error && !is_lost(tiers->owner_error))
		return kb_tiers_refuse(tiers->owner_error);
	kb_disarm(tiers->owner.origin);
	return KB_OK;
}

static int load_tier(const struct kb_tiers *tiers, struct kb_tier_entry *tier)
{
	const char *id = tier->folder->id;
	struct kb_tombstone stone;
	int err;

	tier->file_error = kb_topic_file_read(tiers->store, id, &tier->file);
	if (tier->file_error && !is_lost(tier->file_error))
		return tier->file_error;
	tier->use = kb_topics_view_use(&tiers->topics, id,
				       tier->file_error ? NULL : tier->file.topic.id, &tier->user);
	tier->name = tier->user ? tier->user->name : tier->file.topic.name;
	tier->partitions = tier->use >= KB_TIER_IN_USE ? tier->user->partitions :
							 tier->file.topic.partitions;
	if (tier->partitions < tier->folder->partitions)
		tier->partitions = tier->folder->partitions;
	if (tier->use >= KB_TIER_IN_USE)
		return 0;
	err = kb_tombstone_read(tiers->store, id, &stone);
	tier->freeing = !err && stone.freeing;
	return is_lost(err) ? 0 : err;
}

static int compare_tiers(const void *left, const void *right)
{
	const struct kb_tier_entry *a = left, *b = right;

	return strcmp(a->name ?: "", b->name ?: "") ?: strcmp(a->folder->id, b->folder->id);
}

int kb_tiers_load(struct kb_tiers *tiers)
{
	const struct kb_catalog *live = &tiers->topics.live;
	int err = kb_topic_folders_list(tiers->store, &tiers->folders);
	char id[KB_TIER_ID_SIZE];

	if (!err && tiers->has_broker)
		err = kb_topics_view_load(&tiers->nl, &tiers->topics);
	for (size_t i = 0; i < live->count; i++)
		if (kb_tier_is_enabled(&live->list[i]))
			kb_topic_folders_add(&tiers->folders, kb_tier_id_of(&live->list[i], id));
	tiers->list = kb_alloc((tiers->folders.count + 1) * sizeof(*tiers->list));
	while (!err && tiers->count < tiers->folders.count) {
		struct kb_tier_entry *tier = &tiers->list[tiers->count];

		tier->folder = &tiers->folders.list[tiers->count++];
		err = load_tier(tiers, tier);
	}
	if (err)
		return kb_tiers_refuse(err);
	if (!tiers->has_broker && !tiers->count && tiers->owner_error == -ENOENT)
		return kb_fail(ENOENT, "specify the location that is in " KB_CONFIG_TIER_LOCATION,
			       "there are no tiers in %s", tiers->store->location);
	qsort(tiers->list, tiers->count, sizeof(*tiers->list), compare_tiers);
	return KB_OK;
}

void kb_tiers_close(struct kb_tiers *tiers)
{
	for (size_t i = 0; i < tiers->count; i++)
		kb_topic_file_free(&tiers->list[i].file);
	free(tiers->list);
	kb_topic_folders_free(&tiers->folders);
	kb_topics_view_free(&tiers->topics);
	kb_nl_close(&tiers->nl);
	if (tiers->store)
		tiers->store->ops->close(tiers->store);
}

const struct kb_tier_entry *kb_tiers_find_former(const struct kb_tiers *tiers,
						 const struct kb_tier_entry *tier)
{
	const struct kb_tier_entry *other, *namesake = NULL;

	if (tier->use != KB_TIER_IN_USE ||
	    kb_config_list_find(&tier->user->configs, KB_CONFIG_TIER_ID))
		return NULL;
	for (other = tiers->list; other < tiers->list + tiers->count; other++) {
		if (other == tier || other->freeing || !other->folder->objects)
			continue;
		if (other->user == tier->user)
			return other;
		/* Only an owner writes the attached topic's id into the description. */
		if (!other->user && !tier->folder->objects &&
		    !strcmp(other->name ?: "", tier->name))
			namesake = other;
	}
	return namesake;
}

static bool matches(const struct kb_tier_entry *tier, const char *pattern)
{
	return !strcmp(pattern, tier->folder->id) ||
	       (tier->name && kb_name_matches(pattern, tier->name));
}

int kb_tiers_check_choice(const struct kb_tiers *tiers)
{
	const char *pattern;

	for (size_t n = 0; (pattern = kb_opt_nth("topic", n)); n++) {
		size_t i = 0;

		if (kb_check_pattern(pattern))
			return KB_USAGE;
		while (i < tiers->count && !matches(&tiers->list[i], pattern))
			i++;
		if (i == tiers->count)
			return kb_fail(ENOENT, "'kbroker tier list' shows the tiers",
				       "no tier in %s matches '%s'", tiers->store->location,
				       pattern);
	}
	return KB_OK;
}

bool kb_tiers_is_chosen(const struct kb_tier_entry *tier)
{
	const char *pattern;
	size_t n;

	for (n = 0; (pattern = kb_opt_nth("topic", n)); n++)
		if (matches(tier, pattern))
			return true;
	return !n;
}
