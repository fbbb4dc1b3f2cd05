// SPDX-License-Identifier: GPL-2.0-or-later
/* Which batches of a segment are committed; see committed.h. */
#include <stdlib.h>
#include <string.h>

#include "kbroker.h"
#include "log/committed.h"

/* Digits in the name of a segment */
#define NAME_DIGITS 20

static void scan_file(struct kb_committed *known, const struct kb_logdir *dir, const char *path)
{
	struct kb_seg seg;

	if (kb_seg_open(dir, path, &seg) != KB_OK)
		return;
	while (kb_seg_next(&seg) > 0) {
		kb_txns_note(&known->txns, &seg.batch, seg.data);
		known->end = kbr_batch_last_offset(&seg.batch) + 1;
	}
	kb_seg_close(&seg);
}

static void scan_dir(struct kb_committed *known, const char *path)
{
	struct kb_logdir dir;
	char *file;
	size_t i;

	if (kb_logdir_open(path, &dir) != KB_OK)
		return;
	for (i = 0; i < dir.segments_count; i++) {
		file = kb_logdir_file(&dir, dir.segments[i], ".log");
		scan_file(known, &dir, file);
		free(file);
	}
	kb_logdir_release(&dir);
}

/* Know the log that the file @path belongs to. */
static void learn(struct kb_committed *known, const char *path)
{
	const char *slash = strrchr(path, '/'), *name = slash ? slash + 1 : path;
	bool segment = strspn(name, "0123456789") == NAME_DIGITS && !strcmp(name + NAME_DIGITS, ".log");
	char *source = segment ? kb_asprintf("%.*s.", (int)(name - path), path) : kb_strdup(path);

	if (known->source && !strcmp(known->source, source)) {
		free(source);
		return;
	}
	kb_committed_release(known);
	kb_txns_init(&known->txns);
	known->source = source;
	known->end = 0;
	if (segment)
		scan_dir(known, source);
	else
		scan_file(known, &(struct kb_logdir){ 0 }, source);
}

bool kb_committed_has(struct kb_committed *known, const struct kb_seg *seg)
{
	if (!(seg->batch.attributes & KBR_BATCH_TRANSACTIONAL))
		return true;
	learn(known, seg->path);
	/* A running broker may have appended it since. */
	if (seg->batch.base_offset < known->end && !kb_txns_is_open(&known->txns, &seg->batch))
		return kb_txns_committed(&known->txns, &seg->batch);
	known->open += (uint64_t)seg->batch.records_count;
	return false;
}

void kb_committed_release(struct kb_committed *known)
{
	if (known->source)
		kb_txns_release(&known->txns);
	free(known->source);
	known->source = NULL;
}
