/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A client of the kernel's generic netlink family "kbroker", for the kbroker
 * command and for kbrokerd: connections, requests, dumps and events. See attrs.h
 * for the attributes in them.
 *
 * Nothing here prints. When the kernel refuses a request, its message and the
 * attribute that it names are kept until the next request: see kb_nl_reason().
 * A connection belongs to one thread.
 */
#ifndef KBROKER_NETLINK_CLIENT_H
#define KBROKER_NETLINK_CLIENT_H

#include <netlink/msg.h>
#include <stddef.h>
#include <stdint.h>

#include <linux/kbroker_netlink.h>

#include "attrs.h"

struct nl_sock;

/* Buffer sizes of error texts, including the NUL */
#define KB_NL_MESSAGE_SIZE	256
#define KB_NL_ATTR_SIZE		64
#define KB_NL_REASON_SIZE	(KB_NL_MESSAGE_SIZE + KB_NL_ATTR_SIZE)

/* Highest attribute type that struct kb_nl_msg indexes */
#define KB_NL_ATTRS_MAX		64

/**
 * struct kb_nl - a connection to the netlink family; all zeros means closed
 * @sock: socket, NULL while closed
 * @family: the family id
 * @message: the kernel's message on the last refusal, "" if it gave none
 * @attr: the attribute that the refusal is about, "" if it named none
 * @order: text attribute by which the objects of a dump are sorted; 0: the kernel's order
 */
struct kb_nl {
	struct nl_sock *sock;
	int family;
	char message[KB_NL_MESSAGE_SIZE];
	char attr[KB_NL_ATTR_SIZE];
	int order;
};

/**
 * struct kb_nl_msg - a response or an event
 * @cmd: KBROKER_CMD_*
 * @attrs: attributes by type; the last one where a type repeats
 * @head: first attribute, to walk those that repeat
 * @len: bytes of all attributes
 */
struct kb_nl_msg {
	uint8_t cmd;
	struct nlattr *attrs[KB_NL_ATTRS_MAX + 1];
	struct nlattr *head;
	int len;
};

/* Callback for each response or event */
typedef void (*kb_nl_handler)(const struct kb_nl_msg *msg, void *arg);

/**
 * kb_nl_connect() - connect to the family
 * @nl: is overwritten; close it with kb_nl_close()
 *
 * Return: 0 or a negative errno; -ENOENT: the module is not loaded.
 */
int kb_nl_connect(struct kb_nl *nl);
/** kb_nl_close() - close a connection, which may be closed already */
void kb_nl_close(struct kb_nl *nl);
/** kb_nl_fd() - the socket's file descriptor for poll(2), -1 while closed */
int kb_nl_fd(const struct kb_nl *nl);

/**
 * kb_nl_request() - begin a request
 * @cmd: KBROKER_CMD_*
 * @flags: NLM_F_DUMP for all objects, or 0
 *
 * Return: a message with room for 64 KiB of attributes.
 */
struct nl_msg *kb_nl_request(const struct kb_nl *nl, uint8_t cmd, int flags);
/** kb_nl_request_sized() - like kb_nl_request(), with room for @size bytes of attributes */
struct nl_msg *kb_nl_request_sized(const struct kb_nl *nl, uint8_t cmd, int flags, size_t size);

/**
 * kb_nl_exchange() - send a request and handle its responses
 * @msg: request; the caller frees it, or sends it again
 * @handler: called for each response, after the last has arrived; may be NULL
 *
 * A dump that a change interrupted is requested again. A connection that fails halfway is closed, because late
 * responses would be mistaken for those to the next request.
 *
 * Return: 0 or a negative errno; -ENOTCONN: the connection is closed.
 */
int kb_nl_exchange(struct kb_nl *nl, struct nl_msg *msg, kb_nl_handler handler, void *arg);

/**
 * kb_nl_get() - kb_nl_exchange() in two system calls instead of five, for polling
 * @msg: a request that changes nothing, and has exactly one response
 */
int kb_nl_get(struct kb_nl *nl, struct nl_msg *msg, kb_nl_handler handler, void *arg);

/** kb_nl_reason() - why kb_nl_exchange() returned @err: the kernel's message, else what the errno means */
const char *kb_nl_reason(const struct kb_nl *nl, int err, char buf[KB_NL_REASON_SIZE]);

/**
 * kb_nl_subscribe() - receive the events of a multicast group
 * @group: KBROKER_MCGRP_*
 *
 * The connection is for kb_nl_receive() alone afterwards.
 * Return: 0 or a negative errno.
 */
int kb_nl_subscribe(struct kb_nl *nl, const char *group);

/** kb_nl_ignore() - have the kernel drop the events with command @cmd; if it cannot, they still arrive */
void kb_nl_ignore(struct kb_nl *nl, uint8_t cmd);

/** kb_nl_be_present() - like kb_nl_subscribe(), and the module counts the socket as a running daemon */
int kb_nl_be_present(struct kb_nl *nl, const char *group);

/**
 * kb_nl_receive() - handle the events that have arrived; does not wait
 * @handler: for each event
 *
 * Return: 0; -ENOBUFS: the kernel dropped events; -EPERM: it withheld one; or another negative errno.
 */
int kb_nl_receive(struct kb_nl *nl, kb_nl_handler handler, void *arg);

#endif /* KBROKER_NETLINK_CLIENT_H */
