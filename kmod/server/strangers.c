// SPDX-License-Identifier: GPL-2.0-only
/*
 * Connections whose clients have still to authenticate. Anybody can make them, so they must not
 * keep others out: where there is no room for a new connection, one of them gives way. That is
 * the oldest of the address that has the most, so a host that keeps connecting displaces only
 * itself.
 */
#include "server/server.h"

void kbr_strangers_add_locked(struct kbr_conn *conn)
{
	struct kbr_strangers *strangers = &conn->server->strangers;

	lockdep_assert_held(&conn->server->conns.xa_lock);
	set_bit(KBR_CONN_STRANGER, &conn->flags);
	list_add_tail(&conn->stranger, &strangers->list);
	strangers->of_holder[conn->holder]++;
	strangers->count++;
}

static void kbr_strangers_del_locked(struct kbr_conn *conn)
{
	struct kbr_strangers *strangers = &conn->server->strangers;

	lockdep_assert_held(&conn->server->conns.xa_lock);
	if (!test_and_clear_bit(KBR_CONN_STRANGER, &conn->flags))
		return;
	list_del(&conn->stranger);
	strangers->of_holder[conn->holder]--;
	strangers->count--;
}

void kbr_strangers_del(struct kbr_conn *conn)
{
	xa_lock(&conn->server->conns);
	kbr_strangers_del_locked(conn);
	xa_unlock(&conn->server->conns);
}

static struct kbr_conn *kbr_strangers_choose(struct kbr_strangers *strangers)
{
	struct kbr_conn *conn;
	unsigned int i, most = 0;

	for (i = 0; i < KBR_HOLDERS; i++)
		most = max(most, strangers->of_holder[i]);
	list_for_each_entry(conn, &strangers->list, stranger)
		if (strangers->of_holder[conn->holder] == most)
			return conn;
	return NULL;
}

bool kbr_strangers_make_room(struct kbr_server *server, u32 max)
{
	struct kbr_strangers *strangers = &server->strangers;
	struct kbr_conn *conn = NULL;
	u32 count;

	xa_lock(&server->conns);
	count = atomic_read(&server->conns_count);
	/* Not if the others alone reach the limit: a stranger then has a place that is kept for brokers. */
	if ((count >= max || strangers->count >= KBR_STRANGERS_MAX) && count - strangers->count < max)
		conn = kbr_strangers_choose(strangers);
	if (conn) {
		kbr_strangers_del_locked(conn);
		atomic64_inc(&conn->listener->refused);
		set_bit(KBR_CONN_EVICTED, &conn->flags);
		kbr_conn_kick(conn);
	}
	xa_unlock(&server->conns);
	return conn;
}
