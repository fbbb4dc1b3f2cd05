// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Copying the source's quotas; see access.h. librdkafka has no request for them. So this file sends one itself if the
 * source needs no TLS and no login, and otherwise reads what Kafka's own tool has printed.
 */
#include <errno.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "bench/kafka_client.h"
#include "common/text.h"
#include "kbroker-mirror/compare/access.h"
#include "kbroker-mirror/text.h"

#define HINT_FILE	"pass --quotas the output of 'kafka-configs.sh --describe', or /dev/null"
#define LINE_QUOTAS	"Quota configs for "
#define LINE_SCRAM	"SCRAM credential configs for "

enum { PART_USER, PART_CLIENT_ID, PART_IP, PARTS };

/**
 * struct part - a part of the entity that a quota is for
 * @type: its name in Kafka's protocol
 * @printed: its name in the output of kafka-configs.sh
 * @attr: its attribute
 */
static const struct part {
	const char *type;
	const char *printed;
	int attr;
} parts[PARTS] = {
	[PART_USER] = { "user", "user-principal", KBROKER_A_QUOTA_USER },
	[PART_CLIENT_ID] = { "client-id", "client-id", KBROKER_A_QUOTA_CLIENT_ID },
	[PART_IP] = { "ip", "ip", KBROKER_A_QUOTA_IP },
};

/**
 * struct limit - a kind of quota
 * @key: Kafka's name
 * @attr: its attribute
 * @scale: the attribute counts in such parts of Kafka's unit
 */
static const struct limit {
	const char *key;
	int attr;
	int scale;
} limits[] = {
	{ "producer_byte_rate", KBROKER_A_QUOTA_PRODUCER_BYTE_RATE, 1 },
	{ "consumer_byte_rate", KBROKER_A_QUOTA_CONSUMER_BYTE_RATE, 1 },
	{ "request_percentage", KBROKER_A_QUOTA_REQUEST_PERCENTAGE, 1000 },
	{ "connection_creation_rate", KBROKER_A_QUOTA_CONNECTION_CREATION_RATE, 1 },
	{ "controller_mutation_rate", KBROKER_A_QUOTA_CONTROLLER_MUTATION_RATE, 1000 },
};

/* The names of the parts of an entity: NULL without that part, and "" for the default */
struct entity {
	char *names[PARTS];
};

/**
 * struct quotas - the state of kb_access_copy_quotas()
 * @access: the argument of that function
 * @here: the local limits, with limit_text() as their names
 * @count: the source's limits
 * @missing: number of the source's limits that are missing locally
 */
struct quotas {
	struct kb_access *access;
	struct kb_config_list here;
	size_t count;
	size_t missing;
};

static char *limit_text(const struct entity *entity, const char *key)
{
	char *whom = NULL, *text;
	size_t i;

	for (i = 0; i < PARTS; i++)
		if (entity->names[i] && entity->names[i][0])
			kb_text_add(&whom, "%s '%s'", parts[i].type, entity->names[i]);
		else if (entity->names[i])
			kb_text_add(&whom, "the default %s", parts[i].type);
	text = kb_disarm(kb_asprintf("the quota %s of %s", key, whom ?: "an unknown entity"));
	free(whom);
	return text;
}

static void free_entity(struct entity *entity)
{
	size_t i;

	for (i = 0; i < PARTS; i++)
		free(entity->names[i]);
}

static void take_local(const struct kb_nl_msg *msg, void *here)
{
	struct entity entity = { 0 };
	char value[24], *text;
	size_t i;

	for (i = 0; i < PARTS; i++)
		if (msg->attrs[parts[i].attr])
			entity.names[i] = kb_strdup(kb_attr_text(msg->attrs[parts[i].attr]));
	for (i = 0; i < ARRAY_SIZE(limits) && !msg->attrs[KBROKER_A_QUOTA_CGROUP]; i++) {
		if (!msg->attrs[limits[i].attr])
			continue;
		text = limit_text(&entity, limits[i].key);
		snprintf(value, sizeof(value), "%llu", (unsigned long long)kb_attr_u64(msg->attrs[limits[i].attr]));
		kb_config_list_put(here, text, value, false);
		free(text);
	}
	free_entity(&entity);
}

static bool send_limit(struct kb_access *access, const struct entity *entity, int attr, uint64_t value,
		       const char *text)
{
	struct nl_msg *msg = kb_request(access->nl, KBROKER_CMD_QUOTA_SET, 0);
	size_t i;

	for (i = 0; i < PARTS; i++)
		if (entity->names[i])
			kb_put_text(msg, parts[i].attr, entity->names[i]);
	kb_put_u64(msg, attr, value);
	return kb_access_send(access, msg, text);
}

static void copy_limit(struct quotas *quotas, const struct entity *entity, const char *key, double number)
{
	struct kb_access *access = quotas->access;
	char *text = limit_text(entity, key);
	const struct kb_config *here = kb_config_list_find(&quotas->here, text);
	const struct limit *limit = limits;
	bool copied = false;
	uint64_t value = 0;

	while (limit < limits + ARRAY_SIZE(limits) && strcmp(limit->key, key))
		limit++;
	/* The broker takes 0 for no limit, and nothing above 2^53. */
	if (limit < limits + ARRAY_SIZE(limits) && number >= 0)
		value = fmin(fmax(round(number * limit->scale), 1), 0x1p53);
	if (entity->names[PART_USER])
		kb_access_add_user(access, entity->names[PART_USER]);
	if (!value)
		kb_finding_add(access->findings, KB_FINDING_DIFFERS, NULL,
			       "kbroker does not support %s", text);
	else if (here && strtoull(here->value, NULL, 10) != value)
		kb_finding_add(access->findings, KB_FINDING_DIFFERS, NULL,
			       "%s differs from the source's %.15g, and keeps its local value",
			       text, number);
	else
		copied = here || send_limit(access, entity, limit->attr, value, text);
	quotas->count++;
	quotas->missing += !copied;
	free(text);
}

/* ---- asking the source ---- */

static char *text_of(struct kbr_str str)
{
	return kb_asprintf("%.*s", str.len > 0 ? (int)str.len : 0, str.len > 0 ? str.at : "");
}

static void take_entry(struct quotas *quotas, struct kbr_wire_reader *r)
{
	struct entity entity = { 0 };
	int32_t count;
	double number;
	int64_t bits;
	char *key;
	size_t i;

	for (count = kbr_get_count(r); count > 0; count--) {
		key = text_of(kbr_get_string(r));
		for (i = 0; i < PARTS && strcmp(parts[i].type, key); i++)
			;
		free(key);
		r->bad |= i == PARTS || entity.names[i];
		if (r->bad)
			break;
		entity.names[i] = text_of(kbr_get_nullable_string(r));
	}
	for (count = kbr_get_count(r); count > 0 && !r->bad; count--) {
		key = text_of(kbr_get_string(r));
		bits = kbr_get_s64(r);
		memcpy(&number, &bits, sizeof(number));
		if (!r->bad)
			copy_limit(quotas, &entity, key, number);
		free(key);
	}
	free_entity(&entity);
}

/* Returns why the source has not sent its quotas, or NULL. */
static const char *ask(struct quotas *quotas)
{
	struct kb_source *source = quotas->access->source;
	struct kbr_wire_writer request;
	struct kbr_wire_reader body;
	struct kb_address address = { 0 };
	uint8_t *reply;
	int32_t count;
	int16_t code;

	if (!kb_client_is_plain(kb_source_client(source)))
		return "librdkafka cannot request them over TLS or SASL";
	if (!kb_source_broker(source, address.host, sizeof(address.host), &address.port))
		return "the source does not answer";
	kb_kafka_begin(&request, KBR_API_DESCRIBE_QUOTAS, 0);
	/* A filter without components that is not strict matches all. */
	kbr_put_count(&request, 0);
	kbr_put_bool(&request, false);
	if (kb_kafka_ask(&address, &request, &reply, &body))
		return "the source does not answer";
	kbr_get_s32(&body);		/* throttle_time_ms */
	code = kbr_get_s16(&body);
	kbr_get_nullable_string(&body);	/* error_message */
	for (count = kbr_get_nullable_count(&body); !code && count > 0 && !body.bad; count--)
		take_entry(quotas, &body);
	free(reply);
	return code ? rd_kafka_err2str(code) : body.bad ? "the source's answer is malformed" : NULL;
}

/* ---- the output of kafka-configs.sh ---- */

static bool skip(char **at, const char *words)
{
	if (strncmp(*at, words, strlen(words)))
		return false;
	*at += strlen(words);
	return true;
}

/* Read "user-principal 'alice', the default client-id". Names are not escaped, so what follows shows their end. */
static bool parse_entity(char *at, struct entity *entity)
{
	static const char *const follows[] = { "', client-id '", "', the default client-id" };
	bool is_default;
	size_t i, n;
	char *end;

	do {
		is_default = skip(&at, "the default ");
		for (i = 0; i < PARTS && !skip(&at, parts[i].printed); i++)
			;
		if (i == PARTS || entity->names[i] || (!is_default && !skip(&at, " '")))
			return false;
		for (end = NULL, n = 0; !end && n < ARRAY_SIZE(follows); n++)
			end = strstr(at, follows[n]);
		end = is_default ? at : end ?: strrchr(at, '\'');
		if (!end)
			return false;
		entity->names[i] = kb_asprintf("%.*s", (int)(end - at), at);
		at = end + !is_default;
	} while (skip(&at, ", "));
	return !*at;
}

static bool parse_line(struct quotas *quotas, char *line)
{
	bool is_scram = skip(&line, LINE_SCRAM), good = is_scram || skip(&line, LINE_QUOTAS);
	char *values = NULL, *at, *key, *rest;
	struct entity entity = { 0 };

	for (at = line; (at = strstr(at, " are ")); at++)
		values = at;
	if (!good || !values)
		return false;
	*values = '\0';
	good = parse_entity(line, &entity);
	if (good && is_scram && entity.names[PART_USER])
		kb_access_add_user(quotas->access, entity.names[PART_USER]);
	for (key = strtok_r(values + strlen(" are "), ", ", &rest); key && good && !is_scram;
	     key = strtok_r(NULL, ", ", &rest)) {
		char *number = strchr(key, '=');
		double value = number ? strtod(number + 1, &at) : 0;

		good = number && at > number + 1 && !*at;
		if (good) {
			*number = '\0';
			copy_limit(quotas, &entity, key, value);
		}
	}
	free_entity(&entity);
	return good;
}

static int read_file(struct quotas *quotas, const char *path)
{
	size_t size, number = 0;
	char *text = kb_read_small_file(path, &size), *rest, *line;

	if (!text)
		return KB_REFUSED;
	if (memchr(text, 0, size)) {
		free(text);
		return kb_fail(EILSEQ, NULL, "%s " KT_NOT_UTF8, path);
	}
	rest = text + kt_bom_len(text, size);
	while ((line = strsep(&rest, "\n"))) {
		number++;
		line[strcspn(line, "\r")] = '\0';
		if (!line[0] || parse_line(quotas, line))
			continue;
		kb_finding_add(quotas->access->findings, KB_FINDING_DIFFERS, NULL,
			       "%s:%zu is not a line of kafka-configs.sh about quotas or credentials",
			       path, number);
		quotas->missing++;
	}
	free(text);
	return KB_OK;
}

int kb_access_copy_quotas(struct kb_access *access)
{
	struct quotas quotas = { .access = access };
	const char *why = NULL;
	int ret;

	ret = kb_nl_call(access->nl, kb_request(access->nl, KBROKER_CMD_QUOTA_GET, NLM_F_DUMP), take_local,
			 &quotas.here);
	if (ret)
		ret = kb_nl_refused(access->nl, ret, NULL, "cannot list the quotas");
	else if (access->quotas_path)
		ret = read_file(&quotas, access->quotas_path);
	else
		why = ask(&quotas);
	if (why)
		kb_finding_add(access->findings, KB_FINDING_DIFFERS, NULL, "the quotas are unknown: %s; " HINT_FILE,
			       why);
	else if (!quotas.missing)
		kb_finding_add(access->findings, KB_FINDING_NOTE, NULL, "the source's %zu quotas are here",
			       quotas.count);
	kb_config_list_free(&quotas.here);
	return ret;
}
