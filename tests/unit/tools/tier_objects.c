// SPDX-License-Identifier: GPL-2.0-only
/*
 * tier_objects SEEDS DIRECTORY [KEY-FILE OTHER-KEY-FILE]: objects of both formats in a real store
 *
 * Random objects are written, read whole and in blocks, and damaged. It prints "good", or the first
 * failure with its seed.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "codec/batch.h"
#include "kbroker.h"
#include "tier/table.h"

#define ROOM		(6u << 20)
/* The size of an encrypted segment */
#define SEALED_BYTES	(16384 + 56)

struct kb_state kb;

static struct kb_tier_folder folder = { .id = "AbCdEfGhIjKlMnOpQr-_09" };
static struct kb_store *strangers[2];
static struct kb_buffer buffer;
static uint8_t original[ROOM];
static unsigned int seed;

#define CHECK(condition)								\
	do {										\
		if (!(condition)) {							\
			printf("seed %u, line %d: %s (%s)\n", seed, __LINE__, #condition, \
			       kb_store_error());					\
			exit(1);							\
		}									\
	} while (0)

static size_t below(size_t limit)
{
	return (size_t)random() % limit;
}

/* Nothing here looks into the records, so they are any bytes. */
static void add_batch(struct kb_tier_object *object, int64_t base, int32_t count, size_t size)
{
	struct kbr_batch batch = {
		.base_offset = base, .size = size, .last_offset_delta = count - 1,
		.records_count = count, .max_timestamp = random(), .producer_id = -1,
	};
	uint8_t *data = original + object->bytes;

	memset(data, (int)random(), size);
	kbr_batch_encode_header(&batch, data);
	kbr_batch_seal(data, size);
	object->bytes += size;
	object->end = base + count;
}

/* The service only reads the first format: no branch, no table, and a checksum of all bytes. */
static void make_first_format(struct kb_tier_object *object)
{
	object->bytes = kb_tier_batch_bytes(object);
	object->branch.id = 0;
	kb_digest(original, object->bytes, object->digest);
	kb_store_blind(folder.store, object->digest);
}

static void store(struct kb_tier_object *object, bool has_branch)
{
	CHECK(!kb_tier_object_describe(folder.store, original, object));
	if (!has_branch)
		make_first_format(object);
	memcpy(buffer.data, original, object->bytes);
	CHECK(!kb_tier_object_write(&folder, object, &buffer));
}

static struct kb_tier_object make_object(bool has_branch)
{
	static const size_t largest[] = { 200, 20000, 70000, 300000 };
	static const size_t goals[] = { 1, 65500, 400000, (4u << 20) - 300100 };
	size_t most = largest[below(4)], goal = goals[below(4)];
	struct kb_tier_object object = { .first = 100, .end = 100 };

	object.branch.id = KB_TIER_BRANCH_BIT | seed;
	while (object.bytes < goal)
		add_batch(&object, object.end + below(2), 1 + below(5), 100 + below(most));
	object.end += below(2);
	store(&object, has_branch);
	return object;
}

static int open_file(const struct kb_tier_object *object)
{
	char key[KB_TIER_KEY_SIZE];
	char *path = kb_asprintf("%s/%s", folder.store->location,
				 kb_tier_object_key(&folder, object, key));
	int fd = open(path, O_RDWR);

	CHECK(fd >= 0);
	free(path);
	return fd;
}

static void flip(int fd, off_t at)
{
	uint8_t byte;

	CHECK(pread(fd, &byte, 1, at) == 1);
	byte ^= 0x10;
	CHECK(pwrite(fd, &byte, 1, at) == 1);
}

static void remove_object(const struct kb_tier_object *object)
{
	char key[KB_TIER_KEY_SIZE];

	CHECK(!folder.store->ops->remove(folder.store, kb_tier_object_key(&folder, object, key)));
	CHECK(kb_tier_object_read(&folder, object, &buffer) == -ENOENT);
}

static int read_span(const struct kb_tier_object *object, const struct kb_tier_table *table,
		     struct kb_tier_span span)
{
	size_t at = kb_tier_block_at(table, span.from);
	int err = kb_tier_span_read(&folder, object, table, span, &buffer);

	CHECK(err || !memcmp(buffer.data, original + at, kb_tier_block_at(table, span.to) - at));
	return err;
}

static int read_block(const struct kb_tier_object *object, const struct kb_tier_table *table,
		      size_t i)
{
	return read_span(object, table, (struct kb_tier_span) { i, i + 1 });
}

static void test_whole(const struct kb_tier_object *object)
{
	struct kb_tier_index index = { 0 };
	struct kb_tier_table table;

	CHECK(!kb_tier_index_load(&folder, &index) && index.count == 1);
	CHECK(index.objects[0].bytes == object->bytes);
	memset(buffer.data, 0, object->bytes);
	CHECK(!kb_tier_object_read(&folder, &index.objects[0], &buffer));
	CHECK(!memcmp(buffer.data, original, object->bytes));
	kb_tier_index_free(&index);
	for (size_t i = 0; i < ARRAY_SIZE(strangers) && strangers[i]; i++) {
		struct kb_tier_folder other = folder;
		int err = i ? -EKEYREJECTED : -ENOKEY;

		other.store = strangers[i];
		CHECK(!kb_tier_index_load(&other, &index) && index.count == 1);
		CHECK(kb_tier_object_read(&other, index.objects, &buffer) == err);
		if (object->branch.id)
			CHECK(kb_tier_table_read(&other, index.objects, &table) == err);
		kb_tier_index_free(&index);
	}
}

static void test_blocks(const struct kb_tier_object *object, const struct kb_tier_table *table)
{
	int64_t offset = object->first + (int64_t)below(object->end - object->first);
	size_t bytes = below(1 << 20), len;
	struct kb_tier_span span = kb_tier_table_span(table, offset, object->end, bytes);
	struct kbr_batch batch;

	for (size_t i = 0; i < table->count; i++) {
		int64_t newest_ms = 0;
		size_t batches = 0;

		CHECK(!read_block(object, table, i));
		len = table->blocks[i].stop - kb_tier_block_at(table, i);
		for (size_t at = 0; at < len; at += batch.size, batches++) {
			CHECK(!kbr_batch_decode(&batch, buffer.data + at, len - at));
			newest_ms = MAX(newest_ms, batch.max_timestamp);
		}
		CHECK(len <= KB_TIER_BLOCK_BYTES || batches == 1);
		CHECK(table->blocks[i].newest_ms == newest_ms);
	}
	CHECK(!read_span(object, table, span));
	len = kb_tier_block_at(table, span.to) - kb_tier_block_at(table, span.from);
	CHECK(table->blocks[span.from].end > offset);
	CHECK(!span.from || table->blocks[span.from - 1].end <= offset);
	CHECK(len <= bytes || span.to == span.from + 1);
	CHECK(span.to == table->count ||
	      table->blocks[span.to].stop - kb_tier_block_at(table, span.from) > bytes);
	CHECK(kb_tier_table_span(table, offset, offset + 1, SIZE_MAX).to == span.from + 1);
}

/* Whichever byte changes, some read notices it, and the blocks elsewhere can still be read. */
static void test_damage(const struct kb_tier_object *object, struct kb_tier_table *table)
{
	int fd = open_file(object);
	off_t size = lseek(fd, 0, SEEK_END), at = below(2) ? below(size) : size - 1 - below(24);
	size_t bad = 0, unread = 0;
	struct kb_tier_table again;

	/* The identifier of the key only explains a failure. */
	if (kb_store_encrypts(folder.store) && at % SEALED_BYTES / 8 == 1)
		at += 8;
	flip(fd, at);
	CHECK(kb_tier_object_read(&folder, object, &buffer) == -EBADMSG);
	for (size_t i = 0; i < table->count; i++) {
		int err = read_block(object, table, i);

		CHECK(!err || err == -EBADMSG);
		bad += !!err;
	}
	if (table->count) {
		unread = kb_tier_table_read(&folder, object, &again) == -EBADMSG;
		CHECK(bad + unread && bad <= (kb_store_encrypts(folder.store) ? 3U : 1U));
	}
	flip(fd, at);
	CHECK(!ftruncate(fd, below(2) ? size + 1 : (off_t)below(size)));
	CHECK(kb_tier_object_read(&folder, object, &buffer) == -EBADMSG);
	CHECK(!table->count || read_block(object, table, 0) == -EBADMSG);
	close(fd);
}

static struct kb_tier_object make_even(int64_t first, size_t count, size_t size)
{
	struct kb_tier_object object = {
		.branch = { KB_TIER_BRANCH_BIT }, .first = first, .end = first,
	};

	while (count--)
		add_batch(&object, object.end, 10, size);
	store(&object, true);
	return object;
}

/* The store itself must refuse these, because a CRC-32C would not keep anybody from them. */
static void test_moved_segment(void)
{
	struct kb_tier_object other = make_even(0, 4, 20000), object = make_even(40, 4, 20000);
	int fd = open_file(&object), sources[] = { fd, open_file(&other), fd };
	uint8_t segments[3][SEALED_BYTES];
	char key[KB_TIER_KEY_SIZE];

	kb_tier_object_key(&folder, &object, key);
	for (size_t i = 0; i < 3; i++)
		CHECK(pread(sources[i], segments[i], SEALED_BYTES, i ? 0 : SEALED_BYTES) > 0);
	CHECK(memcmp(segments[0] + 16, segments[2] + 16, 24));
	for (size_t i = 0; i < 3; i++) {
		uint64_t size = object.bytes;

		CHECK(pwrite(fd, segments[i], SEALED_BYTES, 0) == SEALED_BYTES);
		CHECK(folder.store->ops->get_range(folder.store, key, 5, 9, buffer.data, &size) ==
		      (i < 2 ? -EBADMSG : 0));
	}
	CHECK(!ftruncate(fd, SEALED_BYTES));
	CHECK(folder.store->ops->get(folder.store, key, buffer.data, ROOM, &(size_t) { 0 }) ==
	      -EBADMSG);
	close(fd);
	close(sources[1]);
	remove_object(&object);
	remove_object(&other);
}

static void check_even(size_t count, size_t size, size_t blocks)
{
	struct kb_tier_object object = make_even(0, count, size);
	struct kb_tier_table table;

	CHECK(kb_tier_batch_bytes(&object) == count * size);
	CHECK(!kb_tier_table_read(&folder, &object, &table) && table.count == blocks);
	test_blocks(&object, &table);
	remove_object(&object);
}

static void test_sizes(void)
{
	/* The table grows at 64 KiB, and a segment ends there. */
	for (size_t size = 65536 - 50; size <= 65536; size++)
		check_even(1, size, 1);
	check_even(63, 65537, 63);
	check_even(1, 5u << 20, 1);
}

static void test_cut(void)
{
	struct kb_tier_object object = { 0 };
	struct kb_tier_clip clip;

	add_batch(&object, 0, 10, 100);
	add_batch(&object, 15, 10, 100);
	kb_tier_filler(original + 200, 25, 40);
	object.bytes += KB_TIER_FILLER_LEN;
	clip = kb_tier_clip(original, object.bytes, 0, 20);
	CHECK(clip.len == 100 && clip.end == 10 && clip.cut == 15);
	clip = kb_tier_clip(original, object.bytes, 17, 20);
	CHECK(!clip.len && clip.cut == 17);
	CHECK(kb_tier_clip(original, object.bytes, 0, 15).cut == 15);
	CHECK(kb_tier_clip(original, object.bytes, 0, 12).cut == 12);
	CHECK(kb_tier_clip(original, object.bytes, 0, 30).cut == 30);
}

static void test_cache(void)
{
	struct kb_tier_object kept = { .end = 1 }, object = { 0 };
	struct kb_tier_table table = { .count = 1 };

	kb_tier_table_remember(&kept, &table);
	for (object.end = 2; object.end < 2000; object.end++) {
		CHECK(!kb_tier_table_recall(&object, &table));
		table.blocks[0].end = object.end;
		kb_tier_table_remember(&object, &table);
		CHECK(kb_tier_table_recall(&kept, &table) && !table.blocks[0].end);
		CHECK(kb_tier_table_recall(&object, &table) && table.blocks[0].end == object.end);
	}
	object.end = 2;
	CHECK(!kb_tier_table_recall(&object, &table));
	kept.digest[0] = 1;
	CHECK(!kb_tier_table_recall(&kept, &table));
}

int main(int argc, char **argv)
{
	unsigned int seeds;

	CHECK(argc == 3 || argc == 5);
	seeds = (unsigned int)atoi(argv[1]);
	kb_buffer_reserve(&buffer, ROOM);
	CHECK(!kb_store_open_dir(argv[2], true, argc == 3 ? &folder.store : &strangers[0]));
	if (argc == 5) {
		CHECK(!kb_store_open_encrypted(argv[2], false, argv[3], &folder.store));
		CHECK(!kb_store_open_encrypted(argv[2], false, argv[4], &strangers[1]));
		test_moved_segment();
	}
	test_sizes();
	test_cut();
	test_cache();
	for (seed = 1; seed <= seeds; seed++) {
		struct kb_tier_table table = { 0 };
		struct kb_tier_object object;

		srandom(seed);
		object = make_object(seed % 4);
		test_whole(&object);
		if (object.branch.id) {
			CHECK(!kb_tier_table_read(&folder, &object, &table));
			test_blocks(&object, &table);
		}
		test_damage(&object, &table);
		remove_object(&object);
	}
	puts("good");
	return 0;
}
