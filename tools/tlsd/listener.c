// SPDX-License-Identifier: GPL-2.0-or-later
/* TLS listeners; see listener.h. */
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/bulletin.h"
#include "common/ktls.h"
#include "handshake.h"
#include "hasher.h"

#define BACKLOG		1024
/* Limit of connections accepted per event, so that other sockets do not starve */
#define ACCEPT_MAX	64

const char *kt_address_text(const struct sockaddr_storage *address, char *text, size_t size)
{
	const struct sockaddr_in6 *in6 = (const struct sockaddr_in6 *)address;
	const struct sockaddr_in *in = (const struct sockaddr_in *)address;
	char host[INET6_ADDRSTRLEN] = "?";

	if (address->ss_family == AF_INET)
		snprintf(text, size, "%s:%u", inet_ntop(AF_INET, &in->sin_addr, host, sizeof(host)),
			 ntohs(in->sin_port));
	else
		snprintf(text, size, "[%s]:%u", inet_ntop(AF_INET6, &in6->sin6_addr, host, sizeof(host)),
			 ntohs(in6->sin6_port));
	return text;
}

static void accept_clients(struct kt_source *source)
{
	struct kt_listener *listener = (struct kt_listener *)((char *)source - offsetof(struct kt_listener, source));
	struct sockaddr_storage peer;
	unsigned int i;
	socklen_t len;
	int fd;

	for (i = 0; i < ACCEPT_MAX; i++) {
		len = sizeof(peer);
		fd = accept4(source->fd, (struct sockaddr *)&peer, &len, SOCK_CLOEXEC | SOCK_NONBLOCK);
		if (fd >= 0)
			kt_handshake_start(listener, fd, &peer);
		else if (errno != ECONNABORTED && errno != EPROTO && errno != EINTR)
			return;
	}
}

static int open_socket(struct kt_listener *listener)
{
	const struct sockaddr *address = (const struct sockaddr *)&listener->address;
	int on = 1, family = address->sa_family, fd, err;
	socklen_t len = sizeof(listener->address);

	fd = socket(family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, IPPROTO_TCP);
	if (fd < 0)
		return -errno;
	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
	/* IPv4 and IPv6 addresses are separate listeners. */
	if (family == AF_INET6)
		setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof(on));
	listener->source.fd = fd;
	listener->source.ready = accept_clients;
	/* Read the bound address back: with port 0 the kernel picks the port, which is part of the name. */
	if (bind(fd, address, family == AF_INET ? sizeof(struct sockaddr_in) : sizeof(struct sockaddr_in6)) ||
	    listen(fd, BACKLOG) || getsockname(fd, (struct sockaddr *)&listener->address, &len))
		err = -errno;
	else
		err = kt_loop_watch(&listener->source, false);
	if (err) {
		close(fd);
		listener->source.fd = -1;
		return err;
	}
	kt_address_text(&listener->address, listener->name, sizeof(listener->name));
	return 0;
}

static void close_socket(struct kt_listener *listener)
{
	if (listener->source.fd < 0)
		return;
	kt_loop_forget(&listener->source);
	close(listener->source.fd);
	listener->source.fd = -1;
}

/* Record why the listener is not open. Each new reason is reported to the kernel and logged once. */
static __attribute__((format(printf, 2, 3))) void explain(struct kt_listener *listener, const char *fmt, ...)
{
	char why[KT_WHY_SIZE];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(why, sizeof(why), fmt, ap);
	va_end(ap);
	if (!strcmp(listener->why, why))
		return;
	strcpy(listener->why, why);
	listener->told = false;
}

/* Load the credentials. With @again the files are unchanged, so a failure is logged only if its reason is new. */
static void read_files(struct kt_listener *listener, bool again)
{
	struct kt_creds *creds;
	char why[KT_WHY_SIZE];

	kt_stamps_take(&listener->files, listener->tried);
	creds = kt_creds_load(&listener->files, why);
	if (!creds && listener->creds) {
		if (!again || strcmp(listener->kept, why))
			kt_log("%s: keeping the current certificate: %s", listener->name, why);
		strcpy(listener->kept, why);
	} else if (!creds) {
		strcpy(listener->kept, why);
		explain(listener, "%s", why);
	} else {
		if (listener->creds && memcmp(listener->creds->stamps, creds->stamps, sizeof(creds->stamps)))
			kt_log("%s: new connections use the new certificate", listener->name);
		if (listener->creds)
			kt_trust_inherit(&creds->trust, &listener->creds->trust);
		kt_creds_put(listener->creds);
		listener->creds = creds;
		listener->kept[0] = '\0';
		listener->told = false;
	}
}

static void open_listener(struct kt_listener *listener)
{
	int err = kt_ktls_check();

	if (err) {
		explain(listener,
			"this kernel cannot encrypt connections: it has no tls module (CONFIG_TLS)");
		return;
	}
	err = open_socket(listener);
	switch (err) {
	case 0:
		listener->why[0] = '\0';
		listener->told = false;
		kt_log("%s: open", listener->name);
		break;
	case -EADDRINUSE:
		explain(listener, "address %s is already in use", listener->name);
		break;
	case -EADDRNOTAVAIL:
		explain(listener, "this network namespace has no address %s", listener->name);
		break;
	default:
		explain(listener, "cannot listen on %s: %s", listener->name, strerror(-err));
	}
}

static bool can_name_clients(struct kt_listener *listener, char why[KT_WHY_SIZE])
{
	if (listener->rules_text[0] && !listener->rules) {
		listener->rules = kt_rules_parse(listener->rules_text, why);
		if (!listener->rules)
			return false;
	}
	/* Open a PLAIN listener only if this process is the hasher, so that no other process gets passwords. */
	return !(listener->sasl & KBROKER_SASL_MECHANISM_PLAIN) || !kt_hasher_start(why);
}

void kt_listener_refresh(struct kt_listener *listener, bool force)
{
	struct kt_stamp now[3];
	char why[KT_WHY_SIZE];

	if (!can_name_clients(listener, why)) {
		close_socket(listener);
		explain(listener, "%s", why);
		return;
	}
	kt_stamps_take(&listener->files, now);
	force |= memcmp(now, listener->tried, sizeof(now)) != 0;
	/* Retry rejected files too: a certificate that was not valid yet may be valid now. */
	if (force || !listener->creds || listener->kept[0])
		read_files(listener, !force);
	if (listener->source.fd < 0 && listener->creds)
		open_listener(listener);
}

/* A listener with the node's certificate depends on authorities that only kbrokerd knows. */
static void add_node_issuers(const struct kt_expiries *own, const char *holder,
			     struct kt_expiries *all)
{
	struct kt_expiries node = { 0 };
	size_t i;

	kt_expiries_read(&node, KT_BULLETIN_NODE);
	if (own->count && node.count && !strcmp(own->list[0].name, node.list[0].name))
		for (i = 1; i < node.count; i++)
			if (node.list[i].kind == KT_EXPIRY_ISSUER)
				kt_expiries_add(all, holder, &node.list[i]);
	kt_expiries_free(&node);
}

void kt_listener_list_expiries(struct kt_listener *listener, struct kt_expiries *all)
{
	const struct kt_creds *creds = listener->creds;
	const struct kt_expiry *first;
	char holder[KT_HOLDER_SIZE];

	snprintf(holder, sizeof(holder), KT_HOLDER_LISTENER "%s", listener->name);
	/* Unchanged files are no renewal. */
	if (listener->kept[0] &&
	    (!creds || memcmp(creds->stamps, listener->tried, sizeof(creds->stamps))))
		kt_expiries_add_failure(all, holder, creds, listener->kept);
	if (!creds)
		return;
	kt_trust_list(&creds->trust, true, holder, all);
	add_node_issuers(&creds->trust.own, holder, all);
	first = kt_expiries_first(all, holder);
	if (first && first->until != listener->valid_until) {
		listener->valid_until = first->until;
		listener->told = false;
	}
}

void kt_listener_free(struct kt_listener *listener)
{
	close_socket(listener);
	kt_creds_put(listener->creds);
	kt_rules_free(listener->rules);
	free(listener->rules_text);
	free(listener->files.certificate);
	free(listener->files.key);
	free(listener->files.client_ca);
	free(listener);
}
