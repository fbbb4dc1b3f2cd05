// SPDX-License-Identifier: GPL-2.0-only
/* The read-only configs with which DescribeConfigs reports the broker's identity and addresses. */
#include <linux/in.h>
#include <linux/in6.h>
#include <linux/string.h>
#include <net/ipv6.h>

#include "broker/cluster.h"
#include "server/admin.h"
#include "server/server.h"

/* Print the IP address of @address to @host, or "" for the wildcard address. Return: the port. */
static u16 kbr_self_host(const struct sockaddr_storage *address, char *host, size_t size)
{
	const struct sockaddr_in6 *in6 = (const struct sockaddr_in6 *)address;
	const struct sockaddr_in *in = (const struct sockaddr_in *)address;
	bool v4 = address->ss_family == AF_INET;

	host[0] = '\0';
	if (v4 ? in->sin_addr.s_addr != htonl(INADDR_ANY) : !ipv6_addr_any(&in6->sin6_addr))
		snprintf(host, size, "%pISc", address);
	return ntohs(v4 ? in->sin_port : in6->sin6_port);
}

/* Print "NAME://HOST:PORT,". A wildcard listener advertises the address that the client connected to. */
static void kbr_self_listener(const struct kbr_request *req, const struct kbr_listener_params *params,
			      bool advertised, char *text, size_t size)
{
	static const char *const protocols[2][2] = { { "PLAINTEXT", "SSL" }, { "SASL_PLAINTEXT", "SASL_SSL" } };
	char address[64];
	u16 port = kbr_self_host(&params->address, address, sizeof(address));
	const char *host = address;
	bool v6;

	if (advertised && params->advertised_host[0])
		host = params->advertised_host;
	else if (advertised && !address[0])
		kbr_self_host(&req->conn->local, address, sizeof(address));
	if (advertised && params->advertised_port)
		port = params->advertised_port;
	v6 = strchr(host, ':');
	snprintf(text, size, "%s://%s%s%s:%u,",
		 params->name[0] ? params->name : protocols[!!params->sasl][!!params->tls],
		 v6 ? "[" : "", host, v6 ? "]" : "", port);
}

/* List as many listeners as fit in @value. An IPv4 and an IPv6 wildcard listener on one port are listed once. */
static void kbr_self_listeners(const struct kbr_request *req, bool advertised, char *value)
{
	struct kbr_server *server = req->conn->server;
	const struct kbr_listener *listener;
	char text[KBROKER_LISTENER_NAME_MAX + KBR_HOST_MAX + 16];
	size_t len = 0;

	value[0] = '\0';
	xa_lock(&server->conns);
	list_for_each_entry(listener, &server->listeners, node) {
		kbr_self_listener(req, &listener->params, advertised, text, sizeof(text));
		if (!strstr(value, text) && len + strlen(text) <= KBR_CONFIG_VALUE_MAX)
			len += sprintf(value + len, "%s", text);
	}
	xa_unlock(&server->conns);
	if (len)
		value[len - 1] = '\0';
}

const char *kbr_admin_describe_self(struct kbr_request *req, unsigned int index, char *value)
{
	struct kbr_broker *broker = kbr_request_broker(req);

	switch (index) {
	case 0:
	case 1:
		snprintf(value, KBR_CONFIG_VALUE_MAX + 1, "%d", broker->id);
		return index ? "broker.id" : "node.id";
	case 2:
		kbr_cluster_rack(broker, value);
		return "broker.rack";
	case 3:
		strscpy(value, broker->dir_path, KBR_CONFIG_VALUE_MAX + 1);
		return "log.dirs";
	case 4:
		kbr_self_listeners(req, false, value);
		return "listeners";
	case 5:
		kbr_self_listeners(req, true, value);
		return "advertised.listeners";
	default:
		return NULL;
	}
}
