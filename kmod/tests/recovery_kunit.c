// SPDX-License-Identifier: GPL-2.0-only
/*
 * Opening a log: the state after a clean stop is trusted, the state after a crash is
 * checked, damage below the recovery point is not taken for a torn tail, and no contents of
 * the directory make the module crash or loop.
 */
#include <kunit/test.h>
#include <linux/prandom.h>
#include <linux/slab.h>

#include "storage/log_gaps.h"
#include "tests/lib/log_fixture.h"

#define SEG(n)	"0000000000000000" n
#define PATH(f)	FIX_NAME "/" f

/* 60 batches of 10 records in segments 0, 140, 280, 420, 560; synced to 600 */
static int rec_init(struct kunit *test)
{
	struct fix *fix = fix_alloc(1);
	int i, err;

	test->priv = fix;
	if (!fix)
		return -ENOMEM;
	err = fix_create(fix);
	for (i = 0; i < 60 && !err; i++)
		err = min_t(s64, fix_append_one(fix, 10, 100, 1000 + 10 * i), 0);
	return err ?: kbr_log_sync_now(&fix->log);
}

static void rec_exit(struct kunit *test)
{
	if (test->priv)
		fix_free(test->priv);
}

static void rec_write(struct kunit *test, const char *path, const void *buf, size_t len, loff_t pos)
{
	struct fix *fix = test->priv;
	struct kbr_file *file;

	KUNIT_ASSERT_EQ(test, kbr_file_open(fix->dir, path, KBR_FILE_CREATE, &file), 0);
	KUNIT_ASSERT_EQ(test, kbr_file_write(file, buf, len, pos), 0);
	kbr_file_close(file);
}

static loff_t rec_size(struct kunit *test, const char *path)
{
	struct fix *fix = test->priv;
	struct kbr_file *file;
	loff_t size;

	if (kbr_file_open(fix->dir, path, KBR_FILE_RDONLY, &file))
		return -1;
	size = kbr_file_size(file);
	kbr_file_close(file);
	return size;
}

static void rec_truncate(struct kunit *test, const char *path, loff_t size)
{
	struct fix *fix = test->priv;
	struct kbr_file *file;

	KUNIT_ASSERT_EQ(test, kbr_file_open(fix->dir, path, 0, &file), 0);
	KUNIT_ASSERT_EQ(test, kbr_file_truncate(file, size), 0);
	kbr_file_close(file);
}

/* everything that was written survives; what happens to the files now is the test's doing */
static void rec_crash(struct kunit *test)
{
	KUNIT_ASSERT_EQ(test, fix_crash(test->priv, U64_MAX), 0);
}

static void rec_clean(struct kunit *test)
{
	struct fix *fix = test->priv;
	struct kbr_ram_stats before, after;

	KUNIT_ASSERT_EQ(test, fix_close(fix), 0);
	KUNIT_EXPECT_TRUE(test, fix_exists(fix, SEG("0600") ".snapshot"));
	kbr_ram_get_stats(fix->dir, &before);
	KUNIT_ASSERT_EQ(test, fix_open(fix, true, 600, 0), 0);
	kbr_ram_get_stats(fix->dir, &after);
	KUNIT_EXPECT_TRUE(test, fix->report.clean);
	KUNIT_EXPECT_EQ(test, fix->report.scanned_bytes, 0ULL);
	KUNIT_EXPECT_EQ(test, after.writes, before.writes);
	KUNIT_EXPECT_EQ(test, after.flushes, before.flushes);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&fix->log), 600LL);
	KUNIT_EXPECT_EQ(test, fix_walk(fix, FIX_BUF_SIZE), 600LL);
	KUNIT_EXPECT_STREQ(test, fix_check_indexes(fix) ?: "", "");
	/* and closing it again without a change writes nothing */
	kbr_ram_get_stats(fix->dir, &before);
	KUNIT_ASSERT_EQ(test, fix_close(fix), 0);
	kbr_ram_get_stats(fix->dir, &after);
	KUNIT_EXPECT_EQ(test, after.writes, before.writes);
}

static void rec_reads_from_the_point_on(struct kunit *test)
{
	struct fix *fix = test->priv;
	u64 whole = fix->log.size;

	rec_crash(test);
	KUNIT_ASSERT_EQ(test, fix_open(fix, false, 570, 0), 0);
	KUNIT_EXPECT_FALSE(test, fix->report.clean);
	KUNIT_EXPECT_EQ(test, fix->report.cut_bytes, 0ULL);
	KUNIT_EXPECT_EQ(test, fix->report.damaged_offset, -1LL);
	/* three batches, not four, and not the other segments */
	KUNIT_EXPECT_LT(test, fix->report.scanned_bytes, 4 * 1140ULL);
	KUNIT_EXPECT_GT(test, fix->report.scanned_bytes, 3 * 1100ULL);
	KUNIT_EXPECT_EQ(test, fix->log.size, whole);
	KUNIT_EXPECT_EQ(test, fix_walk(fix, FIX_BUF_SIZE), 600LL);
	rec_crash(test);
	KUNIT_ASSERT_EQ(test, fix_open(fix, false, 0, 0), 0);
	KUNIT_EXPECT_GE(test, fix->report.scanned_bytes, whole);
	KUNIT_EXPECT_EQ(test, fix_walk(fix, FIX_BUF_SIZE), 600LL);
}

static void rec_torn_tail(struct kunit *test)
{
	struct fix *fix = test->priv;
	loff_t size = rec_size(test, PATH(SEG("0560") ".log"));

	rec_crash(test);
	rec_truncate(test, PATH(SEG("0560") ".log"), size - 1);
	KUNIT_ASSERT_EQ(test, fix_open(fix, false, 580, 0), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&fix->log), 590LL);
	KUNIT_EXPECT_EQ(test, fix->report.cut_offset, 590LL);
	KUNIT_EXPECT_GT(test, fix->report.cut_bytes, 1000ULL);
	KUNIT_EXPECT_EQ(test, fix_walk(fix, FIX_BUF_SIZE), 590LL);
	KUNIT_EXPECT_EQ(test, fix_append_one(fix, 1, 1, 1), 590LL);
	/* junk behind the last batch, too */
	KUNIT_ASSERT_EQ(test, fix_close(fix), 0);
	rec_write(test, PATH(SEG("0560") ".log"), "junk", 4,
		  rec_size(test, PATH(SEG("0560") ".log")));
	KUNIT_ASSERT_EQ(test, fix_open(fix, false, 591, 0), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&fix->log), 591LL);
	KUNIT_EXPECT_EQ(test, fix->report.cut_bytes, 4ULL);
}

static void rec_removes_what_follows_a_tear(struct kunit *test)
{
	struct fix *fix = test->priv;

	rec_crash(test);
	KUNIT_ASSERT_EQ(test, kbr_ram_damage(fix->dir, PATH(SEG("0280") ".log"), 3000, 1), 0);
	KUNIT_ASSERT_EQ(test, fix_open(fix, false, 285, 0), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&fix->log), 300LL);
	KUNIT_EXPECT_EQ(test, fix->report.removed_segments, 2U);
	KUNIT_EXPECT_EQ(test, fix->report.cut_offset, 300LL);
	KUNIT_EXPECT_FALSE(test, fix_exists(fix, SEG("0420") ".log"));
	KUNIT_EXPECT_FALSE(test, fix_exists(fix, SEG("0560") ".index"));
	KUNIT_EXPECT_FALSE(test, fix_exists(fix, SEG("0560") ".snapshot"));
	KUNIT_EXPECT_EQ(test, fix_walk(fix, FIX_BUF_SIZE), 300LL);
	KUNIT_EXPECT_STREQ(test, fix_check_indexes(fix) ?: "", "");
}

/* The disk lost what it had promised to keep: say so, remove nothing, append nothing. */
static void rec_damage_below_the_point(struct kunit *test)
{
	struct fix *fix = test->priv;
	loff_t size;

	rec_crash(test);
	size = rec_size(test, PATH(SEG("0560") ".log")) - 1500;
	rec_truncate(test, PATH(SEG("0560") ".log"), size);
	KUNIT_ASSERT_EQ(test, fix_open(fix, false, 600, 0), 0);
	KUNIT_EXPECT_EQ(test, fix->report.damaged_offset, 580LL);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&fix->log), 580LL);
	KUNIT_EXPECT_EQ(test, fix_append_one(fix, 1, 1, 1), (s64)-EBADMSG);
	KUNIT_EXPECT_EQ(test, fix_walk(fix, FIX_BUF_SIZE), 580LL);
	KUNIT_EXPECT_EQ(test, rec_size(test, PATH(SEG("0560") ".log")), size);
	/* nor is it forgotten at the next start, clean or not */
	KUNIT_EXPECT_EQ(test, kbr_log_checkpoint(&fix->log), 600LL);
	KUNIT_EXPECT_EQ(test, fix_close(fix), -EBADMSG);
	KUNIT_ASSERT_EQ(test, fix_open(fix, true, 600, 0), 0);
	KUNIT_EXPECT_EQ(test, fix->report.damaged_offset, 580LL);
	KUNIT_EXPECT_EQ(test, fix_close(fix), -EBADMSG);
	/* a lost segment */
	KUNIT_ASSERT_EQ(test, kbr_dir_unlink(fix->dir, PATH(SEG("0560") ".log")), 0);
	KUNIT_ASSERT_EQ(test, fix_open(fix, false, 600, 0), 0);
	KUNIT_EXPECT_EQ(test, fix->report.damaged_offset, 560LL);
	KUNIT_EXPECT_EQ(test, fix_walk(fix, FIX_BUF_SIZE), 560LL);
	KUNIT_EXPECT_EQ(test, fix_close(fix), -EBADMSG);
	KUNIT_ASSERT_EQ(test, fix_open(fix, true, 600, 0), 0);
	KUNIT_EXPECT_EQ(test, fix->report.damaged_offset, 560LL);
}

/* A bit in the offset of a first, a middle or a last batch ends every read before that batch. */
static void rec_wrong_offsets(struct kunit *test)
{
	static const s64 bases[] = { 140, 200, 270, 560, 590 };
	static const u8 bits[] = { 0, 1, 3, 4, 7, 9, 56, 63 };
	u32 size = rec_size(test, PATH(SEG("0560") ".log")) / 4, i, at;
	struct fix *fix = test->priv;
	char path[64];

	for (i = 0; i < ARRAY_SIZE(bases) * ARRAY_SIZE(bits); i++) {
		s64 base = bases[i / ARRAY_SIZE(bits)];
		u8 bit = bits[i % ARRAY_SIZE(bits)];
		struct kbr_log_pos pos = { };
		ssize_t ret;

		snprintf(path, sizeof(path), PATH("%020lld.log"), rounddown(base, 140));
		at = base % 140 / 10 * size + 7 - bit / 8;
		KUNIT_ASSERT_EQ(test, kbr_ram_damage(fix->dir, path, at, BIT(bit % 8)), 0);
		while ((ret = fix_read(fix, &pos, S64_MAX, FIX_BUF_SIZE)) > 0)
			;
		KUNIT_EXPECT_EQ_MSG(test, ret, -EBADMSG, "%lld, bit %u", base, bit);
		KUNIT_EXPECT_EQ_MSG(test, pos.offset, base, "bit %u", bit);
		KUNIT_EXPECT_TRUE_MSG(test, kbr_log_is_damaged_at(&fix->log, base + 5),
				      "%lld, bit %u", base, bit);
		kbr_ram_damage(fix->dir, path, at, BIT(bit % 8));
	}
	KUNIT_ASSERT_EQ(test, fix_close(fix), 0);
	kbr_ram_damage(fix->dir, path, 3 * size + 7, 1);
	KUNIT_ASSERT_EQ(test, fix_open(fix, true, 600, 0), 0);
	KUNIT_EXPECT_EQ(test, fix->report.damaged_offset, 590LL);
}

/* The mark of a log that came with gaps needs no block. Without an inode, a checkpoint retries. */
static void rec_gaps_on_full_disk(struct kunit *test)
{
	struct fix *fix = test->priv;

	KUNIT_ASSERT_EQ(test, fix_close(fix), 0);
	KUNIT_ASSERT_EQ(test, kbr_dir_unlink(fix->dir, PATH(SEG("0140") ".log")), 0);
	fix->config.compact = true;
	KUNIT_ASSERT_EQ(test, fix_open(fix, true, 600, 0), 0);
	kbr_ram_fail(fix->dir, KBR_RAM_OPEN, 1, 1, -ENOSPC, "foreign-gaps");
	kbr_ram_fail(fix->dir, KBR_RAM_WRITE, 0, 0, -ENOSPC, "foreign-gaps");
	kbr_log_settle_gaps(&fix->log, false);
	KUNIT_EXPECT_FALSE(test, fix_exists(fix, "foreign-gaps"));
	kbr_log_checkpoint(&fix->log);
	KUNIT_ASSERT_EQ(test, fix_crash(fix, 0), 0);
	KUNIT_ASSERT_EQ(test, fix_open(fix, false, 600, 0), 0);
	kbr_log_settle_gaps(&fix->log, true);
	KUNIT_EXPECT_TRUE(test, fix->log.may_gap);
}

/* The stop was not as clean as the marker says. */
static void rec_marker_lies(struct kunit *test)
{
	struct fix *fix = test->priv;

	KUNIT_ASSERT_EQ(test, fix_close(fix), 0);
	rec_write(test, PATH(SEG("0560") ".log"), "1234567", 7,
		  rec_size(test, PATH(SEG("0560") ".log")));
	KUNIT_ASSERT_EQ(test, fix_open(fix, true, 600, 0), 0);
	KUNIT_EXPECT_FALSE(test, fix->report.clean);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&fix->log), 600LL);
	KUNIT_EXPECT_EQ(test, fix->report.cut_bytes, 7ULL);
}

static void rec_rebuilds_indexes(struct kunit *test)
{
	struct fix *fix = test->priv;
	static const u8 junk[64] = { 0xff, 0xff, 0xff, 0xff, 1, 2, 3, 4, 5 };

	KUNIT_ASSERT_EQ(test, fix_close(fix), 0);
	KUNIT_ASSERT_EQ(test, kbr_dir_unlink(fix->dir, PATH(SEG("0140") ".index")), 0);
	KUNIT_ASSERT_EQ(test, kbr_dir_unlink(fix->dir, PATH(SEG("0280") ".timeindex")), 0);
	KUNIT_ASSERT_EQ(test, fix_open(fix, true, 600, 0), 0);
	KUNIT_EXPECT_EQ(test, fix->report.rebuilt_indexes, 2U);
	/* they are on the disk at once */
	KUNIT_ASSERT_EQ(test, fix_crash(fix, 0), 0);
	KUNIT_ASSERT_EQ(test, fix_open(fix, false, 600, 0), 0);
	KUNIT_EXPECT_EQ(test, fix->report.rebuilt_indexes, 0U);
	KUNIT_EXPECT_GT(test, rec_size(test, PATH(SEG("0280") ".timeindex")), (loff_t)0);
	KUNIT_EXPECT_STREQ(test, fix_check_indexes(fix) ?: "", "");
	KUNIT_EXPECT_EQ(test, fix_walk(fix, FIX_BUF_SIZE), 600LL);
	KUNIT_ASSERT_EQ(test, fix_close(fix), 0);
	KUNIT_EXPECT_GT(test, rec_size(test, PATH(SEG("0140") ".index")), (loff_t)0);

	/* junk in the index of the segment that is checked, and in one that is not */
	rec_write(test, PATH(SEG("0560") ".index"), junk, sizeof(junk), 0);
	rec_write(test, PATH(SEG("0560") ".timeindex"), junk, sizeof(junk), 0);
	rec_write(test, PATH(SEG("0280") ".index"), junk, sizeof(junk), 0);
	KUNIT_ASSERT_EQ(test, fix_open(fix, false, 595, 0), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&fix->log), 600LL);
	/* lookups find out about the other */
	KUNIT_EXPECT_EQ(test, fix_walk(fix, FIX_BUF_SIZE), 600LL);
	KUNIT_EXPECT_EQ(test, fix_walk(fix, 2000), 600LL);
}

/* A file that can be rebuilt and cannot be read does not keep the log closed. A segment does. */
static void rec_unreadable(struct kunit *test)
{
	static const char * const files[] = {
		"0560.timeindex", "0600.snapshot", "leader-epoch-checkpoint", "partition.metadata",
	};
	struct fix *fix = test->priv;
	unsigned int i;

	for (i = 0; i < ARRAY_SIZE(files); i++) {
		KUNIT_ASSERT_EQ(test, fix_close(fix), 0);
		kbr_ram_fail(fix->dir, KBR_RAM_READ, 0, 2, -EIO, files[i]);
		KUNIT_ASSERT_EQ_MSG(test, fix_open(fix, true, 600, 0), 0, "%s", files[i]);
		kbr_ram_heal(fix->dir);
		KUNIT_EXPECT_EQ(test, fix_walk(fix, FIX_BUF_SIZE), 600LL);
	}
	KUNIT_ASSERT_EQ(test, fix_close(fix), 0);
	kbr_ram_fail(fix->dir, KBR_RAM_READ, 0, 0, -EIO, "0560.log");
	KUNIT_EXPECT_EQ(test, fix_open(fix, true, 600, 0), -EIO);
	KUNIT_EXPECT_TRUE(test, fix_exists(fix, SEG("0560") ".log"));
}

/* Time indexes that are cut short, empty or changed mislead no search. */
static void rec_wrong_times(struct kunit *test)
{
	const char *changed = PATH(SEG("0280") ".timeindex");
	s64 right[60], offset, found;
	struct fix *fix = test->priv;
	unsigned int i;

	for (i = 0; i < ARRAY_SIZE(right); i++)
		fix_find_time(fix, 1000 + 10 * i, S64_MAX, &right[i], &found);
	KUNIT_ASSERT_EQ(test, fix_close(fix), 0);
	rec_truncate(test, PATH(SEG("0000") ".timeindex"), 12);
	rec_truncate(test, PATH(SEG("0140") ".timeindex"), 0);
	kbr_ram_damage(fix->dir, changed, rec_size(test, changed) - 6, 4);
	kbr_ram_damage(fix->dir, PATH(SEG("0420") ".timeindex"), 11, 64);
	KUNIT_ASSERT_EQ(test, fix_open(fix, true, 600, 0), 0);
	for (i = 0; i < ARRAY_SIZE(right); i++) {
		fix_find_time(fix, 1000 + 10 * i, S64_MAX, &offset, &found);
		KUNIT_EXPECT_EQ(test, offset, right[i]);
	}
}

static void rec_leftovers(struct kunit *test)
{
	struct fix *fix = test->priv;

	KUNIT_ASSERT_EQ(test, fix_close(fix), 0);
	rec_write(test, PATH(SEG("0000") ".log.deleted"), "x", 1, 0);
	rec_write(test, PATH(SEG("0000") ".index.deleted"), "x", 1, 0);
	rec_write(test, PATH(SEG("0140") ".log.cleaned"), "x", 1, 0);
	rec_write(test, PATH(SEG("9000") ".index"), "x", 1, 0);
	rec_write(test, PATH(SEG("9000") ".timeindex"), "x", 1, 0);
	rec_write(test, PATH(SEG("9000") ".snapshot"), "x", 1, 0);
	/* names that only look like segments */
	rec_write(test, PATH("00000000000000000.log"), "x", 1, 0);
	rec_write(test, PATH("99999999999999999999.log"), "x", 1, 0);
	rec_write(test, PATH("0000000000000000000x.log"), "x", 1, 0);
	rec_write(test, PATH(SEG("0140") ".logs"), "x", 1, 0);
	KUNIT_ASSERT_EQ(test, fix_open(fix, true, 600, 0), 0);
	KUNIT_EXPECT_EQ(test, fix_walk(fix, FIX_BUF_SIZE), 600LL);
	KUNIT_EXPECT_FALSE(test, fix_exists(fix, SEG("0000") ".log.deleted"));
	KUNIT_EXPECT_FALSE(test, fix_exists(fix, SEG("0000") ".index.deleted"));
	KUNIT_EXPECT_FALSE(test, fix_exists(fix, SEG("0140") ".log.cleaned"));
	KUNIT_EXPECT_FALSE(test, fix_exists(fix, SEG("9000") ".index"));
	KUNIT_EXPECT_FALSE(test, fix_exists(fix, SEG("9000") ".snapshot"));
	KUNIT_EXPECT_TRUE(test, fix_exists(fix, "0000000000000000000x.log"));
}

/* A cleaner's result takes the place of the segments it was made from. */
static void rec_swap(struct kunit *test)
{
	struct fix *fix = test->priv;
	struct kbr_log_pos pos = { };
	ssize_t len;

	/* segments 0 and 140 become one: the batches of both */
	len = fix_read(fix, &pos, 140, FIX_BUF_SIZE);
	KUNIT_ASSERT_GT(test, len, (ssize_t)0);
	rec_write(test, PATH(SEG("0000") ".log.swap"), fix->out, len, 0);
	KUNIT_ASSERT_EQ(test, pos.offset, 140LL);
	KUNIT_ASSERT_GT(test, fix_read(fix, &pos, 280, FIX_BUF_SIZE), (ssize_t)0);
	rec_write(test, PATH(SEG("0000") ".log.swap"), fix->out,
		  rec_size(test, PATH(SEG("0140") ".log")), len);
	KUNIT_ASSERT_EQ(test, fix_close(fix), 0);
	KUNIT_ASSERT_EQ(test, fix_open(fix, true, 600, 0), 0);
	KUNIT_EXPECT_FALSE(test, fix_exists(fix, SEG("0140") ".log"));
	KUNIT_EXPECT_FALSE(test, fix_exists(fix, SEG("0000") ".log.swap"));
	KUNIT_EXPECT_TRUE(test, fix_exists(fix, SEG("0280") ".log"));
	KUNIT_EXPECT_EQ(test, fix_walk(fix, FIX_BUF_SIZE), 600LL);
	KUNIT_EXPECT_STREQ(test, fix_check_indexes(fix) ?: "", "");
}

static void rec_start_checkpoint(struct kunit *test)
{
	struct fix *fix = test->priv;

	KUNIT_ASSERT_EQ(test, fix_close(fix), 0);
	KUNIT_ASSERT_EQ(test, fix_open(fix, true, 600, 150), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_start(&fix->log), 150LL);
	KUNIT_ASSERT_EQ(test, fix_close(fix), 0);
	/* beyond the end: all that is there was to be deleted */
	KUNIT_ASSERT_EQ(test, fix_open(fix, true, 600, 1000), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_start(&fix->log), 1000LL);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&fix->log), 1000LL);
	KUNIT_EXPECT_EQ(test, fix_append_one(fix, 1, 1, 1), 1000LL);
	KUNIT_EXPECT_FALSE(test, fix_exists(fix, SEG("0000") ".log"));
}

static void rec_epochs(struct kunit *test)
{
	struct fix *fix = test->priv;
	s32 epoch;
	s64 end;

	KUNIT_EXPECT_EQ(test, kbr_log_set_epoch(&fix->log, 3), 0);
	KUNIT_EXPECT_EQ(test, fix_append_one(fix, 1, 1, 1), 600LL);
	KUNIT_EXPECT_EQ(test, kbr_log_sync_now(&fix->log), 0);
	/* not written yet: the batches tell */
	rec_crash(test);
	KUNIT_ASSERT_EQ(test, fix_open(fix, false, 600, 0), 0);
	KUNIT_EXPECT_EQ(test, fix->log.epoch, 3);
	kbr_log_epoch_end(&fix->log, 0, &epoch, &end);
	KUNIT_EXPECT_EQ(test, end, 600LL);
	KUNIT_ASSERT_EQ(test, fix_close(fix), 0);
	KUNIT_EXPECT_TRUE(test, fix_exists(fix, "leader-epoch-checkpoint"));
	/* damaged: the batches tell again */
	rec_write(test, PATH("leader-epoch-checkpoint"), "9", 1, 0);
	KUNIT_ASSERT_EQ(test, fix_open(fix, true, 601, 0), 0);
	KUNIT_EXPECT_EQ(test, fix->log.epoch, 3);
	KUNIT_ASSERT_EQ(test, fix_close(fix), 0);
	rec_write(test, PATH("leader-epoch-checkpoint"), "x", 1, 0);
	KUNIT_ASSERT_EQ(test, fix_open(fix, true, 601, 0), 0);
	KUNIT_EXPECT_EQ(test, fix->log.epoch, 3);
	kbr_log_epoch_end(&fix->log, 0, &epoch, &end);
	KUNIT_EXPECT_EQ(test, end, 600LL);
}

static void rec_other_topic(struct kunit *test)
{
	static const u8 other[16] = { 9 };
	struct fix *fix = test->priv;

	KUNIT_ASSERT_EQ(test, fix_close(fix), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_open(&fix->log, &fix->env, FIX_NAME, other, &fix->config,
					   true, 600, 0, &fix->report), -EBADMSG);
	KUNIT_EXPECT_EQ(test, kbr_log_open(&fix->log, &fix->env, "none-0", other, &fix->config,
					   true, 600, 0, &fix->report), -ENOENT);
}

/* the next sequence of producer 5 is accepted, the last one is a repeat */
static void rec_expect_producer(struct kunit *test, s32 next)
{
	struct fix_batch b = { .records = 1, .timestamp = 1, .producer_id = 5 };
	struct kbr_append append;

	b.sequence = next - 1;
	fix_reset(test->priv);
	KUNIT_ASSERT_TRUE(test, fix_add(test->priv, &b));
	KUNIT_EXPECT_EQ(test, fix_append(test->priv, &append), 0);
	KUNIT_EXPECT_TRUE(test, append.duplicate);
	b.sequence = next + 1;
	fix_reset(test->priv);
	KUNIT_ASSERT_TRUE(test, fix_add(test->priv, &b));
	KUNIT_EXPECT_EQ(test, fix_append(test->priv, &append), -EILSEQ);
}

/* What a crash leaves of partition.metadata while nothing was synced is made anew. */
static void rec_unfinished_metadata(struct kunit *test)
{
	static const char * const left[] = { "", "version: 0\ntopic_id: " };
	struct fix *fix = test->priv;
	loff_t whole = rec_size(test, PATH("partition.metadata"));
	unsigned int i;

	KUNIT_ASSERT_EQ(test, fix_close(fix), 0);
	for (i = 0; i < ARRAY_SIZE(left); i++) {
		kbr_dir_unlink(fix->dir, PATH("partition.metadata"));
		rec_write(test, PATH("partition.metadata"), left[i], strlen(left[i]), 0);
		KUNIT_EXPECT_EQ(test, fix_open(fix, false, 0, 0), 0);
		KUNIT_EXPECT_EQ(test, rec_size(test, PATH("partition.metadata")), whole);
		KUNIT_EXPECT_EQ(test, fix_close(fix), 0);
	}
}

static void rec_producers(struct kunit *test)
{
	struct fix *fix = test->priv;
	struct fix_batch b = { .records = 1, .timestamp = 1, .producer_id = 5, .value_len = 3000 };
	struct kbr_append append;
	int i;

	for (i = 0; i < 8; i++) {
		b.sequence = i;
		fix_reset(fix);
		KUNIT_ASSERT_TRUE(test, fix_add(fix, &b));
		KUNIT_ASSERT_EQ(test, fix_append(fix, &append), 0);
	}
	KUNIT_EXPECT_EQ(test, kbr_log_sync_now(&fix->log), 0);
	/* from a snapshot in the middle and the batches behind it */
	rec_crash(test);
	KUNIT_ASSERT_EQ(test, fix_open(fix, false, 600, 0), 0);
	rec_expect_producer(test, 8);
	/* from the one that closing takes */
	KUNIT_ASSERT_EQ(test, fix_close(fix), 0);
	KUNIT_ASSERT_EQ(test, fix_open(fix, true, 608, 0), 0);
	rec_expect_producer(test, 8);
	/* that one is damaged: an older one, and the batches */
	KUNIT_ASSERT_EQ(test, fix_close(fix), 0);
	KUNIT_ASSERT_EQ(test, kbr_ram_damage(fix->dir, PATH(SEG("0608") ".snapshot"), 20, 1), 0);
	KUNIT_ASSERT_EQ(test, fix_open(fix, true, 608, 0), 0);
	KUNIT_EXPECT_FALSE(test, fix_exists(fix, SEG("0608") ".snapshot"));
	rec_expect_producer(test, 8);
}

/* A snapshot whose sync failed stays in memory alone: no segment is removed for its sake. */
static void rec_lost_snapshot(struct kunit *test)
{
	struct fix *fix = test->priv;
	struct fix_batch b = { .records = 1, .timestamp = 1, .producer_id = 5 };
	struct kbr_append append;
	s64 end;
	int i;

	fix_reset(fix);
	KUNIT_ASSERT_TRUE(test, fix_add(fix, &b));
	KUNIT_ASSERT_EQ(test, fix_append(fix, &append), 0);
	for (i = 0; i < 60; i++)
		KUNIT_ASSERT_GE(test, fix_append_one(fix, 10, 100, 2000 + i), 0LL);
	end = kbr_log_end(&fix->log);
	KUNIT_ASSERT_EQ(test, kbr_log_sync_now(&fix->log), 0);
	KUNIT_ASSERT_EQ(test, kbr_log_set_start(&fix->log, end), 0);
	kbr_ram_fail(fix->dir, KBR_RAM_SYNC, 0, 1, -EIO, ".snapshot");
	KUNIT_EXPECT_EQ(test, kbr_log_retain(&fix->log, end, 9999), -EIO);
	KUNIT_EXPECT_GT(test, kbr_log_retain(&fix->log, end, 9999), 0);
	/* their files go now */
	KUNIT_EXPECT_EQ(test, kbr_log_retain(&fix->log, end, 9999 + 60000), 0);
	KUNIT_ASSERT_EQ(test, fix_crash(fix, 0), 0);
	KUNIT_ASSERT_EQ(test, fix_open(fix, false, 0, end), 0);
	rec_expect_producer(test, 1);
}

/* Nor does a start within the same boot believe it. */
static void rec_cached_snapshot(struct kunit *test)
{
	struct fix *fix = test->priv;
	struct fix_batch b = { .records = 1, .timestamp = 1, .producer_id = 5 };
	struct kbr_append append;

	fix_reset(fix);
	KUNIT_ASSERT_TRUE(test, fix_add(fix, &b));
	KUNIT_ASSERT_EQ(test, fix_append(fix, &append), 0);
	KUNIT_ASSERT_EQ(test, kbr_log_sync_now(&fix->log), 0);
	kbr_ram_fail(fix->dir, KBR_RAM_SYNC, 0, 1, -EIO, "0601.snapshot");
	KUNIT_EXPECT_EQ(test, fix_close(fix), -EIO);
	KUNIT_EXPECT_TRUE(test, fix_exists(fix, SEG("0601") ".snapshot"));
	KUNIT_ASSERT_EQ(test, fix_open(fix, false, 600, 0), 0);
	KUNIT_EXPECT_FALSE(test, fix_exists(fix, SEG("0601") ".snapshot"));
	rec_expect_producer(test, 1);
}

/* One record of producer 5, its first, at the end; and a snapshot that tells of it. */
static void rec_snapshot_of_one(struct kunit *test)
{
	struct fix *fix = test->priv;
	struct fix_batch b = { .records = 1, .timestamp = 1, .producer_id = 5 };
	struct kbr_append append;

	fix_reset(fix);
	KUNIT_ASSERT_TRUE(test, fix_add(fix, &b));
	KUNIT_ASSERT_EQ(test, fix_append(fix, &append), 0);
	KUNIT_ASSERT_EQ(test, append.base_offset, 600LL);
	KUNIT_ASSERT_EQ(test, fix_close(fix), 0);
	KUNIT_ASSERT_TRUE(test, fix_exists(fix, SEG("0601") ".snapshot"));
	KUNIT_ASSERT_EQ(test, fix_open(fix, true, 601, 0), 0);
}

/* The same record again: where the log says that it is, and whether it was there. */
static void rec_repeat(struct kunit *test, bool known, s64 offset)
{
	struct fix_batch b = { .records = 1, .timestamp = 1, .producer_id = 5 };
	struct kbr_append append;

	fix_reset(test->priv);
	KUNIT_ASSERT_TRUE(test, fix_add(test->priv, &b));
	KUNIT_ASSERT_EQ(test, fix_append(test->priv, &append), 0);
	KUNIT_EXPECT_EQ(test, append.duplicate, known);
	KUNIT_EXPECT_EQ(test, append.base_offset, offset);
}

/* A follower's log is cut, and goes on otherwise: no loss of power brings back what was told of the cut. */
static void rec_cut_snapshot(struct kunit *test)
{
	struct fix *fix = test->priv;

	rec_snapshot_of_one(test);
	KUNIT_ASSERT_EQ(test, kbr_log_truncate(&fix->log, 600), 0);
	KUNIT_ASSERT_EQ(test, fix_append_one(fix, 1, 10, 7), 600LL);
	rec_repeat(test, false, 601);
	KUNIT_ASSERT_EQ(test, kbr_log_sync_now(&fix->log), 0);
	KUNIT_ASSERT_EQ(test, fix_crash(fix, 0), 0);
	KUNIT_ASSERT_EQ(test, fix_open(fix, false, 600, 0), 0);
	KUNIT_ASSERT_EQ(test, kbr_log_end(&fix->log), 602LL);
	rec_repeat(test, true, 601);
}

/* Nor does a cut that failed, and was finished by the repair, leave it in memory. */
static void rec_cut_producers(struct kunit *test)
{
	struct fix *fix = test->priv;
	s64 lost;

	rec_snapshot_of_one(test);
	kbr_ram_fail(fix->dir, KBR_RAM_TRUNCATE, 0, 1, -EIO, ".log");
	KUNIT_ASSERT_EQ(test, kbr_log_truncate(&fix->log, 600), -EIO);
	/* nor a snapshot that is due meanwhile */
	fix->log.snapshot_behind = 16 << 20;
	kbr_log_checkpoint(&fix->log);
	KUNIT_ASSERT_EQ(test, kbr_log_repair(&fix->log, &lost), 0);
	KUNIT_ASSERT_EQ(test, fix_append_one(fix, 1, 10, 7), 600LL);
	rec_repeat(test, false, 601);
}

/* A cut that cannot read the producers leaves them to the repair. */
static void rec_cut_unread(struct kunit *test)
{
	struct fix *fix = test->priv;
	s64 lost;

	rec_snapshot_of_one(test);
	KUNIT_ASSERT_EQ(test, fix_append_one(fix, 1, 10, 7), 601LL);
	KUNIT_ASSERT_TRUE(test, kbr_ram_fail(fix->dir, KBR_RAM_LIST, 0, 1, -ENOMEM, FIX_NAME));
	KUNIT_EXPECT_EQ(test, kbr_log_truncate(&fix->log, 601), -ENOMEM);
	if (fix->log.stopped)
		KUNIT_ASSERT_EQ(test, kbr_log_repair(&fix->log, &lost), 0);
	rec_repeat(test, true, 600);
}

/* A log that begins anew knows no producers: what it was told of them was another log's. */
static void rec_restart_snapshot(struct kunit *test)
{
	struct fix *fix = test->priv;

	rec_snapshot_of_one(test);
	KUNIT_ASSERT_EQ(test, kbr_log_restart(&fix->log, 605), 0);
	KUNIT_EXPECT_FALSE(test, fix_exists(fix, SEG("0601") ".snapshot"));
	KUNIT_ASSERT_EQ(test, fix_crash(fix, 0), 0);
	KUNIT_ASSERT_EQ(test, fix_open(fix, false, 600, 605), 0);
	rec_repeat(test, false, 605);
}

/* there is no memory for a new segment: its empty @log stays behind, its @index was not made */
static void rec_fail_roll(struct kunit *test, const char *log, const char *index)
{
	struct fix *fix = test->priv;

	KUNIT_ASSERT_TRUE(test, kbr_ram_fail(fix->dir, KBR_RAM_OPEN, 0, 1, -ENOMEM, index));
	KUNIT_ASSERT_TRUE(test, kbr_ram_fail(fix->dir, KBR_RAM_UNLINK, 0, 0, -ENOMEM, NULL));
	KUNIT_EXPECT_EQ(test, fix_append_one(fix, 10, 1200, 2000), (s64)-ENOMEM);
	KUNIT_EXPECT_EQ(test, rec_size(test, log), (loff_t)0);
}

/* What a failed roll left hides nothing of what the segment before it is given then. */
static void rec_half_made_segment(struct kunit *test)
{
	struct fix *fix = test->priv;

	rec_fail_roll(test, PATH(SEG("0600") ".log"), SEG("0600") ".index");
	/* it has to go before anything is appended in its place */
	KUNIT_EXPECT_EQ(test, fix_append_one(fix, 10, 10, 2000), (s64)-ENOMEM);
	kbr_ram_heal(fix->dir);
	KUNIT_EXPECT_EQ(test, fix_append_one(fix, 10, 10, 2000), 600LL);
	KUNIT_EXPECT_FALSE(test, fix_exists(fix, SEG("0600") ".log"));
	/* or is made after all */
	rec_fail_roll(test, PATH(SEG("0610") ".log"), SEG("0610") ".index");
	kbr_ram_heal(fix->dir);
	KUNIT_EXPECT_EQ(test, fix_append_one(fix, 10, 1200, 2000), 610LL);
	KUNIT_EXPECT_EQ(test, fix_append_one(fix, 10, 10, 2000), 620LL);
	KUNIT_EXPECT_EQ(test, fix_walk(fix, FIX_BUF_SIZE), 630LL);
}

/* That it is gone may be lost with the power: each open tells it from a segment. */
static void rec_empty_segments(struct kunit *test)
{
	static const struct {
		s64 point;
		bool clean;
	} opens[] = { { 0 }, { 550 }, { 600 }, { 610 }, { 630 }, { 650 }, { 660 }, { 660, true } };
	struct fix *fix = test->priv;
	unsigned int i, late;

	/* two in the middle, and on every second round one at the end */
	KUNIT_ASSERT_EQ(test, fix_append_one(fix, 30, 10, 2000), 600LL);
	fix->config.segment_bytes = 4096;
	KUNIT_ASSERT_EQ(test, fix_append_one(fix, 20, 10, 2000), 630LL);
	KUNIT_ASSERT_EQ(test, fix_append_one(fix, 10, 10, 2000), 650LL);
	KUNIT_ASSERT_EQ(test, fix_close(fix), 0);
	for (i = 0; i < ARRAY_SIZE(opens); i++) {
		for (late = 0; late < 2; late++) {
			rec_write(test, PATH(SEG("0590") ".log"), "", 0, 0);
			rec_write(test, PATH(SEG("0610") ".log"), "", 0, 0);
			rec_write(test, PATH(SEG("0610") ".index"), "", 0, 0);
			if (late)
				rec_write(test, PATH(SEG("0650") ".log"), "", 0, 0);
			KUNIT_ASSERT_EQ(test, fix_open(fix, opens[i].clean, opens[i].point, 0), 0);
			KUNIT_EXPECT_EQ(test, kbr_log_end(&fix->log), 660LL);
			KUNIT_EXPECT_EQ(test, fix->report.cut_offset, -1LL);
			KUNIT_EXPECT_EQ(test, fix->report.damaged_offset, -1LL);
			KUNIT_EXPECT_EQ(test, fix->report.removed_segments, 0U);
			KUNIT_EXPECT_EQ(test, fix_walk(fix, FIX_BUF_SIZE), 660LL);
			KUNIT_EXPECT_FALSE(test, fix_exists(fix, SEG("0590") ".log"));
			KUNIT_EXPECT_FALSE(test, fix_exists(fix, SEG("0610") ".index"));
			KUNIT_EXPECT_FALSE(test, fix_exists(fix, SEG("0650") ".log"));
			KUNIT_ASSERT_EQ(test, fix_close(fix), 0);
		}
	}
}

/* Any byte of the directory may be wrong: the log opens or is refused, and reads end. */
static void rec_bit_rot(struct kunit *test)
{
	static const char * const files[] = {
		PATH(SEG("0560") ".log"), PATH(SEG("0420") ".log"), PATH(SEG("0560") ".index"),
		PATH(SEG("0560") ".timeindex"), PATH(SEG("0560") ".snapshot"),
		PATH(SEG("0420") ".index"), PATH("leader-epoch-checkpoint"),
		PATH("partition.metadata"),
	};
	struct fix *fix = test->priv;
	struct rnd_state rnd;
	unsigned int i;

	KUNIT_ASSERT_EQ(test, fix_close(fix), 0);
	prandom_seed_state(&rnd, 7);
	for (i = 0; i < 400; i++) {
		const char *path = files[prandom_u32_state(&rnd) % ARRAY_SIZE(files)];
		loff_t size = rec_size(test, path);
		s64 point = prandom_u32_state(&rnd) % 620, offset, found;
		struct kbr_log_pos pos = { };
		loff_t at;
		u8 mask;

		if (size <= 0)
			continue;
		at = prandom_u32_state(&rnd) % size;
		mask = 1U << prandom_u32_state(&rnd) % 8;
		kbr_ram_damage(fix->dir, path, at, mask);
		if (!fix_open(fix, i & 1, point, 0)) {
			fix_walk(fix, 4000);
			fix_find_time(fix, 1000 + point, S64_MAX, &offset, &found);
			pos.offset = point;
			fix_read(fix, &pos, S64_MAX, 4000);
			KUNIT_EXPECT_LE(test, kbr_log_start(&fix->log), kbr_log_end(&fix->log));
			kbr_log_abandon(&fix->log);
			fix->opened = false;
		}
		/* undone where it is still there: damage adds up only in what was rewritten */
		if (rec_size(test, path) > at)
			kbr_ram_damage(fix->dir, path, at, mask);
	}
}

/* No record was synced, but two segments were made: the log begins where the first of them did. */
static void rec_all_lost(struct kunit *test)
{
	struct fix *fix = fix_alloc(1);

	KUNIT_ASSERT_NOT_NULL(test, fix);
	KUNIT_ASSERT_EQ(test, fix_create(fix), 0);
	KUNIT_ASSERT_EQ(test, fix_append_one(fix, 5, 100, 1000), 0LL);
	KUNIT_ASSERT_EQ(test, kbr_log_roll(&fix->log, 0), 0);
	KUNIT_ASSERT_EQ(test, kbr_dir_sync(fix->dir, FIX_NAME), 0);
	KUNIT_ASSERT_EQ(test, fix_crash(fix, 0), 0);
	KUNIT_ASSERT_TRUE(test, fix_exists(fix, "00000000000000000005.log"));
	KUNIT_ASSERT_EQ(test, fix_open(fix, false, 0, 0), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_start(&fix->log), 0LL);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&fix->log), 0LL);
	fix_free(fix);
}

/*
 * The first segment lost its records. On the only replica the later ones are all that is left of the
 * log, so they stay. Where there are others, these have all of it: the log ends there, or is called
 * damaged if the records had been synced.
 */
static void rec_lost_first(struct kunit *test)
{
	static const struct {
		bool replica;
		bool clean;
		s64 point;
		s64 start;
		s64 begin;
		s64 end;
		s64 damaged;
	} opens[] = {
		/* last, since it removes what it cuts off */
		{ false, false, 600, 0, 140, 600, -1 },
		{ false, true, 600, 0, 140, 600, -1 },
		{ true, false, 600, 0, 0, 0, 0 },
		{ true, true, 600, 0, 0, 0, 0 },
		{ true, false, 70, 0, 0, 0, 0 },
		/* it was deleted up to there, and is left over */
		{ true, false, 600, 140, 140, 600, -1 },
		{ true, false, 0, 0, 0, 0, -1 },
	};
	struct fix *fix = test->priv;
	unsigned int i;

	KUNIT_ASSERT_EQ(test, fix_close(fix), 0);
	for (i = 0; i < ARRAY_SIZE(opens); i++) {
		rec_write(test, PATH(SEG("0000") ".log"), "", 0, 0);
		rec_truncate(test, PATH(SEG("0000") ".log"), 0);
		fix->replica = opens[i].replica;
		fix->config.compact = i & 1;
		KUNIT_ASSERT_EQ(test, fix_open(fix, opens[i].clean, opens[i].point, opens[i].start), 0);
		KUNIT_EXPECT_EQ_MSG(test, kbr_log_start(&fix->log), opens[i].begin, "%u", i);
		KUNIT_EXPECT_EQ_MSG(test, kbr_log_end(&fix->log), opens[i].end, "%u", i);
		KUNIT_EXPECT_EQ_MSG(test, fix->report.damaged_offset, opens[i].damaged, "%u", i);
		kbr_log_abandon(&fix->log);
		fix->opened = false;
	}
	KUNIT_EXPECT_FALSE(test, fix_exists(fix, SEG("0140") ".log"));
}

/*
 * A crash took all of the first segment, and left later ones. If the log began with those, a producer
 * that sends the lost records again would be told that they are duplicates.
 */
static void rec_unsynced_first(struct kunit *test)
{
	struct fix *fix = test->priv;
	int clean;

	KUNIT_ASSERT_EQ(test, fix_close(fix), 0);
	for (clean = 1; clean >= 0; clean--) {
		rec_write(test, PATH(SEG("0000") ".log"), "", 0, 0);
		rec_truncate(test, PATH(SEG("0000") ".log"), 0);
		KUNIT_ASSERT_EQ(test, fix_open(fix, clean, 0, 0), 0);
		KUNIT_EXPECT_EQ(test, kbr_log_start(&fix->log), clean ? 140LL : 0LL);
		KUNIT_EXPECT_EQ(test, kbr_log_end(&fix->log), clean ? 600LL : 0LL);
		KUNIT_EXPECT_EQ(test, fix->report.damaged_offset, -1LL);
		kbr_log_abandon(&fix->log);
		fix->opened = false;
	}
}

/* The first damage that the scrub finds, -1 none */
static s64 rec_scrub(struct kunit *test)
{
	struct kbr_log_damage damage = { .offset = -1 };
	struct kbr_log_pos pos = { };
	struct fix *fix = test->priv;

	while (pos.offset != S64_MAX && damage.offset < 0)
		KUNIT_ASSERT_EQ(test, kbr_log_scrub(&fix->log, &pos, 1 << 20, false, &damage), 0);
	return damage.offset;
}

/* Compaction leaves no gap between segments: one in a replica is damage, but not in Kafka's logs. */
static void rec_gap(struct kunit *test)
{
	struct fix *fix = test->priv;

	fix->config.compact = true;
	KUNIT_ASSERT_EQ(test, fix_close(fix), 0);
	/* the last batch before segment 560 is gone */
	rec_truncate(test, PATH(SEG("0420") ".log"), rec_size(test, PATH(SEG("0420") ".log")) / 14 * 13);
	KUNIT_ASSERT_EQ(test, fix_open(fix, false, 560, 0), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&fix->log), 600LL);
	KUNIT_EXPECT_EQ(test, rec_scrub(test), -1LL);
	rec_crash(test);
	fix->replica = true;
	/* a start that does not read so far back leaves it to the scrub */
	KUNIT_ASSERT_EQ(test, fix_open(fix, false, 600, 0), 0);
	KUNIT_EXPECT_EQ(test, rec_scrub(test), 550LL);
	rec_crash(test);
	KUNIT_ASSERT_EQ(test, fix_open(fix, false, 560, 0), 0);
	KUNIT_EXPECT_EQ(test, fix->report.damaged_offset, 550LL);
}

/* A compacted log may have gaps, but synced records at the end of a segment must not vanish. */
static void rec_gap_at_the_point(struct kunit *test)
{
	const char *path = PATH(SEG("0420") ".log");
	struct fix *fix = test->priv;

	fix->config.compact = true;
	rec_crash(test);
	/* The segment loses its last two batches, and the first of them was synced. */
	rec_truncate(test, path, rec_size(test, path) / 14 * 12);
	KUNIT_ASSERT_EQ(test, fix_open(fix, false, 550, 0), 0);
	KUNIT_EXPECT_EQ(test, fix->report.damaged_offset, 540LL);
	KUNIT_EXPECT_EQ(test, fix->report.cut_offset, -1LL);
	KUNIT_EXPECT_TRUE(test, fix_exists(fix, SEG("0560") ".log"));
}

static struct kunit_case rec_cases[] = {
	KUNIT_CASE(rec_clean),
	KUNIT_CASE(rec_reads_from_the_point_on),
	KUNIT_CASE(rec_torn_tail),
	KUNIT_CASE(rec_removes_what_follows_a_tear),
	KUNIT_CASE(rec_damage_below_the_point),
	KUNIT_CASE(rec_wrong_offsets),
	KUNIT_CASE(rec_gaps_on_full_disk),
	KUNIT_CASE(rec_marker_lies),
	KUNIT_CASE(rec_rebuilds_indexes),
	KUNIT_CASE(rec_unreadable),
	KUNIT_CASE(rec_wrong_times),
	KUNIT_CASE(rec_leftovers),
	KUNIT_CASE(rec_swap),
	KUNIT_CASE(rec_start_checkpoint),
	KUNIT_CASE(rec_epochs),
	KUNIT_CASE(rec_other_topic),
	KUNIT_CASE(rec_unfinished_metadata),
	KUNIT_CASE(rec_producers),
	KUNIT_CASE(rec_lost_snapshot),
	KUNIT_CASE(rec_cached_snapshot),
	KUNIT_CASE(rec_cut_snapshot),
	KUNIT_CASE(rec_cut_unread),
	KUNIT_CASE(rec_cut_producers),
	KUNIT_CASE(rec_restart_snapshot),
	KUNIT_CASE(rec_half_made_segment),
	KUNIT_CASE(rec_empty_segments),
	KUNIT_CASE(rec_bit_rot),
	KUNIT_CASE(rec_all_lost),
	KUNIT_CASE(rec_lost_first),
	KUNIT_CASE(rec_unsynced_first),
	KUNIT_CASE(rec_gap),
	KUNIT_CASE(rec_gap_at_the_point),
	{}
};

static struct kunit_suite rec_suite = {
	.name = "kbroker_recovery",
	.init = rec_init,
	.exit = rec_exit,
	.test_cases = rec_cases,
};

kunit_test_suite(rec_suite);
