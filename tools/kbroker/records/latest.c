// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The latest record of each key; see latest.h.
 *
 * Offsets order the records of one partition, and only timestamps those of different ones. So each partition
 * has its own entry for a key until the end, and a tombstone stays: it may be later than another partition's value.
 */
#include <errno.h>
#include <inttypes.h>
#include <search.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "kbroker.h"
#include "records/latest.h"

#define BYTES_DEFAULT	(256 << 20)
/* the tree's node, and the allocator's share of it and of the entry */
#define ENTRY_OVERHEAD	48

/**
 * struct copy - a copy of a record
 * @rec: the record, which points into this allocation; its value is null if it is not to be printed
 * @size: bytes of the allocation
 * @headers: its headers, followed by the bytes of the key, the value and the headers
 */
struct copy {
	struct kb_rec rec;
	size_t size;
	struct kb_bytes headers[];
};

/**
 * struct walk - the state of printing
 * @printer: prints the records
 * @best: the latest record so far of the current key, NULL before the first key
 * @shared: the current key is in several partitions
 * @has_value: one of them has a value
 * @shared_keys: number of such keys
 */
struct walk {
	struct kb_printer *printer;
	const struct kb_rec *best;
	bool shared;
	bool has_value;
	uint64_t shared_keys;
};

int kb_latest_init(struct kb_latest *latest)
{
	if (kb_opt_has("max-memory") && !kb_opt_has("latest"))
		return kb_usage("--max-memory needs --latest");
	latest->bytes_max = BYTES_DEFAULT;
	return kb_opt_size("max-memory", 1, INT64_MAX, &latest->bytes_max);
}

void kb_latest_release(struct kb_latest *latest)
{
	tdestroy(latest->tree, free);
	latest->tree = NULL;
}

static int compare_keys(const struct kb_bytes *a, const struct kb_bytes *b)
{
	return memcmp(a->data, b->data, MIN(a->len, b->len)) ?: (a->len > b->len) - (a->len < b->len);
}

static int compare_entries(const void *left, const void *right)
{
	const struct copy *a = left, *b = right;

	return compare_keys(&a->rec.key, &b->rec.key) ?: a->rec.partition - b->rec.partition;
}

/* Copy @bytes to @to and point there. Return: the end of the copy. */
static char *move_bytes(struct kb_bytes *bytes, char *to)
{
	if (!bytes->data)
		return to;
	bytes->data = memcpy(to, bytes->data, bytes->len);
	return to + bytes->len;
}

static struct copy *copy_record(const struct kb_rec *rec)
{
	size_t size = sizeof(struct copy) + rec->key.len + rec->value.len, i;
	struct copy *entry;
	char *at;

	for (i = 0; i < 2 * rec->headers_count; i++)
		size += sizeof(*rec->headers) + (rec->headers[i].data ? rec->headers[i].len : 0);
	entry = kb_alloc(size);
	entry->size = size;
	entry->rec = *rec;
	entry->rec.headers = entry->headers;
	at = (char *)(entry->headers + 2 * rec->headers_count);
	at = move_bytes(&entry->rec.key, at);
	at = move_bytes(&entry->rec.value, at);
	for (i = 0; i < 2 * rec->headers_count; i++) {
		entry->headers[i] = rec->headers[i];
		at = move_bytes(&entry->headers[i], at);
	}
	return entry;
}

int kb_latest_put(struct kb_latest *latest, const struct kb_rec *rec, bool chosen)
{
	struct copy *entry, **slot;
	struct kb_rec kept = *rec;
	char size[16];

	if (!rec->key.data) {
		latest->keyless += chosen;
		return KB_OK;
	}
	if (!chosen || !rec->value.data) {
		kept.value = (struct kb_bytes){ NULL, 0 };
		kept.headers_count = 0;
	}
	entry = copy_record(&kept);
	slot = tsearch(entry, &latest->tree, compare_entries);
	if (!slot) {
		free(entry);
		return kb_fail_errno(ENOMEM, "cannot keep the latest records of topic %s", rec->topic);
	}
	if (*slot == entry) {
		latest->bytes += ENTRY_OVERHEAD;
	} else {
		latest->bytes -= (int64_t)(*slot)->size;
		free(*slot);
		*slot = entry;
	}
	latest->bytes += (int64_t)entry->size;
	if (latest->bytes <= latest->bytes_max)
		return KB_OK;
	return kb_fail(ENOMEM, "raise --max-memory, or read less with --key or --partition",
		       "the latest records of topic %s need more than %s of memory", rec->topic,
		       kb_human_bytes((uint64_t)latest->bytes_max, size));
}

static void finish_key(struct walk *walk)
{
	if (walk->best && walk->best->value.data && walk->printer->left > 0 && !ferror(stdout) && !kb_interrupted())
		kb_printer_print(walk->printer, walk->best);
	walk->shared_keys += walk->shared && walk->has_value;
	walk->shared = false;
	walk->has_value = false;
}

/*
 * "kbroker produce" sends a tombstone to each partition that has the key. So if another partition
 * still has a value of the same time, that came later.
 */
static bool is_later(const struct kb_rec *rec, const struct kb_rec *than)
{
	if (rec->timestamp != than->timestamp)
		return rec->timestamp > than->timestamp;
	return rec->value.data || !than->value.data;
}

static void visit_entry(const void *node, VISIT visit, void *arg)
{
	const struct kb_rec *rec = &(*(const struct copy *const *)node)->rec;
	struct walk *walk = arg;

	/* "postorder" is the visit between a node's two subtrees */
	if (visit != postorder && visit != leaf)
		return;
	if (!walk->best || compare_keys(&walk->best->key, &rec->key)) {
		finish_key(walk);
		walk->best = rec;
	} else {
		walk->shared = true;
		if (is_later(rec, walk->best))
			walk->best = rec;
	}
	walk->has_value |= !!rec->value.data;
}

void kb_latest_print(const struct kb_latest *latest, const char *topic, struct kb_printer *printer)
{
	struct walk walk = { .printer = printer };

	twalk_r(latest->tree, visit_entry, &walk);
	finish_key(&walk);
	fflush(stdout);
	if (latest->keyless)
		kb_warn_hint("use --exit instead of --latest to read them",
			     "topic %s: --latest skipped records without a key (%" PRIu64 ")",
			     topic, latest->keyless);
	if (walk.shared_keys)
		kb_warn_hint("the order may be wrong; "
			     "'--exit --key KEY --json' prints all records of a key",
			     "topic %s: the latest value was chosen by timestamp for keys that are in several partitions (%"
			     PRIu64 ")", topic, walk.shared_keys);
}
