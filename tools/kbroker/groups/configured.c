// SPDX-License-Identifier: GPL-2.0-or-later
/* The groups that have configs, and the orphans among them; see configured.h. */
#include <errno.h>
#include <stdlib.h>

#include "groups/configured.h"
#include "groups/group_configs.h"

#define NAMED_MAX	5

static void take_group(const struct kb_nl_msg *msg, void *arg)
{
	const char *topic = kb_msg_config(msg, KBROKER_A_GROUP_CONFIG_CONFIG,
					  "errors.deadletterqueue.topic.name");
	struct kb_configured *all = arg;

	all->list = kb_realloc(all->list, (all->count + 1) * sizeof(*all->list));
	all->list[all->count++] = (struct kb_configured_group){
		.name = kb_strdup(kb_attr_text(msg->attrs[KBROKER_A_GROUP_CONFIG_GROUP])),
		.dead_topic = topic ? kb_strdup(topic) : NULL,
	};
}

int kb_configured_load(struct kb_nl *nl, struct kb_configured *all)
{
	*all = (struct kb_configured){ 0 };
	return kb_nl_call(nl, kb_request(nl, KBROKER_CMD_GROUP_CONFIG_GET, NLM_F_DUMP), take_group,
			  all);
}

void kb_configured_free(struct kb_configured *all)
{
	size_t i;

	for (i = 0; i < all->count; i++) {
		free(all->list[i].name);
		free(all->list[i].dead_topic);
	}
	free(all->list);
}

int kb_group_is_gone(struct kb_nl *nl, const char *name)
{
	int err = kb_nl_call(nl, kb_group_request(nl, KBROKER_CMD_GROUP_GET, 0, name), NULL, NULL);

	return err == -ENOENT ? 1 : err;
}

char *kb_configured_orphans(struct kb_nl *nl, const struct kb_configured *all,
			    const struct kb_groups *existing)
{
	char *names = NULL, *text;
	size_t i, found = 0;
	int gone = 0;

	for (i = 0; i < all->count && found <= NAMED_MAX && gone >= 0; i++) {
		const char *name = all->list[i].name;

		gone = kb_group_find(existing, name) ? 0 : kb_group_is_gone(nl, name);
		if (gone <= 0)
			continue;
		text = kb_asprintf("%s%s%s", names ?: "", names ? ", " : "",
				   found++ < NAMED_MAX ? name : "and more");
		free(names);
		names = text;
	}
	if (!names)
		return kb_strdup(gone ? "it is not known which of them exist" : "they all exist");
	text = kb_asprintf("'kbroker group delete --configs' removes those without a group: %s",
			   kb_disarm(names));
	free(names);
	return text;
}

void kb_configured_warn(struct kb_nl *nl)
{
	struct kb_configured all;
	struct kb_groups groups;
	char *orphans;

	if (!kb_configured_load(nl, &all) && all.count >= KB_CONFIGURED_MANY) {
		kb_groups_load(nl, NULL, false, &groups);
		orphans = kb_configured_orphans(nl, &all, &groups);
		kb_warn("%zu of at most %d groups have configs; %s", all.count,
			KBR_CONFIGURED_GROUPS_MAX, orphans);
		free(orphans);
		kb_groups_free(&groups);
	}
	kb_configured_free(&all);
}
