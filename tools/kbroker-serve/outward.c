// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Connections that the guest opens; see outward.h.
 *
 * libslirp acknowledges the guest's packets itself, so the guest never notices a silent peer. The
 * host's socket must notice it instead. libslirp has no setting for that, so this file takes the
 * place of the C library's connect() and recv() in the whole program.
 */
#include <errno.h>
#include <net/ethernet.h>
#include <netinet/in.h>
#include <netinet/ip.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/param.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "kbroker.h"
#include "outward.h"

/* The module and kbrokerd give their connections to other nodes these values. */
#define NODE_SILENCE_MS	3000
#define NODE_PROBE_S	1
/* Without a cluster, an idle connection to a host that has gone ends after about three minutes. */
#define OTHER_PROBE_S	20
#define WATCH_MS	400

enum state { UNUSED, OPEN, WAITING_FOR_WINDOW };

/**
 * struct outward - the state of this file
 * @plan: the options; NULL in all other processes
 * @own: the host's IPv4 sockets that lead into the guest
 * @own_count: their number
 * @to_self: the latest frame is for this node's public address
 * @states: an enum state for each descriptor
 * @last_fd: the highest descriptor that has had one
 * @watched_ms: when the windows were last looked at
 */
static struct outward {
	const struct ks_plan *plan;
	struct sockaddr_in own[KS_FORWARDS_MAX];
	size_t own_count;
	bool to_self;
	uint8_t states[KS_FILES_MAX];
	int last_fd;
	int64_t watched_ms;
} out;

void ks_outward_start(const struct ks_plan *plan, const struct ks_forwards *forwards)
{
	out.plan = plan;
	for (size_t i = 0; i < forwards->count; i++) {
		struct sockaddr_in at = { 0 };

		if (getsockname(forwards->list[i].fd, &at, &(socklen_t){ sizeof(at) }) ||
		    at.sin_family != AF_INET)
			continue;
		at.sin_addr.s_addr = at.sin_addr.s_addr ?: htonl(INADDR_LOOPBACK);
		out.own[out.own_count++] = at;
	}
}

/* ---- destinations ---- */

/* A cluster needs only TCP and the name server. libslirp itself refuses host.internal. */
static bool cluster_needs(const struct iphdr *ip)
{
	uint8_t network = ntohl(ip->daddr) >> 24;

	if (ip->protocol == IPPROTO_UDP)
		return ip->daddr == KS_ADDRESS(KS_NAME_SERVER);
	return ip->protocol == IPPROTO_TCP && network && network != IN_LOOPBACKNET;
}

bool ks_outward_admit(const uint8_t *frame, size_t len)
{
	struct ethhdr head;
	struct iphdr ip;

	if (!out.plan->cluster.host)
		return true;
	if (len < sizeof(head) + sizeof(ip))
		return false;
	memcpy(&head, frame, sizeof(head));
	memcpy(&ip, frame + sizeof(head), sizeof(ip));
	if (head.h_proto != htons(ETH_P_IP))
		return head.h_proto == htons(ETH_P_ARP);
	/* guest/routes.c chooses this gateway. libslirp's Ethernet addresses end with their IP. */
	out.to_self = head.h_dest[ETH_ALEN - 1] == KS_NAME_SERVER &&
		      ip.daddr != KS_ADDRESS(KS_NAME_SERVER);
	return out.plan->outbound || cluster_needs(&ip);
}

/* Not each NAT leads back to the sender. Other ports of the address may be those of other nodes. */
static const struct sockaddr_in *shortcut(const struct sockaddr_in *to)
{
	for (size_t i = 0; out.to_self && i < out.own_count; i++)
		if (out.own[i].sin_port == to->sin_port)
			return &out.own[i];
	return to;
}

/* ---- time limits ---- */

static void set(int fd, int level, int name, int value)
{
	setsockopt(fd, level, name, &value, sizeof(value));
}

static void limit_silence(int fd)
{
	int probe_s = out.plan->cluster.host ? NODE_PROBE_S : OTHER_PROBE_S;

	set(fd, IPPROTO_TCP, TCP_KEEPIDLE, probe_s);
	set(fd, IPPROTO_TCP, TCP_KEEPINTVL, probe_s);
	set(fd, SOL_SOCKET, SO_KEEPALIVE, true);
	if (out.plan->cluster.host)
		set(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, NODE_SILENCE_MS);
}

/* TCP_USER_TIMEOUT also ends a connection whose peer answers but does not read, as S3 may do. */
static void follow_window(int fd)
{
	struct tcp_info info = { 0 };
	enum state state;

	getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &(socklen_t){ sizeof(info) });
	/* With nothing in flight, only the probes of a closed window back off. */
	state = info.tcpi_backoff && !info.tcpi_unacked ? WAITING_FOR_WINDOW : OPEN;
	if (state != out.states[fd])
		set(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, state == OPEN ? NODE_SILENCE_MS : 0);
	out.states[fd] = state;
}

void ks_outward_watch(void)
{
	if (!out.plan->cluster.host || !out.plan->outbound ||
	    kb_mono_ms() - out.watched_ms < WATCH_MS)
		return;
	out.watched_ms = kb_mono_ms();
	for (int fd = 0; fd <= out.last_fd; fd++)
		if (ks_outward_has(fd))
			follow_window(fd);
}

/* ---- libslirp's sockets ---- */

void ks_outward_add(int fd)
{
	out.states[fd] = OPEN;
	out.last_fd = MAX(out.last_fd, fd);
	limit_silence(fd);
}

bool ks_outward_has(int fd)
{
	return out.plan && out.states[fd] != UNUSED;
}

void ks_outward_forget(int fd)
{
	out.states[fd] = UNUSED;
}

/* libslirp connects only TCP sockets, and does so while it handles the frame with the SYN. */
int ks_connect(int fd, const void *to, socklen_t len) __asm__("connect");
int ks_connect(int fd, const void *to, socklen_t len)
{
	if (out.plan) {
		ks_outward_add(fd);
		to = shortcut(to);
	}
	return syscall(SYS_connect, fd, to, len);
}

/* libslirp passes on any other error, such as a timeout, as the orderly end of the stream. */
ssize_t ks_recv(int fd, void *data, size_t len, int flags) __asm__("recv");
ssize_t ks_recv(int fd, void *data, size_t len, int flags)
{
	ssize_t n = recvfrom(fd, data, len, flags, NULL, NULL);

	if (n < 0 && errno != EAGAIN && errno != EINTR && ks_outward_has(fd))
		errno = ECONNRESET;
	return n;
}
