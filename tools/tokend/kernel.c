// SPDX-License-Identifier: GPL-2.0-or-later
/* Requests to the module; see kernel.h. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>

#include "kernel.h"

static int ask(struct kb_nl *nl, uint8_t cmd, int flags, kb_nl_handler handler, void *arg)
{
	struct nl_msg *msg = kb_nl_request_sized(nl, cmd, flags, 0);
	int err = kb_nl_exchange(nl, msg, handler, arg);

	nlmsg_free(msg);
	return err;
}

static void take_name(const struct kb_nl_msg *msg, void *arg)
{
	struct kt_settings *settings = arg;

	snprintf(settings->broker, sizeof(settings->broker), "%s",
		 kb_attr_text(msg->attrs[KBROKER_A_BROKER_NAME]));
}

static void take_config(const struct kb_nl_msg *msg, void *settings)
{
	kt_settings_set(settings, kb_attr_text(msg->attrs[KBROKER_A_CONFIG_ENTRY_NAME]),
			kb_attr_text(msg->attrs[KBROKER_A_CONFIG_ENTRY_VALUE]));
}

int kt_kernel_settings(struct kb_nl *nl, struct kt_settings *settings)
{
	kt_settings_init(settings);
	return ask(nl, KBROKER_CMD_BROKER_GET, 0, take_name, settings) ?:
	       ask(nl, KBROKER_CMD_CONFIG_GET, NLM_F_DUMP, take_config, settings);
}

static void take_fd(const struct kb_nl_msg *msg, void *fd)
{
	*(int *)fd = (int)kb_attr_u32(msg->attrs[KBROKER_A_HASHER_FD]);
}

int kt_kernel_verifier(struct kb_nl *nl)
{
	int fd = -1, err = ask(nl, KBROKER_CMD_VERIFIER_NEW, 0, take_fd, &fd);

	return err ?: fcntl(fd, F_SETFL, O_NONBLOCK) ? -errno : fd;
}

int kt_kernel_watch(struct kb_nl *events)
{
	int err = kb_nl_connect(events) ?: kb_nl_subscribe(events, KBROKER_MCGRP_EVENTS);

	if (!err)
		kb_nl_ignore(events, KBROKER_CMD_PARTITION_NTF);
	return err;
}

static void take_event(const struct kb_nl_msg *msg, void *news)
{
	*(bool *)news |= msg->cmd == KBROKER_CMD_BROKER_NTF;
}

bool kt_kernel_has_news(struct kb_nl *events)
{
	bool news = false;

	return kb_nl_receive(events, take_event, &news) || news;
}
