// SPDX-License-Identifier: GPL-2.0-only
/*
 * Identifies a local client by its socket; see unix_client.h.
 *
 * The client's socket is never locked, because its owner could hold that lock for as long as it
 * likes, and so stop the listener. Its sk_uid is not used: fchown() changes it, and it has no
 * groups.
 */
#include <linux/slab.h>
#include <net/tcp.h>

#include "auth/mapping.h"
#include "base/cred.h"
#include "broker/cluster.h"
#include "kbr_cgroup.h"
#include "kbr_socket.h"
#include "server/server.h"

/*
 * Mirrored addresses do not prove that two sockets are connected to each other: a port can be used
 * again, be bound to another device, or be the result of NAT. The sequence numbers do.
 */
static bool kbr_unix_client_is_other_end(const struct sock *sk, const struct sock *peer)
{
	const struct tcp_sock *own = tcp_sk(sk), *other = tcp_sk(peer);
	/* The client may be sending. The three numbers only grow, so read the smallest first. */
	u32 acked = smp_load_acquire(&other->snd_una);
	u32 received = smp_load_acquire(&own->rcv_nxt);	/* before write_seq, see above */

	return between(received, acked, READ_ONCE(other->write_seq)) &&
	       READ_ONCE(other->rcv_nxt) == READ_ONCE(own->snd_nxt);
}

/*
 * systemd and inetd pass root's listening and accepted sockets to unprivileged services, which can
 * disconnect such a socket and connect it again; recent kernels prevent only the first. listen()
 * and accept() leave marks that the owner of a TCP socket cannot remove.
 */
static bool kbr_unix_client_was_server(const struct sock *peer)
{
	const struct ipv6_pinfo *ipv6 = inet6_sk(peer);

	return sock_flag(peer, SOCK_RCU_FREE) || READ_ONCE(inet_sk(peer)->mc_index) ||
	       (ipv6 && READ_ONCE(ipv6->mcast_oif));
}

/* Take the identity of @peer, which may be any kind of socket. Return: NULL, or why it has none. */
static const char *kbr_unix_client_take(struct kbr_unix_client *client, const struct sock *sk,
					struct sock *peer)
{
	struct file *file;

	/* This also excludes time-wait and request sockets, which lack the fields below. */
	if (READ_ONCE(peer->sk_state) != TCP_ESTABLISHED)
		return "it closed its socket before the broker accepted the connection";
	if (!kbr_unix_client_is_other_end(sk, peer))
		return "the socket at its address belongs to another connection";
	if (peer->sk_kern_sock)
		return "its socket belongs to the kernel";
	if (kbr_unix_client_was_server(peer))
		return "its socket has been a server's socket";
	/* A close takes this lock to detach the socket, before it frees the file. */
	read_lock_bh(&peer->sk_callback_lock);
	file = peer->sk_socket ? READ_ONCE(peer->sk_socket->file) : NULL;
	if (file)
		client->cred = kbr_cred_get(file->f_cred);
	read_unlock_bh(&peer->sk_callback_lock);
	client->cgroup.fixed = kbr_cgroup_get_of_sock(peer);
	return file ? NULL : "no process has its socket open";
}

static const char *kbr_unix_client_identify(struct kbr_unix_client *client, const struct sock *sk)
{
	const char *refused;
	struct sock *peer;

	if (READ_ONCE(sk->sk_rx_dst_ifindex) != LOOPBACK_IFINDEX)
		return "it did not connect through the loopback device";
	rcu_read_lock();
	peer = kbr_tcp_lookup_reverse(sk, LOOPBACK_IFINDEX);
	rcu_read_unlock();
	if (!peer)
		return "no local socket has its address; it has closed, or NAT has changed it";
	refused = kbr_unix_client_take(client, sk, peer);
	sock_gen_put(peer);
	return refused;
}

struct kbr_unix_client *kbr_unix_client_alloc(struct kbr_listener *listener, const struct sock *sk)
{
	struct kbr_unix_client *client = kzalloc(sizeof(*client), GFP_KERNEL);
	struct kbr_broker *broker = listener->server->broker;
	const char *refused = "the broker has no memory";

	/* A listener that is added while the broker joins a cluster can escape both checks. */
	if (kbr_cluster_is_member(broker))
		refused = "the broker has joined a cluster";
	else if (client)
		refused = kbr_unix_client_identify(client, sk);
	if (refused) {
		atomic64_inc(&listener->refused);
		pr_warn_ratelimited("%s: listener %u cannot identify the client on port %u, and refuses it: %s\n",
				    broker->name, listener->id, ntohs(sk->sk_dport), refused);
		kbr_unix_client_free(client);
		return NULL;
	}
	spin_lock_init(&client->cgroup.lock);
	if (!kbr_mapping_next_of(broker, client->cred->fsuid, client->name))
		kbr_mapping_default_name(client->cred->fsuid, client->name);
	return client;
}

void kbr_unix_client_free(struct kbr_unix_client *client)
{
	if (!client)
		return;
	put_cred(client->cred);
	kbr_cgroup_put_of_sock(client->cgroup.fixed);
	kfree(client);
}
