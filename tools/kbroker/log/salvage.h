/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finds the intact batches in a damaged segment. */
#ifndef KBROKER_TOOL_LOG_SALVAGE_H
#define KBROKER_TOOL_LOG_SALVAGE_H

#include "log/dir.h"

/** kb_salvage_header() - is there a well-formed header at @pos? */
bool kb_salvage_header(struct kb_seg *seg, off_t pos, struct kbr_batch *batch);
/** kb_salvage_load() - make the batch at @pos the current one; false unless it is intact */
bool kb_salvage_load(struct kb_seg *seg, off_t pos);
/** kb_salvage_is_data() - does the header of a damaged batch show that it was no marker? */
bool kb_salvage_is_data(const struct kbr_batch *batch);
/**
 * kb_salvage_search() - find the next intact batch with offsets from @first to before @end
 *
 * Return: its position, which is at least @pos; or the segment's size.
 */
off_t kb_salvage_search(struct kb_seg *seg, off_t pos, int64_t first, int64_t end);
/**
 * kb_salvage_rebuild() - like kb_salvage_load(), for a batch with a wrong length, magic or offset
 * @until: the position of the next intact batch
 * @offset: takes the place of an impossible offset
 */
bool kb_salvage_rebuild(struct kb_seg *seg, off_t pos, off_t until, int64_t offset);

#endif /* KBROKER_TOOL_LOG_SALVAGE_H */
