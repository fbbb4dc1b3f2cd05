/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The users that Kafka clients can authenticate as, and what is kept of their passwords.
 *
 * Those of a standalone broker are in memory and in the file .users of its directory, which
 * only root can read. Those of a cluster are entries of its metadata (broker/entry.h), which
 * its brokers have in memory.
 */
#ifndef _KBR_AUTH_USER_H
#define _KBR_AUTH_USER_H

#include <linux/rbtree.h>
#include <linux/rwsem.h>
#include <linux/types.h>

#include <linux/kbroker_netlink.h>

#include "base/limits.h"
#include "base/refusal.h"
#include "codec/auth/scram.h"

struct kbr_broker;
struct kbr_entry_list;

/* The kind of the entries that are users */
#define KBR_USER_ENTRY	"user"

/* What is before a user's name in a principal */
#define KBR_USER_PREFIX	"User:"

/* The mechanisms of SCRAM; bit N of a set is KBROKER_SASL_MECHANISM_* */
enum kbr_scram_kind {
	KBR_SCRAM_SHA_256,
	KBR_SCRAM_SHA_512,
	KBR_SCRAM_KINDS,
};

#define KBR_SCRAM_ALL	(BIT(KBR_SCRAM_KINDS) - 1)

/** kbr_scram_kind_name() - as clients write it: "SCRAM-SHA-256" */
const char *kbr_scram_kind_name(enum kbr_scram_kind kind);
/** kbr_scram_size() - bytes of its hash */
size_t kbr_scram_size(enum kbr_scram_kind kind);

/**
 * struct kbr_credential - what is kept of a password
 * @iterations: of PBKDF2; 0: there is no password
 * @salt_len: bytes of @salt
 * @salt: its salt
 * @stored_key: checks a client's proof
 * @server_key: proves to the client that the broker knows the user
 */
struct kbr_credential {
	u32 iterations;
	u8 salt_len;
	u8 salt[KBROKER_SALT_MAX];
	u8 stored_key[KBR_SCRAM_DIGEST_MAX];
	u8 server_key[KBR_SCRAM_DIGEST_MAX];
};

/**
 * struct kbr_users - the users of a broker
 * @lock: guards all that follows; never held over the disk. Changes are made by the broker's
 *	ordered queue alone, or in a cluster by ops/entry_ops.c alone, which read without it
 * @names: by name
 * @count: how many
 * @iterations_max: by mechanism: the most that a password has; not exact up to KBROKER_ITERATIONS_MIN
 * @decoy_key: makes salts for users that do not exist; never changes once there are users
 */
struct kbr_users {
	struct rw_semaphore lock;
	struct rb_root names;
	unsigned int count;
	u32 iterations_max[KBR_SCRAM_KINDS];
	u8 decoy_key[32];
};

/**
 * struct kbr_user_change - a new user, or new passwords, or their deletion
 * @name: the user
 * @put: set of mechanisms that get @credentials
 * @del: set of mechanisms whose passwords are deleted
 * @credentials: by mechanism
 */
struct kbr_user_change {
	char name[KBR_USER_NAME_MAX + 1];
	u8 put;
	u8 del;
	struct kbr_credential credentials[KBR_SCRAM_KINDS];
};

/**
 * struct kbr_user_info - what is shown of a user
 * @name: the user
 * @iterations: by mechanism, 0: no password
 */
struct kbr_user_info {
	char name[KBR_USER_NAME_MAX + 1];
	u32 iterations[KBR_SCRAM_KINDS];
};

void kbr_users_init(struct kbr_broker *broker);
void kbr_users_free(struct kbr_broker *broker);
/** kbr_users_load() - read the file, at the broker's start */
int kbr_users_load(struct kbr_broker *broker, struct kbr_refusal *why);

/** kbr_user_check() - is @change possible? 0, -EINVAL, -ENOENT the user or its password does not exist, -E2BIG */
int kbr_user_check(struct kbr_broker *broker, const struct kbr_user_change *change,
		   struct kbr_refusal *why);
/** kbr_user_apply() - make @change, durably. Context: the broker's ordered queue */
int kbr_user_apply(struct kbr_broker *broker, const struct kbr_user_change *change,
		   struct kbr_refusal *why);

/** kbr_user_add_entries() - what @change means for the entries of a cluster; errors of kbr_entry_list_add() */
int kbr_user_add_entries(const struct kbr_user_change *change, struct kbr_entry_list *list);
/**
 * kbr_user_parse_entry() - what an entry of a cluster means; both texts are cut up
 * @name: without its kind
 * @value: NULL: the entry was deleted
 *
 * Return: 0; -EBADMSG.
 */
int kbr_user_parse_entry(char *name, char *value, struct kbr_user_change *change);
/** kbr_user_take() - the cluster has made @change; 0, -ENOMEM. Context: one at a time */
int kbr_user_take(struct kbr_broker *broker, const struct kbr_user_change *change);

/**
 * kbr_user_credential() - what a client that claims to be @name must know
 *
 * For a user that does not exist, it is a password that nobody knows: always the same
 * salt, in the same time.
 * Return: 0; the error of the kernel's crypto.
 */
int kbr_user_credential(struct kbr_broker *broker, const char *name, enum kbr_scram_kind kind,
			struct kbr_credential *credential);
/** kbr_users_iterations_max() - the most iterations that a result of kbr_user_credential() has now */
u32 kbr_users_iterations_max(struct kbr_broker *broker, enum kbr_scram_kind kind);
/** kbr_user_next() - the first user after @name ("": of all); false: there is none */
bool kbr_user_next(struct kbr_broker *broker, const char *name, struct kbr_user_info *info);
/** kbr_user_find() - the user @name; false: it does not exist */
bool kbr_user_find(struct kbr_broker *broker, const char *name, struct kbr_user_info *info);

#endif /* _KBR_AUTH_USER_H */
