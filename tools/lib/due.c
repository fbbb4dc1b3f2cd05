// SPDX-License-Identifier: LGPL-2.1-or-later
/* Producing a job for later, which is a record with the header KBROKER_HEADER_DELIVER_AT. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib.h"
#include "base/limits.h"
#include "producer.h"

static int kbl_due_refuse(struct kbroker_producer *p, int err)
{
	kbl_outlet_fail_transaction(&p->outlet);
	return err;
}

/* Is @due_ms beyond any queue's limit, or could retention delete a record with @timestamp first? */
static bool kbl_due_is_too_late(struct kbroker_producer *p, s64 timestamp, s64 due_ms)
{
	struct kbroker_retention retention = kbl_outlet_retention(&p->outlet);
	s64 now = kbl_now_ms();

	if (due_ms - now > KBR_SHARE_DELAY_MS_MAX)
		return true;
	if (timestamp < now || retention.append_time)
		timestamp = now;
	return retention.ms >= 0 && due_ms > now && due_ms - timestamp >= retention.ms;
}

int kbroker_producer_send_at(struct kbroker_producer *p, const struct kbroker_message *message,
			     int64_t due_ms, void *opaque)
{
	char digits[24], *headers;
	const struct kbroker_message_header header = {
		.key = KBROKER_HEADER_DELIVER_AT,
		.key_len = strlen(KBROKER_HEADER_DELIVER_AT),
		.value = digits,
		.value_len = (size_t)snprintf(digits, sizeof(digits), "%" PRId64, due_ms),
	};
	size_t size = (size_t)kbroker_header_encode(NULL, 0, &header);
	struct kbroker_message job = *message;
	int err;

	if (due_ms < 0 || job.headers_len > S32_MAX || (job.headers_len && !job.headers))
		return kbl_due_refuse(p, -EINVAL);
	if (kbl_due_is_too_late(p, job.timestamp, due_ms))
		return kbl_due_refuse(p, -ETIME);
	headers = malloc(job.headers_len + size);
	if (!headers)
		return kbl_due_refuse(p, -ENOMEM);
	if (job.headers_len)
		memcpy(headers, job.headers, job.headers_len);
	/* Of several such headers the last one counts. */
	kbroker_header_encode(headers + job.headers_len, size, &header);
	job.headers = headers;
	job.headers_len += size;
	job.headers_count++;
	err = kbroker_producer_send(p, &job, opaque);
	free(headers);
	return err;
}
