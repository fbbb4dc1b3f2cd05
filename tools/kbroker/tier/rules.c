// SPDX-License-Identifier: GPL-2.0-or-later
/* The remote end and retention of a partition; see rules.h. */
#include <string.h>
#include <strings.h>

#include "base/limits.h"
#include "tier/rules.h"

#define UPLOAD_MS_MIN	1000
#define UPLOAD_MS_MAX	(3600 * 1000)
/* This value of local.retention.ms stands for that of retention.ms. */
#define AS_TOTAL	(-2)

static const char *text_of(const struct kb_config_list *configs, const char *name)
{
	const struct kb_config *config = kb_config_list_find(configs, name);

	return config && config->value ? config->value : "";
}

struct kb_tier_rules kb_tier_rules_of(const struct kb_config_list *configs)
{
	int64_t total_ms = kb_config_number(configs, "retention.ms");
	int64_t local_ms = kb_config_number(configs, "local.retention.ms");
	int64_t segment = kb_config_number(configs, "segment.bytes");
	bool deletes = strstr(text_of(configs, "cleanup.policy"), "delete");
	struct kb_tier_rules rules = {
		.retention_ms = deletes ? total_ms : -1,
		.retention_bytes = deletes ? kb_config_number(configs, "retention.bytes") : -1,
		.hold_ms = KBR_HOLD_MS_DEFAULT,
		.upload_bytes = KBROKER_TIER_CHUNK_BYTES,
		.upload_ms = local_ms == AS_TOTAL ? total_ms : local_ms,
		.copies = strcasecmp(text_of(configs, "remote.log.copy.disable"), "true"),
		.is_mirror = *text_of(configs, KB_CONFIG_MIRROR),
	};

	if (*text_of(configs, "retention.hold.max.ms"))
		rules.hold_ms = kb_config_number(configs, "retention.hold.max.ms");
	if (segment > 0 && segment < rules.upload_bytes)
		rules.upload_bytes = segment;
	if (rules.upload_ms < 0 || rules.upload_ms > UPLOAD_MS_MAX)
		rules.upload_ms = UPLOAD_MS_MAX;
	if (rules.upload_ms < UPLOAD_MS_MIN)
		rules.upload_ms = UPLOAD_MS_MIN;
	return rules;
}

static const struct kb_tier_object *object_at(const struct kb_tier_index *index, size_t piece)
{
	return &index->objects[index->pieces[piece].object];
}

/* The place after the pieces of one writer that follow @from without a hole, up to @limit */
static size_t run_end(const struct kb_tier_index *index, size_t from, int64_t at, int64_t limit)
{
	size_t i;

	for (i = from; i < index->piece_count; at = index->pieces[i++].end)
		if (index->pieces[i].first > at || index->pieces[i].end > limit ||
		    object_at(index, i)->branch.id != object_at(index, from)->branch.id ||
		    kb_tier_writer_compare(object_at(index, i)->writer,
					   object_at(index, from)->writer))
			break;
	return i;
}

/*
 * A writer has read each object back before it wrote the next one, and has taken them all from
 * one log. So a good object vouches for those before it.
 */
int kb_tier_saved_end(const struct kb_tier_index *index, const struct kb_tier_log *log,
		      kb_tier_check check, void *arg, int64_t *end)
{
	size_t from = kb_tier_index_seek(index, log->local_start), to, good;

	*end = log->local_start;
	for (; (to = run_end(index, from, *end, log->stable_end)) > from; from = to) {
		int ret = 0;

		for (good = to; good > from; good--) {
			ret = check(arg, object_at(index, good - 1));
			if (ret)
				break;
		}
		if (ret <= 0)
			return ret;
		*end = index->pieces[good - 1].end;
		if (good < to)
			break;
	}
	return 0;
}

static struct kbroker_tier_age older_than(const struct kb_tier_index *index, int64_t start,
					  int64_t end, int64_t time_ms)
{
	struct kbroker_tier_age age = { 0 };
	size_t i;

	for (i = kb_tier_index_seek(index, start);
	     start < end && i < index->piece_count && index->pieces[i].first < end; i++) {
		int64_t newest = kb_tier_object_time(object_at(index, i));

		if (newest >= time_ms)
			break;
		age.end = index->pieces[i].end < end ? index->pieces[i].end : end;
		if (newest > age.newest_ms)
			age.newest_ms = newest;
	}
	return age;
}

/* The share of a part of an object is unknown, and too small a size only keeps records longer. */
static uint64_t bytes_at(const struct kb_tier_index *index, size_t i)
{
	const struct kb_tier_object *object = object_at(index, i);
	const struct kb_tier_piece *piece = &index->pieces[i];

	return piece->first == object->first && piece->end == object->end ? object->bytes : 0;
}

/*
 * The size of the records from the piece @from on, which has the local start. The files of a
 * former follower can also have older records, which must not count in both tiers.
 */
static uint64_t local_bytes(const struct kb_tier_index *index, const struct kb_tier_log *log,
			    size_t from)
{
	uint64_t bytes = log->lag_bytes;

	for (; from < index->piece_count && index->pieces[from].end <= log->remote_end; from++)
		bytes += bytes_at(index, from);
	return bytes < log->bytes ? bytes : log->bytes;
}

/* As in Kafka, the oldest object goes if the rest has at least @limit bytes. */
static int64_t start_by_size(const struct kb_tier_index *index, const struct kb_tier_log *log,
			     uint64_t limit)
{
	size_t from = kb_tier_index_seek(index, log->start);
	size_t to = kb_tier_index_seek(index, log->local_start);
	uint64_t newer = local_bytes(index, log, to);

	for (; to > from && newer < limit; to--)
		newer += bytes_at(index, to - 1);
	return to > from ? index->pieces[to - 1].end : -1;
}

void kb_tier_expire(const struct kb_tier_index *index, const struct kb_tier_log *log,
		    const struct kb_tier_rules *rules, int64_t now_ms,
		    struct kbroker_tier_report *report)
{
	report->start = -1;
	report->expired = (struct kbroker_tier_age) { 0 };
	report->overdue = report->expired;
	if (log->start_unknown)
		return;
	if (rules->retention_bytes >= 0)
		report->start = start_by_size(index, log, (uint64_t)rules->retention_bytes);
	if (rules->retention_ms < 0)
		return;
	report->expired = older_than(index, log->start, log->local_start,
				     now_ms - rules->retention_ms);
	if (rules->hold_ms >= 0)
		report->overdue = older_than(index, log->start, report->expired.end,
					     now_ms - rules->hold_ms);
}

bool kb_tier_has_below(const struct kb_tier_index *index, int64_t offset)
{
	size_t i;

	for (i = 0; i < index->count && index->objects[i].first < offset; i++)
		if (index->objects[i].end <= offset)
			return true;
	return false;
}
