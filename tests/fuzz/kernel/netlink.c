// SPDX-License-Identifier: GPL-2.0-only
/*
 * Every command of the netlink specification is an operation; a dump has "-all" behind its name. Slots 0 and 1 are
 * root's sockets at broker a, slot 2 is that of a user without privileges, and slot 3 is root's at broker b.
 */
#include <errno.h>
#include <linux/genetlink.h>
#include <linux/kbroker_netlink.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "machine.h"

enum type { TYPE_NUMBER, TYPE_STRING, TYPE_BINARY, TYPE_FLAG, TYPE_NEST };

struct attribute {
	const char *name;
	u16 number;
	enum type type;
	u8 width;
	bool multi;
	const struct attribute *inner;
};

struct command {
	const char *name;
	u8 number;
	bool dump;
	const struct attribute *request, *reply;
};

#define WANT_COMMANDS
#include "tables.h"

#define MESSAGE_MAX	(128 << 10)
#define for_each_attribute(a, start, len) \
	for (const struct nlattr *(a) = (const void *)(start); \
	     (const char *)(a) + NLA_HDRLEN <= (const char *)(start) + (len) && (a)->nla_len >= NLA_HDRLEN; \
	     (a) = (const void *)((const char *)(a) + NLA_ALIGN((a)->nla_len)))
#define PAYLOAD(a)	((const u8 *)(a) + NLA_HDRLEN)

void (*netlink_each)(unsigned int slot);
int netlink_error;

static int sockets[ALL_SLOTS], listeners[BROKERS];
static u16 family;
static u32 groups[16], sequence;
static unsigned int groups_count;
static u8 answer[MESSAGE_MAX] __attribute__((aligned(8)));

static int open_socket(unsigned int broker, uid_t uid)
{
	struct sockaddr_nl any = { .nl_family = AF_NETLINK };
	int fd;

	enter(broker);
	if (seteuid(uid))
		finding("seteuid: %m");
	fd = socket(AF_NETLINK, SOCK_RAW | SOCK_NONBLOCK, NETLINK_GENERIC);
	if (seteuid(0) || fd < 0 || bind(fd, (void *)&any, sizeof(any)))
		finding("a netlink socket: %m");
	enter(0);
	return fd;
}

static size_t put(u8 *to, size_t at, u16 number, const void *bytes, size_t len)
{
	if (len > 60000 || at + len + 64 > MESSAGE_MAX)
		return at;
	*(struct nlattr *)(to + at) = (struct nlattr) { NLA_HDRLEN + len, number };
	memcpy(to + at + NLA_HDRLEN, bytes, len);
	return at + NLA_HDRLEN + NLA_ALIGN(len);
}

static size_t put_all(u8 *to, size_t at, const struct attribute *list, const char *parent);

static size_t put_one(u8 *to, size_t at, const struct attribute *attribute, const char *key)
{
	struct kbr_str value;
	size_t end;
	u64 number;

	if (attribute->type == TYPE_NEST) {
		end = put(to, at, attribute->number | NLA_F_NESTED, "", 0);
		if (end == at)
			return at;
		end = put_all(to, end, attribute->inner, attribute->name);
		((struct nlattr *)(to + at))->nla_len = end - at;
		return end;
	}
	if (attribute->type == TYPE_NUMBER || attribute->type == TYPE_FLAG)
		number = __builtin_bswap64(ask_number(key, "null"));
	value = ask_str(key, "null");
	if (value.len < 0)
		return at;
	switch (attribute->type) {
	case TYPE_NUMBER:
		return put(to, at, attribute->number, (u8 *)&number + 8 - attribute->width, attribute->width);
	case TYPE_FLAG:
		return number ? put(to, at, attribute->number, "", 0) : at;
	default:
		return put(to, at, attribute->number, value.at, value.len + (attribute->type == TYPE_STRING));
	}
}

static size_t put_all(u8 *to, size_t at, const struct attribute *list, const char *parent)
{
	unsigned int outer = step->element, count;
	char key[80];

	for (; list->name; list++) {
		sprintf(key, "%s%s%s", parent ?: "", parent ? "." : "", list->name);
		if (!list->multi) {
			at = put_one(to, at, list, key);
			continue;
		}
		count = ask_count(key, "0", 0, 1500);
		strcat(key, ".item");
		for (step->element = 0; step->element < count; step->element++)
			at = put_one(to, at, list, key);
		step->element = outer;
	}
	return at;
}

/* An attribute NAME is remembered as nl.NAME; of nests their number, and nl.NEST.NAME0, nl.NEST.NAME1... */
static void take(unsigned int slot, const struct attribute *list, const u8 *start, size_t len, const char *nest, s64 n)
{
	const struct attribute *attribute;
	char name[80];

	for_each_attribute(a, start, len) {
		size_t size = a->nla_len - NLA_HDRLEN;
		u64 number = 0;

		for (attribute = list; attribute->name && attribute->number != (a->nla_type & NLA_TYPE_MASK);
		     attribute++)
			;
		if (!attribute->name)
			finding("netlink: %s has answered with attribute %u", step->op->name, a->nla_type);
		if (nest)
			sprintf(name, "nl.%s.%s%lld", nest, attribute->name, n);
		else
			sprintf(name, "nl.%s", attribute->name);
		if (attribute->type == TYPE_NEST) {
			number = recall_number(slot, name);
			if (number == 8)
				continue;
			take(slot, attribute->inner, PAYLOAD(a), size, attribute->name, number);
			remember_number(slot, name, number + 1);
		} else if (attribute->type == TYPE_NUMBER) {
			for (size_t i = 0; i < size; i++)
				number = number << 8 | PAYLOAD(a)[i];
			remember_number(slot, name, number);
		} else {
			remember(slot, name, PAYLOAD(a), size - (attribute->type == TYPE_STRING && size));
		}
	}
}

static void show_refusal(const struct nlmsghdr *head)
{
	size_t skip = NLMSG_HDRLEN + sizeof(struct nlmsgerr);

	if (head->nlmsg_type == NLMSG_ERROR && (head->nlmsg_flags & NLM_F_ACK_TLVS))
		for_each_attribute(a, (const u8 *)head + skip, head->nlmsg_len - skip)
			if (a->nla_type == NLMSGERR_ATTR_MSG)
				trace("  %s\n", PAYLOAD(a));
}

static unsigned int broker_of(unsigned int slot)
{
	return slot == 3 || slot == OWN_SLOT + 1;
}

static int socket_of(unsigned int slot)
{
	if (!sockets[slot]) {
		sockets[slot] = open_socket(broker_of(slot), slot == 2 ? NOBODY : 0);
		setsockopt(sockets[slot], SOL_NETLINK, NETLINK_EXT_ACK, &(int) { 1 }, sizeof(int));
		setsockopt(sockets[slot], SOL_NETLINK, NETLINK_CAP_ACK, &(int) { 1 }, sizeof(int));
	}
	return sockets[slot];
}

static u32 send_message(int fd, u8 *buffer, size_t len, u16 to, u8 command, u16 flags)
{
	*(struct nlmsghdr *)buffer = (struct nlmsghdr) { len, to, NLM_F_REQUEST | flags, ++sequence, 0 };
	*(struct genlmsghdr *)(buffer + NLMSG_HDRLEN) = (struct genlmsghdr) { command, 1, 0 };
	rules_count(len);
	return send(fd, buffer, len, 0) < 0 ? 0 : sequence;
}

static void run_command(const void *data)
{
	const struct command *command = data;
	/* A value may ask for a topic's id, so a command can be sent while another is being built. */
	u8 buffer[MESSAGE_MAX] __attribute__((aligned(8)));
	struct pollfd wait = { socket_of(step->slot), POLLIN };
	void (*each)(unsigned int slot) = netlink_each;
	size_t len = put_all(buffer, NLMSG_HDRLEN + GENL_HDRLEN, command->request, NULL);
	/* A dump that is left after so many reads stays open until the next command. */
	s64 reads = ask_range("reads", "1000", 0, 1000);
	bool tokens = command->number == KBROKER_CMD_VERIFIER_NEW;
	bool tier = command->number == KBROKER_CMD_TIER_NEW;
	/* The file that the command opens has the lowest free number, whether or not the reply is read. */
	int file = tokens || tier || command->number == KBROKER_CMD_HASHER_NEW ? dup(wait.fd) : -1;
	ssize_t got;
	u32 sent;

	if (file >= 0)
		close(file);
	sent = send_message(wait.fd, buffer, len, family, command->number, command->dump ? NLM_F_DUMP : NLM_F_ACK);
	if (file >= 0 && tier)
		tier_take_file(file, broker_of(step->slot));
	else if (file >= 0)
		login_take_file(file, tokens);
	netlink_each = NULL;
	netlink_error = ETIME;
	while (sent && reads) {
		got = recv(wait.fd, answer, sizeof(answer), 0);
		if (got < 0 && errno == EAGAIN && poll(&wait, 1, 50) > 0)
			continue;
		if (got <= 0)
			return;
		reads--;
		rules_count(got);
		for (struct nlmsghdr *head = (void *)answer; NLMSG_OK(head, got); head = NLMSG_NEXT(head, got)) {
			if (head->nlmsg_seq != sent)
				continue;
			if (head->nlmsg_type == NLMSG_ERROR || head->nlmsg_type == NLMSG_DONE) {
				netlink_error = -*(int *)NLMSG_DATA(head);
				step->op->served |= !netlink_error;
				if (netlink_error)
					trace("  %s\n", strerror(netlink_error));
				show_refusal(head);
				return;
			}
			forget(step->slot, "nl.");
			take(step->slot, command->reply, (u8 *)NLMSG_DATA(head) + GENL_HDRLEN,
			     head->nlmsg_len - NLMSG_HDRLEN - GENL_HDRLEN, NULL, 0);
			if (each)
				each(step->slot);
		}
	}
}

static void run_close(const void *unused)
{
	if (sockets[step->slot])
		close(sockets[step->slot]);
	sockets[step->slot] = 0;
	step->op->served = true;
}

const u8 *topic_id(const char *name)
{
	static const u8 none[16];
	char key[40];

	if (!name[0] || strlen(name) > 30 || strpbrk(name, " \t\r\n") || strchr(name, ':'))
		return none;
	sprintf(key, "id.%s", name);
	/* A topic that is gone keeps its last id. Of a long array only the first elements ask. */
	if (!step || step->element < 4) {
		perform("topic-get %u name=%s", OWN_SLOT, name);
		if (!netlink_error && recall(OWN_SLOT, "nl.id").len == 16)
			remember(OWN_SLOT, key, recall(OWN_SLOT, "nl.id").at, 16);
	}
	return recall(OWN_SLOT, key).len ? (const u8 *)recall(OWN_SLOT, key).at : (const u8 *)"an-unknown-topic";
}

bool netlink_events(unsigned int broker)
{
	const struct genlmsghdr *head = (void *)(answer + NLMSG_HDRLEN);
	bool asks = false;
	ssize_t got;

	while ((got = recv(listeners[broker], answer, sizeof(answer), 0)) > 0) {
		asks |= head->cmd == KBROKER_CMD_REQUEST_NTF;
		if (head->cmd != KBROKER_CMD_LINK_NTF)
			continue;
		for_each_attribute(a, head + 1, got - NLMSG_HDRLEN - GENL_HDRLEN)
			if (a->nla_type == KBROKER_A_LINK_ID)
				remember_number(OWN_SLOT + broker, "link", __builtin_bswap64(*(const u64 *)PAYLOAD(a)));
	}
	return asks;
}

static void find_family(void)
{
	u8 message[256] __attribute__((aligned(8)));
	int fd = socket_of(OWN_SLOT);
	size_t len = put(message, NLMSG_HDRLEN + GENL_HDRLEN, CTRL_ATTR_FAMILY_NAME, KBROKER_FAMILY_NAME,
			 sizeof(KBROKER_FAMILY_NAME));
	ssize_t got;

	send_message(fd, message, len, GENL_ID_CTRL, CTRL_CMD_GETFAMILY, 0);
	got = recv(fd, answer, sizeof(answer), 0) - NLMSG_HDRLEN - GENL_HDRLEN;
	if (got < 0 || ((struct nlmsghdr *)answer)->nlmsg_type == NLMSG_ERROR)
		finding("the module is not loaded");
	for_each_attribute(a, answer + NLMSG_HDRLEN + GENL_HDRLEN, got) {
		if (a->nla_type == CTRL_ATTR_FAMILY_ID)
			memcpy(&family, PAYLOAD(a), sizeof(family));
		if ((a->nla_type & NLA_TYPE_MASK) == CTRL_ATTR_MCAST_GROUPS)
			for_each_attribute(group, PAYLOAD(a), a->nla_len - NLA_HDRLEN)
				for_each_attribute(field, PAYLOAD(group), group->nla_len - NLA_HDRLEN)
					if (field->nla_type == CTRL_ATTR_MCAST_GRP_ID)
						memcpy(&groups[groups_count++], PAYLOAD(field), sizeof(*groups));
	}
}

void netlink_init(void)
{
	for (const struct command *command = commands; command < commands + COUNT_OF(commands); command++)
		op_add(command->name, run_command, command, 2);
	op_add("netlink-close", run_close, NULL, 2);
	find_family();
	/* Having joined all groups, and deaf to overruns, the fuzzer counts as each of the daemons. */
	for (unsigned int broker = 0; broker < BROKERS; broker++) {
		listeners[broker] = open_socket(broker, 0);
		setsockopt(listeners[broker], SOL_NETLINK, NETLINK_NO_ENOBUFS, &(int) { 1 }, sizeof(int));
		setsockopt(listeners[broker], SOL_SOCKET, SO_RCVBUFFORCE, &(int) { 16 << 20 }, sizeof(int));
		for (unsigned int i = 0; i < groups_count; i++)
			setsockopt(listeners[broker], SOL_NETLINK, NETLINK_ADD_MEMBERSHIP, &groups[i], sizeof(*groups));
	}
}

void netlink_end(void)
{
	for (unsigned int slot = 0; slot < SLOTS; slot++) {
		if (sockets[slot])
			close(sockets[slot]);
		sockets[slot] = 0;
	}
	for (unsigned int broker = 0; broker < BROKERS; broker++)
		netlink_events(broker);
}
