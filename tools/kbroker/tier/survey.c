// SPDX-License-Identifier: GPL-2.0-or-later
/* The tiers of a place; see survey.h. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "kernel/objects.h"
#include "tier/index.h"
#include "tier/survey.h"

int kb_survey_refuse(int err)
{
	return kb_fail(-err, NULL, "%s", kb_store_error());
}

static bool is_lost(int err)
{
	return err == -ENOENT || err == -EBADMSG;
}

static int open_brokers(struct kb_survey *survey, bool create)
{
	char *place = NULL;
	int ret;

	if (kb_nl_open(&survey->nl))
		return KB_REFUSED;
	survey->has_broker = true;
	ret = kb_check_broker(&survey->nl) ?:
	      kb_config_ask(&survey->nl, NULL, KB_CONFIG_TIER_LOCATION, &place);
	if (ret)
		ret = kb_nl_refused(&survey->nl, ret, NULL, "cannot find the remote storage");
	else if (!place || !*place)
		ret = kb_fail(ENOENT, "set " KB_CONFIG_TIER_LOCATION " with 'kbroker broker alter'",
			      "the broker has no remote storage");
	else
		ret = kb_tier_open(place, create, &survey->store);
	free(place);
	return ret;
}

int kb_survey_open(struct kb_survey *survey, const char *place, bool create)
{
	int ret;

	ret = place ? kb_tier_open(place, create, &survey->store) : open_brokers(survey, create);
	if (ret != KB_OK)
		return ret;
	survey->owner_error = kb_owner_file_read(survey->store, &survey->owner);
	if (survey->owner_error && !is_lost(survey->owner_error))
		return kb_survey_refuse(survey->owner_error);
	kb_disarm(survey->owner.origin);
	return KB_OK;
}

static int load_tier(const struct kb_survey *survey, struct kb_surveyed *tier)
{
	const char *id = tier->folder->id;
	struct kb_tombstone stone;
	int err;

	tier->file_error = kb_topic_file_read(survey->store, id, &tier->file);
	if (tier->file_error && !is_lost(tier->file_error))
		return tier->file_error;
	tier->use = kb_topics_view_use(&survey->topics, id,
				       tier->file_error ? NULL : tier->file.topic.id, &tier->user);
	tier->name = tier->user ? tier->user->name : tier->file.topic.name;
	tier->partitions = tier->use >= KB_TIER_IN_USE ? tier->user->partitions :
							 tier->file.topic.partitions;
	if (tier->partitions < tier->folder->partitions)
		tier->partitions = tier->folder->partitions;
	if (tier->use >= KB_TIER_IN_USE)
		return 0;
	err = kb_tombstone_read(survey->store, id, &stone);
	tier->freeing = !err && stone.freeing;
	return is_lost(err) ? 0 : err;
}

static int compare_tiers(const void *left, const void *right)
{
	const struct kb_surveyed *a = left, *b = right;

	return strcmp(a->name ?: "", b->name ?: "") ?: strcmp(a->folder->id, b->folder->id);
}

int kb_survey_load(struct kb_survey *survey)
{
	const struct kb_catalog *live = &survey->topics.live;
	int err = kb_topic_folders_list(survey->store, &survey->folders);
	char id[KB_TIER_ID_SIZE];

	if (!err && survey->has_broker)
		err = kb_topics_view_load(&survey->nl, &survey->topics);
	for (size_t i = 0; i < live->count; i++)
		if (kb_tier_is_enabled(&live->list[i]))
			kb_topic_folders_add(&survey->folders, kb_tier_id_of(&live->list[i], id));
	survey->tiers = kb_alloc((survey->folders.count + 1) * sizeof(*survey->tiers));
	while (!err && survey->count < survey->folders.count) {
		struct kb_surveyed *tier = &survey->tiers[survey->count];

		tier->folder = &survey->folders.list[survey->count++];
		err = load_tier(survey, tier);
	}
	if (err)
		return kb_survey_refuse(err);
	if (!survey->has_broker && !survey->count && survey->owner_error == -ENOENT)
		return kb_fail(ENOENT, "name the place that is in " KB_CONFIG_TIER_LOCATION,
			       "there are no tiers in %s", survey->store->location);
	qsort(survey->tiers, survey->count, sizeof(*survey->tiers), compare_tiers);
	return KB_OK;
}

void kb_survey_close(struct kb_survey *survey)
{
	for (size_t i = 0; i < survey->count; i++)
		kb_topic_file_free(&survey->tiers[i].file);
	free(survey->tiers);
	kb_topic_folders_free(&survey->folders);
	kb_topics_view_free(&survey->topics);
	kb_nl_close(&survey->nl);
	if (survey->store)
		survey->store->ops->close(survey->store);
}

static bool matches(const struct kb_surveyed *tier, const char *pattern)
{
	return !strcmp(pattern, tier->folder->id) ||
	       (tier->name && kb_name_matches(pattern, tier->name));
}

int kb_survey_check_choice(const struct kb_survey *survey)
{
	const char *pattern;

	for (size_t n = 0; (pattern = kb_opt_nth("topic", n)); n++) {
		size_t i = 0;

		if (kb_check_pattern(pattern))
			return KB_USAGE;
		while (i < survey->count && !matches(&survey->tiers[i], pattern))
			i++;
		if (i == survey->count)
			return kb_fail(ENOENT, "'kbroker tier list' shows the tiers",
				       "no tier in %s matches '%s'", survey->store->location,
				       pattern);
	}
	return KB_OK;
}

bool kb_survey_is_chosen(const struct kb_surveyed *tier)
{
	const char *pattern;
	size_t n;

	for (n = 0; (pattern = kb_opt_nth("topic", n)); n++)
		if (matches(tier, pattern))
			return true;
	return !n;
}
