// SPDX-License-Identifier: GPL-2.0-only
/*
 * A broker's server: the tables of its listeners and connections, their netlink operations, and the sweep that closes
 * idle connections. The server is created with the broker's first listener and destroyed when the broker stops. Sockets
 * are handled in listener.c and conn.c, requests in api/.
 */
#include <linux/printk.h>
#include <linux/slab.h>
#include <net/sock.h>

#include <linux/kbroker_verifier.h>

#include "base/clock.h"
#include "broker/cluster.h"
#include "control/event.h"
#include "kbr_workqueue.h"
#include "server/fetch_session.h"
#include "server/server.h"

/* The sweep for idle connections runs every connections.max.idle.ms / KBR_SWEEP_PART, within these bounds in ms. */
#define KBR_SWEEP_PART		8
#define KBR_SWEEP_MS_MIN	250
#define KBR_SWEEP_MS_MAX	30000
/* Longest interval between scans for stalled connections while request memory is short, ms */
#define KBR_STALL_SWEEP_MS	1000
/* Longest interval between scans for expired connections if TLS or authentication is in use, ms */
#define KBR_TLS_SWEEP_MS	10000

/* Protects kbr_broker.server. No other lock is taken inside it. */
static DEFINE_SPINLOCK(kbr_servers_lock);

/* ---- handlers ---- */

static const struct {
	s16 key;
	const struct kbr_handler *handler;
} kbr_handlers[] = {
	{ KBR_API_PRODUCE, &kbr_handle_produce },
	{ KBR_API_FETCH, &kbr_handle_fetch },
	{ KBR_API_SHARE_FETCH, &kbr_handle_share_fetch },
	{ KBR_API_SHARE_ACKNOWLEDGE, &kbr_handle_share_fetch },
	{ KBR_API_LIST_OFFSETS, &kbr_handle_list_offsets },
	{ KBR_API_INIT_PRODUCER_ID, &kbr_handle_init_producer_id },
	{ KBR_API_OFFSET_FOR_LEADER_EPOCH, &kbr_handle_offset_for_leader_epoch },
	{ KBR_API_ADD_PARTITIONS_TO_TXN, &kbr_handle_add_partitions_to_txn },
	{ KBR_API_ADD_OFFSETS_TO_TXN, &kbr_handle_add_offsets_to_txn },
	{ KBR_API_END_TXN, &kbr_handle_end_txn },
	{ KBR_API_WRITE_TXN_MARKERS, &kbr_handle_write_txn_markers },
	{ KBR_API_TXN_OFFSET_COMMIT, &kbr_handle_txn_offset_commit },
	{ KBR_API_DESCRIBE_TRANSACTIONS, &kbr_handle_describe_transactions },
	{ KBR_API_LIST_TRANSACTIONS, &kbr_handle_list_transactions },
	{ KBR_API_METADATA, &kbr_handle_metadata },
	{ KBR_API_OFFSET_COMMIT, &kbr_handle_offset_commit },
	{ KBR_API_OFFSET_FETCH, &kbr_handle_offset_fetch },
	{ KBR_API_FIND_COORDINATOR, &kbr_handle_find_coordinator },
	{ KBR_API_JOIN_GROUP, &kbr_handle_join_group },
	{ KBR_API_HEARTBEAT, &kbr_handle_heartbeat },
	{ KBR_API_LEAVE_GROUP, &kbr_handle_leave_group },
	{ KBR_API_SYNC_GROUP, &kbr_handle_sync_group },
	{ KBR_API_DESCRIBE_GROUPS, &kbr_handle_describe_groups },
	{ KBR_API_LIST_GROUPS, &kbr_handle_list_groups },
	{ KBR_API_DELETE_GROUPS, &kbr_handle_delete_groups },
	{ KBR_API_OFFSET_DELETE, &kbr_handle_offset_delete },
	{ KBR_API_SASL_HANDSHAKE, &kbr_handle_sasl_handshake },
	{ KBR_API_SASL_AUTHENTICATE, &kbr_handle_sasl_authenticate },
	{ KBR_API_DESCRIBE_QUOTAS, &kbr_handle_describe_quotas },
	{ KBR_API_ALTER_QUOTAS, &kbr_handle_alter_quotas },
	{ KBR_API_DESCRIBE_USERS, &kbr_handle_describe_users },
	{ KBR_API_ALTER_USERS, &kbr_handle_alter_users },
	{ KBR_API_API_VERSIONS, &kbr_handle_api_versions },
	{ KBR_API_CREATE_TOPICS, &kbr_handle_create_topics },
	{ KBR_API_DELETE_TOPICS, &kbr_handle_delete_topics },
	{ KBR_API_DELETE_RECORDS, &kbr_handle_delete_records },
	{ KBR_API_DESCRIBE_CONFIGS, &kbr_handle_describe_configs },
	{ KBR_API_ALTER_CONFIGS, &kbr_handle_alter_configs },
	{ KBR_API_CREATE_PARTITIONS, &kbr_handle_create_partitions },
	{ KBR_API_INCREMENTAL_ALTER_CONFIGS, &kbr_handle_alter_configs },
	{ KBR_API_DESCRIBE_ACLS, &kbr_handle_describe_acls },
	{ KBR_API_CREATE_ACLS, &kbr_handle_change_acls },
	{ KBR_API_DELETE_ACLS, &kbr_handle_change_acls },
	{ KBR_API_ALTER_REPLICA_LOG_DIRS, &kbr_handle_alter_replica_log_dirs },
	{ KBR_API_DESCRIBE_LOG_DIRS, &kbr_handle_describe_log_dirs },
	{ KBR_API_ELECT_LEADERS, &kbr_handle_elect_leaders },
	{ KBR_API_ALTER_REASSIGNMENTS, &kbr_handle_alter_reassignments },
	{ KBR_API_LIST_REASSIGNMENTS, &kbr_handle_list_reassignments },
	{ KBR_API_DESCRIBE_QUORUM, &kbr_handle_describe_quorum },
	{ KBR_API_UPDATE_FEATURES, &kbr_handle_update_features },
	{ KBR_API_DESCRIBE_CLUSTER, &kbr_handle_describe_cluster },
	{ KBR_API_DESCRIBE_PRODUCERS, &kbr_handle_describe_producers },
	{ KBR_API_CONSUMER_HEARTBEAT, &kbr_handle_consumer_heartbeat },
	{ KBR_API_CONSUMER_DESCRIBE, &kbr_handle_consumer_describe },
	{ KBR_API_LIST_CONFIG_RESOURCES, &kbr_handle_list_config_resources },
	{ KBR_API_DESCRIBE_TOPIC_PARTITIONS, &kbr_handle_describe_topic_partitions },
	{ KBR_API_SHARE_GROUP_HEARTBEAT, &kbr_handle_consumer_heartbeat },
	{ KBR_API_SHARE_GROUP_DESCRIBE, &kbr_handle_consumer_describe },
	{ KBR_API_DESCRIBE_SHARE_GROUP_OFFSETS, &kbr_handle_describe_share_offsets },
	{ KBR_API_ALTER_SHARE_GROUP_OFFSETS, &kbr_handle_change_share_offsets },
	{ KBR_API_DELETE_SHARE_GROUP_OFFSETS, &kbr_handle_change_share_offsets },
	{ KBR_API_DEVGROUP, &kbr_handle_devgroup },
	{ KBR_API_GROUP_VIEW, &kbr_handle_group_view },
	{ KBR_API_SHARE_CALLS, &kbr_handle_share_calls },
	{ KBR_API_DEVICE_OFFSETS, &kbr_handle_device_offsets },
};

const struct kbr_handler *kbr_handler_find(s16 key)
{
	unsigned int i;

	for (i = 0; i < ARRAY_SIZE(kbr_handlers); i++)
		if (kbr_handlers[i].key == key)
			return kbr_handlers[i].handler;
	return NULL;
}

/* ---- lifetime and sweep ---- */

static void kbr_server_release(struct kref *ref)
{
	struct kbr_server *server = container_of(ref, struct kbr_server, ref);

	WARN_ON_ONCE(atomic64_read(&server->bytes));
	kbr_login_queue_put(server->hasher);
	kbr_login_queue_put(server->verifier);
	kbr_broker_put(server->broker);
	mutex_destroy(&server->lock);
	xa_destroy(&server->conns);
	kfree(server);
}

static void kbr_server_put(struct kbr_server *server)
{
	kref_put(&server->ref, kbr_server_release);
}

/* Get a reference to the server of @broker; NULL if it was never created or has stopped. */
static struct kbr_server *kbr_server_get(struct kbr_broker *broker)
{
	struct kbr_server *server;

	spin_lock(&kbr_servers_lock);
	server = broker->server;
	if (!IS_ERR_OR_NULL(server))
		kref_get(&server->ref);
	else
		server = NULL;
	spin_unlock(&kbr_servers_lock);
	return server;
}

/* Prevent the creation of a server. Return: a reference to the existing server, or NULL. */
static struct kbr_server *kbr_server_retire(struct kbr_broker *broker)
{
	spin_lock(&kbr_servers_lock);
	if (!broker->server)
		broker->server = ERR_PTR(-ESHUTDOWN);
	spin_unlock(&kbr_servers_lock);
	return kbr_server_get(broker);
}

static s64 kbr_server_idle_ms(const struct kbr_server *server)
{
	return READ_ONCE(server->broker->config.connections_idle_ms);
}

static void kbr_server_sweep_later(struct kbr_server *server, bool starved)
{
	s64 ms = clamp_t(s64, kbr_server_idle_ms(server) / KBR_SWEEP_PART, KBR_SWEEP_MS_MIN,
			 KBR_SWEEP_MS_MAX);

	if (READ_ONCE(server->tls) || READ_ONCE(server->sasl) ||
	    READ_ONCE(server->broker->config.require_authentication))
		ms = min_t(s64, ms, KBR_TLS_SWEEP_MS);
	if (starved)
		ms = min_t(s64, ms, KBR_STALL_SWEEP_MS);
	WRITE_ONCE(server->sweep_at, jiffies + msecs_to_jiffies(ms));
	mod_delayed_work(system_percpu_wq, &server->sweep, msecs_to_jiffies(ms));
}

/* Has the TLS daemon been absent for more than KBR_TLS_AWAY_MS? */
static bool kbr_server_misses_tls(struct kbr_server *server)
{
	if (!READ_ONCE(server->tls))
		return false;
	if (kbr_event_has_daemon(server->broker->knet, KBR_DAEMON_TLS))
		server->tls_at = jiffies;
	return time_after(jiffies, server->tls_at + msecs_to_jiffies(KBR_TLS_AWAY_MS));
}

static void kbr_server_sweep(struct work_struct *work)
{
	struct kbr_server *server = container_of(to_delayed_work(work), struct kbr_server, sweep);
	bool starved = atomic_read(&server->starved) ||
		       atomic64_read(&server->bytes) >= 2 * kbr_server_bytes_max(server);
	bool misses_tls = kbr_server_misses_tls(server);
	bool misses_daemon = kbr_cluster_alone_ms(server->broker, kbr_clock_mono_ms()) > KBR_TLS_AWAY_MS;
	s64 idle_ms = kbr_server_idle_ms(server);
	unsigned int deserted = 0;
	struct kbr_conn *conn;
	unsigned long id;

	xa_lock(&server->conns);
	xa_for_each(&server->conns, id, conn) {
		bool hoards = starved && kbr_conn_hoards(conn);
		bool is_deserted = kbr_conn_is_of_node(conn) ? misses_daemon : misses_tls && conn->tls;
		bool is_late = kbr_conn_is_late(conn);

		if (!hoards && !is_deserted && !is_late && !kbr_conn_is_still(conn, idle_ms))
			continue;
		deserted += is_deserted && !kbr_conn_is_of_node(conn);
		if (is_deserted || is_late || !kbr_conn_waits_for_us(conn))
			set_bit(KBR_CONN_CLOSE, &conn->flags);
		else if (!hoards)
			continue;
		/* Queue the connection's work: it closes the connection, or else answers the overdue request. */
		kbr_conn_kick(conn);
	}
	xa_unlock(&server->conns);
	if (deserted)
		pr_warn("%s: closing %u TLS connections, because kbroker-tlsd has not been running for %u seconds\n",
			server->broker->name, deserted, KBR_TLS_AWAY_MS / 1000);
	/* Wake connections that wait for memory: queued.max.request.bytes may have grown, or a reserve is free. */
	if (starved &&
	    atomic64_read(&server->bytes) < KBR_SMALL_SHARE * kbr_server_bytes_max(server))
		kbr_server_feed(server);
	kbr_server_sweep_later(server, starved);
}

void kbr_server_sweep_soon(struct kbr_server *server)
{
	unsigned long soon = jiffies + msecs_to_jiffies(KBR_STALL_SWEEP_MS);

	/* Only make the sweep earlier. Rescheduling it at each of many memory shortages would postpone it forever. */
	if (time_after(READ_ONCE(server->sweep_at), soon))
		kbr_server_sweep_later(server, true);
}

void kbr_server_feed(struct kbr_server *server)
{
	struct kbr_conn *conn;
	unsigned long id;

	xa_lock(&server->conns);
	xa_for_each(&server->conns, id, conn)
		if (test_bit(KBR_CONN_STARVED, &conn->flags))
			kbr_conn_kick(conn);
	xa_unlock(&server->conns);
}

static struct kbr_server *kbr_server_create(struct kbr_broker *broker)
{
	struct kbr_server *server = kzalloc(sizeof(*server), GFP_KERNEL);

	if (!server)
		return NULL;
	server->hasher = kbr_login_queue_alloc(sizeof(struct kbroker_hash_job),
					       sizeof(struct kbroker_hash_result));
	server->verifier = kbr_login_queue_alloc(KBROKER_TOKEN_JOB_SIZE,
						 sizeof(struct kbroker_token_result));
	/*
	 * A work sleeps while it reads uncached records, so allow as many workers as possible; otherwise clients of a
	 * slow disk would block the others. There is no rescuer, because it would sleep in one work while many others
	 * wait.
	 */
	if (server->hasher && server->verifier)
		server->wq = alloc_workqueue("kbr-server/%s", WQ_UNBOUND, WQ_MAX_ACTIVE,
					     broker->name);
	if (!server->wq) {
		kbr_login_queue_put(server->hasher);
		kbr_login_queue_put(server->verifier);
		kfree(server);
		return NULL;
	}
	kref_init(&server->ref);
	kbr_broker_get(broker);
	server->broker = broker;
	mutex_init(&server->lock);
	INIT_LIST_HEAD(&server->listeners);
	xa_init(&server->conns);
	INIT_LIST_HEAD(&server->strangers.list);
	spin_lock_init(&server->share_sessions.lock);
	init_waitqueue_head(&server->gone);
	INIT_DELAYED_WORK(&server->sweep, kbr_server_sweep);
	return server;
}

/* Get a reference to the server of @broker, creating the server if necessary. Return: an error pointer on failure. */
static struct kbr_server *kbr_server_need(struct kbr_broker *broker)
{
	struct kbr_server *server = kbr_server_get(broker), *made;

	if (server)
		return server;
	made = kbr_server_create(broker);
	if (!made)
		return ERR_PTR(-ENOMEM);
	spin_lock(&kbr_servers_lock);
	server = broker->server;
	if (!server) {
		broker->server = made;
		server = made;
	}
	if (!IS_ERR(server))
		kref_get(&server->ref);
	spin_unlock(&kbr_servers_lock);
	if (server == made)
		return server;
	/* Another task created the server first, or the broker is stopping. */
	destroy_workqueue(made->wq);
	kbr_server_put(made);
	return IS_ERR(server) ? ERR_PTR(-ENODEV) : server;
}

/* ---- listeners ---- */

static void kbr_server_raise(struct kbr_broker *broker, enum kbr_event_kind kind,
			     const struct kbr_listener_info *info)
{
	struct kbr_event event = { .kind = kind, .broker = broker, .listener = info };

	kbr_event_raise(broker->knet, &event);
}

static int kbr_server_listener_add(struct kbr_broker *broker,
				   const struct kbr_listener_params *params, u32 *id,
				   struct kbr_refusal *why)
{
	struct kbr_listener_info info;
	struct kbr_listener *listener;
	struct kbr_server *server;
	int err = 0;

	server = kbr_server_need(broker);
	if (IS_ERR(server))
		return PTR_ERR(server) == -ENODEV ?
			kbr_refuse(why, -ENODEV, 0, "broker %s is stopping", broker->name) :
			PTR_ERR(server);
	mutex_lock(&server->lock);
	if (server->draining || server->dead) {
		err = kbr_refuse(why, -ENODEV, 0, "broker %s is stopping", broker->name);
		goto unlock;
	}
	if (params->unix_users && kbr_cluster_is_member(broker)) {
		err = kbr_refuse(why, -EOPNOTSUPP, 0,
				 "a cluster cannot use unix-users: its clients also connect to other machines");
		goto unlock;
	}
	/* In a cluster, other brokers need the listener. It then serves only them; see kbr_conn_is_stranger(). */
	if (READ_ONCE(broker->config.require_authentication) && kbr_listener_is_exposed(params) &&
	    !kbr_cluster_is_member(broker)) {
		err = kbr_refuse(why, -EACCES, 0,
				 "listeners.require.authentication is set: a listener on %pISpc needs SASL or client certificates",
				 &params->address);
		goto unlock;
	}
	if (server->listeners_count >= KBR_LISTENERS_MAX) {
		err = kbr_refuse(why, -E2BIG, 0, "a broker can have at most %u listeners",
				 KBR_LISTENERS_MAX);
		goto unlock;
	}
	listener = kbr_listener_create(server, params, why);
	if (IS_ERR(listener)) {
		err = PTR_ERR(listener);
		goto unlock;
	}
	xa_lock(&server->conns);
	list_add_tail(&listener->node, &server->listeners);
	xa_unlock(&server->conns);
	server->listeners_count++;
	if (params->tls && !server->tls) {
		server->tls_at = jiffies;
		WRITE_ONCE(server->tls, true);
	}
	if (params->sasl)
		WRITE_ONCE(server->sasl, true);
	/* Schedule under the lock: a stop sets @server->dead under it before cancelling the sweep. */
	kbr_server_sweep_later(server, atomic_read(&server->starved));
	*id = listener->id;
	kbr_listener_get_info(listener, &info);
	if (!params->tls)
		pr_info("%s: listening on %pISpc\n", broker->name, &listener->params.address);
	kbr_listener_open(listener);
unlock:
	mutex_unlock(&server->lock);
	if (!err) {
		kbr_server_raise(broker, KBR_EVENT_LISTENER_NEW, &info);
		kbr_listener_info_drop(&info);
	}
	kbr_server_put(server);
	return err;
}

static struct kbr_listener *kbr_server_find_listener(struct kbr_server *server, u32 id)
{
	struct kbr_listener *listener;

	lockdep_assert_held(&server->lock);
	list_for_each_entry(listener, &server->listeners, node)
		if (listener->id == id)
			return listener;
	return NULL;
}

/* Close the connections of @listener, or all connections if it is NULL. */
static void kbr_server_close_conns(struct kbr_server *server, const struct kbr_listener *listener)
{
	struct kbr_conn *conn;
	unsigned long id;

	xa_lock(&server->conns);
	xa_for_each(&server->conns, id, conn) {
		if (listener && conn->listener != listener)
			continue;
		set_bit(KBR_CONN_CLOSE, &conn->flags);
		kbr_conn_kick(conn);
	}
	xa_unlock(&server->conns);
}

static int kbr_server_listener_del(struct kbr_broker *broker, u32 id, struct kbr_refusal *why)
{
	struct kbr_server *server = kbr_server_get(broker);
	struct kbr_listener *listener = NULL;
	struct kbr_listener_info info;

	if (server) {
		mutex_lock(&server->lock);
		listener = kbr_server_find_listener(server, id);
		if (listener) {
			xa_lock(&server->conns);
			list_del(&listener->node);
			xa_unlock(&server->conns);
			server->listeners_count--;
			kbr_listener_close(listener);
			kbr_listener_get_info(listener, &info);
			kbr_server_close_conns(server, listener);
		}
		mutex_unlock(&server->lock);
		kbr_server_put(server);
	}
	if (!listener)
		return kbr_refuse(why, -ENOENT, 0, "listener %u does not exist", id);
	pr_info("%s: stopped listening on %pISpc\n", broker->name, &info.params.address);
	kbr_server_raise(broker, KBR_EVENT_LISTENER_DEL, &info);
	kbr_listener_info_drop(&info);
	kbr_listener_put(listener);
	return 0;
}

static int kbr_server_listener_report(struct kbr_broker *broker, u32 id,
				      const struct kbr_listener_report *report,
				      struct kbr_refusal *why)
{
	struct kbr_server *server = kbr_server_get(broker);
	struct kbr_listener *listener = NULL;
	struct kbr_listener_info info;
	int err = 0;

	if (!server)
		return kbr_refuse(why, -ENOENT, 0, "listener %u does not exist", id);
	mutex_lock(&server->lock);
	listener = kbr_server_find_listener(server, id);
	if (!listener) {
		err = kbr_refuse(why, -ENOENT, 0, "listener %u does not exist", id);
	} else if (!listener->params.tls) {
		err = kbr_refuse(why, -EINVAL, 0, "listener %u does not use TLS", id);
	} else {
		listener->report = *report;
		/* The port has the same offset in sockaddr_in and sockaddr_in6. */
		if (report->port)
			((struct sockaddr_in *)&listener->params.address)->sin_port =
				htons(report->port);
		kbr_listener_get_info(listener, &info);
	}
	mutex_unlock(&server->lock);
	if (!err) {
		kbr_server_raise(broker, KBR_EVENT_LISTENER, &info);
		kbr_listener_info_drop(&info);
	}
	kbr_server_put(server);
	return err;
}

static bool kbr_server_listener_next(struct kbr_broker *broker, u32 after,
				     struct kbr_listener_info *info)
{
	struct kbr_server *server = kbr_server_get(broker);
	struct kbr_listener *listener;
	bool found = false;

	if (!server)
		return false;
	mutex_lock(&server->lock);
	list_for_each_entry(listener, &server->listeners, node) {
		if (listener->id <= after)
			continue;
		kbr_listener_get_info(listener, info);
		found = true;
		break;
	}
	mutex_unlock(&server->lock);
	kbr_server_put(server);
	return found;
}

/* ---- connections ---- */

static bool kbr_server_connection_next(struct kbr_broker *broker, u64 after,
				       struct kbr_connection_info *info)
{
	struct kbr_server *server = kbr_server_get(broker);
	unsigned long id = after;
	struct kbr_conn *conn;

	if (!server)
		return false;
	xa_lock(&server->conns);
	conn = xa_find_after(&server->conns, &id, ULONG_MAX, XA_PRESENT);
	if (conn)
		kbr_conn_get_info(conn, info);
	xa_unlock(&server->conns);
	kbr_server_put(server);
	return conn;
}

/* Find the listener at this broker's address in the cluster. If none matches, as behind NAT, use the first one. */
static struct kbr_listener *kbr_server_find_members_listener(struct kbr_server *server)
{
	struct kbr_listener *listener;
	struct kbr_peer self;

	lockdep_assert_held(&server->lock);
	if (kbr_cluster_peer(server->broker, READ_ONCE(server->broker->id), &self))
		return NULL;
	list_for_each_entry(listener, &server->listeners, node)
		if (kbr_listener_is_at(listener, &self.address))
			return listener;
	return list_first_entry_or_null(&server->listeners, struct kbr_listener, node);
}

static int kbr_server_lacks_listener(u32 id, const struct kbr_tls_client *client, struct kbr_refusal *why)
{
	if (client->node >= 0)
		return kbr_refuse(why, -ENOENT, 0, "the broker does not listen for other brokers");
	return kbr_refuse(why, -ENOENT, 0, "listener %u does not exist", id);
}

/* The caller holds @server->lock, which a stop takes before it closes all sockets. */
static int kbr_server_connection_add_locked(struct kbr_server *server, u32 id, struct socket *sock,
					    const struct kbr_tls_client *client, u64 *conn_id,
					    struct kbr_refusal *why)
{
	struct kbr_listener *listener = client->node >= 0 ? kbr_server_find_members_listener(server) :
							    kbr_server_find_listener(server, id);

	if (!listener)
		return kbr_server_lacks_listener(id, client, why);
	if (!listener->params.tls && client->node < 0)
		return kbr_refuse(why, -EINVAL, 0, "listener %u does not use TLS", id);
	if (server->draining || server->dead)
		return kbr_refuse(why, -ENODEV, 0, "broker %s is stopping", server->broker->name);
	if (!kbr_listener_make_room(listener, sock)) {
		atomic64_inc(&listener->refused);
		return kbr_refuse(why, -EUSERS, 0, "too many connections");
	}
	WRITE_ONCE(server->tls, true);
	*conn_id = kbr_conn_create(listener, sock, client);
	if (*conn_id)
		return 0;
	return READ_ONCE(sock->sk->sk_state) == TCP_CLOSE ?
	       kbr_refuse(why, -ENOTCONN, 0, "the other side has reset the connection") : -ENOMEM;
}

static int kbr_server_connection_add(struct kbr_broker *broker, u32 id, struct socket *sock,
				     const struct kbr_tls_client *client, u64 *conn_id,
				     struct kbr_refusal *why)
{
	struct kbr_server *server = kbr_server_get(broker);
	int err;

	if (!server)
		return kbr_server_lacks_listener(id, client, why);
	mutex_lock(&server->lock);
	err = kbr_server_connection_add_locked(server, id, sock, client, conn_id, why);
	mutex_unlock(&server->lock);
	kbr_server_put(server);
	return err;
}

static int kbr_server_connection_close(struct kbr_broker *broker, u64 id, struct kbr_refusal *why)
{
	struct kbr_server *server = kbr_server_get(broker);
	struct kbr_conn *conn = NULL;

	if (server) {
		xa_lock(&server->conns);
		conn = xa_load(&server->conns, id);
		if (conn) {
			set_bit(KBR_CONN_CLOSE, &conn->flags);
			kbr_conn_kick(conn);
		}
		xa_unlock(&server->conns);
		kbr_server_put(server);
	}
	return conn ? 0 : kbr_refuse(why, -ENOENT, 0, "connection %llu does not exist", id);
}

/* Close the connections for which @matches is true; it is called with the table's lock. */
static void kbr_server_close_if(struct kbr_broker *broker,
				bool (*matches)(const struct kbr_conn *conn, const void *arg), const void *arg)
{
	struct kbr_server *server = kbr_server_get(broker);
	struct kbr_conn *conn;
	unsigned long id;

	if (!server)
		return;
	xa_lock(&server->conns);
	xa_for_each(&server->conns, id, conn) {
		if (!matches(conn, arg))
			continue;
		set_bit(KBR_CONN_CLOSE, &conn->flags);
		kbr_conn_kick(conn);
	}
	xa_unlock(&server->conns);
	kbr_server_put(server);
}

static bool kbr_server_is_plain_peer(const struct kbr_conn *conn, const void *arg)
{
	return READ_ONCE(conn->peer_id) >= 0 && !kbr_conn_is_of_node(conn);
}

static void kbr_server_require_tls(struct kbr_broker *broker)
{
	kbr_server_close_if(broker, kbr_server_is_plain_peer, NULL);
}

struct kbr_server_user {
	const char *name;
	u8 mechanisms;
};

static bool kbr_server_is_user(const struct kbr_conn *conn, const void *arg)
{
	const struct kbr_server_user *user = arg;

	return kbr_conn_is_user(conn, user->name, user->mechanisms);
}

static void kbr_server_user_del(struct kbr_broker *broker, const char *name, u8 mechanisms)
{
	kbr_server_close_if(broker, kbr_server_is_user, &(struct kbr_server_user){ name, mechanisms });
}

static struct file *kbr_server_login_queue_open(struct kbr_broker *broker, u8 mechanism,
						struct kbr_refusal *why)
{
	bool plain = mechanism == KBROKER_SASL_MECHANISM_PLAIN;
	struct kbr_server *server = kbr_server_get(broker);
	struct file *file = ERR_PTR(-ENOENT);
	struct kbr_listener *listener;
	u8 offered = 0;

	if (server) {
		mutex_lock(&server->lock);
		list_for_each_entry(listener, &server->listeners, node)
			offered |= listener->params.sasl;
		mutex_unlock(&server->lock);
		if (offered & mechanism)
			file = kbr_login_queue_open(plain ? server->hasher : server->verifier);
		kbr_server_put(server);
	}
	if (PTR_ERR(file) == -ENOENT)
		kbr_refuse(why, -ENOENT, 0, "no listener offers %s",
			   plain ? "PLAIN" : "OAUTHBEARER");
	else if (PTR_ERR(file) == -EBUSY)
		kbr_refuse(why, -EBUSY, 0, "another process %s of this broker",
			   plain ? "hashes the passwords" : "verifies the tokens");
	return file;
}

/* ---- start and stop ---- */

static void kbr_server_open(struct kbr_broker *broker)
{
	struct kbr_server *server = kbr_server_get(broker);
	struct kbr_listener *listener;

	if (!server)
		return;
	mutex_lock(&server->lock);
	if (!server->draining && !server->dead)
		list_for_each_entry(listener, &server->listeners, node)
			kbr_listener_open(listener);
	mutex_unlock(&server->lock);
	kbr_server_put(server);
}

static void kbr_server_close_listeners(struct kbr_server *server)
{
	struct kbr_listener *listener;

	lockdep_assert_held(&server->lock);
	list_for_each_entry(listener, &server->listeners, node)
		kbr_listener_close(listener);
}

/* Close all sockets without waiting for the works. Each work tears its connection down on its next run. */
static void kbr_server_reset_conns(struct kbr_server *server)
{
	struct kbr_conn *conn;
	unsigned long id = 0, last = READ_ONCE(server->conn_last);

	for (;;) {
		xa_lock(&server->conns);
		conn = xa_find_after(&server->conns, &id, last, XA_PRESENT);
		if (conn) {
			kref_get(&conn->ref);
			set_bit(KBR_CONN_EVICTED, &conn->flags);
			kbr_conn_kick(conn);
		}
		xa_unlock(&server->conns);
		if (!conn)
			break;
		kbr_conn_reset(conn);
		kbr_conn_put(conn);
	}
}

static void kbr_server_kill(struct kbr_server *server)
{
	lockdep_assert_held(&server->lock);
	WRITE_ONCE(server->dead, true);
	kbr_server_close_listeners(server);
	kbr_server_reset_conns(server);
}

static void kbr_server_reset(struct kbr_broker *broker)
{
	struct kbr_server *server = kbr_server_get(broker);

	if (!server)
		return;
	kbr_server_reset_conns(server);
	kbr_server_put(server);
}

static void kbr_server_abort(struct kbr_broker *broker)
{
	struct kbr_server *server = kbr_server_retire(broker);

	if (!server)
		return;
	mutex_lock(&server->lock);
	kbr_server_kill(server);
	mutex_unlock(&server->lock);
	wake_up_all(&server->gone);
	kbr_server_put(server);
}

static void kbr_server_drain(struct kbr_server *server)
{
	struct kbr_conn *conn;
	unsigned long id;

	mutex_lock(&server->lock);
	WRITE_ONCE(server->draining, true);
	kbr_server_close_listeners(server);
	mutex_unlock(&server->lock);
	xa_lock(&server->conns);
	xa_for_each(&server->conns, id, conn)
		kbr_conn_kick(conn);
	xa_unlock(&server->conns);
	wait_event_timeout(server->gone,
			   !atomic_read(&server->conns_count) || READ_ONCE(server->dead),
			   msecs_to_jiffies(KBR_SERVER_DRAIN_MS));
}

/*
 * Stop the server: drain it if @answer, close all sockets, wait until each work has torn down its connection, and then
 * unpublish it. The server stays published until then, because the namespace may be torn down meanwhile. Afterwards
 * only a netlink operation may still run; it holds a reference and finds no listeners or connections.
 */
static void kbr_server_stop(struct kbr_broker *broker, bool answer)
{
	struct kbr_server *server = kbr_server_retire(broker);
	struct kbr_listener *listener, *next;

	if (!server)
		return;
	if (answer)
		kbr_server_drain(server);
	mutex_lock(&server->lock);
	kbr_server_kill(server);
	mutex_unlock(&server->lock);
	wait_event(server->gone, !atomic_read(&server->conns_count));
	cancel_delayed_work_sync(&server->sweep);
	/* Waits for works that have just torn their connection down. */
	destroy_workqueue(server->wq);
	kbr_login_queue_stop(server->hasher);
	kbr_login_queue_stop(server->verifier);
	kbr_fetch_sessions_forget(server);
	mutex_lock(&server->lock);
	list_for_each_entry_safe(listener, next, &server->listeners, node) {
		list_del(&listener->node);
		kbr_listener_put(listener);
	}
	server->listeners_count = 0;
	mutex_unlock(&server->lock);
	spin_lock(&kbr_servers_lock);
	broker->server = ERR_PTR(-ESHUTDOWN);
	spin_unlock(&kbr_servers_lock);
	kbr_server_put(server);	/* the broker's reference */
	kbr_server_put(server);
}

static const struct kbr_server_ops kbr_server_own_ops = {
	.listener_add = kbr_server_listener_add,
	.listener_del = kbr_server_listener_del,
	.listener_report = kbr_server_listener_report,
	.open = kbr_server_open,
	.abort = kbr_server_abort,
	.stop = kbr_server_stop,
	.listener_next = kbr_server_listener_next,
	.connection_next = kbr_server_connection_next,
	.connection_add = kbr_server_connection_add,
	.connection_close = kbr_server_connection_close,
	.reset = kbr_server_reset,
	.require_tls = kbr_server_require_tls,
	.user_del = kbr_server_user_del,
	.login_queue_open = kbr_server_login_queue_open,
};

void __init kbr_server_init(void)
{
	kbr_server_register(&kbr_server_own_ops);
}
