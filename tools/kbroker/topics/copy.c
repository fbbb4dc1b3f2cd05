// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * "kbroker topic copy": copy a topic with its configs and records.
 *
 * The target is created as a mirror, whose mirror.source is a mark that names the source and
 * --from. So nobody else can write to it, and the ends of its logs say where the copy continues.
 * Before the mark is removed, it is stored in a note (notes.h), with the sum of these ends.
 *
 * A later run makes the target a mirror again if the sum is unchanged. A producer can write just
 * before that, so the mark has the suffix UNCHECKED until the sum was compared once more.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include <kbroker/kbroker.h>

#include "cli/refusal.h"
#include "kernel/hold.h"
#include "kernel/objects.h"
#include "records/pass.h"
#include "records/walk.h"
#include "topics/copy.h"
#include "topics/hasten.h"
#include "topics/notes.h"
#include "transfer/catch_up.h"
#include "transfer/mirror_batch.h"
#include "transfer/sink.h"

#define NOTE		"copy"
#define MARK		"copy:"
#define UNCHECKED	":unchecked"
#define HINT_AGAIN	"run the same command again to continue"

#define WRITE_BYTES	(1 << 20)
/* How long the target may take no records */
#define PATIENCE_MS	60000
#define AGAIN_MS	100

const struct kb_opt kb_copy_opts[] = {
	{ "from", 0, "TIME", "begin at the first record of this time, like 2026-03-01 or -1h" },
	{ 0 }
};

/**
 * struct copy - the state of the command
 * @nl: connection
 * @catalog: the topics when the command began
 * @notes: the notes at that time
 * @source: the topic that is copied, with its configs
 * @target: the copy
 * @from_dev: the devices of @source
 * @to_dev: the devices of @target
 * @from_ms: --from, or -1
 * @from_sum: the checksum of its text, by which a relative time is recognized
 * @was_finished: an earlier run has copied all records that @source had
 * @records: the records that this run has written
 * @ends: the sum of the ends of the partitions that are done
 * @overtaken: a partition has lost records before they were copied
 * @progress: shows @records
 * @partition: the current partition
 * @first: no record below this offset is copied; it rises when the source deletes records
 * @pass: the pass over the partition
 * @sink: that partition of @target
 * @buf: batches that wait for the next write
 * @len: bytes in @buf
 * @size: bytes of @buf
 * @pending: the records in @buf
 * @at: the offset after these batches
 * @unwritable: the last error was one of @sink
 */
struct copy {
	struct kb_nl nl;
	struct kb_catalog catalog;
	struct kb_config_list notes;
	struct kb_topic *source;
	struct kb_topic target;
	struct kb_topic_dev from_dev;
	struct kb_topic_dev to_dev;
	int64_t from_ms;
	uint32_t from_sum;
	bool was_finished;
	int64_t records;
	int64_t ends;
	bool overtaken;
	struct kb_progress progress;
	int32_t partition;
	int64_t first;
	struct kb_pass pass;
	struct kb_sink sink;
	char *buf;
	size_t len;
	size_t size;
	int64_t pending;
	int64_t at;
	bool unwritable;
};

/* ---- marks ---- */

static char *make_mark(const struct copy *c, const char *suffix)
{
	char tag[KB_TOPIC_TAG];

	return kb_asprintf(MARK "%s:%" PRId64 ":%08" PRIx32 "%s", kb_topic_tag(c->source, tag),
			   c->from_ms, c->from_sum, suffix);
}

/* Returns what follows the source in @mark; NULL if @mark is NULL or does not name @source. */
static const char *after_source(const char *mark, const struct kb_topic *source)
{
	char tag[KB_TOPIC_TAG], start[sizeof(MARK) + KB_TOPIC_TAG];
	int len = snprintf(start, sizeof(start), MARK "%s:", kb_topic_tag(source, tag));

	return mark && !strncmp(mark, start, len) ? mark + len : NULL;
}

bool kb_is_copy(struct kb_nl *nl, const struct kb_config_list *notes, const struct kb_topic *topic,
		const struct kb_topic *source)
{
	char *mark = kb_config_value(nl, topic->name, KB_CONFIG_MIRROR);
	bool is_copy = after_source(mark, source) ||
		       after_source(kb_topic_notes_find(notes, NOTE, topic), source);

	free(mark);
	return is_copy;
}

/* A @suffix of NULL removes the mark. */
static int set_mark(struct copy *c, const char *suffix)
{
	struct kb_topic change = KB_TOPIC_INIT(c->target.name);
	char *mark = suffix ? make_mark(c, suffix) : NULL;
	int ret;

	kb_config_list_put(&change.configs, KB_CONFIG_MIRROR, mark, false);
	ret = kb_topic_change(&c->nl, &change) ?: kb_catch_up(&c->nl, NULL);
	kb_config_list_free(&change.configs);
	free(mark);
	return ret;
}

/* ---- the target ---- */

/* These configs name the source's own writer, folder, readers and replicas. */
static bool is_copied(const struct kb_config *config)
{
	static const char *const left_out[] = {
		KB_CONFIG_MIRROR, "remote.storage.id", KB_CONFIG_HOLD_GROUPS,
		"leader.replication.throttled.replicas", "follower.replication.throttled.replicas",
	};

	for (size_t i = 0; i < ARRAY_SIZE(left_out); i++)
		if (!strcmp(config->name, left_out[i]))
			return false;
	return !config->is_default;
}

static void warn_of_acls(struct copy *c)
{
	char *authorizer = kb_config_value(&c->nl, NULL, "authorizer.class.name");

	if (authorizer && *authorizer)
		kb_warn_hint("see 'kbroker acl list'",
			     "the ACLs of topic %s are not copied, so other clients may read %s",
			     c->source->name, c->target.name);
	free(authorizer);
}

static int create_target(struct copy *c)
{
	const struct kb_config_list *configs = &c->source->configs;
	struct kb_topic topic = *c->source;
	char *mark = make_mark(c, "");
	struct kb_catalog now = {};
	const struct kb_topic *made;
	int ret;

	warn_of_acls(c);
	topic.name = c->target.name;
	topic.configs = (struct kb_config_list){};
	for (const struct kb_config *at = configs->list; at < configs->list + configs->count; at++)
		if (is_copied(at) && !kb_hasten_put_old(&topic.configs, at, c->source, &c->notes))
			kb_config_list_put(&topic.configs, at->name, at->value, false);
	kb_config_list_put(&topic.configs, KB_CONFIG_MIRROR, mark, false);
	ret = kb_topic_create(&c->nl, &topic) ?: kb_topic_await(topic.name, &c->to_dev) ?:
	      kb_catalog_load(&c->nl, &now);
	made = kb_catalog_find(&now, topic.name);
	if (made)
		memcpy(c->target.id, made->id, sizeof(made->id));
	kb_config_list_free(&topic.configs);
	kb_catalog_free(&now);
	free(mark);
	return ret;
}

static int refuse_target(const struct copy *c, const char *hint, const char *why)
{
	return kb_fail(EEXIST, hint, "cannot copy topic %s: topic %s %s", c->source->name,
		       c->target.name, why);
}

/* Compares the ends of the target with those in @note. Returns 1 if equal, 0, or -1 (reported). */
static int is_untouched(struct copy *c, const char *note)
{
	const char *noted = note ? strchr(note, ' ') : NULL;
	int64_t sum = 0, end;

	for (int32_t i = 0; i < c->target.partitions; i++) {
		int err = kb_partition_catch_up(&c->to_dev, i) ?:
			  kb_sink_open(&c->sink, &c->to_dev, i);

		if (err) {
			kb_fail_errno(-err, "cannot open partition %" PRId32 " of topic %s", i,
				      c->target.name);
			return -1;
		}
		sum += c->sink.end;
		kb_sink_close(&c->sink);
	}
	return noted && sscanf(noted, "%" SCNd64, &end) == 1 && end == sum;
}

static int reopen_target(struct copy *c, const char *note, bool is_marked)
{
	int untouched = is_marked ? 1 : is_untouched(c, note);

	if (untouched > 0) {
		if (!is_marked && set_mark(c, UNCHECKED))
			return KB_REFUSED;
		untouched = is_untouched(c, note);
		if (set_mark(c, untouched > 0 ? "" : NULL))
			return KB_REFUSED;
	}
	if (!untouched)
		return refuse_target(c, "copy to a new name",
				     "is a finished copy of it, but has other records by now");
	return untouched > 0 ? KB_OK : KB_REFUSED;
}

static int adopt_target(struct copy *c, struct kb_topic *old)
{
	const char *note = kb_topic_notes_find(&c->notes, NOTE, old), *mark, *rest;
	struct kb_topic change = KB_TOPIC_INIT(old->name);
	int64_t from_ms;
	uint32_t sum;

	if (kb_topic_load_configs(&c->nl, old))
		return KB_REFUSED;
	mark = kb_topic_mirror_source(old);
	rest = after_source(mark ?: note, c->source);
	if (!rest || sscanf(rest, "%" SCNd64 ":%" SCNx32, &from_ms, &sum) != 2)
		return refuse_target(c, "choose a new name, or delete that topic first",
				     "exists, and is not a copy of it");
	/* The owner of any topic can give it the mark, but cannot write a note. */
	c->was_finished = after_source(note, c->source);
	if (!c->was_finished && (old->uid != c->source->uid || old->gid != c->source->gid ||
				 old->mode != c->source->mode))
		return refuse_target(c, "choose a new name, or delete that topic first",
				     "is an unfinished copy with another owner, group or mode");
	if (from_ms != c->from_ms && sum != c->from_sum)
		return refuse_target(c, "repeat the first command, or copy to a new name",
				     "was copied with another --from");
	c->from_ms = from_ms;
	c->from_sum = sum;
	c->target.partitions = old->partitions;
	memcpy(c->target.id, old->id, sizeof(old->id));
	if (kb_topic_await(old->name, &c->to_dev) ||
	    ((!mark || strstr(mark, UNCHECKED)) && reopen_target(c, note, mark)))
		return KB_REFUSED;
	if (old->partitions >= c->source->partitions)
		return KB_OK;
	change.partitions = c->source->partitions;
	return kb_topic_change(&c->nl, &change) ?: kb_catch_up(&c->nl, NULL);
}

/* ---- the records; these functions return 0 or a negative errno ---- */

static void *append(struct copy *c, size_t len)
{
	if (c->len + len > c->size) {
		c->size = c->len + len + WRITE_BYTES;
		c->buf = kb_realloc(c->buf, c->size);
	}
	c->len += len;
	return c->buf + c->len - len;
}

static int flush(struct copy *c)
{
	int err = kb_sink_write(&c->sink, c->buf, c->len);

	c->unwritable = err;
	c->records += err ? 0 : c->pending;
	c->len = 0;
	c->pending = 0;
	kb_progress_update(&c->progress, c->partition, c->source->partitions,
			   "%" PRId64 " records", c->records);
	return err;
}

/* Compaction, transactions and --from leave offsets without records. */
static int skip_to(struct copy *c, int64_t offset)
{
	if (offset - c->at > KB_SINK_SKIP_MAX)
		return -EOVERFLOW;
	while (c->at < offset) {
		int32_t count = MIN(offset - c->at, KB_BATCH_SPAN_MAX);

		kb_batch_make_empty(append(c, KBR_BATCH_HEADER_LEN), c->at, count);
		c->at += count;
	}
	return 0;
}

/* The copy can begin in the middle of a batch. */
static int take_rest(struct copy *c, const struct kbr_batch *batch, const void *data)
{
	struct kb_batcher *batcher = kb_batcher_new(WRITE_BYTES, kbr_batch_codec(batch));
	bool append_time = batch->attributes & KBR_BATCH_APPEND_TIME;
	struct kb_batch_walk walk = {};
	int ret = kb_walk_start(&walk, batch, data);
	struct kbr_record record;
	const void *rest;
	size_t len;

	kb_batcher_reset(batcher, c->at);
	while (!ret && (ret = kbr_record_next(&walk.it, &record)) > 0) {
		ret = record.offset < c->at ? 0 : kb_batcher_add(batcher, &record, append_time);
		c->pending += record.offset >= c->at;
	}
	rest = kb_batcher_take(batcher, &len);
	if (len)
		memcpy(append(c, len), rest, len);
	c->at = kb_batcher_end(batcher);
	kb_batcher_free(batcher);
	kb_walk_end(&walk);
	return ret;
}

static int take_batch(void *arg, const struct kbr_batch *batch, void *data)
{
	struct copy *c = arg;
	int64_t from = MAX(c->first, c->pass.next);
	int err;

	if (kbr_batch_last_offset(batch) < from)
		return 0;
	err = skip_to(c, MAX(from, batch->base_offset));
	if (err)
		return err;
	if (batch->base_offset < c->at)
		return take_rest(c, batch, data);
	kb_batch_detach(data, batch->size);
	memcpy(append(c, batch->size), data, batch->size);
	c->at = kbr_batch_last_offset(batch) + 1;
	c->pending += batch->records_count;
	return c->len >= WRITE_BYTES ? flush(c) : 0;
}

/* The pass continues exactly at the end of the sink, so that it notices deleted records. */
static int copy_batches(struct copy *c)
{
	bool was_empty = c->was_finished && !c->sink.end;
	int err, unread;

	c->pass = (struct kb_pass){ .next = c->sink.end ?: c->first, .take_batch = take_batch,
				    .arg = c };
	c->at = c->sink.end;
	c->len = 0;
	c->pending = 0;
	c->unwritable = false;
	unread = kb_pass_run(&c->pass, &c->from_dev, c->source->id, c->partition);
	c->overtaken |= c->pass.overtaken;
	/* Records below a log start do not count if --from leaves out the ones after them, too. */
	c->overtaken |= was_empty && c->pass.start > 0 && c->first <= c->pass.start;
	c->first = MAX(c->first, c->pass.start);
	if (c->unwritable)
		return unread;
	err = (unread ? 0 : skip_to(c, c->pass.next)) ?: flush(c) ?: kb_sink_sync(&c->sink);
	c->unwritable = err;
	return err ?: unread;
}

static int stop_at_records(void *start, const struct kbr_batch *batch, void *)
{
	if (!batch->records_count)
		return 0;
	*(int64_t *)start = MIN(*(int64_t *)start, batch->base_offset);
	return -ECANCELED;
}

/* ---- the command ---- */

static int refuse_partition(const struct copy *c, int err)
{
	const char *cause = c->unwritable && err != EROFS ? kb_write_cause(err) :
							    kb_errno_cause(err);

	if (err == EINTR)
		cause = "interrupted";
	else if (err == EAGAIN && !c->unwritable)
		cause = "an open transaction holds its records back, or it has no leader";
	return kb_fail(err, HINT_AGAIN, "cannot %s partition %" PRId32 " of topic %s: %s",
		       c->unwritable ? "write" : "read", c->partition,
		       c->unwritable ? c->target.name : c->source->name, cause);
}

/*
 * Empty batches at the start would count as the lag of groups. Every run removes them, because an
 * earlier one may have been interrupted. Records stay, even if the source has deleted them since.
 */
static int trim_target(struct copy *c)
{
	int64_t start = MIN(c->first, c->sink.end);
	struct kb_pass pass = { .end = start, .take_batch = stop_at_records, .arg = &start };
	int err = start > 0 ? kb_pass_run(&pass, &c->to_dev, c->target.id, c->partition) : 0;

	if (err && err != -ECANCELED)
		return kb_fail(-err, HINT_AGAIN,
			       "cannot read partition %" PRId32 " of topic %s: %s",
			       c->partition, c->target.name, kb_errno_cause(-err));
	if (start <= pass.start)
		return KB_OK;
	return kb_partition_trim(&c->nl, c->target.name, c->partition, start);
}

static int copy_partition(struct copy *c)
{
	int64_t reached = -1, give_up = 0;
	int err;

	c->first = 0;
	c->unwritable = false;
	err = kb_partition_catch_up(&c->from_dev, c->partition);
	if (err)
		return refuse_partition(c, -err);
	if (c->from_ms >= 0 &&
	    kb_offset_of_time(&c->from_dev, c->partition, c->from_ms, &c->first))
		return KB_REFUSED;
	do {
		c->unwritable = true;
		err = kb_sink_open(&c->sink, &c->to_dev, c->partition);
		if (c->sink.end > reached) {
			reached = c->sink.end;
			give_up = kb_mono_ms() + PATIENCE_MS;
		}
		err = err ?: copy_batches(c);
		kb_sink_close(&c->sink);
	} while (c->unwritable && kb_sink_may_retry(err) && kb_mono_ms() < give_up &&
		 !kb_poll(NULL, 0, AGAIN_MS));
	if (err)
		return refuse_partition(c, -err);
	c->ends += c->sink.end;
	return trim_target(c);
}

static int finish(struct copy *c)
{
	char *suffix = kb_asprintf(" %" PRId64, c->ends), *note = make_mark(c, suffix);
	int ret = kb_topic_notes_store(&c->nl, NOTE, &c->target, note) ?: set_mark(c, NULL);

	free(note);
	free(suffix);
	return ret;
}

static int report(const struct copy *c)
{
	struct kb_json js;

	if (kb.json) {
		kb_json_init(&js, stdout, true);
		kb_json_object(&js, NULL);
		kb_json_string(&js, "source", c->source->name);
		kb_json_string(&js, "topic", c->target.name);
		kb_json_s64(&js, "partitions", c->source->partitions);
		kb_json_known(&js, "from_ms", c->from_ms);
		kb_json_s64(&js, "records", c->records);
		kb_json_object_end(&js);
		kb_json_finish(&js);
	} else if (!kb.quiet) {
		printf("%s: %" PRId64 " record%s copied from %s\n", c->target.name, c->records,
		       c->records == 1 ? "" : "s", c->source->name);
	}
	return KB_OK;
}

static int copy_topic(struct copy *c, const char *name)
{
	struct kb_topic *old;
	int ret;

	if (kb_catch_up(&c->nl, NULL) || kb_catalog_load(&c->nl, &c->catalog) ||
	    kb_topic_dev_find(name, &c->from_dev))
		return KB_REFUSED;
	c->source = kb_catalog_find(&c->catalog, name);
	if (!c->source)
		return kb_fail(ENOENT, NULL, "topic %s does not exist", name);
	if (c->source->internal)
		return kb_fail(EPERM, NULL, "cannot copy topic %s: it is reserved for the broker",
			       name);
	old = kb_catalog_find(&c->catalog, c->target.name);
	ret = kb_topic_load_configs(&c->nl, c->source) ?:
	      kb_topic_notes_load(&c->catalog, &c->notes) ?:
	      (old ? adopt_target(c, old) : create_target(c));
	kb_progress_start(&c->progress, "copying");
	for (; ret == KB_OK && c->partition < c->source->partitions; c->partition++)
		ret = copy_partition(c);
	kb_progress_end(&c->progress);
	ret = ret ?: finish(c) ?: report(c);
	if (c->overtaken)
		return kb_fail(EPIPE, ret ? NULL : "all other records were copied",
			       "topic %s has deleted records before they could be copied", name);
	return ret;
}

int kb_copy(int, char **argv)
{
	struct copy c = { .target = KB_TOPIC_INIT(argv[1]), .from_ms = -1 };
	const char *from = kb_opt_get("from");
	int ret;

	if (kb_check_topic(argv[0]) || kb_check_topic(argv[1]) ||
	    (from && kb_parse_time("--from", from, &c.from_ms)))
		return KB_USAGE;
	if (!strcmp(argv[0], argv[1]))
		return kb_usage("the copy needs another name than %s", argv[0]);
	c.from_sum = from ? kbroker_crc32(from, strlen(from)) : 0;
	if (kb_nl_open(&c.nl))
		return KB_REFUSED;
	kb_signals_catch();
	ret = copy_topic(&c, argv[0]);
	free(c.buf);
	kb_topic_dev_release(&c.to_dev);
	kb_topic_dev_release(&c.from_dev);
	kb_config_list_free(&c.notes);
	kb_catalog_free(&c.catalog);
	kb_nl_close(&c.nl);
	return ret;
}
