// SPDX-License-Identifier: GPL-2.0-or-later
/* The broker's retention knows only groups, so a history commits its ends as a consumer group. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "backup/ledger/steps.h"
#include "backup/source.h"
#include "groups/groups.h"
#include "kernel/hold.h"

int kb_ledger_check_hold(struct kb_nl *nl, const char *hold, bool own)
{
	char *name = kb_asprintf(KB_HOLD_BACKUP "%s", hold);
	char *hint = kb_asprintf("correct --hold, or run 'kbroker group delete %s'", name);
	struct kb_groups groups;
	int err = kb_groups_load(nl, name, false, &groups), ret = KB_OK;
	const struct kb_group *group = kb_group_find(&groups, name);

	if (err && err != -ENOENT)
		ret = kb_nl_refused(nl, err, NULL, "cannot read group %s", name);
	else if (group && group->offsets_count && own)
		ret = kb_fail(EEXIST, hint, "this destination already has the hold %s", hold);
	else if (group && group->offsets_count)
		ret = kb_fail(EEXIST, hint,
			      "another destination has the hold %s, or this one has lost its history",
			      hold);
	kb_groups_free(&groups);
	free(hint);
	free(name);
	return ret;
}

bool kb_ledger_holds(const struct kb_ledger *ledger, const struct kb_topic *topic)
{
	const struct kb_config *held = kb_config_list_find(&topic->configs, KB_CONFIG_HOLD_GROUPS);
	char group[sizeof(KB_HOLD_BACKUP) + KB_HOLD_NAME_MAX];

	if (!held || !ledger->hold)
		return false;
	snprintf(group, sizeof(group), KB_HOLD_BACKUP "%s", ledger->hold);
	return kb_hold_names(held->value, group);
}

/* Offsets are committed by a topic's name, and a new topic of that name has saved nothing. */
static bool is_waiting(const struct kb_topic *topic, const struct kb_catalog *catalog,
		       const struct kb_ledger *ledger)
{
	const struct kb_topic *now = kb_catalog_find(catalog, topic->name);

	return kb_ledger_holds(ledger, topic) && now &&
	       !memcmp(now->id, topic->id, sizeof(now->id));
}

/* The broker lowers a hold if the log loses its end later, but not if it has done so already. */
static void drop_outdated(const char *root, const struct kb_saved_topic *saved, int64_t *ends,
			  struct kb_buffer *buffer)
{
	struct kbroker_position at;
	int32_t p;
	int fd;

	for (p = 0; p < saved->topic.partitions; p++) {
		const struct kb_saved_partition *part = &saved->parts[p];

		if (ends[p] <= 0)
			continue;
		fd = kb_source_open(root, &saved->topic, p);
		if (fd < 0 || kb_source_position(fd, &at) || at.high_watermark < part->end ||
		    (part->last_batch >= at.log_start &&
		     kb_source_is_replaced(fd, part, part->end, buffer)))
			ends[p] = -1;
		if (fd >= 0)
			close(fd);
	}
}

/* The log may have the last copy of records that the history has lost. */
static void drop_lossy(const struct kb_losses *losses, const struct kb_saved_topic *saved,
		       int64_t *ends)
{
	int32_t p;

	for (p = 0; p < saved->topic.partitions; p++)
		if (kb_losses_end(losses, saved->topic.id, p) > saved->parts[p].start)
			ends[p] = -1;
}

static int commit(struct kb_nl *nl, const char *group, const struct kb_topic *topic,
		  const int64_t *ends)
{
	struct nl_msg *msg = NULL;
	int ret = KB_OK;
	int32_t p;

	for (p = 0; p < topic->partitions && ret == KB_OK; p++) {
		if (ends[p] >= 0 && !msg)
			msg = kb_group_change_request(nl, KBROKER_CMD_GROUP_OFFSET_SET, group,
						      false);
		if (ends[p] >= 0)
			kb_group_put_offset(msg, topic->name, p, &ends[p]);
		if (!msg || (p + 1 < topic->partitions && (p + 1) % KB_GROUP_OFFSETS_STEP))
			continue;
		ret = kb_group_change(nl, msg, "cannot advance the retention hold");
		msg = NULL;
	}
	return ret;
}

int kb_ledger_release(struct kb_nl *nl, const struct kb_losses *losses,
		      const struct kb_saving *saving, const struct kb_added *added)
{
	char *group = kb_asprintf(KB_HOLD_BACKUP "%s", losses->ledger->hold);
	const struct kb_manifest *manifest = &saving->manifest;
	struct kb_buffer buffer = { 0 };
	struct kb_catalog catalog;
	int ret = kb_catalog_load(nl, &catalog);
	bool any = false;
	size_t i;

	for (i = 0; i < manifest->count && ret == KB_OK; i++) {
		if (!is_waiting(&manifest->topics[i].topic, &catalog, losses->ledger))
			continue;
		drop_lossy(losses, &manifest->topics[i], added->ends[i]);
		drop_outdated(saving->root, &manifest->topics[i], added->ends[i], &buffer);
		ret = commit(nl, group, &manifest->topics[i].topic, added->ends[i]);
		any = true;
	}
	if (ret == KB_OK && !any)
		kb_remark("the hold has no effect: no topic of this backup has %s in %s", group,
			  KB_CONFIG_HOLD_GROUPS);
	kb_catalog_free(&catalog);
	free(buffer.data);
	free(group);
	return ret;
}
