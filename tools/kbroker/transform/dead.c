// SPDX-License-Identifier: GPL-2.0-or-later
/* Dead letters; see dead.h. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "codec/dead_letter.h"
#include "kernel/objects.h"
#include "transform/dead.h"

#define FAILURE	"cannot make topic %s keep its dead letters"
#define DEFAULT_MS	(7 * 24 * 3600 * 1000)

/** struct limits - whether a topic sets retention.ms (@chosen), and which limits it inherits */
struct limits {
	bool chosen;
	bool time;
	bool size;
};

static void take_limit(const struct kb_nl_msg *msg, void *arg)
{
	const char *name = kb_attr_text(msg->attrs[KBROKER_A_CONFIG_ENTRY_NAME]);
	const char *value = kb_attr_text(msg->attrs[KBROKER_A_CONFIG_ENTRY_VALUE]);
	uint8_t source = kb_attr_u8(msg->attrs[KBROKER_A_CONFIG_ENTRY_SOURCE]);
	bool own = source == KBROKER_CONFIG_SOURCE_TOPIC, inherited = !own && strcmp(value, "-1");
	struct limits *limits = arg;

	if (!strcmp(name, "retention.ms")) {
		limits->chosen = own;
		limits->time = inherited;
	} else if (!strcmp(name, "retention.bytes")) {
		limits->size = inherited;
	}
}

static void put_unlimited(struct nl_msg *msg, const char *name)
{
	struct nlattr *nest = kb_put_nest(msg, KBROKER_A_TOPIC_CONFIG);

	kb_put_text(msg, KBROKER_A_CONFIG_NAME, name);
	kb_put_text(msg, KBROKER_A_CONFIG_VALUE, "-1");
	nla_nest_end(msg, nest);
}

/* A container can have the devices without the broker's network namespace. */
static int check_device(const char *topic)
{
	struct kbroker_retention retention = { .ms = -1 };
	struct kb_topic_dev dev;
	int fd, ret = kb_topic_dev_find(topic, &dev);

	if (ret)
		return ret;
	ret = kb_partition_open(&dev, 0, O_WRONLY | O_NONBLOCK, &fd);
	if (!ret) {
		ioctl(fd, KBROKER_IOC_GET_RETENTION, &retention);
		close(fd);
	}
	kb_topic_dev_release(&dev);
	if (retention.ms != DEFAULT_MS)
		return ret;
	return kb_fail(EPERM, "set retention.ms=-1 on it, with 'kbroker topic alter'",
		       FAILURE ": they would expire after the default of seven days", topic);
}

static int lift_limits(struct kb_nl *nl, const char *topic)
{
	struct nl_msg *msg = kb_request(nl, KBROKER_CMD_CONFIG_GET, NLM_F_DUMP);
	struct limits limits = { 0 };
	uint32_t op = 0;
	char *hint;
	int err;

	kb_put_text(msg, KBROKER_A_CONFIG_ENTRY_TOPIC, topic);
	err = kb_nl_call(nl, msg, take_limit, &limits);
	if (err)
		return check_device(topic);
	if (limits.chosen || (!limits.time && !limits.size))
		return KB_OK;
	msg = kb_request(nl, KBROKER_CMD_TOPIC_SET, 0);
	kb_put_text(msg, KBROKER_A_TOPIC_NAME, topic);
	put_unlimited(msg, "retention.ms");
	if (limits.size)
		put_unlimited(msg, "retention.bytes");
	err = kb_nl_call(nl, msg, kb_op_take_id, &op);
	hint = kb_asprintf("have root run 'kbroker topic alter %s --config retention.ms=-1'", topic);
	err = kb_op_result(nl, err, op, err == -EPERM ? hint : NULL, FAILURE, topic);
	free(hint);
	return err;
}

int kb_dead_keep(const char *topic)
{
	struct kb_nl nl;
	int ret;

	if (kb_nl_connect(&nl))
		return check_device(topic);
	ret = lift_limits(&nl, topic);
	kb_nl_close(&nl);
	return ret;
}

static void add_text(struct kb_spool *headers, const char *name, const char *text)
{
	const struct kbroker_message_header header = { name, strlen(name), text, strlen(text) };
	size_t len = (size_t)kbroker_header_encode(NULL, 0, &header);

	kbroker_header_encode(kb_spool_reserve(headers, len), len, &header);
	headers->len += len;
}

static void add_number(struct kb_spool *headers, const char *name, int64_t number)
{
	char text[24];

	snprintf(text, sizeof(text), "%" PRId64, number);
	add_text(headers, name, text);
}

static void add_string(struct kb_spool *spool, char *text)
{
	kb_spool_add(spool, text, strlen(text) + 1);
	free(text);
}

static void add_note(struct kb_dead *dead, const char *topic, const struct kbroker_message *record,
		     const struct kb_fault *cause)
{
	add_string(&dead->notes, kb_asprintf("%s/%" PRId32 "/%" PRId64, topic, record->partition,
					     record->offset));
	add_string(&dead->notes, kb_asprintf("%s%s%s", cause->why, *cause->hint ? "; " : "",
					     cause->hint));
}

bool kb_dead_add(struct kb_dead *dead, const struct kb_transform_options *options,
		 const struct kbroker_message *record, const struct kb_fault *cause,
		 struct kb_fault *refusal)
{
	struct kbroker_message letter = *record;
	struct kb_spool headers = { 0 };
	bool good;

	kb_spool_add(&headers, record->headers, record->headers_len);
	add_text(&headers, KBR_DEAD_LETTER_HEADER "topic", options->input);
	add_number(&headers, KBR_DEAD_LETTER_HEADER "partition", record->partition);
	add_number(&headers, KBR_DEAD_LETTER_HEADER "offset", record->offset);
	add_text(&headers, KBR_DEAD_LETTER_HEADER "group", options->group);
	add_text(&headers, KBR_DEAD_LETTER_HEADER "message", cause->why);
	add_number(&headers, KBR_DEAD_LETTER_HEADER "timestamp", record->timestamp);
	letter.headers_count += 6;
	letter.headers = headers.bytes;
	letter.headers_len = headers.len;
	/* A letter's timestamp is the time of the failure. */
	letter.timestamp = KBROKER_TIME_NOW;
	good = kb_outbox_add(&dead->outbox, &letter, refusal);
	if (good)
		add_note(dead, options->input, record, cause);
	free(headers.bytes);
	return good;
}

void kb_dead_finish(struct kb_dead *dead, bool committed)
{
	const char *name, *cause;
	size_t at = 0;

	while (committed && at < dead->notes.len) {
		name = dead->notes.bytes + at;
		cause = name + strlen(name) + 1;
		at += strlen(name) + strlen(cause) + 2;
		kb_warn("record %s is now a dead letter in topic %s: %s", name,
			dead->outbox.dev.topic, cause);
	}
	free(dead->notes.bytes);
	dead->notes = (struct kb_spool){ 0 };
	kb_pile_free(&dead->outbox.held);
}
