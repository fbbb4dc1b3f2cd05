// SPDX-License-Identifier: GPL-2.0-or-later
/* The journal's batches of a log; see spares.h. */
#include <stdlib.h>

#include "log/array.h"
#include "log/spares.h"

struct search {
	struct kb_journal *journal;
	int64_t first;
	int64_t end;
	struct kb_spares *spares;
};

/* The batches below the offset @usable belong into the log. */
static void add_batches(const struct search *search, const struct kb_journal_entry *entry,
			int64_t usable, bool torn)
{
	struct kb_spare spare = { .torn = torn };
	struct kbr_batch *batch = &spare.batch;
	const char *bytes;
	uint32_t at = 0;

	if (!torn && (entry->end <= search->first || entry->first >= search->end))
		return;
	bytes = kb_journal_bytes(search->journal, entry);
	while (bytes && at < entry->len) {
		if (kbr_batch_decode(batch, bytes + at, entry->len - at) ||
		    batch->size > entry->len - at || kbr_batch_check_crc(bytes + at, batch->size)) {
			at++;
			continue;
		}
		if (batch->base_offset >= search->first &&
		    kbr_batch_last_offset(batch) < search->end) {
			spare.data = memcpy(kb_alloc(batch->size), bytes + at, batch->size);
			spare.usable = kbr_batch_last_offset(batch) < usable;
			*kb_push(search->spares->list, search->spares->count) = spare;
		}
		at += batch->size;
	}
}

static int by_offset(const void *left, const void *right)
{
	const struct kb_spare *a = left, *b = right;

	if (a->batch.base_offset != b->batch.base_offset)
		return a->batch.base_offset < b->batch.base_offset ? -1 : 1;
	return b->usable - a->usable;
}

void kb_spares_find(const struct kb_markers *markers, int64_t first, int64_t end,
		    struct kb_spares *spares)
{
	struct kb_journal *journal = markers->journal;
	const struct search search = { journal, first, end, spares };
	const struct kb_claim *claim;
	size_t i, at;

	*spares = (struct kb_spares){ 0 };
	for (i = 0; i < markers->claims_count; i++) {
		claim = &markers->claims[i];
		for (at = kb_journal_find(journal, claim->token, 0);
		     at < journal->count && journal->entries[at].token == claim->token; at++)
			add_batches(&search, &journal->entries[at], claim->usable, false);
		for (at = 0; at < journal->torn_count; at++)
			if (journal->torn[at].token == claim->token)
				add_batches(&search, &journal->torn[at], 0, true);
	}
	if (spares->count)
		qsort(spares->list, spares->count, sizeof(*spares->list), by_offset);
}

bool kb_spares_is_copy(const struct kb_markers *markers, const struct kbr_batch *batch, off_t pos)
{
	struct kb_journal *journal = markers->journal;
	char header[KBR_BATCH_HEADER_LEN];
	const char *bytes, *found;
	bool elsewhere = false;
	size_t i;

	kbr_batch_encode_header(batch, header);
	for (i = 0; journal && i < journal->torn_count; i++) {
		const struct kb_journal_entry *entry = &journal->torn[i];

		bytes = kb_journal_bytes(journal, entry);
		found = bytes ? memmem(bytes, entry->len, header, sizeof(header)) : NULL;
		if (found && entry->pos + (found - bytes) == pos)
			return false;
		elsewhere |= !!found;
	}
	return elsewhere;
}

void kb_spares_release(struct kb_spares *spares)
{
	while (spares->count)
		free(spares->list[--spares->count].data);
	free(spares->list);
}
