// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The threads that answer the broker's jobs. The broker caches the answers, so each job reads its
 * blocks from the store.
 *
 * The broker repeats a job at once after EAGAIN. A job that cannot be done is therefore parked,
 * without a thread, until its session has loaded or the main thread comes round.
 */
#include <errno.h>
#include <string.h>
#include <sys/param.h>
#include <sys/uio.h>
#include <unistd.h>

#include "backup/format/batches.h"
#include "kbroker.h"
#include "tier/session.h"
#include "tier/table.h"

/* Records count as lost only if the folder was listed so shortly before the job. */
#define FRESH_MS	2000
/* A search for the largest timestamp reads at most this many objects, and blocks of each. */
#define NEWEST_TRIES	3

/**
 * struct reading - a job in progress
 * @service: the service
 * @job: the job
 * @began_ms: when it was taken
 * @session: its partition
 * @buffer: for one object
 * @len: the size of the batches that were read into @buffer
 * @piece: the piece that was chosen, or the hole that was met, up to the job's end. A read of
 *	blocks narrows it down to them
 * @object: the object of that piece
 * @answer: the result
 * @parts: the answer, batches and a filler
 * @filler: room for that
 */
struct reading {
	struct kb_tier_service *service;
	struct kbroker_tier_job job;
	int64_t began_ms;
	struct kb_session *session;
	struct kb_buffer buffer;
	size_t len;
	struct kb_tier_piece piece;
	struct kb_tier_object object;
	struct kbroker_tier_answer answer;
	struct iovec parts[3];
	uint8_t filler[KB_TIER_FILLER_LEN];
};

static void park(struct kb_tier_service *service, uint64_t id, const struct kb_session *session)
{
	pthread_mutex_lock(&service->lock);
	service->parked = kb_realloc(service->parked,
				     (service->parked_count + 1) * sizeof(*service->parked));
	service->parked[service->parked_count++] = (struct kb_parked_job) { id, session };
	pthread_mutex_unlock(&service->lock);
}

void kb_tier_unpark(struct kb_tier_service *service, const struct kb_session *session)
{
	size_t left = 0, i;

	pthread_mutex_lock(&service->lock);
	for (i = 0; i < service->parked_count; i++) {
		struct kb_parked_job job = service->parked[i];
		struct kbroker_tier_answer answer = { .id = job.id, .error = EAGAIN };

		if ((session && job.session != session) ||
		    (write(service->fd, &answer, sizeof(answer)) < 0 && errno == ENOMEM))
			service->parked[left++] = job;
	}
	service->parked_count = left;
	pthread_mutex_unlock(&service->lock);
}

/* Chooses the piece that has @offset. Returns 0, -ENOENT for a hole, or -EAGAIN. */
static int choose(struct reading *r, int64_t offset)
{
	const struct kb_session *s = r->session;
	const struct kb_tier_index *index = &s->index;
	size_t i = kb_tier_index_seek(index, offset);
	int err = 0;

	if (!s->listed)
		return -EAGAIN;
	if (i < index->piece_count && index->pieces[i].first <= offset) {
		r->piece = index->pieces[i];
		r->object = index->objects[r->piece.object];
	} else {
		r->piece.first = i ? index->pieces[i - 1].end : 0;
		r->piece.end = i < index->piece_count ? index->pieces[i].first : r->job.end;
		err = -ENOENT;
	}
	if (r->piece.end > r->job.end)
		r->piece.end = r->job.end;
	return err;
}

/* A listing can be outdated by a deletion or by a repair. Returns -EBADMSG or -EAGAIN. */
static int confirm_loss(struct reading *r, bool is_hole)
{
	struct kb_session *s = r->session;

	if (r->piece.end <= s->log.start || s->loaded_ms > r->began_ms)
		return -EAGAIN;
	if (!s->compared || r->began_ms - s->loaded_ms > FRESH_MS) {
		s->reload = true;
		kb_tier_schedule(s);
		return -EAGAIN;
	}
	if (!is_hole && (s->damaged.end <= s->log.start || r->piece.first < s->damaged.first))
		s->damaged = r->piece;
	kb_session_report(s);
	r->answer.first = r->piece.first > r->job.start ? r->piece.first : r->job.start;
	r->answer.end = r->piece.end;
	return -EBADMSG;
}

static int read_whole(struct reading *r)
{
	r->len = kb_tier_batch_bytes(&r->object);
	return kb_tier_object_read(&r->session->folder, &r->object, &r->buffer);
}

static int read_table(struct reading *r, struct kb_tier_table *table)
{
	int err;

	if (kb_tier_table_recall(&r->object, table))
		return 0;
	err = kb_tier_table_read(&r->session->folder, &r->object, table);
	if (!err)
		kb_tier_table_remember(&r->object, table);
	return err;
}

/* The blocks before a damaged one can still be read, so a loss is always that of the first one. */
static int read_blocks(struct reading *r, const struct kb_tier_table *table,
		       struct kb_tier_span span)
{
	const struct kb_tier_folder *folder = &r->session->folder;
	int err;

	while ((err = kb_tier_span_read(folder, &r->object, table, span, &r->buffer)) == -EBADMSG &&
	       span.to - span.from > 1)
		span.to = (span.from + span.to) / 2;
	if (err && err != -EBADMSG)
		return err;
	r->len = kb_tier_block_at(table, span.to) - kb_tier_block_at(table, span.from);
	if (span.from)
		r->piece.first = MAX(r->piece.first, table->blocks[span.from - 1].end);
	r->piece.end = MIN(r->piece.end, table->blocks[span.to - 1].end);
	return err;
}

/* One request for all of an object is cheaper than two for most of it. */
static bool wants_most(const struct reading *r, size_t bytes)
{
	int64_t offsets = r->object.end - r->object.first;
	size_t len = kb_tier_batch_bytes(&r->object);

	return len <= KB_TIER_BLOCK_BYTES ||
	       (len <= bytes && r->piece.end - r->job.key >= offsets - offsets / 8);
}

static int read_from_key(struct reading *r)
{
	size_t bytes = r->job.max_bytes ?: KBROKER_TIER_CHUNK_BYTES;
	struct kb_tier_table table;
	int err;

	if (!r->object.branch.id || wants_most(r, bytes)) {
		err = read_whole(r);
		if (err != -EBADMSG || !r->object.branch.id)
			return err;
	}
	return read_table(r, &table) ?:
	       read_blocks(r, &table, kb_tier_table_span(&table, r->job.key, r->piece.end, bytes));
}

/* Reads the first block from @offset on that may have the job's time; nothing if there is none. */
static int read_from_time(struct reading *r, int64_t offset)
{
	struct kb_tier_table table;
	struct kb_tier_span span;
	int err;

	if (!r->object.branch.id || kb_tier_batch_bytes(&r->object) <= KB_TIER_BLOCK_BYTES)
		return read_whole(r);
	err = read_table(r, &table);
	if (err)
		return err;
	span = kb_tier_table_span(&table, offset, r->piece.end, SIZE_MAX);
	for (size_t i = span.from; i < span.to; i++)
		if (table.blocks[i].newest_ms >= r->job.key)
			return read_blocks(r, &table, (struct kb_tier_span) { i, i + 1 });
	r->len = 0;
	return 0;
}

/* Takes note of the result of reading the piece. Returns 0, -EBADMSG or -EAGAIN. */
static int settle(struct reading *r, int err)
{
	struct kb_session *s = r->session;
	bool lost = kb_run_is_lost(s->folder.store, err);

	pthread_mutex_lock(&s->lock);
	kb_session_note(s, KB_SESSION_READ, lost ? 0 : err);
	if (lost) {
		err = confirm_loss(r, false);
	} else if (err) {
		s->read_failed_ms = kb_mono_ms();
		err = -EAGAIN;
	} else if (r->len && r->piece.first < s->damaged.end && s->damaged.first < r->piece.end) {
		s->damaged = (struct kb_tier_piece) { 0 };
	}
	pthread_mutex_unlock(&s->lock);
	return err;
}

/* A batch that spans the end of the piece is from another history, and cannot be sent in part. */
static int clip_piece(struct reading *r, struct kb_tier_clip *clip)
{
	*clip = kb_tier_clip(r->buffer.data, r->len, r->piece.first, r->piece.end);
	if (r->job.key >= clip->cut) {
		r->piece.first = clip->cut;
		return -EBADMSG;
	}
	r->piece.end = clip->cut;
	return 0;
}

static int read_records(struct reading *r)
{
	struct kb_session *s = r->session;
	struct kb_tier_clip clip = { 0 };
	struct kbr_batch batch;
	uint8_t *data;
	size_t at;
	int err;

	pthread_mutex_lock(&s->lock);
	err = choose(r, r->job.key);
	if (err == -ENOENT)
		err = confirm_loss(r, true);
	pthread_mutex_unlock(&s->lock);
	err = err ?: settle(r, read_from_key(r) ?: clip_piece(r, &clip));
	if (err)
		return err;
	data = r->buffer.data + clip.at;
	r->answer.first = r->piece.first;
	r->answer.end = r->piece.end;
	for (at = 0; at < clip.len; at += batch.size) {
		kbr_batch_decode(&batch, data + at, clip.len - at);
		kbr_batch_stamp(data + at, batch.base_offset, -1);
		if (batch.base_offset < r->answer.first)
			r->answer.first = batch.base_offset;
	}
	r->parts[1] = (struct iovec) { data, clip.len };
	if (clip.end < r->piece.end) {
		kb_tier_filler(r->filler, clip.end, r->piece.end);
		kbr_batch_decode(&batch, r->filler, sizeof(r->filler));
		kbr_batch_stamp(r->filler, batch.base_offset, -1);
		r->parts[2] = (struct iovec) { r->filler, sizeof(r->filler) };
	}
	return 0;
}

static int take_record(void *arg, const struct kbr_batch *batch, const struct kbr_record *rec)
{
	struct reading *r = arg;

	(void)batch;
	if (rec->timestamp < r->job.key)
		return 0;
	r->answer.first = rec->offset;
	r->answer.timestamp = rec->timestamp;
	return 1;
}

/* A lost range cannot have the record if a later object is older than the job's time. */
static bool is_before_time(const struct reading *r)
{
	const struct kb_tier_index *index = &r->session->index;
	size_t i = kb_tier_index_seek(index, r->piece.end);
	int64_t newest_ms;

	if (i == index->piece_count)
		return false;
	newest_ms = index->objects[index->pieces[i].object].newest_ms;
	return newest_ms && newest_ms < r->job.key;
}

/* Chooses the first piece from *@offset on that may have the record. Returns 1 if there is none. */
static int choose_by_time(struct reading *r, int64_t *offset)
{
	struct kb_session *s = r->session;
	int err = 1;

	pthread_mutex_lock(&s->lock);
	for (; *offset < r->job.end; *offset = r->piece.end) {
		err = choose(r, *offset);
		if (err == -ENOENT && !is_before_time(r))
			err = confirm_loss(r, true);
		if (err ? err != -ENOENT : r->object.newest_ms >= r->job.key)
			break;
		err = 1;
	}
	pthread_mutex_unlock(&s->lock);
	return err;
}

static int search_time(struct reading *r)
{
	int64_t offset = r->job.start;
	int ret;

	r->answer.first = -1;
	r->answer.timestamp = -1;
	while (!(ret = choose_by_time(r, &offset) ?: settle(r, read_from_time(r, offset)))) {
		ret = kb_batches_walk(r->buffer.data, r->len, offset, r->piece.end, take_record, r);
		if (ret > 0)
			break;
		if (ret == -ENOMEM)
			return -EAGAIN;
		if (ret) {
			r->answer.first = offset;
			r->answer.end = r->piece.end;
			return -EBADMSG;
		}
		offset = r->piece.end;
	}
	return ret < 0 ? ret : 0;
}

/* Is @timestamp larger than that of the answer so far, or equal and at a lower @offset? */
static bool is_newest(const struct reading *r, int64_t timestamp, int64_t offset)
{
	return timestamp > r->answer.timestamp ||
	       (timestamp == r->answer.timestamp && offset < r->answer.first);
}

static int take_newest(void *arg, const struct kbr_batch *batch, const struct kbr_record *rec)
{
	struct reading *r = arg;

	(void)batch;
	if (is_newest(r, rec->timestamp, rec->offset)) {
		r->answer.first = rec->offset;
		r->answer.timestamp = rec->timestamp;
	}
	return 0;
}

/*
 * Chooses the piece after the one with the time *@newest_ms at *@offset, by falling time and then
 * by rising offset. Returns 1 if no further piece can improve the answer.
 */
static int choose_newest(struct reading *r, int64_t *newest_ms, int64_t *offset)
{
	int64_t best_ms = 0, best = -1, at, ms;
	int err = 0;

	pthread_mutex_lock(&r->session->lock);
	for (at = r->job.start; at < r->job.end && err != -EAGAIN; at = r->piece.end) {
		err = choose(r, at);
		ms = err ? -1 : r->object.newest_ms;
		if (ms > best_ms && (ms < *newest_ms || (ms == *newest_ms && at > *offset))) {
			best_ms = ms;
			best = at;
		}
	}
	if (err != -EAGAIN)
		err = best >= 0 && is_newest(r, best_ms, best) ? choose(r, best) : 1;
	pthread_mutex_unlock(&r->session->lock);
	*newest_ms = best_ms;
	*offset = best;
	return err;
}

/* Takes the result @err of a read, and searches its batches from @offset on. */
static int walk_newest(struct reading *r, int64_t offset, int err)
{
	err = settle(r, err);
	if (err)
		return err;
	err = kb_batches_walk(r->buffer.data, r->len, offset, r->piece.end, take_newest, r);
	if (!err)
		return 0;
	r->answer.first = offset;
	r->answer.end = r->piece.end;
	return err == -ENOMEM ? -EAGAIN : -EBADMSG;
}

/* Searches the piece from @offset on. Of its blocks, only the newest few are read. */
static int search_piece(struct reading *r, int64_t offset)
{
	const struct kb_tier_piece piece = r->piece;
	struct kb_tier_table table;
	struct kb_tier_span span;
	int err;

	if (!r->object.branch.id || kb_tier_batch_bytes(&r->object) <= KB_TIER_BLOCK_BYTES)
		return walk_newest(r, offset, read_whole(r));
	err = read_table(r, &table);
	if (err)
		return settle(r, err);
	span = kb_tier_table_span(&table, offset, piece.end, SIZE_MAX);
	for (int n = 0; n < NEWEST_TRIES && !err; n++) {
		size_t best = span.from;
		int64_t ms;

		for (size_t i = span.from; i < span.to; i++)
			if (table.blocks[i].newest_ms > table.blocks[best].newest_ms)
				best = i;
		ms = table.blocks[best].newest_ms;
		if (ms <= 0 || !is_newest(r, ms, best ? table.blocks[best - 1].end : offset))
			break;
		r->piece = piece;
		err = read_blocks(r, &table, (struct kb_tier_span) { best, best + 1 });
		err = walk_newest(r, offset, err);
		table.blocks[best].newest_ms = 0;
	}
	return err;
}

/* An object's time may be that of a marker or of a deleted record, so this can read several. */
static int search_newest(struct reading *r)
{
	int64_t newest_ms = INT64_MAX, offset = -1;
	int ret = 0;

	r->answer.first = -1;
	r->answer.timestamp = -1;
	for (int n = 0; n < NEWEST_TRIES && !ret; n++)
		ret = choose_newest(r, &newest_ms, &offset) ?: search_piece(r, offset);
	return ret < 0 ? ret : 0;
}

/* Returns whether the job has got its answer. */
static bool answer(struct reading *r)
{
	struct kb_session *s = r->session;
	int err = r->job.kind != KBROKER_TIER_TIME ? read_records(r) :
		  r->job.key == KBROKER_TIER_NEWEST ? search_newest(r) : search_time(r);

	if (err == -EAGAIN)
		return false;
	r->answer.id = r->job.id;
	r->answer.error = -err;
	r->parts[0] = (struct iovec) { &r->answer, sizeof(r->answer) };
	if (writev(r->service->fd, r->parts, ARRAY_SIZE(r->parts)) >= 0 || errno == ENOENT)
		return true;
	err = -errno;
	pthread_mutex_lock(&s->lock);
	kb_store_fail(err, "the broker refuses the records: %s", strerror(-err));
	kb_session_note(s, KB_SESSION_READ, err);
	s->read_failed_ms = kb_mono_ms();
	pthread_mutex_unlock(&s->lock);
	return false;
}

void *kb_tier_reader(void *arg)
{
	struct kb_tier_service *service = arg;

	while (!kb_interrupted()) {
		struct reading r = { .service = service };
		ssize_t n = read(service->fd, &r.job, sizeof(r.job));

		if (n < 0 && errno == EINTR)
			continue;
		if (n != sizeof(r.job))
			break;
		r.began_ms = kb_mono_ms();
		r.session = kb_session_find(service, r.job.topic_id, (int32_t)r.job.partition);
		r.buffer = kb_tier_buffer_borrow(service);
		if (!r.session || r.session->epoch != r.job.leader_epoch || !answer(&r))
			park(service, r.job.id, r.session);
		kb_tier_buffer_return(service, r.buffer);
		if (r.session)
			kb_session_put(r.session);
	}
	kb_tier_service_end(service);
	return NULL;
}
