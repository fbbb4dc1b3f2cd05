/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The journal's batches of a log, found by their offsets instead of their places in segments. */
#ifndef KBROKER_TOOL_LOG_SPARES_H
#define KBROKER_TOOL_LOG_SPARES_H

#include "codec/batch.h"
#include "log/overlay.h"

/**
 * struct kb_spare - a batch of the journal with a right checksum
 * @batch: its header
 * @data: all of it
 * @usable: it is known to belong into the log. Otherwise it may only be set aside
 * @torn: its round has a wrong checksum
 */
struct kb_spare {
	struct kbr_batch batch;
	void *data;
	bool usable;
	bool torn;
};

struct kb_spares {
	struct kb_spare *list;
	size_t count;
};

/** kb_spares_find() - get the batches within the offsets from @first to before @end, in order */
void kb_spares_find(const struct kb_markers *markers, int64_t first, int64_t end,
		    struct kb_spares *spares);
/** kb_spares_is_copy() - has a start put the batch at @pos there, from a torn round? */
bool kb_spares_is_copy(const struct kb_markers *markers, const struct kbr_batch *batch, off_t pos);
void kb_spares_release(struct kb_spares *spares);

#endif /* KBROKER_TOOL_LOG_SPARES_H */
