// SPDX-License-Identifier: GPL-2.0-only
/*
 * Open devices, below the system calls: unfinished lines, positions that retention
 * overtakes, and losses that must be reported once, while the disk fails or the log start
 * moves at the critical moment. The selftests device_* test the system calls.
 */
#include <kunit/test.h>
#include <linux/kmemleak.h>
#include <linux/mman.h>
#include <linux/pid.h>
#include <linux/slab.h>
#include <linux/uaccess.h>
#include <linux/uio.h>

#include "broker/replica.h"
#include "chardev/ioctl.h"
#include "chardev/lines.h"
#include "chardev/member.h"
#include "chardev/pause.h"
#include "chardev/read.h"
#include "chardev/reader.h"
#include "chardev/reopen.h"
#include "chardev/write.h"
#include "chardev/writer.h"
#include "tests/lib/broker_test.h"
#include "chardev/async.h"
#include "chardev/open.h"
#include "ops/broker_ops.h"

#define KBR_CHARDEV_TEST_BUF	4096

/**
 * struct kbr_chardev_test - the fixture
 * @tb: a broker
 * @topic: topic "t"
 * @open: an open of its partition 0 or, if it has several, of "all"
 * @buf: what was read last, ended by a NUL
 */
struct kbr_chardev_test {
	struct kbr_test_broker *tb;
	struct kbr_topic *topic;
	struct kbr_open *open;
	char buf[KBR_CHARDEV_TEST_BUF];
};

static struct kbr_open *kbr_chardev_test_open(struct kunit *test, struct kbr_topic *topic)
{
	struct kbr_open *open = kunit_kzalloc(test, sizeof(*open), GFP_KERNEL);
	s32 partition = kbr_topic_partitions(topic) > 1 ? -1 : 0;

	KUNIT_ASSERT_NOT_NULL(test, open);
	if (!partition)
		open->part = kbr_topic_partition(topic, 0);
	kbr_open_init_writer(open);
	KUNIT_ASSERT_EQ(test, kbr_open_init_reader(open), 0);
	kbr_handle_add(&open->handle, topic, partition, FMODE_READ | FMODE_WRITE);
	return open;
}

static void kbr_chardev_test_close(struct kbr_open *open)
{
	kbr_handle_del(&open->handle);
	kbr_member_free(open->joined);
	kbr_open_destroy_reader(open);
	kbr_open_destroy_writer(open);
}

static struct kbr_chardev_test *kbr_chardev_test_begin(struct kunit *test, s32 partitions,
						       const char *config, const char *value)
{
	struct kbr_chardev_test *ct = kunit_kzalloc(test, sizeof(*ct), GFP_KERNEL);

	KUNIT_ASSERT_NOT_NULL(test, ct);
	ct->tb = kbr_test_init(test);
	KUNIT_ASSERT_EQ(test, kbr_test_start(ct->tb), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_create(ct->tb, "t", partitions, config, value), 0);
	ct->topic = kbr_test_topic(ct->tb, "t");
	KUNIT_ASSERT_NOT_NULL(test, ct->topic);
	ct->open = kbr_chardev_test_open(test, ct->topic);
	return ct;
}

static void kbr_chardev_test_end(struct kbr_chardev_test *ct)
{
	kbr_chardev_test_close(ct->open);
	kbr_topic_put(ct->topic);
	kbr_test_exit(ct->tb);
}

/* A write of lines as write(2) makes it; its acks are waited for unless @detached. */
static ssize_t kbr_chardev_test_write(struct kbr_chardev_test *ct, const char *text, bool detached)
{
	struct kvec vec = { .iov_base = (void *)text, .iov_len = strlen(text) };
	struct kbr_write write = { .nowait = detached, .detached = detached };
	struct kbr_open *open = ct->open;
	struct iov_iter from;
	ssize_t ret;
	int err;

	iov_iter_kvec(&from, ITER_SOURCE, &vec, 1, vec.iov_len);
	mutex_lock(&open->writer.lock);
	ret = kbr_lines_write(open, &from, &write);
	mutex_unlock(&open->writer.lock);
	if (ret <= 0)
		return ret;
	err = kbr_writer_settle(open, &write, false);
	if (err)
		kbr_writer_drop_pending(open, &write);
	return err ?: ret;
}

static int kbr_chardev_test_finish(struct kbr_chardev_test *ct)
{
	struct kbr_write write = { };
	int err;

	mutex_lock(&ct->open->writer.lock);
	err = kbr_lines_finish(ct->open, &write);
	mutex_unlock(&ct->open->writer.lock);
	return err ?: kbr_writer_sync(ct->open, true);
}

static ssize_t kbr_chardev_test_read(struct kbr_chardev_test *ct, struct kbr_open *open,
				     size_t size)
{
	struct kvec vec = { .iov_base = ct->buf, .iov_len = size };
	struct iov_iter to;
	ssize_t ret;

	iov_iter_kvec(&to, ITER_DEST, &vec, 1, size);
	ret = kbr_open_try_read(open, &to, false, false);
	ct->buf[max_t(ssize_t, ret, 0)] = '\0';
	return ret;
}

static void kbr_chardev_test_expect(struct kunit *test, struct kbr_chardev_test *ct,
				    const char *text)
{
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_read(ct, ct->open, sizeof(ct->buf) - 1),
			(ssize_t)strlen(text));
	KUNIT_EXPECT_STREQ(test, ct->buf, text);
}

/* L3, L4: what follows the last newline waits, and is completed or made a record. */
static void kbr_chardev_test_pending(struct kunit *test)
{
	struct kbr_chardev_test *ct = kbr_chardev_test_begin(test, 1, NULL, NULL);

	KUNIT_EXPECT_EQ(test, kbr_chardev_test_write(ct, "a", false), 1);
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_write(ct, "b", false), 1);
	KUNIT_EXPECT_EQ(test, ct->open->writer.pending, 2);
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_read(ct, ct->open, 10), -EAGAIN);
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_write(ct, "c\n\nd", false), 4);
	kbr_chardev_test_expect(test, ct, "abc\n\n");
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_finish(ct), 0);
	KUNIT_EXPECT_EQ(test, ct->open->writer.pending, 0);
	kbr_chardev_test_expect(test, ct, "d\n");
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_finish(ct), 0);
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_read(ct, ct->open, 10), -EAGAIN);
	kbr_chardev_test_end(ct);
}

/* A write that fails before its append leaves the unfinished line as it was. */
static void kbr_chardev_test_restored(struct kunit *test)
{
	struct kbr_chardev_test *ct = kbr_chardev_test_begin(test, 1, NULL, NULL);

	KUNIT_EXPECT_EQ(test, kbr_chardev_test_write(ct, "unfinished ", false), 11);
	KUNIT_ASSERT_TRUE(test, kbr_ram_fail(ct->tb->dir, KBR_RAM_WRITE, 0, 1, -ENOSPC, "t-0/"));
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_write(ct, "one\ntwo\nthree", false), -ENOSPC);
	KUNIT_EXPECT_EQ(test, ct->open->writer.pending, 11);
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_write(ct, "line\n", false), 5);
	kbr_chardev_test_expect(test, ct, "unfinished line\n");
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_write(ct, "kept", false), 4);
	KUNIT_ASSERT_TRUE(test, kbr_ram_fail(ct->tb->dir, KBR_RAM_WRITE, 0, 1, -ENOSPC, "t-0/"));
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_finish(ct), -ENOSPC);
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_finish(ct), 0);
	kbr_chardev_test_expect(test, ct, "kept\n");
	kbr_chardev_test_end(ct);
}

/* L5: the last close says whether the unfinished line is on the disk; if not, it is dropped. */
static void kbr_chardev_test_close_reports(struct kunit *test)
{
	struct kbr_chardev_test *ct = kbr_chardev_test_begin(test, 1, NULL, NULL);
	struct kbr_partition *part = ct->open->part;

	KUNIT_EXPECT_EQ(test, kbr_writer_close(ct->open), 0);
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_write(ct, "no room", false), 7);
	KUNIT_ASSERT_TRUE(test, kbr_ram_fail(ct->tb->dir, KBR_RAM_WRITE, 0, 1, -ENOSPC, "t-0/"));
	KUNIT_EXPECT_EQ(test, kbr_writer_close(ct->open), -ENOSPC);
	KUNIT_EXPECT_EQ(test, ct->open->writer.pending, 0);
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_write(ct, "no disk", false), 7);
	KUNIT_ASSERT_TRUE(test, kbr_ram_fail(ct->tb->dir, KBR_RAM_SYNC, 0, 1, -EIO, "t-0/"));
	KUNIT_EXPECT_EQ(test, kbr_writer_close(ct->open), -EIO);
	KUNIT_ASSERT_TRUE(test, kbr_test_wait_state(part, KBR_PARTITION_LEADER));
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_write(ct, "kept", false), 4);
	KUNIT_EXPECT_EQ(test, kbr_writer_close(ct->open), 0);
	KUNIT_EXPECT_EQ(test, kbr_log_synced(&part->log), kbr_log_end(&part->log));
	kbr_chardev_test_expect(test, ct, "kept\n");
	kbr_chardev_test_end(ct);
}

/* L3: an unfinished line is not taken if the disk is full: few programs look at what close() says. */
static void kbr_chardev_test_no_room(struct kunit *test)
{
	struct kbr_chardev_test *ct = kbr_chardev_test_begin(test, 1, NULL, NULL);
	u64 total, avail;

	KUNIT_EXPECT_EQ(test, kbr_chardev_test_write(ct, "before\n", false), 7);
	KUNIT_ASSERT_EQ(test, kbr_dir_stat_space(ct->tb->dir, &total, &avail), 0);
	/* little, and enough */
	kbr_ram_set_space(ct->tb->dir, total - avail + 4096);
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_write(ct, "fits", false), 4);
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_write(ct, "\n", false), 1);
	KUNIT_ASSERT_EQ(test, kbr_dir_stat_space(ct->tb->dir, &total, &avail), 0);
	kbr_ram_set_space(ct->tb->dir, total - avail);
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_write(ct, "x", false), -ENOSPC);
	KUNIT_EXPECT_EQ(test, ct->open->writer.pending, 0);
	kbr_ram_set_space(ct->tb->dir, 64 << 20);
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_write(ct, "after\n", false), 6);
	kbr_chardev_test_expect(test, ct, "before\nfits\nafter\n");
	kbr_chardev_test_end(ct);
}

/* W9: a write that fails after its append drops the line at its end, and no later one. */
static void kbr_chardev_test_failed_acks(struct kunit *test)
{
	struct kbr_chardev_test *ct = kbr_chardev_test_begin(test, 1, NULL, NULL);

	KUNIT_ASSERT_TRUE(test, kbr_ram_fail(ct->tb->dir, KBR_RAM_SYNC, 0, 1, -EIO, "t-0/"));
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_write(ct, "lost\nand this", false), -EIO);
	KUNIT_EXPECT_EQ(test, ct->open->writer.pending, 0);
	KUNIT_ASSERT_TRUE(test, kbr_test_wait_state(ct->open->part, KBR_PARTITION_LEADER));
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_write(ct, "whole\n", false), 6);
	kbr_chardev_test_expect(test, ct, "whole\n");
	kbr_chardev_test_end(ct);
}

/* L7: a line that becomes too long is dropped with what was kept of it. */
static void kbr_chardev_test_too_long(struct kunit *test)
{
	struct kbr_chardev_test *ct = kbr_chardev_test_begin(test, 1, "max.message.bytes", "200");
	char text[120];

	memset(text, 'x', sizeof(text) - 1);
	text[sizeof(text) - 1] = '\0';
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_write(ct, text, false), sizeof(text) - 1);
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_write(ct, text, false), -EMSGSIZE);
	KUNIT_EXPECT_EQ(test, ct->open->writer.pending, 0);
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_write(ct, "new\n", false), 4);
	kbr_chardev_test_expect(test, ct, "new\n");
	kbr_chardev_test_end(ct);
}

/* L6: a killed process loses the unfinished line that it wrote last, nobody else's. */
static void kbr_chardev_test_killed(struct kunit *test)
{
	struct kbr_chardev_test *ct = kbr_chardev_test_begin(test, 1, NULL, NULL);
	struct kbr_writer *writer = &ct->open->writer;

	KUNIT_EXPECT_EQ(test, kbr_chardev_test_write(ct, "of the living ", false), 14);
	WRITE_ONCE(writer->killed_tgid, task_tgid_nr(current) + 1);
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_write(ct, "goes on", false), 7);
	KUNIT_EXPECT_EQ(test, writer->killed_tgid, 0);
	WRITE_ONCE(writer->killed_tgid, task_tgid_nr(current));
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_write(ct, "another\n", false), 8);
	kbr_chardev_test_expect(test, ct, "another\n");
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_write(ct, "half", false), 4);
	WRITE_ONCE(writer->killed_tgid, task_tgid_nr(current));
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_finish(ct), 0);
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_read(ct, ct->open, 10), -EAGAIN);
	kbr_chardev_test_end(ct);
}

/* P9 to P11: the log start passes readers that are somewhere else each. */
static void kbr_chardev_test_overtaken(struct kunit *test)
{
	struct kbr_chardev_test *ct = kbr_chardev_test_begin(test, 1, NULL, NULL);
	struct kbr_open *record = kbr_chardev_test_open(test, ct->topic);
	struct kbr_open *batch = kbr_chardev_test_open(test, ct->topic);
	struct kbr_open *sought = kbr_chardev_test_open(test, ct->topic);
	struct kbr_open *fresh = kbr_chardev_test_open(test, ct->topic);
	const struct kbroker_record *got = (void *)ct->buf;
	ssize_t size;
	int i;

	record->handle.format = KBROKER_FORMAT_RECORD;
	batch->handle.format = KBROKER_FORMAT_BATCH;
	sought->handle.format = KBROKER_FORMAT_RECORD;
	fresh->handle.format = KBROKER_FORMAT_RECORD;
	for (i = 0; i < 6; i++) {
		snprintf(ct->buf, sizeof(ct->buf), "value %d\n", i);
		KUNIT_EXPECT_EQ(test, kbr_chardev_test_write(ct, ct->buf, false), 8);
	}
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_read(ct, ct->open, 3), 3);
	size = kbr_chardev_test_read(ct, record, KBR_CHARDEV_TEST_BUF - 1);
	KUNIT_EXPECT_EQ(test, size, (ssize_t)sizeof(*got) + 7);
	/* one batch fits, and not two */
	size = kbr_chardev_test_read(ct, batch, 100);
	KUNIT_EXPECT_GT(test, size, 0);
	mutex_lock(&sought->reader.lock);
	kbr_reader_seek(sought, 0, 2);
	mutex_unlock(&sought->reader.lock);

	KUNIT_ASSERT_EQ(test, kbr_test_delete_records(ct->tb, "t", 0, 4), 0);
	/* the line that was begun, the error, then what is there; 1 to 3 are missing */
	kbr_chardev_test_expect(test, ct, "ue 0\n");
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_read(ct, ct->open, 4000), -EPIPE);
	kbr_chardev_test_expect(test, ct, "value 4\nvalue 5\n");
	KUNIT_EXPECT_EQ(test, ct->open->handle.lost, 3);

	KUNIT_EXPECT_EQ(test, kbr_chardev_test_read(ct, record, 4000), -EPIPE);
	KUNIT_EXPECT_GT(test, kbr_chardev_test_read(ct, record, 4000), 0);
	KUNIT_EXPECT_EQ(test, got->offset, 4);
	KUNIT_EXPECT_EQ(test, record->handle.lost, 3);
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_read(ct, batch, 100), -EPIPE);
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_read(ct, batch, 100), size);
	KUNIT_EXPECT_EQ(test, READ_ONCE(batch->handle.positions[0]), 5);
	KUNIT_EXPECT_EQ(test, batch->handle.lost, 3);

	KUNIT_EXPECT_GT(test, kbr_chardev_test_read(ct, sought, 4000), 0);
	KUNIT_EXPECT_EQ(test, got->offset, 4);
	KUNIT_EXPECT_EQ(test, sought->handle.lost, 2);
	KUNIT_EXPECT_GT(test, kbr_chardev_test_read(ct, fresh, 4000), 0);
	KUNIT_EXPECT_EQ(test, got->offset, 4);
	KUNIT_EXPECT_EQ(test, fresh->handle.lost, 0);
	kbr_chardev_test_close(record);
	kbr_chardev_test_close(batch);
	kbr_chardev_test_close(sought);
	kbr_chardev_test_close(fresh);
	kbr_chardev_test_end(ct);
}

/* W5 on "all": one partition's loss is told by fsync, once, whatever the others say. */
static void kbr_chardev_test_loss(struct kunit *test)
{
	struct kbr_chardev_test *ct = kbr_chardev_test_begin(test, 2, NULL, NULL);
	struct kbr_partition *first = kbr_topic_partition(ct->topic, 0);
	struct kbr_open *open = ct->open;

	KUNIT_ASSERT_TRUE(test, kbr_ram_fail(ct->tb->dir, KBR_RAM_SYNC, 0, 1, -EIO, "t-0/"));
	open->writer.target = 0;
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_write(ct, "lost\n", true), 5);
	open->writer.target = 1;
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_write(ct, "kept\n", true), 5);
	KUNIT_EXPECT_EQ(test, kbr_writer_sync(open, true), -EIO);
	KUNIT_EXPECT_EQ(test, kbr_partition_hw(kbr_topic_partition(ct->topic, 1)), 1);
	KUNIT_ASSERT_TRUE(test, kbr_test_wait_state(first, KBR_PARTITION_LEADER));
	KUNIT_EXPECT_EQ(test, kbr_writer_sync(open, true), 0);
	mutex_lock(&open->writer.lock);
	KUNIT_EXPECT_EQ(test, kbr_writer_check(open), 0);
	KUNIT_EXPECT_EQ(test, kbr_writer_end(open, 0), -1);
	KUNIT_EXPECT_EQ(test, kbr_writer_end(open, 1), 1);
	mutex_unlock(&open->writer.lock);
	kbr_chardev_test_end(ct);
}

/* D4: a pipe's write leaves no gap, even if a sync fails between its check and its append. */
static void kbr_chardev_test_pipe_gap(struct kunit *test)
{
	struct kbr_chardev_test *ct = kbr_chardev_test_begin(test, 1, NULL, NULL);
	struct kbr_open *open = ct->open;

	open->writer.pipe = true;
	KUNIT_ASSERT_TRUE(test, kbr_ram_fail(ct->tb->dir, KBR_RAM_SYNC, 0, 1, -EIO, "t-0/"));
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_write(ct, "lost\n", true), 5);
	KUNIT_EXPECT_EQ(test, kbr_partition_sync(open->part, 1, 0), -EIO);
	KUNIT_ASSERT_TRUE(test, kbr_test_wait_state(open->part, KBR_PARTITION_LEADER));
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_write(ct, "later\n", true), -EIO);
	KUNIT_EXPECT_EQ(test, kbr_writer_sync(open, false), -EIO);
	KUNIT_EXPECT_EQ(test, kbr_writer_sync(open, true), -EIO);
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_write(ct, "later\n", true), -EIO);
	KUNIT_EXPECT_EQ(test, kbr_log_end(&open->part->log), 0);
	kbr_chardev_test_end(ct);
}

/* While a lost log is dropped there is none: no error to readers, whom the leader serves. */
static void kbr_chardev_test_dropped(struct kunit *test)
{
	struct kbr_chardev_test *ct = kbr_chardev_test_begin(test, 1, NULL, NULL);
	struct kbr_partition *part = kbr_topic_partition(ct->topic, 0);

	KUNIT_EXPECT_EQ(test, kbr_chardev_test_write(ct, "value\n", false), 6);
	KUNIT_ASSERT_EQ(test, kbr_replica_alloc(part), 0);
	WRITE_ONCE(part->replicas->role, KBROKER_REPLICA_ROLE_FOLLOWER);
	WRITE_ONCE(part->opened, false);
	WRITE_ONCE(part->state, KBR_PARTITION_REMOTE);
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_read(ct, ct->open, 10), -EAGAIN);
	KUNIT_EXPECT_FALSE(test, kbr_reader_ready(ct->open));
	WRITE_ONCE(part->state, KBR_PARTITION_FOLLOWER);
	WRITE_ONCE(part->opened, true);
	kbr_chardev_test_expect(test, ct, "value\n");
	kbr_reader_forget_remote(ct->open);
	kbr_chardev_test_end(ct);
}

/* A request of io_uring, and what completed it */
struct kbr_chardev_test_iocb {
	struct kiocb iocb;
	unsigned int completions;
	long ret;
};

static void kbr_chardev_test_complete(struct kiocb *iocb, long ret)
{
	struct kbr_chardev_test_iocb *req = container_of(iocb, struct kbr_chardev_test_iocb, iocb);

	req->completions++;
	req->ret = ret;
}

/* The deadline passes while a wake-up completes the request: nothing is freed under it. */
static void kbr_chardev_test_async_deadline(struct kunit *test)
{
	struct kbr_chardev_test *ct = kbr_chardev_test_begin(test, 1, NULL, NULL);
	struct kbr_chardev_test_iocb req = { .iocb.ki_complete = kbr_chardev_test_complete };
	struct kvec vec = { .iov_base = "value\n", .iov_len = 6 };
	struct wait_queue_head *queue = &ct->open->part->wait;
	struct kbr_write write = {};
	struct kbr_async *async;
	struct iov_iter from;

	/* the acks come after all of this */
	kbr_ram_hold_syncs(ct->tb->dir, true);
	iov_iter_kvec(&from, ITER_SOURCE, &vec, 1, vec.iov_len);
	mutex_lock(&ct->open->writer.lock);
	KUNIT_EXPECT_EQ(test, kbr_lines_write(ct->open, &from, &write), 6);
	mutex_unlock(&ct->open->writer.lock);
	async = kbr_async_alloc(ct->open, &req.iocb);
	KUNIT_ASSERT_NOT_NULL(test, async);
	KUNIT_ASSERT_EQ(test, kbr_async_start(async, &write, 6), -EIOCBQUEUED);

	KUNIT_EXPECT_TRUE(test, kbr_async_claim(async));
	flush_delayed_work(&async->work);
	KUNIT_EXPECT_EQ(test, req.completions, 0);
	spin_lock_irq(&queue->lock);
	kbr_async_acked(async);
	spin_unlock_irq(&queue->lock);
	KUNIT_EXPECT_EQ(test, req.completions, 1);
	KUNIT_EXPECT_EQ(test, req.ret, 6L);
	KUNIT_EXPECT_TRUE(test, list_empty(&queue->head));
	kbr_ram_hold_syncs(ct->tb->dir, false);
	kbr_chardev_test_end(ct);
}

/* Stop the broker while a write waits for the disk, which then answers @err; what the write returns. */
static long kbr_chardev_test_stop_during(struct kunit *test, struct kbr_chardev_test *ct, int err)
{
	struct kbr_chardev_test_iocb req = { .iocb.ki_complete = kbr_chardev_test_complete };
	struct kvec vec = { .iov_base = "value\n", .iov_len = 6 };
	struct kbr_write write = {};
	struct kbr_async *async;
	struct iov_iter from;
	unsigned int ms;
	u32 op = 0;

	if (err)
		kbr_ram_fail(ct->tb->dir, KBR_RAM_SYNC, 0, 1, err, "t-0/");
	kbr_ram_hold_syncs(ct->tb->dir, true);
	iov_iter_kvec(&from, ITER_SOURCE, &vec, 1, vec.iov_len);
	mutex_lock(&ct->open->writer.lock);
	KUNIT_EXPECT_EQ(test, kbr_lines_write(ct->open, &from, &write), 6);
	mutex_unlock(&ct->open->writer.lock);
	async = kbr_async_alloc(ct->open, &req.iocb);
	KUNIT_ASSERT_NOT_NULL(test, async);
	KUNIT_ASSERT_EQ(test, kbr_async_start(async, &write, 6), -EIOCBQUEUED);

	KUNIT_EXPECT_EQ(test, kbr_broker_stop(ct->tb->knet, KBR_STOP_NOW, 0, &op, NULL), 0);
	for (ms = 0; ms < KBR_TEST_PATIENCE_MS && !kbr_topic_gone(ct->topic); ms += 20)
		msleep(20);
	KUNIT_EXPECT_EQ(test, kbr_partition_acked(write.part, write.last, write.failures), 0);
	kbr_ram_hold_syncs(ct->tb->dir, false);
	KUNIT_EXPECT_EQ(test, kbr_test_wait_op(ct->tb, 0, op), err);
	for (ms = 0; ms < KBR_TEST_PATIENCE_MS && !READ_ONCE(req.completions); ms += 20)
		msleep(20);
	KUNIT_EXPECT_EQ(test, req.completions, 1);
	return req.ret;
}

/* W9a: the last sync of a stop decides about a write that waits. */
static void kbr_chardev_test_stop_stores(struct kunit *test)
{
	struct kbr_chardev_test *ct = kbr_chardev_test_begin(test, 1, NULL, NULL);
	struct kbr_topic *topic;
	char value[16];

	KUNIT_EXPECT_EQ(test, kbr_chardev_test_stop_during(test, ct, 0), 6L);
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_write(ct, "late\n", false), -ENODEV);
	KUNIT_ASSERT_EQ(test, kbr_test_start(ct->tb), 0);
	topic = kbr_test_topic(ct->tb, "t");
	KUNIT_EXPECT_EQ(test, kbr_partition_hw(kbr_topic_partition(topic, 0)), 1);
	KUNIT_EXPECT_EQ(test, kbr_test_read(kbr_topic_partition(topic, 0), 0, value, sizeof(value)), 0);
	KUNIT_EXPECT_STREQ(test, value, "value");
	kbr_topic_put(topic);
	kbr_chardev_test_end(ct);
}

static void kbr_chardev_test_stop_fails(struct kunit *test)
{
	struct kbr_chardev_test *ct = kbr_chardev_test_begin(test, 1, NULL, NULL);

	KUNIT_EXPECT_EQ(test, kbr_chardev_test_stop_during(test, ct, -EIO), (long)-EIO);
	kbr_chardev_test_end(ct);
}

static int kbr_chardev_test_reopen(struct kbr_open *open)
{
	struct kbr_topic *topic = kbr_open_successor(open);
	int err;

	if (IS_ERR_OR_NULL(topic))
		return -ENODEV;
	err = kbr_reopen_move(open, topic);
	kbr_topic_put(topic);
	return err;
}

/* W5: a clean stop does not bring back what was lost before. */
static void kbr_chardev_test_restart_lost(struct kunit *test)
{
	struct kbr_chardev_test *ct = kbr_chardev_test_begin(test, 1, NULL, NULL);
	struct kbr_open *open = ct->open;

	ct->open->handle.mode = FMODE_WRITE;
	kbr_ram_fail(ct->tb->dir, KBR_RAM_SYNC, 0, 1, -EIO, "t-0/");
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_write(ct, "lost\n", true), 5);
	KUNIT_EXPECT_EQ(test, kbr_partition_sync(ct->open->part, 1, 0), -EIO);
	KUNIT_ASSERT_TRUE(test, kbr_test_wait_state(ct->open->part, KBR_PARTITION_LEADER));
	kbr_test_stop(ct->tb);
	KUNIT_ASSERT_EQ(test, kbr_test_start(ct->tb), 0);
	KUNIT_ASSERT_EQ(test, kbr_chardev_test_reopen(open), 0);
	KUNIT_EXPECT_TRUE(test, kbr_open_topic(open)->broker->clean);
	mutex_lock(&open->writer.lock);
	KUNIT_EXPECT_EQ(test, kbr_writer_check(open), -EIO);
	KUNIT_EXPECT_EQ(test, kbr_writer_check(open), 0);
	mutex_unlock(&open->writer.lock);
	kbr_chardev_test_end(ct);
}

/* P12: what only writes goes on after a restart, with its unfinished line; not in another topic of the name. */
static void kbr_chardev_test_restart(struct kunit *test)
{
	struct kbr_chardev_test *ct = kbr_chardev_test_begin(test, 1, NULL, NULL);
	struct kbr_open *open = ct->open;
	struct kbr_topic *topic;
	char value[16];

	open->handle.mode = FMODE_WRITE;
	open->writer.acks = KBR_ACKS_LEADER;
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_write(ct, "one\nbeg", false), 7);
	kbr_test_stop(ct->tb);
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_reopen(open), -ENODEV);
	/* as a close() that meets the stop */
	KUNIT_EXPECT_EQ(test, kbr_writer_close(open), -ENODEV);
	KUNIT_ASSERT_EQ(test, kbr_test_start(ct->tb), 0);
	KUNIT_ASSERT_EQ(test, kbr_chardev_test_reopen(open), 0);
	KUNIT_EXPECT_EQ(test, open->writer.acks, KBR_ACKS_LEADER);
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_write(ct, "un\n", false), 3);
	topic = kbr_test_topic(ct->tb, "t");
	KUNIT_ASSERT_EQ(test, kbr_partition_sync(kbr_topic_partition(topic, 0), 2, 0), 0);
	KUNIT_EXPECT_EQ(test, kbr_test_read(kbr_topic_partition(topic, 0), 1, value, sizeof(value)), 1);
	KUNIT_EXPECT_STREQ(test, value, "begun");
	kbr_topic_put(topic);

	KUNIT_ASSERT_EQ(test, kbr_test_delete(ct->tb, "t"), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_create(ct->tb, "t", 1, NULL, NULL), 0);
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_reopen(open), -ENODEV);
	kbr_test_stop(ct->tb);
	KUNIT_ASSERT_EQ(test, kbr_test_start(ct->tb), 0);
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_reopen(open), -ENODEV);
	kbr_chardev_test_end(ct);
}

static u64 kbr_chardev_test_latency(const struct kbr_chardev_test *ct, unsigned int api)
{
	const struct kbr_latency *latency = &ct->topic->latency[api];
	u64 sum = 0;
	unsigned int i;

	for (i = 0; i < KBR_LATENCY_COUNTS; i++)
		sum += kbr_latency_read(latency, i);
	return sum;
}

/* Writes count when they are acknowledged, reads when they get records. */
static void kbr_chardev_test_latencies(struct kunit *test)
{
	struct kbr_chardev_test *ct = kbr_chardev_test_begin(test, 1, NULL, NULL);

	KUNIT_EXPECT_EQ(test, kbr_chardev_test_read(ct, ct->open, 10), -EAGAIN);
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_write(ct, "unfinished", false), 10);
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_latency(ct, KBR_API_PRODUCE), 0);
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_write(ct, " line\n", false), 6);
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_write(ct, "two\nlines\n", true), 10);
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_latency(ct, KBR_API_PRODUCE), 2);
	KUNIT_ASSERT_TRUE(test, kbr_ram_fail(ct->tb->dir, KBR_RAM_WRITE, 0, 1, -ENOSPC, "t-0/"));
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_write(ct, "lost\n", false), -ENOSPC);
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_latency(ct, KBR_API_PRODUCE), 2);
	KUNIT_EXPECT_EQ(test, kbr_chardev_test_latency(ct, KBR_API_FETCH), 0);
	KUNIT_EXPECT_GT(test, kbr_chardev_test_read(ct, ct->open, 100), 0);
	KUNIT_EXPECT_GT(test, kbr_chardev_test_latency(ct, KBR_API_FETCH), 0);
	kbr_chardev_test_end(ct);
}

/**
 * struct kbr_chardev_race - a join that gets the reader's lock just before another call
 * @open: of "all"
 * @hold: holds that lock until both wait for it
 * @join: joins a group
 * @err: its result
 */
struct kbr_chardev_race {
	struct kbr_open *open;
	struct work_struct hold;
	struct work_struct join;
	int err;
};

static const struct kbr_str kbr_chardev_race_group = { .at = "g", .len = 1 };

static size_t kbr_chardev_race_waiters(struct kbr_chardev_race *race)
{
	struct mutex *lock = &race->open->reader.lock;
	size_t count;

	raw_spin_lock(&lock->wait_lock);
	count = list_count_nodes(&lock->wait_list);
	raw_spin_unlock(&lock->wait_lock);
	return count;
}

static void kbr_chardev_race_hold(struct work_struct *work)
{
	struct kbr_chardev_race *race = container_of(work, struct kbr_chardev_race, hold);

	mutex_lock(&race->open->reader.lock);
	queue_work(system_unbound_wq, &race->join);
	kbr_test_until(kbr_chardev_race_waiters(race) == 2);
	mutex_unlock(&race->open->reader.lock);
}

static void kbr_chardev_race_join(struct work_struct *work)
{
	struct kbr_chardev_race *race = container_of(work, struct kbr_chardev_race, join);

	race->err = kbr_member_join(race->open, NULL, &kbr_chardev_race_group);
}

/* An open joins a group while GET_POSITION waits: the answer is the group's, also for another member's partition. */
static void kbr_chardev_test_position_joined(struct kunit *test)
{
	struct kbr_chardev_test *ct = kbr_chardev_test_begin(test, 4, NULL, NULL);
	struct kbr_chardev_race race = { .open = kbr_chardev_test_open(test, ct->topic) };
	struct file *file = kunit_kzalloc(test, sizeof(*file), GFP_KERNEL);
	unsigned long user = kunit_vm_mmap(test, NULL, 0, PAGE_SIZE, PROT_READ | PROT_WRITE,
					   MAP_ANONYMOUS | MAP_PRIVATE, 0);
	struct kbroker_position pos = { .partition = 3 };

	KUNIT_ASSERT_TRUE(test, file && user && !IS_ERR_VALUE(user));
	/* KUnit never frees the address space that it has made for this. */
	kmemleak_not_leak(current->mm);
	KUNIT_ASSERT_EQ(test, copy_to_user((void __user *)user, &pos, sizeof(pos)), 0);
	file->private_data = race.open;
	KUNIT_ASSERT_EQ(test, kbr_test_produce(kbr_topic_partition(ct->topic, 3), "x", KBR_ACKS_ALL), 0);
	KUNIT_ASSERT_EQ(test, kbr_test_delete_records(ct->tb, "t", 3, 1), 0);
	KUNIT_ASSERT_EQ(test, kbr_member_join(ct->open, NULL, &kbr_chardev_race_group), 0);
	INIT_WORK_ONSTACK(&race.hold, kbr_chardev_race_hold);
	INIT_WORK_ONSTACK(&race.join, kbr_chardev_race_join);
	queue_work(system_unbound_wq, &race.hold);
	KUNIT_EXPECT_TRUE(test, kbr_test_until(kbr_chardev_race_waiters(&race)));
	KUNIT_EXPECT_EQ(test, kbr_open_ioctl(file, KBROKER_IOC_GET_POSITION, user), 0);
	flush_work(&race.hold);
	flush_work(&race.join);
	destroy_work_on_stack(&race.hold);
	destroy_work_on_stack(&race.join);
	KUNIT_EXPECT_EQ(test, race.err, 0);
	KUNIT_EXPECT_EQ(test, copy_from_user(&pos, (void __user *)user, sizeof(pos)), 0);
	KUNIT_EXPECT_EQ(test, pos.position, 1);
	kbr_chardev_test_close(race.open);
	kbr_chardev_test_end(ct);
}

static struct kunit_case kbr_chardev_cases[] = {
	KUNIT_CASE(kbr_chardev_test_position_joined),
	KUNIT_CASE(kbr_chardev_test_pending),
	KUNIT_CASE(kbr_chardev_test_restored),
	KUNIT_CASE(kbr_chardev_test_close_reports),
	KUNIT_CASE(kbr_chardev_test_no_room),
	KUNIT_CASE(kbr_chardev_test_failed_acks),
	KUNIT_CASE(kbr_chardev_test_too_long),
	KUNIT_CASE(kbr_chardev_test_killed),
	KUNIT_CASE(kbr_chardev_test_overtaken),
	KUNIT_CASE(kbr_chardev_test_loss),
	KUNIT_CASE(kbr_chardev_test_pipe_gap),
	KUNIT_CASE(kbr_chardev_test_dropped),
	KUNIT_CASE(kbr_chardev_test_async_deadline),
	KUNIT_CASE(kbr_chardev_test_stop_stores),
	KUNIT_CASE(kbr_chardev_test_stop_fails),
	KUNIT_CASE(kbr_chardev_test_restart_lost),
	KUNIT_CASE(kbr_chardev_test_restart),
	KUNIT_CASE(kbr_chardev_test_latencies),
	{ }
};

static struct kunit_suite kbr_chardev_suite = {
	.name = "kbroker_chardev",
	.exit = kbr_test_cleanup,
	.test_cases = kbr_chardev_cases,
};

kunit_test_suite(kbr_chardev_suite);
