// SPDX-License-Identifier: GPL-2.0-only
/* The netlink command that gives the TLS daemon the file of linux/kbroker_hasher.h. */
#include <linux/file.h>
#include <linux/fs.h>

#include "netlink/nl.h"

/**
 * struct kbr_nl_hasher - the reply
 * @broker: the broker
 * @fd: the descriptor
 */
struct kbr_nl_hasher {
	struct kbr_broker *broker;
	int fd;
};

static int kbr_nl_hasher_fill(struct sk_buff *skb, void *obj)
{
	const struct kbr_nl_hasher *hasher = obj;

	return nla_put_string(skb, KBROKER_A_HASHER_BROKER, hasher->broker->name) ?:
	       kbr_nl_put_u32(skb, KBROKER_A_HASHER_FD, hasher->fd);
}

/** kbroker_nl_hasher_new_doit() - open the hasher file in the sender's process, in whose system call this runs */
int kbroker_nl_hasher_new_doit(struct sk_buff *skb, struct genl_info *info)
{
	struct kbr_nl_hasher hasher = { .broker = kbr_nl_broker(info) };
	struct kbr_refusal why = {};
	struct file *file;
	int err;

	hasher.fd = get_unused_fd_flags(O_CLOEXEC);
	if (hasher.fd < 0)
		return kbr_nl_refuse(info->extack, NULL, hasher.fd, "this process cannot open another file");
	file = kbr_server()->hasher_open(hasher.broker, &why);
	if (IS_ERR(file)) {
		put_unused_fd(hasher.fd);
		return kbr_nl_refused(info, PTR_ERR(file), &why, NULL, 0);
	}
	err = kbr_nl_reply(info, kbr_nl_hasher_fill, &hasher);
	if (err) {
		put_unused_fd(hasher.fd);
		fput(file);
		return err;
	}
	fd_install(hasher.fd, file);
	return 0;
}
