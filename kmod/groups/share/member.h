/* SPDX-License-Identifier: GPL-2.0-only */
/* Kafka's share consumers; see member.c. */
#ifndef _KBR_GROUPS_SHARE_MEMBER_H
#define _KBR_GROUPS_SHARE_MEMBER_H

#include "groups/group_consumer.h"

/** kbr_share_member_beat() - handle a ShareGroupHeartbeat; called like kbr_consumer_beat() */
bool kbr_share_member_beat(struct kbr_group *group, const struct kbr_consumer_beat *beat, s64 now,
			   struct kbr_group_wait *wait, kbr_consumer_tell tell, void *ctx);

#endif /* _KBR_GROUPS_SHARE_MEMBER_H */
