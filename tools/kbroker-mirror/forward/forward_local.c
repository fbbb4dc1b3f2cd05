// SPDX-License-Identifier: GPL-2.0-or-later
/* The local side of a forwarder: which topics there are, how far behind it is, and what retention threatens. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include <kbroker/error.h>

#include "kbroker-mirror/configs.h"
#include "kbroker-mirror/forward/forward.h"
#include "kbroker-mirror/local.h"
#include "kernel/hold.h"
#include "kernel/objects.h"

#define CONFIGS_MS	5000
#define RETRY_MS	1000
/* Records that come with old timestamps are not at risk if a working link takes them within this time. */
#define GRACE_MS	10000

/* Records are at risk once they have used this part of their retention. */
static int64_t risk_limit(int64_t retention)
{
	return retention - retention / 4;
}

/* ---- topics ---- */

static void add_part(struct kb_forward *fwd, struct kb_forward_topic *topic)
{
	struct kb_forward_part *part = kb_alloc(sizeof(*part));
	char id[2 * sizeof(topic->id) + 1];
	size_t i;

	for (i = 0; i < sizeof(topic->id); i++)
		sprintf(id + 2 * i, "%02x", topic->id[i]);
	*part = (struct kb_forward_part){
		.topic = topic, .index = topic->count, .fd = -1, .start = -1, .end = -1, .lag_ms = -1, .lag_bytes = -1,
		.released = -1, .key = kb_asprintf("%s/%" PRId32 "/%s", id, topic->count, topic->target),
	};
	kb_forward_position_from_json(&part->done, json_object_get(fwd->hints, part->key));
	part->sent = part->done;
	topic->parts = kb_realloc(topic->parts, (size_t)(topic->count + 1) * sizeof(*topic->parts));
	topic->parts[topic->count++] = part;
}

static void add_topic(struct kb_forward *fwd, const struct kb_topic *local)
{
	struct kb_forward_topic *topic = kb_alloc(sizeof(*topic));

	*topic = (struct kb_forward_topic){
		.next = fwd->topics,
		.name = kb_strdup(local->name),
		.target = kb_asprintf("%s%s", fwd->mirror->prefix, local->name),
		.retention_ms = -1,
		.retention_bytes = -1,
		.target_retention_ms = -1,
	};
	memcpy(topic->id, local->id, sizeof(topic->id));
	fwd->topics = topic;
	fwd->configs_ms = 0;
	/* A loss is only noticed after a crash if the file has the position at which the topic began. */
	fwd->saved_ms = 0;
}

/** kb_forward_drop_topics() - free the deleted topics, or @all; no transaction may be open */
void kb_forward_drop_topics(struct kb_forward *fwd, bool all)
{
	struct kb_forward_topic **link = &fwd->topics, *topic;

	while ((topic = *link)) {
		if (!all && !topic->gone) {
			link = &topic->next;
			continue;
		}
		*link = topic->next;
		while (topic->count--) {
			struct kb_forward_part *part = topic->parts[topic->count];

			if (topic->gone && part->done.offset >= 0)
				kb_forward_report_loss(fwd, part, part->done.offset, part->end,
						       "the topic was deleted");
			kb_forward_close(part);
			free(part->key);
			free(part->stopped);
			free(part);
		}
		if (topic->handle)
			rd_kafka_topic_destroy(topic->handle);
		kb_config_list_free(&topic->configs);
		free(topic->parts);
		free(topic->name);
		free(topic->target);
		free(topic->stopped);
		free(topic);
	}
}

static bool is_unset(const struct kb_config_list *configs)
{
	const struct kb_config *retention = kb_config_list_find(configs, "retention.ms");

	return retention && retention->is_unset;
}

static void read_configs(struct kb_forward *fwd, struct kb_forward_topic *topic, struct kb_topic *local)
{
	const struct kb_config_list *configs = &local->configs;
	const char *max_ms;
	bool listed, held;
	size_t i;

	if (kb_topic_load_configs(&fwd->nl, local))
		return;
	topic->is_mirror = kb_topic_mirror_source(local);
	topic->retention_ms = kb_configs_retention_ms(configs);
	listed = kb_hold_names(kb_configs_value(configs, KB_CONFIG_HOLD_GROUPS, NULL), fwd->group);
	max_ms = listed ? kb_configs_value(configs, KB_CONFIG_HOLD_MAX, NULL) : NULL;
	held = listed || (topic->retention_ms >= 0 && is_unset(configs));
	fwd->pruned &= held || !topic->held;
	topic->held = held;
	if (held && is_unset(configs) && !max_ms && fwd->by_position)
		topic->retention_ms = -1;
	else if (listed)
		topic->retention_ms = kb_hold_retention_ms(topic->retention_ms, max_ms);
	topic->retention_bytes =
		kb_configs_policy_has(configs, "delete") ? kb_configs_number(configs, "retention.bytes", -1) : -1;
	kb_config_list_free(&topic->configs);
	/* A hold names local groups, and Kafka would refuse it. */
	for (i = 0; i < configs->count; i++)
		if (kb_configs_is_copied(configs->list[i].name) &&
		    !kb_config_is_own(configs->list[i].name))
			kb_config_list_put(&topic->configs, configs->list[i].name, configs->list[i].value,
					   configs->list[i].is_default);
}

static void remark_unmatched(const struct kb_forward *fwd, const struct kb_catalog *catalog)
{
	const struct kb_patterns *patterns = &fwd->mirror->topics;
	size_t i, n;

	for (i = 0; i < patterns->count; i++) {
		for (n = 0; n < catalog->count && !kb_name_matches(patterns->list[i], catalog->list[n].name); )
			n++;
		if (n == catalog->count)
			kb_remark("no local topic matches '%s' yet", patterns->list[i]);
	}
}

static void take_catalog(struct kb_forward *fwd, const struct kb_catalog *catalog)
{
	bool *known = kb_alloc(catalog->count), configs_due;
	struct kb_topic *local;
	size_t i;

	kb_forward_each_topic(topic, fwd) {
		local = kb_catalog_find(catalog, topic->name);
		topic->gone |= !local || memcmp(local->id, topic->id, sizeof(topic->id));
		if (!topic->gone)
			known[local - catalog->list] = true;
	}
	for (i = 0; i < catalog->count; i++)
		if (!known[i] && kb_mirror_has_topic(fwd->mirror, catalog->list[i].name))
			add_topic(fwd, &catalog->list[i]);
	free(known);
	configs_due = !fwd->configs_ms || kb_mono_ms() - fwd->configs_ms >= CONFIGS_MS;
	if (configs_due) {
		fwd->configs_ms = kb_mono_ms();
		fwd->by_position = kb_positions_hold(&fwd->nl, NULL);
	}
	kb_forward_each_topic(topic, fwd) {
		if (topic->gone)
			continue;
		local = kb_catalog_find(catalog, topic->name);
		while (topic->count < local->partitions)
			add_part(fwd, topic);
		if (configs_due)
			read_configs(fwd, topic, local);
	}
}

/* ---- lag and retention ---- */

/* The figures of any reader at the same offset will do. */
static void take_handle(const struct kb_nl_msg *msg, void *arg)
{
	const struct nlattr *position = msg->attrs[KBROKER_A_HANDLE_POSITION];
	const struct nlattr *ms = msg->attrs[KBROKER_A_HANDLE_LAG_MS];
	uint32_t index = kb_attr_u32(msg->attrs[KBROKER_A_HANDLE_PARTITION]);
	const struct kb_forward_topic *topic = arg;
	struct kb_forward_part *part;

	if (!position || index >= (uint32_t)topic->count)
		return;
	part = topic->parts[index];
	if (kb_attr_s64(position) < part->sent.offset ||
	    (kb_attr_s64(position) > part->sent.offset && part->lag_bytes >= 0))
		return;
	part->lag_bytes = kb_attr_s64(msg->attrs[KBROKER_A_HANDLE_LAG_BYTES]);
	part->lag_ms = ms ? kb_attr_s64(ms) : -1;
}

static int64_t offsets_at_risk(const struct kb_forward_part *part)
{
	const struct kb_forward_topic *topic = part->topic;
	int64_t first = part->sent.offset > part->start ? part->sent.offset : part->start, count = 0;
	int64_t over = part->lag_bytes - risk_limit(topic->retention_bytes);

	if (part->fd < 0 || first >= part->end)
		return 0;
	if (topic->retention_bytes >= 0 && over > 0)
		count = 1 + (int64_t)((double)(part->end - first - 1) * (double)over / (double)part->lag_bytes);
	if (topic->retention_ms >= 0) {
		int64_t young = kb_forward_offset_of_time(part, kb_now_ms() - risk_limit(topic->retention_ms));

		if (young - first > count)
			count = (young < part->end ? young : part->end) - first;
	}
	return count;
}

static void warn_of_retention(struct kb_forward *fwd, struct kb_forward_topic *topic)
{
	int64_t at_risk = 0, missing = 0, now = kb_mono_ms();
	int32_t i;

	for (i = 0; i < topic->count; i++) {
		struct kb_forward_part *part = topic->parts[i];

		part->at_risk = offsets_at_risk(part);
		at_risk += part->at_risk;
		missing += kb_forward_missing(part);
	}
	topic->risk_ms = at_risk ? topic->risk_ms ?: now : 0;
	if (fwd->state == KB_MIRROR_UP && now - topic->risk_ms < GRACE_MS) {
		for (i = 0; i < topic->count; i++)
			topic->parts[i]->at_risk = 0;
	} else if (at_risk && (!topic->warned_ms || now - topic->warned_ms >= KB_FORWARD_REPEAT_MS)) {
		topic->warned_ms = now;
		kb_warn("retention will soon remove about %" PRId64 " records of topic %s that are not forwarded yet",
			at_risk, topic->name);
	}
	/* The link reports the offsets, once the target has confirmed the position. */
	if (!missing) {
		topic->missing_ms = 0;
	} else if (fwd->state == KB_MIRROR_DOWN &&
		   (!topic->missing_ms || now - topic->missing_ms >= KB_FORWARD_REPEAT_MS)) {
		topic->missing_ms = now;
		kb_warn("%" PRId64 " records of topic %s were removed while the link was down",
			missing, topic->name);
	}
}

static void look_at_topic(struct kb_forward *fwd, struct kb_forward_topic *topic)
{
	bool behind = false;
	struct nl_msg *msg;
	int32_t i;
	int err;

	for (i = 0; i < topic->count; i++) {
		struct kb_forward_part *part = topic->parts[i];

		err = kb_forward_open(fwd, part);
		fwd->denied |= err == -EPERM;
		/* The devices come a moment after the broker has started, and go before the topic does. */
		if (err && part->unopened)
			kb_forward_stop(part, RETRY_MS, "cannot open its device: %s",
					err == -ENOENT ? "the devices of the broker are not mounted" :
					kbroker_strerror(err));
		part->unopened = err;
		part->lag_bytes = -1;
		part->lag_ms = !err && part->sent.offset >= part->end ? 0 : -1;
		if (!part->lag_ms && part->end >= 0) {
			part->caught_up_ms = kb_now_ms();
			part->caught_up_end = part->end;
		}
		behind |= !err && part->sent.offset < part->end;
		/* The record that stopped it is gone. */
		if (part->start > part->sent.offset)
			part->retry_ms = 0;
	}
	if (behind) {
		msg = kb_request(&fwd->nl, KBROKER_CMD_HANDLE_GET, NLM_F_DUMP);
		kb_put_text(msg, KBROKER_A_HANDLE_TOPIC, topic->name);
		kb_nl_exchange(&fwd->nl, msg, take_handle, topic);
		nlmsg_free(msg);
	}
	warn_of_retention(fwd, topic);
}

/* ---- the broker ---- */

static void take_broker(const struct kb_nl_msg *msg, void *arg)
{
	struct kb_forward *fwd = arg;

	fwd->running = kb_attr_u8(msg->attrs[KBROKER_A_BROKER_STATE]) == KBROKER_BROKER_STATE_RUNNING;
	if (fwd->running)
		fwd->in_cluster = msg->attrs[KBROKER_A_BROKER_CLUSTER_ID];
	kb_local_take_cluster_id(msg, fwd->cluster_id);
}

static void ask_broker(struct kb_forward *fwd)
{
	struct nl_msg *msg;

	fwd->running = false;
	if (kb_nl_fd(&fwd->nl) < 0 && kb_nl_connect(&fwd->nl))
		return;
	msg = kb_request(&fwd->nl, KBROKER_CMD_BROKER_GET, 0);
	/* A module that was loaded again needs a new connection. */
	if (kb_nl_exchange(&fwd->nl, msg, take_broker, fwd))
		kb_nl_close(&fwd->nl);
	nlmsg_free(msg);
}

/** kb_forward_look() - bring the topics and their figures up to date */
void kb_forward_look(struct kb_forward *fwd)
{
	static bool looked;
	bool ran = fwd->running;
	struct kb_catalog catalog;
	int32_t i;

	ask_broker(fwd);
	if (!fwd->running && (ran || !looked))
		kb_remark("the local broker is not running; waiting for it");
	if (fwd->running && !kb_catalog_load(&fwd->nl, &catalog)) {
		/* A broker that stops meanwhile lists only some of its topics. */
		ask_broker(fwd);
		if (fwd->running && !ran)
			remark_unmatched(fwd, &catalog);
		if (fwd->running)
			take_catalog(fwd, &catalog);
		kb_catalog_free(&catalog);
	}
	looked = true;
	kb_forward_each_topic(topic, fwd) {
		if (fwd->running && !topic->gone) {
			look_at_topic(fwd, topic);
			continue;
		}
		/* An open device would keep "kbroker upgrade" from unloading the module. */
		for (i = 0; i < topic->count; i++)
			kb_forward_close(topic->parts[i]);
	}
}
