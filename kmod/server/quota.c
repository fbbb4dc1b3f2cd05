// SPDX-License-Identifier: GPL-2.0-only
/*
 * Enforces client quotas (auth/quota.h) on connections.
 *
 * A client that exceeds its quota gets its response at once, with a throttle time. The connection is then "muted":
 * nothing is read from it for that time. Other clients are not slowed down. Unauthenticated clients and the cluster's
 * brokers are not charged for requests.
 */
#include <linux/slab.h>
#include <linux/string.h>

#include "base/host.h"
#include "broker/cluster.h"
#include "codec/kafka_error.h"
#include "server/server.h"

/* Longest throttle time for the request time and connection rate quotas, as in Kafka, ms */
#define KBR_QUOTA_WAIT_MS	1000u
/* How often a throttled connection checks whether the quotas have changed, ms */
#define KBR_QUOTA_LOOK_MS	1000

/* ---- waiting ---- */

static void kbr_conn_mute(struct kbr_conn *conn, enum kbr_quota_kind kind, u32 ms)
{
	struct kbr_quotas *quotas = conn->server->broker->quotas;
	ktime_t now = ktime_get(), until = ktime_add_ms(now, ms);

	if (!ms || !ktime_after(until, conn->muted_until))
		return;
	/* Of a delay that extends an earlier one, only the extension counts. */
	kbr_quotas_count(quotas, kind, ktime_ms_delta(until, max(now, conn->muted_until)));
	conn->muted_until = until;
	conn->muted_by = READ_ONCE(quotas->generation);
}

bool kbr_conn_is_muted(const struct kbr_conn *conn)
{
	/* A change of the quotas cancels the throttle. */
	return conn->muted_until && ktime_before(ktime_get(), conn->muted_until) &&
	       conn->muted_by == READ_ONCE(conn->server->broker->quotas->generation);
}

ktime_t kbr_conn_look_muted(struct kbr_conn *conn)
{
	ktime_t now = ktime_get();

	if (kbr_conn_is_muted(conn))
		return min(conn->muted_until, ktime_add_ms(now, KBR_QUOTA_LOOK_MS));
	/* The throttle may have ended after the work last checked it, so run the work once more. */
	conn->muted_until = 0;
	return now;
}

/* ---- new connections ---- */

/* Is @host the address of a broker? Brokers use the same listeners as clients, but have no connection rate quota. */
static bool kbr_quota_is_broker(struct kbr_conn *conn, const char *host)
{
	struct kbr_peer peer = { .id = -1 };
	char text[KBR_QUOTA_NAME_MAX + 1];

	while (!kbr_cluster_next_peer(conn->server->broker, peer.id, &peer)) {
		kbr_host_print(&peer.address, text, sizeof(text));
		if (!strcmp(text, host))
			return true;
	}
	return false;
}

void kbr_conn_charge_start(struct kbr_conn *conn)
{
	struct kbr_broker *broker = conn->server->broker;
	struct kbr_quota_shares shares = {};
	struct kbr_quota_entity *who;
	u32 ms = 0;

	if (!kbr_quotas_used(broker))
		return;
	who = kzalloc(sizeof(*who), GFP_KERNEL);
	if (!who)
		return;
	who->parts = BIT(KBR_QUOTA_IP);
	kbr_host_print(&conn->peer, who->name[KBR_QUOTA_IP], sizeof(who->name[0]));
	kbr_quota_look_up(broker, who, &shares);
	if (shares.account[KBR_QUOTA_CONNECT] && !kbr_quota_is_broker(conn, who->name[KBR_QUOTA_IP]))
		ms = kbr_quota_try(&shares, KBR_QUOTA_CONNECT, 1);
	kbr_quota_release(broker, &shares);
	kfree(who);
	if (!ms)
		return;
	/* Delay the close, or the client would reconnect immediately. */
	set_bit(KBR_CONN_EARLY, &conn->flags);
	kbr_conn_mute(conn, KBR_QUOTA_CONNECT, min(ms, KBR_QUOTA_WAIT_MS));
}

/* ---- requests ---- */

/* Does @req count against the client's quotas? */
static bool kbr_request_is_charged(const struct kbr_request *req)
{
	const struct kbr_conn *conn = req->conn;

	return !kbr_conn_is_stranger(conn) && conn->peer_id < 0 &&
	       req->header.key != KBR_API_API_VERSIONS && req->header.key != KBR_API_SASL_HANDSHAKE &&
	       req->header.key != KBR_API_SASL_AUTHENTICATE;
}

/* Charge @bytes to the client, and to a local one's cgroups. Return: the throttle time, ms. */
static u32 kbr_conn_charge_bytes(struct kbr_conn *conn, enum kbr_quota_kind kind, size_t bytes)
{
	struct kbr_cgroup_quotas *cgroups = &conn->server->broker->quotas->cgroups;
	struct kbr_unix_client *client = conn->unix_client;
	u32 ms = kbr_quota_charge(&conn->quotas, kind, bytes);

	if (!client || !client->cgroup.fixed || !kbr_cgroup_quotas_used(cgroups))
		return ms;
	return max(ms, kbr_cgroup_quota_charge(cgroups, &client->cgroup, kind, bytes));
}

void kbr_request_find_quotas(struct kbr_request *req)
{
	const struct kbr_str *client = &req->header.client_id;
	struct kbr_conn *conn = req->conn;
	struct kbr_broker *broker = conn->server->broker;
	struct kbr_quota_entity *who;

	if (!kbr_quotas_used(broker)) {
		kbr_quota_release(broker, &conn->quotas);
		return;
	}
	if (!kbr_request_is_charged(req) || conn->quotas.generation == READ_ONCE(broker->quotas->generation))
		return;
	who = kzalloc(sizeof(*who), GFP_KERNEL);
	if (!who)
		return;
	who->parts = BIT(KBR_QUOTA_USER) | BIT(KBR_QUOTA_CLIENT);
	strscpy(who->name[KBR_QUOTA_USER], kbr_conn_user(conn), sizeof(who->name[0]));
	if (client->len > 0)
		memcpy(who->name[KBR_QUOTA_CLIENT], client->at, min(client->len, KBR_QUOTA_NAME_MAX));
	kbr_quota_look_up(broker, who, &conn->quotas);
	kfree(who);
}

s64 kbr_request_fetch_max(struct kbr_request *req)
{
	struct kbr_quota_shares *quotas = &req->conn->quotas;

	if (!kbr_request_is_charged(req))
		return S64_MAX;
	/*
	 * If the client is already over its fetch quota, only a connection's first Fetch gets no records. Later Fetches
	 * have waited out their throttle time, and would starve if another connection of the client always used up the
	 * quota first.
	 */
	if (!quotas->fetched) {
		quotas->fetched = true;
		if (kbr_conn_charge_bytes(req->conn, KBR_QUOTA_FETCH, 0))
			return 0;
	}
	if (!quotas->account[KBR_QUOTA_FETCH])
		return S64_MAX;
	return quotas->limit[KBR_QUOTA_FETCH] * KBR_QUOTA_BURST;
}

/* Do clients of this version try again after THROTTLING_QUOTA_EXCEEDED? */
static bool kbr_request_knows_throttling(const struct kbr_request *req)
{
	switch (req->header.key) {
	case KBR_API_CREATE_TOPICS:
		return req->header.version >= 6;
	case KBR_API_DELETE_TOPICS:
		return req->header.version >= 5;
	case KBR_API_CREATE_PARTITIONS:
		return req->header.version >= 3;
	default:
		return false;
	}
}

/*
 * Charge @partitions to the mutation quota, and return the throttle time in ms. Auto-creation by Metadata does not mute
 * the connection, because the same connection carries the records of other topics.
 */
static u32 kbr_request_pay_mutation(struct kbr_request *req, u32 partitions)
{
	u32 ms;

	if (!kbr_request_is_charged(req))
		return 0;
	ms = kbr_quota_charge(&req->conn->quotas, KBR_QUOTA_MUTATE, partitions);
	if (req->header.key != KBR_API_METADATA)
		kbr_conn_mute(req->conn, KBR_QUOTA_MUTATE, ms);
	return ms;
}

/*
 * Old API versions do not retry after THROTTLING_QUOTA_EXCEEDED, so such a request is checked only before its first
 * change, and runs completely or not at all. Its connection is then not read until the client is within the quota
 * again, so only a request on another connection can be refused.
 */
s16 kbr_request_check_mutation(struct kbr_request *req, struct kbr_refusal *why)
{
	bool is_old = req->header.key != KBR_API_METADATA && !kbr_request_knows_throttling(req);
	u32 ms = is_old && req->mutated ? 0 : kbr_request_pay_mutation(req, 0);

	if (!ms)
		return 0;
	kbr_refuse(why, -EAGAIN, 0,
		   "the client has created or deleted more partitions than its controller_mutation_rate allows; try again in %u ms",
		   ms);
	return is_old ? KBR_KAFKA_TIMED_OUT : KBR_KAFKA_THROTTLING_QUOTA_EXCEEDED;
}

void kbr_request_charge_mutation(struct kbr_request *req, u32 partitions)
{
	req->mutated = true;
	kbr_request_pay_mutation(req, partitions);
}

/* Charge before the handler runs: while a Produce waits, the client id may change or the connection may close. */
void kbr_request_charge_frame(struct kbr_request *req)
{
	struct kbr_conn *conn = req->conn;

	if ((conn->quotas.account[KBR_QUOTA_PRODUCE] || conn->unix_client) &&
	    req->header.key == KBR_API_PRODUCE && kbr_request_is_charged(req))
		kbr_conn_mute(conn, KBR_QUOTA_PRODUCE,
			      kbr_conn_charge_bytes(conn, KBR_QUOTA_PRODUCE, req->frame_len));
}

void kbr_request_charge(struct kbr_request *req, bool answered)
{
	struct kbr_conn *conn = req->conn;
	s64 left;
	u32 ms;

	if ((!conn->quotas.generation && !conn->muted_until && !conn->unix_client) ||
	    !kbr_request_is_charged(req))
		return;
	ms = kbr_quota_charge(&conn->quotas, KBR_QUOTA_REQUEST, req->worked);
	kbr_conn_mute(conn, KBR_QUOTA_REQUEST, min(ms, KBR_QUOTA_WAIT_MS));
	req->worked = 0;
	if (!answered)
		return;
	if (req->header.key == KBR_API_FETCH || req->header.key == KBR_API_SHARE_FETCH)
		kbr_conn_mute(conn, KBR_QUOTA_FETCH,
			      kbr_conn_charge_bytes(conn, KBR_QUOTA_FETCH,
						    req->reply.len + req->slices_bytes));
	if (!kbr_conn_is_muted(conn))
		return;
	left = ktime_ms_delta(conn->muted_until, ktime_get()) + 1;
	kbr_response_set_throttle(&req->reply, &req->header, clamp_t(s64, left, 1, S32_MAX));
}
