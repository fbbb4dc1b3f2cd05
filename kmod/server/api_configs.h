/* SPDX-License-Identifier: GPL-2.0-only */
/* Shared by the files that handle Kafka's requests about configs. */
#ifndef _KBR_SERVER_API_CONFIGS_H
#define _KBR_SERVER_API_CONFIGS_H

#include "server/admin.h"

/* Kinds of resources */
#define KBR_RESOURCE_TOPIC	2
#define KBR_RESOURCE_BROKER	4
#define KBR_RESOURCE_GROUP	32
/* All that Kafka has: also loggers (8) and client metrics (16). Each is one bit. */
#define KBR_RESOURCES_KNOWN	62

/* What IncrementalAlterConfigs does to a config */
enum { KBR_ALTER_SET, KBR_ALTER_DELETE, KBR_ALTER_APPEND, KBR_ALTER_SUBTRACT };

/** kbr_group_configs_code() - Kafka's code of an error of kbr_group_config_alter() or its operation */
s16 kbr_group_configs_code(int err);
/** kbr_group_configs_read() - copy what is set for the group @name, if the client may see it; 0 or Kafka's code */
s16 kbr_group_configs_read(struct kbr_request *req, const struct kbr_str *name, struct kbr_config_set *set,
			   struct kbr_refusal *why);
/** kbr_group_configs_flags() - the KBR_SHARE_* flags of the group @name if @broker coordinates it, else 0 */
u8 kbr_group_configs_flags(struct kbr_broker *broker, const struct kbr_str *name);
/** kbr_group_configs_begin() - &kbr_admin_calls.begin for the group @admin->name, from its configs on */
s16 kbr_group_configs_begin(struct kbr_request *req, struct kbr_admin *admin, u32 *op_id, struct kbr_refusal *why);

#endif /* _KBR_SERVER_API_CONFIGS_H */
