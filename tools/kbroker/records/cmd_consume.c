// SPDX-License-Identifier: GPL-2.0-only
/*
 * "kbroker consume": read the partitions of a topic and print their records.
 *
 * The command opens the device of each partition in batch format and reads them in
 * turn, a few batches at a time. At the end of all partitions it waits in epoll.
 * Records of one partition are printed in order. With --history, a partition is read from
 * the backups whenever its next offset is below the log's start.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "backup/batches.h"
#include "backup/ledger/past.h"
#include "base/limits.h"
#include "device.h"
#include "kbroker.h"
#include "records/filter.h"
#include "records/held.h"
#include "records/latest.h"
#include "records/printer.h"
#include "records/walk.h"

#define READ_BYTES	(1u << 20)
#define EVENTS_MAX	64
/* how often to check for new partitions */
#define LOOK_MS		1000

/**
 * struct source - one partition being read
 * @partition: its number
 * @fd: device, -1 once it is done and with --backup
 * @next: next offset to print; records below it are skipped
 * @stop: with --exit the end of the partition when the command started, else INT64_MAX
 * @first_end: end of the partition when it was opened
 * @ready: there may be something to read
 * @in_past: the log may lack @next, so the history is asked first
 * @done: it was read to its end
 */
struct source {
	int32_t partition;
	int fd;
	int64_t next;
	int64_t stop;
	int64_t first_end;
	bool ready;
	bool in_past;
	bool done;
};

/**
 * struct consume - the state of the command
 * @dev: the topic
 * @past: its history, or NULL
 * @sources: its partitions
 * @count: how many
 * @partitions: partitions that the topic had at the last check
 * @all: also read partitions that are added later
 * @open: sources that are not done
 * @epfd: epoll instance
 * @start: where to start
 * @until: stop at records of this time (ms) or later; INT64_MAX none
 * @lost: how often retention removed records before they were read
 * @offline: a partition was left out, since the broker could not open its log
 * @held: records that the command ends without
 * @read: records read, whether chosen or not
 * @news: records read that restart the timer of --timeout-ms
 * @filter: chooses the records
 * @only_latest: --latest
 * @latest: the records that --latest prints in the end
 * @printer: prints the records
 * @walk: record walker
 * @buf: read buffer
 * @buf_size: its size
 */
struct consume {
	struct kb_topic_dev dev;
	struct kb_past *past;
	struct source *sources;
	uint32_t count;
	uint32_t partitions;
	uint32_t open;
	bool all;
	int epfd;
	struct kb_start start;
	int64_t until;
	uint64_t lost;
	bool offline;
	struct kb_held held;
	uint64_t read;
	uint64_t news;
	struct kb_filter filter;
	bool only_latest;
	struct kb_latest latest;
	struct kb_printer printer;
	struct kb_batch_walk walk;
	char *buf;
	size_t buf_size;
};

static const struct kb_opt consume_opts[] = {
	{ "group", 'G', "CONSUMER-GROUP", "read as a member of this consumer group, from its committed offsets" },
	{ "partition", 'p', "LIST", "read only these partitions, like 0,2,5-7 (default: all)" },
	{ "from-beginning", 0, NULL, "start with the oldest record (default: the end, unless --exit or --until)" },
	{ "offset", 'o', "earliest|latest|N|-N|@TIME",
	  "start at an offset, N records before the end, or at a time (ms, -2h, 2026-01-31T12:00Z)", true },
	{ "until", 0, "TIME", "stop each partition at its first record of this time or later" },
	{ "key", 'k', "KEY", "print only records with this key; repeat it to allow several" },
	{ "header", 'H', "NAME[=VALUE]", "print only records with this header; repeat it to require several" },
	{ "latest", 0, NULL, "read to the present end, print the latest value of each key, and exit" },
	{ "max-memory", 0, "BYTES", "fail if --latest needs more memory than this (default: 256M)" },
	{ "count", 'c', "N", "stop after N records were printed" },
	{ "exit", 'e', NULL, "stop after the records that existed when the command started" },
	{ "timeout-ms", 0, "MS", "stop after this time without a record" },
	{ "format", 'f', "FORMAT", "format of a record, as for kcat: %s %S %R %k %K %h %t %p %o %T" },
	{ "key-separator", 'K', "TEXT", "print the key and this text before each value" },
	{ "delimiter", 'D', "TEXT", "print this text after each value (default: \\n)" },
	{ "null", 'Z', NULL, "print NULL for null keys and values" },
	{ "unbuffered", 'u', NULL, "write each record to the output at once" },
	KB_OPTS_PAST,
	{ 0 }
};

static void finish_source(struct consume *c, struct source *src)
{
	if (src->done)
		return;
	if (src->fd >= 0)
		close(src->fd);
	src->done = true;
	src->fd = -1;
	src->ready = false;
	c->open--;
}

/* as for kcat, --offset may be given twice: s@TIME for the start and e@TIME for the end */
static int parse_offset(struct consume *c, const char *text)
{
	if (!strncmp(text, "e@", 2))
		return kb_parse_time("--offset e@", text + 2, &c->until);
	if (!strcmp(text, "stored"))
		return kb_usage("--offset: 'stored' needs a consumer group: give --group");
	return kb_parse_start("offset", strncmp(text, "s@", 2) ? text : text + 1, &c->start);
}

static int read_options(struct consume *c)
{
	const char *text;
	int ret;
	size_t i;

	c->only_latest = kb_opt_has("latest");
	if (c->only_latest)
		kb_opt_set("exit", NULL);
	c->until = INT64_MAX;
	c->start.kind = kb_opt_has("exit") || kb_opt_has("until") ? KB_START_BEGINNING : KB_START_END;
	if (kb_opt_has("history"))
		c->start.kind = KB_START_BEGINNING;
	if (kb_opt_has("from-beginning")) {
		c->start.kind = KB_START_BEGINNING;
		if (kb_opt_has("offset"))
			return kb_usage("--from-beginning and --offset cannot be used together");
	}
	for (i = 0; (text = kb_opt_nth("offset", i)); i++) {
		ret = parse_offset(c, text);
		if (ret != KB_OK)
			return ret;
	}
	if (!i && c->start.kind == KB_START_END && !kb_opt_has("group") && (kb_opt_has("key") || kb_opt_has("header")))
		kb_note("waiting for new records; --exit or --from-beginning searches the stored ones");
	text = kb_opt_get("until");
	if (text) {
		ret = kb_parse_time("--until", text[0] == '@' ? text + 1 : text, &c->until);
		if (ret != KB_OK)
			return ret;
	}
	return kb_filter_init(&c->filter) ?: kb_latest_init(&c->latest) ?: kb_printer_init(&c->printer);
}

static int seek_failed(const struct consume *c, const struct source *src, int err)
{
	return kb_fail_errno(err, "cannot find the first record to read in partition %" PRId32 " of topic %s",
			     src->partition, c->dev.topic);
}

/* The other partitions are read, and the command fails in the end. */
static int leave_out(struct consume *c, struct source *src)
{
	kb_partition_offline(&c->dev, src->partition);
	c->offline = true;
	src->next = 0;
	src->stop = 0;
	return KB_OK;
}

static int seek_past(struct consume *c, struct source *src)
{
	if (c->start.kind == KB_START_OFFSET &&
	    kb_check_offset("offset", c->start.value, src->first_end) != KB_OK)
		return KB_USAGE;
	src->in_past = true;
	return kb_past_seek(c->past, src->partition, src->fd, &c->start, src->first_end,
			    &src->next);
}

/* set the position of a newly opened device */
static int seek_source(struct consume *c, struct source *src)
{
	struct kbroker_position pos = { .partition = -1 };
	struct kbroker_seek_time time = { .timestamp = c->start.value, .partition = -1 };
	off_t reached = 0;

	if (ioctl(src->fd, KBROKER_IOC_GET_POSITION, &pos))
		return errno == EIO ? leave_out(c, src) : seek_failed(c, src, errno);
	src->first_end = pos.high_watermark;
	src->stop = kb_opt_has("exit") ? pos.high_watermark : INT64_MAX;
	if (kb_opt_has("exit"))
		kb_held_count(&c->held, c->dev.topic, src->partition, &pos);
	if (c->past)
		return seek_past(c, src);
	switch (c->start.kind) {
	case KB_START_BEGINNING:
		reached = lseek(src->fd, 0, SEEK_SET);
		break;
	case KB_START_END:
		reached = lseek(src->fd, 0, SEEK_END);
		break;
	case KB_START_OFFSET:
		if (kb_check_offset("offset", c->start.value, pos.high_watermark) != KB_OK)
			return KB_USAGE;
		reached = lseek(src->fd, c->start.value, SEEK_SET);
		if (reached > c->start.value)
			kb_warn("partition %" PRId32 ": offset %" PRId64
				" no longer exists; starting with the oldest, %lld", src->partition,
				c->start.value, (long long)reached);
		/* the device stops at the high watermark; the records up to the offset are skipped */
		else if (reached >= 0 && reached < c->start.value)
			reached = c->start.value;
		break;
	case KB_START_BACK:
		reached = pos.high_watermark - c->start.value;
		reached = lseek(src->fd, reached < pos.log_start ? pos.log_start : reached, SEEK_SET);
		break;
	case KB_START_TIME:
		if (ioctl(src->fd, KBROKER_IOC_SEEK_TIME, &time))
			return seek_failed(c, src, errno);
		reached = time.offset;
		break;
	}
	if (reached < 0)
		return seek_failed(c, src, errno);
	src->next = reached;
	return KB_OK;
}

static int open_source(struct consume *c, int32_t partition)
{
	struct epoll_event ev = { .events = EPOLLIN };
	__u32 format = KBROKER_FORMAT_BATCH;
	struct source *src = &c->sources[c->count];
	int ret;

	*src = (struct source) { .partition = partition };
	ret = kb_partition_open(&c->dev, partition, O_RDONLY | O_NONBLOCK, &src->fd);
	if (ret != KB_OK)
		return ret;
	ev.data.u32 = c->count;
	c->count++;
	c->open++;
	src->ready = true;
	if (ioctl(src->fd, KBROKER_IOC_SET_FORMAT, &format))
		return kb_fail_errno(errno, "cannot read batches of partition %" PRId32 " of topic %s",
				     partition, c->dev.topic);
	ret = seek_source(c, src);
	if (ret != KB_OK)
		return ret;
	if (src->next >= src->stop) {
		finish_source(c, src);
		return KB_OK;
	}
	if (epoll_ctl(c->epfd, EPOLL_CTL_ADD, src->fd, &ev))
		return kb_fail(errno, NULL, "cannot wait for records: %s", strerror(errno));
	return KB_OK;
}

/* With --backup a partition has no device, and ends with its history. */
static int open_saved(struct consume *c, int32_t partition)
{
	int64_t end = kb_past_end(c->past, partition);
	struct source *src = &c->sources[c->count++];
	int ret;

	*src = (struct source) { partition, -1, .stop = end, .first_end = end, .ready = true };
	c->open++;
	ret = seek_past(c, src);
	if (src->next >= src->stop)
		finish_source(c, src);
	return ret;
}

static int describe_topic(struct consume *c, struct kbroker_info *info)
{
	int ret, fd;

	if (kb_opt_has("backup")) {
		info->partitions = kb_past_partitions(c->past);
		return KB_OK;
	}
	ret = kb_partition_open(&c->dev, -1, O_RDONLY | O_NONBLOCK, &fd);
	if (ret != KB_OK)
		return ret;
	ret = kb_device_info(&c->dev, fd, info);
	close(fd);
	return ret;
}

static int open_sources(struct consume *c)
{
	struct kbroker_info info;
	int ret = describe_topic(c, &info);
	uint8_t *wanted;
	uint32_t i;

	if (ret != KB_OK)
		return ret;
	c->partitions = info.partitions;
	c->all = !kb_opt_get("partition");
	wanted = kb_alloc(info.partitions);
	ret = kb_parse_partitions("partition", kb_opt_get("partition"), info.partitions, wanted);
	c->sources = kb_alloc(info.partitions * sizeof(*c->sources));
	for (i = 0; i < info.partitions && ret == KB_OK; i++)
		if (wanted[i])
			ret = kb_opt_has("backup") ? open_saved(c, i) : open_source(c, i);
	free(wanted);
	return ret;
}

static int damaged(const struct consume *c, const struct source *src, const char *what)
{
	return kb_fail(EBADMSG, "run 'kbroker log check' on the partition's directory for details",
		       "partition %" PRId32 " of topic %s is damaged at offset %" PRId64 ": %s",
		       src->partition, c->dev.topic, src->next, what);
}

/* Print a record, keep it for --latest, or pass over it. */
static int take_record(struct consume *c, const struct source *src, const struct kb_rec *rec)
{
	bool has_key = kb_filter_key_matches(&c->filter, rec);
	bool chosen = has_key && kb_filter_headers_match(&c->filter, rec);

	c->read++;
	/* The time-out must not cut short a search of the old records. */
	c->news += chosen || rec->offset < src->first_end;
	if (c->only_latest)
		return has_key ? kb_latest_put(&c->latest, rec, chosen) : KB_OK;
	if (chosen)
		kb_printer_print(&c->printer, rec);
	return KB_OK;
}

static int print_batch(struct consume *c, struct source *src, const struct kbr_batch *batch,
		       const void *data)
{
	struct kb_rec rec = { .topic = c->dev.topic, .partition = src->partition };
	int ret, taken = KB_OK;

	if (kbr_batch_check_crc(data, batch->size))
		return damaged(c, src, "wrong checksum");
	/* a control batch holds markers of transactions, no records */
	if (batch->attributes & KBR_BATCH_CONTROL) {
		if (src->next <= kbr_batch_last_offset(batch))
			src->next = kbr_batch_last_offset(batch) + 1;
		return KB_OK;
	}
	ret = kb_walk_start(&c->walk, batch, data);
	while (!ret && (ret = kb_walk_next(&c->walk, &rec)) > 0) {
		ret = 0;
		if (rec.offset < src->next)
			continue;
		if (rec.offset >= src->stop || rec.timestamp >= c->until) {
			finish_source(c, src);
			break;
		}
		src->next = rec.offset + 1;
		taken = take_record(c, src, &rec);
		if (taken != KB_OK || c->printer.left <= 0 || ferror(stdout))
			break;
	}
	kb_walk_end(&c->walk);
	if (taken != KB_OK)
		return taken;
	if (ret < 0)
		return damaged(c, src, ret == -EBADMSG ? "malformed record" : strerror(-ret));
	if (!src->done && src->next <= kbr_batch_last_offset(batch) && c->printer.left > 0)
		src->next = kbr_batch_last_offset(batch) + 1;
	if (src->next >= src->stop)
		finish_source(c, src);
	return KB_OK;
}

/*
 * With --history: has the device reached @offset because retention removed the records before it?
 * Its first read does not fail for that.
 */
static bool was_overtaken(const struct consume *c, struct source *src, int64_t offset)
{
	struct kbroker_position pos = { .partition = -1 };

	if (!c->past || src->in_past || offset <= src->next)
		return false;
	src->in_past = ioctl(src->fd, KBROKER_IOC_GET_POSITION, &pos) || pos.log_start > src->next;
	return src->in_past;
}

static int print_hole(struct consume *c, struct source *src, const struct kbr_batch *hole);

/* Prints the batches that begin before the offset @end. */
static int print_batches(struct consume *c, struct source *src, const char *data, size_t len,
			 int64_t end)
{
	struct kbr_batch batch;
	size_t pos = 0;
	int ret = KB_OK;

	while (pos < len && !src->done && c->printer.left > 0 && ret == KB_OK && !ferror(stdout)) {
		if (kbr_batch_decode(&batch, data + pos, len - pos) || batch.size > len - pos)
			return damaged(c, src, "malformed batch");
		if (batch.base_offset >= end || (!pos && was_overtaken(c, src, batch.base_offset)))
			break;
		if (c->past && kb_interrupted())
			break;
		ret = c->past && kb_batch_is_hole(&batch) ? print_hole(c, src, &batch) :
		      print_batch(c, src, &batch, data + pos);
		pos += batch.size;
	}
	return ret;
}

/* The history may have the records that a repair has given up. */
static int print_hole(struct consume *c, struct source *src, const struct kbr_batch *hole)
{
	bool in_past = src->in_past;
	struct kb_past_piece piece;
	int ret = KB_OK;

	src->in_past = true;
	if (src->next < hole->base_offset)
		src->next = hole->base_offset;
	while (ret == KB_OK && src->next <= kbr_batch_last_offset(hole) && !src->done &&
	       c->printer.left > 0 && !ferror(stdout) && !kb_interrupted()) {
		ret = kb_past_fill(c->past, src->partition, src->fd, hole, src->next, &piece) ?:
		      print_batches(c, src, piece.data, piece.len, piece.end);
		src->next = piece.end;
	}
	src->in_past = in_past;
	return ret;
}

static int read_failed(const struct consume *c, const struct source *src, int err)
{
	return kb_fail_errno(err, "cannot read partition %" PRId32 " of topic %s", src->partition, c->dev.topic);
}

static int grow_buffer(struct consume *c, struct source *src)
{
	struct kbroker_next next;

	if (ioctl(src->fd, KBROKER_IOC_NEXT, &next))
		return read_failed(c, src, errno);
	if (next.size > KBR_BATCH_BYTES_MAX)
		return damaged(c, src, "oversized batch");
	if (next.size > c->buf_size) {
		c->buf_size = next.size;
		c->buf = kb_realloc(c->buf, c->buf_size);
	}
	return KB_OK;
}

/*
 * Nothing to read now. With --exit this is the end even if the offsets before it are no
 * records: aborted transactions and the marks of their ends.
 */
static void reached_end(struct consume *c, struct source *src)
{
	struct kbroker_position pos = { .partition = -1 };

	src->ready = false;
	if ((src->stop == INT64_MAX && !c->past) || ioctl(src->fd, KBROKER_IOC_GET_POSITION, &pos))
		return;
	if (c->past && pos.log_start > src->next) {
		src->in_past = true;
		src->ready = true;
	} else if (pos.position >= src->stop) {
		finish_source(c, src);
	}
}

/* Reads one object of the history, or changes over to the log. */
static int read_past(struct consume *c, struct source *src)
{
	struct kb_past_piece piece;
	int ret;

	if (src->next >= src->stop) {
		finish_source(c, src);
		return KB_OK;
	}
	ret = kb_past_read(c->past, src->partition, src->fd, src->next, &piece);
	if (ret != KB_OK || kb_interrupted())
		return ret;
	if (piece.end == src->next) {
		src->in_past = false;
		return lseek(src->fd, src->next, SEEK_SET) < 0 ? read_failed(c, src, errno) : KB_OK;
	}
	ret = print_batches(c, src, piece.data, piece.len, piece.end);
	if (src->next < piece.end)
		src->next = piece.end;
	return ret;
}

/* one read of one partition */
static int read_source(struct consume *c, struct source *src)
{
	ssize_t n = read(src->fd, c->buf, c->buf_size);
	int err = errno;

	if (n > 0)
		return print_batches(c, src, c->buf, (size_t)n, INT64_MAX);
	if (!n)
		return kb_topic_ended(&c->dev);
	switch (err) {
	case EAGAIN:
		reached_end(c, src);
		return KB_OK;
	case EINTR:
		return KB_OK;
	case EMSGSIZE:
		return grow_buffer(c, src);
	case EPIPE:
		src->in_past = c->past;
		if (src->in_past)
			return KB_OK;
		c->lost++;
		kb_warn("partition %" PRId32 ": retention removed records from offset %" PRId64
			" on before they were read", src->partition, src->next);
		return KB_OK;
	case EBADMSG:
		return damaged(c, src, "the broker cannot read past it");
	default:
		return read_failed(c, src, err);
	}
}

/* open partitions that were added to the topic, and read them from the beginning */
static int open_new_sources(struct consume *c)
{
	struct kbroker_info info = { .size = sizeof(info) };
	uint32_t i;
	int ret = KB_OK;

	for (i = 0; i < c->count && c->sources[i].fd < 0; i++)
		;
	if (!c->all || kb_opt_has("exit") || i == c->count ||
	    ioctl(c->sources[i].fd, KBROKER_IOC_GET_INFO, &info) < 0 || info.partitions <= c->partitions)
		return KB_OK;
	c->sources = kb_realloc(c->sources, info.partitions * sizeof(*c->sources));
	c->start.kind = KB_START_BEGINNING;
	for (i = c->partitions; i < info.partitions && ret == KB_OK; i++)
		ret = open_source(c, (int32_t)i);
	c->partitions = info.partitions;
	return ret;
}

/* wait until a partition has records; false once there is no more to wait for */
static bool wait_sources(struct consume *c, int timeout_ms, int *ret)
{
	struct epoll_event ev[EVENTS_MAX];
	int n, i;

	n = kb_wait_input(c->epfd, timeout_ms);
	if (n > 0)
		n = epoll_wait(c->epfd, ev, EVENTS_MAX, 0);
	if (n < 0 && errno == EPIPE)
		return false;
	if (n < 0 && errno != EINTR)
		*ret = kb_fail(errno, NULL, "cannot wait for records: %s", strerror(errno));
	for (i = 0; i < n; i++)
		c->sources[ev[i].data.u32].ready = true;
	return *ret == KB_OK;
}

/* read once from each partition that may have records; false if there was none */
static bool read_sources(struct consume *c, int *ret)
{
	bool any = false;
	uint32_t i;

	for (i = 0; i < c->count && c->printer.left > 0 && *ret == KB_OK; i++) {
		struct source *src = &c->sources[i];

		if (src->done || !src->ready)
			continue;
		any = true;
		*ret = src->in_past ? read_past(c, src) : read_source(c, src);
	}
	return any;
}

/* @timeout_ms: stop after this time without a record; -1 never */
static int consume(struct consume *c, int64_t timeout_ms)
{
	int64_t quiet = kb_mono_ms(), look = quiet + LOOK_MS, wait;
	struct kb_progress pr;
	int ret = KB_OK;

	kb_progress_start(&pr, "consuming");
	pr.on = pr.on && !kb.out_tty;
	while (c->open && c->printer.left > 0 && !kb_interrupted()) {
		uint64_t before = c->news;
		bool any;

		if (kb_mono_ms() >= look) {
			ret = open_new_sources(c);
			if (ret != KB_OK)
				break;
			look = kb_mono_ms() + LOOK_MS;
		}
		any = read_sources(c, &ret);
		kb_progress_update(&pr, 0, 0, "%" PRIu64 " records", c->read);
		if (ret != KB_OK || ferror(stdout))
			break;
		if (c->news != before)
			quiet = kb_mono_ms();
		if (any)
			continue;
		/* nothing left to read: write out what was printed before waiting */
		if (fflush(stdout))
			break;
		wait = timeout_ms < 0 ? LOOK_MS : quiet + timeout_ms - kb_mono_ms();
		if (wait <= 0 || !wait_sources(c, wait < LOOK_MS ? (int)wait : LOOK_MS, &ret))
			break;
	}
	kb_progress_end(&pr);
	return ret;
}

/* A part of a topic may have old values that look like the latest, so the command prints all or nothing. */
static int print_latest(struct consume *c)
{
	if (c->lost)
		return kb_fail(ENODATA, "run the command again",
			       "cannot tell the latest values of topic %s: retention removed unread records",
			       c->dev.topic);
	if (c->open && c->printer.left > 0)
		return kb_fail(kb_interrupted() ? EINTR : ETIMEDOUT, NULL,
			       "cannot tell the latest values of topic %s: stopped before its end", c->dev.topic);
	kb_latest_print(&c->latest, c->dev.topic, &c->printer);
	return KB_OK;
}

/* The command has ended by --exit or --timeout-ms: its output looks complete. */
static int warn_held(struct consume *c)
{
	uint32_t i;

	for (i = 0; i < c->count && !kb_opt_has("exit"); i++)
		if (c->sources[i].fd >= 0)
			kb_held_count(&c->held, c->dev.topic, c->sources[i].partition, NULL);
	return kb_held_warn(&c->held, c->dev.topic);
}

static int find_topic(struct consume *c, const char *topic)
{
	int ret = kb_opt_has("backup") ? kb_check_topic(topic) : kb_topic_dev_find(topic, &c->dev);

	c->dev.topic = topic;
	if (!kb_opt_has("history"))
		return ret;
	if (ret == KB_REFUSED)
		kb_remark("with --backup, the history is read without the topic and its broker");
	return ret ?: kb_past_open(topic, &c->past);
}

static int cmd_consume(int argc, char **argv)
{
	struct consume c = { .epfd = -1, .buf_size = READ_BYTES };
	int64_t timeout_ms = -1, began = kb_mono_ms();
	uint32_t i;
	int ret;

	(void)argc;
	ret = kb_opt_ms("timeout-ms", 0, INT32_MAX, &timeout_ms) ?: kb_past_check_options();
	if (ret == KB_OK && kb_opt_has("group"))
		return kb_consume_group(argv[0], timeout_ms);
	if (ret == KB_OK)
		ret = read_options(&c);
	if (ret == KB_OK)
		ret = find_topic(&c, argv[0]);
	if (ret != KB_OK)
		goto out;
	kb_signals_catch();
	c.buf = kb_alloc(c.buf_size);
	c.epfd = epoll_create1(EPOLL_CLOEXEC);
	ret = c.epfd < 0 ? kb_fail(errno, NULL, "cannot wait for records: %s", strerror(errno)) : open_sources(&c);
	if (ret == KB_OK)
		ret = consume(&c, timeout_ms);
	if (ret == KB_OK && c.only_latest)
		ret = print_latest(&c);
	if (ret == KB_OK)
		ret = kb_out_check();
	if (ret == KB_OK && (c.printer.left > 0 || c.only_latest) && !kb_interrupted())
		ret = warn_held(&c);
	kb_printer_summary(&c.printer, kb_mono_ms() - began);
out:
	for (i = 0; i < c.count; i++)
		if (c.sources[i].fd >= 0)
			close(c.sources[i].fd);
	if (c.epfd >= 0)
		close(c.epfd);
	kb_past_close(c.past);
	free(c.sources);
	free(c.buf);
	free(c.walk.headers);
	kb_filter_release(&c.filter);
	kb_latest_release(&c.latest);
	kb_printer_release(&c.printer);
	kb_topic_dev_release(&c.dev);
	return ret == KB_OK && c.offline ? KB_REFUSED : ret;
}

const struct kb_cmd kb_cmds_consume[] = {
	{ NULL, "TOPIC", "print the records of a topic and wait for new ones", consume_opts, cmd_consume },
	{ 0 }
};
