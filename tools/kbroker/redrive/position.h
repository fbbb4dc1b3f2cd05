/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which letters of a dead-letter topic are due: those from the offsets of the command's group up to
 * the ends that the topic had at the start. The functions report their errors.
 */
#ifndef KBROKER_TOOL_REDRIVE_POSITION_H
#define KBROKER_TOOL_REDRIVE_POSITION_H

#include <kbroker/consumer.h>
#include <linux/kbroker.h>

#include "kernel/device.h"
#include "kernel/nl.h"

/**
 * struct kb_position - the progress in a dead-letter topic
 * @topic: its name
 * @group: the name of the group
 * @nl: connection
 * @reader: reads the topic, apart from the group
 * @partitions: its partitions at the start
 * @next: the group's offset in each; 0 if it has none
 * @ends: the end of each at the start, or the first offset of a transaction that stays open
 * @held: a partition that has such a transaction, or -1
 * @is_overtaken: letters were deleted before they were redriven
 */
struct kb_position {
	const char *topic;
	char group[KBROKER_GROUP_NAME_MAX + 1];
	struct kb_nl nl;
	struct kbroker_consumer *reader;
	int32_t partitions;
	int64_t *next;
	int64_t *ends;
	int32_t held;
	bool is_overtaken;
};

/* Sets &kb_position.group, which is all that needs no broker. */
void kb_position_init(struct kb_position *position, const char *topic);
/* Returns KB_OK or KB_REFUSED. Close @position in both cases. */
int kb_position_open(struct kb_position *position, const struct kb_topic_dev *dev,
		     const char *root);
void kb_position_close(struct kb_position *position);
/* Returns KB_REFUSED if letters were deleted, or an open transaction may hide some; else KB_OK. */
int kb_position_check_complete(const struct kb_position *position);
/* Returns 1 if the group has not passed all letters that are due, 0 if it has, or -1. */
int kb_position_has_due(struct kb_position *position);
/**
 * kb_position_walk() - pass the due letters to @visit, without moving the group
 *
 * Return: 0, -1, or the first result of @visit that is not 0.
 */
int kb_position_walk(struct kb_position *position,
		     int (*visit)(void *arg, const struct kbroker_message *letter), void *arg);

#endif /* KBROKER_TOOL_REDRIVE_POSITION_H */
