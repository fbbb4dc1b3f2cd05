// SPDX-License-Identifier: GPL-2.0-or-later
/* Copying a session's log into objects. Each is read back before the broker hears of it. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "backup/source.h"
#include "codec/batch.h"
#include "kbroker.h"
#include "kernel/device.h"
#include "tier/session.h"
#include "tier/table.h"

/* The room for a filler and a table */
#define TAIL_BYTES	(KB_TIER_FILLER_LEN + KB_TIER_TABLE_MAX)
#define BATCH_BYTES	(KBROKER_TIER_CHUNK_BYTES - TAIL_BYTES)
#define SLICE_BYTES	((size_t)256 << 10)

static int fail_device(int err, int64_t offset)
{
	if (err == -EPIPE || err == -EINTR)
		return KB_TURN_LATER;
	return kb_store_fail(err, "cannot read its device at offset %" PRId64 ": %s", offset,
			     strerror(-err));
}

static int seek(struct kb_turn *turn, int64_t offset)
{
	struct kb_session *s = turn->session;

	if (turn->device < 0) {
		char *root = kb_device_root();

		turn->device = kb_source_open(root, &s->topic, s->folder.partition);
		free(root);
	}
	if (turn->device < 0)
		return turn->device;
	return lseek(turn->device, offset, SEEK_SET) < 0 ? -errno : 0;
}

int kb_turn_log_has(struct kb_turn *turn, const struct kb_tier_object *object)
{
	uint8_t fingerprint[KB_TIER_FINGERPRINT_LEN];
	ssize_t n;

	if (object->last_batch < turn->log.local_start || object->last_batch == object->end ||
	    object->last_batch >= turn->log.stable_end)
		return 0;
	n = seek(turn, object->last_batch) ?:
	    kb_source_read(turn->device, &turn->buffer, 0, KBR_BATCH_HEADER_LEN,
			   object->last_batch + 1);
	if (n <= 0)
		return n ? fail_device((int)n, object->last_batch) : 0;
	kb_tier_fingerprint(turn->session->folder.store, turn->buffer.data, fingerprint);
	return !memcmp(fingerprint, object->fingerprint, sizeof(fingerprint));
}

/* Adds the @len bytes that were read behind the object's. */
static int take_batches(struct kb_tier_object *object, const uint8_t *data, size_t len)
{
	size_t stop = object->bytes + len;
	struct kbr_batch batch;

	while (object->bytes < stop) {
		size_t left = stop - object->bytes;

		if (kbr_batch_decode(&batch, data + object->bytes, left) || batch.size > left)
			return -EBADMSG;
		/* The log start can lie inside a batch. */
		if (!object->bytes && batch.base_offset < object->first)
			object->first = batch.base_offset;
		object->end = kbr_batch_last_offset(&batch) + 1;
		object->bytes += batch.size;
	}
	return 0;
}

/* Producers can run between the slices. A batch that is larger than one is read by itself. */
static ssize_t read_slice(struct kb_turn *turn, size_t used, int64_t goal)
{
	ssize_t n = -EMSGSIZE;

	if (used + SLICE_BYTES < BATCH_BYTES)
		n = kb_source_read(turn->device, &turn->buffer, used, used + SLICE_BYTES, goal);
	return n == -EMSGSIZE ?
	       kb_source_read(turn->device, &turn->buffer, used, BATCH_BYTES, goal) : n;
}

/* Reads from the object's first offset on. Returns 1 if it is full, 0, or a negative errno. */
static int fill(struct kb_turn *turn, struct kb_tier_object *object)
{
	int64_t goal = turn->log.stable_end;
	ssize_t n = seek(turn, object->first);

	object->end = object->first;
	while (!n && object->end < goal) {
		n = read_slice(turn, object->bytes, goal);
		if (n > 0)
			n = take_batches(object, turn->buffer.data, (size_t)n);
		else if (!n)
			object->end = goal;
	}
	/* The next turn meets an error again. */
	if (n && object->bytes && n != -EBADMSG)
		return 1;
	return n ? fail_device((int)n, object->end) : 0;
}

/* A device skips deleted records like aborted ones, but an object must not cover them. */
static bool skip_deleted(const struct kb_turn *turn, struct kb_tier_object *object)
{
	struct kbr_batch batch = { .base_offset = object->end };

	if (object->bytes)
		kbr_batch_decode(&batch, turn->buffer.data, object->bytes);
	if (turn->log.start > object->first)
		object->first = turn->log.start < batch.base_offset ? turn->log.start :
				batch.base_offset;
	return object->first < object->end;
}

static int store_object(struct kb_turn *turn, struct kb_tier_object *object)
{
	const struct kb_tier_folder *folder = &turn->session->folder;
	struct kb_buffer *buffer = &turn->buffer;

	/* A single batch can fill the buffer. */
	if (buffer->room < object->bytes + TAIL_BYTES) {
		buffer->room = object->bytes + TAIL_BYTES;
		buffer->data = kb_realloc(buffer->data, buffer->room);
	}
	turn->session->used_generation = object->writer.generation;
	object->uploaded_ms = kb_now_ms();
	return kb_tier_object_describe(folder->store, buffer->data, object) ?:
	       kb_tier_object_write(folder, object, buffer);
}

/* A log that was cut within the epoch may have grown again before anybody has seen that. */
static int check_last(struct kb_turn *turn)
{
	struct kb_session *s = turn->session;
	int ret;

	if (s->last.last_batch < turn->log.local_start || s->last.last_batch == s->last.end)
		return 0;
	ret = kb_turn_log_has(turn, &s->last);
	if (ret)
		return ret < 0 ? ret : 0;
	/* Local retention may have removed the batch meanwhile. */
	ret = kb_turn_look(turn);
	if (ret || s->last.last_batch < turn->log.local_start)
		return ret;
	pthread_mutex_lock(&s->lock);
	kb_session_doubt(s);
	pthread_mutex_unlock(&s->lock);
	return KB_TURN_LATER;
}

int kb_turn_upload(struct kb_turn *turn)
{
	struct kb_session *s = turn->session;
	struct kb_tier_object object = { .writer = s->writer, .branch = s->branch };
	int full, err = check_last(turn);

	if (err)
		return err;
	pthread_mutex_lock(&s->lock);
	object.first = s->end > turn->log.local_start ? s->end : turn->log.local_start;
	pthread_mutex_unlock(&s->lock);
	if (object.first >= turn->log.stable_end)
		return 0;
	full = fill(turn, &object);
	/* The batches are the session's only if the broker has led the partition all the time. */
	err = kb_turn_check_owner(turn, KB_TIER_TO_WRITE) ?: kb_turn_look(turn) ?:
	      full < 0 ? full : 0;
	if (err || !skip_deleted(turn, &object))
		return err;
	/* The second check shows that the object has not gone to a bare mount point. */
	err = store_object(turn, &object) ?: kb_turn_check_owner(turn, KB_TIER_TO_WRITE) ?:
	      kb_turn_remember_branch(turn);
	if (err)
		return err;
	pthread_mutex_lock(&s->lock);
	kb_tier_index_add(&s->index, &object);
	if (s->doubts == turn->doubts) {
		s->end = object.end;
		s->last = object;
		if (!full)
			s->unsaved_ms = 0;
		kb_session_report(s);
	}
	pthread_mutex_unlock(&s->lock);
	return full;
}
