/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Principals whose clients act as a Unix user. access.h says what follows from that.
 *
 * A mapping is an entry of the metadata (ops/entry_ops.h): "mapping User:alice" has the value
 * "UID GID GROUP...", with ids of the initial user namespace.
 */
#ifndef _KBR_AUTH_MAPPING_H
#define _KBR_AUTH_MAPPING_H

#include <linux/cred.h>
#include <linux/rbtree.h>
#include <linux/spinlock.h>
#include <linux/types.h>

#include <linux/kbroker_netlink.h>

struct kbr_broker;

#define KBR_MAPPING_ENTRY	"mapping"
/* Bytes of the longest value, with its NUL */
#define KBR_MAPPING_VALUE_SIZE	((2 + KBROKER_MAPPING_GROUPS_MAX) * 11)

/**
 * struct kbr_unix_user - whom clients act as
 * @uid: the user
 * @gid: its group
 * @count: entries of @groups
 * @groups: its supplementary groups
 */
struct kbr_unix_user {
	kuid_t uid;
	kgid_t gid;
	unsigned int count;
	kgid_t groups[KBROKER_MAPPING_GROUPS_MAX];
};

/**
 * struct kbr_mappings - those of a broker
 * @lock: guards the others
 * @names: by principal
 * @generation: changes with each of them; never 0 (READ_ONCE)
 */
struct kbr_mappings {
	spinlock_t lock;
	struct rb_root names;
	u32 generation;
};

void kbr_mappings_init(struct kbr_broker *broker);
void kbr_mappings_free(struct kbr_broker *broker);

/** kbr_unix_cred_alloc() - in the initial user namespace, with capabilities for root alone; NULL without memory */
const struct cred *kbr_unix_cred_alloc(kuid_t uid, kgid_t gid, const kgid_t *groups, unsigned int count);

/** kbr_mapping_check_principal() - NULL, or why @principal cannot be mapped */
const char *kbr_mapping_check_principal(const char *principal);
/** kbr_mapping_print() - the value of an entry */
void kbr_mapping_print(const struct kbr_unix_user *user, char value[KBR_MAPPING_VALUE_SIZE]);
/**
 * kbr_mapping_set_entry() - there is a new mapping, or another one
 * @principal: the entry's name without its kind
 * @value: it is cut up; NULL: the mapping was deleted
 *
 * Return: 0; -EBADMSG; -ENOMEM.
 */
int kbr_mapping_set_entry(struct kbr_broker *broker, char *principal, char *value);

/** kbr_mapping_lookup() - whom the principal "User:" @name acts as, for put_cred(); NULL: it is not mapped */
const struct cred *kbr_mapping_lookup(struct kbr_broker *broker, const char *name);
/** kbr_mapping_next() - the same for the first name after @name ("": of all), which replaces it; NULL: there is none */
const struct cred *kbr_mapping_next(struct kbr_broker *broker, char name[KBROKER_SUBJECT_MAX + 1]);

#endif /* _KBR_AUTH_MAPPING_H */
