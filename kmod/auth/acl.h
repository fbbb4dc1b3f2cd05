/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The access control lists of a broker (codec/auth/acl.h), in memory and in its directory.
 * auth/access.h says when they are used. Those of a cluster are entries of its metadata
 * (ops/entry_ops.h), which its brokers have in memory.
 */
#ifndef _KBR_AUTH_ACL_H
#define _KBR_AUTH_ACL_H

#include <linux/rwsem.h>
#include <linux/types.h>

#include "auth/audit.h"
#include "base/limits.h"
#include "base/refusal.h"
#include "codec/auth/acl.h"

struct kbr_broker;

/* Configs of a broker that give rights */
#define KBR_ACL_CONFIGS	4

/**
 * struct kbr_acls - the ACLs of a broker
 * @lock: guards all that follows; never held during disk I/O. Only the broker's ordered queue
 *	replaces @table, so it reads it without the lock
 * @table: the ACLs
 * @count: number of ACLs (READ_ONCE)
 * @super_users: super.users
 * @generation: changes whenever a decision may change; never 0 (READ_ONCE)
 * @configs: the texts of the configs that give rights, as last reported; NULL: not set
 * @audit: the broker's audit trail; it has a lock of its own
 */
struct kbr_acls {
	struct rw_semaphore lock;
	struct kbr_acl_table *table;
	u32 count;
	char super_users[KBR_CONFIG_VALUE_MAX + 1];
	u32 generation;
	char *configs[KBR_ACL_CONFIGS];
	struct kbr_audit audit;
};

/**
 * struct kbr_acl_change - ACLs to create, or to delete, all at once
 * @remove: delete those that match a filter; else create them
 * @count: entries of @acl
 * @acl: ACLs in their order, each once; or filters. Their texts follow
 */
struct kbr_acl_change {
	bool remove;
	u32 count;
	struct kbr_acl acl[];
};

/** kbr_acls_init() - 0 or -ENOMEM */
int kbr_acls_init(struct kbr_broker *broker);
void kbr_acls_free(struct kbr_broker *broker);
/** kbr_acls_load() - read the file when the broker starts */
int kbr_acls_load(struct kbr_broker *broker, struct kbr_refusal *why);
/** kbr_acls_ask_again() - a topic may have another name, owner or mode: what connections remember is outdated */
void kbr_acls_ask_again(struct kbr_broker *broker);
/** kbr_acls_configure() - apply the broker's configs, which may have changed */
void kbr_acls_configure(struct kbr_broker *broker);

/**
 * kbr_acl_take() - is @acl valid (@filter: as a filter)?
 * @host: room for @acl->host, which is written like the addresses of clients
 *
 * Return: 0, or -EINVAL and @why.
 */
int kbr_acl_take(struct kbr_acl *acl, bool filter, char host[KBR_ACL_HOST_MAX + 1],
		 struct kbr_refusal *why);
/** kbr_acl_apply() - make @change durably; -ENOENT: nothing to delete. Context: the broker's ordered queue */
int kbr_acl_apply(struct kbr_broker *broker, const struct kbr_acl_change *change,
		  struct kbr_refusal *why);
/** kbr_acls_set() - the cluster has these ACLs; @table is taken over. Context: one at a time */
void kbr_acls_set(struct kbr_broker *broker, struct kbr_acl_table *table);
/**
 * kbr_acl_each() - call @each for the ACLs that match @filter, grouped by resource
 * @skip: number of ACLs to pass over first, whether they match or not
 * @each: returns false to stop; it may allocate memory, but wait for nothing else
 *
 * Return: number of ACLs before the one at which @each has stopped.
 */
u32 kbr_acl_each(struct kbr_broker *broker, const struct kbr_acl *filter, u32 skip,
		 bool (*each)(const struct kbr_acl *acl, void *arg), void *arg);

/** kbr_acl_allows() - kbr_acl_table_allows() */
bool kbr_acl_allows(struct kbr_broker *broker, const struct kbr_acl_query *query);
/** kbr_acl_allows_some() - kbr_acl_table_allows_some() */
bool kbr_acl_allows_some(struct kbr_broker *broker, const struct kbr_acl_query *query);

#endif /* _KBR_AUTH_ACL_H */
