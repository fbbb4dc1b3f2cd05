/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The lowest positions of all groups in a topic. Unless somebody has set a retention time, each
 * position holds its records. A position can move back, so none is cached for long.
 */
#ifndef _KBR_SHARE_HOLDS_H
#define _KBR_SHARE_HOLDS_H

#include "broker/partition.h"
#include "share/call.h"

/* The most partitions that one call asks about */
#define KBR_HOLDS_PARTITIONS	128

/**
 * enum kbr_hold_kind - how long a position holds its records
 * @KBR_HOLD_LIMITED: for retention.hold.max.ms, or until the disk is low
 * @KBR_HOLD_RECENT: until the disk is critical; its group may only be restarting
 * @KBR_HOLD_UNLIMITED: until the group has finished them
 * @KBR_HOLD_KINDS: the number of kinds
 */
enum kbr_hold_kind { KBR_HOLD_LIMITED, KBR_HOLD_RECENT, KBR_HOLD_UNLIMITED, KBR_HOLD_KINDS };

/** struct kbr_hold - the position @offset of @group; S64_MAX if there is none */
struct kbr_hold {
	s64 offset;
	char group[KBR_GROUP_NAME_MAX + 1];
};

/**
 * struct kbr_part_holds - the holds of one partition
 * @start: its log start at the leader
 * @space: enum kbr_disk_space: the worst among its replicas
 * @lowest: the lowest position of each kind
 */
struct kbr_part_holds {
	s64 start;
	u8 space;
	struct kbr_hold lowest[KBR_HOLD_KINDS];
};

/** struct kbr_holds - the holds of the @count partitions from @first on, in @part */
struct kbr_holds {
	u32 first;
	u32 count;
	struct kbr_part_holds part[KBR_HOLDS_PARTITIONS];
};

/** kbr_holds_init() - make @holds empty, for the partitions of @topic from @first on */
void kbr_holds_init(struct kbr_holds *holds, struct kbr_topic *topic, u32 first);
/**
 * kbr_holds_ask() - fill @holds after kbr_holds_init(), by asking all brokers
 *
 * Context: sleeps. Return: 0; -EAGAIN if the coordinator of any group has not answered; -ENOMEM.
 */
int kbr_holds_ask(struct kbr_holds *holds, struct kbr_topic *topic);
int kbr_share_serve_holds(struct kbr_share_served *call);

#endif /* _KBR_SHARE_HOLDS_H */
