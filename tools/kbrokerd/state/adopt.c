// SPDX-License-Identifier: GPL-2.0-or-later
/* A new cluster takes over the topics of a standalone broker; see adopt.h. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "adopt.h"
#include "recover.h"

/* Highest leader epoch that an adopted broker may have; the other half of the range is for later elections */
#define ADOPTED_EPOCH_MAX	(1U << 30)

void kbd_adopt_begin(struct kbd_state *state, const struct kbd_message *msg, struct kbd_result *result)
{
	const struct kbd_attr *configs = &msg->attr[KBD_A_TOPIC];
	u32 epoch = kbd_u32(&msg->attr[KBD_A_EPOCH_FLOOR]);
	const char *why = NULL;

	if (state->level < KBD_ADOPT_LEVEL)
		why = KBD_WHY_LEVEL;
	else if (state->next_epoch || state->recovering)
		why = "only a new cluster can take over the topics of a broker";
	else if (epoch > ADOPTED_EPOCH_MAX || configs->len > KBD_FOUND_TOPIC_MAX)
		why = "the broker's leader epoch is too high, or it has too many configs";
	if (why) {
		result->err = EINVAL;
		snprintf(result->text, sizeof(result->text), "%s", why);
		return;
	}
	kbd_recover_begin(state);
	state->epoch_floor = epoch + 1;
	kbd_state_add_found(state, KBD_NO_BROKER, -1, configs);
}

static bool find_configs(const struct kbd_state *state, struct kbd_attr *configs)
{
	struct kbd_attr first, attr[KBD_A_END], peer[KBROKER_A_PEER_MAX + 1];
	size_t pos = 0;

	if (!kbd_each(state->found.data, state->found.len, &pos, &first))
		return false;
	kbd_open(&first, attr, KBD_A_END);
	kbd_open(&attr[KBD_A_PEER], peer, KBROKER_A_PEER_MAX + 1);
	*configs = attr[KBD_A_TOPIC];
	return (s32)kbd_u32(&peer[KBROKER_A_PEER_ID]) == KBD_NO_BROKER &&
	       (s64)kbd_u64(&peer[KBROKER_A_PEER_EPOCH]) == -1;
}

bool kbd_adopting(const struct kbd_state *state)
{
	struct kbd_attr configs;

	return find_configs(state, &configs);
}

void kbd_adopt_configs(const struct kbd_state *state, struct kbd_topic *topic)
{
	struct kbd_attr configs = { 0 }, attr, config[KBROKER_A_CONFIG_MAX + 1];
	const char *name;
	size_t pos = 0;

	/* A standalone broker always compacts these two topics, whatever their stored configs say. */
	if (!strcmp(topic->name, "__consumer_offsets") || !strcmp(topic->name, "__transaction_state")) {
		kbd_topic_set_config(topic, "cleanup.policy", "compact");
		return;
	}
	find_configs(state, &configs);
	while (kbd_each(configs.data, configs.len, &pos, &attr)) {
		if (attr.type != KBROKER_A_TOPIC_CONFIG)
			continue;
		kbd_open(&attr, config, KBROKER_A_CONFIG_MAX + 1);
		name = kbd_text(&config[KBROKER_A_CONFIG_NAME]);
		if (*name && !kbd_topic_config(topic, name))
			kbd_topic_set_config(topic, name, kbd_text(&config[KBROKER_A_CONFIG_VALUE]));
	}
	kbd_topic_derive(topic, 0);
}
