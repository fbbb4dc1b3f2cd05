// SPDX-License-Identifier: GPL-2.0-only
/* The netlink commands that give a daemon its file: a queue of logins, or that of tiers. */
#include <linux/file.h>
#include <linux/fs.h>

#include "broker/tier_file.h"
#include "netlink/nl.h"

/**
 * struct kbr_nl_daemon_file - the reply
 * @broker: the broker
 * @fd: the descriptor
 */
struct kbr_nl_daemon_file {
	struct kbr_broker *broker;
	int fd;
};

static int kbr_nl_daemon_file_fill(struct sk_buff *skb, void *obj)
{
	const struct kbr_nl_daemon_file *reply = obj;

	return nla_put_string(skb, KBROKER_A_HASHER_BROKER, reply->broker->name) ?:
	       kbr_nl_put_u32(skb, KBROKER_A_HASHER_FD, reply->fd);
}

/*
 * Open the file for the SASL @mechanism, or with -1 that of the remote storage, in the sender's
 * process, in whose system call this runs.
 */
static int kbr_nl_daemon_file_open(struct genl_info *info, int mechanism)
{
	struct kbr_nl_daemon_file reply = { .broker = kbr_nl_broker(info) };
	struct kbr_refusal why = {};
	struct file *file;
	int err;

	reply.fd = get_unused_fd_flags(O_CLOEXEC);
	if (reply.fd < 0)
		return kbr_nl_refuse(info->extack, NULL, reply.fd, "this process cannot open another file");
	file = mechanism < 0 ? kbr_tier_open(reply.broker, &why) :
	       kbr_server()->login_queue_open(reply.broker, mechanism, &why);
	if (IS_ERR(file)) {
		put_unused_fd(reply.fd);
		return kbr_nl_refused(info, PTR_ERR(file), &why, NULL, 0);
	}
	err = kbr_nl_reply(info, kbr_nl_daemon_file_fill, &reply);
	if (err) {
		put_unused_fd(reply.fd);
		fput(file);
		return err;
	}
	fd_install(reply.fd, file);
	return 0;
}

int kbroker_nl_hasher_new_doit(struct sk_buff *skb, struct genl_info *info)
{
	return kbr_nl_daemon_file_open(info, KBROKER_SASL_MECHANISM_PLAIN);
}

int kbroker_nl_verifier_new_doit(struct sk_buff *skb, struct genl_info *info)
{
	return kbr_nl_daemon_file_open(info, KBROKER_SASL_MECHANISM_OAUTHBEARER);
}

int kbroker_nl_tier_new_doit(struct sk_buff *skb, struct genl_info *info)
{
	return kbr_nl_daemon_file_open(info, -1);
}
