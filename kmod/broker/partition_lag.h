/* SPDX-License-Identifier: GPL-2.0-only */
/* How far a reader is behind the end of a partition. */
#ifndef _KBR_BROKER_PARTITION_LAG_H
#define _KBR_BROKER_PARTITION_LAG_H

#include <linux/types.h>

#include "broker/partition.h"

/**
 * kbr_partition_get_lag() - compute the lag of a reader at @position
 * @committed: the reader sees only committed transactions; otherwise all records below the high watermark
 *
 * Context: process; reads the header of the next batch, unless the reader is at the end.
 * Return: 0; -ENODATA the log is not open, or gone.
 */
int kbr_partition_get_lag(struct kbr_partition *part, s64 position, bool committed,
			  struct kbr_partition_lag *lag);
/**
 * kbr_partition_get_readable_lag() - compute a read_committed reader's lag, from the next record that it can read
 *
 * Clients commit the offset after their last record, which may be that of a marker or of an aborted
 * record. Context: process; may read the log.
 */
int kbr_partition_get_readable_lag(struct kbr_partition *part, s64 position,
				   struct kbr_partition_lag *lag);
/** kbr_partition_oldest_ms() - kbr_log_time_bound() of the log start; -1 if the log is not open */
s64 kbr_partition_oldest_ms(struct kbr_partition *part, bool may_read);

#endif /* _KBR_BROKER_PARTITION_LAG_H */
