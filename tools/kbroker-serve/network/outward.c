// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Connections that the guest opens; see outward.h.
 *
 * The guest's data counts as acknowledged once the host has it, so only the host's socket can
 * notice a silent peer. libslirp has no setting for that, nor for all of the rules, so this file
 * takes the place of the C library's connect() and recv() in the whole program.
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
 * @frame_address: the destination of the latest frame
 * @frame_gateway: the gateway to which the guest has sent that frame
 * @states: an enum state for each of libslirp's descriptors
 * @last_fd: the highest descriptor that has had one
 * @watched_ms: when the windows were last looked at
 */
static struct outward {
	const struct ks_plan *plan;
	struct sockaddr_in own[KS_FORWARDS_MAX];
	size_t own_count;
	in_addr_t frame_address;
	in_addr_t frame_gateway;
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

bool ks_outward_admit(const uint8_t *frame, size_t len)
{
	bool is_limited = out.plan->cluster.host && !out.plan->outbound;
	struct ethhdr head;
	struct iphdr ip;

	if (len < sizeof(head) + sizeof(ip))
		return false;
	memcpy(&head, frame, sizeof(head));
	memcpy(&ip, frame + sizeof(head), sizeof(ip));
	if (head.h_proto != htons(ETH_P_IP))
		return head.h_proto == htons(ETH_P_ARP);
	out.frame_address = ip.daddr;
	/* libslirp's Ethernet addresses end with their IP. */
	out.frame_gateway = KS_ADDRESS(head.h_dest[ETH_ALEN - 1]);
	/* A cluster needs only TCP and the name server. */
	return !is_limited || ip.protocol == IPPROTO_TCP ||
	       (ip.protocol == IPPROTO_UDP && ip.daddr == KS_ADDRESS(KS_NAME_SERVER));
}

/*
 * The rules for TCP. Returns whether the guest may connect to @to, and turns that into the address
 * which the host has for it.
 */
static bool choose_destination(struct sockaddr_in *to, in_addr_t gateway)
{
	uint8_t network;

	if (to->sin_family != AF_INET || to->sin_addr.s_addr == KS_ADDRESS(KS_NAME_SERVER))
		return false;
	if (to->sin_addr.s_addr == KS_ADDRESS(KS_HOST))
		to->sin_addr.s_addr = htonl(INADDR_LOOPBACK);
	network = ntohl(to->sin_addr.s_addr) >> 24;
	if (!out.plan->outbound && (!network || network == IN_LOOPBACKNET))
		return false;
	if (!out.plan->cluster.host)
		return out.plan->outbound;
	/*
	 * guest/routes.c gives the node's public address this gateway, because not each NAT leads
	 * back to the sender. Other ports of that address may be those of other nodes.
	 */
	for (size_t i = 0; gateway == KS_ADDRESS(KS_NAME_SERVER) && i < out.own_count; i++) {
		if (out.own[i].sin_port == to->sin_port) {
			*to = out.own[i];
			break;
		}
	}
	return true;
}

/* ---- time limits ---- */

static void set(int fd, int level, int name, int value)
{
	setsockopt(fd, level, name, &value, sizeof(value));
}

struct ks_time_limits ks_outward_limits(void)
{
	if (!out.plan->cluster.host)
		return (struct ks_time_limits){ .probe_s = OTHER_PROBE_S };
	return (struct ks_time_limits){ NODE_SILENCE_MS, NODE_PROBE_S, out.plan->outbound };
}

static void limit_silence(int fd)
{
	struct ks_time_limits limits = ks_outward_limits();

	set(fd, IPPROTO_TCP, TCP_KEEPIDLE, limits.probe_s);
	set(fd, IPPROTO_TCP, TCP_KEEPINTVL, limits.probe_s);
	set(fd, SOL_SOCKET, SO_KEEPALIVE, true);
	set(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, limits.silence_ms);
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
	if (!ks_outward_limits().waits_for_window || kb_mono_ms() - out.watched_ms < WATCH_MS)
		return;
	out.watched_ms = kb_mono_ms();
	for (int fd = 0; fd <= out.last_fd; fd++)
		if (ks_outward_has(fd))
			follow_window(fd);
}

/* ---- connecting ---- */

static int begin_connecting(int fd, const struct sockaddr_in *to)
{
	limit_silence(fd);
	return syscall(SYS_connect, fd, to, sizeof(*to));
}

int ks_outward_connect(int fd, struct sockaddr_in *to, in_addr_t gateway)
{
	if (choose_destination(to, gateway))
		return begin_connecting(fd, to);
	errno = ENETUNREACH;
	return -1;
}

/* ---- libslirp's sockets ---- */

static void watch(int fd)
{
	out.states[fd] = OPEN;
	out.last_fd = MAX(out.last_fd, fd);
}

void ks_outward_add(int fd)
{
	watch(fd);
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
	struct sockaddr_in wanted;

	if (!out.plan)
		return syscall(SYS_connect, fd, to, len);
	watch(fd);
	memcpy(&wanted, to, sizeof(wanted));
	/* Only libslirp knows the host's name server, and has put its address into @to. */
	if (out.frame_address == KS_ADDRESS(KS_NAME_SERVER))
		return begin_connecting(fd, &wanted);
	wanted.sin_addr.s_addr = out.frame_address;
	return ks_outward_connect(fd, &wanted, out.frame_gateway);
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
