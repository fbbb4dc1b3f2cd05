/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The audit trail of a broker: what was refused to whom, and how rights were changed.
 *
 * Records are collected and reported once a second at most, as events and to the kernel's audit
 * log. Each kind has a limit of its own, so that a flood of refusals hides no change. Equal refusals
 * are one record. The memory and the number of records do not depend on the clients.
 *
 * Context of all kbr_audit_note_*(): process; any lock above kbr_audit.lock.
 */
#ifndef _KBR_AUTH_AUDIT_H
#define _KBR_AUTH_AUDIT_H

#include <linux/list.h>
#include <linux/sched.h>
#include <linux/socket.h>
#include <linux/spinlock.h>
#include <linux/types.h>
#include <linux/workqueue.h>

#include <linux/kbroker_netlink.h>

#include "codec/auth/acl.h"

struct kbr_broker;
struct kbr_op;
struct kbr_topic;

#define KBR_AUDIT_KINDS	(KBROKER_AUDIT_KIND_CHANGE + 1)

/** enum kbr_audit_text - the texts of a record; the netlink specification says what they mean */
enum kbr_audit_text {
	KBR_AUDIT_PRINCIPAL,
	KBR_AUDIT_HOST,
	KBR_AUDIT_COMM,
	KBR_AUDIT_OPERATION,
	KBR_AUDIT_RESOURCE,
	KBR_AUDIT_NAME,
	KBR_AUDIT_VALUE,
	KBR_AUDIT_TEXTS,
};

/**
 * struct kbr_audit_record - something that has happened once, or several times
 * @node: in kbr_audit_queue.records
 * @kind: what it is
 * @time_ms: when it happened first
 * @times: how often
 * @missed: others of its kind that are not reported; only in the last one of a report
 * @op_id: of a request: its operation
 * @hash: of its texts
 * @pid: the process that has done it first, in the initial namespace; 0: it was no process
 * @uid: its user
 * @login_uid: the login user of that process
 * @text: each is in @room, or NULL
 * @room: see @text
 */
struct kbr_audit_record {
	struct list_head node;
	enum kbroker_audit_kind kind;
	s64 time_ms;
	u32 times;
	u32 missed;
	u32 op_id;
	u32 hash;
	pid_t pid;
	u32 uid;
	u32 login_uid;
	const char *text[KBR_AUDIT_TEXTS];
	char room[];
};

/**
 * struct kbr_audit_queue - records of one kind that were not reported yet
 * @records: oldest first
 * @count: entries of @records
 * @missed: those for which there was no room
 */
struct kbr_audit_queue {
	struct list_head records;
	unsigned int count;
	u32 missed;
};

/**
 * struct kbr_audit - the audit trail of a broker
 * @broker: the broker
 * @work: reports the records
 * @loaded: it has its users, ACLs and quotas: others are changes (kbr_audit_is_loaded())
 * @lock: guards all that follows
 * @reported: when @work has run last, jiffies
 * @queue: by kind
 */
struct kbr_audit {
	struct kbr_broker *broker;
	struct delayed_work work;
	bool loaded;
	spinlock_t lock;
	u64 reported;
	struct kbr_audit_queue queue[KBR_AUDIT_KINDS];
};

void kbr_audit_init(struct kbr_broker *broker);
/** kbr_audit_free() - report the pending records, and stop the trail. Context: as kbr_event_raise() */
void kbr_audit_free(struct kbr_broker *broker);
/** kbr_audit_loaded() - @broker has its users, ACLs and quotas, from its disk or its cluster */
void kbr_audit_loaded(struct kbr_broker *broker);
/** kbr_audit_is_loaded() - was that called? Then the caller sees the ACLs that were loaded. */
bool kbr_audit_is_loaded(struct kbr_broker *broker);

/** kbr_audit_note_refusal() - the Kafka client @user at @peer was refused @operation with the @resource @name */
void kbr_audit_note_refusal(struct kbr_broker *broker, const char *user, const struct sockaddr_storage *peer,
			    enum kbr_acl_operation operation, enum kbr_acl_resource resource,
			    const struct kbr_str *name);
/** kbr_audit_note_open() - the calling process was refused to open a device of @topic for @what: KBR_MAY_* */
void kbr_audit_note_open(const struct kbr_topic *topic, unsigned int what);
/** kbr_audit_note_join() - the calling process was refused to join the consumer group @name */
void kbr_audit_note_join(struct kbr_broker *broker, const struct kbr_str *name);
/**
 * kbr_audit_note_login() - a client at @peer has failed to authenticate
 * @user: who it claimed to be; NULL or "": not known
 */
void kbr_audit_note_login(struct kbr_broker *broker, const char *user, const struct sockaddr_storage *peer,
			  const char *mechanism);
/**
 * kbr_audit_note_request() - somebody has started @op, which is left out if its kind changes no rights
 * @user: a Kafka client, with @peer; NULL: the calling process
 */
void kbr_audit_note_request(struct kbr_broker *broker, const struct kbr_op *op, const char *user,
			    const struct sockaddr_storage *peer);
/**
 * kbr_audit_note_change() - the @resource that is called @name has another @value
 * @value: NULL: it was deleted
 */
void kbr_audit_note_change(struct kbr_broker *broker, const char *resource, const char *name,
			   const char *value);
/** kbr_audit_note_entry() - the same for a user, a mapping or a quota, unless the broker is only loading them */
void kbr_audit_note_entry(struct kbr_broker *broker, const char *resource, const char *name,
			  const char *value, bool deleted);
/** kbr_audit_note_acl() - @acl was created or @deleted, unless the broker is only loading them */
void kbr_audit_note_acl(struct kbr_broker *broker, const struct kbr_acl *acl, bool deleted);
/** kbr_audit_note_owner() - the @resource that is called @name has another owner, group or mode */
void kbr_audit_note_owner(struct kbr_broker *broker, const char *resource, const char *name, u32 uid,
			  u32 gid, umode_t mode);

#endif /* _KBR_AUTH_AUDIT_H */
