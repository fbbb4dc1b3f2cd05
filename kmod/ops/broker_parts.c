// SPDX-License-Identifier: GPL-2.0-only
/*
 * Creates and frees the parts of a broker: its trash, its tier, its membership, and the state of
 * the layers above broker/, which is in one allocation that lives as long as the broker.
 */
#include <linux/slab.h>

#include "auth/acl.h"
#include "auth/mapping.h"
#include "auth/quota.h"
#include "auth/user.h"
#include "broker/broker.h"
#include "broker/cluster.h"
#include "broker/tier.h"
#include "broker/trash.h"
#include "devgroups/devgroup_outbox.h"
#include "groups/group.h"
#include "groups/group_config.h"
#include "metadata/producer_id.h"
#include "ops/broker_parts.h"
#include "ops/entry_ops.h"
#include "remote/call.h"
#include "remote/forward.h"
#include "remote/read.h"
#include "share/queue.h"
#include "txn/txn.h"

struct kbr_broker_parts {
	struct kbr_producer_ids producer_ids;
	struct kbr_forwards forwards;
	struct kbr_remotes remotes;
	struct kbr_devgroup_outbox devgroup_outbox;
	struct kbr_calls calls;
	struct kbr_shares shares;
	struct kbr_users users;
	struct kbr_mappings mappings;
	struct kbr_entries entries;
	struct kbr_quotas quotas;
	struct kbr_group_configs group_configs;
	struct kbr_acls acls;
};

static void kbr_broker_parts_free(struct kbr_broker *broker)
{
	kbr_txns_free(broker);
	kbr_groups_free(broker);
	if (!broker->producer_ids)
		return;
	kbr_producer_ids_free(broker);
	kbr_shares_free(broker);
	kbr_quotas_free(broker);
	kbr_entries_free(broker);
	kbr_group_configs_free(broker);
	kbr_mappings_free(broker);
	kbr_users_free(broker);
	kbr_acls_free(broker);
	kfree(container_of(broker->producer_ids, struct kbr_broker_parts, producer_ids));
}

static void kbr_broker_release_work(struct work_struct *work)
{
	struct kbr_broker *broker = container_of(work, struct kbr_broker, release);

	/* A writer that was throttled during the stop may have queued the periodic work again. */
	cancel_delayed_work_sync(&broker->upkeep);
	kbr_trash_stop(broker);
	kbr_trash_free(broker);
	kbr_broker_destroy_queues(broker);
	/* This sends the remaining audit records over netlink, so it needs the namespace. */
	kbr_broker_parts_free(broker);
	kbr_cluster_free(broker);
	kbr_broker_free(broker);
}

int kbr_broker_parts_alloc(struct kbr_broker *broker)
{
	struct kbr_broker_parts *parts = kzalloc(sizeof(*parts), GFP_KERNEL);

	INIT_WORK(&broker->release, kbr_broker_release_work);
	kbr_trash_init(broker);
	kbr_tier_init(&broker->tier);
	if (!parts)
		return -ENOMEM;
	broker->producer_ids = &parts->producer_ids;
	broker->forwards = &parts->forwards;
	broker->remotes = &parts->remotes;
	broker->devgroup_outbox = &parts->devgroup_outbox;
	broker->calls = &parts->calls;
	broker->shares = &parts->shares;
	broker->users = &parts->users;
	broker->mappings = &parts->mappings;
	broker->entries = &parts->entries;
	broker->quotas = &parts->quotas;
	broker->group_configs = &parts->group_configs;
	broker->acls = &parts->acls;
	kbr_producer_ids_init(broker);
	kbr_forward_init(broker);
	kbr_remote_init(broker);
	kbr_devgroup_outbox_init(broker);
	kbr_calls_init(broker);
	kbr_shares_init(broker);
	kbr_users_init(broker);
	kbr_mappings_init(broker);
	kbr_entries_init(broker);
	kbr_group_configs_init(broker);
	kbr_quotas_init(broker);
	return kbr_acls_init(broker);
}
