// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * "kbroker topic erase": remove all values of some keys from a compacted topic.
 *
 * Only the partitions that have a key get its tombstone; records/strays.h says why. Compaction
 * leaves the active segment alone, so the tombstone is written again when it is old enough to
 * close its segment (hasten.h). The result is what a last pass over the whole topic finds, and
 * in a cluster also how far the replicas say that they are compacted.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/param.h>
#include <unistd.h>

#include <kbroker/producer.h>

#include "cli/refusal.h"
#include "cluster/replica.h"
#include "kernel/hold.h"
#include "kernel/objects.h"
#include "records/filter.h"
#include "records/pass.h"
#include "topics/erase.h"
#include "topics/hasten.h"
#include "topics/notes.h"
#include "topics/remnants.h"
#include "transfer/catch_up.h"

#define MIN_LAG		"min.compaction.lag.ms"
#define BY_DELETING	"remove all records up to the key with 'kbroker partition delete-records'"
#define BY_COMPACTING	"add compact to cleanup.policy, which drops the older values of all keys"
#define TIMEOUT_MS	(15 * 60 * 1000)
#define LOOK_MS		250
/* A follower can miss the lower config, or get all tombstones together, and close no segment. */
#define REWRITE_MS	10000
#define OBSTACLES	"raise --timeout, unless an open transaction " \
			"('kbroker transaction list') or a record with a timestamp in the future " \
			"prevents compaction"

const struct kb_opt kb_erase_opts[] = {
	{ "key", 'k', "KEY", "the key whose values are removed; repeatable" },
	{ "key-base64", 0, "KEY", "the same for a binary key, written in base64" },
	{ "check", 0, NULL, "only count the values, and fail if there are any" },
	{ "no-wait", 0, NULL, "only write the tombstones, and leave the values to compaction" },
	{ "timeout", 0, "TIME", "fail if the values are still there after this (default: 15m)" },
	{ 0 }
};

/**
 * struct partition - the progress in one partition
 * @last: the offset of the last value that was found, or -1
 * @tombstone: the offset by which each key has got a tombstone, or -1
 * @replicas: the brokers that have a replica
 * @missing: one of them that is not in sync, or -1
 * @is_remote: this broker has none
 * @compacted_end: all replicas are compacted below this offset, unless @is_remote
 * @is_done: there is nothing more to wait for
 */
struct partition {
	int64_t last;
	int64_t tombstone;
	struct kb_ids replicas;
	int32_t missing;
	bool is_remote;
	int64_t compacted_end;
	bool is_done;
};

/**
 * struct erase - the state of the command
 * @nl: connection
 * @catalog: the topics when the command began
 * @notes: the notes at that time
 * @topic: the topic, with its configs
 * @dev: its devices
 * @filter: the keys
 * @timeout_ms: --timeout
 * @replicated: other brokers have replicas of the topic
 * @due: for each partition and key, whether it gets a tombstone
 * @parts: the partitions
 * @values: the number of values that the current pass has found
 * @rewritten: one of these has arrived after the first pass
 * @has_waited: the command has waited for compaction
 */
struct erase {
	struct kb_nl nl;
	struct kb_catalog catalog;
	struct kb_config_list notes;
	struct kb_topic *topic;
	struct kb_topic_dev dev;
	struct kb_filter filter;
	int64_t timeout_ms;
	bool replicated;
	bool *due;
	struct partition *parts;
	int64_t values;
	bool rewritten;
	bool has_waited;
};

/* ---- which topics can lose a key ---- */

static const char *config_of(const struct erase *e, const char *name)
{
	const struct kb_config *config = kb_config_list_find(&e->topic->configs, name);

	return config && config->value ? config->value : "";
}

static int refuse(const struct erase *e, const char *why, const char *hint)
{
	return kb_fail(EINVAL, hint, "cannot erase a key from topic %s: %s", e->topic->name, why);
}

static int check_topic(struct erase *e)
{
	if (e->topic->internal)
		return refuse(e, "it is reserved for the broker", NULL);
	if (kb_topic_mirror_source(e->topic))
		return refuse(e, "it is a mirror, or its copy or restore is unfinished",
			      "erase the key at the source, or here once the topic is writable");
	if (!strstr(config_of(e, "cleanup.policy"), "compact") ||
	    !strcmp(config_of(e, "remote.storage.enable"), "true") ||
	    *config_of(e, KB_CONFIG_HOLD_GROUPS))
		return refuse(e, "it is not compacted, so it cannot lose single records",
			      "wait for its retention; or " BY_DELETING "; or " BY_COMPACTING);
	if (!kb_config_is_true(&e->nl, NULL, "log.cleaner.enable"))
		return refuse(e, "the broker does not compact",
			      "use 'kbroker broker alter --config log.cleaner.enable=true'");
	if (!kb_opt_has("no-wait") && atoll(config_of(e, MIN_LAG)) > KB_HASTEN_LAG_MS)
		return refuse(e, "its " MIN_LAG " protects the recent values of all keys",
			      "set that to 0 first; or add --no-wait, and use --check later");
	return KB_OK;
}

static void take_replicas(const struct kb_nl_msg *msg, void *replicated)
{
	struct kb_ids ids = {};

	if (msg->attrs[KBROKER_A_REPLICA_REPLICAS])
		kb_ids_read(msg->attrs[KBROKER_A_REPLICA_REPLICAS], &ids);
	*(bool *)replicated |= ids.count > 1;
}

/* ---- reading ---- */

/* Returns the index of the key of @rec, or -1. */
static ssize_t find_key(const struct erase *e, const struct kb_rec *rec)
{
	for (size_t i = 0; rec->key.data && i < e->filter.keys_count; i++)
		if (e->filter.keys[i].len == rec->key.len &&
		    !memcmp(e->filter.keys[i].data, rec->key.data, rec->key.len))
			return i;
	return -1;
}

static int note_record(void *arg, const struct kb_rec *rec)
{
	struct erase *e = arg;
	ssize_t key = find_key(e, rec);

	/* Where this replica has only a tombstone, another one may still have values. */
	if (key >= 0 && (rec->value.data || e->replicated))
		e->due[rec->partition * e->filter.keys_count + key] = true;
	if (key >= 0 && rec->value.data) {
		e->parts[rec->partition].last = rec->offset;
		e->values++;
	}
	return 0;
}

static int count_record(void *arg, const struct kb_rec *rec)
{
	struct erase *e = arg;

	if (rec->value.data && find_key(e, rec) >= 0) {
		e->rewritten |= rec->offset > e->parts[rec->partition].last;
		e->values++;
	}
	return 0;
}

static int find_last(void *arg, const struct kb_rec *rec)
{
	struct erase *e = arg;

	e->values += rec->offset == e->parts[rec->partition].last;
	return 0;
}

static int interrupted(void)
{
	return kb_fail(EINTR, "run the same command again to continue", "interrupted");
}

static int read_partition(struct erase *e, int32_t partition, struct kb_pass pass)
{
	int err;

	pass.uncommitted = true;
	pass.arg = e;
	err = kb_pass_run(&pass, &e->dev, e->topic->id, partition);
	if (err == -EINTR)
		return interrupted();
	return err ? kb_fail_errno(-err, "cannot read partition %" PRId32 " of topic %s", partition,
				   e->topic->name) : KB_OK;
}

static int read_topic(struct erase *e, int (*take)(void *arg, const struct kb_rec *rec))
{
	struct kb_pass pass = { .take_record = take };

	e->values = 0;
	for (int32_t i = 0; i < e->topic->partitions; i++)
		if (read_partition(e, i, pass))
			return KB_REFUSED;
	return KB_OK;
}

/* ---- removing ---- */

static bool is_due(const struct erase *e, int32_t partition)
{
	return memchr(&e->due[partition * e->filter.keys_count], true, e->filter.keys_count);
}

static void take_delivery(void *error, const struct kbroker_delivery *delivery)
{
	struct partition *part = delivery->opaque;

	if (delivery->error)
		*(int *)error = delivery->error;
	else if (part && part->tombstone < 0)
		part->tombstone = delivery->offset;
}

static int write_tombstones(struct erase *e)
{
	struct kbroker_producer_config config = KBROKER_PRODUCER_CONFIG_INIT;
	struct kbroker_message tombstone = KBROKER_MESSAGE_INIT;
	struct kbroker_producer *producer = NULL;
	size_t keys = e->filter.keys_count;
	char *root = kb_device_root();
	int err, refusal = 0;

	config.mount = root;
	config.delivered = take_delivery;
	config.arg = &refusal;
	err = kbroker_producer_open(&producer, e->topic->name, &config);
	for (size_t i = 0; !err && i < e->topic->partitions * keys; i++) {
		struct partition *part = &e->parts[i / keys];
		bool is_last;

		if (!e->due[i] || part->is_done)
			continue;
		is_last = !memchr(&e->due[i + 1], true, keys - 1 - i % keys);
		tombstone.partition = i / keys;
		tombstone.key = e->filter.keys[i % keys].data;
		tombstone.key_len = e->filter.keys[i % keys].len;
		err = kbroker_producer_send(producer, &tombstone, is_last ? part : NULL);
	}
	err = err ?: kbroker_producer_flush(producer, -1) ?: refusal;
	kbroker_producer_close(producer);
	free(root);
	return err ? kb_fail_write(-err, "cannot write tombstones to topic %s", e->topic->name) :
		     KB_OK;
}

static int pause_for(int64_t ms)
{
	return kb_poll(NULL, 0, MAX(ms, 0)) ? interrupted() : KB_OK;
}

static bool is_in_sync(const struct kb_nl_msg *msg, int32_t id)
{
	const struct nlattr *attr;
	int rem;

	nla_for_each_attr(attr, msg->head, msg->len, rem)
		if (nla_type(attr) == KBROKER_A_PARTITION_ISR && kb_attr_s32(attr) == id)
			return true;
	return false;
}

static void take_partition(const struct kb_nl_msg *msg, void *arg)
{
	struct partition *part = arg;
	struct kb_ids *ids = &part->replicas;
	const struct nlattr *attr;
	int rem;

	ids->count = 0;
	part->missing = -1;
	nla_for_each_attr(attr, msg->head, msg->len, rem) {
		if (nla_type(attr) != KBROKER_A_PARTITION_REPLICA ||
		    ids->count == ARRAY_SIZE(ids->id))
			continue;
		ids->id[ids->count++] = kb_attr_s32(attr);
		if (!is_in_sync(msg, kb_attr_s32(attr)))
			part->missing = kb_attr_s32(attr);
	}
	part->is_remote = kb_attr_u8(msg->attrs[KBROKER_A_PARTITION_STATE]) ==
			  KBROKER_PARTITION_STATE_REMOTE;
	attr = msg->attrs[ids->count > 1 ? KBROKER_A_PARTITION_ALL_COMPACTED_END :
					   KBROKER_A_PARTITION_COMPACTED_END];
	part->compacted_end = kb_attr_s64(attr);
}

static int look_at(struct erase *e, int32_t partition)
{
	struct nl_msg *msg = kb_request(&e->nl, KBROKER_CMD_PARTITION_GET, 0);
	struct partition *part = &e->parts[partition];
	struct kb_pass pass = { .next = part->last, .end = part->last + 1,
				.take_record = find_last };
	int err;

	kb_put_text(msg, KBROKER_A_PARTITION_TOPIC, e->topic->name);
	kb_put_u32(msg, KBROKER_A_PARTITION_INDEX, partition);
	err = kb_nl_call(&e->nl, msg, take_partition, part);
	if (err)
		return kb_nl_refused(&e->nl, err, NULL, "cannot watch topic %s", e->topic->name);
	if (!part->is_remote) {
		part->is_done = part->tombstone >= 0 && part->compacted_end > part->tombstone;
		return KB_OK;
	}
	/* Compaction goes from the first record to the last, so only the last value is watched. */
	e->values = 0;
	if (part->last >= 0 && read_partition(e, partition, pass))
		return KB_REFUSED;
	part->is_done = !e->values;
	return KB_OK;
}

static int await_compaction(struct erase *e, int64_t deadline)
{
	int64_t written_ms = kb_mono_ms();

	for (;;) {
		bool is_done = true;

		for (int32_t i = 0; i < e->topic->partitions; i++) {
			if (!is_due(e, i) || e->parts[i].is_done)
				continue;
			if (look_at(e, i))
				return KB_REFUSED;
			is_done &= e->parts[i].is_done;
		}
		if (is_done || kb_mono_ms() >= deadline)
			return KB_OK;
		if (e->replicated && kb_mono_ms() - written_ms >= REWRITE_MS) {
			if (write_tombstones(e))
				return KB_REFUSED;
			written_ms = kb_mono_ms();
		}
		if (pause_for(LOOK_MS))
			return KB_REFUSED;
	}
}

static int compact(struct erase *e)
{
	int64_t deadline = kb_mono_ms() + e->timeout_ms;
	struct kb_hasten hasten = {};
	int ret = kb_interrupted() ? interrupted() : kb_hasten_begin(&hasten, e->topic);

	kb_note("waiting until topic %s is compacted", e->topic->name);
	ret = ret ?: pause_for(KB_HASTEN_LAG_MS + LOOK_MS) ?: write_tombstones(e) ?:
	      await_compaction(e, deadline);
	e->has_waited = true;
	return kb_hasten_end(&hasten) ?: ret;
}

/* The last pass reads only one replica. */
static bool is_unverified(const struct partition *part)
{
	return part->replicas.count > 1 && (part->is_remote || !part->is_done);
}

static int refuse_unverified(const struct erase *e, int32_t partition)
{
	const struct partition *part = &e->parts[partition];
	char *what = kb_asprintf("cannot verify partition %" PRId32 " of topic %s", partition,
				 e->topic->name);
	char ids[KB_IDS_TEXT];

	if (part->is_remote)
		kb_fail(EREMOTE, "repeat the command on one of those",
			"%s: this node has no replica, but nodes %s do", what,
			kb_ids_text(&part->replicas, ids));
	else if (part->missing >= 0)
		kb_fail(ETIMEDOUT, "repeat the command when it is back",
			"%s: the replica on node %" PRId32 " is down or behind", what,
			part->missing);
	else
		kb_fail(ETIMEDOUT, OBSTACLES, "%s: not all replicas have compacted it in time",
			what);
	free(what);
	return KB_REFUSED;
}

/* ---- the command ---- */

static void print_json(struct erase *e, struct kb_json *js, int64_t found)
{
	kb_json_init(js, stdout, true);
	kb_json_object(js, NULL);
	kb_json_string(js, "topic", e->topic->name);
	kb_json_s64(js, "values_found", found);
	kb_json_s64(js, "values_left", e->values);
	kb_json_array(js, "partitions");
	for (int32_t i = 0; i < e->topic->partitions; i++)
		if (is_due(e, i))
			kb_json_s64(js, NULL, i);
	kb_json_array_end(js);
	kb_json_array(js, "copies");
}

static int report(struct erase *e, int64_t found)
{
	struct kb_remnants list = { &e->nl, &e->catalog, &e->notes, e->topic };
	struct kb_json js;
	int ret;

	list.replicas_are_clean = e->has_waited && !e->values;
	for (int32_t i = 0; i < e->topic->partitions; i++)
		list.replicas_are_clean &= !is_unverified(&e->parts[i]);
	if (kb.json) {
		print_json(e, &js, found);
		list.js = &js;
		ret = kb_remnants_print(&list);
		kb_json_array_end(&js);
		kb_json_object_end(&js);
		kb_json_finish(&js);
		return ret;
	}
	if (kb.quiet)
		return KB_OK;
	if (found || e->values)
		printf("%s: %" PRId64 " value%s found, %" PRId64 " left\n", e->topic->name, found,
		       found == 1 ? "" : "s", e->values);
	else
		printf("%s: no value found; keys are compared byte for byte\n", e->topic->name);
	puts("Copies may remain in:");
	return kb_remnants_print(&list);
}

static int judge(const struct erase *e)
{
	const char *why = "", *hint = "the command without --check erases them";
	int ret = KB_OK;

	for (int32_t i = 0; !e->values && i < e->topic->partitions; i++)
		if (is_unverified(&e->parts[i]))
			ret = refuse_unverified(e, i);
	if (!e->values || kb_opt_has("no-wait"))
		return ret;
	if (e->rewritten) {
		why = ": a producer has written one of the keys again";
		hint = "stop it, and repeat the command";
	} else if (!kb_opt_has("check")) {
		why = ": compaction has not reached them in time";
		hint = OBSTACLES;
	}
	return kb_fail(EBUSY, hint, "topic %s still has values%s", e->topic->name, why);
}

static int erase_keys(struct erase *e)
{
	bool any = false;
	int64_t found;
	int err;

	e->due = kb_alloc(e->topic->partitions * e->filter.keys_count * sizeof(*e->due));
	e->parts = kb_alloc(e->topic->partitions * sizeof(*e->parts));
	for (int32_t i = 0; i < e->topic->partitions; i++)
		e->parts[i] = (struct partition){ .last = -1, .tombstone = -1 };
	err = kb_nl_call(&e->nl, kb_replica_request(&e->nl, e->topic->name, -1), take_replicas,
			 &e->replicated);
	if (err)
		return kb_nl_refused(&e->nl, err, NULL, "cannot list the replicas of topic %s",
				     e->topic->name);
	if (read_topic(e, note_record))
		return KB_REFUSED;
	found = e->values;
	for (int32_t i = 0; i < e->topic->partitions; i++)
		any |= is_due(e, i);
	if (any && !kb_opt_has("check") &&
	    (write_tombstones(e) ||
	     (!kb_opt_has("no-wait") && (compact(e) || read_topic(e, count_record)))))
		return KB_REFUSED;
	return report(e, found) ?: judge(e);
}

static int open_topic(struct erase *e)
{
	if (kb_catch_up(&e->nl, NULL) || kb_catalog_load(&e->nl, &e->catalog))
		return KB_REFUSED;
	e->topic = kb_catalog_find(&e->catalog, e->dev.topic);
	if (!e->topic)
		return kb_fail(ENOENT, NULL, "topic %s does not exist", e->dev.topic);
	if (kb_topic_load_configs(&e->nl, e->topic) || kb_topic_notes_load(&e->catalog, &e->notes))
		return KB_REFUSED;
	if (kb_opt_has("check"))
		return KB_OK;
	return kb_hasten_recover(&e->nl, e->topic, &e->notes) ?: check_topic(e);
}

/* The lock also waits for the child of a killed command, which inherits it. */
static int erase_locked(struct erase *e)
{
	int lock = open(e->dev.dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC), ret;

	if (lock < 0 || (!kb_opt_has("check") && flock(lock, LOCK_EX)))
		ret = kb_fail_errno(errno, "cannot lock topic %s", e->dev.topic);
	else
		ret = open_topic(e) ?: erase_keys(e);
	if (lock >= 0)
		close(lock);
	return ret;
}

static int read_options(struct erase *e)
{
	if (kb_filter_init_keys(&e->filter))
		return KB_USAGE;
	if (!e->filter.keys_count)
		return kb_usage("give the key with --key or --key-base64");
	if (kb_opt_has("check") && kb_opt_has("no-wait"))
		return kb_usage("--check cannot be used with --no-wait");
	return kb_opt_ms("timeout", 0, INT32_MAX, &e->timeout_ms);
}

int kb_erase(int, char **argv)
{
	struct erase e = { .timeout_ms = TIMEOUT_MS };
	int ret = read_options(&e) ?: kb_topic_dev_find(argv[0], &e.dev) ?: kb_nl_open(&e.nl);

	if (ret == KB_OK) {
		kb_signals_catch();
		ret = erase_locked(&e);
		kb_nl_close(&e.nl);
	}
	free(e.due);
	free(e.parts);
	kb_config_list_free(&e.notes);
	kb_catalog_free(&e.catalog);
	kb_topic_dev_release(&e.dev);
	kb_filter_release(&e.filter);
	return ret;
}
