// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Reading a page of records, or one whole record; see browse.h.
 *
 * A request scans the partitions one after another, each for its share of the budget, and then
 * merges their matches by time. The order within a partition is always kept, so a cursor neither
 * skips nor repeats a record, whatever the timestamps are.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

#include <kbroker/consumer.h>
#include <linux/kbroker.h>
#include <nettle/base16.h>

#include "groups/letters.h"
#include "kernel/device.h"
#include "records/held.h"
#include "web/browse.h"

/* The partitions of a request share this budget. A record costs its bytes and RECORD_COST. */
#define SCAN_BYTES	((int64_t)16 << 20)
#define RECORD_COST	64
/* They also share this time. At twice either budget, the rest is left for the next request. */
#define SCAN_MS		500
/* Finding the start of all partitions may take this long. */
#define PLACE_MS	3000
/* A partition on another broker has this long to tell its offsets, or to deliver a record. */
#define ARRIVE_MS	1000
#define ARRIVE_MIN_MS	10
/* A backward scan reads windows of offsets, and drops a window that costs more than this. */
#define WINDOW_BYTES	((int64_t)4 << 20)
#define READ_BYTES	(64 * 1024)
/* A line of the list has this many bytes of the key, the value and a dead letter's reason. */
#define LINE_KEY	80
#define LINE_VALUE	240
#define LINE_REASON	160
/* A whole record has this many bytes of its key, of its value, and of all headers together. */
#define WHOLE_BYTES	((size_t)1 << 20)

/**
 * struct hit - a record that matches
 * @offset: its offset
 * @timestamp: its time
 * @unknown: the partition's count of that name when the scan came to this record
 * @fields: its key and value
 * @reason_len: bytes of a dead letter's whole reason; -1 for other records
 * @headers: number of headers
 * @key: has the beginnings of the key's forms
 * @value: has those of the value's
 * @reason: the beginning of the reason
 */
struct hit {
	int64_t offset;
	int64_t timestamp;
	uint64_t unknown;
	struct kb_web_fields fields;
	ssize_t reason_len;
	uint32_t headers;
	char key[2 * LINE_KEY];
	char value[2 * LINE_VALUE];
	char reason[LINE_REASON];
};

/**
 * struct part - the scan of one partition
 * @number: the partition
 * @low: its first offset
 * @high: the end of its readable records
 * @held: the offsets from @high on that an open transaction holds back
 * @start: the cursor before the scan; -1 if it is unknown
 * @reached: the cursor behind all that was scanned
 * @reached_ms: the time of the record that was scanned last, if @timed
 * @timed: a record was scanned
 * @error: a negative errno that has ended the scan, or 0
 * @unknown: scanned records that might match if they could be decoded
 * @hits: the matches, in the order of the scan
 * @count: entries of @hits
 * @sent: how many of them are in the response
 */
struct part {
	int32_t number;
	int64_t low;
	int64_t high;
	struct kb_held held;
	int64_t start;
	int64_t reached;
	int64_t reached_ms;
	bool timed;
	int error;
	uint64_t unknown;
	struct hit *hits;
	size_t count;
	size_t sent;
};

/**
 * struct scan - the work on one request
 * @query: the request
 * @decoder: decodes its records
 * @problem: why the last of the unknown records could not be decoded
 * @consumer: reads one partition at a time
 * @topic_id: the topic's id, in hex
 * @parts: the partitions
 * @count: entries of @parts
 * @spent: cost of the records that were read
 * @records: their number
 * @end_ms: when to stop scanning the current partition, by the monotonic clock
 * @alarm: interrupts a wait for another broker; it exists while @consumer does
 */
struct scan {
	const struct kb_browse *query;
	struct kb_web_decoder *decoder;
	struct kb_why problem;
	struct kbroker_consumer *consumer;
	char topic_id[2 * 16 + 1];
	struct part *parts;
	size_t count;
	int64_t spent;
	uint64_t records;
	int64_t end_ms;
	timer_t alarm;
};

/* ---- matching ---- */

/* Returns why the job of a dead letter has failed, or NULL for another record. */
static const char *reason_of(struct kb_letter *letter, const struct kbroker_message *record)
{
	if (!record->headers_count)
		return NULL;
	letter->record = *record;
	/* The result only says whether the letter is of a given topic and group. */
	kb_letter_parse(letter, "", "");
	if (letter->job.partition < 0 || letter->job.offset < 0)
		return NULL;
	return *letter->reason ? letter->reason : letter->message;
}

static void keep_fields(struct hit *hit)
{
	kb_web_field_keep(&hit->fields.key, hit->key, LINE_KEY);
	kb_web_field_keep(&hit->fields.value, hit->value, LINE_VALUE);
}

/* Returns whether @record matches, and then fills in @hit. Counts it in *@unknown if it might. */
static bool judge(struct scan *scan, const struct kbroker_message *record, struct hit *hit,
		  uint64_t *unknown)
{
	enum kb_browse_match match;
	struct kb_web_fields fields;
	struct kb_letter letter;
	const char *reason;

	kb_web_decode(scan->decoder, scan->query->topic, record, &fields);
	scan->spent += fields.key.json.len + fields.value.json.len;
	match = kb_browse_match(scan->query, record, &fields);
	if (match == KB_BROWSE_UNKNOWN) {
		++*unknown;
		reason = fields.value.json.data ? NULL : fields.value.problem;
		strcpy(scan->problem.text, reason ?: fields.key.problem);
	}
	if (match != KB_BROWSE_HIT)
		return false;
	reason = reason_of(&letter, record);
	hit->offset = record->offset;
	hit->timestamp = record->timestamp;
	hit->unknown = *unknown;
	hit->headers = record->headers_count;
	hit->fields = fields;
	keep_fields(hit);
	hit->reason_len = reason ? (ssize_t)strlen(reason) : -1;
	if (reason)
		memcpy(hit->reason, reason, MIN(hit->reason_len, LINE_REASON));
	return true;
}

/* ---- scanning ---- */

static void on_alarm(int number)
{
	(void)number;
}

/*
 * A device without a replica here asks the partition's leader for offsets. If the leader is down,
 * only a signal ends that wait before delivery.timeout.ms.
 */
static int make_alarm(struct scan *scan)
{
	struct sigevent event = { .sigev_notify = SIGEV_THREAD_ID, .sigev_signo = SIGALRM };
	struct sigaction action = { .sa_handler = on_alarm };
	sigset_t set;

	event._sigev_un._tid = gettid();
	sigaction(SIGALRM, &action, NULL);
	sigemptyset(&set);
	sigaddset(&set, SIGALRM);
	pthread_sigmask(SIG_UNBLOCK, &set, NULL);
	return timer_create(CLOCK_MONOTONIC, &event, &scan->alarm) ? -errno : 0;
}

/* The alarm repeats, because its signal can arrive between two calls. */
static void set_alarm(struct scan *scan, int64_t ms)
{
	struct timespec time = { ms / 1000, ms % 1000 * 1000000 };

	timer_settime(scan->alarm, 0, &(struct itimerspec){ time, time }, NULL);
}

static int seek(struct scan *scan, const struct part *part, int64_t offset)
{
	set_alarm(scan, SCAN_MS + ARRIVE_MS);
	return kbroker_consumer_assign(scan->consumer, part->number, offset);
}

static void close_topic(struct scan *scan)
{
	if (scan->consumer)
		timer_delete(scan->alarm);
	kbroker_consumer_close(scan->consumer);
}

/* A cursor or an offset means nothing in a topic that was deleted and created again. */
static int identify(struct scan *scan, const char *root)
{
	char *path = kb_asprintf("%s/%s/all", root, scan->query->topic);
	struct kbroker_info info = { .size = sizeof(info) };
	const char *wanted = scan->query->topic_id;
	int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	int err = fd < 0 || ioctl(fd, KBROKER_IOC_GET_INFO, &info) ? -errno : 0;

	if (fd >= 0)
		close(fd);
	free(path);
	base16_encode_update(scan->topic_id, sizeof(info.topic_id), info.topic_id);
	return err ?: *wanted && strcmp(wanted, scan->topic_id) ? -ESTALE : 0;
}

static int open_topic(struct scan *scan)
{
	struct kbroker_consumer_config config = KBROKER_CONSUMER_CONFIG_INIT;
	int err = make_alarm(scan);
	char *root;

	if (err)
		return err;
	root = kb_device_root();
	config.mount = root;
	config.read_bytes = READ_BYTES;
	err = kbroker_consumer_open(&scan->consumer, scan->query->topic, &config);
	if (err)
		timer_delete(scan->alarm);
	err = err ?: identify(scan, root);
	free(root);
	if (!err && (uint32_t)scan->query->first >= kbroker_consumer_partitions(scan->consumer))
		return -ERANGE;
	return err;
}

/* Finds the ends of a partition, and where its scan starts. */
static int place(struct scan *scan, struct part *part, int64_t patience_ms)
{
	struct kb_start from = scan->query->from;
	struct kbroker_position at;
	int err;

	set_alarm(scan, patience_ms);
	if (part->start >= 0)
		from = (struct kb_start){ KB_START_OFFSET, part->start };
	if (from.kind == KB_START_TIME)
		err = kbroker_consumer_assign_time(scan->consumer, part->number, from.value);
	else
		err = kbroker_consumer_assign(scan->consumer, part->number,
					      from.kind == KB_START_END ? KBROKER_OFFSET_END :
					      from.value);
	err = err ?: kbroker_consumer_position(scan->consumer, part->number, &at);
	if (!err && at.log_end > at.high_watermark)
		kb_held_count(&part->held, scan->query->topic, part->number, &at);
	kbroker_consumer_unassign(scan->consumer, part->number);
	if (err)
		return err;
	part->low = at.log_start;
	part->high = MAX(at.high_watermark, at.log_start);
	part->start = MIN(MAX(at.position, part->low), part->high);
	return 0;
}

/* Reads the next record below @end. Returns 1, 0 if there is none, or a negative errno. */
static int read_below(struct scan *scan, int32_t partition, int64_t end,
		      struct kbroker_message *record)
{
	struct kbroker_position at;
	int ret, waited;

	for (waited = 0; waited <= ARRIVE_MS; waited += 50) {
		ret = kbroker_consumer_poll(scan->consumer, record, waited ? 50 : 0);
		if (ret > 0) {
			scan->records++;
			scan->spent += RECORD_COST + record->key_len + record->value_len +
				       record->headers_len;
			return record->offset < end;
		}
		/* -EPIPE means that retention was faster, which is no error. */
		if (!ret || ret == -EPIPE)
			ret = kbroker_consumer_position(scan->consumer, partition, &at);
		if (ret || at.position >= end)
			return ret;
	}
	return -ETIMEDOUT;
}

static int scan_forward(struct scan *scan, struct part *part, int64_t budget)
{
	struct kbroker_message record;
	int ret = seek(scan, part, part->start);

	while (ret >= 0 && part->reached < part->high) {
		ret = read_below(scan, part->number, part->high, &record);
		if (!ret)
			part->reached = part->high;
		if (ret <= 0)
			break;
		part->reached = record.offset + 1;
		part->reached_ms = record.timestamp;
		part->timed = true;
		if (judge(scan, &record, &part->hits[part->count], &part->unknown))
			part->count++;
		if (part->count == scan->query->limit || scan->spent >= budget ||
		    (!(scan->records % 64) && kb_mono_ms() >= scan->end_ms))
			break;
	}
	return MIN(ret, 0);
}

/*
 * Scans the @span offsets below the cursor, and keeps their last matches. Returns 0 or a negative
 * errno, which is -E2BIG if the window costs too much. An error leaves @part as it was.
 */
static int scan_window(struct scan *scan, struct part *part, int64_t span)
{
	int64_t low = part->reached - span, budget = scan->spent + WINDOW_BYTES, first_ms = 0;
	size_t room = scan->query->limit - part->count, found = 0, i;
	int ret = seek(scan, part, low);
	struct hit ring[KB_BROWSE_RECORDS_MAX], *hit;
	struct kbroker_message record;
	uint64_t unknown = 0;
	bool any = false;

	while (ret >= 0 && (ret = read_below(scan, part->number, part->reached, &record)) > 0) {
		if (!any)
			first_ms = record.timestamp;
		any = true;
		if (judge(scan, &record, &ring[found % room], &unknown))
			found++;
		if (record.offset + 1 == part->reached)
			break;
		if (scan->spent > budget)
			return -E2BIG;
	}
	if (ret < 0)
		return ret;
	for (i = 0; i < MIN(found, room); i++) {
		hit = &part->hits[part->count++];
		*hit = ring[(found - 1 - i) % room];
		keep_fields(hit);
		hit->unknown = part->unknown + unknown - hit->unknown;
	}
	part->unknown += unknown;
	if (found >= room) {
		part->unknown = part->hits[part->count - 1].unknown;
		low = part->hits[part->count - 1].offset;
		first_ms = part->hits[part->count - 1].timestamp;
	}
	part->reached = low;
	if (any)
		part->reached_ms = first_ms;
	part->timed |= any;
	return 0;
}

/* A log can only be read forwards. The windows grow while they are cheap, as in compacted gaps. */
static int scan_back(struct scan *scan, struct part *part, int64_t budget)
{
	int64_t span = (int64_t)MAX(scan->query->limit / scan->count, 1), before;
	int err;

	while (part->reached > part->low && part->count < scan->query->limit) {
		span = MIN(span, part->reached - part->low);
		before = scan->spent;
		err = scan_window(scan, part, span);
		/* A smaller window also reaches the records that follow a corrupt batch. */
		if ((err == -E2BIG || err == -EBADMSG) && span > 1)
			span = MAX(span / 4, 1);
		else if (err)
			return err;
		else if (scan->spent - before < WINDOW_BYTES / 8 && span < INT64_MAX / 4)
			span *= 4;
		if (part->reached < part->start &&
		    (scan->spent >= budget || kb_mono_ms() >= scan->end_ms))
			break;
	}
	return 0;
}

/* Returns how many offsets lie beyond @cursor in a direction. */
static int64_t beyond(const struct part *part, int64_t cursor, bool back)
{
	if (part->high < 0)
		return 0;
	return back ? cursor - part->low : part->high - cursor;
}

static void scan_all(struct scan *scan)
{
	const struct kb_browse *query = scan->query;
	int64_t waiting = 0, patience_ms = ARRIVE_MS, budget, now;
	int64_t end_ms = kb_mono_ms() + PLACE_MS;
	bool advanced = false;
	struct part *part;
	size_t i;

	for (i = 0; i < scan->count; i++) {
		part = &scan->parts[i];
		part->number = query->first + (int32_t)i;
		part->start = i < query->cursor_count ? query->cursor[i] : -1;
		/* A partition that was added after the cursor was made has only new records. */
		if (query->cursor_count && i >= query->cursor_count)
			part->start = 0;
		part->high = -1;
		part->error = kb_mono_ms() < end_ms ? place(scan, part, patience_ms) : -ETIME;
		/* A broker that is down leads many partitions, so the others share one wait. */
		if (part->error == -EINTR)
			patience_ms = MAX(ARRIVE_MS / (int64_t)scan->count, ARRIVE_MIN_MS);
		part->reached = part->start;
		waiting += beyond(part, part->start, query->back) > 0;
	}
	end_ms = kb_mono_ms() + SCAN_MS;
	for (i = 0; i < scan->count; i++) {
		part = &scan->parts[i];
		if (!beyond(part, part->start, query->back))
			continue;
		now = kb_mono_ms();
		if (scan->spent >= 2 * SCAN_BYTES || now >= end_ms + SCAN_MS) {
			/* A client would repeat a request that neither advances nor fails. */
			if (!advanced)
				part->error = -ETIME;
			continue;
		}
		scan->end_ms = now + (end_ms - now) / waiting;
		budget = scan->spent + (SCAN_BYTES - scan->spent) / waiting--;
		part->hits = kb_alloc(query->limit * sizeof(*part->hits));
		part->error = (query->back ? scan_back : scan_forward)(scan, part, budget);
		kbroker_consumer_unassign(scan->consumer, part->number);
		advanced |= part->reached != part->start;
	}
}

/* ---- the responses ---- */

/*
 * Returns the partition whose match comes next, or NULL. A partition that was not scanned to its
 * end holds back the matches beyond the time that it has reached.
 */
static struct part *next_part(const struct scan *scan)
{
	bool back = scan->query->back, has, best_has = false;
	struct part *best = NULL, *part;
	int64_t time, best_time = 0;
	size_t i;

	for (i = 0; i < scan->count; i++) {
		part = &scan->parts[i];
		has = part->sent < part->count;
		if (!has && (part->error || !part->timed || !beyond(part, part->reached, back)))
			continue;
		time = has ? part->hits[part->sent].timestamp : part->reached_ms;
		/* Equal times go by partition, so that both directions give the same order. */
		if (!best || (back ? time >= best_time : time < best_time)) {
			best = part;
			best_time = time;
			best_has = has;
		}
	}
	return best_has ? best : NULL;
}

static int64_t next_cursor(const struct part *part, bool back)
{
	return part->sent < part->count ? part->hits[part->sent].offset + back : part->reached;
}

static void cursor_json(struct kb_json *js, const char *key, const struct scan *scan, bool next)
{
	char text[KB_BROWSE_PARTITIONS_MAX * 20 + 1], *at = text;
	int64_t offset;
	size_t i;

	for (i = 0; i < scan->count; i++) {
		offset = next ? next_cursor(&scan->parts[i], scan->query->back) :
				scan->parts[i].start;
		at += offset < 0 ? sprintf(at, ".x") : sprintf(at, ".%" PRId64, offset);
	}
	kb_json_string(js, key, text + 1);
}

static void hit_json(struct kb_json *js, int32_t partition, const struct hit *hit)
{
	kb_json_object(js, NULL);
	kb_json_s64(js, "partition", partition);
	kb_json_big(js, "offset", hit->offset);
	kb_json_s64(js, "timestamp_ms", hit->timestamp);
	kb_web_field_json(js, "key", &hit->fields.key, LINE_KEY);
	kb_web_field_json(js, "value", &hit->fields.value, LINE_VALUE);
	kb_json_u64(js, "headers_count", hit->headers);
	if (hit->reason_len >= 0)
		kb_web_bytes_json(js, "reason", hit->reason, hit->reason_len, LINE_REASON);
	kb_json_object_end(js);
}

static const char *error_text(int err)
{
	switch (-err) {
	case EBADMSG:
	case EFBIG:
		return "a batch is corrupt";
	case EIO:
		return "it is offline";
	case ETIME:
		return "the request timed out; choose fewer partitions";
	case EINTR:
	case ETIMEDOUT:
		return "its leader does not respond";
	default:
		return strerror(-err);
	}
}

static void errors_json(struct kb_json *js, const struct scan *scan)
{
	const struct part *part;

	kb_json_array(js, "errors");
	for (part = scan->parts; part < scan->parts + scan->count; part++) {
		if (!part->error)
			continue;
		kb_json_object(js, NULL);
		kb_json_s64(js, "partition", part->number);
		if (part->reached >= 0)
			kb_json_big(js, "offset", part->reached);
		kb_json_string(js, "error", error_text(part->error));
		kb_json_object_end(js);
	}
	kb_json_array_end(js);
}

static void add(int64_t *sum, int64_t more)
{
	*sum += MIN(more, INT64_MAX - *sum);
}

static void page_json(FILE *out, struct scan *scan)
{
	int64_t passed = 0, remaining = 0, behind = 0, held = 0;
	bool back = scan->query->back;
	uint64_t unknown = 0;
	struct part *part;
	struct kb_json js;
	int64_t next;
	size_t i;

	kb_json_init(&js, out, false);
	kb_json_object(&js, NULL);
	kb_json_array(&js, "records");
	for (i = 0; i < scan->query->limit && (part = next_part(scan)); i++)
		hit_json(&js, part->number, &part->hits[part->sent++]);
	kb_json_array_end(&js);
	for (part = scan->parts; part < scan->parts + scan->count; part++) {
		next = next_cursor(part, back);
		add(&passed, llabs(next - part->start));
		unknown += part->sent < part->count ? part->hits[part->sent].unknown :
						      part->unknown;
		add(&held, part->held.records);
		add(&behind, beyond(part, part->start, !back));
		if (!part->error || part->sent < part->count)
			add(&remaining, beyond(part, next, back));
	}
	kb_json_string(&js, "topic_id", scan->topic_id);
	kb_json_s64(&js, "first_partition", scan->query->first);
	kb_json_s64(&js, "last_partition", scan->parts[scan->count - 1].number);
	kb_json_u64(&js, "partitions", kbroker_consumer_partitions(scan->consumer));
	if (scan->query->from.kind == KB_START_TIME)
		kb_json_s64(&js, "from_ms", scan->query->from.value);
	cursor_json(&js, "start", scan, false);
	cursor_json(&js, "next", scan, true);
	kb_json_u64(&js, "read_records", scan->records);
	kb_json_s64(&js, "passed", passed);
	kb_json_s64(&js, "remaining", remaining);
	kb_json_s64(&js, "behind", behind);
	kb_json_s64(&js, "held", held);
	kb_json_u64(&js, "undecoded", unknown);
	if (unknown)
		kb_json_string(&js, "decode_error", scan->problem.text);
	errors_json(&js, scan);
	kb_json_object_end(&js);
	kb_json_finish(&js);
}

int kb_browse_page(FILE *out, const struct kb_browse *query, struct kb_web_decoder *decoder)
{
	struct scan scan = { .query = query, .decoder = decoder };
	int err = open_topic(&scan);
	uint32_t last;
	size_t i;

	if (!err) {
		last = MIN((uint32_t)query->last, kbroker_consumer_partitions(scan.consumer) - 1);
		scan.count = MIN(last - (uint32_t)query->first + 1, KB_BROWSE_PARTITIONS_MAX);
		scan.parts = kb_alloc(scan.count * sizeof(*scan.parts));
		scan_all(&scan);
		page_json(out, &scan);
	}
	for (i = 0; i < scan.count; i++)
		free(scan.parts[i].hits);
	free(scan.parts);
	close_topic(&scan);
	return err;
}

static void record_json(FILE *out, const struct scan *scan, const struct kbroker_message *record)
{
	struct kbroker_message_header header;
	size_t pos = 0, room = WHOLE_BYTES;
	struct kb_letter letter;
	const char *reason = reason_of(&letter, record);
	struct kb_web_fields fields;
	struct kb_json js;

	kb_web_decode(scan->decoder, scan->query->topic, record, &fields);
	kb_json_init(&js, out, false);
	kb_json_object(&js, NULL);
	kb_json_s64(&js, "partition", record->partition);
	kb_json_big(&js, "offset", record->offset);
	kb_json_s64(&js, "timestamp_ms", record->timestamp);
	kb_web_field_json(&js, "key", &fields.key, WHOLE_BYTES);
	kb_web_field_json(&js, "value", &fields.value, WHOLE_BYTES);
	kb_web_registry_json(&js, scan->decoder);
	kb_json_u64(&js, "headers_count", record->headers_count);
	kb_json_array(&js, "headers");
	while (room && kbroker_header_next(record, &pos, &header) == 1) {
		kb_json_object(&js, NULL);
		kb_web_bytes_json(&js, "name", header.key, header.key_len, room);
		room -= MIN(room, header.key_len);
		kb_web_bytes_json(&js, "value", header.value, header.value_len, room);
		room -= MIN(room, header.value_len + RECORD_COST);
		kb_json_object_end(&js);
	}
	kb_json_array_end(&js);
	if (reason)
		kb_web_bytes_json(&js, "reason", reason, strlen(reason), WHOLE_BYTES);
	kb_json_object_end(&js);
	kb_json_finish(&js);
}

int kb_browse_record(FILE *out, const struct kb_browse *query, struct kb_web_decoder *decoder)
{
	struct part part = { .number = query->first, .start = query->from.value };
	struct scan scan = { .query = query, .decoder = decoder };
	struct kbroker_message record;
	int ret = open_topic(&scan) ?: place(&scan, &part, ARRIVE_MS);

	if (!ret && (part.start != query->from.value || part.start == part.high))
		ret = -ERANGE;
	ret = ret ?: seek(&scan, &part, part.start);
	ret = ret ?: read_below(&scan, part.number, part.start + 1, &record);
	if (ret > 0)
		record_json(out, &scan, &record);
	close_topic(&scan);
	return ret > 0 ? 0 : ret ?: -ERANGE;
}
