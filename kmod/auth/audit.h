/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The audit trail of a broker: refused accesses and changes of rights.
 *
 * Records are collected and reported at most once a second, as events and to the kernel's audit log. Each kind has its
 * own limit, so that a flood of refusals cannot hide a change. Equal refusals share one record. Clients cannot raise
 * the memory use or the number of records beyond these limits.
 *
 * Context of all kbr_audit_note_*(): process; the caller may hold any lock that nests outside kbr_audit.lock.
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
 * struct kbr_audit_record - an audited event, which may have occurred several times
 * @node: in kbr_audit_queue.records
 * @kind: the event's kind
 * @time_ms: time of the first occurrence
 * @times: number of occurrences
 * @missed: number of dropped events of this kind; set only in the last record of a report
 * @op_id: for an admin request, the id of the asynchronous operation (control/op.h) that carries it out
 * @hash: hash of the texts
 * @pid: the process of the first occurrence, in the initial namespace; 0: the actor was no process
 * @uid: the fsuid of that process
 * @login_uid: the login user of that process
 * @text: pointers into @room, or NULL
 * @room: storage for the texts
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
 * @missed: number of records dropped because of the limit or for lack of memory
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
 * @loaded: users, ACLs and quotas are loaded, so any that arrive later are audited as changes
 * @lock: guards all that follows
 * @reported: when @work has run last, jiffies
 * @queue: the pending records, one queue per enum kbroker_audit_kind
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
/** kbr_audit_loaded() - mark that @broker has loaded its users, ACLs and quotas from its disk or its cluster */
void kbr_audit_loaded(struct kbr_broker *broker);
/** kbr_audit_is_loaded() - was kbr_audit_loaded() called? If so, the caller sees the loaded ACLs */
bool kbr_audit_is_loaded(struct kbr_broker *broker);

/** kbr_audit_note_refusal() - audit that client @user at @peer was denied @operation on the @resource named @name */
void kbr_audit_note_refusal(struct kbr_broker *broker, const char *user, const struct sockaddr_storage *peer,
			    enum kbr_acl_operation operation, enum kbr_acl_resource resource,
			    const struct kbr_str *name);
/** kbr_audit_note_open() - audit that the calling process was denied access @what (KBR_MAY_*) to a topic's device */
void kbr_audit_note_open(const struct kbr_topic *topic, unsigned int what);
/** kbr_audit_note_join() - audit that the calling process was not allowed to join the consumer group @name */
void kbr_audit_note_join(struct kbr_broker *broker, const struct kbr_str *name);
/**
 * kbr_audit_note_login() - a client at @peer has failed to authenticate
 * @user: the claimed user name; NULL or "": unknown
 */
void kbr_audit_note_login(struct kbr_broker *broker, const char *user, const struct sockaddr_storage *peer,
			  const char *mechanism);
/**
 * kbr_audit_note_request() - audit the requester of the admin operation @op, if its kind can change access rights
 * @user: user name of the Kafka client at address @peer; NULL: the requester is the calling process
 */
void kbr_audit_note_request(struct kbr_broker *broker, const struct kbr_op *op, const char *user,
			    const struct sockaddr_storage *peer);
/**
 * kbr_audit_note_change() - audit that the @resource named @name has a new @value
 * @value: NULL: the resource was deleted
 */
void kbr_audit_note_change(struct kbr_broker *broker, const char *resource, const char *name,
			   const char *value);
/** kbr_audit_note_entry() - audit a change of a user, mapping or quota, except during the initial load */
void kbr_audit_note_entry(struct kbr_broker *broker, const char *resource, const char *name,
			  const char *value, bool deleted);
/** kbr_audit_note_acl() - audit that @acl was created or @deleted, except during the initial load */
void kbr_audit_note_acl(struct kbr_broker *broker, const struct kbr_acl *acl, bool deleted);
/** kbr_audit_note_owner() - audit that the @resource named @name has a new owner, group or mode */
void kbr_audit_note_owner(struct kbr_broker *broker, const char *resource, const char *name, u32 uid,
			  u32 gid, umode_t mode);

#endif /* _KBR_AUTH_AUDIT_H */
