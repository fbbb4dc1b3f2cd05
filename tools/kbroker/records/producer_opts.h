/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The producer options of "produce" and "bench produce". */
#ifndef KBROKER_TOOL_PRODUCER_OPTS_H
#define KBROKER_TOOL_PRODUCER_OPTS_H

#include <kbroker/kbroker.h>

#define KB_PRODUCER_OPTS \
	{ "partitioner", 0, "murmur2|crc32|sticky|round-robin", \
	  "how to choose the partition (default: murmur2, by the key like the Java client)" }, \
	{ "compression", 'z', "none|gzip|snappy|lz4|zstd", "compress batches (default: none)" }, \
	{ "level", 0, "N", "compression level" }, \
	{ "acks", 0, "all|1|0|-1", \
	  "wait until records are committed (all, the default; 1 in a cluster) or appended" }, \
	{ "linger-ms", 0, "MS", "how long a record may wait for a batch to fill (default: 5)" }, \
	{ "batch-size", 0, "BYTES", "size of a full batch (default: 256k)" }

/* Reads these options into @conf. Returns KB_OK or KB_USAGE (reported). */
int kb_producer_config(struct kbroker_producer_config *conf);

#endif /* KBROKER_TOOL_PRODUCER_OPTS_H */
