// SPDX-License-Identifier: GPL-2.0-only
/*
 * kbroker-delay MICROSECONDS ADDRESS FD [ADDRESS FD]...: a slow network for a host without netem.
 *
 * Each FD is the open tun device of the node with that IPv4 address. A packet that is read from one
 * device is written to that of its destination after the delay.
 */
#include <arpa/inet.h>
#include <err.h>
#include <netinet/ip.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

#define NS		1000000000LL
#define NODES_MAX	8
#define QUEUE_MAX	4096
#define MTU		1500

static struct packet {
	int64_t due;
	ssize_t len;
	union {
		struct ip header;
		uint8_t bytes[MTU];
	};
} queue[QUEUE_MAX];

static struct pollfd devices[NODES_MAX];
static in_addr_t addresses[NODES_MAX];
static int nodes;

static int64_t now_ns(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return now.tv_sec * NS + now.tv_nsec;
}

/* IPv6 and unknown destinations are dropped. */
static void deliver(const struct packet *packet)
{
	int i;

	for (i = 0; i < nodes && packet->header.ip_v == IPVERSION; i++)
		if (packet->header.ip_dst.s_addr == addresses[i] &&
		    write(devices[i].fd, packet->bytes, (size_t)packet->len) < 0)
			warn("a packet is lost");
}

int main(int argc, char **argv)
{
	uint64_t head = 0, tail = 0;
	int64_t delay;
	int i;

	if (argc < 4 || argc % 2 || argc > 2 + 2 * NODES_MAX)
		errx(2, "usage: kbroker-delay MICROSECONDS ADDRESS FD [ADDRESS FD]...");
	delay = atol(argv[1]) * 1000;
	for (i = 2; i < argc; i += 2) {
		addresses[nodes] = inet_addr(argv[i]);
		devices[nodes++] = (struct pollfd){ atoi(argv[i + 1]), POLLIN };
	}
	/* After Ctrl-C, the benchmark still needs the devices until it has removed their routes. */
	signal(SIGINT, SIG_IGN);
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	prctl(PR_SET_TIMERSLACK, 1);
	for (;;) {
		int64_t now = now_ns(), left = MAX(queue[head % QUEUE_MAX].due - now, 0);
		struct timespec timeout = { left / NS, left % NS };
		/* While the queue is full, the packets wait in the devices. */
		int watched = tail - head + (uint64_t)nodes <= QUEUE_MAX ? nodes : 0;

		if (ppoll(devices, (nfds_t)watched, head < tail ? &timeout : NULL, NULL) < 0)
			err(1, "cannot wait for packets");
		for (i = 0; i < watched; i++) {
			struct packet *packet = &queue[tail % QUEUE_MAX];

			if (!devices[i].revents)
				continue;
			packet->due = now_ns() + delay;
			packet->len = read(devices[i].fd, packet->bytes, MTU);
			if (packet->len < 0)
				err(1, "cannot read a packet");
			tail++;
		}
		while (head < tail && queue[head % QUEUE_MAX].due <= now_ns())
			deliver(&queue[head++ % QUEUE_MAX]);
	}
}
