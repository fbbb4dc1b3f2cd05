// SPDX-License-Identifier: GPL-2.0-only
/*
 * "kbroker group redrive": give the dead letters of a share group to its workers again.
 *
 * No record is written: the job at the offset that a letter names becomes unfinished, for this group
 * alone. The bookmarks, the committed offsets of a consumer group on the dead-letter topic, say how far
 * the command has come. They move only when the jobs are on disk, so a crash repeats and loses none.
 */
#include <errno.h>
#include <inttypes.h>
#include <search.h>
#include <stdlib.h>
#include <string.h>

#include <kbroker/kbroker.h>

#include "codec/dead_letter.h"
#include "groups/letters.h"
#include "groups/queue.h"
#include "objects.h"
#include "records/device.h"

#define READ_BYTES	16384
#define AGAIN_MS	20
/* The bookmark moves at least after so many letters. */
#define STEP		1000

const struct kb_opt kb_group_redrive_opts[] = {
	{ "topic", 't', "TOPIC", "only the jobs of this topic (default: of all topics of the group)" },
	{ "dry-run", 'n', NULL, "count the dead letters without changing anything" },
	{ "timeout", 0, "TIME", "give up when the queue takes no job for this time (default: 30s)" },
	{ 0 }
};

/**
 * struct box - a dead-letter topic, as far as its letters are of one topic and group
 * @name: its name
 * @reader: reads it; NULL if it does not exist
 * @ends: of its partitions before the first job was given back; a job that fails again is behind them
 * @restamped: it has message.timestamp.type=LogAppendTime
 * @redriven: letters whose jobs were given back
 * @repeated: letters whose jobs were back already
 * @gone: letters whose records are gone
 */
struct box {
	const char *name;
	struct kbroker_consumer *reader;
	int64_t *ends;
	bool restamped;
	int64_t redriven;
	int64_t repeated;
	int64_t gone;
};

/**
 * struct source - a topic of the group
 * @dev: the topic
 * @reader: reads it
 * @worker: its queue; NULL with --dry-run
 * @marker: name of the group that has its bookmarks
 * @marks: that group, if it exists
 * @seen: tree of the jobs that this run has given back
 */
struct source {
	struct kb_topic_dev dev;
	struct kbroker_consumer *reader;
	struct kbroker_worker *worker;
	char marker[KBROKER_GROUP_NAME_MAX + 1];
	struct kb_groups marks;
	void *seen;
};

/**
 * struct redrive - the state of the command
 * @group: name of the share group
 * @timeout_ms: --timeout
 * @root: directory of the devices
 * @nl: connection
 * @js: the output, with --json
 * @source: the current topic
 */
struct redrive {
	const char *group;
	int64_t timeout_ms;
	char *root;
	struct kb_nl nl;
	struct kb_json js;
	struct source source;
};

/* ---- bookmarks ---- */

static int load_marks(struct redrive *r)
{
	struct source *source = &r->source;
	char *name = kb_asprintf(KBR_REDRIVE_GROUP "%s:%s", source->dev.topic, r->group);
	int err;

	if (snprintf(source->marker, sizeof(source->marker), "%s", name) >= (int)sizeof(source->marker))
		snprintf(source->marker, sizeof(source->marker), KBR_REDRIVE_GROUP "%.200s-%08x", source->dev.topic,
			 kbroker_crc32(name, strlen(name)));
	free(name);
	err = kb_groups_load(&r->nl, source->marker, true, &source->marks);
	if (err && err != -ENOENT)
		return kb_nl_refused(&r->nl, err, NULL, "cannot read the offsets of group %s", source->marker);
	return KB_OK;
}

static int64_t find_mark(const struct source *source, const struct box *box, int32_t partition)
{
	size_t i;

	for (i = 0; source->marks.count && i < source->marks.list->count; i++) {
		const struct kb_group_offset *at = &source->marks.list->offsets[i];

		if (at->partition == partition && at->committed >= 0 && !strcmp(at->topic, box->name))
			return at->committed;
	}
	return 0;
}

static int set_mark(struct redrive *r, const struct box *box, int32_t partition, int64_t offset)
{
	struct nl_msg *msg;
	int err;

	if (!r->source.worker)
		return KB_OK;
	do {
		err = kbroker_worker_commit(r->source.worker);
	} while (err == -EINTR);
	if (err)
		return kb_fail(err, "run the command again; it repeats the last jobs",
			       "cannot store the jobs of group %s: %s", r->group,
			       err == -ESTALE ? "a partition has changed its leader" : kb_errno_cause(err));
	msg = kb_group_request(&r->nl, KBROKER_CMD_GROUP_OFFSET_SET, 0, r->source.marker);
	kb_group_put_offset(msg, box->name, partition, &offset);
	return kb_group_change(&r->nl, msg, "cannot note which dead letters are redriven");
}

/* ---- one letter ---- */

static int compare_places(const void *a, const void *b)
{
	return memcmp(a, b, sizeof(int64_t[2]));
}

/* A letter can be written twice, and a worker may have done its job before the second one is read. */
static bool is_first(struct source *source, const struct kbroker_message *job)
{
	int64_t place[2] = { job->partition, job->offset };

	if (tfind(place, &source->seen, compare_places))
		return false;
	tsearch(memcpy(kb_alloc(sizeof(place)), place, sizeof(place)), &source->seen, compare_places);
	return true;
}

/* 0 or a negative errno of J16 */
static int give_back(struct redrive *r, const struct kbroker_message *job)
{
	int64_t give_up = kb_mono_ms() + r->timeout_ms;
	int err;

	if (!is_first(&r->source, job))
		return -EALREADY;
	if (!r->source.worker)
		return 0;
	do {
		err = -kbroker_worker_ack(r->source.worker, job, KBROKER_ACK_REDRIVE, 0);
		if ((err != ENOBUFS && err != EAGAIN) || kb_mono_ms() >= give_up)
			return -err;
	} while (!kb_poll(NULL, 0, AGAIN_MS));
	return -EINTR;
}

static int refused(const struct redrive *r, const struct kbroker_message *job, int err)
{
	const char *cause = kb_errno_cause(err), *hint = kb_errno_hint(err);

	if (err == ENOBUFS) {
		cause = "the partition has as many unfinished jobs as share.partition.max.record.locks allows";
		hint = "let workers finish them, then run the command again for the rest";
	} else if (err == EAGAIN) {
		cause = "its partition has no leader, or it waits for another dead letter";
		hint = "'kbroker group describe' says why; then run the command again for the rest";
	} else if (err == EINTR) {
		cause = "interrupted";
		hint = "run the command again for the rest";
	}
	return kb_fail(err, hint, "cannot redrive job %s/%" PRId32 "/%" PRId64 ": %s", r->source.dev.topic,
		       job->partition, job->offset, cause);
}

static int redrive_letter(struct redrive *r, struct box *box, const struct kb_letter *letter)
{
	int found = kb_interrupted() ? -EINTR : kb_letter_has_source(letter, r->source.reader), err;

	if (found < 0)
		return refused(r, &letter->job, -found);
	err = found ? -give_back(r, &letter->job) : ERANGE;
	if (!err)
		box->redriven++;
	else if (err == EALREADY)
		box->repeated++;
	else if (err == ERANGE)
		box->gone++;
	else
		return refused(r, &letter->job, err);
	return KB_OK;
}

/* ---- one dead-letter topic ---- */

static int unreadable(const char *topic, int err)
{
	return kb_fail_errno(-err, "cannot read topic %s", topic);
}

static int redrive_partition(struct redrive *r, struct box *box, int32_t partition)
{
	int64_t next = find_mark(&r->source, box, partition), end = box->ends[partition], count = 0;
	struct kb_letter letter = { .restamped = box->restamped };
	int ret = KB_OK, got;

	if (next >= end)
		return KB_OK;
	got = kbroker_consumer_assign(box->reader, partition, next);
	while (got >= 0 && (got = kb_read_below(box->reader, partition, end, &letter.record)) > 0) {
		if (kb_letter_parse(&letter, r->source.dev.topic, r->group)) {
			/* The first time shows that the bookmark can be written, before a job depends on it. */
			if (count++ % STEP == 0 && set_mark(r, box, partition, next))
				return KB_REFUSED;
			ret = redrive_letter(r, box, &letter);
			if (ret != KB_OK)
				break;
		}
		next = letter.record.offset + 1;
	}
	if (got < 0)
		ret = unreadable(box->name, got);
	kbroker_consumer_unassign(box->reader, partition);
	return set_mark(r, box, partition, next) ?: ret;
}

static int open_reader(const struct redrive *r, const char *topic, struct kbroker_consumer **reader)
{
	struct kbroker_consumer_config config = { sizeof(config), r->root, READ_BYTES };

	return kbroker_consumer_open(reader, topic, &config);
}

static int open_box(struct redrive *r, struct box *box)
{
	int err = open_reader(r, box->name, &box->reader);
	struct kbroker_position at = { 0 };
	int32_t i, partitions;
	char *type;

	if (err)
		return err == -ENOENT ? KB_OK : unreadable(box->name, err);
	type = kb_config_value(&r->nl, box->name, "message.timestamp.type");
	box->restamped = type && !strcmp(type, "LogAppendTime");
	free(type);
	partitions = (int32_t)kbroker_consumer_partitions(box->reader);
	box->ends = kb_alloc(partitions * sizeof(*box->ends));
	for (i = 0; i < partitions && !err; i++) {
		err = kbroker_consumer_assign(box->reader, i, KBROKER_OFFSET_END) ?:
		      kbroker_consumer_position(box->reader, i, &at);
		box->ends[i] = at.position;
		kbroker_consumer_unassign(box->reader, i);
	}
	return err ? unreadable(box->name, err) : KB_OK;
}

static void report(struct redrive *r, const struct box *box)
{
	const char *topic = r->source.dev.topic;

	if (kb.json) {
		kb_json_object(&r->js, NULL);
		kb_json_string(&r->js, "topic", topic);
		kb_json_string(&r->js, "dead_letter_topic", box->name);
		kb_json_s64(&r->js, "redriven", box->redriven);
		kb_json_s64(&r->js, "repeated", box->repeated);
		kb_json_s64(&r->js, "gone", box->gone);
		kb_json_object_end(&r->js);
	} else {
		printf("%s: %" PRId64 " job%s %s from %s", topic, box->redriven, box->redriven == 1 ? "" : "s",
		       r->source.worker ? "redriven" : "would be redriven", box->name);
		if (box->repeated)
			printf(", %" PRId64 " back in the queue already", box->repeated);
		putchar('\n');
	}
	if (box->gone)
		kb_warn("topic %s no longer has the records of %" PRId64
			" dead letter%s; 'kbroker work %s --group NEW -- COMMAND' works on all letters there",
			topic, box->gone, box->gone == 1 ? "" : "s", box->name);
}

static int redrive_box(struct redrive *r, struct box *box)
{
	int ret = KB_OK;
	uint32_t i;

	for (i = 0; box->reader && i < kbroker_consumer_partitions(box->reader) && ret == KB_OK; i++)
		ret = redrive_partition(r, box, (int32_t)i);
	report(r, box);
	return ret;
}

/* ---- the topics of the group ---- */

static int open_source(struct redrive *r, const char *topic)
{
	struct kbroker_worker_config config = KBROKER_WORKER_CONFIG_INIT;
	struct source *source = &r->source;
	int err;

	if (kb_topic_dev_find(topic, &source->dev) || load_marks(r))
		return KB_REFUSED;
	err = open_reader(r, topic, &source->reader);
	if (err)
		return unreadable(topic, err);
	config.mount = r->root;
	err = kb_opt_has("dry-run") ? 0 : kbroker_worker_open(&source->worker, topic, r->group, &config);
	return err ? kb_queue_refused(&source->dev, r->group, -err) : KB_OK;
}

static void close_source(struct source *source)
{
	kbroker_worker_close(source->worker);
	kbroker_consumer_close(source->reader);
	kb_groups_free(&source->marks);
	kb_topic_dev_release(&source->dev);
	tdestroy(source->seen, free);
	*source = (struct source){ 0 };
}

/* The default topic may have letters from the time before another one was @configured. */
static int redrive_topic(struct redrive *r, const char *topic, const char *configured)
{
	struct kbr_str group = { .at = r->group, .len = (int)strlen(r->group) };
	char usual[KBR_TOPIC_NAME_MAX + 1];
	struct box boxes[] = { { usual }, { configured } };
	int ret = open_source(r, topic), count, i;

	kbr_dead_letter_topic(usual, topic, &group);
	count = configured && strcmp(configured, usual) ? 2 : 1;
	for (i = 0; i < count && ret == KB_OK; i++)
		ret = open_box(r, &boxes[i]);
	for (i = 0; i < count; i++) {
		if (ret == KB_OK && (boxes[i].reader || i == count - 1))
			ret = redrive_box(r, &boxes[i]);
		kbroker_consumer_close(boxes[i].reader);
		free(boxes[i].ends);
	}
	close_source(&r->source);
	return ret;
}

static int redrive_group(struct redrive *r, const struct kb_group *group)
{
	const char *only = kb_opt_get("topic"), *configured = NULL;
	bool found = false;
	int ret = KB_OK;
	size_t i;

	for (i = 0; i < group->count && ret == KB_OK; i++) {
		const struct kb_group_offset *at = &group->offsets[i];

		/* A replica that is behind would make the records of letters look gone. */
		if (KB_QUEUE(at->queue, LEADER_ERROR) > 0 && (!only || !strcmp(only, at->topic)))
			return kb_fail(EAGAIN, "run the command again when it does",
				       "the leader of %s-%" PRId32 " does not answer", at->topic, at->partition);
		configured = at->queue->dead_topic ?: configured;
		if (i + 1 < group->count && !strcmp(at->topic, at[1].topic))
			continue;
		if (!only || !strcmp(only, at->topic)) {
			found = true;
			ret = redrive_topic(r, at->topic, configured);
		}
		configured = NULL;
	}
	if (!found)
		return kb_fail(ENOENT, "'kbroker group describe' lists its topics", "group %s does not work on %s%s",
			       r->group, only ? "topic " : "any topic", only ?: "");
	return ret;
}

/** kb_group_redrive() - the command "group redrive" */
int kb_group_redrive(int argc, char **argv)
{
	struct redrive r = { .group = argv[0], .timeout_ms = 30000 };
	struct kb_groups groups;
	int ret;

	(void)argc;
	ret = kb_check_queue(r.group) ?: kb_opt_ms("timeout", 0, INT32_MAX, &r.timeout_ms) ?: kb_nl_open(&r.nl);
	if (ret != KB_OK)
		return ret;
	/* An open of the queue would create the group. */
	ret = kb_groups_load(&r.nl, r.group, true, &groups);
	if (ret) {
		ret = kb_nl_refused(&r.nl, ret, kb_group_hint(ret), "cannot redrive group %s", r.group);
	} else if (!groups.list->share) {
		ret = kb_fail(EINVAL, "'kbroker group reset-offsets' lets it read records again",
			      "group %s is a consumer group, and has no dead letters", r.group);
	} else {
		r.root = kb_device_root();
		kb_signals_catch();
		kb_json_init(&r.js, stdout, true);
		if (kb.json)
			kb_json_array(&r.js, NULL);
		ret = redrive_group(&r, groups.list);
		if (kb.json) {
			kb_json_array_end(&r.js);
			kb_json_finish(&r.js);
		}
		free(r.root);
	}
	kb_groups_free(&groups);
	kb_nl_close(&r.nl);
	return ret;
}
