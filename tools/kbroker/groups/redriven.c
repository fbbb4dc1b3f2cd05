// SPDX-License-Identifier: GPL-2.0-or-later
/* The notes on letters that were redriven out of turn; see redriven.h. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include <kbroker/kbroker.h>

#include "groups/letters.h"
#include "groups/redriven.h"
#include "kbroker.h"
#include "transfer/catalog.h"

#define AGAIN_MS	20

static void take_note(struct kb_redriven *notes, const struct kbroker_message *note)
{
	char *list;

	if (note->key_len != strlen(notes->key) || memcmp(note->key, notes->key, note->key_len))
		return;
	if (!note->value) {
		kb_offset_set_clear(&notes->noted);
		return;
	}
	/* The malformed rest of a list is ignored, which can only repeat jobs. */
	list = kb_asprintf("%.*s", (int)note->value_len, (const char *)note->value);
	kb_offset_set_parse(&notes->noted, list);
	free(list);
}

int kb_redriven_load(struct kb_redriven *notes)
{
	struct kbroker_consumer_config config = KBROKER_CONSUMER_CONFIG_INIT;
	struct kbroker_consumer *reader = NULL;
	struct kbroker_position at;
	struct kbroker_message note;
	int64_t end;
	int ret;

	config.mount = notes->root;
	ret = kbroker_consumer_open(&reader, KB_REDRIVEN_TOPIC, &config);
	if (ret == -ENOENT)
		return KB_OK;
	ret = ret ?: kb_read_end(reader, 0, &end) ?: kbroker_consumer_assign(reader, 0, KBROKER_OFFSET_BEGIN);
	/* Notes can be in or behind a transaction that has not ended yet. */
	ret = ret ?: kbroker_consumer_position(reader, 0, &at);
	while (ret >= 0 && (ret = kb_read_below(reader, 0, MAX(end, at.log_end), &note)) > 0)
		take_note(notes, &note);
	kbroker_consumer_close(reader);
	return ret ? kb_fail_errno(-ret, "cannot read topic " KB_REDRIVEN_TOPIC) : KB_OK;
}

/* The notes last as long as the letters, and all who may see the bookmarks may read them. */
static int create_topic(struct kb_nl *nl)
{
	char name[] = KB_REDRIVEN_TOPIC;
	struct kb_topic topic = KB_TOPIC_INIT(name);
	int ret;

	topic.partitions = 1;
	topic.mode = 0644;
	kb_config_list_put(&topic.configs, "cleanup.policy", "delete", false);
	kb_config_list_put(&topic.configs, "retention.ms", "-1", false);
	kb_config_list_put(&topic.configs, "retention.bytes", "-1", false);
	kb_config_list_put(&topic.configs, "flush.policy", "sync", false);
	ret = kb_topic_create(nl, &topic);
	kb_config_list_free(&topic.configs);
	return ret;
}

int kb_redriven_prepare(struct kb_redriven *notes)
{
	struct kbroker_producer_config config = KBROKER_PRODUCER_CONFIG_INIT;
	int64_t give_up = kb_mono_ms() + notes->timeout_ms;
	int err;

	if (notes->writer)
		return KB_OK;
	config.mount = notes->root;
	err = kbroker_producer_open(&notes->writer, KB_REDRIVEN_TOPIC, &config);
	if (err == -ENOENT && create_topic(notes->nl))
		return KB_REFUSED;
	/* In a cluster, this broker can learn of the topic after the controller has answered. */
	while (err == -ENOENT) {
		err = kbroker_producer_open(&notes->writer, KB_REDRIVEN_TOPIC, &config);
		if (err == -ENOENT && (kb_mono_ms() >= give_up || kb_poll(NULL, 0, AGAIN_MS)))
			break;
	}
	return err ? kb_fail_errno(-err, "cannot write to topic " KB_REDRIVEN_TOPIC) : KB_OK;
}

static int write_note(struct kb_redriven *notes, const char *list)
{
	struct kbroker_message note = KBROKER_MESSAGE_INIT;
	int err;

	if (kb_redriven_prepare(notes))
		return KB_REFUSED;
	note.partition = 0;
	note.key = notes->key;
	note.key_len = strlen(notes->key);
	note.value = list;
	note.value_len = list ? strlen(list) : 0;
	err = kbroker_producer_send(notes->writer, &note, NULL) ?:
	      kbroker_producer_flush(notes->writer, (int)notes->timeout_ms);
	/* A close would wait for the note without a time limit. */
	if (err == -ETIMEDOUT)
		notes->writer = NULL;
	if (err)
		return kb_fail(-err, "run the command again; it repeats the last jobs",
			       "cannot record in topic " KB_REDRIVEN_TOPIC
			       " which dead letters are redriven: %s",
			       kb_errno_cause(-err));
	return KB_OK;
}

int kb_redriven_store(struct kb_redriven *notes)
{
	char *list = kb_offset_set_text(&notes->new);
	int ret = notes->new.count ? write_note(notes, list) : KB_OK;

	free(list);
	kb_offset_set_clear(&notes->new);
	return ret;
}

int kb_redriven_withdraw(struct kb_redriven *notes)
{
	return notes->noted.count ? write_note(notes, NULL) : KB_OK;
}

void kb_redriven_release(struct kb_redriven *notes)
{
	if (notes->writer)
		kbroker_producer_close(notes->writer);
	kb_offset_set_clear(&notes->noted);
	kb_offset_set_clear(&notes->new);
	free(notes->key);
}
