/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The service's questions to the broker. The functions connect @nl if it is closed, print nothing,
 * and return 0 or a negative errno.
 */
#ifndef KBROKER_TOOL_TIER_SURVEY_H
#define KBROKER_TOOL_TIER_SURVEY_H

#include "tier/rules.h"

/**
 * struct kb_surveyed_topic - a topic
 * @topic: its name and id
 * @stamp: a hash of the configs that it and the broker set
 * @tiered: it has remote.storage.enable
 * @tier_id: its folder
 * @rules: the effect of its configs
 */
struct kb_surveyed_topic {
	struct kb_topic topic;
	uint64_t stamp;
	bool tiered;
	char tier_id[KB_TIER_ID_SIZE];
	struct kb_tier_rules rules;
};

/**
 * struct kb_survey - the broker and its topics; zero it to start
 * @running: the broker is neither starting nor stopping
 * @location: its remote.log.storage.location, or NULL
 * @stamp: a hash of its configs
 * @topics: sorted by name
 * @count: number of @topics
 */
struct kb_survey {
	bool running;
	char *location;
	uint64_t stamp;
	struct kb_surveyed_topic *topics;
	size_t count;
};

/** kb_survey_broker() - renew all but the topics */
int kb_survey_broker(struct kb_nl *nl, struct kb_survey *survey);
/** kb_survey_topics() - renew the topics; only changed configs are read again */
int kb_survey_topics(struct kb_nl *nl, struct kb_survey *survey);
/** kb_survey_in_touch() - is the broker standalone, or does its controller keep it up to date? */
bool kb_survey_in_touch(struct kb_nl *nl);

typedef void (*kb_survey_visit)(void *arg, int32_t partition, const struct kb_tier_log *log);

/** kb_survey_logs() - visit the tiered partitions of a topic that this broker leads */
int kb_survey_logs(struct kb_nl *nl, const char *topic, kb_survey_visit visit, void *arg);
/** kb_survey_log() - get one partition; -ENOENT if another topic has got the name of @topic */
int kb_survey_log(struct kb_nl *nl, const struct kb_topic *topic, int32_t partition,
		  struct kb_tier_log *log);
/** kb_survey_history() - get a partition's history, if it has one; check its epoch afterwards */
int kb_survey_history(struct kb_nl *nl, const char *topic, int32_t partition,
		      struct kb_tier_history *history);
/** kb_survey_open() - open the file of linux/kbroker_tier.h, and return its descriptor */
int kb_survey_open(struct kb_nl *nl);

#endif /* KBROKER_TOOL_TIER_SURVEY_H */
