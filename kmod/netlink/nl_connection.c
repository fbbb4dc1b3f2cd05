// SPDX-License-Identifier: GPL-2.0-only
/*
 * Netlink commands that show and close the connections of clients. Both need
 * CAP_NET_ADMIN, since a connection shows what its client does.
 */
#include <linux/ctype.h>
#include <linux/net.h>
#include <net/sock.h>

#include "auth/user.h"
#include "base/ktls.h"
#include "netlink/nl.h"

/* "User:", and the longest name or subject */
static_assert(KBROKER_PRINCIPAL_MAX == 5 + KBR_SUBJECT_MAX && KBR_SUBJECT_MAX >= KBR_USER_NAME_MAX);
static_assert(KBR_SUBJECT_MAX == KBROKER_SUBJECT_MAX && KBR_CIPHER_MAX == KBROKER_CONFIG_NAME_MAX);

/**
 * struct kbr_nl_connection - a connection
 * @broker: the broker
 * @info: the state
 */
struct kbr_nl_connection {
	struct kbr_broker *broker;
	struct kbr_connection_info info;
};

/* Replace unprintable characters in client-supplied text, because it ends up in terminals and logs. */
static int kbr_nl_connection_put_text(struct sk_buff *skb, int type, char *text)
{
	char *at;

	if (!*text)
		return 0;
	for (at = text; *at; at++)
		if (!isascii(*at) || !isprint(*at))
			*at = '?';
	return nla_put_string(skb, type, text);
}

static int kbr_nl_connection_put_address(struct sk_buff *skb, int type,
					 const struct sockaddr_storage *address)
{
	char text[64];

	snprintf(text, sizeof(text), "%pISpc", address);
	return nla_put_string(skb, type, text);
}

static int kbr_nl_connection_put_apis(struct sk_buff *skb, const struct kbr_connection_info *info)
{
	struct nlattr *nest;
	unsigned int key;

	for (key = 0; key < ARRAY_SIZE(info->versions); key++) {
		if (info->versions[key] < 0)
			continue;
		nest = nla_nest_start(skb, KBROKER_A_CONNECTION_API);
		if (!nest || kbr_nl_put_u16(skb, KBROKER_A_API_KEY, key) ||
		    kbr_nl_put_u16(skb, KBROKER_A_API_VERSION, info->versions[key]))
			return -EMSGSIZE;
		nla_nest_end(skb, nest);
	}
	return 0;
}

/* Put the authenticated principal in Kafka's form, "User:NAME". */
static int kbr_nl_connection_put_principal(struct sk_buff *skb,
					   const struct kbr_connection_info *info)
{
	const char *name = info->user;
	size_t size = sizeof("User:") + strlen(name);
	struct nlattr *attr;

	if (!*name)
		return 0;
	attr = nla_reserve(skb, KBROKER_A_CONNECTION_PRINCIPAL, size);
	if (!attr)
		return -EMSGSIZE;
	snprintf(nla_data(attr), size, "User:%s", name);
	return 0;
}

static int kbr_nl_connection_fill(struct sk_buff *skb, void *obj)
{
	struct kbr_nl_connection *conn = obj;
	struct kbr_connection_info *info = &conn->info;

	if (nla_put_string(skb, KBROKER_A_CONNECTION_BROKER, conn->broker->name) ||
	    kbr_nl_put_u64(skb, KBROKER_A_CONNECTION_ID, info->id) ||
	    kbr_nl_put_u32(skb, KBROKER_A_CONNECTION_LISTENER, info->listener) ||
	    kbr_nl_connection_put_address(skb, KBROKER_A_CONNECTION_PEER, &info->peer) ||
	    kbr_nl_connection_put_address(skb, KBROKER_A_CONNECTION_LOCAL, &info->local) ||
	    kbr_nl_connection_put_text(skb, KBROKER_A_CONNECTION_CLIENT_ID, info->client_id) ||
	    kbr_nl_connection_put_text(skb, KBROKER_A_CONNECTION_SOFTWARE, info->software_name) ||
	    kbr_nl_connection_put_text(skb, KBROKER_A_CONNECTION_SOFTWARE_VERSION,
				       info->software_version) ||
	    kbr_nl_connection_put_apis(skb, info) ||
	    kbr_nl_put_u64(skb, KBROKER_A_CONNECTION_RECEIVED_BYTES, info->received_bytes) ||
	    kbr_nl_put_u64(skb, KBROKER_A_CONNECTION_SENT_BYTES, info->sent_bytes) ||
	    kbr_nl_put_u64(skb, KBROKER_A_CONNECTION_REQUESTS, info->requests) ||
	    kbr_nl_put_u32(skb, KBROKER_A_CONNECTION_IN_FLIGHT, info->in_flight) ||
	    kbr_nl_put_u64(skb, KBROKER_A_CONNECTION_BUFFERED_BYTES, info->buffered_bytes) ||
	    kbr_nl_put_u64(skb, KBROKER_A_CONNECTION_AGE_MS, info->age_ms) ||
	    kbr_nl_put_u64(skb, KBROKER_A_CONNECTION_IDLE_MS, info->idle_ms) ||
	    kbr_nl_connection_put_text(skb, KBROKER_A_CONNECTION_TLS, info->cipher) ||
	    (info->subject[0] &&
	     nla_put_string(skb, KBROKER_A_CONNECTION_SUBJECT, info->subject)) ||
	    (info->node >= 0 && kbr_nl_put_u32(skb, KBROKER_A_CONNECTION_NODE, info->node)) ||
	    (uid_valid(info->uid) &&
	     kbr_nl_put_u32(skb, KBROKER_A_CONNECTION_UID, from_kuid(&init_user_ns, info->uid))) ||
	    kbr_nl_connection_put_principal(skb, info))
		return -EMSGSIZE;
	return 0;
}

/* Read and validate the connection id of a request. */
static int kbr_nl_connection_get_id(struct genl_info *info, u64 *id)
{
	const struct nlattr *attr = info->attrs[KBROKER_A_CONNECTION_ID];

	*id = kbr_nl_get_u64(attr);
	if (*id)
		return 0;
	NL_SET_ERR_MSG_ATTR(info->extack, attr, "connection ids start at 1");
	return -EINVAL;
}

int kbroker_nl_connection_get_doit(struct sk_buff *skb, struct genl_info *info)
{
	struct kbr_nl_connection conn = { .broker = kbr_nl_broker(info) };
	u64 id;
	int err;

	err = kbr_nl_connection_get_id(info, &id);
	if (err)
		return err;
	if (kbr_server()->connection_next(conn.broker, id - 1, &conn.info) && conn.info.id == id)
		return kbr_nl_reply(info, kbr_nl_connection_fill, &conn);
	NL_SET_ERR_MSG_ATTR(info->extack, info->attrs[KBROKER_A_CONNECTION_ID],
			    "no connection has this id");
	return -ENOENT;
}

/**
 * struct kbr_nl_connection_id - the reply to a change
 * @broker: the broker
 * @id: the connection's id
 */
struct kbr_nl_connection_id {
	struct kbr_broker *broker;
	u64 id;
};

static int kbr_nl_connection_fill_id(struct sk_buff *skb, void *obj)
{
	struct kbr_nl_connection_id *conn = obj;

	return nla_put_string(skb, KBROKER_A_CONNECTION_BROKER, conn->broker->name) ?:
	       kbr_nl_put_u64(skb, KBROKER_A_CONNECTION_ID, conn->id);
}

int kbroker_nl_connection_del_doit(struct sk_buff *skb, struct genl_info *info)
{
	struct kbr_nl_connection_id conn = { .broker = kbr_nl_broker(info) };
	struct kbr_refusal why = {};
	int err;

	err = kbr_nl_connection_get_id(info, &conn.id);
	if (err)
		return err;
	err = kbr_server()->connection_close(conn.broker, conn.id, &why);
	if (err)
		return kbr_nl_refused(info, err, &why, info->attrs[KBROKER_A_CONNECTION_ID], 0);
	return kbr_nl_reply(info, kbr_nl_connection_fill_id, &conn);
}

/**
 * kbr_nl_get_socket() - the socket behind a file descriptor of the process that has sent a request
 * @info: request, whose handler runs in that process' system call
 * @fd: attribute with the descriptor
 *
 * The claim keeps a socket from getting two owners, since requests run in parallel, and listeners and links have
 * separate locks.
 *
 * Return: the claimed socket (kbr_tls_claim()), or an error pointer. Call kbr_nl_put_socket() unless it is handed on.
 */
struct socket *kbr_nl_get_socket(struct genl_info *info, const struct nlattr *fd)
{
	struct kbr_refusal why = {};
	struct socket *sock;
	int err;

	sock = sockfd_lookup((int)kbr_nl_get_u32(fd), &err);
	if (!sock)
		return ERR_PTR(kbr_nl_refuse(info->extack, fd, err, "this process has no such socket"));
	if (net_eq(sock_net(sock->sk), genl_info_net(info)))
		err = kbr_tls_claim(sock, &why);
	else
		err = kbr_refuse(&why, -EXDEV, 0, "the socket belongs to another network namespace");
	if (!err)
		return sock;
	sockfd_put(sock);
	return ERR_PTR(kbr_nl_refused(info, err, &why, fd, 0));
}

/** kbr_nl_put_socket() - unclaim and release a socket from kbr_nl_get_socket() */
void kbr_nl_put_socket(struct socket *sock)
{
	kbr_tls_unclaim(sock);
	sockfd_put(sock);
}

/** kbroker_nl_connection_new_doit() - serve a client or a broker that a daemon has accepted */
int kbroker_nl_connection_new_doit(struct sk_buff *skb, struct genl_info *info)
{
	struct kbr_nl_connection_id conn = { .broker = kbr_nl_broker(info) };
	const struct nlattr *listener = info->attrs[KBROKER_A_CONNECTION_LISTENER];
	const struct nlattr *principal = info->attrs[KBROKER_A_CONNECTION_PRINCIPAL];
	const struct nlattr *subject = info->attrs[KBROKER_A_CONNECTION_SUBJECT];
	const struct nlattr *cipher = info->attrs[KBROKER_A_CONNECTION_TLS];
	const struct nlattr *node = info->attrs[KBROKER_A_CONNECTION_NODE];
	struct kbr_tls_client client = { .cipher = "TLS", .subject = "", .node = -1 };
	struct kbr_refusal why = {};
	struct socket *sock;
	int err;

	if (node && listener)
		return kbr_nl_refuse(info->extack, node, -EINVAL, "give listener or node, not both");
	err = (node ? 0 : kbr_nl_require(info, KBROKER_A_CONNECTION_LISTENER,
					 "the request needs the listener's id")) ?:
	      kbr_nl_check_filled(subject, info->extack) ?:
	      kbr_nl_check_filled(cipher, info->extack) ?:
	      kbr_nl_check_principal(principal, info->extack);
	if (err)
		return err;
	if (node)
		client.node = kbr_nl_get_u32(node);
	if (subject)
		client.subject = nla_data(subject);
	client.name = principal ? nla_data(principal) + strlen(KBR_USER_PREFIX) : client.subject;
	if (cipher)
		client.cipher = nla_data(cipher);
	sock = kbr_nl_get_socket(info, info->attrs[KBROKER_A_CONNECTION_FD]);
	if (IS_ERR(sock))
		return PTR_ERR(sock);
	/* The daemon learns of the listeners during the start, so it may hand over clients too early. */
	err = kbr_broker_check_running(conn.broker, &why) ?:
	      kbr_server()->connection_add(conn.broker, node ? 0 : kbr_nl_get_u32(listener), sock,
					   &client, &conn.id, &why);
	if (!err)
		return kbr_nl_reply(info, kbr_nl_connection_fill_id, &conn);
	kbr_nl_put_socket(sock);
	return kbr_nl_refused(info, err, &why, NULL, 0);
}

/** kbroker_nl_connection_get_dumpit() - connections in the order of their ids */
int kbroker_nl_connection_get_dumpit(struct sk_buff *skb, struct netlink_callback *cb)
{
	struct kbr_nl_dump *dump = kbr_nl_dump_of(cb);
	struct kbr_nl_connection conn = { .broker = dump->broker };
	int err;

	err = kbr_nl_dump_begin(cb, dump);
	while (!err && dump->broker &&
	       kbr_server()->connection_next(dump->broker, dump->connection, &conn.info)) {
		u64 id = conn.info.id;

		err = kbr_nl_dump_put(skb, cb, kbr_nl_connection_fill, &conn);
		if (!err)
			dump->connection = id;
		cond_resched();
	}
	return skb->len ?: err;
}
