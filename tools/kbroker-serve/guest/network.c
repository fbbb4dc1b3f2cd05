// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The guest's network. Node 1 lives in the first network namespace. Each other node N has the
 * namespace "kbrokerN", and a bridge joins them all to the card.
 *
 * In a cluster, each node N has its address on an eth0, whose peer is the bridge's port "nodeN".
 * The first namespace reaches the host through the bridge itself, so the launcher, "exec" and the
 * web page do not depend on the link of node 1.
 */
#include <err.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "guest.h"

#define BATCH	"/run/ip-commands"
#define CALL_MS	50

static int first_namespace;

int network_listen(int port)
{
	struct sockaddr_in at = { .sin_family = AF_INET, .sin_port = htons(port) };
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

	if (fd < 0 || setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){ 1 }, sizeof(int)) ||
	    bind(fd, &at, sizeof(at)) || listen(fd, SOMAXCONN))
		err(1, "cannot listen on port %d", port);
	return fd;
}

/* Returns a connection that comes from the launcher, or -1. */
int network_accept(int listener)
{
	struct sockaddr_in from = { 0 };
	int fd = accept4(listener, &from, &(socklen_t){ sizeof(from) }, SOCK_CLOEXEC);

	if (fd < 0 || from.sin_addr.s_addr == KS_ADDRESS(KS_HOST))
		return fd;
	close(fd);
	return -1;
}

void network_enter(int node)
{
	int fd = node == 1 ? dup(first_namespace) :
			     open(TEXT("/run/netns/kbroker%d", node), O_RDONLY | O_CLOEXEC);

	if (fd < 0 || setns(fd, CLONE_NEWNET))
		err(1, "cannot enter the network of node %d", node);
	close(fd);
}

/* tools/vm/uml/patches/sockets.patch describes the line. Stored ACLs name these addresses. */
void network_add_socket(const struct ks_frame *frame)
{
	char **words = ks_words(frame);
	int node = atoi(words[1]);
	bool on_bridge = nodes > 1 && !strcmp(words[2], setting("web-port") ?: "");
	const char *local = TEXT(KS_NET "%d", on_bridge ? KS_BRIDGE : KS_NODE(node));

	/* A daemon may announce the address at which it was reached, unless that is a loopback. */
	if (!strcmp(words[2], setting("cluster-daemon-port") ?: ""))
		local = "127.0.0.1";
	network_enter(node);
	write_text("/proc/hostsock", TEXT("%s %s %s " KS_NET "%d " KS_NET "%d %s", words[0], local,
					  words[2], KS_HOST, KS_STRANGER, words[3]));
	network_enter(1);
	free(words);
}

/* The node's sockets on the host are silent, too, while its link is down. */
void network_set_link(int node, bool up)
{
	network_enter(1);
	must_run(ARGV("ip", "link", "set", TEXT("node%d", node), up ? "up" : "down"));
	network_enter(node);
}

static void add_first_link(FILE *ip)
{
	/* ARP gives each address to its own card only, so all packets for node 1 take its link. */
	write_text("/proc/sys/net/ipv4/conf/all/arp_ignore", "1");
	write_text("/proc/sys/net/ipv4/conf/all/arp_announce", "2");
	fputs("link add node1 type veth peer name eth0\n", ip);
	fprintf(ip, "link set node1 mtu %d master nodes addrgenmode none up\n", KS_MTU);
	fprintf(ip, "link set eth0 mtu %d addrgenmode none up\n", KS_MTU);
	fprintf(ip, "address add " KS_NET "%d/32 dev eth0\n", KS_NODE(1));
	for (int node = 2; node <= nodes; node++)
		fprintf(ip, "route add " KS_NET "%d dev eth0\n", KS_NODE(node));
}

static void add_bridge(FILE *ip)
{
	fputs("link add nodes address 02:00:00:00:00:01 type bridge mcast_snooping 0\n", ip);
	fprintf(ip, "link set vec0 mtu %d master nodes addrgenmode none up\n", KS_MTU);
	add_first_link(ip);
	for (int node = 2; node <= nodes; node++) {
		fprintf(ip, "netns add kbroker%d\n", node);
		fprintf(ip, "link add node%d type veth peer name eth0 netns kbroker%d\n",
			node, node);
		fprintf(ip, "link set node%d mtu %d master nodes addrgenmode none up\n",
			node, KS_MTU);
	}
}

static void configure(int node)
{
	bool has_bridge = node == 1 && nodes > 1;
	const char *card = has_bridge ? "nodes" : node > 1 ? "eth0" : "vec0";
	FILE *ip = fopen(BATCH, "we");

	if (!ip)
		err(1, "cannot create " BATCH);
	network_enter(node);
	/* The launcher may use a client's port again at once, with any sequence number. */
	write_text("/proc/sys/net/ipv4/tcp_max_tw_buckets", "0");
	/* Connections between the nodes must not take the port of a listener. */
	write_text("/proc/sys/net/ipv4/ip_local_reserved_ports", getenv("ports") ?: "");
	if (node == 1 && machine != KS_USER_MODE)
		fputs("link set eth0 name vec0\n", ip);
	if (has_bridge)
		add_bridge(ip);
	fprintf(ip, "link set lo up\naddress add " KS_NET "%d/24 dev %s\n",
		has_bridge ? KS_BRIDGE : KS_NODE(node), card);
	fprintf(ip, "link set %s mtu %d addrgenmode none up\n", card, KS_MTU);
	fprintf(ip, "route add default via " KS_NET "%d\n", KS_HOST);
	/* libslirp answers ARP for no other address of this network. */
	fprintf(ip, "route add " KS_NET "%d via " KS_NET "%d\n", KS_STRANGER, KS_HOST);
	fclose(ip);
	must_run(ARGV("ip", "-batch", BATCH));
	unlink(BATCH);
}

void network_start(void)
{
	first_namespace = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);
	/* The card cannot wait for memory, and libslirp repeats a lost packet a second later. */
	write_text("/proc/sys/vm/min_free_kbytes", "8192");
	for (int node = 1; node <= nodes; node++)
		configure(node);
	network_enter(1);
}

/*
 * The launcher connects when it gets an IPv4 broadcast. That is repeated, because a bridge drops
 * packets until it has noticed the card's link, which can take a second.
 */
void network_call_launcher(int listener)
{
	struct sockaddr_in to = { AF_INET, htons(KS_PORT_CONTROL), { KS_ADDRESS(255) } };
	int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);

	do {
		if (setsockopt(fd, SOL_SOCKET, SO_BROADCAST, &(int){ 1 }, sizeof(int)) ||
		    sendto(fd, "", 0, 0, &to, sizeof(to)) < 0)
			err(1, "cannot reach the launcher");
	} while (poll(&(struct pollfd){ listener, POLLIN }, 1, CALL_MS) <= 0);
	close(fd);
}
