// SPDX-License-Identifier: GPL-2.0-or-later
/* Sets aside what a repair takes out of a log, or does not put into it. */
#include <inttypes.h>
#include <stdlib.h>

#include "codec/crc32c.h"
#include "repair/repair.h"

#define LOG_NAME_MAX	200

/* The name for something of a segment among those of all logs, to be freed */
static char *attic_name(const struct kb_log *log, int64_t base, const char *what)
{
	const char *name = kb_log_name(log);
	char sum[16] = "";

	if (strlen(name) > LOG_NAME_MAX)
		snprintf(sum, sizeof(sum), "~%08x", kbr_crc32c(0, name, strlen(name)));
	return kb_asprintf("%.*s%s.%" PRId64 ".%s.log", LOG_NAME_MAX, name, sum, base, what);
}

/** kb_aside_segment() - keep the file of a segment that is about to be replaced */
void kb_aside_segment(struct kb_disk *disk, const struct kb_scan *scan, int64_t base)
{
	char *as = attic_name(scan->log, base, "whole"), name[KB_SEGMENT_NAME_SIZE];

	kb_disk_keep(disk, scan->dir.path, kb_segment_name(base, name), as);
	free(as);
}

/** kb_aside_junk() - copy the bytes that the log's flaws take out of its segments */
void kb_aside_junk(struct kb_disk *disk, const struct kb_scan *scan)
{
	const struct kb_flaw *flaw;
	struct kb_seg seg;
	char pos[24], *as;
	FILE *out;
	size_t i;

	for (i = 0; i < scan->count && !disk->failed; i++) {
		flaw = &scan->flaws[i];
		if (!flaw->len || flaw->kind == KB_FLAW_ZEROS)
			continue;
		disk->failed = kb_scan_open_segment(scan, flaw->segment, &seg);
		if (disk->failed)
			return;
		snprintf(pos, sizeof(pos), "%lld", (long long)flaw->pos);
		as = attic_name(scan->log, flaw->segment, pos);
		out = kb_disk_begin(disk, kb_disk_attic(disk), KB_FILE_MODE);
		kb_disk_copy(disk, out, &seg, flaw->pos, flaw->pos + flaw->len);
		kb_disk_end(disk, out, disk->attic, as);
		kb_seg_close(&seg);
		free(as);
	}
}

static void count_copies(struct kb_scan *scan, const struct kb_seg *seg)
{
	struct kb_spares *wanted = scan->arg;

	if (wanted->count && wanted->list->batch.size == seg->batch.size &&
	    !memcmp(wanted->list->data, seg->data, seg->batch.size)) {
		wanted->list++;
		wanted->count--;
	}
}

/* "topic undelete" takes the newest copy, so a repeated repair must not add a smaller one. */
static bool is_aside(const struct kb_brokerdir *inv, const struct kb_scan *of)
{
	struct kb_spares wanted = of->doubtful;
	size_t i;

	for (i = 0; i < inv->count && wanted.count; i++) {
		const struct kb_log *log = &inv->logs[i];
		struct kb_scan scan = { .log = log, .batch = count_copies, .arg = &wanted };

		if (log->kind != KB_LOG_ASIDE || log->partition != of->log->partition ||
		    memcmp(log->id, of->log->id, sizeof(log->id)))
			continue;
		wanted = of->doubtful;
		if (!kb_scan_open(&scan))
			kb_scan_run(&scan);
		kb_scan_release(&scan);
	}
	return !wanted.count;
}

/** kb_aside_batches() - store the log's doubtful batches as the broker sets records aside */
void kb_aside_batches(struct kb_repair *r, const struct kb_scan *scan)
{
	const struct kb_spare *spares = scan->doubtful.list;
	char *path, *temp, name[KB_SEGMENT_NAME_SIZE];
	struct kb_disk *disk = &r->disk;
	FILE *out;
	size_t i;

	if (is_aside(&r->inv, scan))
		return;
	path = kb_disk_aside_path(disk, scan->log->topic, scan->log->partition);
	/* A start removes a directory with such a name. */
	temp = kb_asprintf("%s/" KB_REPAIR_TOPIC "-0.%016" PRIx64 "-delete", disk->top, disk->key);
	kb_disk_mkdir(disk, temp);
	kb_disk_write_id(disk, temp, scan->log->id);
	kb_disk_write(disk, temp, KB_DIVERGED_FILE, "");
	out = kb_disk_begin(disk, temp, KB_FILE_MODE);
	for (i = 0; i < scan->doubtful.count; i++)
		kb_disk_put(disk, out, spares[i].data, spares[i].batch.size);
	kb_disk_end(disk, out, temp, kb_segment_name(spares->batch.base_offset, name));
	kb_disk_rename(disk, temp, path);
	free(temp);
	free(path);
}
