/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * What a client of the network or a process may do. All handlers of requests and the devices ask here,
 * and here alone ACLs and the owner, group and mode of topics meet (Documentation/security-reference.rst).
 *
 * Connections remember what they were allowed to do with topics: server/permit.c.
 */
#ifndef _KBR_AUTH_ACCESS_H
#define _KBR_AUTH_ACCESS_H

#include <linux/cred.h>
#include <linux/socket.h>

#include "auth/acl.h"
#include "broker/broker.h"
#include "broker/mode.h"
#include "broker/topic.h"

/**
 * struct kbr_identity - who a client is for the ACLs
 * @host: its address
 * @principal: like "User:alice"
 */
struct kbr_identity {
	char host[KBR_ACL_HOST_MAX + 1];
	char principal[];
};

/**
 * struct kbr_client - a client that sends a request
 * @broker: the broker
 * @cred: the user of its listener, or the Unix user to which its principal is mapped
 * @identity: NULL if no ACLs are used, or if there was no memory for it: then nothing is allowed
 * @user: its principal without "User:", for the audit trail
 * @peer: its address, likewise
 * @mapped: its principal is mapped (mapping.h): owner, group and mode count also with ACLs
 * @trusted: it is a broker of the cluster, which has checked its own clients
 * @quiet: it has not asked for this itself, so that a refusal is not reported
 */
struct kbr_client {
	struct kbr_broker *broker;
	const struct cred *cred;
	struct kbr_identity *identity;
	const char *user;
	const struct sockaddr_storage *peer;
	bool mapped;
	bool trusted;
	bool quiet;
};

/** kbr_access_uses_acls() - do ACLs decide, because authorizer.class.name is set? */
static inline bool kbr_access_uses_acls(const struct kbr_broker *broker)
{
	return READ_ONCE(broker->config.acl_enabled);
}

/** kbr_identity_alloc() - @principal without "User:"; free it with kfree(); NULL without memory */
struct kbr_identity *kbr_identity_alloc(const char *principal, const char *host);

/**
 * kbr_client_refuse() - tell a client why it was refused
 * @without: the sentence if no ACLs are used
 */
void kbr_client_refuse(const struct kbr_client *client, const char *without,
		       struct kbr_refusal *why);
/**
 * kbr_client_may_admin() - may it do @operation with the broker (Kafka: with the cluster)?
 *
 * Without ACLs only its owner and root may.
 */
bool kbr_client_may_admin(const struct kbr_client *client, enum kbr_acl_operation operation);
/** kbr_access_operation() - the operation of ACLs that @what, KBR_MAY_*, is */
static inline enum kbr_acl_operation kbr_access_operation(unsigned int what)
{
	return what & KBR_MAY_PRODUCE ? KBR_ACL_WRITE :
	       what & KBR_MAY_CONSUME ? KBR_ACL_READ : KBR_ACL_DESCRIBE;
}

/** kbr_client_may_create() - may it create the topic @name? */
bool kbr_client_may_create(const struct kbr_client *client, const char *name);
/**
 * kbr_client_use_topic() - may it do @what with @topic? KBR_MAY_*
 *
 * Return: 0; -EACCES; -EROFS produce to an internal topic.
 */
int kbr_client_use_topic(const struct kbr_client *client, const struct kbr_topic *topic,
			 unsigned int what);
/**
 * kbr_client_may_miss() - may it learn that no topic has the name @name?
 * @operation: what it wants to do with the topic: if it may not, it learns only that
 */
bool kbr_client_may_miss(const struct kbr_client *client, const struct kbr_str *name,
			 enum kbr_acl_operation operation);
/** kbr_client_may_see() - may it know of @topic (KBR_ACL_DESCRIBE), or of its configs (KBR_ACL_DESCRIBE_CONFIGS)? */
bool kbr_client_may_see(const struct kbr_client *client, const struct kbr_topic *topic,
			enum kbr_acl_operation operation);
/** kbr_client_may_change() - may it change or delete @topic? */
bool kbr_client_may_change(const struct kbr_client *client, const struct kbr_topic *topic,
			   enum kbr_acl_operation operation);
/** kbr_client_may_group() - may it do that with the group @name? */
bool kbr_client_may_group(const struct kbr_client *client, const struct kbr_str *name,
			  enum kbr_acl_operation operation);
/** kbr_client_may_txn() - may it do that with the transactional id @name? */
bool kbr_client_may_txn(const struct kbr_client *client, const struct kbr_str *name,
			enum kbr_acl_operation operation);
/** kbr_client_may_be_idempotent() - may it get a producer id without a transactional id? */
bool kbr_client_may_be_idempotent(const struct kbr_client *client);

/**
 * kbr_process_use_topic() - may a process with @cred open a device of @topic for @what? KBR_MAY_*
 *
 * The mode must allow it, and no ACL deny it. A refusal is reported to the audit trail. Waits for
 * the ACLs, which a broker of a cluster gets after its start.
 * Return: 0; -EACCES; -EROFS produce to an internal topic; -ERESTARTSYS; -ENXIO the topic is gone.
 */
int kbr_process_use_topic(const struct cred *cred, const struct kbr_topic *topic, unsigned int what);
/** kbr_process_may_group() - may it join the group @name with a device that it has open? Reports a refusal, too */
bool kbr_process_may_group(const struct cred *cred, struct kbr_broker *broker, const struct kbr_str *name);

#endif /* _KBR_AUTH_ACCESS_H */
