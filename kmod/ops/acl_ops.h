/* SPDX-License-Identifier: GPL-2.0-only */
/* Requests that create and delete ACLs; see auth/acl.h. */
#ifndef _KBR_OPS_ACL_OPS_H
#define _KBR_OPS_ACL_OPS_H

#include "auth/acl.h"

/* The kind of the metadata entries (name-value pairs) that store ACLs. The name holds the ACL; the value is empty. */
#define KBR_ACL_ENTRY	"acl"

/* Maximum number of filters in one change, because each is compared with every ACL */
#define KBR_ACL_FILTERS_MAX	1000

/**
 * kbr_acl_alter() - start the operation that creates or deletes ACLs, atomically
 * @acls: the ACLs, or filters (@remove)
 * @count: entries of @acls, 1 to KBR_ACLS_MAX or KBR_ACL_FILTERS_MAX
 * @op_id: out: the operation's id
 *
 * In a cluster, the controller makes the change for all brokers.
 * Return: 0; -EINVAL; -E2BIG; -ENOMEM; as kbr_entries_check(); in a cluster also -ENOENT.
 */
int kbr_acl_alter(struct kbr_broker *broker, const struct kbr_acl *acls, u32 count, bool remove, u32 *op_id,
		  struct kbr_refusal *why);

/** kbr_acl_set_entry() - validate one ACL from the controller, for kbr_acl_take_entries() to apply; 0, -EBADMSG */
int kbr_acl_set_entry(struct kbr_broker *broker, char *name, char *value);
/** kbr_acl_take_entries() - rebuild the ACL table from the ACLs that the controller has sent; 0, -ENOMEM */
int kbr_acl_take_entries(struct kbr_broker *broker);

#endif /* _KBR_OPS_ACL_OPS_H */
