// SPDX-License-Identifier: GPL-2.0-only
/*
 * A connection remembers what its client was allowed to do with topics (auth/access.h), so that most
 * requests need no decision. tests/bench/access counts what is left.
 *
 * A decision depends on the client's principal, which is fixed before it may name a topic, on its
 * credentials, and on what kbr_acls.generation covers: the ACLs, the broker's configs, and the owners,
 * groups, modes and names of topics. Refusals are not remembered, so each one is in the audit trail.
 */
#include <linux/cred.h>
#include <linux/string.h>

#include "base/kunit.h"
#include "kbr_unaligned.h"
#include "server/server.h"

void kbr_conn_drop_permits(struct kbr_conn *conn)
{
	put_cred(conn->permits.cred);
	memset(&conn->permits, 0, sizeof(conn->permits));
}
KBR_EXPORT_IF_KUNIT(kbr_conn_drop_permits);

static u64 kbr_permit_key(const struct kbr_topic *topic)
{
	return get_unaligned((const u64 *)topic->id);
}

static noinline int kbr_request_decide_topic(const struct kbr_request *req, const struct kbr_topic *topic,
					     unsigned int what)
{
	/* Pairs with the release in kbr_acls_outdate(): the decision is not older than this. */
	u32 generation = smp_load_acquire(&topic->broker->acls->generation);
	const struct kbr_client client = kbr_request_client(req);
	int err = kbr_client_use_topic(&client, topic, what);
	struct kbr_permits *permits = &req->conn->permits;
	u64 key = kbr_permit_key(topic);
	unsigned int slot = key % KBR_PERMITS;

	if (err)
		return err;
	if (permits->cred != req->conn->cred || permits->generation != generation) {
		kbr_conn_drop_permits(req->conn);
		permits->cred = get_cred(req->conn->cred);
		permits->generation = generation;
	}
	if (permits->topic[slot] != key)
		permits->may[slot] = 0;
	permits->topic[slot] = key;
	permits->may[slot] |= what;
	return 0;
}

int kbr_request_use_topic(const struct kbr_request *req, const struct kbr_topic *topic, unsigned int what)
{
	const struct kbr_permits *permits = &req->conn->permits;
	u64 key = kbr_permit_key(topic);
	unsigned int slot = key % KBR_PERMITS;

	if (likely(permits->topic[slot] == key && (permits->may[slot] & what) && permits->cred == req->conn->cred &&
		   permits->generation == READ_ONCE(topic->broker->acls->generation)))
		return 0;
	return kbr_request_decide_topic(req, topic, what);
}
