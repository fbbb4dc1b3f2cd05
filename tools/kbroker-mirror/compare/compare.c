// SPDX-License-Identifier: GPL-2.0-or-later
/* Comparing which topics both sides have, where their logs begin and end, and their configs; see compare.h. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "kbroker-mirror/compare/compare.h"
#include "kbroker-mirror/configs.h"
#include "kbroker-mirror/local.h"
#include "kbroker-mirror/record.h"
#include "kbroker-mirror/text.h"
#include "kernel/device.h"
#include "kernel/hold.h"
#include "kernel/remote.h"

static bool is_asked(const struct kb_comparison *c, const char *topic)
{
	return !c->asked.count || kb_patterns_match(&c->asked, topic);
}

void kb_compare_note_names(struct kb_comparison *c, const char *what, const struct kb_patterns *names)
{
	char *list = NULL;
	size_t i;

	for (i = 0; i < names->count; i++)
		kb_text_add(&list, "%s", names->list[i]);
	if (list)
		kb_finding_add(&c->findings, KB_FINDING_NOTE, NULL, "%s: %s", what, list);
	free(list);
}

/* ---- the ends of the logs ---- */

/* A group of the source that has not read the records below @end, or NULL */
static const char *group_behind(const struct kb_pair *pair, int32_t partition, int64_t end)
{
	const struct kb_source_groups *groups = pair->comparison->groups;
	const rd_kafka_topic_partition_t *found;
	size_t i;

	for (i = 0; i < groups->count; i++) {
		if (!groups->list[i].offsets)
			continue;
		found = rd_kafka_topic_partition_list_find(groups->list[i].offsets, pair->source->name, partition);
		if (found && found->offset >= 0 && found->offset < end)
			return groups->list[i].name;
	}
	return NULL;
}

/* Each side removes expired records at a time of its own. */
static void compare_starts(struct kb_pair *pair, int32_t n)
{
	int64_t here = pair->here[n].start, there = pair->source->ranges[n].start;
	int64_t retention_ms = kb_configs_retention_ms(pair->promoted ? &pair->local->configs : &pair->source->configs);
	const char *name = pair->source->name, *group;
	bool expired;

	if (here <= there)
		return;
	/* The mirror may have followed a later start than the survey has. */
	there = MAX(there, kb_source_range(pair->comparison->source, name, n).start);
	if (here <= there)
		return;
	/* After the promotion, the source's groups no longer move. */
	group = pair->promoted ? NULL : group_behind(pair, n, here);
	expired = !group && retention_ms >= 0 &&
		  kb_source_is_older(pair->comparison->source, name, n, here, retention_ms);
	kb_pair_finding(pair, expired ? KB_FINDING_NOTE : KB_FINDING_DIFFERS,
			"%s/%" PRId32 " begins at offset %" PRId64 ", but the source's at %" PRId64 "%s%s", name, n,
			here, there, group ? "; the records in between would be skipped by group " :
			expired ? "; the records in between have expired" : "", group ?: "");
}

/* True if the local log lacks only what an open transaction holds back */
static bool is_held_back(struct kb_pair *pair, int32_t n)
{
	const struct kb_comparison *c = pair->comparison;
	const char *name = pair->source->name;
	const struct kb_source_topic *stable = c->stable ? kb_source_topic_find(c->stable, name) : NULL;
	int64_t end = stable && n < stable->partitions ? stable->ranges[n].end : -1;

	if (end < 0 || end >= pair->source->ranges[n].end)
		return false;
	if (kb_source_is_older(c->source, name, n, end + 1, KB_HANGING_MS))
		kb_pair_finding(pair, KB_FINDING_DIFFERS, "%s/%" PRId32 " has a transaction at offset %" PRId64
				" of the source that is older than 15 minutes; "
				"nothing after it is copied until it is aborted", name, n, end);
	else
		kb_pair_finding(pair, KB_FINDING_NOTE, "%s/%" PRId32 " has an open transaction at offset %" PRId64
				" of the source", name, n, end);
	return (pair->followed || !pair->local) && pair->here[n].end >= end;
}

static void compare_ends(struct kb_pair *pair, int32_t n)
{
	struct kb_range here = pair->here[n], there = pair->source->ranges[n];
	const char *name = pair->source->name;
	int64_t first = MAX(here.end, there.start);

	if (pair->followed && here.end > there.end)
		there.end = MAX(there.end, kb_source_range(pair->comparison->source, name, n).end);
	if (pair->followed && here.end > there.end)
		kb_pair_finding(pair, KB_FINDING_DIFFERS, "%s/%" PRId32 " ends at offset %" PRId64
				", but the source's at %" PRId64, name, n, here.end, there.end);
	if (first >= pair->source->ranges[n].end || is_held_back(pair, n))
		return;
	if (pair->followed || !pair->local)
		pair->missing += there.end - first;
	if (pair->local)
		kb_pair_finding(pair, pair->followed ? KB_FINDING_BEHIND : KB_FINDING_DIFFERS,
				"%s/%" PRId32 " lacks the source's offsets %" PRId64 " to %" PRId64, name, n, first,
				there.end - 1);
}

static void take_notes(struct kb_pair *pair, int32_t n, const struct kb_mirror_status *status)
{
	struct kb_comparison *c = pair->comparison;
	const char *name = pair->source->name;
	const struct kb_mirror_part *part = kb_local_status(status, name, n);
	int64_t kept = kb_notes_get(&c->notes, kb_notes_key(pair->local->id, n, KB_NOTE_KEPT));
	int64_t lost = kb_notes_get(&c->notes, kb_notes_key(pair->local->id, n, KB_NOTE_LOST));

	if (part && part->stopped)
		kb_pair_finding(pair, KB_FINDING_DIFFERS, "%s/%" PRId32 " is not copied: %s", name, n, part->stopped);
	if (lost > 0)
		kb_pair_finding(pair, KB_FINDING_NOTE, "%s/%" PRId32 " lacks %" PRId64
				" offsets that the source removed before they were copied", name, n, lost);
	pair->unverified |= kb_notes_get(&c->notes, kb_notes_key(pair->local->id, n, KB_NOTE_DOUBTED)) > 0;
	if (kept < 0 || !kb_local_has_record(c->root, name, n, kept))
		return;
	pair->unverified = true;
	kb_pair_finding(pair, KB_FINDING_DIFFERS, "%s/%" PRId32 " has records before offset %" PRId64
			" that could not be compared, and may belong to an earlier topic",
			name, n, kept);
}

static void compare_partition(struct kb_pair *pair, int32_t n, const struct kb_mirror_status *status,
			      struct kb_notes *ends)
{
	const char *name = pair->source->name;
	bool is_here = pair->local && n < pair->local->partitions;
	int err = is_here ? kb_local_range(pair->comparison->root, name, n, &pair->here[n]) : 0;

	if (!is_here || err || pair->source->ranges[n].end < 0)
		pair->here[n] = (struct kb_range) { -1, -1 };
	if (err || pair->source->ranges[n].end < 0) {
		kb_pair_finding(pair, KB_FINDING_DIFFERS, "%s/%" PRId32 " cannot be compared: %s", name, n,
				err ? kb_errno_cause(err) : "the source's leader does not answer");
		return;
	}
	/* The later records are those of local producers. */
	if (is_here && pair->promoted)
		pair->here[n].end = MIN(pair->here[n].end,
					kb_notes_get(ends, kb_notes_key(pair->local->id, n, KB_NOTE_END)));
	if (is_here && pair->followed)
		take_notes(pair, n, status);
	compare_starts(pair, n);
	compare_ends(pair, n);
}

/* ---- topics ---- */

static void compare_owners(struct kb_pair *pair, const struct kb_mirror_status *status)
{
	const char *name = pair->source->name, *owner = pair->local ? kb_topic_mirror_source(pair->local) : NULL;
	const struct kb_mirror_part *whole = kb_local_status(status, name, -1);
	int32_t here = pair->local ? pair->local->partitions : 0, there = pair->source->partitions;

	if (!pair->local && whole && whole->stopped)
		kb_pair_finding(pair, KB_FINDING_DIFFERS, "topic %s is not copied: %s", name, whole->stopped);
	else if (!pair->local)
		kb_pair_finding(pair, KB_FINDING_BEHIND, "topic %s does not exist here yet", name);
	else if (owner && !pair->followed)
		kb_pair_finding(pair, KB_FINDING_DIFFERS, "topic %s is not copied: the local topic is a mirror of %s",
				name, owner);
	else if (!pair->followed && !pair->promoted)
		kb_pair_finding(pair, KB_FINDING_NOTE,
				"topic %s is not copied: the local topic is not a mirror", name);
	if (pair->local && (here < there || (pair->followed && here > there)))
		kb_pair_finding(pair, pair->followed && here < there ? KB_FINDING_BEHIND : KB_FINDING_DIFFERS,
				"topic %s has %" PRId32 " partitions here, but %" PRId32 " at the source", name, here,
				there);
}

static void add_pair(struct kb_comparison *c, const struct kb_source_topic *source,
		     const struct kb_mirror_status *status, struct kb_notes *ends)
{
	struct kb_topic *local = kb_catalog_find(&c->catalog, source->name);
	const char *owner = local ? kb_topic_mirror_source(local) : NULL;
	struct kb_pair *pair = &c->pairs[c->count++];
	int32_t n;

	*pair = (struct kb_pair) {
		.comparison = c, .source = source, .local = local,
		.followed = owner && !strcmp(owner, c->mirror->name),
		.promoted = local && !owner && kb_notes_get(ends, kb_notes_key(local->id, 0, KB_NOTE_END)) >= 0,
		.here = kb_alloc(source->partitions * sizeof(*pair->here)),
	};
	compare_owners(pair, status);
	for (n = 0; n < source->partitions; n++)
		compare_partition(pair, n, status, ends);
}

bool kb_is_of_brokers(const char *topic)
{
	return kb_name_matches("^__(consumer_offsets|transaction_state|share_group_state|kbroker.*)$", topic);
}

static void find_missing_topics(struct kb_comparison *c)
{
	const struct kb_mirror *mirror = c->mirror;
	const char *name;
	char *hidden = NULL;
	size_t i;

	for (i = 0; i < c->catalog.count; i++) {
		name = c->catalog.list[i].name;
		if (!strcmp(kb_topic_mirror_source(&c->catalog.list[i]) ?: "", mirror->name) &&
		    !kb_source_topic_find(c->survey, name))
			kb_finding_add(&c->findings, KB_FINDING_DIFFERS, name, "topic %s is not copied: %s", name,
				       kb_mirror_has_topic(mirror, name) ?
				       "the source does not have it" :
				       "the mirror is not following it");
	}
	for (i = 0; i < mirror->topics.count; i++) {
		name = mirror->topics.list[i];
		if (!kb_topic_name_problem(name) && kb_mirror_has_topic(mirror, name) && is_asked(c, name) &&
		    !kb_source_topic_find(c->survey, name) && !kb_catalog_find(&c->catalog, name))
			kb_finding_add(&c->findings, KB_FINDING_DIFFERS, name,
				       "the source has no topic %s, or does not show it to this user", name);
	}
	for (i = 0; i < c->survey->left_out.count && !mirror->topics.count; i++) {
		name = c->survey->left_out.list[i];
		if (!kb_patterns_match(&mirror->excluded, name) && !kb_is_of_brokers(name) && is_asked(c, name))
			kb_text_add(&hidden, "%s", name);
	}
	if (hidden)
		kb_finding_add(&c->findings, KB_FINDING_NOTE, NULL,
			       "these topics are excluded, because their names begin with __: %s",
			       hidden);
	free(hidden);
}

int kb_compare_topics(struct kb_comparison *c)
{
	int ret = kb_catalog_load(c->nl, &c->catalog);
	struct kb_mirrors mirrors;
	struct kb_notes ends;
	size_t i;

	for (i = 0; !ret && i < c->catalog.count; i++)
		if (is_asked(c, c->catalog.list[i].name))
			ret = kb_topic_load_configs(c->nl, &c->catalog.list[i]);
	if (ret)
		return ret;
	c->root = kb_device_root();
	c->pairs = kb_alloc(c->survey->count * sizeof(*c->pairs));
	kb_notes_load(&c->notes, c->mirror->name, KB_NOTES_TOPICS);
	kb_notes_load(&ends, c->mirror->name, KB_NOTES_PROMOTED);
	kb_mirrors_read(kb_broker_name(), &mirrors);
	for (i = 0; i < c->survey->count; i++)
		if (is_asked(c, c->survey->topics[i].name))
			add_pair(c, &c->survey->topics[i], kb_mirrors_find(&mirrors, c->mirror->name), &ends);
	find_missing_topics(c);
	kb_mirrors_free(&mirrors);
	kb_notes_free(&ends);
	return KB_OK;
}

/* ---- configs ---- */

/* Retention removes whole segments, so a log may exceed its limit by one. */
static void check_size(const struct kb_nl_msg *msg, void *arg)
{
	const struct kb_pair *pair = arg;
	int64_t limit = kb_configs_number(&pair->source->configs, KB_CONFIG_SUSPENDED, -1);
	int64_t bytes = (int64_t)kb_partition_total(msg);
	char size[16], allowed[16];

	if (bytes - kb_configs_number(&pair->local->configs, "segment.bytes", 0) > limit)
		kb_pair_finding(pair, KB_FINDING_DIFFERS, "%s/%" PRIu32
				" uses %s here, so retention.bytes of %s would remove its oldest records after the promotion; %s",
				pair->source->name, kb_attr_u32(msg->attrs[KBROKER_A_PARTITION_INDEX]),
				kb_human_bytes(bytes, size), kb_human_bytes(limit, allowed),
				"raise that at the source, or copy the topic again with --compression");
}

static void check_sizes(struct kb_pair *pair)
{
	struct kb_nl *nl = pair->comparison->nl;
	struct nl_msg *msg;
	int err;

	if (kb_configs_number(&pair->source->configs, KB_CONFIG_SUSPENDED, -1) < 0 ||
	    !kb_configs_policy_has(&pair->source->configs, "delete"))
		return;
	msg = kb_request(nl, KBROKER_CMD_PARTITION_GET, NLM_F_DUMP);
	kb_put_text(msg, KBROKER_A_PARTITION_TOPIC, pair->source->name);
	err = kb_nl_call(nl, msg, check_size, pair);
	if (err)
		kb_pair_finding(pair, KB_FINDING_DIFFERS, "the size of topic %s is unknown: %s", pair->source->name,
				kb_errno_cause(err));
}

/* A user who has set the local cleanup.policy has taken care of the configs. */
static void miss_configs(struct kb_pair *pair)
{
	const struct kb_config *policy = NULL;
	const struct kb_source_topic *source = pair->source;
	bool set_here;

	if (pair->local)
		policy = kb_config_list_find(&pair->local->configs, "cleanup.policy");
	set_here = policy && !policy->is_default && source->configs_refused;
	kb_pair_finding(pair, set_here || (pair->local && !pair->followed) ? KB_FINDING_NOTE : KB_FINDING_DIFFERS,
			"the source does not show the configs of topic %s: %s", source->name,
			!source->configs_refused ? rd_kafka_err2str(source->configs_error) :
			"add the DescribeConfigs ACL at the source, or set cleanup.policy and the other configs here");
}

static void compare_configs(struct kb_pair *pair)
{
	char *changed, *other = NULL, *left_out = kb_configs_left_out(&pair->source->configs);
	const char *name = pair->source->name;
	struct kb_config_list wanted;
	size_t i;

	kb_configs_wanted(&pair->source->configs, &wanted, &changed);
	for (i = 0; pair->local && i < wanted.count; i++) {
		const struct kb_config *there = &wanted.list[i];
		const char *here = kb_configs_value(&pair->local->configs, there->name,
						    kb_config_is_own(there->name) ? "" : there->value);

		if (!kb_config_same(here, there->value) &&
		    (!pair->followed || strcmp(there->name, KB_CONFIG_SUSPENDED)))
			kb_text_add(&other, "%s=%s for %s", there->name, here, there->value);
	}
	if (other)
		kb_pair_finding(pair, !pair->followed ? KB_FINDING_NOTE :
				pair->unverified ? KB_FINDING_DIFFERS : KB_FINDING_BEHIND,
				"the configs of topic %s differ from the source's: %s",
				name, other);
	if (changed && !pair->promoted)
		kb_pair_finding(pair, KB_FINDING_NOTE,
				"topic %s gets the nearest values that kbroker accepts: %s",
				name, changed);
	if (left_out && !pair->promoted)
		kb_pair_finding(pair, KB_FINDING_NOTE,
				"topic %s: these configs apply only to the source's brokers, and are not copied: %s",
				name, left_out);
	kb_config_list_free(&wanted);
	free(changed);
	free(other);
	free(left_out);
}

void kb_compare_configs(struct kb_comparison *c)
{
	size_t i;

	for (i = 0; i < c->count; i++) {
		if (c->pairs[i].source->configs.count)
			compare_configs(&c->pairs[i]);
		else
			miss_configs(&c->pairs[i]);
		if (c->pairs[i].followed)
			check_sizes(&c->pairs[i]);
	}
}

void kb_comparison_free(struct kb_comparison *c)
{
	while (c->count)
		free(c->pairs[--c->count].here);
	free(c->pairs);
	free(c->root);
	kb_catalog_free(&c->catalog);
	kb_notes_free(&c->notes);
	kb_findings_free(&c->findings);
}
