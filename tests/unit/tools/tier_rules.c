// SPDX-License-Identifier: GPL-2.0-only
/*
 * tier_rules SEEDS: the keys, pieces, remote end, retention and objects of tiered storage
 *
 * Random folders are compared with models that look at each offset. It prints "good", or the
 * first failure with its seed.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "codec/batch.h"
#include "kbroker.h"
#include "tier/rules.h"
#include "tier/table.h"

#define OFFSETS		120
#define OBJECTS_MAX	400
#define TIER_ID		"AbCdEfGhIjKlMnOpQr-_09"

struct kb_state kb;

static const struct kb_tier_folder folder = { .id = TIER_ID, .partition = 7 };
static const struct kb_store_ops no_ops;
static const struct kb_store plain = { .ops = &no_ops };
static unsigned int seed;

#define CHECK(condition)								\
	do {										\
		if (!(condition)) {							\
			printf("seed %u, line %d: %s\n", seed, __LINE__, #condition);	\
			exit(1);							\
		}									\
	} while (0)

static int64_t below(int64_t limit)
{
	return random() % limit;
}

static void list_object(struct kb_tier_index *index, const struct kb_tier_object *object)
{
	char key[KB_TIER_KEY_SIZE];

	kb_tier_index_take(index, kb_tier_object_key(&folder, object, key), object->bytes,
			   (struct kb_listed) { object->uploaded_ms });
}

static void list_range(struct kb_tier_index *index, uint32_t generation, int32_t epoch,
		       int64_t first, int64_t end)
{
	list_object(index, &(struct kb_tier_object) {
		.writer = { generation, epoch }, .first = first, .end = end, .last_batch = first,
		.newest_ms = 1000 + end, .uploaded_ms = 2000 + end, .bytes = 100,
	});
	kb_tier_index_build(index);
}

static void list_marker(struct kb_tier_index *index, struct kb_tier_marker marker)
{
	char key[KB_TIER_KEY_SIZE];

	kb_tier_index_take(index, kb_tier_marker_key(&folder, &marker, key), 6,
			   (struct kb_listed) { 0 });
	kb_tier_index_build(index);
}

/* ---- keys ---- */

static void test_longest_key(void)
{
	struct kb_tier_folder last = { .id = TIER_ID, .partition = INT32_MAX };
	struct kb_tier_object object = {
		.writer = { UINT32_MAX, INT32_MAX }, .branch = { UINT64_MAX, INT64_MAX },
		.first = INT64_MAX - 1, .end = INT64_MAX, .newest_ms = INT64_MAX,
		.last_batch = INT64_MAX,
	};
	char key[KB_TIER_KEY_SIZE], *part;
	struct kb_tier_key parsed;

	CHECK(kb_tier_key_parse(kb_tier_object_key(&last, &object, key), &parsed) ==
	      KB_TIER_KEY_OBJECT);
	CHECK(parsed.object.end == INT64_MAX && parsed.folder.partition == INT32_MAX);
	part = kb_asprintf("%s.0123456789abcdef.part", key);
	CHECK(strlen(strrchr(part, '/') + 1) <= 255);
	CHECK(kb_tier_key_parse(part, &parsed) == KB_TIER_KEY_LEFTOVER);
	CHECK(!kb_key_is_run(key) && !kb_key_is_unfinished(part));
	free(part);
}

static void test_spelling(void)
{
	static const char *const others[] = {
		"topic", "gone", "7/", "7/3-2-50-40.start",
		"07/0000000003-2-00000000000000000050-00000000000000000040.start",
		"7/0000000003-2-00000000000000000040-00000000000000000050.start",
		"7/0000000003-2-99999999999999999999-00000000000000000040.start",
		"7/0000000003-2-00000000000000000050-00000000000000000040.start.bak",
	};
	struct kb_tier_key parsed;
	size_t i;

	CHECK(kb_tier_key_parse("_tier/topics/" TIER_ID
				"/7/0000000003-2-00000000000000000050-00000000000000000040.start",
				&parsed) == KB_TIER_KEY_MARKER);
	CHECK(parsed.marker.writer.generation == 3 && parsed.marker.writer.epoch == 2 &&
	      parsed.marker.start == 50 && parsed.marker.kept == 40);
	for (i = 0; i < ARRAY_SIZE(others); i++) {
		char *key = kb_asprintf(KB_TIER_TOPICS TIER_ID "/%s", others[i]);

		CHECK(kb_tier_key_parse(key, &parsed) == KB_TIER_KEY_OTHER);
		free(key);
	}
}

/* A key is read as it was written, and a changed one never stands for the same object. */
static void test_keys(void)
{
	struct kb_tier_object object = {
		.writer = { (uint32_t)random(), (int32_t)random() }, .first = random(),
	};
	char key[KB_TIER_KEY_SIZE], again[KB_TIER_KEY_SIZE];
	struct kb_tier_key parsed;
	size_t i;

	object.end = object.first + 1 + random();
	object.last_batch = object.first + below(object.end - object.first + 1);
	object.newest_ms = random();
	if (below(2))
		object.branch = (struct kb_tier_branch) {
			KB_TIER_BRANCH_BIT | (uint64_t)random() << 32 | random(), random(),
		};
	for (i = 0; i < KB_DIGEST_LEN; i++)
		object.digest[i] = random();
	for (i = 0; i < KB_TIER_FINGERPRINT_LEN; i++)
		object.fingerprint[i] = random();
	kb_tier_object_key(&folder, &object, key);
	CHECK(kb_tier_key_parse(key, &parsed) == KB_TIER_KEY_OBJECT);
	CHECK(!strcmp(key, kb_tier_object_key(&parsed.folder, &parsed.object, again)));
	CHECK(parsed.object.branch.id == object.branch.id &&
	      parsed.object.branch.first == object.branch.first);
	key[below((int64_t)strlen(key))] = "0-9af/.A"[below(9)];
	if (kb_tier_key_parse(key, &parsed) == KB_TIER_KEY_OBJECT)
		CHECK(!strcmp(key, kb_tier_object_key(&parsed.folder, &parsed.object, again)));
}

/* ---- pieces and the remote end ---- */

/**
 * struct model - a random folder
 * @objects: in the order in which they were written
 * @count: their number
 * @wrong_from: for each generation, the offset from which its log differs from the present one
 * @index: the same objects
 */
struct model {
	struct kb_tier_object objects[OBJECTS_MAX];
	size_t count;
	int64_t wrong_from[8];
	struct kb_tier_index index;
};

/* Each writer uploads one range, and some of its objects get lost. */
static void make_folder(struct model *m)
{
	uint32_t generation, writers = 1 + below(5);
	int64_t at, end;

	for (generation = 1; generation <= writers; generation++) {
		m->wrong_from[generation] = below(2) ? OFFSETS : below(OFFSETS);
		at = generation == 1 ? 0 : below(OFFSETS);
		for (end = at + below(OFFSETS - at + 1); at < end;) {
			struct kb_tier_object object = { .writer = { generation, 0 }, .first = at };

			object.last_batch = at;
			at += 1 + below(end - at < 15 ? end - at : 15);
			object.end = at;
			object.bytes = 1 + below(100);
			object.newest_ms = 1 + below(40) + 5 * at;
			object.uploaded_ms = 1 + below(700);
			if (below(12))
				m->objects[m->count++] = object;
		}
	}
}

static const struct kb_tier_object *winner(const struct model *m, int64_t offset)
{
	size_t i = m->count;

	while (i--)
		if (m->objects[i].first <= offset && offset < m->objects[i].end)
			return &m->objects[i];
	return NULL;
}

static void check_pieces(const struct model *m, const struct kb_tier_index *index)
{
	uint64_t bytes = 0;
	int64_t offset;
	size_t i;

	for (offset = 0; offset <= OFFSETS; offset++) {
		const struct kb_tier_object *wanted = winner(m, offset), *found = NULL;
		struct kb_tier_piece hole;

		i = kb_tier_index_seek(index, offset);
		if (i < index->piece_count && index->pieces[i].first <= offset)
			found = &index->objects[index->pieces[i].object];
		CHECK(!found == !wanted);
		CHECK(!found || (found->first == wanted->first &&
				 !kb_tier_writer_compare(found->writer, wanted->writer)));
		CHECK(kb_tier_index_hole(index, offset, offset + 1, &hole) == !wanted);
		if (!kb_tier_index_hole(index, offset, OFFSETS, &hole))
			continue;
		CHECK(!winner(m, hole.first) && !winner(m, hole.end - 1));
		CHECK(hole.first == offset || winner(m, hole.first - 1));
		CHECK(hole.end == OFFSETS || winner(m, hole.end));
	}
	for (i = 0; i < m->count; i++)
		bytes += m->objects[i].bytes;
	CHECK(index->bytes == bytes);
}

static void test_pieces(struct model *m)
{
	struct kb_tier_index added = { 0 };
	size_t turned = below(OBJECTS_MAX), i;

	for (i = 0; i < m->count; i++) {
		list_object(&m->index, &m->objects[(turned + m->count - i) % m->count]);
		kb_tier_index_add(&added, &m->objects[i]);
	}
	kb_tier_index_build(&m->index);
	check_pieces(m, &m->index);
	check_pieces(m, &added);
	CHECK(added.generation == (m->count ? m->objects[m->count - 1].writer.generation : 0));
	kb_tier_index_free(&added);
}

static int is_in_log(void *arg, const struct kb_tier_object *object)
{
	const struct model *m = arg;

	return object->end <= m->wrong_from[object->writer.generation];
}

static int store_is_down(void *arg, const struct kb_tier_object *object)
{
	(void)arg;
	(void)object;
	return -EIO;
}

/* Each offset below the end is saved rightly, and the next piece is missing or unusable. */
static void test_saved_end(struct model *m)
{
	struct kb_tier_log log = { .local_start = below(OFFSETS) };
	const struct kb_tier_object *next;
	int64_t offset, end, unknown;

	log.stable_end = log.local_start + below(OFFSETS - log.local_start + 1);
	CHECK(!kb_tier_saved_end(&m->index, &log, is_in_log, m, &end));
	CHECK(end >= log.local_start && end <= log.stable_end);
	for (offset = log.local_start; offset < end; offset++)
		CHECK(winner(m, offset) && is_in_log(m, winner(m, offset)));
	next = winner(m, end);
	CHECK(!next || !is_in_log(m, next) || next->end > log.stable_end);
	if (end > log.local_start)
		CHECK(kb_tier_saved_end(&m->index, &log, store_is_down, m, &unknown) == -EIO);
}

static void test_end_without_log(void)
{
	struct kb_tier_index index = { 0 };

	CHECK(kb_tier_index_end(&index) == 0);
	list_range(&index, 1, 4, 0, 100);
	list_range(&index, 1, 4, 100, 300);
	CHECK(kb_tier_index_end(&index) == 300);
	/* An unclean election has cut the log. */
	list_range(&index, 2, 6, 100, 150);
	CHECK(kb_tier_index_end(&index) == 150);
	/* A former leader has loaded after its successor. */
	list_range(&index, 2, 6, 150, 400);
	list_range(&index, 3, 5, 150, 160);
	CHECK(kb_tier_index_end(&index) == 400);
	list_marker(&index, (struct kb_tier_marker) { { 4, 7 }, 500, 0 });
	list_marker(&index, (struct kb_tier_marker) { { 3, 9 }, 900, 900 });
	CHECK(kb_tier_index_end(&index) == 500 && index.generation == 4);
	CHECK(kb_tier_has_below(&index, 100) && !kb_tier_has_below(&index, 99));
	kb_tier_index_free(&index);
}

/* ---- retention ---- */

/* The size of the objects that count for some offset of a range, each taken once */
static uint64_t bytes_between(const struct model *m, int64_t first, int64_t end)
{
	uint64_t bytes = 0;
	size_t i;

	for (i = 0; i < m->count; i++) {
		const struct kb_tier_object *object = &m->objects[i];

		if (object->first >= first && object->end <= end &&
		    winner(m, object->first) == object)
			bytes += object->bytes;
	}
	return bytes;
}

static void test_retention(const struct model *m)
{
	struct kb_tier_rules rules = { below(400) - 1, below(600) - 1, below(400) - 1 };
	struct kb_tier_log log = { .start = below(OFFSETS), .bytes = below(200) };
	struct kbroker_tier_report report;
	int64_t now = below(900), offset;

	log.local_start = log.start + below(OFFSETS - log.start + 1);
	log.lag_bytes = log.bytes;
	kb_tier_expire(&m->index, &log, &rules, now, &report);
	CHECK(report.start <= log.local_start && report.expired.end <= log.local_start);
	CHECK(report.overdue.end <= report.expired.end);
	CHECK(report.start < 0 || log.bytes + bytes_between(m, report.start, log.local_start) >=
				  (uint64_t)rules.retention_bytes);
	if (report.expired.end)
		CHECK(rules.retention_ms >= 0 && winner(m, report.expired.end - 1));
	for (offset = log.start; offset < report.expired.end; offset++) {
		const struct kb_tier_object *object = winner(m, offset);

		CHECK(!object || (object->newest_ms <= report.expired.newest_ms &&
				  object->uploaded_ms <= report.expired.newest_ms &&
				  report.expired.newest_ms < now - rules.retention_ms));
		CHECK(!object || offset >= report.overdue.end ||
		      (rules.hold_ms >= 0 && object->uploaded_ms < now - rules.hold_ms));
	}
	if (rules.retention_ms >= 0 && offset < log.local_start && winner(m, offset))
		CHECK(winner(m, offset)->newest_ms >= now - rules.retention_ms ||
		      winner(m, offset)->uploaded_ms >= now - rules.retention_ms);
	log.start_unknown = true;
	kb_tier_expire(&m->index, &log, &rules, now, &report);
	CHECK(report.start == -1 && !report.expired.end && !report.overdue.end);
}

/* Records that were uploaded twice, or that are also on the disk, count once. */
static void test_size(void)
{
	struct kb_tier_log log = { .local_start = 30, .remote_end = 40, .bytes = 100 };
	struct kb_tier_rules rules = { -1, 300, -1 };
	struct kb_tier_index index = { 0 };
	struct kbroker_tier_report report;
	int64_t first;

	for (first = 0; first < 40; first += 10) {
		list_range(&index, 1, 0, first, first + 10);
		list_range(&index, 2, 0, first, first + 10);
	}
	kb_tier_expire(&index, &log, &rules, 0, &report);
	CHECK(report.start == 10);
	rules.retention_bytes = 301;
	kb_tier_expire(&index, &log, &rules, 0, &report);
	CHECK(report.start == -1);
	/* A former follower's first segment begins below its local start. */
	log.bytes = 300;
	kb_tier_expire(&index, &log, &rules, 0, &report);
	CHECK(report.start == -1);
	log.lag_bytes = 1;
	kb_tier_expire(&index, &log, &rules, 0, &report);
	CHECK(report.start == 10);
	kb_tier_index_free(&index);
}

static void test_configs(void)
{
	struct kb_config_list configs = { 0 };
	struct kb_tier_rules rules;

	kb_config_list_put(&configs, "retention.ms", "5000", false);
	kb_config_list_put(&configs, "retention.bytes", "7", false);
	kb_config_list_put(&configs, "local.retention.ms", "-2", false);
	kb_config_list_put(&configs, "segment.bytes", "1073741824", false);
	kb_config_list_put(&configs, "cleanup.policy", "", false);
	rules = kb_tier_rules_of(&configs);
	CHECK(rules.retention_ms == -1 && rules.retention_bytes == -1 && rules.copies);
	CHECK(rules.upload_ms == 5000 && rules.upload_bytes == KBROKER_TIER_CHUNK_BYTES);
	kb_config_list_put(&configs, "cleanup.policy", "delete", false);
	kb_config_list_put(&configs, "local.retention.ms", "-1", false);
	rules = kb_tier_rules_of(&configs);
	CHECK(rules.retention_ms == 5000 && rules.retention_bytes == 7);
	CHECK(rules.upload_ms == 3600000);
	kb_config_list_free(&configs);
}

/* ---- objects ---- */

static struct kbr_batch batch_at(const uint8_t *data)
{
	struct kbr_batch batch;

	CHECK(!kbr_batch_decode(&batch, data, KB_TIER_FILLER_LEN));
	CHECK(!kbr_batch_check_crc(data, batch.size));
	return batch;
}

static void check_clip(const uint8_t *data, const struct kb_tier_object *object)
{
	int64_t first = below(object->end), end = first + 1 + below(object->end - first);
	struct kb_tier_clip clip = kb_tier_clip(data, object->bytes, first, end);
	int64_t reached = first;
	size_t at;

	for (at = 0; at < object->bytes; at += KB_TIER_FILLER_LEN) {
		struct kbr_batch batch = batch_at(data + at);
		int64_t last = kbr_batch_last_offset(&batch);
		bool inside = last >= first && last < end;

		CHECK(inside == (at >= clip.at && at < clip.at + clip.len));
		if (inside)
			reached = last + 1;
	}
	CHECK(clip.end == reached);
}

/* Empty batches stand for those of a log, and the gaps between them for aborted records. */
static void test_object(void)
{
	struct kb_tier_object object = { .first = below(5), .branch = { KB_TIER_BRANCH_BIT } };
	struct kb_tier_object damaged;
	int64_t count = below(10), next = object.first, last_batch = -1;
	uint8_t data[11 * KB_TIER_FILLER_LEN + KB_TIER_TABLE_MAX];
	struct kbr_batch last;

	for (; count; count--, object.bytes += KB_TIER_FILLER_LEN) {
		last_batch = next + below(3);
		next = last_batch + 1 + below(4);
		kb_tier_filler(data + object.bytes, last_batch, next);
	}
	object.end = next + (object.bytes ? below(2) : 1);
	damaged = object;
	CHECK(!kb_tier_object_describe(&plain, data, &object));
	object.bytes = kb_tier_batch_bytes(&object);
	CHECK(object.last_batch == (last_batch < 0 ? object.end : last_batch));
	last = batch_at(data + object.bytes - KB_TIER_FILLER_LEN);
	CHECK(kbr_batch_last_offset(&last) + 1 == object.end);
	check_clip(data, &object);
	if (!damaged.bytes)
		return;
	data[KBR_BATCH_CRC_START + below(KB_TIER_FILLER_LEN - KBR_BATCH_CRC_START)] ^= 1;
	CHECK(kb_tier_object_describe(&plain, data, &damaged) == -EBADMSG);
}

static void test_long_filler(void)
{
	uint8_t data[KB_TIER_FILLER_LEN];
	struct kbr_batch batch;

	kb_tier_filler(data, 5, INT64_C(1) << 40);
	batch = batch_at(data);
	CHECK(!batch.records_count && kbr_batch_last_offset(&batch) + 1 == INT64_C(1) << 40);
}

static uint64_t branch_id(uint32_t generation)
{
	return KB_TIER_BRANCH_BIT | generation;
}

/* The branch that a folder alone shows at @offset: the newest one that has reached beyond it */
static uint64_t claimant(const struct model *m, int64_t offset)
{
	size_t i = m->count;

	while (i--)
		if (m->objects[i].branch.first <= offset && offset < m->objects[i].end)
			return m->objects[i].branch.id;
	return 0;
}

static void check_history(const struct model *m, const struct kb_tier_index *index,
			  const uint64_t wanted[OFFSETS])
{
	for (int64_t offset = 0; offset < OFFSETS; offset++) {
		const struct kb_tier_object *object = NULL, *found = NULL;
		uint64_t id = wanted[offset] ?: claimant(m, offset);
		size_t i;

		for (i = 0; i < m->count; i++)
			if (m->objects[i].branch.id == id && m->objects[i].first <= offset &&
			    offset < m->objects[i].end)
				object = &m->objects[i];
		i = kb_tier_index_seek(index, offset);
		if (i < index->piece_count && index->pieces[i].first <= offset)
			found = &index->objects[index->pieces[i].object];
		CHECK(!found == !object);
		CHECK(!found || (found->branch.id == id && found->first == object->first));
	}
}

/* An offset gets the object of its history's branch, or none. A later writer cannot change that. */
static void test_history(void)
{
	struct kb_tier_index added = { 0 };
	struct kb_tier_history pinned;
	uint64_t wanted[OFFSETS] = { 0 };
	struct model m = { 0 };
	int64_t at, end;
	void *stored;
	size_t len;

	make_folder(&m);
	added.history_end = below(OFFSETS + 1);
	m.index.history_end = added.history_end;
	for (int entries = below(8); entries > 0; entries--) {
		uint64_t id = below(4) ? branch_id(1 + below(5)) : 0;

		at = below(OFFSETS);
		kb_tier_history_set(&m.index.history, at, id);
		for (; at < m.index.history_end; at++)
			wanted[at] = id;
	}
	stored = kb_tier_history_encode(&m.index.history, &len);
	kb_tier_history_decode(&added.history, stored, len);
	free(stored);
	for (size_t i = 0; i < m.count; i++) {
		struct kb_tier_object *object = &m.objects[i];

		object->branch.id = branch_id(object->writer.generation);
		object->branch.first = i && object[-1].branch.id == object->branch.id ?
				       object[-1].branch.first : below(object->first + 1);
		list_object(&m.index, object);
		kb_tier_index_add(&added, object);
	}
	kb_tier_index_build(&m.index);
	check_history(&m, &m.index, wanted);
	check_history(&m, &added, wanted);

	kb_tier_index_history(&m.index, 0, OFFSETS, &pinned);
	for (at = 0; at < OFFSETS; at++) {
		struct kb_tier_piece hole;
		bool lost = kb_tier_index_hole(&m.index, at, at + 1, &hole);

		CHECK(kb_tier_history_at(&pinned, at, &end) ==
		      (wanted[at] ?: lost ? 0 : claimant(&m, at)));
		CHECK(!wanted[at] || kb_tier_history_agrees(&pinned, &added.history, at, at + 1));
	}
	kb_tier_history_free(&pinned);
	kb_tier_index_free(&added);
	kb_tier_index_free(&m.index);
}

/* Only newer objects without a branch continue a history, as after a downgrade. */
static void test_downgrade(int64_t uploaded_ms, bool continued)
{
	struct kb_tier_index index = { .history_end = 30 };
	struct kb_tier_piece hole;

	list_object(&index, &(struct kb_tier_object) {
		.writer = { 2, 0 }, .branch.id = branch_id(2), .end = 10, .uploaded_ms = 500,
	});
	list_object(&index, &(struct kb_tier_object) {
		.writer = { 1, 0 }, .first = 5, .last_batch = 5, .end = 30,
		.uploaded_ms = uploaded_ms,
	});
	kb_tier_index_build(&index);
	kb_tier_history_set(&index.history, 0, branch_id(2));
	kb_tier_index_follow(&index);
	CHECK(kb_tier_index_hole(&index, 0, 30, &hole) == !continued);
	kb_tier_index_free(&index);
}

static void test_long_history(void)
{
	struct kb_tier_history history = { 0 };
	int64_t end;
	size_t len;

	for (uint32_t i = 1; i <= 3000; i++)
		kb_tier_history_set(&history, i, branch_id(i));
	kb_tier_history_limit(&history);
	free(kb_tier_history_encode(&history, &len));
	CHECK(len == KBROKER_TIER_HISTORY_MAX);
	CHECK(!kb_tier_history_at(&history, 952, &end) && end == 953);
	CHECK(kb_tier_history_at(&history, 5000, &end) == branch_id(3000));
	kb_tier_history_free(&history);
}

int main(int argc, char **argv)
{
	unsigned int seeds = argc > 1 ? (unsigned int)atoi(argv[1]) : 1;

	test_longest_key();
	test_spelling();
	test_end_without_log();
	test_size();
	test_configs();
	test_long_filler();
	test_long_history();
	test_downgrade(900, true);
	test_downgrade(100, false);
	for (seed = 1; seed <= seeds; seed++) {
		struct model m = { 0 };

		srandom(seed);
		test_keys();
		make_folder(&m);
		test_pieces(&m);
		test_saved_end(&m);
		test_retention(&m);
		test_history();
		test_object();
		kb_tier_index_free(&m.index);
	}
	puts("good");
	return 0;
}
