/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The device files of topics: finding and opening them, with errors explained to the user. */
#ifndef KBROKER_TOOL_DEVICE_H
#define KBROKER_TOOL_DEVICE_H

#include <stdbool.h>
#include <stdint.h>

#include <linux/kbroker.h>

#define KB_TOPIC_NAME_MAX 249

/**
 * struct kb_topic_dev - a topic's device directory
 * @topic: its name
 * @dir: "/dev/kbroker/<topic>"
 * @away: the user was told that the command waits for the broker
 */
struct kb_topic_dev {
	const char *topic;
	char *dir;
	bool away;
};

const char *kb_topic_name_problem(const char *name);
int kb_check_topic(const char *name);
const char *kb_broker_name(void);
char *kb_device_root(void);
int kb_topic_dev_find(const char *topic, struct kb_topic_dev *dev);
int kb_topic_dev_await(const char *topic, struct kb_topic_dev *dev);
void kb_topic_dev_release(struct kb_topic_dev *dev);
int kb_partition_open(const struct kb_topic_dev *dev, int32_t partition, int flags, int *fd);
int kb_partition_catch_up(const struct kb_topic_dev *dev, int32_t partition);
int kb_batches_open(const char *root, const char *topic, const void *id, int32_t partition);
int kb_group_open(const struct kb_topic_dev *dev, const char *group, int *fd);
int kb_check_queue(const char *group);
int kb_queue_refused(const struct kb_topic_dev *dev, const char *group, int err);
int kb_topic_ended(const struct kb_topic_dev *dev);
void kb_topic_tell_away(struct kb_topic_dev *dev, bool away);
void kb_partition_offline(const struct kb_topic_dev *dev, int32_t partition);
int kb_device_info(const struct kb_topic_dev *dev, int fd, struct kbroker_info *info);
int kb_offset_of_time(const struct kb_topic_dev *dev, int32_t partition, int64_t time, int64_t *offset);
int kb_parse_partitions(const char *option, const char *text, uint32_t partitions, uint8_t *wanted);

#endif /* KBROKER_TOOL_DEVICE_H */
