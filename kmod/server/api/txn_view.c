// SPDX-License-Identifier: GPL-2.0-only
/*
 * DescribeTransactions 0 and ListTransactions 0-2: transactional ids that this
 * broker coordinates. Tools ask every broker of a cluster for its list.
 */
#include "base/clock.h"
#include "codec/regex.h"
#include "server/admin.h"
#include "txn/txn.h"
#include "txn/txn_set.h"

/* First ListTransactions versions with a duration filter, and with a regular expression */
#define KBR_LIST_TXNS_DURATION	1
#define KBR_LIST_TXNS_PATTERN	2

static bool kbr_txn_may_see(const struct kbr_request *req, const struct kbr_str *id)
{
	const struct kbr_client client = kbr_request_client(req);

	return kbr_client_may_txn(&client, id, KBR_ACL_DESCRIBE);
}

/* ---- DescribeTransactions ---- */

/* Write a transaction's partitions, except of topics that the client may not see. @set is grouped by topic. */
static void kbr_describe_txn_put_set(struct kbr_request *req, const struct kbr_txn_set *set)
{
	struct kbr_wire_writer *w = &req->reply;
	size_t topics_at = kbr_put_open_count(w), count_at = 0;
	s32 topics = 0, count = 0;
	struct kbr_topic *topic;
	bool seen = false;
	u32 i;

	for (i = 0; set && i < set->count && !w->err; i++) {
		const struct kbr_txn_item *item = &set->items[i];

		if (!i || item->topic.at != item[-1].topic.at) {
			if (seen) {
				kbr_wire_writer_patch_count(w, count_at, count);
				kbr_put_tags(w);
			}
			topic = kbr_topic_lookup(kbr_request_broker(req), item->topic.at);
			seen = topic ? kbr_admin_may_see(req, topic) :
				       kbr_request_may_admin(req, KBR_ACL_DESCRIBE);
			kbr_topic_put(topic);
			if (seen) {
				kbr_put_str(w, &item->topic);
				count_at = kbr_put_open_count(w);
				count = 0;
				topics++;
			}
		}
		if (!seen)
			continue;
		kbr_put_s32(w, item->partition);
		count++;
	}
	if (seen) {
		kbr_wire_writer_patch_count(w, count_at, count);
		kbr_put_tags(w);
	}
	kbr_wire_writer_patch_count(w, topics_at, topics);
}

static void kbr_describe_txn_put(struct kbr_request *req, const struct kbr_str *id)
{
	struct kbr_txn_info info = { .producer_id = -1, .producer_epoch = -1, .start_ms = -1 };
	struct kbr_wire_writer *w = &req->reply;
	struct kbr_txn *txn = NULL;
	s16 code = KBR_KAFKA_TRANSACTIONAL_ID;

	if (kbr_txn_may_see(req, id))
		txn = kbr_txn_find(kbr_request_broker(req), id, &code);
	if (txn && !kbr_txn_describe(txn, &info))
		code = KBR_KAFKA_TRANSACTIONAL_ID_NOT_FOUND;
	kbr_put_s16(w, code);
	kbr_put_str(w, id);
	kbr_put_string(w, code ? "" : kbr_txn_state_name(info.state));
	kbr_put_s32(w, info.timeout_ms);
	kbr_put_s64(w, info.start_ms);
	kbr_put_s64(w, info.producer_id);
	kbr_put_s16(w, info.producer_epoch);
	kbr_describe_txn_put_set(req, info.set);
	kbr_put_tags(w);
	kbr_txn_set_put(info.set);
	kbr_txn_put(txn);
}

static enum kbr_request_state kbr_describe_transactions_start(struct kbr_request *req)
{
	struct kbr_wire_writer *w = &req->reply;
	s32 count = kbr_get_count(&req->body);
	struct kbr_str id;

	kbr_put_s32(w, 0);	/* throttle_time_ms */
	kbr_put_count(w, count);
	kbr_request_for_each(req, count) {
		id = kbr_get_string(&req->body);
		kbr_describe_txn_put(req, &id);
	}
	kbr_put_tags(w);
	return KBR_REQUEST_DONE;
}

const struct kbr_handler kbr_handle_describe_transactions = {
	.start = kbr_describe_transactions_start,
	.looks = true,
};

/* ---- ListTransactions ---- */

/**
 * struct kbr_list_txns - the filter of a ListTransactions request
 * @states: mask of the wanted states; 0 for all
 * @producers: reader at the array of wanted producer ids; an empty array matches all
 * @age_ms: minimum age of the open transaction, or -1 for any
 * @pattern: regular expression for the transactional id, or NULL for any
 */
struct kbr_list_txns {
	unsigned long states;
	struct kbr_wire_reader producers;
	s64 age_ms;
	struct kbr_regex *pattern;
};

static bool kbr_list_txns_wants(const struct kbr_list_txns *filter, const struct kbr_txn_info *info,
				s64 now_ms)
{
	struct kbr_wire_reader r = filter->producers;
	s32 count = kbr_get_count(&r);
	bool found = !count;

	for (; count > 0 && !found; count--)
		found = kbr_get_s64(&r) == info->producer_id;
	return found && (!filter->states || filter->states & BIT(info->state)) &&
	       (filter->age_ms < 0 ||
		(info->start_ms >= 0 && now_ms - info->start_ms >= filter->age_ms)) &&
	       (!filter->pattern || kbr_regex_match(filter->pattern, info->id.at, info->id.len));
}

/* Read the filter, and write unknown state names to the response. Return: 0 or a Kafka error. */
static s16 kbr_list_txns_filter(struct kbr_request *req, struct kbr_list_txns *filter)
{
	struct kbr_wire_writer *w = &req->reply;
	size_t unknown_at = kbr_put_open_count(w);
	enum kbr_txn_state state;
	struct kbr_str name, pattern = {};
	s32 count, unknown = 0;
	const char *why;

	*filter = (struct kbr_list_txns) { .age_ms = -1 };
	for (count = kbr_get_count(&req->body); count > 0; count--) {
		name = kbr_get_string(&req->body);
		state = kbr_txn_state_find(&name);
		filter->states |= BIT(state);
		if (state != KBR_TXN_STATES)
			continue;
		kbr_put_str(w, &name);
		unknown++;
	}
	kbr_wire_writer_patch_count(w, unknown_at, unknown);
	filter->producers = req->body;
	for (count = kbr_get_count(&req->body); count > 0; count--)
		kbr_get_s64(&req->body);
	if (req->header.version >= KBR_LIST_TXNS_DURATION)
		filter->age_ms = kbr_get_s64(&req->body);
	if (req->header.version >= KBR_LIST_TXNS_PATTERN)
		pattern = kbr_get_nullable_string(&req->body);
	if (pattern.len <= 0)
		return KBR_KAFKA_NONE;
	filter->pattern = kbr_regex_compile(&pattern, &why);
	if (filter->pattern)
		return KBR_KAFKA_NONE;
	return why ? KBR_KAFKA_INVALID_REGULAR_EXPRESSION : KBR_KAFKA_COORDINATOR_NOT_AVAILABLE;
}

static enum kbr_request_state kbr_list_transactions_start(struct kbr_request *req)
{
	struct kbr_broker *broker = kbr_request_broker(req);
	struct kbr_wire_writer *w = &req->reply;
	s64 now_ms = kbr_clock_now_ms();
	struct kbr_txn *txn, *last = NULL;
	struct kbr_str id = { .len = -1 };
	struct kbr_list_txns filter;
	struct kbr_txn_info info;
	size_t code_at, at;
	s32 count = 0;
	s16 code;

	req->quiet = true;
	kbr_put_s32(w, 0);	/* throttle_time_ms */
	code_at = w->len;
	kbr_put_s16(w, kbr_txns_loading(broker) ? KBR_KAFKA_COORDINATOR_LOAD_IN_PROGRESS : KBR_KAFKA_NONE);
	code = kbr_list_txns_filter(req, &filter);
	at = kbr_put_open_count(w);
	while (!code && !kbr_request_is_futile(req)) {
		txn = kbr_txn_next(broker, &id);
		kbr_txn_put(last);
		last = txn;
		if (!txn)
			break;
		if (kbr_txn_describe(txn, &info) && kbr_txn_may_see(req, &info.id) &&
		    kbr_list_txns_wants(&filter, &info, now_ms)) {
			kbr_put_str(w, &info.id);
			kbr_put_s64(w, info.producer_id);
			kbr_put_string(w, kbr_txn_state_name(info.state));
			kbr_put_tags(w);
			count++;
		}
		kbr_txn_set_put(info.set);
		/* The id stays valid while @last holds the reference to the transaction. */
		id = info.id;
	}
	kbr_txn_put(last);
	kbr_regex_free(filter.pattern);
	/* If the broker began to stop or reload meanwhile, the list may be incomplete. */
	if (!code && kbr_txns_loading(broker))
		code = KBR_KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
	if (code)
		kbr_wire_writer_patch_s16(w, code_at, code);
	kbr_wire_writer_patch_count(w, at, count);
	kbr_put_tags(w);
	return KBR_REQUEST_DONE;
}

const struct kbr_handler kbr_handle_list_transactions = {
	.start = kbr_list_transactions_start,
	.looks = true,
};
