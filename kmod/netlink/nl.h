/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Shared by the files of kmod/netlink.
 *
 * Handlers run in parallel and take no lock of their own. They do not wait for
 * a disk, for recovery or for a worker: a request for a change starts an
 * operation, and its reply has the operation's id. Only requests that show
 * consumer groups, or abort a transaction, may wait; a worker handles them
 * (nl_deferred.c).
 */
#ifndef _KBR_NETLINK_NL_H
#define _KBR_NETLINK_NL_H

#include <net/genetlink.h>

#include "base/limits.h"
#include "base/refusal.h"
#include "broker/broker.h"
#include "broker/cluster.h"
#include "broker/controller_request.h"
#include "broker/partition.h"
#include "broker/server_ops.h"
#include "broker/topic.h"
#include "control/event.h"
#include "control/net.h"
#include "control/op.h"
#include "groups/group.h"
#include "kbr_genetlink.h"
#include "kbr_unaligned.h"
#include "netlink/netlink-gen.h"

extern struct genl_family kbr_nl_family;

struct kbr_nl_view;
struct kbr_txn;

/**
 * struct kbr_nl_dump - state of a dump between its parts; freed by kbroker_nl_dump_done()
 * @knet: namespace of the caller; exists as long as the caller's socket
 * @broker: broker, with a reference; NULL if there is nothing to dump
 * @one_topic: dump @topic only
 * @one_partition: number of the only partition to dump, or -1
 * @topic: cursor: the topic of the next partition or, if @partition is -1, the last topic that was
 *	dumped completely. Dumps of users or groups keep the last name here
 * @partition: number of the next partition, or -1
 * @nth: index of the next config, open device or histogram
 * @id: id of the last operation or listener in the dump, or of the next peer or API
 * @connection: id of the last connection or request in the dump, or key of the last deleted topic
 * @view: state of a dump of groups (nl_group.c), or NULL
 * @txn: the last transactional id in the dump, a reference, or NULL
 * @text: the last quota or mapping in the dump, or NULL; for kfree()
 * @done: the dump is complete
 * @error: error with which the dump is refused, returned with its first part
 * @why: extack message for @error: a constant, or a string in @view
 * @bad: attribute that caused @error, or NULL
 */
struct kbr_nl_dump {
	struct kbr_net *knet;
	struct kbr_broker *broker;
	bool one_topic;
	s32 one_partition;
	char topic[KBR_TOPIC_NAME_MAX + 1];
	s32 partition;
	unsigned int nth;
	u32 id;
	u64 connection;
	struct kbr_nl_view *view;
	struct kbr_txn *txn;
	char *text;
	bool done;
	int error;
	const char *why;
	const struct nlattr *bad;
};

/** Adds the attributes of @obj to @skb; returns 0 or -EMSGSIZE */
typedef int (*kbr_nl_fill)(struct sk_buff *skb, void *obj);

/**
 * struct kbr_nl_target - which attributes of a command name its objects
 * @multi: bit mask of the attribute types that may occur several times
 * @broker: attribute with the name of the broker, 0: the command needs no broker
 * @topic: attribute with the name of a topic, or 0
 * @partition: attribute with the number of a partition of @topic, or 0
 * @group: attribute with the name of a consumer group, or 0
 * @needed: an additional attribute that is required if the request is about a single object, or 0
 * @missing: the error message if @needed is missing
 */
struct kbr_nl_target {
	u64 multi;
	u8 broker;
	u8 topic;
	u8 partition;
	u8 group;
	u8 needed;
	const char *missing;
};

/**
 * struct kbr_nl_answer - answer to a request that starts an operation
 * @skb: message, freed by kbr_nl_answer_end()
 * @hdr: the header
 * @op_id: the operation, set by the broker layer; 0: none was needed
 * @why: the error message if the broker layer refused the request
 */
struct kbr_nl_answer {
	struct sk_buff *skb;
	void *hdr;
	u32 op_id;
	struct kbr_refusal why;
};

/* netlink.c */
__printf(4, 5)
int kbr_nl_refuse(struct netlink_ext_ack *extack, const struct nlattr *attr, int err,
		  const char *fmt, ...);
int kbr_nl_refused(struct genl_info *info, int err, const struct kbr_refusal *why,
		   const struct nlattr *attr, int config_type);
int kbr_nl_check_unique(const struct nlmsghdr *nlh, u64 multi, struct netlink_ext_ack *extack);
int kbr_nl_check_text(const struct nlattr *attr, struct netlink_ext_ack *extack);
int kbr_nl_check_filled(const struct nlattr *attr, struct netlink_ext_ack *extack);
int kbr_nl_parse_entry(struct nlattr **tb, int max, const struct nlattr *nest,
		       const struct nla_policy *policy, struct netlink_ext_ack *extack);
int kbr_nl_check_principal(const struct nlattr *attr, struct netlink_ext_ack *extack);
int kbr_nl_require(struct genl_info *info, int type, const char *what);
int kbr_nl_get_uid(const struct nlattr *attr, kuid_t *uid, struct netlink_ext_ack *extack);
int kbr_nl_get_gid(const struct nlattr *attr, kgid_t *gid, struct netlink_ext_ack *extack);
int kbr_nl_get_owner(struct genl_info *info, int uid_type, int gid_type, int mode_type,
		     struct kbr_owner *owner);
int kbr_nl_get_configs(struct genl_info *info, int type, struct kbr_config_set *set,
		       struct kbr_config_set *del);
int kbr_nl_reply(struct genl_info *info, kbr_nl_fill fill, void *obj);
int kbr_nl_answer_begin(struct kbr_nl_answer *answer, struct genl_info *info, int name_type,
			const char *name);
int kbr_nl_answer_end(struct kbr_nl_answer *answer, struct genl_info *info, int err,
		      const struct nlattr *attr, int config_type, int op_type);

/* nl_lookup.c */
const struct kbr_nl_target *kbr_nl_target_of(u8 cmd);
int kbr_nl_find_broker(struct kbr_net *knet, const struct nlattr *name,
		       struct netlink_ext_ack *extack, struct kbr_broker **broker);
int kbr_nl_find_topic(struct kbr_broker *broker, const struct nlattr *name,
		      struct netlink_ext_ack *extack, struct kbr_topic **topic);
int kbr_nl_find_partition(struct kbr_topic *topic, const struct nlattr *number,
			  struct netlink_ext_ack *extack, struct kbr_partition **part);
int kbr_nl_pre_doit(const struct genl_split_ops *ops, struct sk_buff *skb, struct genl_info *info);
void kbr_nl_post_doit(const struct genl_split_ops *ops, struct sk_buff *skb,
		      struct genl_info *info);

/* The objects that kbr_nl_pre_doit() has found; valid until the handler returns. */
static inline struct kbr_broker *kbr_nl_broker(struct genl_info *info)
{
	return info->user_ptr[0];
}

/* For commands that name a topic, but no partition */
static inline struct kbr_topic *kbr_nl_topic(struct genl_info *info)
{
	return info->user_ptr[1];
}

static inline struct kbr_partition *kbr_nl_partition(struct genl_info *info)
{
	return info->user_ptr[1];
}

static inline struct kbr_net *kbr_nl_net(struct genl_info *info)
{
	return kbr_net_of(genl_info_net(info));
}

/* nl_dump.c */
int kbr_nl_dump_begin(struct netlink_callback *cb, const struct kbr_nl_dump *dump);
int kbr_nl_dump_put(struct sk_buff *skb, struct netlink_callback *cb, kbr_nl_fill fill, void *obj);
struct kbr_topic *kbr_nl_dump_topic(struct kbr_nl_dump *dump);
void kbr_nl_dump_topic_done(struct kbr_nl_dump *dump);
int kbr_nl_dump_broker(struct sk_buff *skb, struct netlink_callback *cb, kbr_nl_fill fill);
int kbr_nl_dump_partitions(struct sk_buff *skb, struct netlink_callback *cb, kbr_nl_fill fill);

static inline struct kbr_nl_dump *kbr_nl_dump_of(struct netlink_callback *cb)
{
	return *(struct kbr_nl_dump **)cb->ctx;
}

static inline u8 kbr_nl_dump_cmd(struct netlink_callback *cb)
{
	const struct genlmsghdr *hdr = nlmsg_data(cb->nlh);

	return hdr->cmd;
}

/* nl_config.c */
int kbr_nl_config_set_fill(struct sk_buff *skb, int type, const struct kbr_config_set *set);

/* nl_broker.c, nl_topic.c, nl_partition.c, nl_op.c: attributes of an object */
int kbr_nl_broker_fill(struct sk_buff *skb, void *obj);
int kbr_nl_topic_fill(struct sk_buff *skb, void *obj);
int kbr_nl_partition_fill_state(struct sk_buff *skb, struct kbr_partition *part);
int kbr_nl_op_fill(struct sk_buff *skb, void *obj);

/**
 * struct kbr_nl_listener - a listener for kbr_nl_listener_fill()
 * @broker: the broker
 * @info: a snapshot of the listener's state
 */
struct kbr_nl_listener {
	struct kbr_broker *broker;
	struct kbr_listener_info info;
};

/* nl_listener.c */
int kbr_nl_listener_fill(struct sk_buff *skb, void *obj);
int kbr_nl_get_listeners(struct genl_info *info, struct kbr_listener_params **params,
			 unsigned int *count);
int kbr_nl_put_address(struct sk_buff *skb, int type, int port_type,
		       const struct sockaddr_storage *address);
int kbr_nl_get_address(const struct nlattr *text, const struct nlattr *port,
		       struct sockaddr_storage *address, struct netlink_ext_ack *extack);
int kbr_nl_get_host(const struct nlattr *attr, char host[KBR_HOST_MAX + 1],
		    struct netlink_ext_ack *extack);

/**
 * struct kbr_nl_peer - a broker of the cluster for kbr_nl_peer_fill()
 * @broker: broker of this network namespace
 * @peer: the other broker, as @broker knows it
 */
struct kbr_nl_peer {
	struct kbr_broker *broker;
	struct kbr_peer peer;
};

/* nl_connection.c, nl_link.c */
struct socket *kbr_nl_get_socket(struct genl_info *info, const struct nlattr *fd);
void kbr_nl_put_socket(struct socket *sock);
void kbr_nl_link_send(const struct kbr_event *event);

/* nl_cluster.c, nl_request.c */
int kbr_nl_cluster_fill(struct sk_buff *skb, void *obj);
int kbr_nl_peer_fill(struct sk_buff *skb, void *obj);
int kbr_nl_request_fill_hint(struct sk_buff *skb, const struct kbr_cluster_request *request);

/* nl_replica.c */
int kbr_nl_replica_get_ids(const struct nlattr *attr, struct kbr_id_set *set, struct netlink_ext_ack *extack);

/* nl_audit.c */
struct kbr_audit_record;
void kbr_nl_audit_send(struct net *net, const struct kbr_broker *broker,
		       const struct kbr_audit_record *record);
void kbr_nl_audit_request(struct genl_info *info, u32 op_id);

/**
 * struct kbr_nl_group - a consumer group for kbr_nl_group_fill()
 * @broker: broker that coordinates it
 * @group: group
 */
struct kbr_nl_group {
	struct kbr_broker *broker;
	struct kbr_group *group;
};

/* nl_group.c */
int kbr_nl_group_fill(struct sk_buff *skb, void *obj);
void kbr_nl_view_free(struct kbr_nl_view *view);

/* nl_event.c */
void kbr_nl_event(const struct kbr_event *event);

/* nl_members.c */
extern struct notifier_block kbr_nl_members_notifier;
void kbr_nl_members_exit(void);
void kbr_nl_members_send(struct net *net, struct sk_buff *skb, unsigned int group);
bool kbr_nl_has_daemon(struct net *net, enum kbr_daemon daemon);

/* The family's integers are big-endian, and those of 64 bits are not aligned. */
static inline int kbr_nl_put_u16(struct sk_buff *skb, int type, u16 val)
{
	return nla_put_be16(skb, type, cpu_to_be16(val));
}

static inline int kbr_nl_put_u32(struct sk_buff *skb, int type, u32 val)
{
	return nla_put_be32(skb, type, cpu_to_be32(val));
}

static inline int kbr_nl_put_u64(struct sk_buff *skb, int type, u64 val)
{
	__be64 raw = cpu_to_be64(val);

	return nla_put(skb, type, sizeof(raw), &raw);
}

/* Put @text, which need not end with a NUL, as a NUL-terminated string attribute. */
static inline int kbr_nl_put_str(struct sk_buff *skb, int type, const struct kbr_str *text)
{
	struct nlattr *attr = nla_reserve(skb, type, text->len + 1);

	if (!attr)
		return -EMSGSIZE;
	memcpy(nla_data(attr), text->at, text->len);
	((char *)nla_data(attr))[text->len] = '\0';
	return 0;
}

static inline u16 kbr_nl_get_u16(const struct nlattr *attr)
{
	return be16_to_cpu(nla_get_be16(attr));
}

static inline u32 kbr_nl_get_u32(const struct nlattr *attr)
{
	return be32_to_cpu(nla_get_be32(attr));
}

static inline u64 kbr_nl_get_u64(const struct nlattr *attr)
{
	return get_unaligned_be64(nla_data(attr));
}

#endif /* _KBR_NETLINK_NL_H */
