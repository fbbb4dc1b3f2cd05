// SPDX-License-Identifier: GPL-2.0-or-later
/* The notes of stopped transforms; see stops.h. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include <kbroker/kbroker.h>

#include "cli/first_error.h"
#include "groups/letters.h"
#include "groups/stops.h"
#include "kernel/device.h"
#include "transfer/catalog.h"

#define AGAIN_MS	20
/* A longer key or value is cut. */
#define TEXT_SIZE	800
/* A group that was put at the record after its note is not stopped. Clocks may differ by this. */
#define SKEW_MS		60000
/*
 * kb_stops_mark() reads at most this many bytes, because it delays all findings about groups. It
 * counts each record as its bytes plus RECORD_COST. Compaction keeps the topic far smaller.
 */
#define READ_MAX	(32 << 20)
#define RECORD_COST	128

/* Small segments let compaction bound the notes of a transform that is restarted in a loop. */
const char *const kb_stops_configs[] = {
	"cleanup.policy", "compact", "segment.bytes", "1048576", "segment.ms", "3600000",
	"message.timestamp.type", "LogAppendTime", "flush.policy", "sync", NULL
};

struct kb_stop_note kb_stop_note_make(const char *group, const char *topic, int32_t partition,
				      int64_t offset, const char *reason)
{
	return (struct kb_stop_note){
		.key = kb_asprintf("%s/%" PRId32 "/%s", topic, partition, group),
		.value = kb_asprintf("%" PRId64 " %s", offset, reason),
	};
}

void kb_stop_note_free(struct kb_stop_note *note)
{
	free(note->key);
	free(note->value);
}

/* ---- writing ---- */

/* The web page runs as a user without rights, so all may read the notes. */
static int create_topic(void)
{
	char name[] = KB_STOPS_TOPIC;
	struct kb_topic topic = KB_TOPIC_INIT(name);
	struct kb_nl nl;
	int ret = kb_nl_connect(&nl);

	if (ret)
		return kb_fail_errno(-ret, "cannot create topic " KB_STOPS_TOPIC);
	topic.partitions = 1;
	topic.mode = 0644;
	for (const char *const *config = kb_stops_configs; *config; config += 2)
		kb_config_list_put(&topic.configs, config[0], config[1], false);
	ret = kb_topic_create(&nl, &topic);
	kb_config_list_free(&topic.configs);
	kb_nl_close(&nl);
	/* Another instance has stopped at the same time. */
	return ret && kb_first_errno() == EEXIST ? KB_OK : ret;
}

static int open_writer(struct kbroker_producer **writer, const char *root)
{
	struct kbroker_producer_config config = KBROKER_PRODUCER_CONFIG_INIT;
	int64_t give_up = kb_mono_ms() + KB_STOPS_WRITE_MS;
	int err;

	config.mount = root;
	err = kbroker_producer_open(writer, KB_STOPS_TOPIC, &config);
	if (err == -ENOENT && create_topic())
		return KB_REFUSED;
	/* In a cluster, this broker can learn of the topic after the controller has answered. */
	while (err == -ENOENT && kb_mono_ms() < give_up && !kb_poll(NULL, 0, AGAIN_MS))
		err = kbroker_producer_open(writer, KB_STOPS_TOPIC, &config);
	return err ? kb_fail_errno(-err, "cannot write to topic " KB_STOPS_TOPIC) : KB_OK;
}

int kb_stops_write(const struct kb_stop_note *note)
{
	struct kbroker_message record = KBROKER_MESSAGE_INIT;
	struct kbroker_producer *writer;
	char *root = kb_device_root();
	int err = open_writer(&writer, root);

	free(root);
	if (err)
		return err;
	record.partition = 0;
	record.key = note->key;
	record.key_len = strlen(note->key);
	record.value = note->value;
	record.value_len = strlen(note->value);
	err = kbroker_producer_send(writer, &record, NULL) ?:
	      kbroker_producer_flush(writer, KB_STOPS_WRITE_MS);
	/* A close would wait for the note without a time limit. */
	if (err != -ETIMEDOUT)
		kbroker_producer_close(writer);
	return err ? kb_fail_errno(-err, "cannot write to topic " KB_STOPS_TOPIC) : KB_OK;
}

/* ---- reading ---- */

static void copy_text(char text[TEXT_SIZE], const char *bytes, size_t len)
{
	snprintf(text, TEXT_SIZE, "%.*s", (int)MIN(len, TEXT_SIZE), bytes ?: "");
}

/* Returns the offset that @key names, or NULL. This changes @key. */
static struct kb_group_offset *find_offset(const struct kb_groups *groups, char *key)
{
	struct kb_group_offset wanted = { .topic = strsep(&key, "/") };
	const char *partition = strsep(&key, "/");
	const struct kb_group *group = key ? kb_group_find(groups, key) : NULL;

	if (!group || group->share || !group->count)
		return NULL;
	wanted.partition = (int32_t)strtol(partition, NULL, 10);
	return bsearch(&wanted, group->offsets, group->count, sizeof(wanted),
		       kb_group_compare_offsets);
}

/* A note replaces the earlier ones with its key. */
static void take_note(struct kb_groups *groups, const struct kbroker_message *note)
{
	char text[TEXT_SIZE], *reason;
	struct kb_group_offset *at;

	copy_text(text, note->key, note->key_len);
	at = find_offset(groups, text);
	if (!at)
		return;
	free(at->stopped);
	at->stopped = NULL;
	copy_text(text, note->value, note->value_len);
	if (strtoll(text, &reason, 10) == at->committed && *reason == ' ' && at->committed >= 0 &&
	    at->commit_ms - SKEW_MS <= note->timestamp)
		at->stopped = kb_disarm(kb_strdup(reason + 1));
}

void kb_stops_mark(struct kb_groups *groups)
{
	struct kbroker_consumer_config config = KBROKER_CONSUMER_CONFIG_INIT;
	struct kbroker_consumer *reader = NULL;
	char *root = kb_device_root();
	struct kbroker_message note;
	size_t spent = 0;
	int64_t end;

	config.mount = root;
	if (!kbroker_consumer_open(&reader, KB_STOPS_TOPIC, &config) &&
	    !kb_read_end(reader, 0, &end) &&
	    !kbroker_consumer_assign(reader, 0, KBROKER_OFFSET_BEGIN))
		while (spent < READ_MAX && kb_read_below(reader, 0, end, &note) > 0) {
			take_note(groups, &note);
			spent += RECORD_COST + note.key_len + note.value_len + note.headers_len;
		}
	kbroker_consumer_close(reader);
	free(root);
}
