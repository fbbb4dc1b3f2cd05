// SPDX-License-Identifier: GPL-2.0-or-later
/* Moves the listeners of a broker that runs to its node's new address. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "broker/restart.h"
#include "clients/tls.h"
#include "clients/tokend.h"
#include "cluster/setup.h"
#include "kernel/objects.h"

/**
 * struct where - the addresses of a listener
 * @address: IP address on which it listens
 * @port: its port
 * @host: host that clients are told, or ""
 * @host_port: port that they are told
 */
struct where {
	const char *address;
	uint16_t port;
	const char *host;
	uint16_t host_port;
};

static struct where where_is(const struct kb_restart *broker, size_t n)
{
	struct nlattr *attrs = broker->listeners[n].data;
	int len = (int)broker->listeners[n].len;

	return (struct where) {
		.address = kb_attr_text(nla_find(attrs, len, KBROKER_A_LISTENER_ADDRESS)),
		.port = kb_attr_u16(nla_find(attrs, len, KBROKER_A_LISTENER_PORT)),
		.host = kb_attr_text(nla_find(attrs, len, KBROKER_A_LISTENER_ADVERTISED_HOST)),
		.host_port = kb_attr_u16(nla_find(attrs, len, KBROKER_A_LISTENER_ADVERTISED_PORT)),
	};
}

/* Only the listener that the cluster knows is widened to all addresses for a name, or narrowed again. */
static struct where where_to(struct where at, const struct kb_setup *node, const char *old_ip, const char *old_host)
{
	bool clusters = at.port == node->port && (!strcmp(at.address, old_ip) || kbd_is_wildcard(at.address));

	if (!strcmp(at.address, old_ip) && (clusters || (!kbd_is_wildcard(old_ip) && !kbd_is_wildcard(node->address))))
		at.address = node->address;
	if (*at.host ? !strcmp(at.host, old_host) : clusters && node->name[0]) {
		at.host = kb_setup_host(node);
		at.host_port = at.host_port ?: at.port;
	}
	return at;
}

/* Add a listener like number @n, but @at other addresses. Return: 0 or a negative errno. */
static int add(struct kb_nl *nl, const struct kb_restart *broker, size_t n, const struct where *at)
{
	struct nl_msg *msg = kb_nl_request(nl, KBROKER_CMD_LISTENER_NEW, 0);
	struct nlattr *attr;
	int left;

	kb_put_text(msg, KBROKER_A_LISTENER_ADDRESS, at->address);
	if (*at->host) {
		kb_put_text(msg, KBROKER_A_LISTENER_ADVERTISED_HOST, at->host);
		kb_put_u16(msg, KBROKER_A_LISTENER_ADVERTISED_PORT, at->host_port);
	}
	nla_for_each_attr(attr, broker->listeners[n].data, (int)broker->listeners[n].len, left)
		if (nla_type(attr) != KBROKER_A_LISTENER_ADDRESS &&
		    nla_type(attr) != KBROKER_A_LISTENER_ADVERTISED_HOST &&
		    nla_type(attr) != KBROKER_A_LISTENER_ADVERTISED_PORT)
			kb_put_attrs(msg, attr, (size_t)nla_total_size(nla_len(attr)));
	return kb_nl_call(nl, msg, NULL, NULL);
}

static int move(struct kb_nl *nl, const struct kb_restart *broker, size_t n, const struct where *to)
{
	struct nl_msg *msg = kb_nl_request(nl, KBROKER_CMD_LISTENER_DEL, 0);
	const struct where from = where_is(broker, n);
	char at[KB_HOST_PORT_SIZE];
	int err;

	kb_put_u32(msg, KBROKER_A_LISTENER_ID, broker->listeners[n].id);
	err = kb_nl_call(nl, msg, NULL, NULL) ?: add(nl, broker, n, to);
	if (!err)
		return KB_OK;
	kb_nl_refused(nl, err, "remove the cause, run 'kbroker broker stop', and repeat the command",
		      "cannot move listener %u to %s", broker->listeners[n].id,
		      kb_host_port(at, sizeof(at), to->address, to->port));
	add(nl, broker, n, &from);
	return KB_REFUSED;
}

/**
 * kb_listeners_follow() - replace the running broker's listeners that have or advertise the node's old address
 * @node: the new address and name, and the broker's port
 * @old_ip: the address on which the node has listened
 * @old_host: its name, or that address; NULL: only check that no listener is in the way
 *
 * Return: KB_OK or KB_REFUSED (reported).
 */
int kb_listeners_follow(const struct kb_setup *node, const char *old_ip, const char *old_host)
{
	struct kb_restart broker;
	struct kb_nl nl;
	size_t n;
	int ret;

	if (kb_nl_open(&nl))
		return KB_REFUSED;
	ret = kb_restart_prepare(&broker);
	for (n = 0; ret == KB_OK && n < broker.listener_count; n++) {
		const struct where from = where_is(&broker, n);

		if (kbd_is_wildcard(node->address) && from.port == node->port && !kbd_is_wildcard(from.address) &&
		    strcmp(from.address, old_ip))
			ret = kb_fail(EADDRINUSE,
				      "delete it with 'kbroker listener delete', or give the node that IP address first",
				      "a node with a host name listens on all addresses, but listener %u has port %u of %s",
				      broker.listeners[n].id, from.port, from.address);
	}
	for (n = 0; ret == KB_OK && old_host && n < broker.listener_count; n++) {
		const struct where from = where_is(&broker, n), to = where_to(from, node, old_ip, old_host);

		if (strcmp(from.address, to.address) || strcmp(from.host, to.host))
			ret = move(&nl, &broker, n, &to);
	}
	kb_tls_settle(&nl);
	kb_tokend_start();
	kb_restart_free(&broker);
	kb_nl_close(&nl);
	return ret;
}

/** kb_listeners_have_port() - does the running broker listen on the node's port? KB_OK or KB_REFUSED (reported) */
int kb_listeners_have_port(const struct kb_setup *node)
{
	struct kb_restart broker;
	int ret = kb_restart_prepare(&broker);
	size_t n = 0;

	while (ret == KB_OK && n < broker.listener_count && where_is(&broker, n).port != node->port)
		n++;
	if (ret == KB_OK && n == broker.listener_count)
		ret = kb_fail(ENOENT, "run 'kbroker broker stop', and repeat the command, with its --config if any",
			      "an interrupted command has left the broker without its listener on port %d",
			      (int)node->port);
	kb_restart_free(&broker);
	return ret;
}
