// SPDX-License-Identifier: GPL-2.0-or-later
/* The leaders of a topic; see leaders.h. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "bench/leaders.h"
#include "codec/kafka_error.h"

#define AGAIN_US	20000
#define LATEST		(-1)

int kb_leaders_malformed(const struct kb_target *target)
{
	return kb_fail(EPROTO, NULL, "%s: a reply is malformed", target->name);
}

/* @brokers reads that array of a Metadata reply; false if broker @id is not in it. */
static bool find_broker(struct kbr_wire_reader *brokers, int32_t id, struct kb_address *address)
{
	bool found = false;
	int32_t n;

	for (n = kbr_get_count(brokers); n > 0; n--) {
		bool wanted = kbr_get_s32(brokers) == id && address;
		struct kbr_str host = kbr_get_string(brokers);
		int32_t port = kbr_get_s32(brokers);

		kbr_get_nullable_string(brokers);
		if (wanted && !kbr_str_copy(&host, address->host, sizeof(address->host))) {
			address->port = (uint16_t)port;
			found = true;
		}
	}
	return found;
}

/* Skip an array of brokers' ids; its length */
static int32_t count_ids(struct kbr_wire_reader *r)
{
	int32_t count = kbr_get_count(r), i;

	for (i = 0; i < count; i++)
		kbr_get_s32(r);
	return count;
}

static void read_topic(struct kbr_wire_reader *r, const struct kbr_wire_reader *brokers,
		       struct kb_leaders *leaders, int64_t partitions)
{
	int32_t n;

	for (n = 0; n < partitions; n++)
		leaders->of[n] = (struct kb_leader){ { .tls = leaders->bootstrap.tls }, .end = -1 };
	leaders->ready = 0;
	r->bad |= kbr_get_count(r) != 1;
	kbr_get_s16(r);
	kbr_get_string(r);
	kbr_get_bool(r);
	leaders->partitions = kbr_get_count(r);
	for (n = leaders->partitions; n > 0; n--) {
		struct kbr_wire_reader again = *brokers;
		int16_t code = kbr_get_s16(r);
		int32_t partition = kbr_get_s32(r), id = kbr_get_s32(r), replicas = count_ids(r);

		if (!partition)
			leaders->replicas = replicas;
		if (count_ids(r) != replicas || code || partition < 0 || partition >= partitions ||
		    leaders->of[partition].address.port)
			continue;
		leaders->of[partition].id = id;
		leaders->ready += find_broker(&again, id, &leaders->of[partition].address);
	}
}

int kb_leaders_ask(struct kb_target *target, const struct kb_load *load)
{
	struct kb_leaders *leaders = target->data;
	struct kbr_wire_reader r, brokers, again;
	struct kbr_wire_writer w;
	uint8_t *reply;

	kb_kafka_begin(&w, KBR_API_METADATA, 4);
	kbr_put_count(&w, !!load);
	if (load)
		kbr_put_string(&w, load->topic);
	kbr_put_bool(&w, false);
	if (kb_kafka_ask(&leaders->bootstrap, &w, &reply, &r))
		return KB_REFUSED;
	kbr_get_s32(&r);
	brokers = r;
	again = r;
	find_broker(&r, 0, NULL);
	kbr_get_nullable_string(&r);
	leaders->controller = leaders->bootstrap;
	find_broker(&again, kbr_get_s32(&r), &leaders->controller);
	if (load)
		read_topic(&r, &brokers, leaders, load->partitions);
	free(reply);
	return r.bad ? kb_leaders_malformed(target) : KB_OK;
}

/* Ask @leader for the ends of all its partitions. @code gets the error of one that has none. */
static int ask_ends(struct kb_target *target, const struct kb_load *load,
		    const struct kb_leader *leader, int16_t *code)
{
	struct kb_leaders *leaders = target->data;
	int32_t partition, count = 0;
	struct kbr_wire_writer w;
	struct kbr_wire_reader r;
	uint8_t *reply;
	size_t at;

	kb_kafka_begin(&w, KBR_API_LIST_OFFSETS, 1);
	kbr_put_s32(&w, -1);
	kbr_put_count(&w, 1);
	kbr_put_string(&w, load->topic);
	at = kbr_put_open_count(&w);
	for (partition = 0; partition < load->partitions; partition++) {
		if (leaders->of[partition].id != leader->id)
			continue;
		kbr_put_s32(&w, partition);
		kbr_put_s64(&w, LATEST);
		count++;
	}
	kbr_wire_writer_patch_count(&w, at, count);
	if (kb_kafka_ask(&leader->address, &w, &reply, &r))
		return KB_REFUSED;
	r.bad |= kbr_get_count(&r) != 1;
	kbr_get_string(&r);
	r.bad |= kbr_get_count(&r) != count;
	while (count-- && !r.bad && !*code) {
		partition = kbr_get_s32(&r);
		*code = kbr_get_s16(&r);
		kbr_get_s64(&r);
		r.bad |= partition < 0 || partition >= load->partitions;
		if (!r.bad)
			leaders->of[partition].end = kbr_get_s64(&r);
	}
	free(reply);
	return r.bad ? kb_leaders_malformed(target) : KB_OK;
}

/* A leader may hear of its partition later than the broker that names it. */
int kb_leaders_wait(struct kb_target *target, const struct kb_load *load)
{
	/* Many new partitions take a while. */
	int64_t began = kb_mono_ms(), ms = KB_KAFKA_TIMEOUT_MS + 30 * load->partitions;
	struct kb_leaders *leaders = target->data;
	const struct kb_leader *leader;
	char name[32];
	int16_t code;

	while (!kb_interrupted() && kb_leaders_ask(target, load) == KB_OK) {
		if (load->keep && leaders->partitions &&
		    kb_target_check_topic(target, load, leaders->partitions, leaders->replicas))
			break;
		code = leaders->ready == load->partitions ? 0 : KBR_KAFKA_LEADER_NOT_AVAILABLE;
		for (leader = leaders->of; leader < leaders->of + leaders->ready && !code; leader++)
			if (leader->end < 0 && ask_ends(target, load, leader, &code))
				return KB_REFUSED;
		if (!code)
			return KB_OK;
		if (kb_mono_ms() - began > ms)
			return kb_fail(ETIMEDOUT, NULL,
				       "%s: topic %s is not ready after %d seconds: %s",
				       target->name, load->topic, (int)(ms / 1000),
				       leaders->ready == load->partitions ?
				       kb_kafka_error(code, name) :
				       "a partition has no leader, or a replica is not in sync");
		usleep(AGAIN_US);
	}
	return KB_REFUSED;
}
