// SPDX-License-Identifier: GPL-2.0-only
/*
 * Netlink commands that show transactional ids and abort their transactions. Only an id's coordinator knows its state.
 */
#include "codec/kafka_error.h"
#include "devtxns/devtxn.h"
#include "netlink/nl.h"
#include "netlink/nl_deferred.h"
#include "ops/txn_abort.h"
#include "txn/txn_set.h"

static_assert(KBROKER_A_TRANSACTION_ID + 1 == KBR_NL_DEFERRED_ATTRS);
static_assert((int)KBR_TXN_EMPTY == (int)KBROKER_TRANSACTION_STATE_EMPTY);
static_assert((int)KBR_TXN_ONGOING == (int)KBROKER_TRANSACTION_STATE_ONGOING);
static_assert((int)KBR_TXN_PREPARE_COMMIT == (int)KBROKER_TRANSACTION_STATE_PREPARE_COMMIT);
static_assert((int)KBR_TXN_PREPARE_ABORT == (int)KBROKER_TRANSACTION_STATE_PREPARE_ABORT);
static_assert((int)KBR_TXN_COMPLETE_COMMIT == (int)KBROKER_TRANSACTION_STATE_COMPLETE_COMMIT);
static_assert((int)KBR_TXN_COMPLETE_ABORT == (int)KBROKER_TRANSACTION_STATE_COMPLETE_ABORT);
static_assert((int)KBR_TXN_DEAD == (int)KBROKER_TRANSACTION_STATE_DEAD);

/* Maximum number of partitions listed; this many fit into one message even with the longest names. */
#define KBR_NL_TXN_PARTITIONS	200

/**
 * struct kbr_nl_txn - a transactional id
 * @broker: the coordinator
 * @info: the id's state
 * @listed: maximum number of partitions to list
 */
struct kbr_nl_txn {
	struct kbr_broker *broker;
	struct kbr_txn_info info;
	u32 listed;
};

static int kbr_nl_txn_fill_partitions(struct sk_buff *skb, const struct kbr_nl_txn *txn)
{
	const struct kbr_txn_set *set = txn->info.set;
	char name[KBR_PARTITION_NAME_SIZE];
	u32 i;

	if (kbr_nl_put_u32(skb, KBROKER_A_TRANSACTION_PARTITIONS, set ? set->count : 0))
		return -EMSGSIZE;
	for (i = 0; set && i < min(set->count, txn->listed); i++) {
		snprintf(name, sizeof(name), "%s/%d", set->items[i].topic.at, set->items[i].partition);
		if (nla_put_string(skb, KBROKER_A_TRANSACTION_PARTITION, name))
			return -EMSGSIZE;
	}
	return 0;
}

/* For a device transaction, put the process that has it open. */
static int kbr_nl_txn_fill_owner(struct sk_buff *skb, const struct kbr_nl_txn *txn)
{
	char comm[TASK_COMM_LEN];
	pid_t pid;

	if (!kbr_txn_is_own(&txn->info.id))
		return 0;
	pid = kbr_devtxn_find_owner(txn->broker, &txn->info.id, comm);
	if (pid && (kbr_nl_put_u32(skb, KBROKER_A_TRANSACTION_PID, pid) ||
		    nla_put_string(skb, KBROKER_A_TRANSACTION_COMM, comm)))
		return -EMSGSIZE;
	return 0;
}

static int kbr_nl_txn_fill(struct sk_buff *skb, void *obj)
{
	const struct kbr_nl_txn *txn = obj;
	const struct kbr_txn_info *info = &txn->info;

	if (nla_put_string(skb, KBROKER_A_TRANSACTION_BROKER, txn->broker->name) ||
	    nla_put_string(skb, KBROKER_A_TRANSACTION_ID, info->id.at) ||
	    nla_put_u8(skb, KBROKER_A_TRANSACTION_STATE, info->state) ||
	    kbr_nl_put_u64(skb, KBROKER_A_TRANSACTION_PRODUCER_ID, info->producer_id) ||
	    kbr_nl_put_u16(skb, KBROKER_A_TRANSACTION_PRODUCER_EPOCH, info->producer_epoch) ||
	    kbr_nl_put_u32(skb, KBROKER_A_TRANSACTION_TIMEOUT_MS, info->timeout_ms))
		return -EMSGSIZE;
	if (info->state == KBR_TXN_ONGOING && info->start_ms >= 0 &&
	    kbr_nl_put_u64(skb, KBROKER_A_TRANSACTION_BEGAN_MS, info->start_ms))
		return -EMSGSIZE;
	if (kbr_nl_txn_fill_owner(skb, txn))
		return -EMSGSIZE;
	return kbr_nl_txn_fill_partitions(skb, txn);
}

/* Get a reference to the id that the request names, and its state in @found. On refusal return NULL and set *@err. */
static struct kbr_txn *kbr_nl_txn_find(struct genl_info *info, struct kbr_txn_info *found, int *err)
{
	const struct nlattr *attr = info->attrs[KBROKER_A_TRANSACTION_ID];
	const struct kbr_str id = { .at = nla_data(attr), .len = strlen(nla_data(attr)) };
	struct kbr_broker *broker = kbr_nl_broker(info);
	struct kbr_txn *txn;
	s32 node;
	s16 code;

	txn = kbr_txn_find(broker, &id, &code);
	if (txn && kbr_txn_describe(txn, found))
		return txn;
	kbr_txn_put(txn);
	if (code == KBR_KAFKA_NOT_COORDINATOR && !kbr_txns_coordinator(broker, &id, &node) &&
	    node != READ_ONCE(broker->id))
		*err = kbr_nl_refuse(info->extack, attr, -EREMOTE,
				     "broker %d coordinates this transactional id: ask that broker", node);
	else if (code == KBR_KAFKA_NOT_COORDINATOR || code == KBR_KAFKA_COORDINATOR_NOT_AVAILABLE ||
		 code == KBR_KAFKA_COORDINATOR_LOAD_IN_PROGRESS)
		*err = kbr_nl_refuse(info->extack, attr, -EAGAIN,
				     "the coordinator of this transactional id is not ready: try again");
	else
		*err = kbr_nl_refuse(info->extack, attr, -ENOENT,
				     "no producer has used this transactional id");
	return NULL;
}

int kbroker_nl_transaction_get_doit(struct sk_buff *skb, struct genl_info *info)
{
	struct kbr_nl_txn show = { .broker = kbr_nl_broker(info), .listed = KBR_NL_TXN_PARTITIONS };
	struct kbr_txn *txn;
	int err;

	txn = kbr_nl_txn_find(info, &show.info, &err);
	if (!txn)
		return err;
	err = kbr_nl_reply(info, kbr_nl_txn_fill, &show);
	kbr_txn_set_put(show.info.set);
	kbr_txn_put(txn);
	return err;
}

/** kbroker_nl_transaction_get_dumpit() - the transactional ids that the broker coordinates */
int kbroker_nl_transaction_get_dumpit(struct sk_buff *skb, struct netlink_callback *cb)
{
	struct kbr_nl_dump *dump = kbr_nl_dump_of(cb);
	struct kbr_nl_txn show = { .broker = dump->broker };
	struct kbr_str after = { .len = -1 };
	struct kbr_txn *txn;
	int err;

	err = kbr_nl_dump_begin(cb, dump);
	if (!err && dump->broker && kbr_txns_loading(dump->broker)) {
		NL_SET_ERR_MSG(cb->extack, "the broker is still loading its transactional ids: try again");
		err = -EAGAIN;
	}
	if (dump->txn) {
		kbr_txn_describe(dump->txn, &show.info);
		kbr_txn_set_put(show.info.set);
		after = show.info.id;
	}
	while (!err && dump->broker && (txn = kbr_txn_next(dump->broker, &after))) {
		if (kbr_txn_describe(txn, &show.info))
			err = kbr_nl_dump_put(skb, cb, kbr_nl_txn_fill, &show);
		kbr_txn_set_put(show.info.set);
		if (err) {
			kbr_txn_put(txn);
			break;
		}
		kbr_txn_put(dump->txn);
		dump->txn = txn;
		after = show.info.id;
		cond_resched();
	}
	return skb->len ?: err;
}

/* ---- abort ---- */

static int kbr_nl_txn_fill_name(struct sk_buff *skb, void *obj)
{
	struct genl_info *info = obj;

	return nla_put_string(skb, KBROKER_A_TRANSACTION_BROKER, kbr_nl_broker(info)->name) ?:
	       nla_put_string(skb, KBROKER_A_TRANSACTION_ID,
			      nla_data(info->attrs[KBROKER_A_TRANSACTION_ID]));
}

static int kbr_nl_txn_abort(struct genl_info *info)
{
	const struct nlattr *attr = info->attrs[KBROKER_A_TRANSACTION_ID];
	struct kbr_txn_info found;
	struct kbr_txn *txn;
	int err;

	txn = kbr_nl_txn_find(info, &found, &err);
	if (!txn)
		return err;
	kbr_txn_set_put(found.set);
	err = found.state == KBR_TXN_ONGOING ? kbr_txn_abort_of(kbr_nl_broker(info), &found) : -EINVAL;
	if (err == -EINVAL)
		kbr_nl_refuse(info->extack, attr, err, "no transaction of this transactional id is open");
	else if (err == -ETIMEDOUT)
		kbr_nl_refuse(info->extack, attr, err,
			      "the transaction is being aborted, but not all of its partitions respond");
	else if (err == -EREMOTE)
		kbr_nl_refuse(info->extack, attr, err,
			      "another broker now coordinates this transactional id");
	else if (err == -EAGAIN)
		kbr_nl_refuse(info->extack, attr, err,
			      "the transaction cannot be aborted at the moment: try again");
	kbr_txn_put(txn);
	return err ?: kbr_nl_reply(info, kbr_nl_txn_fill_name, info);
}

/* Runs in the worker. The core has dropped the request's references by now, so look the objects up again. */
static int kbr_nl_txn_abort_deferred(struct sk_buff *skb, struct genl_info *info)
{
	int err = kbr_nl_pre_doit(NULL, skb, info);

	if (err)
		return err;
	err = kbr_nl_txn_abort(info);
	kbr_nl_post_doit(NULL, skb, info);
	return err;
}

int kbroker_nl_transaction_abort_doit(struct sk_buff *skb, struct genl_info *info)
{
	return kbr_nl_deferred_do(skb, info, kbr_nl_txn_abort_deferred);
}
