// SPDX-License-Identifier: GPL-2.0-only
/*
 * The target floor://HOST:PORT for "kbroker bench compare", so that one client drives the brokers
 * and the floor. The linker puts this in front of kb_target_kafka().
 */
#include <string.h>

#include "bench/kafka_client.h"
#include "bench/target.h"
#include "clients/listener.h"
#include "tests/bench/bench_floor.h"

#define PREFIX		"floor://"
/* About what Kafka's protocol adds to a batch, and what it answers, bytes */
#define FLOOR_FRAMING	80
#define FLOOR_ACK	84

static int floor_nothing(struct kb_target *target, const struct kb_load *load)
{
	(void)target;
	(void)load;
	return KB_OK;
}

static size_t floor_reply_len(const struct kb_load *load)
{
	return load->consume ? KBR_FLOOR_REPLY_MAX : FLOOR_ACK;
}

static int floor_open(struct kb_target *target, struct kb_client *client)
{
	const struct kb_load *load = client->load;
	struct kbr_floor_request head = {
		FLOOR_FRAMING + (load->consume ? 0 : load->batch_len), floor_reply_len(load), load->durable,
	};

	client->request = memcpy(kb_alloc(head.len), &head, sizeof(head));
	client->request_len = head.len;
	return kb_kafka_connect(target->data, &client->fd);
}

static ssize_t floor_take(struct kb_client *client, const uint8_t *bytes, size_t len)
{
	const struct kb_load *load = client->load;
	size_t whole = floor_reply_len(load);

	(void)bytes;
	if (len < whole)
		return 0;
	client->records += load->consume ? whole * load->batch_records / load->batch_len : load->batch_records;
	client->answered++;
	return (ssize_t)whole;
}

int __real_kb_target_kafka(struct kb_target *target);
int __wrap_kb_target_kafka(struct kb_target *target);

int __wrap_kb_target_kafka(struct kb_target *target)
{
	static const struct kb_target_ops ops = {
		floor_nothing, floor_nothing, floor_open, floor_take,
	};
	struct kb_address *address;

	if (strncmp(target->name, PREFIX, strlen(PREFIX)))
		return __real_kb_target_kafka(target);
	address = kb_alloc(sizeof(*address));
	target->ops = &ops;
	target->data = address;
	if (!kb_listener_split(target->name + strlen(PREFIX), address->host, &address->port))
		return kb_usage("'%s' has no HOST:PORT", target->name);
	return KB_OK;
}
