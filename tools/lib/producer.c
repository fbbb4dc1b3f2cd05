// SPDX-License-Identifier: LGPL-2.1-or-later
/*
 * The producer: choosing partitions, collecting records in batches, and flushing.
 * sender.c writes the batches.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/limits.h>
#include <linux/minmax.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <kbroker/producer.h>

#include "base/limits.h"
#include "codec/batch.h"
#include "codec/record_build.h"
#include "lib.h"
#include "producer.h"
#include "round.h"

/* The least memory with which a batch begins */
#define KBL_BATCH_BYTES_FIRST	1024
/* Batches are kept for reuse while their memory is at most this multiple of the peak backlog. */
#define KBL_BATCH_SLACK		3

static u64 kbl_producer_random(struct kbroker_producer *p)
{
	/* xorshift: enough to spread partitions */
	p->random ^= p->random << 13;
	p->random ^= p->random >> 7;
	p->random ^= p->random << 17;
	return p->random;
}

/* Another sticky partition than this one, if there is another */
static void kbl_producer_unstick(struct kbroker_producer *p)
{
	if (p->era.partitions > 1)
		p->sticky = (p->sticky + 1 + kbl_producer_random(p) % (p->era.partitions - 1)) %
			    p->era.partitions;
}

void kbl_pbatch_free(struct kbl_pbatch *b)
{
	if (!b)
		return;
	kbroker_batch_free(b->batch);
	free(b->opaques);
	free(b);
}

/* Memory that goes back to the system and comes again costs more than filling it does. */
void kbl_producer_recycle(struct kbroker_producer *p, struct kbl_pbatch *b)
{
	if (b->batch->size > p->batch_bytes ||
	    p->held_bytes / KBL_BATCH_SLACK > p->peak_bytes + p->batch_bytes) {
		p->held_bytes -= b->batch->size;
		kbl_pbatch_free(b);
		return;
	}
	kbroker_batch_reset(b->batch);
	b->next = p->free;
	p->free = b;
}

/* The more partitions there are, the smaller a batch begins. */
static struct kbl_pbatch *kbl_producer_get_batch(struct kbroker_producer *p, size_t need)
{
	struct kbl_pbatch *b = p->free;
	size_t size;

	if (b && need <= p->batch_bytes) {
		p->free = b->next;
		return b;
	}
	size = max_t(size_t, p->batch_bytes / p->era.partitions, KBL_BATCH_BYTES_FIRST);
	size = min(size, p->batch_bytes);
	size = max(size, need);
	b = calloc(1, sizeof(*b));
	if (!b || kbroker_batch_new(&b->batch, size, KBROKER_CODEC_NONE, KBROKER_LEVEL_DEFAULT)) {
		free(b);
		return NULL;
	}
	p->held_bytes += size;
	return b;
}

/* Doubles the memory of @batch. Returns 0, -ENOMEM, or -ENOSPC if it has its full size. */
static int kbl_producer_grow_batch(struct kbroker_producer *p, struct kbroker_batch *batch)
{
	size_t before = batch->size;
	int err;

	if (before >= p->batch_bytes)
		return -ENOSPC;
	err = kbl_batch_grow(batch, min(2 * before, p->batch_bytes));
	p->held_bytes += batch->size - before;
	return err;
}

void kbl_producer_seal(struct kbroker_producer *p, struct kbl_pbatch *b)
{
	if (b->prev)
		b->prev->next = b->next;
	else
		p->open = b->next;
	if (b->next)
		b->next->prev = b->prev;
	else
		p->open_tail = b->prev;
	b->prev = NULL;
	p->filling[b->partition] = NULL;
	if (p->sticky == b->partition)
		kbl_producer_unstick(p);
	kbl_queue_push(&p->ready, b);
}

static void kbl_producer_seal_all(struct kbroker_producer *p)
{
	while (p->open)
		kbl_producer_seal(p, p->open);
	kbl_event_signal(&p->work);
}

noinline void kbl_producer_follow(struct kbroker_producer *p)
{
	struct kbl_pbatch **filling;
	struct kbroker_info info;

	p->asked = kbl_tick_ms();
	if (p->pinned || kbl_outlet_info(&p->outlet, &info) || info.partitions <= p->era.partitions)
		return;
	filling = calloc(info.partitions, sizeof(*filling));
	if (!filling)
		return;
	kbl_producer_seal_all(p);
	free(p->filling);
	p->filling = filling;
	__atomic_store_n(&p->era.partitions, info.partitions, __ATOMIC_RELAXED);
}

static bool kbl_producer_has(struct kbroker_producer *p, u32 partition)
{
	if (likely(partition < p->era.partitions))
		return true;
	kbl_producer_follow(p);
	return partition < p->era.partitions;
}

static struct kbl_pbatch *kbl_producer_open_batch(struct kbroker_producer *p, u32 partition,
						  size_t need, bool same_time)
{
	struct kbl_pbatch *b = kbl_producer_get_batch(p, need);

	if (!b)
		return NULL;
	b->partition = partition;
	b->number = p->created++;
	/* All open batches are due together, so that they share a sync. */
	if (!p->open)
		p->deadline = kbl_monotonic_ms() + p->config.linger_ms;
	if (!p->open || !same_time)
		p->time = kbl_now_ms();
	b->era = p->era;
	b->perhaps_stored = false;
	b->error = 0;
	b->offset = -1;
	b->next = NULL;
	b->prev = p->open_tail;
	if (p->open_tail)
		p->open_tail->next = b;
	else
		p->open = b;
	p->open_tail = b;
	p->filling[partition] = b;
	/* the thread may have been waiting for nothing, or for a later deadline */
	if (p->open == b)
		kbl_event_signal(&p->work);
	return b;
}

static bool kbl_producer_sticks(const struct kbroker_producer *p,
				const struct kbroker_message *message)
{
	return message->partition == KBROKER_PARTITION_ANY &&
	       (p->config.partitioner == KBROKER_PARTITIONER_STICKY ||
		(!message->key && p->config.partitioner != KBROKER_PARTITIONER_ROUND_ROBIN));
}

static int kbl_producer_choose(struct kbroker_producer *p, const struct kbroker_message *message,
			       u32 *partition)
{
	if (kbl_producer_sticks(p, message)) {
		*partition = p->sticky;
	} else if (message->partition != KBROKER_PARTITION_ANY) {
		if (!kbl_producer_has(p, (u32)message->partition))
			return -ERANGE;
		*partition = message->partition;
	} else if (p->config.partitioner == KBROKER_PARTITIONER_ROUND_ROBIN) {
		*partition = p->turn;
		p->turn = p->turn + 1 == p->era.partitions ? 0 : p->turn + 1;
	} else {
		/* the hash reads all of it */
		if (message->key_len > S32_MAX)
			return -EINVAL;
		*partition = kbroker_partition_of(p->config.partitioner, message->key,
						  message->key_len, p->era.partitions);
	}
	return 0;
}

static int kbl_pbatch_remember(struct kbl_pbatch *b, void *opaque)
{
	size_t count = b->batch->builder.count;

	if (count >= b->opaques_max) {
		size_t max = b->opaques_max ? 2 * b->opaques_max : 64;
		void **opaques = realloc(b->opaques, max * sizeof(*opaques));

		if (!opaques)
			return -ENOMEM;
		b->opaques = opaques;
		b->opaques_max = max;
	}
	b->opaques[count] = opaque;
	return 0;
}

static int kbl_pbatch_add(struct kbroker_producer *p, struct kbl_pbatch *b,
			  const struct kbr_record *rec, void *opaque)
{
	struct kbr_batch_builder *builder = &b->batch->builder;
	size_t before = builder->len;
	int err;

	if (p->config.delivered) {
		err = kbl_pbatch_remember(b, opaque);
		if (err)
			return err;
	}
	while ((err = kbr_batch_builder_add(builder, rec)) == -ENOSPC) {
		err = kbl_producer_grow_batch(p, b->batch);
		if (err)
			break;
	}
	if (err)
		return err;
	p->waiting_bytes += builder->len - before;
	p->stats.waiting++;
	return 0;
}

/* kbl_pbatch_add_alike() with headers; 0: nothing was added */
static noinline size_t kbl_pbatch_add_headers(struct kbl_pbatch *b,
					      const struct kbroker_message *message, s64 timestamp)
{
	return kbr_batch_builder_add_alike(&b->batch->builder, timestamp, message->key,
					   message->key_len, message->value, message->value_len,
					   message->headers, message->headers_len,
					   message->headers_count);
}

/*
 * The same for a record like the one before it; false: nothing was added. In line: what each
 * record passes through costs as much as what is done to it.
 */
static __always_inline bool kbl_pbatch_add_alike(struct kbroker_producer *p, struct kbl_pbatch *b,
						 const struct kbroker_message *message,
						 s64 timestamp, void *opaque)
{
	size_t size;

	if (p->config.delivered && unlikely(kbl_pbatch_remember(b, opaque)))
		return false;
	if (unlikely(message->headers_len || message->headers_count))
		size = kbl_pbatch_add_headers(b, message, timestamp);
	else if (message->key || unlikely(message->key_len))
		size = kbr_batch_builder_add_alike(&b->batch->builder, timestamp, message->key,
						   message->key_len, message->value,
						   message->value_len, NULL, 0, 0);
	else	/* the same, compiled for a null key */
		size = kbr_batch_builder_add_alike(&b->batch->builder, timestamp, NULL, 0,
						   message->value, message->value_len, NULL, 0, 0);
	if (unlikely(!size))
		return false;
	p->waiting_bytes += size;
	p->stats.waiting++;
	return true;
}

/* The batch that was open is full, or there was none: begin another one */
static int kbl_producer_add_new(struct kbroker_producer *p, u32 partition, struct kbr_record *rec,
				s64 wanted, void *opaque)
{
	size_t need = KBR_BATCH_HEADER_LEN + kbr_record_size(rec, 0, 0);
	struct kbl_pbatch *b;
	int err;

	if (need > p->batch_bytes_max)
		return -EMSGSIZE;
	b = kbl_producer_open_batch(p, partition, need, wanted == KBROKER_TIME_SAME);
	if (!b)
		return -ENOMEM;
	if (wanted <= KBROKER_TIME_SAME)
		rec->timestamp = p->time;
	err = kbl_pbatch_add(p, b, rec, opaque);
	/* one that holds nothing must not be sent */
	if (err) {
		p->open_tail = b->prev;
		if (b->prev)
			b->prev->next = NULL;
		else
			p->open = NULL;
		p->filling[partition] = NULL;
		kbl_producer_recycle(p, b);
	}
	return err;
}

/* Waits for room; an error if there is nothing to wait for any more */
static int kbl_producer_wait_room(struct kbroker_producer *p)
{
	while (p->waiting_bytes >= p->config.buffer_bytes && !p->closing) {
		p->blocked++;
		kbl_event_signal(&p->work);
		kbl_event_wait(&p->done, &p->lock, -1);
		p->blocked--;
	}
	return p->closing ? -EPIPE : 0;
}

static int kbl_producer_take_error(struct kbroker_producer *p)
{
	int err = p->error;

	p->error = 0;
	return err;
}

/* Before a record is added: return an earlier record's error, wait for buffer space, and fail if closed. */
static int kbl_producer_check(struct kbroker_producer *p)
{
	if (p->error)
		return kbl_producer_take_error(p);
	return kbl_producer_wait_room(p);
}

/* Any record, to the partition that was chosen */
static noinline int kbl_producer_add(struct kbroker_producer *p,
				     const struct kbroker_message *message, s64 timestamp,
				     u32 partition, void *opaque)
{
	struct kbl_pbatch *b;
	struct kbr_record rec;
	int err;

	if (!kbl_message_to_record(message, &rec))
		return -EINVAL;
	rec.timestamp = timestamp;
	for (;;) {
		b = p->filling[partition];
		if (!b)
			return kbl_producer_add_new(p, partition, &rec, message->timestamp, opaque);
		err = kbl_pbatch_add(p, b, &rec, opaque);
		if (err != -ENOSPC)
			return err;
		kbl_producer_seal(p, b);
		kbl_event_signal(&p->work);
		/* a sticky record goes where the next ones go */
		if (kbl_producer_sticks(p, message))
			partition = p->sticky;
	}
}

int kbroker_producer_send(struct kbroker_producer *p, const struct kbroker_message *message,
			  void *opaque)
{
	const bool now = message->timestamp == KBROKER_TIME_NOW;
	s64 timestamp = now ? kbl_tick_ms() : message->timestamp;
	struct kbl_pbatch *b;
	u32 partition;
	int err = 0;

	kbl_lock(&p->lock);
	if (unlikely(p->error || p->closing || p->waiting_bytes >= p->config.buffer_bytes))
		err = kbl_producer_check(p);
	/* Ask after each rest, and then once in a tick. The thread asks if no clock is read here. */
	if (unlikely(!p->open || (now && timestamp > p->asked)))
		kbl_producer_follow(p);
	if (likely(!err))
		err = kbl_producer_choose(p, message, &partition);
	if (likely(!err)) {
		b = p->filling[partition];
		/* the clock of ticks may be behind the one that a batch began with */
		if (now && timestamp > p->time)
			p->time = timestamp;
		if (now || timestamp == KBROKER_TIME_SAME)
			timestamp = p->time;
		if (unlikely(!b || !kbl_pbatch_add_alike(p, b, message, timestamp, opaque)))
			err = kbl_producer_add(p, message, timestamp, partition, opaque);
	}
	kbl_unlock(&p->lock);
	if (unlikely(err))
		kbl_outlet_fail_transaction(&p->outlet);
	return err;
}

/* Number of the oldest batch that was not delivered */
static u64 kbl_producer_oldest(const struct kbroker_producer *p)
{
	u64 oldest = p->sending;
	const struct kbl_pbatch *b;

	for (b = p->ready.head; b; b = b->next)
		if (b->number < oldest)
			oldest = b->number;
	/* open ones are in order */
	if (p->open && p->open->number < oldest)
		oldest = p->open->number;
	return oldest;
}

int kbroker_producer_flush(struct kbroker_producer *p, int timeout_ms)
{
	s64 end = timeout_ms < 0 ? -1 : kbl_monotonic_ms() + timeout_ms;
	int err = 0;
	u64 target;

	kbl_lock(&p->lock);
	target = p->created;
	kbl_producer_seal_all(p);
	while (!err && kbl_producer_oldest(p) < target)
		if (!kbl_event_wait(&p->done, &p->lock, end))
			err = -ETIMEDOUT;
	if (!err)
		err = kbl_producer_take_error(p);
	kbl_unlock(&p->lock);
	return err;
}

void kbroker_producer_set_gapless(struct kbroker_producer *p)
{
	p->gapless = true;
}

void kbroker_producer_resume(struct kbroker_producer *p)
{
	kbl_lock(&p->lock);
	kbl_producer_seal_all(p);
	p->era.resumes++;
	kbl_unlock(&p->lock);
}

void kbroker_producer_stop_waiting(struct kbroker_producer *p)
{
	__atomic_store_n(&p->impatient, true, __ATOMIC_RELAXED);
}

void kbroker_producer_abandon(struct kbroker_producer *p)
{
	/* A thread of the parent may have held any lock at the fork. */
	if (p->outlet.fd >= 0)
		close(p->outlet.fd);
	p->outlet.fd = -1;
}

uint32_t kbroker_producer_partitions(const struct kbroker_producer *p)
{
	return __atomic_load_n(&p->era.partitions, __ATOMIC_RELAXED);
}

void kbroker_producer_stats(struct kbroker_producer *p, struct kbroker_producer_stats *stats)
{
	kbl_lock(&p->lock);
	*stats = p->stats;
	kbl_unlock(&p->lock);
}

static void kbl_producer_free(struct kbroker_producer *p)
{
	struct kbl_pbatch *b;

	kbl_outlet_close(&p->outlet);
	while ((b = p->free)) {
		p->free = b->next;
		kbl_pbatch_free(b);
	}
	kbl_round_free(p->round);
	free(p->filling);
	free(p->topic);
	free(p->mount);
	free(p);
}

int kbroker_producer_close(struct kbroker_producer *p)
{
	int err;

	if (!p)
		return 0;
	err = kbroker_producer_flush(p, -1);
	kbl_lock(&p->lock);
	p->closing = true;
	kbl_event_broadcast(&p->done);
	kbl_event_signal(&p->work);
	kbl_unlock(&p->lock);
	pthread_join(p->thread, NULL);
	kbl_producer_free(p);
	return err;
}

/* Learns what the topic is, and that it may be written to */
static int kbl_producer_ask(struct kbroker_producer *p)
{
	struct kbroker_info info;
	int err;

	p->outlet.topic = (struct kbl_comeback){ .mount = p->mount, .topic = p->topic };
	p->outlet.acks = p->config.acks;
	p->outlet.waits = p->config.flags & KBROKER_OPEN_WAIT;
	err = kbl_outlet_open(&p->outlet, true);
	if (!err)
		err = kbl_outlet_info(&p->outlet, &info);
	if (err)
		return err;
	if (!info.partitions || info.batch_bytes_max <= KBR_BATCH_HEADER_LEN)
		return -EPROTO;
	p->era.partitions = info.partitions;
	p->batch_bytes_max = info.batch_bytes_max < KBR_BATCH_BYTES_MAX ? info.batch_bytes_max :
			     KBR_BATCH_BYTES_MAX;
	p->batch_bytes = p->config.batch_bytes < p->batch_bytes_max ? p->config.batch_bytes :
			 p->batch_bytes_max;
	return 0;
}

static int kbl_producer_init(struct kbroker_producer *p, const char *topic)
{
	int err;

	p->topic = strdup(topic);
	if (p->config.mount)
		p->mount = strdup(p->config.mount);
	if (!p->topic || (p->config.mount && !p->mount))
		return -ENOMEM;
	p->config.mount = NULL;
	err = kbl_producer_ask(p);
	if (err)
		return err;
	p->filling = calloc(p->era.partitions, sizeof(*p->filling));
	if (!p->filling)
		return -ENOMEM;
	p->sending = U64_MAX;
	p->random = ((u64)kbl_now_ms() * 0x9e3779b97f4a7c15ull ^ (u64)getpid() << 32) | 1;
	p->sticky = kbl_producer_random(p) % p->era.partitions;
	return kbl_round_new(p);
}

static int kbl_producer_start(struct kbroker_producer *p)
{
	sigset_t all, before;
	int err;

	/* signals are for the program's threads; this one must not be interrupted */
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	err = pthread_create(&p->thread, NULL, kbl_sender_run, p);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	return -err;
}

static bool kbl_producer_config_ok(const struct kbroker_producer_config *c)
{
	return !(c->flags & ~(uint64_t)(KBROKER_OPEN_WAIT | KBROKER_OPEN_FOLLOW)) &&
	       c->acks >= -1 && c->acks <= 1 &&
	       kbroker_codec_name(c->codec) && kbroker_partitioner_name(c->partitioner) &&
	       c->linger_ms >= 0 && c->batch_bytes > KBR_BATCH_HEADER_LEN &&
	       c->batch_bytes <= KBR_BATCH_BYTES_MAX && c->buffer_bytes;
}

int kbroker_producer_open(struct kbroker_producer **producer, const char *topic,
			  const struct kbroker_producer_config *config)
{
	struct kbroker_producer_config own = KBROKER_PRODUCER_CONFIG_INIT;
	struct kbroker_producer *p;
	int err;

	if (!kbl_config_copy(&own, config, sizeof(own)) || !kbl_producer_config_ok(&own))
		return -EINVAL;
	p = calloc(1, sizeof(*p));
	if (!p)
		return -ENOMEM;
	p->config = own;
	p->outlet.fd = -1;
	/* A callback may use the partition as the index of an array that does not grow. */
	p->pinned = own.delivered && !(own.flags & KBROKER_OPEN_FOLLOW);

	err = kbl_producer_init(p, topic);
	if (!err)
		err = kbl_producer_start(p);
	if (err) {
		kbl_producer_free(p);
		return err;
	}
	*producer = p;
	return 0;
}
