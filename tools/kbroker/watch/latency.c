// SPDX-License-Identifier: GPL-2.0-or-later
/* Histograms of how long requests took; see latency.h. */
#include <stdlib.h>
#include <string.h>

#include "kbroker.h"
#include "watch/latency.h"

/* the bucket with that limit, which is added if there is none; those behind it move */
static struct kb_latency_bucket *bucket_of(struct kb_latency *latency, uint64_t limit_us)
{
	size_t at = latency->count;

	while (at && latency->buckets[at - 1].limit_us > limit_us)
		at--;
	if (at && latency->buckets[at - 1].limit_us == limit_us)
		return &latency->buckets[at - 1];
	latency->buckets = kb_realloc(latency->buckets, (latency->count + 1) * sizeof(*latency->buckets));
	memmove(&latency->buckets[at + 1], &latency->buckets[at], (latency->count++ - at) * sizeof(*latency->buckets));
	latency->buckets[at] = (struct kb_latency_bucket){ .limit_us = limit_us };
	return &latency->buckets[at];
}

static void count(struct kb_latency *latency, uint64_t limit_us, uint64_t n)
{
	if (!n)
		return;
	bucket_of(latency, limit_us)->count += n;
	latency->total += n;
}

void kb_latency_take(struct kb_latency *latency, const struct kb_nl_msg *msg)
{
	struct nlattr *bucket[KBROKER_A_LATENCY_BUCKET_MAX + 1], *attr;
	int rem;

	latency->sum_us = kb_attr_u64(msg->attrs[KBROKER_A_LATENCY_SUM_US]);
	nla_for_each_attr(attr, msg->head, msg->len, rem) {
		if (nla_type(attr) != KBROKER_A_LATENCY_BUCKET)
			continue;
		kb_attrs_parse(bucket, KBROKER_A_LATENCY_BUCKET_MAX, attr);
		count(latency, bucket[KBROKER_A_LATENCY_BUCKET_LIMIT_US] ?
			       kb_attr_u64(bucket[KBROKER_A_LATENCY_BUCKET_LIMIT_US]) : KB_LATENCY_ABOVE,
		      kb_attr_u64(bucket[KBROKER_A_LATENCY_BUCKET_COUNT]));
	}
}

void kb_latency_add(struct kb_latency *sum, const struct kb_latency *now, const struct kb_latency *before)
{
	size_t i, at = 0;

	if (before && (before->total > now->total || before->sum_us > now->sum_us))
		before = NULL;
	for (i = 0; i < now->count; i++) {
		uint64_t old = 0;

		while (before && at < before->count && before->buckets[at].limit_us < now->buckets[i].limit_us)
			at++;
		if (before && at < before->count && before->buckets[at].limit_us == now->buckets[i].limit_us)
			old = before->buckets[at].count;
		if (now->buckets[i].count > old)
			count(sum, now->buckets[i].limit_us, now->buckets[i].count - old);
	}
	sum->sum_us += now->sum_us - (before ? before->sum_us : 0);
}

uint64_t kb_latency_within(const struct kb_latency *latency, uint64_t limit_us)
{
	uint64_t sum = 0;
	size_t i;

	for (i = 0; i < latency->count && latency->buckets[i].limit_us <= limit_us; i++)
		sum += latency->buckets[i].count;
	return sum;
}

double kb_latency_ms(const struct kb_latency *latency, double share)
{
	double want = share * (double)latency->total;
	uint64_t sum = 0;
	size_t i;

	for (i = 0; i < latency->count; i++) {
		sum += latency->buckets[i].count;
		if ((double)sum >= want)
			return latency->buckets[i].limit_us == KB_LATENCY_ABOVE ? KB_LATENCY_MS_MAX :
			       (double)latency->buckets[i].limit_us / 1000;
	}
	return -1;
}

void kb_latency_free(struct kb_latency *latency)
{
	free(latency->buckets);
	*latency = (struct kb_latency){ 0 };
}
