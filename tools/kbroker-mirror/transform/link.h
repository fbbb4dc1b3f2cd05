/* SPDX-License-Identifier: GPL-2.0-or-later */
/* One librdkafka client of a transform, and the translation of its errors. */
#ifndef KBROKER_MIRROR_TRANSFORM_LINK_H
#define KBROKER_MIRROR_TRANSFORM_LINK_H

#include "kbroker-mirror/mirror.h"
#include "transform/circuit.h"

/* The timeout of a request that is not part of a transaction */
#define KB_LINK_ASK_MS	10000
#define KB_LINK_MESSAGES	256

/**
 * struct kb_link - a client; it is the opaque pointer of its callbacks
 * @circuit: the transform; NULL while the link is being closed
 * @client: the client
 * @topics: handles that are destroyed before @client, or NULL
 * @trouble: the last failure of a connection, or NULL
 * @is_refused: that was a failure of the login or of TLS
 * @is_cut_off: all connections have failed since the owner has cleared this
 * @undelivered: the error of the first record that a producer could not deliver
 * @refuser: the outbox of that record
 * @rebalance: a consumer's change of partitions that is not applied yet, or 0
 * @partitions: the partitions of that change
 * @queue: a consumer's queue, or NULL
 * @messages: the last messages from it; an entry is NULL if it was dropped
 * @next: the index of the next one
 * @count: their number
 */
struct kb_link {
	struct kb_circuit *circuit;
	rd_kafka_t *client;
	rd_kafka_topic_t *topics[2];
	char *trouble;
	bool is_refused;
	bool is_cut_off;
	rd_kafka_resp_err_t undelivered;
	struct kb_outbox *refuser;
	rd_kafka_resp_err_t rebalance;
	rd_kafka_topic_partition_list_t *partitions;
	rd_kafka_queue_t *queue;
	rd_kafka_message_t *messages[KB_LINK_MESSAGES];
	ssize_t next;
	ssize_t count;
};

/* Returns the user's settings over @defaults, as kb_client_conf() does; or NULL (reported). */
rd_kafka_conf_t *kb_link_conf(const struct kb_circuit *circuit, const char *const *defaults);
/* This frees @conf. Returns NULL (reported) after a failure. */
struct kb_link *kb_link_open(struct kb_circuit *circuit, rd_kafka_type_t type,
			     rd_kafka_conf_t *conf);
/* Aborts a producer's transaction, or leaves a consumer's group. It waits only briefly for that. */
void kb_link_close(struct kb_link *link);

/* These three note the cause of a failure for kb_link_cause(), and return a negative errno. */
int kb_link_fail(int err, const char *fmt, ...) kb_printf(2, 3);
/* @text is librdkafka's own, or NULL. A missing permission sets &kb_circuit.is_final. */
int kb_link_fail_code(struct kb_link *link, rd_kafka_resp_err_t code, const char *text);
/* This frees @error, and returns 0 if that is NULL. */
int kb_link_check(struct kb_link *link, rd_kafka_error_t *error);
const char *kb_link_cause(void);

#endif /* KBROKER_MIRROR_TRANSFORM_LINK_H */
