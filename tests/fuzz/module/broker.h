/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * A standalone broker that has only users, mappings and entries, and a directory of one file in memory.
 * Like kernel.h, it takes the place of the headers that the Makefile lists.
 */
#ifndef _KBR_FUZZ_BROKER_H
#define _KBR_FUZZ_BROKER_H

#include "kernel.h"

#include "auth/mapping.h"
#include "auth/user.h"
#include "ops/entry_ops.h"

/**
 * struct kbr_dir - a directory
 * @text: its file, whatever name is asked for
 * @len: bytes of @text
 */
struct kbr_dir {
	char *text;
	size_t len;
};

struct kbr_broker {
	struct kbr_dir dir[1];
	struct kbr_users users[1];
	struct kbr_mappings mappings[1];
	struct kbr_entries entries[1];
	u8 incarnation[16];
	const char *name;
};

/** fuzz_broker_init() - a broker that has not read its file yet, which is a copy of @text */
void fuzz_broker_init(struct kbr_broker *broker, const void *text, size_t len);
void fuzz_broker_free(struct kbr_broker *broker);
/** fuzz_same_users() - do both have the same users, with the same passwords? */
bool fuzz_same_users(struct kbr_broker *a, struct kbr_broker *b);
/** fuzz_same_mappings() - do both map the same principals to the same ids? */
bool fuzz_same_mappings(struct kbr_broker *a, struct kbr_broker *b);
/** fuzz_entry() - the entry in @data: a name and, unless it is deleted, a NUL and a value; free() both */
struct kbr_entry fuzz_entry(const u8 *data, size_t size);

/* storage/checkpoint.h */
int kbr_checkpoint_read(struct kbr_dir *dir, const char *path, size_t max, char **buf, size_t *len);
int kbr_checkpoint_replace_private(struct kbr_dir *dir, const char *path, const void *buf, size_t len);

/* auth/acl.h */
#define kbr_acls_ask_again(broker)	((void)0)

/* auth/audit.h */
void kbr_audit_note_entry(struct kbr_broker *broker, const char *resource, const char *name, const char *value,
			  bool deleted);
#define kbr_audit_loaded(broker)	((void)0)

/* broker/disk_reserve.h */
#define kbr_reserve_lend(broker, bytes)	false

/* auth/quota.h, ops/acl_ops.h and ops/user_ops.h: quotas and ACLs are parsed, but not kept */
#define KBR_QUOTA_ENTRY		"quota"
#define KBR_ACL_ENTRY		"acl"
#define kbr_acl_take_entries	NULL
int kbr_quota_set_entry(struct kbr_broker *broker, char *name, char *value);
int kbr_acl_set_entry(struct kbr_broker *broker, char *name, char *value);
int kbr_user_set_entry(struct kbr_broker *broker, char *name, char *value);

/* groups/group_config.h: tests/fuzz/kernel has the configs of groups; here their entries are refused */
#define KBR_GROUP_ENTRY				"group"
#define kbr_group_configs_complete(broker)	((void)0)
static inline int kbr_group_config_set_entry(struct kbr_broker *broker, char *name, char *value)
{
	return -EBADMSG;
}

/* broker/cluster.h */
#define KBR_CLUSTER_MAC_SIZE			32
#define kbr_cluster_is_member(broker)		false
#define kbr_cluster_prove(...)			(-EINVAL)

#endif /* _KBR_FUZZ_BROKER_H */
