// SPDX-License-Identifier: GPL-2.0-or-later
/* A client of a transform; see link.h. */
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "link.h"

#define CLOSE_SECONDS	1

static char cause[600];

/* ---- errors ---- */

const char *kb_link_cause(void)
{
	return cause;
}

int kb_link_fail(int err, const char *fmt, ...)
{
	char text[sizeof(cause)];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	strcpy(cause, kb_disarm(text));
	return -err;
}

static int deny(struct kb_link *link, rd_kafka_resp_err_t code)
{
	const struct kb_transform_options *options = link->circuit->options;

	link->circuit->is_final = true;
	if (code == RD_KAFKA_RESP_ERR_GROUP_AUTHORIZATION_FAILED)
		return kb_link_fail(EACCES, "no ACL allows Read on group %s", options->group);
	if (code == RD_KAFKA_RESP_ERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED)
		return kb_link_fail(EACCES, "no ACL allows Write on %s kbroker-transform-%s-",
				    "the transactional ids with the prefix", options->group);
	if (link->refuser)
		return kb_link_fail(EACCES, "no ACL allows Write on topic %s",
				    link->refuser->topic);
	if (rd_kafka_type(link->client) == RD_KAFKA_CONSUMER)
		return kb_link_fail(EACCES, "no ACL allows Read on topic %s", options->input);
	return kb_link_fail(EACCES, "no ACL allows Write on topic %s%s%s", options->output,
			    options->dead_letters ? " or " : "", options->dead_letters ?: "");
}

static int errno_of(rd_kafka_resp_err_t code)
{
	switch (code) {
	case RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE:
	case RD_KAFKA_RESP_ERR_RECORD_LIST_TOO_LARGE:
		return -EMSGSIZE;
	case RD_KAFKA_RESP_ERR_INVALID_RECORD:
	case RD_KAFKA_RESP_ERR_INVALID_MSG:
	case RD_KAFKA_RESP_ERR__BAD_MSG:
	case RD_KAFKA_RESP_ERR__BAD_COMPRESSION:
		return -EBADMSG;
	case RD_KAFKA_RESP_ERR__NOT_IMPLEMENTED:
		return -EOPNOTSUPP;
	default:
		return -ECOMM;
	}
}

int kb_link_fail_code(struct kb_link *link, rd_kafka_resp_err_t code, const char *text)
{
	rd_kafka_poll(link->client, 0);
	switch (code) {
	case RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED:
	case RD_KAFKA_RESP_ERR_GROUP_AUTHORIZATION_FAILED:
	case RD_KAFKA_RESP_ERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED:
		return deny(link, code);
	case RD_KAFKA_RESP_ERR_INVALID_TIMESTAMP:
		return kb_link_fail(ETIME, KB_CAUSE_CLOCK);
	case RD_KAFKA_RESP_ERR__FENCED:
	case RD_KAFKA_RESP_ERR_PRODUCER_FENCED:
	case RD_KAFKA_RESP_ERR_INVALID_PRODUCER_EPOCH:
		return kb_link_fail(ECANCELED, "the transaction was aborted: %s",
				    "it has timed out, or another instance has taken over");
	case RD_KAFKA_RESP_ERR_UNKNOWN_MEMBER_ID:
	case RD_KAFKA_RESP_ERR_ILLEGAL_GENERATION:
		return kb_link_fail(ECANCELED,
				    "the group has taken this instance's partitions away");
	case RD_KAFKA_RESP_ERR__TRANSPORT:
	case RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN:
	case RD_KAFKA_RESP_ERR__TIMED_OUT:
	case RD_KAFKA_RESP_ERR__TIMED_OUT_QUEUE:
	case RD_KAFKA_RESP_ERR__MSG_TIMED_OUT:
	case RD_KAFKA_RESP_ERR__WAIT_COORD:
		text = link->trouble ?: text;
		break;
	default:
		break;
	}
	return kb_link_fail(-errno_of(code), "%s", text && *text ? text : rd_kafka_err2str(code));
}

int kb_link_check(struct kb_link *link, rd_kafka_error_t *error)
{
	int err;

	if (!error)
		return 0;
	err = kb_link_fail_code(link, rd_kafka_error_code(error), rd_kafka_error_string(error));
	rd_kafka_error_destroy(error);
	return err;
}

static void on_error(rd_kafka_t *, int code, const char *reason, void *arg)
{
	bool is_refusal = code == RD_KAFKA_RESP_ERR__AUTHENTICATION ||
			  code == RD_KAFKA_RESP_ERR__SSL;
	struct kb_link *link = arg;

	if (code == RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN) {
		link->is_cut_off = true;
	} else if (is_refusal || !link->is_refused) {
		free(link->trouble);
		link->trouble = kb_client_explain(code, reason);
		link->is_refused = is_refusal;
	}
}

/* ---- clients ---- */

/*
 * This replaces the C library's function. librdkafka's threads create pipes at any time, which the
 * command would inherit.
 */
int pipe(int fds[2])
{
	return pipe2(fds, O_CLOEXEC);
}

rd_kafka_conf_t *kb_link_conf(const struct kb_circuit *circuit, const char *const *defaults)
{
	const struct kb_transform_options *options = circuit->options;
	rd_kafka_conf_t *conf = kb_client_conf_for("kbroker-transform", options->servers,
						   options->client_config, defaults);
	size_t size;

	/* The tar file has Debian's OpenSSL, which looks for CAs where other systems have none. */
	if (conf && access("/usr/lib/ssl", F_OK) && !getenv("SSL_CERT_FILE") &&
	    !getenv("SSL_CERT_DIR") && rd_kafka_conf_get(conf, "ssl.ca.location", NULL, &size))
		rd_kafka_conf_set(conf, "ssl.ca.location", "probe", NULL, 0);
	return conf;
}

struct kb_link *kb_link_open(struct kb_circuit *circuit, rd_kafka_type_t type,
			     rd_kafka_conf_t *conf)
{
	struct kb_link *link = kb_alloc(sizeof(*link));

	link->circuit = circuit;
	rd_kafka_conf_set_opaque(conf, link);
	rd_kafka_conf_set_error_cb(conf, on_error);
	link->client = kb_client_new(type, conf);
	if (link->client)
		return link;
	free(link);
	return NULL;
}

static void *destroy(void *arg)
{
	struct kb_link *link = arg;

	for (; link->next < link->count; link->next++)
		if (link->messages[link->next])
			rd_kafka_message_destroy(link->messages[link->next]);
	if (link->queue)
		rd_kafka_queue_destroy(link->queue);
	if (rd_kafka_type(link->client) == RD_KAFKA_PRODUCER) {
		/* This fails at once if no transaction is open. */
		rd_kafka_error_destroy(rd_kafka_abort_transaction(link->client, KB_LINK_ASK_MS));
	} else {
		if (link->rebalance)
			rd_kafka_assign(link->client, NULL);
		rd_kafka_consumer_close(link->client);
	}
	if (link->partitions)
		rd_kafka_topic_partition_list_destroy(link->partitions);
	for (size_t i = 0; i < ARRAY_SIZE(link->topics); i++)
		if (link->topics[i])
			rd_kafka_topic_destroy(link->topics[i]);
	rd_kafka_destroy(link->client);
	free(link->trouble);
	free(link);
	return NULL;
}

/* librdkafka can wait for a broker that is gone, so another thread does the work. */
void kb_link_close(struct kb_link *link)
{
	struct timespec until;
	sigset_t all, before;
	pthread_t thread;
	int err;

	if (!link)
		return;
	link->circuit = NULL;
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	err = pthread_create(&thread, NULL, destroy, link);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	clock_gettime(CLOCK_MONOTONIC, &until);
	until.tv_sec += CLOSE_SECONDS;
	if (err)
		destroy(link);
	else if (pthread_clockjoin_np(thread, NULL, CLOCK_MONOTONIC, &until))
		pthread_detach(thread);
}
