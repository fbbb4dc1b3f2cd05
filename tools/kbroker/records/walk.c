// SPDX-License-Identifier: GPL-2.0-or-later
/* Walking the records of a batch; see walk.h. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/limits.h"
#include "kbroker.h"
#include "records/walk.h"

/**
 * kb_walk_start() - begin to walk the records of a batch
 * @walk: zeroed before its first use; end it with kb_walk_end()
 * @batch: header
 * @data: the whole batch
 *
 * Return: 0 or a negative errno of kbr_unpack().
 */
int kb_walk_start(struct kb_batch_walk *walk, const struct kbr_batch *batch, const void *data)
{
	int ret = kbr_unpack(batch, data, KBR_UNPACKED_BYTES_MAX, &walk->unpacked);

	if (ret)
		return ret;
	kbr_record_iter_init(&walk->it, batch, walk->unpacked.data, walk->unpacked.len);
	return 0;
}

/**
 * kb_walk_next() - the next record
 * @walk: walk
 * @rec: result; topic and partition are the caller's to set
 *
 * Return: 1, 0 at the end, or -EBADMSG.
 */
int kb_walk_next(struct kb_batch_walk *walk, struct kb_rec *rec)
{
	const uint8_t *pos, *end;
	struct kbr_header head;
	struct kbr_record r;
	size_t n = 0;
	int ret;

	ret = kbr_record_next(&walk->it, &r);
	if (ret <= 0)
		return ret;
	if (walk->room < r.headers_count) {
		walk->room = r.headers_count;
		walk->headers = kb_realloc(walk->headers, 2 * walk->room * sizeof(*walk->headers));
	}
	pos = r.headers;
	end = pos + r.headers_len;
	while (n < r.headers_count && (ret = kbr_header_next(&pos, end, &head)) > 0) {
		walk->headers[2 * n] = (struct kb_bytes){ head.key, head.key_len };
		walk->headers[2 * n + 1] = (struct kb_bytes){ head.value, head.value_len };
		n++;
	}
	if (ret < 0)
		return ret;
	rec->offset = r.offset;
	rec->timestamp = r.timestamp;
	rec->leader_epoch = walk->it.batch.leader_epoch;
	rec->append_time = walk->it.batch.attributes & KBR_BATCH_APPEND_TIME;
	rec->key = (struct kb_bytes){ r.key, r.key_len };
	rec->value = (struct kb_bytes){ r.value, r.value_len };
	rec->headers = walk->headers;
	rec->headers_count = n;
	return 1;
}

void kb_walk_end(struct kb_batch_walk *walk)
{
	kbr_unpacked_release(&walk->unpacked);
	memset(&walk->unpacked, 0, sizeof(walk->unpacked));
}
