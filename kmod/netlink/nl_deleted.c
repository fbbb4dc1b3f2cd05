// SPDX-License-Identifier: GPL-2.0-only
/*
 * Netlink commands that show deleted topics and replicas whose records are
 * still on disk, bring topics back, and remove the files.
 */
#include "netlink/nl.h"
#include "ops/undelete.h"

/**
 * struct kbr_nl_deleted - a deleted topic or replica for kbr_nl_deleted_fill()
 * @broker: the broker
 * @kept: a copy of the trash entry
 */
struct kbr_nl_deleted {
	struct kbr_broker *broker;
	struct kbr_kept kept;
};

static int kbr_nl_deleted_fill(struct sk_buff *skb, void *obj)
{
	const struct kbr_nl_deleted *deleted = obj;
	const struct kbr_kept *kept = &deleted->kept;
	s64 until_ms = kbr_kept_until_ms(deleted->broker, kept);
	char directory[KBR_KEPT_NAME_SIZE];
	int err;

	kbr_kept_dir(kept, kept->partition, directory);
	if (nla_put_string(skb, KBROKER_A_DELETED_BROKER, deleted->broker->name) ||
	    nla_put_string(skb, KBROKER_A_DELETED_NAME, kept->name) ||
	    (memchr_inv(kept->id, 0, sizeof(kept->id)) &&
	     nla_put(skb, KBROKER_A_DELETED_ID, sizeof(kept->id), kept->id)))
		return -EMSGSIZE;
	err = kept->partition < 0 ?
		kbr_nl_put_u32(skb, KBROKER_A_DELETED_PARTITIONS, kept->partitions) :
		kbr_nl_put_u32(skb, KBROKER_A_DELETED_PARTITION, kept->partition);
	if (err ||
	    (kept->measured && kbr_nl_put_u64(skb, KBROKER_A_DELETED_BYTES, kept->bytes)) ||
	    (kept->diverged && nla_put_flag(skb, KBROKER_A_DELETED_DIVERGED)) ||
	    (kept->stray[0] && nla_put_flag(skb, KBROKER_A_DELETED_STRAY)) ||
	    (kept->pinned && nla_put_flag(skb, KBROKER_A_DELETED_PINNED)) ||
	    (kept->partition >= 0 && nla_put_string(skb, KBROKER_A_DELETED_DIRECTORY, directory)) ||
	    kbr_nl_put_u64(skb, KBROKER_A_DELETED_DELETED_MS, kbr_kept_since_ms(kept)) ||
	    (until_ms < S64_MAX && kbr_nl_put_u64(skb, KBROKER_A_DELETED_UNTIL_MS, until_ms)))
		return -EMSGSIZE;
	return 0;
}

/** kbroker_nl_deleted_get_dumpit() - deleted topics and replicas, oldest first */
int kbroker_nl_deleted_get_dumpit(struct sk_buff *skb, struct netlink_callback *cb)
{
	struct kbr_nl_dump *dump = kbr_nl_dump_of(cb);
	struct kbr_nl_deleted *deleted;
	int err;

	err = kbr_nl_dump_begin(cb, dump);
	if (err || !dump->broker)
		return err;
	deleted = kzalloc(sizeof(*deleted), GFP_KERNEL);
	if (!deleted)
		return -ENOMEM;
	deleted->broker = dump->broker;
	deleted->kept.key = dump->connection;
	deleted->kept.partition = dump->partition;
	while (!err && kbr_trash_next(dump->broker, &deleted->kept)) {
		err = kbr_nl_dump_put(skb, cb, kbr_nl_deleted_fill, deleted);
		if (!err) {
			dump->connection = deleted->kept.key;
			dump->partition = deleted->kept.partition;
		}
	}
	kfree(deleted);
	return skb->len ?: err;
}

/* Read the name and the optional id of a deleted topic. kbr_nl_pre_doit() has checked that the name is present. */
static int kbr_nl_deleted_get_name(struct genl_info *info, const char **name, const u8 **id)
{
	const struct nlattr *uuid = info->attrs[KBROKER_A_DELETED_ID];
	const struct nlattr *attr = info->attrs[KBROKER_A_DELETED_NAME];

	*name = nla_data(attr);
	*id = uuid ? nla_data(uuid) : NULL;
	return kbr_nl_check_text(attr, info->extack);
}

int kbroker_nl_topic_undel_doit(struct sk_buff *skb, struct genl_info *info)
{
	const struct nlattr *as = info->attrs[KBROKER_A_DELETED_AS];
	struct kbr_nl_answer answer;
	const char *name;
	const u8 *id;
	int err;

	err = kbr_nl_deleted_get_name(info, &name, &id);
	if (!err && as)
		err = kbr_nl_check_text(as, info->extack);
	if (!err)
		err = kbr_nl_answer_begin(&answer, info, KBROKER_A_DELETED_NAME, name);
	if (err)
		return err;
	err = kbr_topic_undelete(kbr_nl_broker(info), name, id, as ? nla_data(as) : NULL,
				 &answer.op_id, &answer.why);
	return kbr_nl_answer_end(&answer, info, err,
				 as && err != -ENOENT ? as : info->attrs[KBROKER_A_DELETED_NAME], 0,
				 KBROKER_A_DELETED_OP_ID);
}

/** kbroker_nl_deleted_del_doit() - remove the files of deleted topics and replicas */
int kbroker_nl_deleted_del_doit(struct sk_buff *skb, struct genl_info *info)
{
	const struct nlattr *directory = info->attrs[KBROKER_A_DELETED_DIRECTORY];
	struct kbr_broker *broker = kbr_nl_broker(info);
	struct kbr_nl_answer answer;
	const char *name;
	const u8 *id;
	int err;

	err = kbr_nl_deleted_get_name(info, &name, &id) ?:
	      kbr_nl_check_filled(directory, info->extack) ?:
	      kbr_nl_answer_begin(&answer, info, KBROKER_A_DELETED_NAME, name);
	if (err)
		return err;
	if (directory)
		err = kbr_topic_discard(broker, name, nla_data(directory), &answer.op_id,
					&answer.why);
	else
		err = kbr_topic_purge(broker, name, id, &answer.op_id, &answer.why);
	return kbr_nl_answer_end(&answer, info, err, info->attrs[KBROKER_A_DELETED_NAME], 0,
				 KBROKER_A_DELETED_OP_ID);
}
