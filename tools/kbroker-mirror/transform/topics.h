/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The partitions and configs of a transform's topics, over the network. */
#ifndef KBROKER_MIRROR_TRANSFORM_TOPICS_H
#define KBROKER_MIRROR_TRANSFORM_TOPICS_H

#include "link.h"

/* Returns the number of partitions of @topic, or a negative errno as the functions of link.h do. */
int kb_topics_count(struct kb_link *link, const char *topic);
/* Returns a hash of the id of @topic, or 0 if that is not known, as with TLS or a login. */
uint64_t kb_topics_id(struct kb_link *link, const char *topic);
/* Whether "kbroker restore" is known not to have finished @topic */
bool kb_topics_is_restoring(struct kb_link *link, const char *topic);

/* These return KB_OK, or an exit status after they have reported the error. */

/* If the configs are closed to the user, any record is assumed to be accepted. */
int kb_topics_load_rules(struct kb_link *link, const char *topic, struct kb_topic_rules *rules);
/* Makes the topic for dead letters keep them, unless it sets its own retention.ms. */
int kb_topics_keep_letters(struct kb_link *link);
/* Adds the group to the retention.hold.groups of the input. */
int kb_topics_hold(struct kb_link *link);

#endif /* KBROKER_MIRROR_TRANSFORM_TOPICS_H */
