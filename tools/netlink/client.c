// SPDX-License-Identifier: GPL-2.0-or-later
/* The client of the netlink family; see client.h. */
#include <errno.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <linux/filter.h>
#include <netlink/errno.h>
#include <netlink/genl/ctrl.h>
#include <netlink/genl/genl.h>
#include <netlink/netlink.h>

#include "attr_names.h"
#include "client.h"

#define REQUEST_SIZE	65536
#define SHORT_SIZE	4096
#define BUFFER_SIZE	(1 << 20)
/* After this many interrupted attempts, the last dump is used even though it may be inconsistent. */
#define DUMP_TRIES	10
/* Limit of events per kb_nl_receive() call, so that the caller's other work does not starve */
#define EVENTS_MAX	256

/**
 * struct exchange - one request and its responses
 * @nl: connection
 * @request: the request
 * @held: responses, buffered until the last has arrived
 * @held_count: number of entries in @held
 * @done: the kernel acknowledged or refused the request, or ended the dump
 * @interrupted: objects changed while the kernel listed them
 * @err: negative errno
 */
struct exchange {
	struct kb_nl *nl;
	const struct nlmsghdr *request;
	struct nlmsghdr **held;
	size_t held_count;
	bool done;
	bool interrupted;
	int err;
};

/* ---- connections ---- */

int kb_nl_connect(struct kb_nl *nl)
{
	int on = 1, size = BUFFER_SIZE, fd, err;

	memset(nl, 0, sizeof(*nl));
	nl->sock = nl_socket_alloc();
	if (!nl->sock)
		return -ENOMEM;
	err = genl_connect(nl->sock);
	if (err < 0) {
		kb_nl_close(nl);
		return err == -NLE_NOMEM ? -ENOMEM : -EPROTONOSUPPORT;
	}
	fd = nl_socket_get_fd(nl->sock);
	setsockopt(fd, SOL_NETLINK, NETLINK_EXT_ACK, &on, sizeof(on));
	nl_socket_set_buffer_size(nl->sock, BUFFER_SIZE, BUFFER_SIZE);
	/* A request must fit in one packet, so override net.core.wmem_max. This needs CAP_NET_ADMIN. */
	setsockopt(fd, SOL_SOCKET, SO_SNDBUFFORCE, &size, sizeof(size));
	nl->family = genl_ctrl_resolve(nl->sock, KBROKER_FAMILY_NAME);
	if (nl->family < 0) {
		kb_nl_close(nl);
		/* libnl reports every failure as a missing family, so check whether the module is loaded. */
		return access("/sys/module/kbroker", F_OK) ? -ENOENT : -EIO;
	}
	return 0;
}

void kb_nl_close(struct kb_nl *nl)
{
	nl_socket_free(nl->sock);
	nl->sock = NULL;
}

int kb_nl_fd(const struct kb_nl *nl)
{
	return nl->sock ? nl_socket_get_fd(nl->sock) : -1;
}

/* ---- refusals ---- */

static void name_attr(struct exchange *ex, int type, const char *suffix)
{
	const struct genlmsghdr *gen = nlmsg_data(ex->request);
	const char *name = kb_attr_name(gen->cmd, type);
	struct kb_nl *nl = ex->nl;

	if (name)
		snprintf(nl->attr, sizeof(nl->attr), "%s%s", name, suffix);
	else
		snprintf(nl->attr, sizeof(nl->attr), "attribute %d%s", type, suffix);
}

/* Name the top-level attribute that contains the byte at @offset of the request. */
static void find_attr(struct exchange *ex, size_t offset)
{
	const struct nlattr *attr = nlmsg_attrdata(ex->request, GENL_HDRLEN);
	int rem = nlmsg_attrlen(ex->request, GENL_HDRLEN);

	for (; nla_ok(attr, rem); attr = nla_next(attr, &rem)) {
		size_t at = (size_t)((const char *)attr - (const char *)ex->request);

		if (offset >= at && offset < at + (size_t)nla_total_size(nla_len(attr))) {
			name_attr(ex, nla_type(attr), "");
			return;
		}
	}
}

/* Take the error message and the offending attribute from an extended ACK. */
static void take_ack_attrs(struct exchange *ex, const struct nlattr *attr, int len)
{
	for (; nla_ok(attr, len); attr = nla_next(attr, &len)) {
		switch (nla_type(attr)) {
		case NLMSGERR_ATTR_MSG:
			snprintf(ex->nl->message, sizeof(ex->nl->message), "%s", kb_attr_text(attr));
			break;
		case NLMSGERR_ATTR_OFFS:
			if (nla_len(attr) >= 4)
				find_attr(ex, nla_get_u32(attr));
			break;
		case NLMSGERR_ATTR_MISS_TYPE:
			if (nla_len(attr) >= 4)
				name_attr(ex, (int)nla_get_u32(attr), " (missing)");
			break;
		}
	}
}

const char *kb_nl_reason(const struct kb_nl *nl, int err, char buf[KB_NL_REASON_SIZE])
{
	const char *why = nl->message[0] ? nl->message : strerror(-err);

	snprintf(buf, KB_NL_REASON_SIZE, nl->attr[0] ? "%s [%s]" : "%s", why, nl->attr);
	return buf;
}

/* ---- requests ---- */

struct nl_msg *kb_nl_request_sized(const struct kb_nl *nl, uint8_t cmd, int flags, size_t size)
{
	struct nl_msg *msg = nlmsg_alloc_size(NLMSG_HDRLEN + GENL_HDRLEN + size);

	if (!msg || !genlmsg_put(msg, NL_AUTO_PORT, NL_AUTO_SEQ, nl->family, 0, flags, cmd,
				 KBROKER_FAMILY_VERSION))
		abort();
	return msg;
}

struct nl_msg *kb_nl_request(const struct kb_nl *nl, uint8_t cmd, int flags)
{
	return kb_nl_request_sized(nl, cmd, flags, REQUEST_SIZE);
}

static void deliver(struct nlmsghdr *hdr, kb_nl_handler handler, void *arg)
{
	const struct genlmsghdr *gen = nlmsg_data(hdr);
	struct kb_nl_msg msg = { .cmd = gen->cmd };

	if (nlmsg_parse(hdr, GENL_HDRLEN, msg.attrs, KB_NL_ATTRS_MAX, NULL) < 0)
		return;
	msg.head = nlmsg_attrdata(hdr, GENL_HDRLEN);
	msg.len = nlmsg_attrlen(hdr, GENL_HDRLEN);
	handler(&msg, arg);
}

static int on_answer(struct nl_msg *msg, void *arg)
{
	const struct nlmsghdr *hdr = nlmsg_hdr(msg);
	struct exchange *ex = arg;
	struct nlmsghdr **held, *copy;

	if (hdr->nlmsg_type != ex->nl->family)
		return NL_SKIP;
	held = realloc(ex->held, (ex->held_count + 1) * sizeof(*held));
	if (held)
		ex->held = held;
	copy = held ? malloc(hdr->nlmsg_len) : NULL;
	if (!copy) {
		ex->err = -ENOMEM;
		return -NLE_NOMEM;
	}
	memcpy(copy, hdr, hdr->nlmsg_len);
	held[ex->held_count++] = copy;
	return NL_OK;
}

static int on_ack(struct nl_msg *msg, void *arg)
{
	struct exchange *ex = arg;

	(void)msg;
	ex->done = true;
	return NL_STOP;
}

static int on_interrupted(struct nl_msg *msg, void *arg)
{
	struct exchange *ex = arg;

	(void)msg;
	ex->interrupted = true;
	return NL_OK;
}

static int on_error(struct sockaddr_nl *from, struct nlmsgerr *error, void *arg)
{
	const struct nlmsghdr *hdr = (const struct nlmsghdr *)((const char *)error - NLMSG_HDRLEN);
	size_t size = sizeof(*error);
	struct exchange *ex = arg;

	(void)from;
	ex->done = true;
	ex->err = error->error;
	/* Skip the echoed request, which precedes the attributes unless NLM_F_CAPPED is set. */
	if (!(hdr->nlmsg_flags & NLM_F_CAPPED))
		size += error->msg.nlmsg_len - NLMSG_HDRLEN;
	size = NLMSG_ALIGN(size);
	if (hdr->nlmsg_flags & NLM_F_ACK_TLVS && (size_t)nlmsg_datalen(hdr) > size)
		take_ack_attrs(ex, (const struct nlattr *)((const char *)error + size),
			       nlmsg_datalen(hdr) - (int)size);
	return NL_STOP;
}

static int on_dump_end(struct nl_msg *msg, void *arg)
{
	const struct nlmsghdr *hdr = nlmsg_hdr(msg);
	const char *data = nlmsg_data(hdr);
	struct exchange *ex = arg;
	int err;

	ex->done = true;
	if (nlmsg_datalen(hdr) < (int)sizeof(err))
		return NL_STOP;
	memcpy(&err, data, sizeof(err));
	if (err < 0) {
		ex->err = err;
		if (hdr->nlmsg_flags & NLM_F_ACK_TLVS)
			take_ack_attrs(ex, (const struct nlattr *)(data + sizeof(err)),
				       nlmsg_datalen(hdr) - (int)sizeof(err));
	}
	return NL_STOP;
}

static int transfer(struct exchange *ex, struct nl_msg *msg)
{
	struct nl_cb *cb = nl_cb_alloc(NL_CB_DEFAULT);
	int err;

	if (!cb)
		return -ENOMEM;
	nl_cb_err(cb, NL_CB_CUSTOM, on_error, ex);
	nl_cb_set(cb, NL_CB_ACK, NL_CB_CUSTOM, on_ack, ex);
	nl_cb_set(cb, NL_CB_FINISH, NL_CB_CUSTOM, on_dump_end, ex);
	nl_cb_set(cb, NL_CB_VALID, NL_CB_CUSTOM, on_answer, ex);
	nl_cb_set(cb, NL_CB_DUMP_INTR, NL_CB_CUSTOM, on_interrupted, ex);
	nlmsg_hdr(msg)->nlmsg_seq = NL_AUTO_SEQ;
	err = nl_send_auto(ex->nl->sock, msg);
	while (err >= 0 && !ex->done)
		err = nl_recvmsgs(ex->nl->sock, cb);
	nl_cb_put(cb);
	if (!ex->done)
		kb_nl_close(ex->nl);
	if (ex->err)
		return ex->err;
	return ex->done ? 0 : err == -NLE_NOMEM ? -ENOBUFS : -EIO;
}

static void drop_held(struct exchange *ex)
{
	while (ex->held_count)
		free(ex->held[--ex->held_count]);
	free(ex->held);
	ex->held = NULL;
}

static const char *held_text(const struct nlmsghdr *hdr, int type)
{
	return kb_attr_text(nlmsg_find_attr((struct nlmsghdr *)(uintptr_t)hdr, GENL_HDRLEN, type));
}

static int compare_held(const void *a, const void *b, void *order)
{
	const struct nlmsghdr *const *left = a, *const *right = b;
	int type = *(int *)order;

	return strcmp(held_text(*left, type), held_text(*right, type));
}

int kb_nl_exchange(struct kb_nl *nl, struct nl_msg *msg, kb_nl_handler handler, void *arg)
{
	struct exchange ex = { .nl = nl, .request = nlmsg_hdr(msg) };
	int err = -ENOTCONN;
	unsigned int tries;
	size_t i;

	nl->message[0] = '\0';
	nl->attr[0] = '\0';
	for (tries = 0; nl->sock && tries < DUMP_TRIES; tries++) {
		drop_held(&ex);
		ex.done = false;
		ex.interrupted = false;
		err = transfer(&ex, msg);
		if (err || !ex.interrupted)
			break;
	}
	if (nl->order && !err)
		qsort_r(ex.held, ex.held_count, sizeof(*ex.held), compare_held, &nl->order);
	for (i = 0; handler && !err && i < ex.held_count; i++)
		deliver(ex.held[i], handler, arg);
	drop_held(&ex);
	return err;
}

int kb_nl_get(struct kb_nl *nl, struct nl_msg *msg, kb_nl_handler handler, void *arg)
{
	union {
		struct nlmsghdr hdr;
		char bytes[SHORT_SIZE];
	} answer;
	struct nlmsghdr *request = nlmsg_hdr(msg);
	ssize_t len;

	if (!nl->sock)
		return -ENOTCONN;
	/* Without NLM_F_ACK the kernel sends either the response or a refusal. */
	request->nlmsg_flags = NLM_F_REQUEST;
	len = nl_send(nl->sock, msg);
	if (len >= 0)
		len = TEMP_FAILURE_RETRY(recv(kb_nl_fd(nl), &answer, sizeof(answer), 0));
	if (len < 0) {
		kb_nl_close(nl);
		return -EIO;
	}
	/* A refusal and a longer response are rare, so ask again for them. */
	if (!nlmsg_ok(&answer.hdr, (int)len) || answer.hdr.nlmsg_type != nl->family)
		return kb_nl_exchange(nl, msg, handler, arg);
	deliver(&answer.hdr, handler, arg);
	return 0;
}

/* ---- events ---- */

int kb_nl_subscribe(struct kb_nl *nl, const char *group)
{
	int id = genl_ctrl_resolve_grp(nl->sock, KBROKER_FAMILY_NAME, group);

	if (id < 0 || nl_socket_add_membership(nl->sock, id) < 0 || nl_socket_set_nonblocking(nl->sock) < 0)
		return -EIO;
	return 0;
}

void kb_nl_ignore(struct kb_nl *nl, uint8_t cmd)
{
	struct sock_filter code[] = {
		BPF_STMT(BPF_LD | BPF_B | BPF_ABS, NLMSG_HDRLEN + offsetof(struct genlmsghdr, cmd)),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, cmd, 0, 1),
		BPF_STMT(BPF_RET | BPF_K, 0),
		BPF_STMT(BPF_RET | BPF_K, UINT32_MAX),
	};
	const struct sock_fprog filter = { .len = sizeof(code) / sizeof(code[0]), .filter = code };

	setsockopt(kb_nl_fd(nl), SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof(filter));
}

int kb_nl_be_present(struct kb_nl *nl, const char *group)
{
	struct nl_msg *msg = kb_nl_request(nl, KBROKER_CMD_DAEMON_NEW, 0);
	const int on = 1;
	int err;

	nla_put_string(msg, KBROKER_A_DAEMON_GROUP, group);
	err = kb_nl_exchange(nl, msg, NULL, NULL);
	nlmsg_free(msg);
	/*
	 * Modules before 0.5.0 lack the command. If "kbroker upgrade" cannot unload one, it starts
	 * the broker again, whose TLS listeners then need the installed kbroker-tlsd.
	 */
	if (err && err != -EOPNOTSUPP)
		return err;
	if (setsockopt(kb_nl_fd(nl), SOL_NETLINK, NETLINK_NO_ENOBUFS, &on, sizeof(on)))
		return -errno;
	return kb_nl_subscribe(nl, group);
}

/**
 * struct events - context of on_event()
 * @nl: connection
 * @handler: called for each event
 * @arg: its argument
 */
struct events {
	struct kb_nl *nl;
	kb_nl_handler handler;
	void *arg;
};

static int on_event(struct nl_msg *msg, void *arg)
{
	struct events *events = arg;

	if (nlmsg_hdr(msg)->nlmsg_type == events->nl->family)
		deliver(nlmsg_hdr(msg), events->handler, events->arg);
	return NL_OK;
}

/* Disable libnl's sequence number check, because events belong to no request. */
static int accept_sequence(struct nl_msg *msg, void *arg)
{
	(void)msg;
	(void)arg;
	return NL_OK;
}

int kb_nl_receive(struct kb_nl *nl, kb_nl_handler handler, void *arg)
{
	struct events events = { .nl = nl, .handler = handler, .arg = arg };
	struct nl_cb *cb = nl_cb_alloc(NL_CB_DEFAULT);
	unsigned int i;
	int err = 0;

	if (!cb)
		return -ENOMEM;
	nl_cb_set(cb, NL_CB_SEQ_CHECK, NL_CB_CUSTOM, accept_sequence, NULL);
	nl_cb_set(cb, NL_CB_VALID, NL_CB_CUSTOM, on_event, &events);
	for (i = 0; i < EVENTS_MAX && err >= 0; i++)
		err = nl_recvmsgs(nl->sock, cb);
	nl_cb_put(cb);
	if (err >= 0 || err == -NLE_AGAIN)
		return 0;
	if (err == -NLE_PERM)
		return -EPERM;
	return err == -NLE_NOMEM ? -ENOBUFS : -EIO;
}
