// SPDX-License-Identifier: GPL-2.0-or-later
/* Reading ranges of the source's partitions; see scan.h. */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "kbroker-mirror/compare/scan.h"
#include "kbroker.h"

#define AT_ONCE		128
#define ROUND_MS	50
/* The partitions that are being read fail when none has had a message for so long. */
#define SILENT_MS	60000

enum slot_state { SLOT_FREE, SLOT_READING, SLOT_ENDED, SLOT_OVERTAKEN };

/**
 * struct slot - a partition that is being read
 * @state: of its window
 * @scan: its range
 * @remote: librdkafka's topic
 * @next: the number of its next window
 * @window: the offsets that are left of the current one
 */
struct slot {
	enum slot_state state;
	struct kb_scan *scan;
	rd_kafka_topic_t *remote;
	int64_t next;
	struct kb_range window;
};

/**
 * struct run - the state of kb_scans_run()
 * @scanner: the argument of that function
 * @slots: the partitions
 * @cached: the slot of the last message
 * @headers: buffer for a record's headers
 * @heard_ms: when a message came, or a window began
 * @records: all that were read
 */
struct run {
	const struct kb_scanner *scanner;
	struct slot slots[AT_ONCE];
	struct slot *cached;
	struct kb_headers headers;
	int64_t heard_ms;
	int64_t records;
};

void kb_scans_add(struct kb_scans *scans, const char *topic, int32_t partition, struct kb_range range, void *owner)
{
	if (range.start >= range.end)
		return;
	scans->list = kb_realloc(scans->list, (scans->count + 1) * sizeof(*scans->list));
	scans->list[scans->count++] = (struct kb_scan) { topic, partition, range, owner };
}

static void fail(struct slot *slot, const char *why)
{
	slot->scan->error = kb_strdup(why);
	slot->scan->done = true;
	slot->state = SLOT_ENDED;
}

static void end_window(struct run *run, struct slot *slot, int64_t reached)
{
	run->scanner->end(slot->scan, reached);
	slot->state = SLOT_ENDED;
}

static bool is_for(const struct slot *slot, const rd_kafka_message_t *msg)
{
	return slot->state == SLOT_READING && slot->remote == msg->rkt && slot->scan->partition == msg->partition;
}

static void take_record(struct run *run, struct slot *slot, const rd_kafka_message_t *msg)
{
	struct kbr_record rec;
	bool append_time;

	if (kb_record_from(&run->headers, msg, &rec, &append_time)) {
		fail(slot, "a record has malformed headers, or a zero byte in the name of one");
		return;
	}
	run->records++;
	slot->window.start = msg->offset + 1;
	if (!run->scanner->take(slot->scan, &rec) || slot->window.start == slot->window.end)
		end_window(run, slot, slot->window.start);
}

static void take_message(void *arg, const rd_kafka_message_t *msg, unsigned int epoch)
{
	struct run *run = arg;
	struct slot *slot = run->cached;

	(void)epoch;
	if (!slot || !is_for(slot, msg))
		for (slot = run->slots; slot < run->slots + AT_ONCE && !is_for(slot, msg); slot++)
			;
	/* librdkafka takes a run of batches without records for one that is too large, and goes on correctly. */
	if (slot == run->slots + AT_ONCE || msg->err == RD_KAFKA_RESP_ERR_MSG_SIZE_TOO_LARGE)
		return;
	run->cached = slot;
	run->heard_ms = kb_mono_ms();
	if (msg->err == RD_KAFKA_RESP_ERR__AUTO_OFFSET_RESET)
		slot->state = SLOT_OVERTAKEN;
	else if (msg->err == RD_KAFKA_RESP_ERR__PARTITION_EOF || (!msg->err && msg->offset >= slot->window.end))
		end_window(run, slot, MIN(msg->offset, slot->window.end));
	else if (msg->err)
		fail(slot, rd_kafka_message_errstr(msg));
	else
		take_record(run, slot, msg);
}

/* False if the range has no further one */
static bool choose_window(const struct kb_scanner *scanner, struct slot *slot)
{
	struct kb_range range = slot->scan->range;
	int64_t length = range.end - range.start, samples = scanner->samples, later;

	if (!samples || length <= samples * scanner->window) {
		slot->window = range;
		return !slot->next++;
	}
	later = samples - ++slot->next;
	slot->window.end = range.end - (later > 0 ? (length - scanner->window) / (samples - 1) * later : 0);
	slot->window.start = slot->window.end - scanner->window;
	return later >= 0;
}

static void begin_window(struct run *run, struct slot *slot)
{
	struct kb_scan *scan = slot->scan;

	slot->state = SLOT_ENDED;
	run->heard_ms = kb_mono_ms();
	run->scanner->begin(scan, slot->window);
	if (scan->done)
		return;
	if (slot->remote && kb_fetcher_start(run->scanner->fetcher, slot->remote, scan->partition, slot->window.start))
		slot->state = SLOT_READING;
	else
		fail(slot, rd_kafka_err2str(rd_kafka_last_error()));
}

static void go_on_at_start(struct run *run, struct slot *slot)
{
	struct kb_range now = kb_source_range(run->scanner->source, slot->scan->topic, slot->scan->partition);

	slot->state = SLOT_ENDED;
	if (now.start <= slot->window.start) {
		fail(slot, "the source's log no longer has these offsets");
	} else if (now.start < slot->window.end) {
		slot->window.start = now.start;
		begin_window(run, slot);
	}
}

static void tend(struct run *run, struct slot *slot)
{
	struct kb_scan *scan = slot->scan;

	if (slot->state == SLOT_READING && kb_mono_ms() - run->heard_ms > SILENT_MS)
		fail(slot, "the source sends no records");
	if (slot->state == SLOT_READING)
		return;
	if (slot->next && slot->remote)
		rd_kafka_consume_stop(slot->remote, scan->partition);
	if (slot->state == SLOT_OVERTAKEN)
		go_on_at_start(run, slot);
	if (slot->state == SLOT_ENDED && !scan->done && choose_window(run->scanner, slot))
		begin_window(run, slot);
	if (slot->state == SLOT_READING)
		return;
	run->scanner->finish(scan);
	free(scan->error);
	if (slot->remote)
		rd_kafka_topic_destroy(slot->remote);
	*slot = (struct slot) { 0 };
}

int kb_scans_run(struct kb_scans *scans, const struct kb_scanner *scanner)
{
	struct run run = { .scanner = scanner };
	size_t begun = 0, finished = 0;
	struct kb_progress progress;
	struct slot *slot;

	kb_progress_start(&progress, scanner->what);
	while (finished < scans->count && !kb_interrupted()) {
		for (slot = run.slots; slot < run.slots + AT_ONCE; slot++) {
			if (slot->state == SLOT_FREE && begun < scans->count) {
				*slot = (struct slot) { SLOT_ENDED, &scans->list[begun++] };
				slot->remote = kb_fetcher_topic(scanner->fetcher, slot->scan->topic);
			}
			if (slot->state == SLOT_FREE)
				continue;
			tend(&run, slot);
			finished += slot->state == SLOT_FREE;
		}
		if (!kb_fetcher_round(scanner->fetcher, ROUND_MS, take_message, &run))
			run.heard_ms = kb_mono_ms();
		kb_progress_update(&progress, finished, scans->count, "%" PRId64 " records", run.records);
	}
	kb_progress_end(&progress);
	free(run.headers.bytes);
	free(scans->list);
	return finished < scans->count ? kb_fail(EINTR, NULL, "interrupted while %s", scanner->what) : KB_OK;
}
