// SPDX-License-Identifier: GPL-2.0-only
/* The netlink command with which the cluster's daemon sends entries of the metadata. */
#include "netlink/nl.h"
#include "ops/entry_ops.h"

static int kbr_nl_entry_get(const struct nlattr *nest, struct kbr_entry_list *list,
			    struct netlink_ext_ack *extack)
{
	struct nlattr *tb[ARRAY_SIZE(kbroker_entry_nl_policy)];
	const struct nlattr *value;
	int err;

	err = kbr_nl_parse_entry(tb, ARRAY_SIZE(tb) - 1, nest, kbroker_entry_nl_policy, extack);
	if (err)
		return err;
	if (!tb[KBROKER_A_ENTRY_NAME])
		return kbr_nl_refuse(extack, nest, -EINVAL, "an entry needs a name");
	value = tb[KBROKER_A_ENTRY_VALUE];
	err = kbr_entry_list_add(list, nla_data(tb[KBROKER_A_ENTRY_NAME]),
				 value ? nla_data(value) : NULL);
	if (!err && tb[KBROKER_A_ENTRY_CREATED])
		list->entry[list->count - 1].created = kbr_nl_get_u64(tb[KBROKER_A_ENTRY_CREATED]);
	return err;
}

static int kbr_nl_entry_fill_broker(struct sk_buff *skb, void *obj)
{
	return nla_put_string(skb, KBROKER_A_ENTRY_LIST_BROKER, ((struct kbr_broker *)obj)->name);
}

/** kbroker_nl_entry_set_doit() - apply entries that the cluster's daemon sends */
int kbroker_nl_entry_set_doit(struct sk_buff *skb, struct genl_info *info)
{
	const struct nlattr *restart = info->attrs[KBROKER_A_ENTRY_LIST_RESTART];
	const struct nlattr *incarnation = info->attrs[KBROKER_A_ENTRY_LIST_INCARNATION];
	const struct nlattr *index = info->attrs[KBROKER_A_ENTRY_LIST_INDEX];
	struct kbr_entries_change change = {};
	struct kbr_refusal why = {};
	const struct nlattr *attr;
	int err = 0, rem;

	change.restart = restart && nla_get_u8(restart);
	change.incarnation = incarnation ? nla_data(incarnation) : NULL;
	if (index) {
		change.index = kbr_nl_get_u64(index);
		if (!change.index)
			return kbr_nl_refuse(info->extack, index, -EINVAL, "the index must not be 0");
	}
	nlmsg_for_each_attr(attr, info->nlhdr, GENL_HDRLEN, rem) {
		if (nla_type(attr) == KBROKER_A_ENTRY_LIST_ENTRY)
			err = kbr_nl_entry_get(attr, &change.list, info->extack);
		if (err)
			break;
	}
	if (!err && !change.restart && !change.list.count && !change.index)
		err = kbr_nl_refuse(info->extack, NULL, -EINVAL,
				    "the request changes nothing: give entry, restart or index");
	if (!err) {
		err = kbr_entries_set(kbr_nl_broker(info), &change, &why);
		if (err)
			err = kbr_nl_refused(info, err, &why, NULL, 0);
	}
	kbr_entry_list_free(&change.list);
	return err ?: kbr_nl_reply(info, kbr_nl_entry_fill_broker, kbr_nl_broker(info));
}
