// SPDX-License-Identifier: GPL-2.0-or-later
/* The retention of dead letters; see keep.h. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "kernel/device.h"
#include "kernel/objects.h"
#include "transform/dead.h"
#include "transform/devices/keep.h"

#define FAILURE		KB_DEAD_KEEP_FAILURE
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
	hint = kb_asprintf("have root run 'kbroker topic alter %s --config retention.ms=-1'",
			   topic);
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
