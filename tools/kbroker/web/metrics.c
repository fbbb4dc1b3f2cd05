// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * A watched broker as Prometheus reads it. Names and labels are those of the exporters that
 * people use with Kafka, so that their dashboards and alerts work; what only kbroker has
 * begins with "kbroker_". metric_table.c describes each metric.
 *
 * In a cluster each series comes from one broker: about a partition, and about a group's
 * progress in it, from the partition's leader, about a group's members from its coordinator,
 * and about the cluster from the first broker that is alive. So sums over all brokers are
 * right, as are those of histograms, which all brokers have. Only kbroker_controller_known,
 * kbroker_leaderless_partitions and the findings of probes and about certificates come from all,
 * for alerts that work while any broker is left.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "groups/queue.h"
#include "kbroker.h"
#include "kernel/objects.h"
#include "web/metric_table.h"
#include "web/web.h"

/**
 * struct metrics - a document being written
 * @out: output
 * @open: in OpenMetrics rather than the classic format
 * @now: the state
 * @speaks: this broker reports what concerns the whole cluster
 */
struct metrics {
	FILE *out;
	bool open;
	const struct kb_snap *now;
	bool speaks;
};

/* begin a metric; OpenMetrics names the family of a counter without "_total" */
static void family(const struct metrics *m, const char *name)
{
	const struct kb_metric *metric = kb_metric_find(name);
	size_t len = strlen(name);

	if (m->open && !strcmp(metric->type, "counter"))
		len -= strlen("_total");
	fprintf(m->out, "# HELP %.*s %s\n# TYPE %.*s %s\n", (int)len, name, metric->help,
		(int)len, name, metric->type);
}

/* the value of a label, which any client may have chosen */
static void label(const struct metrics *m, const char *text)
{
	bool valid = kb_utf8_valid(text, strlen(text));

	for (; *text; text++) {
		if (*text == '\\' || *text == '"')
			fprintf(m->out, "\\%c", *text);
		else if (*text == '\n')
			fputs("\\n", m->out);
		else if (!valid && *text & 0x80)
			fprintf(m->out, "\\\\x%02x", (unsigned char)*text);
		else
			putc(*text, m->out);
	}
}

static void one(const struct metrics *m, const char *name, double value)
{
	family(m, name);
	fprintf(m->out, "%s %.17g\n", name, value);
}

/* ---- the broker ---- */

/* Alerts expect kbroker_attention to be 0 for a healthy broker, which may have these findings. */
static bool is_advice(const struct kb_notice *notice)
{
	return kb_notice_is(notice, "few_replicas") || kb_notice_is(notice, "probe_late") ||
	       kb_notice_is(notice, KB_KIND_LISTENER_MISSING) ||
	       (kb_notice_is(notice, "disk_unprobed") && !notice->on_node);
}

static void broker_metrics(const struct metrics *m, const struct kb_watch *watch)
{
	const struct kb_snap_broker *broker = &m->now->broker;
	size_t errors = 0, advice = 0, i;

	one(m, "kbroker_up", broker->name && !m->now->error &&
	    broker->state == KBROKER_BROKER_STATE_RUNNING);
	one(m, "kbroker_ready", m->now->cluster.ready);
	for (i = 0; i < watch->notices.count; i++) {
		errors += watch->notices.list[i].level >= KB_NOTICE_ERROR;
		advice += is_advice(&watch->notices.list[i]);
	}
	family(m, "kbroker_attention");
	fprintf(m->out, "kbroker_attention{level=\"error\"} %zu\nkbroker_attention{level=\"warning\"} %zu\n", errors,
		watch->notices.count - errors - advice);
	if (!broker->name)
		return;
	family(m, "kbroker_info");
	fprintf(m->out, "kbroker_info{name=\"%s\",id=\"%" PRId32 "\",version=\"" KB_VERSION "\"} 1\n", broker->name,
		broker->id);
	one(m, "kbroker_start_time_seconds", (double)broker->started_ms / 1000);
	one(m, "kbroker_open_devices", broker->open);
	one(m, "kbroker_unsynced_bytes", (double)broker->unsynced);
	one(m, "kbroker_syncs_total", (double)broker->syncs);
	one(m, "kbroker_sync_seconds_total", (double)broker->sync_us / 1e6);
	one(m, "kbroker_sync_writers_total", (double)broker->sync_writers);
	one(m, "kbroker_sync_errors_total", (double)broker->sync_errors);
}

static void disk_metrics(const struct metrics *m)
{
	const struct kb_snap_disk *disk = &m->now->disk;

	if (!disk->device || !disk->sized)
		return;
	family(m, "kbroker_disk_size_bytes");
	fprintf(m->out, "kbroker_disk_size_bytes{device=\"%s\"} %" PRIu64 "\n", disk->device, disk->size);
	family(m, "kbroker_disk_free_bytes");
	fprintf(m->out, "kbroker_disk_free_bytes{device=\"%s\"} %" PRIu64 "\n", disk->device, disk->free);
}

/* one metric of all listeners, whose value is at @offset of struct kb_snap_listener */
static void listener_metric(const struct metrics *m, const char *name, size_t offset)
{
	size_t i;

	family(m, name);
	for (i = 0; i < m->now->listeners_count; i++) {
		const struct kb_snap_listener *listener = &m->now->listeners[i];

		fprintf(m->out, "%s{listener=\"%s\"} %" PRIu64 "\n", name, listener->address,
			*(const uint64_t *)((const char *)listener + offset));
	}
}

static void listener_metrics(const struct metrics *m)
{
	size_t i;

	if (!m->now->listeners_count)
		return;
	family(m, "kbroker_listener_connections");
	for (i = 0; i < m->now->listeners_count; i++)
		fprintf(m->out, "kbroker_listener_connections{listener=\"%s\"} %" PRIu32 "\n",
			m->now->listeners[i].address, m->now->listeners[i].connections);
	listener_metric(m, "kbroker_listener_accepted_total",
			offsetof(struct kb_snap_listener, accepted));
	listener_metric(m, "kbroker_listener_refused_total",
			offsetof(struct kb_snap_listener, refused));
	listener_metric(m, "kbroker_listener_malformed_total",
			offsetof(struct kb_snap_listener, malformed));
}

static void quota_metrics(const struct metrics *m)
{
	const struct kb_snap_throttle *list = m->now->broker.throttles;
	size_t count = m->now->broker.throttles_count, i;

	family(m, "kbroker_quota_throttled_total");
	for (i = 0; i < count; i++)
		fprintf(m->out, "kbroker_quota_throttled_total{quota=\"%s\"} %" PRIu64 "\n",
			list[i].quota, list[i].count);
	family(m, "kbroker_quota_throttle_seconds_total");
	for (i = 0; i < count; i++)
		fprintf(m->out, "kbroker_quota_throttle_seconds_total{quota=\"%s\"} %.3f\n",
			list[i].quota, (double)list[i].ms / 1000);
}

static void token_metrics(const struct metrics *m)
{
	const struct kt_tokens_state *state = &m->now->tokens.daemon;

	family(m, "kbroker_token_trouble");
	fprintf(m->out, "kbroker_token_trouble %d\n", m->now->tokens.trouble);
	if (!m->now->offers_tokens)
		return;
	family(m, "kbroker_tokens_total");
	fprintf(m->out, "kbroker_tokens_total{verdict=\"accepted\"} %" PRIu64 "\n"
		"kbroker_tokens_total{verdict=\"refused\"} %" PRIu64 "\n"
		"kbroker_tokens_total{verdict=\"undecided\"} %" PRIu64 "\n",
		state->accepted, state->refused, state->undecided);
	family(m, "kbroker_token_keys");
	fprintf(m->out, "kbroker_token_keys %" PRIu32 "\n", state->keys);
	if (!state->keys)
		return;
	family(m, "kbroker_token_keys_expiry_time_seconds");
	fprintf(m->out, "kbroker_token_keys_expiry_time_seconds %" PRId64 "\n",
		state->valid_until_ms / 1000);
}

/* ---- the cluster ---- */

/* Without its daemon or the controller a broker does not know what has become of the others. */
static bool is_informed(const struct kb_snap *now)
{
	return !now->cluster.member || (now->cluster.daemon && !now->cluster.controller_lost &&
					now->cluster.state == KBROKER_CLUSTER_STATE_ACTIVE);
}

/* the first broker that is alive */
static bool speaks(const struct kb_snap *now)
{
	size_t i;

	if (!is_informed(now))
		return false;
	for (i = 0; i < now->peers_count; i++)
		if (!now->peers[i].fenced)
			return now->peers[i].id >= now->broker.id;
	return true;
}

static void peer_metrics(const struct metrics *m)
{
	const struct kb_snap *now = m->now;
	size_t alive = 0, i;

	for (i = 0; i < now->peers_count; i++)
		alive += !now->peers[i].fenced;
	one(m, "kafka_brokers", now->peers_count ? (double)alive : 1);
	if (!now->peers_count)
		return;
	family(m, "kafka_broker_info");
	for (i = 0; i < now->peers_count; i++)
		fprintf(m->out, "kafka_broker_info{id=\"%" PRId32 "\",address=\"%s\"} %d\n", now->peers[i].id,
			now->peers[i].address, !now->peers[i].fenced);
}

static void health_metrics(const struct metrics *m)
{
	const uint32_t *number = m->now->health.number;

	if (!m->now->health.known)
		return;
	one(m, "kbroker_cluster_problems", m->now->health.problems);
	one(m, "kbroker_cluster_voters", number[KBD_HEALTH_VOTERS]);
	one(m, "kbroker_cluster_voters_up", number[KBD_HEALTH_VOTERS_UP]);
	one(m, "kbroker_cluster_voters_may_fail", number[KBD_HEALTH_VOTERS_MAY_FAIL]);
	one(m, "kbroker_cluster_brokers_may_fail", number[KBD_HEALTH_BROKERS_MAY_FAIL]);
	one(m, "kbroker_cluster_partitions_few_replicas", number[KBD_HEALTH_FEW_REPLICAS]);
	one(m, "kbroker_cluster_partitions_few_racks", number[KBD_HEALTH_FEW_RACKS]);
}

static bool same_text(const char *a, const char *b)
{
	return !strcmp(a ?: "", b ?: "");
}

static bool same_finding(const struct kb_notice *a, const struct kb_notice *b)
{
	return kb_notice_is(a, b->kind) && a->node == b->node && same_text(a->config, b->config) &&
	       same_text(kb_notice_level_name(a), kb_notice_level_name(b));
}

static bool same_failure(const struct kb_notice *a, const struct kb_notice *b)
{
	return same_finding(a, b) && same_text(a->probe, b->probe) && same_text(a->error, b->error);
}

/* Prometheus refuses a repeated series, so only its first finding gets a count other than 0. */
static size_t count_series(const struct kb_notices *all, size_t at,
			   bool (*same)(const struct kb_notice *, const struct kb_notice *))
{
	size_t count = 0, i;

	for (i = 0; i < all->count; i++) {
		if (!same(&all->list[i], &all->list[at]))
			continue;
		if (i < at)
			return 0;
		count++;
	}
	return count;
}

static void finding_metrics(const struct metrics *m, const struct kb_notices *all)
{
	size_t i;

	family(m, "kbroker_findings");
	for (i = 0; i < all->count; i++) {
		const struct kb_notice *found = &all->list[i];
		size_t count = count_series(all, i, same_finding);

		if (!count)
			continue;
		fprintf(m->out, "kbroker_findings{kind=\"%s\",level=\"%s\"", found->kind,
			kb_notice_level_name(found));
		if (found->node >= 0)
			fprintf(m->out, ",node=\"%" PRId32 "\"", found->node);
		if (found->config)
			fprintf(m->out, ",config=\"%s\"", found->config);
		fprintf(m->out, "} %zu\n", count);
	}
}

static void probe_metrics(const struct metrics *m, const struct kb_notices *all)
{
	size_t i;

	family(m, "kbroker_probe_failing");
	for (i = 0; i < all->count; i++) {
		const struct kb_notice *found = &all->list[i];

		if (found->level != KB_NOTICE_PROBLEM || !found->probe ||
		    !count_series(all, i, same_failure))
			continue;
		fprintf(m->out, "kbroker_probe_failing{node=\"%" PRId32 "\",kind=\"%s\",probe=\"",
			found->node, found->kind);
		label(m, found->probe);
		fputs("\",error=\"", m->out);
		label(m, found->error ?: "");
		fputs("\"} 1\n", m->out);
	}
}

static void replica_metrics(const struct metrics *m)
{
	size_t i, held = 0, leads = 0, behind = 0, refuse = 0, offline = 0, leaderless = 0;

	for (i = 0; i < m->now->parts_count; i++) {
		const struct kb_snap_part *part = &m->now->parts[i];

		leaderless += part->leader < 0;
		if (part->state == KBROKER_PARTITION_STATE_REMOTE)
			continue;
		held++;
		offline += kb_snap_is_broken(part);
		if (part->leader != m->now->broker.id)
			continue;
		leads++;
		/* A rebalance raises no alert. */
		behind += __builtin_popcount(part->isr | part->adding) < part->replicas;
		refuse += kb_snap_in_sync(part) < part->min_isr;
	}
	one(m, "kafka_server_replicamanager_partitioncount", (double)held);
	one(m, "kafka_server_replicamanager_leadercount", (double)leads);
	one(m, "kafka_server_replicamanager_underreplicatedpartitions", (double)behind);
	one(m, "kafka_server_replicamanager_underminisrpartitioncount", (double)refuse);
	one(m, "kafka_server_replicamanager_offlinereplicacount", (double)offline);
	one(m, "kafka_controller_kafkacontroller_offlinepartitionscount",
	    m->speaks ? (double)leaderless : 0);
	one(m, "kafka_controller_kafkacontroller_activecontrollercount", m->speaks);
	one(m, "kbroker_controller_known", is_informed(m->now));
	one(m, "kbroker_leaderless_partitions", (double)leaderless);
}

/* ---- certificates ---- */

static void expiry_metrics(const struct metrics *m)
{
	const struct kt_expiry *list = m->now->expiries.list;
	size_t i;

	family(m, "kbroker_certificate_expiry_time_seconds");
	for (i = 0; i < m->now->expiries.count; i++) {
		if (list[i].kind > KT_EXPIRY_REVOCATIONS)
			continue;
		fputs("kbroker_certificate_expiry_time_seconds{holder=\"", m->out);
		label(m, list[i].holder);
		fputs("\",name=\"", m->out);
		label(m, list[i].name);
		fprintf(m->out, "\"} %" PRId64 "\n", list[i].until);
	}
}

static void finding_sample(const struct metrics *m, int node, const char *kind, const char *text)
{
	fprintf(m->out, "kbroker_certificate_finding{node=\"%d\",kind=\"%s\",text=\"", node, kind);
	label(m, text);
	fputs("\"} 1\n", m->out);
}

static void certificate_metrics(const struct metrics *m, const struct kb_notices *all)
{
	size_t i;

	family(m, "kbroker_certificate_finding");
	for (i = 0; i < all->count; i++)
		if (kb_notice_is_of_certificate(&all->list[i]))
			finding_sample(m, all->list[i].node, all->list[i].kind, all->list[i].text);
}

/* ---- partitions ---- */

enum part_value {
	CURRENT_OFFSET,
	OLDEST_OFFSET,
	LEADER,
	PREFERRED,
	REPLICAS,
	IN_SYNC,
	BEHIND,
	ADDING,
	SIZE,
};

static const char *const part_metrics[] = {
	[CURRENT_OFFSET] = "kafka_topic_partition_current_offset",
	[OLDEST_OFFSET] = "kafka_topic_partition_oldest_offset",
	[LEADER] = "kafka_topic_partition_leader",
	[PREFERRED] = "kafka_topic_partition_leader_is_preferred",
	[REPLICAS] = "kafka_topic_partition_replicas",
	[IN_SYNC] = "kafka_topic_partition_in_sync_replica",
	[BEHIND] = "kafka_topic_partition_under_replicated_partition",
	[ADDING] = "kbroker_partition_adding_replicas",
	[SIZE] = "kafka_log_log_size",
};

static bool part_value(const struct metrics *m, const struct kb_snap_part *part, enum part_value which, int64_t *value)
{
	if (which == SIZE) {
		*value = (int64_t)part->bytes;
		return part->state != KBROKER_PARTITION_STATE_REMOTE;
	}
	if (part->leader < 0 ? !m->speaks || which <= OLDEST_OFFSET : part->leader != m->now->broker.id)
		return false;
	switch (which) {
	case CURRENT_OFFSET:
		*value = part->high;
		break;
	case OLDEST_OFFSET:
		*value = part->start;
		break;
	case LEADER:
		*value = part->leader;
		break;
	case PREFERRED:
		*value = part->replicas && part->leader == part->replica[0];
		break;
	case REPLICAS:
		*value = part->replicas;
		break;
	case ADDING:
		*value = __builtin_popcount(part->adding);
		return part->adding;
	case IN_SYNC:
		*value = kb_snap_in_sync(part);
		break;
	default:
		*value = kb_snap_in_sync(part) < part->replicas;
		break;
	}
	return true;
}

static void topic_metrics(const struct metrics *m)
{
	const struct kb_snap *now = m->now;
	int64_t value;
	size_t i, n;

	if (m->speaks && now->topics_count) {
		family(m, "kafka_topic_partitions");
		for (i = 0; i < now->topics_count; i++)
			fprintf(m->out, "kafka_topic_partitions{topic=\"%s\"} %zu\n", now->topics[i].name,
				now->topics[i].count);
	}
	for (n = 0; n < ARRAY_SIZE(part_metrics) && now->parts_count; n++) {
		family(m, part_metrics[n]);
		for (i = 0; i < now->parts_count; i++)
			if (part_value(m, &now->parts[i], (enum part_value)n, &value))
				fprintf(m->out, "%s{topic=\"%s\",partition=\"%" PRId32 "\"} %" PRId64 "\n",
					part_metrics[n], now->topics[now->parts[i].topic].name,
					now->parts[i].index, value);
	}
}

enum tier_value {
	LOCAL_START,
	REMOTE_END,
	REMOTE_BYTES,
	UPLOAD_LAG_BYTES,
	UPLOAD_LAG_MS,
};

static const char *const tier_families[] = {
	[LOCAL_START] = "kbroker_tier_local_start_offset",
	[REMOTE_END] = "kbroker_tier_remote_end_offset",
	[REMOTE_BYTES] = "kbroker_tier_remote_bytes",
	[UPLOAD_LAG_BYTES] = "kbroker_tier_lag_bytes",
	[UPLOAD_LAG_MS] = "kbroker_tier_lag_seconds",
};

static double tier_value(const struct kb_remote *remote, enum tier_value which)
{
	switch (which) {
	case LOCAL_START:
		return (double)remote->local_start;
	case REMOTE_END:
		return (double)remote->end;
	case REMOTE_BYTES:
		return (double)remote->bytes;
	case UPLOAD_LAG_BYTES:
		return (double)remote->lag_bytes;
	default:
		return (double)remote->lag_ms / 1000;
	}
}

static void tier_metrics(const struct metrics *m)
{
	const struct kb_snap *now = m->now;
	size_t i, n;

	for (n = 0; n < ARRAY_SIZE(tier_families) && now->parts_count; n++) {
		family(m, tier_families[n]);
		for (i = 0; i < now->parts_count; i++) {
			const struct kb_snap_part *part = &now->parts[i];

			if (!part->remote.tiered || part->leader != now->broker.id)
				continue;
			fprintf(m->out, "%s{topic=\"%s\",partition=\"%" PRId32 "\"} %.17g\n",
				tier_families[n], now->topics[part->topic].name, part->index,
				tier_value(&part->remote, (enum tier_value)n));
		}
	}
}

/* Only those that have one: usually there is none. */
static void transaction_metrics(const struct metrics *m)
{
	const struct kb_snap *now = m->now;
	size_t i;

	if (!now->parts_count)
		return;
	family(m, "kbroker_open_transaction_seconds");
	for (i = 0; i < now->parts_count; i++) {
		const struct kb_snap_part *part = &now->parts[i];
		int64_t ms = now->at_ms - part->txn_ms;

		if (part->txn_ms && part->leader == now->broker.id)
			fprintf(m->out,
				"kbroker_open_transaction_seconds{topic=\"%s\",partition=\"%" PRId32 "\"} %.3f\n",
				now->topics[part->topic].name, part->index, ms > 0 ? (double)ms / 1000 : 0);
	}
}

/* ---- how long requests took ---- */

/* Some of the kernel's limits. Each costs a series for every topic. */
static const struct {
	uint64_t us;
	const char *seconds;
} limits[] = {
	{ 100, "0.0001" }, { 500, "0.0005" }, { 1000, "0.001" }, { 2500, "0.0025" }, { 5000, "0.005" },
	{ 10000, "0.01" }, { 25000, "0.025" }, { 50000, "0.05" }, { 100000, "0.1" }, { 250000, "0.25" },
	{ 500000, "0.5" }, { 1000000, "1.0" }, { 2500000, "2.5" }, { 10000000, "10.0" }, { KB_LATENCY_ABOVE, "+Inf" },
};

/* @topic: NULL for requests that concern no single one */
static void histogram(const struct metrics *m, uint16_t api, const char *topic, const struct kb_latency *latency)
{
	char labels[KBROKER_TOPIC_NAME_MAX + 64];
	size_t i;

	/* Skip the request types that only a newer module knows: they would all have the same label. */
	if (!latency->total || !strcmp(kb_api_name(api), "?"))
		return;
	snprintf(labels, sizeof(labels), "request=\"%s\"%s%s%s", kb_api_name(api), topic ? ",topic=\"" : "",
		 topic ? topic : "", topic ? "\"" : "");
	for (i = 0; i < ARRAY_SIZE(limits); i++)
		fprintf(m->out, "kbroker_request_duration_seconds_bucket{%s,le=\"%s\"} %" PRIu64 "\n", labels,
			limits[i].seconds, kb_latency_within(latency, limits[i].us));
	fprintf(m->out, "kbroker_request_duration_seconds_sum{%s} %.17g\n"
		"kbroker_request_duration_seconds_count{%s} %" PRIu64 "\n",
		labels, (double)latency->sum_us / 1e6, labels, latency->total);
}

static void latency_metrics(const struct metrics *m)
{
	const struct kb_snap *now = m->now;
	size_t i;

	family(m, "kbroker_request_duration_seconds");
	for (i = 0; i < now->requests_count; i++)
		histogram(m, now->requests[i].api, NULL, &now->requests[i].latency);
	for (i = 0; i < now->topics_count; i++) {
		histogram(m, KB_PRODUCE, now->topics[i].name, &now->topics[i].latency[KB_PRODUCE]);
		histogram(m, KB_FETCH, now->topics[i].name, &now->topics[i].latency[KB_FETCH]);
	}
}

/* ---- groups ---- */

/* Values below these are the KBROKER_A_QUEUE_* of kb_queue_counts. */
enum {
	QUEUE_OLDEST = KBROKER_A_QUEUE_MAX + 1,
	QUEUE_BEHIND,
	QUEUE_STUCK,
	GROUP_OFFSET,
	GROUP_LAG,
	GROUP_LAG_MS,
};

/* negative if it is not known */
static double offset_value(const struct kb_group_offset *at, int which)
{
	switch (which) {
	case GROUP_OFFSET:
		return (double)(at->position < 0 ? at->committed : at->position);
	case GROUP_LAG:
		return (double)at->lag;
	case GROUP_LAG_MS:
	case QUEUE_OLDEST:
		return (double)at->lag_ms / 1000;
	case QUEUE_BEHIND:
		return (double)KB_QUEUE(at->queue, BEHIND_MS) / 1000;
	case QUEUE_STUCK:
		return !!at->queue->problem;
	default:
		return (double)at->queue->figures[which];
	}
}

/* the beginning of a sample, up to the end of the group's name */
static void begin_group(const struct metrics *m, const char *name, const struct kb_group *group)
{
	fprintf(m->out, "%s{%s=\"", name, group->share ? "group" : "consumergroup");
	label(m, group->name);
}

/* The leader always has the log, which the lag is told from; the group's coordinator may have no replica. */
static bool is_led_here(const struct metrics *m, const struct kb_group_offset *at)
{
	const struct kb_snap_topic *topic = kb_snap_topic(m->now, at->topic);
	const struct kb_snap_part *part = NULL;

	if (topic && at->partition >= 0 && (size_t)at->partition < topic->count)
		part = &m->now->parts[topic->first + (size_t)at->partition];
	return part && part->leader >= 0 ? part->leader == m->now->broker.id : m->speaks;
}

static void offset_metric(const struct metrics *m, const char *name, int which)
{
	size_t i, n;

	family(m, name);
	for (i = 0; i < m->now->groups.count; i++) {
		const struct kb_group *group = &m->now->groups.list[i];

		for (n = 0; group->share == (which < GROUP_OFFSET) && n < group->count; n++) {
			double value = offset_value(&group->offsets[n], which);

			if (value < 0 || !is_led_here(m, &group->offsets[n]))
				continue;
			begin_group(m, name, group);
			fputs("\",topic=\"", m->out);
			label(m, group->offsets[n].topic);
			fprintf(m->out, "\",partition=\"%" PRId32 "\"} %.17g\n", group->offsets[n].partition, value);
		}
	}
}

/* of the groups that this broker coordinates: their members, or their partitions that are not read yet */
static void count_metric(const struct metrics *m, const char *name, bool share, bool members)
{
	size_t i;

	family(m, name);
	for (i = 0; i < m->now->groups.count; i++) {
		const struct kb_group *group = &m->now->groups.list[i];

		if (group->share != share || (group->coordinator >= 0 && group->coordinator != m->now->broker.id))
			continue;
		begin_group(m, name, group);
		fprintf(m->out, "\"} %zu\n", members ? group->members_count : m->now->lags[i].unread);
	}
}

static void group_metrics(const struct metrics *m)
{
	if (!m->now->groups.count)
		return;
	count_metric(m, "kafka_consumergroup_members", false, true);
	count_metric(m, "kbroker_consumergroup_unread_partitions", false, false);
	offset_metric(m, "kafka_consumergroup_current_offset", GROUP_OFFSET);
	offset_metric(m, "kafka_consumergroup_lag", GROUP_LAG);
	offset_metric(m, "kafka_consumergroup_lag_seconds", GROUP_LAG_MS);
}

static void queue_metrics(const struct metrics *m)
{
	const struct kb_queue_count *count;

	if (!kb_queues_any(&m->now->groups))
		return;
	count_metric(m, "kbroker_queue_workers", true, true);
	for (count = kb_queue_counts; count->key; count++)
		offset_metric(m, count->metric, count->type);
	offset_metric(m, "kbroker_queue_oldest_job_seconds", QUEUE_OLDEST);
	offset_metric(m, "kbroker_queue_behind_seconds", QUEUE_BEHIND);
	offset_metric(m, "kbroker_queue_paused", KBROKER_A_QUEUE_PAUSED);
	offset_metric(m, "kbroker_queue_stuck", QUEUE_STUCK);
}

/* ---- mirrors ---- */

enum mirror_value {
	MIRROR_RUNNING,
	MIRROR_LINK_UP,
	MIRROR_RECORDS,
	MIRROR_BYTES,
	/* of each partition */
	MIRROR_LAG,
	MIRROR_LAG_MS,
	MIRROR_STOPPED,
	MIRROR_AT_RISK,
	MIRROR_LOST,
};

static const char *const mirror_families[] = {
	[MIRROR_RUNNING] = "kbroker_mirror_running",
	[MIRROR_LINK_UP] = "kbroker_mirror_link_up",
	[MIRROR_RECORDS] = "kbroker_mirror_records_total",
	[MIRROR_BYTES] = "kbroker_mirror_bytes_total",
	[MIRROR_LAG] = "kbroker_mirror_lag_records",
	[MIRROR_LAG_MS] = "kbroker_mirror_lag_seconds",
	[MIRROR_STOPPED] = "kbroker_mirror_stopped",
	[MIRROR_AT_RISK] = "kbroker_mirror_at_risk_records",
	[MIRROR_LOST] = "kbroker_mirror_lost_records",
};

/* negative if it is not known; the last lag of a mirror that has ended would look healthy */
static double mirror_value(const struct kb_mirror_status *mirror, const struct kb_mirror_part *part, size_t which)
{
	bool running = mirror->state < KB_MIRROR_STALLED;

	switch (which) {
	case MIRROR_RUNNING:
		return running;
	case MIRROR_LINK_UP:
		return mirror->state == KB_MIRROR_UP;
	case MIRROR_RECORDS:
		return (double)mirror->records;
	case MIRROR_BYTES:
		return (double)mirror->bytes;
	case MIRROR_LAG:
		return running ? (double)kb_mirror_part_lag(part) : -1;
	case MIRROR_LAG_MS:
		return running ? (double)part->lag_ms / 1000 : -1;
	case MIRROR_STOPPED:
		return !!part->stopped;
	case MIRROR_AT_RISK:
		return (double)part->at_risk;
	default:
		return (double)part->lost;
	}
}

/* @part: NULL for a value of the whole mirror */
static void mirror_sample(const struct metrics *m, const struct kb_mirror_status *mirror,
			  const struct kb_mirror_part *part, size_t which)
{
	double value = mirror_value(mirror, part, which);

	if (value < 0)
		return;
	fprintf(m->out, "%s{mirror=\"", mirror_families[which]);
	label(m, mirror->name);
	fprintf(m->out, "\",direction=\"%s\"", kb_mirror_direction_name(mirror->direction));
	if (part) {
		fputs(",topic=\"", m->out);
		label(m, part->topic);
		fprintf(m->out, "\",partition=\"%" PRId32 "\"", part->partition);
	}
	fprintf(m->out, "} %.17g\n", value);
}

static void mirror_metrics(const struct metrics *m)
{
	const struct kb_mirrors *mirrors = &m->now->mirrors;
	size_t which, i, n;

	for (which = 0; which < ARRAY_SIZE(mirror_families) && mirrors->count; which++) {
		family(m, mirror_families[which]);
		for (i = 0; i < mirrors->count; i++) {
			if (which < MIRROR_LAG)
				mirror_sample(m, &mirrors->list[i], NULL, which);
			for (n = 0; which >= MIRROR_LAG && n < mirrors->list[i].parts_count; n++)
				mirror_sample(m, &mirrors->list[i], &mirrors->list[i].parts[n], which);
		}
	}
}

/* ---- backups ---- */

static void backup_sample(const struct metrics *m, const char *name, const struct kb_fresh_place *place, double value)
{
	fprintf(m->out, "%s{place=\"", name);
	label(m, place->place);
	fprintf(m->out, "\"} %.17g\n", value);
}

static void backup_metrics(const struct metrics *m)
{
	const struct kb_fresh_place *list = m->now->backups.list;
	size_t count = m->now->backups.count, i;

	family(m, "kbroker_backup_age_seconds");
	for (i = 0; i < count; i++)
		if (list[i].good)
			backup_sample(m, "kbroker_backup_age_seconds", &list[i],
				      (m->now->at_ms - list[i].since_ms) / 1000);
	family(m, "kbroker_backup_overdue");
	for (i = 0; i < count; i++)
		backup_sample(m, "kbroker_backup_overdue", &list[i], kb_fresh_is_overdue(&list[i], m->now->at_ms));
}

void kb_web_metrics(FILE *out, const struct kb_watch *watch, bool open)
{
	struct metrics m = { .out = out, .open = open, .now = &watch->now, .speaks = speaks(&watch->now) };

	broker_metrics(&m, watch);
	finding_metrics(&m, &watch->notices);
	if (watch->now.broker.name && watch->now.broker.state == KBROKER_BROKER_STATE_RUNNING) {
		disk_metrics(&m);
		listener_metrics(&m);
		quota_metrics(&m);
		token_metrics(&m);
		if (m.speaks)
			peer_metrics(&m);
		if (m.speaks)
			health_metrics(&m);
		probe_metrics(&m, &watch->notices);
		expiry_metrics(&m);
		certificate_metrics(&m, &watch->notices);
		replica_metrics(&m);
		topic_metrics(&m);
		tier_metrics(&m);
		transaction_metrics(&m);
		latency_metrics(&m);
		group_metrics(&m);
		queue_metrics(&m);
		mirror_metrics(&m);
		backup_metrics(&m);
	}
	if (open)
		fputs("# EOF\n", out);
}

/* ---- which format ---- */

/* the q value of @type in an Accept header; -1 if it isn't there */
static double quality(const char *accept, const char *type)
{
	const char *at = strcasestr(accept, type), *end, *q;

	if (!at)
		return -1;
	end = at + strcspn(at, ",");
	q = strcasestr(at, "q=");
	return q && q < end ? strtod(q + 2, NULL) : 1;
}

bool kb_web_wants_open_metrics(const char *accept)
{
	double open = accept ? quality(accept, "application/openmetrics-text") : -1;

	return open > 0 && open >= quality(accept, "text/plain");
}
