// SPDX-License-Identifier: GPL-2.0-only
/* Groups as resources of the requests in api_configs.c. */
#include <linux/sched.h>

#include "groups/share_group.h"
#include "ops/entry_ops.h"
#include "ops/group_config_ops.h"
#include "server/api_configs.h"

s16 kbr_group_configs_code(int err)
{
	if (err == -EACCES)
		return KBR_KAFKA_CLUSTER_AUTHORIZATION;
	return err == -EINVAL || err == -EOPNOTSUPP || err == -ENOENT ? kbr_admin_code(err) : kbr_admin_entry_code(err);
}

static s16 kbr_group_configs_check(struct kbr_request *req, const struct kbr_str *name,
				   enum kbr_acl_operation operation, struct kbr_refusal *why)
{
	const struct kbr_client client = kbr_request_client(req);

	if (kbr_client_may_group(&client, name, operation))
		return kbr_share_config_check_group(name, why) ? KBR_KAFKA_INVALID_REQUEST : 0;
	kbr_client_refuse(&client, "only the broker's owner may change the configs of a group", why);
	return KBR_KAFKA_GROUP_AUTHORIZATION;
}

s16 kbr_group_configs_read(struct kbr_request *req, const struct kbr_str *name, struct kbr_config_set *set,
			   struct kbr_refusal *why)
{
	struct kbr_broker *broker = kbr_request_broker(req);

	return kbr_group_configs_check(req, name, KBR_ACL_DESCRIBE_CONFIGS, why) ?:
	       kbr_group_configs_code(kbr_entries_known(broker) ? 0 : kbr_entries_check(broker, why)) ?:
	       kbr_group_configs_code(kbr_share_config_copy(broker, name, set));
}

u8 kbr_group_configs_flags(struct kbr_broker *broker, const struct kbr_str *name)
{
	struct kbr_group *group;
	u8 flags;
	s16 code;

	group = kbr_group_find(broker, name, false, &code);
	if (!group)
		return 0;
	kbr_group_lock(group);
	flags = kbr_share_group_check_locked(group) ? 0 : group->share->self.value.flags;
	kbr_group_unlock(group);
	kbr_group_put(group);
	return flags;
}

s16 kbr_group_configs_begin(struct kbr_request *req, struct kbr_admin *admin, u32 *op_id, struct kbr_refusal *why)
{
	const struct kbr_client quiet = kbr_request_quiet_client(req);
	struct kbr_group_config_change change = {
		.replace = req->header.key == KBR_API_ALTER_CONFIGS,
		/* Whoever may do that can give itself any right. */
		.admin = kbr_client_may_admin(&quiet, KBR_ACL_ALTER),
		.validate_only = admin->validate_only,
	};
	s16 code = kbr_group_configs_check(req, &admin->name, KBR_ACL_ALTER_CONFIGS, why);
	s32 count;

	for (count = kbr_get_count(&req->body); count > 0; count--) {
		struct kbr_str name = kbr_get_string(&req->body);
		s8 action = change.replace ? KBR_ALTER_SET : kbr_get_s8(&req->body);
		struct kbr_str value = kbr_get_nullable_string(&req->body);

		kbr_get_tags(&req->body);
		cond_resched();
		if (code)
			continue;
		if (action == KBR_ALTER_SET)
			code = kbr_admin_put_config(admin, &change.set, &name, &value, why);
		else if (action != KBR_ALTER_DELETE)
			code = kbr_refuse(why, KBR_KAFKA_INVALID_CONFIG, 0,
					  "configs of a group can only be set or deleted");
		/* Deleting a config that does not exist succeeds, as in Kafka. */
		else if (!kbr_str_copy(&name, admin->key, sizeof(admin->key)) &&
			 !kbr_share_config_known(admin->key, NULL))
			code = kbr_admin_put_config(admin, &change.del, &name, &name, why);
	}
	kbr_get_tags(&req->body);
	if (!code && !admin->validate_only)
		code = kbr_admin_code(kbr_admin_check_room(req, why));
	if (!code)
		code = kbr_group_configs_code(kbr_group_config_alter(quiet.broker, &admin->name, &change, op_id, why));
	/* for the audit trail */
	if (code == KBR_KAFKA_CLUSTER_AUTHORIZATION)
		kbr_request_may_admin(req, KBR_ACL_ALTER);
	kbr_group_config_change_free(&change);
	return code;
}
