// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Comparing the records of both sides, offset by offset; see compare.h.
 *
 * Each side compacts at times of its own. So a record of a compacted topic may be on one side only, if it is a
 * tombstone or a later record has its key.
 */
#include <inttypes.h>
#include <search.h>
#include <stdlib.h>
#include <sys/param.h>

#include "kbroker-mirror/compare/compare.h"
#include "kbroker-mirror/compare/scan.h"
#include "kbroker-mirror/configs.h"
#include "kbroker-mirror/local.h"

#define SAMPLE_OFFSETS	32

/**
 * struct lone - a record that only one side has
 * @key_hash: of its key
 * @offset: its offset
 * @is_local: the source lacks it
 */
struct lone {
	uint64_t key_hash;
	int64_t offset;
	bool is_local;
};

/**
 * struct walk - the state of a partition's comparison
 * @reader: the local records of the window
 * @compacted: either side may have removed records within its log
 * @lone: a tree of struct lone: the last record of each key, if only one side has it
 */
struct walk {
	struct kb_reader reader;
	bool compacted;
	void *lone;
};

static void differs(struct kb_scan *scan, int64_t offset, const char *how)
{
	kb_pair_finding(scan->owner, KB_FINDING_DIFFERS, "%s/%" PRId32 " differs at offset %" PRId64 ": %s",
			scan->topic, scan->partition, offset, how);
	scan->done = true;
}

static void differs_alone(struct kb_scan *scan, int64_t offset, bool is_local)
{
	differs(scan, offset, is_local ? "the source lacks this record" : "only the source has this record");
}

static void check_local(struct kb_scan *scan, int err)
{
	if (!err)
		return;
	scan->error = kb_asprintf("cannot read the local partition: %s", kb_errno_cause(err));
	scan->done = true;
}

static int compare_keys(const void *a, const void *b)
{
	const struct lone *x = a, *y = b;

	return (x->key_hash > y->key_hash) - (x->key_hash < y->key_hash);
}

static void supersede(struct walk *walk, const struct kbr_record *rec)
{
	struct lone key, **found, *earlier;

	if (!walk->lone)
		return;
	key.key_hash = kb_hash(KB_HASH_INIT, rec->key, rec->key_len);
	found = tfind(&key, &walk->lone, compare_keys);
	if (!found)
		return;
	earlier = *found;
	tdelete(&key, &walk->lone, compare_keys);
	free(earlier);
}

static struct kb_range local_range(const struct kb_scan *scan)
{
	const struct kb_pair *pair = scan->owner;
	struct kb_range range;

	if (kb_local_range(pair->comparison->root, scan->topic, scan->partition, &range))
		return (struct kb_range) { -1, -1 };
	return range;
}

static void take_lone(struct kb_scan *scan, const struct kbr_record *rec, bool is_local)
{
	struct walk *walk = scan->state;
	struct lone *lone;

	if (!walk->compacted) {
		/* Retention may have removed it since the scan began. */
		if (is_local || rec->offset >= local_range(scan).start)
			differs_alone(scan, rec->offset, is_local);
		return;
	}
	supersede(walk, rec);
	if (!rec->key || !rec->value)
		return;
	lone = kb_alloc(sizeof(*lone));
	*lone = (struct lone) { kb_hash(KB_HASH_INIT, rec->key, rec->key_len), rec->offset, is_local };
	if (!tsearch(lone, &walk->lone, compare_keys))
		abort();
}

/* The source has no record between its last one and @end. */
static void pass_local(struct kb_scan *scan, int64_t end)
{
	struct walk *walk = scan->state;

	while (!scan->done && walk->reader.rec.offset < end) {
		take_lone(scan, &walk->reader.rec, true);
		if (!scan->done)
			check_local(scan, kb_reader_next(&walk->reader));
	}
}

static void begin(struct kb_scan *scan, struct kb_range window)
{
	const struct kb_pair *pair = scan->owner;
	struct walk *walk = scan->state;
	int err = 0;

	if (!walk) {
		walk = kb_alloc(sizeof(*walk));
		walk->compacted = !pair->source->configs.count ||
				  kb_configs_policy_has(&pair->source->configs, "compact") ||
				  kb_configs_policy_has(&pair->local->configs, "compact");
		scan->state = walk;
		err = kb_reader_open(&walk->reader, pair->comparison->root, scan->topic, scan->partition);
	}
	/* The records before this window may have had their keys. */
	tdestroy(walk->lone, free);
	walk->lone = NULL;
	check_local(scan, err ?: kb_reader_seek(&walk->reader, window.start, window.end));
}

static bool take(struct kb_scan *scan, const struct kbr_record *rec)
{
	struct kb_pair *pair = scan->owner;
	struct walk *walk = scan->state;

	pass_local(scan, rec->offset);
	if (scan->done)
		return false;
	if (walk->reader.rec.offset > rec->offset) {
		take_lone(scan, rec, false);
	} else if (kb_record_hash(rec) != kb_record_hash(&walk->reader.rec)) {
		differs(scan, rec->offset, "the source has a different record");
	} else {
		pair->compared++;
		supersede(walk, rec);
		check_local(scan, kb_reader_next(&walk->reader));
	}
	return !scan->done;
}

/* A later record may have the key of a lone one, so these count only if neither side has later records. */
static void end(struct kb_scan *scan, int64_t reached)
{
	const struct kb_pair *pair = scan->owner;
	struct walk *walk = scan->state;
	struct kb_range here, there;
	const struct lone *lone;

	pass_local(scan, reached);
	if (scan->done || !walk->lone || reached != scan->range.end)
		return;
	lone = *(struct lone **)walk->lone;
	here = local_range(scan);
	there = kb_source_range(pair->comparison->source, scan->topic, scan->partition);
	if (here.end == reached && there.end == reached && lone->offset >= MAX(here.start, there.start))
		differs_alone(scan, lone->offset, lone->is_local);
}

static void finish(struct kb_scan *scan)
{
	struct walk *walk = scan->state;

	if (scan->error)
		kb_pair_finding(scan->owner, KB_FINDING_DIFFERS, "%s/%" PRId32 " cannot be compared: %s", scan->topic,
				scan->partition, scan->error);
	kb_reader_close(&walk->reader);
	tdestroy(walk->lone, free);
	free(walk);
}

int kb_compare_records(struct kb_comparison *c, struct kb_fetcher *fetcher, int64_t samples)
{
	const struct kb_scanner scanner = {
		c->source, fetcher, "comparing", samples, SAMPLE_OFFSETS, begin, take, end, finish
	};
	struct kb_scans scans = { 0 };
	struct kb_pair *pair;
	int32_t n;

	for (pair = c->pairs; pair < c->pairs + c->count; pair++) {
		for (n = 0; n < pair->source->partitions; n++) {
			struct kb_range here = pair->here[n], there = pair->source->ranges[n];
			struct kb_range both = { MAX(here.start, there.start), MIN(here.end, there.end) };

			kb_scans_add(&scans, pair->source->name, n, both, pair);
		}
	}
	return kb_scans_run(&scans, &scanner);
}
