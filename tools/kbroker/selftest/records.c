// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Writing and comparing records. Partition and offset determine the value of each, so that nothing has to be
 * remembered. The kernel computes the checksums of lines, and libkbroker those of batches; each verifies the other's.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <kbroker/batch.h>
#include <kbroker/consumer.h>
#include <kbroker/member.h>
#include <linux/kbroker.h>

#include "bench/kafka_client.h"
#include "selftest/selftest.h"

/* More than the largest pages hold */
#define VALUE_MAX	70000
#define BATCH_RECORDS	16
#define BATCH_BYTES	(2 * VALUE_MAX)
#define CODECS		(KBROKER_CODEC_ZSTD + 1)
/* More than a partition has, so that no reply ends within a batch */
#define FETCH_BYTES	(8 << 20)

static const struct kb_address listener = { "127.0.0.1", KB_TEST_PORT };

/* Letters, in all short lengths and a few long ones; returns the length. */
static size_t make_value(int partition, int64_t offset, char value[VALUE_MAX])
{
	uint32_t state = (uint32_t)offset * KB_TEST_PARTITIONS + (uint32_t)partition;
	size_t len = offset % 64 == 63 ? VALUE_MAX - state % 4096 : offset % 16 == 7 ? 500 + state : 1 + state % 200;
	size_t i;

	for (i = 0; i < len; i++) {
		state = state * 1664525 + 1013904223;
		value[i] = (char)('a' + (state >> 28));
	}
	return len;
}

/* The records from @offset on, to be freed */
static char *make_batch(int partition, int64_t offset, int codec, size_t *len)
{
	struct kbroker_message message = KBROKER_MESSAGE_INIT;
	char *value = kb_alloc(VALUE_MAX), *copy;
	struct kbroker_batch *batch = NULL;
	const void *data;
	int i, err;

	message.value = value;
	err = kbroker_batch_new(&batch, BATCH_BYTES, codec, KBROKER_LEVEL_DEFAULT);
	for (i = 0; !err && i < BATCH_RECORDS; i++) {
		message.value_len = make_value(partition, offset + i, value);
		err = kbroker_batch_add(batch, &message);
	}
	/* Only a lack of memory can cause it. */
	if (err || kbroker_batch_finish(batch, &data, len))
		abort();
	copy = memcpy(kb_alloc(*len), data, *len);
	kbroker_batch_free(batch);
	free(value);
	return copy;
}

/* A descriptor, or -1 (reported) */
static int open_device(const struct kb_test_node *node, int partition, int flags, uint32_t format)
{
	char *path = kb_asprintf("%s/" KB_TEST_TOPIC "/%d", node->devices, partition);
	int fd = open(path, flags | O_CLOEXEC);

	if (fd < 0 || ioctl(fd, KBROKER_IOC_SET_FORMAT, &format)) {
		kb_fail_errno(errno, "cannot open %s", path);
		fd = -1;
	}
	free(path);
	return fd;
}

/* ---- writing ---- */

/**
 * struct writer - the thread of one partition; they run together, so that they share syncs
 * @thread: the thread
 * @fd: its device
 * @partition: its partition
 * @offset: of its next record
 * @end: where it stops
 * @lines: it writes lines; else batches, with each codec in turn
 * @err: result, an errno
 */
struct writer {
	pthread_t thread;
	int fd;
	int partition;
	int64_t offset;
	int64_t end;
	bool lines;
	int err;
};

static void *write_records(void *arg)
{
	struct writer *writer = arg;
	ssize_t done;
	size_t len;
	char *data;
	int n;

	for (n = 0; writer->offset < writer->end && !writer->err; n++) {
		if (writer->lines) {
			data = kb_alloc(VALUE_MAX + 1);
			len = make_value(writer->partition, writer->offset, data);
			data[len++] = '\n';
		} else {
			data = make_batch(writer->partition, writer->offset, n % CODECS, &len);
		}
		done = write(writer->fd, data, len);
		if (done == (ssize_t)len)
			writer->offset += writer->lines ? 1 : BATCH_RECORDS;
		else
			writer->err = done < 0 ? errno : EIO;
		free(data);
	}
	return NULL;
}

static int write_all(struct kb_test *test, const struct kb_test_node *node, int count, bool lines)
{
	struct writer writers[KB_TEST_PARTITIONS], *writer;
	int64_t end = test->end + count;
	int i, ret = KB_OK;

	kb_test_doing(test, "writing %s to the devices of node %d", lines ? "lines" : "batches", node->id);
	for (i = 0; i < KB_TEST_PARTITIONS; i++) {
		writer = &writers[i];
		*writer = (struct writer){ .partition = i, .offset = test->end, .end = end, .lines = lines };
		writer->fd = open_device(node, i, O_WRONLY, lines ? KBROKER_FORMAT_LINES : KBROKER_FORMAT_BATCH);
		if (writer->fd >= 0 && pthread_create(&writer->thread, NULL, write_records, writer))
			writer->fd = -kb_fail(EAGAIN, NULL, "cannot start a thread");
		if (writer->fd < 0) {
			ret = KB_REFUSED;
			break;
		}
	}
	while (i--) {
		pthread_join(writers[i].thread, NULL);
		close(writers[i].fd);
		if (writers[i].err && ret == KB_OK)
			ret = kb_fail_errno(writers[i].err,
					    "cannot write offset %" PRId64 " of partition %d at node %d",
					    writers[i].offset, i, node->id);
	}
	test->end = end;
	return ret;
}

/** kb_test_write_lines() - write @count lines to each partition, with a sync each */
int kb_test_write_lines(struct kb_test *test, const struct kb_test_node *node, int count)
{
	return write_all(test, node, count, true);
}

/** kb_test_write_batches() - write a batch with each codec to each partition */
int kb_test_write_batches(struct kb_test *test, const struct kb_test_node *node)
{
	return write_all(test, node, CODECS * BATCH_RECORDS, false);
}

/** kb_test_write_damaged() - see that a batch with one wrong bit in a value is refused */
int kb_test_write_damaged(struct kb_test *test, const struct kb_test_node *node)
{
	int fd = open_device(node, 0, O_WRONLY, KBROKER_FORMAT_BATCH), err;
	size_t len;
	char *batch;

	if (fd < 0)
		return KB_REFUSED;
	batch = make_batch(0, test->end, KBROKER_CODEC_NONE, &len);
	batch[len - 2] ^= 1;
	err = write(fd, batch, len) < 0 ? errno : 0;
	free(batch);
	close(fd);
	if (err == EBADMSG)
		return KB_OK;
	return kb_fail(err, NULL, "a batch with a wrong checksum was not refused as such: %s", strerror(err));
}

/** kb_test_write_torn() - append half a batch to the file @segment, as a power cut may */
int kb_test_write_torn(struct kb_test *test, const char *segment)
{
	int fd = open(segment, O_WRONLY | O_APPEND | O_CLOEXEC), ret = KB_OK;
	size_t len;
	char *batch = make_batch(0, test->end, KBROKER_CODEC_NONE, &len);

	if (fd < 0 || write(fd, batch, len / 2) < 0)
		ret = kb_fail(errno, NULL, "cannot write to %s: %s", segment, strerror(errno));
	if (fd >= 0)
		close(fd);
	free(batch);
	return ret;
}

/* Send a Produce or a Fetch. On success @body is behind the partition's error code, and @reply is to be freed. */
static int ask(struct kbr_wire_writer *request, bool fetch, uint8_t **reply, struct kbr_wire_reader *body)
{
	char name[32];
	int16_t code;

	if (kb_kafka_ask(&listener, request, reply, body))
		return KB_REFUSED;
	code = kb_kafka_get_code(body, fetch);
	if (!code && !body->bad)
		return KB_OK;
	free(*reply);
	return kb_fail(0, NULL, "a %s request failed: %s", fetch ? "Fetch" : "Produce",
		       body->bad ? "the reply is malformed" : kb_kafka_error(code, name));
}

/** kb_test_produce() - as kb_test_write_batches(), but through the listener of this network namespace */
int kb_test_produce(struct kb_test *test)
{
	struct kbr_wire_writer request;
	struct kbr_wire_reader body;
	int codec, partition;
	uint8_t *reply;
	char *batch;
	size_t len;

	kb_test_doing(test, "producing as a Kafka client");
	for (codec = 0; codec < CODECS; codec++, test->end += BATCH_RECORDS) {
		for (partition = 0; partition < KB_TEST_PARTITIONS; partition++) {
			batch = make_batch(partition, test->end, codec, &len);
			kb_kafka_put_produce(&request, KB_TEST_TOPIC, partition, batch, len);
			free(batch);
			if (ask(&request, false, &reply, &body))
				return KB_REFUSED;
			free(reply);
		}
	}
	return KB_OK;
}

/* ---- reading ---- */

/* @got: what the library has returned for @message. @next: the offset that each partition is at. */
static int compare(const struct kb_test *test, int got, const struct kbroker_message *message, int64_t *next)
{
	static char value[VALUE_MAX];
	int partition = message->partition;
	const char *fault = NULL;

	if (got != 1)
		fault = got ? kb_errno_cause(got) : "records are missing";
	else if (partition < 0 || partition >= KB_TEST_PARTITIONS || message->offset != next[partition]++)
		fault = "a record is missing or repeated";
	else if (message->value_len != make_value(partition, message->offset, value) ||
		 memcmp(message->value, value, message->value_len))
		fault = "the record is not the one that was written";
	if (!fault)
		return KB_OK;
	return kb_fail(0, NULL, "at offset %" PRId64 " of partition %d, while %s: %s", message->offset, partition,
		       test->doing, fault);
}

static int read_batches(struct kb_test *test, const struct kb_test_node *node)
{
	struct kbroker_consumer_config config = KBROKER_CONSUMER_CONFIG_INIT;
	struct kbroker_message message = KBROKER_MESSAGE_INIT;
	int64_t next[KB_TEST_PARTITIONS] = { 0 }, left;
	struct kbroker_consumer *consumer = NULL;
	int ret;

	kb_test_doing(test, "reading batches from the devices of node %d", node->id);
	config.mount = node->devices;
	ret = kbroker_consumer_open(&consumer, KB_TEST_TOPIC, &config) ?:
	      kbroker_consumer_assign(consumer, KBROKER_PARTITION_ALL, KBROKER_OFFSET_BEGIN);
	if (ret)
		ret = kb_fail_errno(ret, "cannot open the devices of node %d", node->id);
	for (left = KB_TEST_PARTITIONS * test->end; left && ret == KB_OK; left--)
		ret = compare(test, kbroker_consumer_poll(consumer, &message, -1), &message, next);
	kbroker_consumer_close(consumer);
	return ret;
}

static int read_lines(struct kb_test *test, const struct kb_test_node *node, int partition)
{
	int fd = open_device(node, partition, O_RDONLY, KBROKER_FORMAT_LINES), ret = KB_OK;
	struct kbroker_message message = { .partition = partition };
	FILE *file = fd < 0 ? NULL : fdopen(fd, "r");
	int64_t next[KB_TEST_PARTITIONS] = { 0 };
	char *line = NULL;
	size_t room = 0;
	ssize_t len;

	if (!file)
		return KB_REFUSED;
	kb_test_doing(test, "reading lines from the devices of node %d", node->id);
	for (; message.offset < test->end && ret == KB_OK; message.offset++) {
		len = getline(&line, &room, file);
		message.value = line;
		message.value_len = (size_t)len - 1;
		ret = compare(test, len > 0 ? 1 : ferror(file) ? -errno : 0, &message, next);
	}
	free(line);
	fclose(file);
	return ret;
}

/** kb_test_read() - see that @node has exactly the records that were written, as batches and as lines */
int kb_test_read(struct kb_test *test, const struct kb_test_node *node)
{
	struct kb_test_partition parts[KB_TEST_PARTITIONS];
	int i, ret = kb_test_list(node, parts);

	for (i = 0; i < KB_TEST_PARTITIONS && ret == KB_OK; i++)
		if (parts[i].end != test->end)
			ret = kb_fail(0, NULL, "partition %d ends at offset %" PRId64 " at node %d, but %" PRId64
				      " records were written", i, parts[i].end, node->id, test->end);
	ret = ret ?: read_batches(test, node);
	for (i = 0; i < KB_TEST_PARTITIONS && ret == KB_OK; i++)
		ret = read_lines(test, node, i);
	return ret;
}

/** kb_test_read_group() - see that a member of the group gets the records that it has not committed, and commit */
int kb_test_read_group(struct kb_test *test, const struct kb_test_node *node)
{
	struct kbroker_member_config config = KBROKER_MEMBER_CONFIG_INIT;
	struct kbroker_message message = KBROKER_MESSAGE_INIT;
	int64_t next[KB_TEST_PARTITIONS], left;
	struct kbroker_member *member;
	int i, err, ret = KB_OK;

	kb_test_doing(test, "reading as a member of a group");
	config.mount = node->devices;
	err = kbroker_member_open(&member, KB_TEST_TOPIC, KB_TEST_GROUP, &config);
	if (err)
		return kb_fail_errno(err, "cannot join a group");
	for (i = 0; i < KB_TEST_PARTITIONS; i++)
		next[i] = test->consumed;
	for (left = KB_TEST_PARTITIONS * (test->end - test->consumed); left && ret == KB_OK; left--)
		ret = compare(test, kbroker_member_poll(member, &message, -1), &message, next);
	err = ret == KB_OK ? kbroker_member_commit(member) : 0;
	kbroker_member_close(member);
	test->consumed = test->end;
	return err ? kb_fail_errno(err, "cannot commit the group's offsets") : ret;
}

static int fetch_once(struct kb_test *test, struct kbroker_reader *reader, int partition, int64_t *next)
{
	struct kbroker_message message = { .offset = next[partition] };
	struct kbr_wire_writer request;
	struct kbr_wire_reader body;
	struct kbr_str records;
	uint8_t *reply;
	int64_t end;
	int got, ret;

	kb_kafka_put_fetch(&request, KB_TEST_TOPIC, partition, next[partition], FETCH_BYTES);
	if (ask(&request, true, &reply, &body))
		return KB_REFUSED;
	records = kb_kafka_get_records(&body, &end);
	kbroker_reader_set(reader, records.at, records.len > 0 ? (size_t)records.len : 0, next[partition]);
	got = kbroker_reader_next(reader, &message);
	do {
		message.partition = partition;
		ret = compare(test, got, &message, next);
	} while (ret == KB_OK && (got = kbroker_reader_next(reader, &message)));
	free(reply);
	return ret;
}

/** kb_test_fetch() - compare all records through the listener of this network namespace */
int kb_test_fetch(struct kb_test *test)
{
	int64_t next[KB_TEST_PARTITIONS] = { 0 };
	struct kbroker_reader *reader;
	int i, ret = KB_OK;

	kb_test_doing(test, "fetching as a Kafka client");
	if (kbroker_reader_new(&reader))
		abort();
	for (i = 0; i < KB_TEST_PARTITIONS; i++)
		while (ret == KB_OK && next[i] < test->end)
			ret = fetch_once(test, reader, i, next);
	kbroker_reader_free(reader);
	return ret;
}
