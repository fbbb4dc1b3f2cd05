/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The latest record of each key, for "kbroker consume --latest". */
#ifndef KBROKER_TOOL_LATEST_H
#define KBROKER_TOOL_LATEST_H

#include "kernel/device.h"
#include "records/printer.h"

/**
 * struct kb_latest - the latest record of each key that has been read so far
 * @tree: the last record of each key in each partition, for tsearch(3)
 * @bytes: memory that they take
 * @bytes_max: --max-memory
 * @keyless: records that were left out, since they have no key
 */
struct kb_latest {
	void *tree;
	int64_t bytes;
	int64_t bytes_max;
	uint64_t keyless;
};

/** kb_latest_init() - read the options into a zeroed @latest; KB_OK or KB_USAGE (reported) */
int kb_latest_init(struct kb_latest *latest);
void kb_latest_release(struct kb_latest *latest);

/**
 * kb_latest_put() - replace the record of a key by a copy of a later one
 * @latest: the records so far
 * @rec: the next record of its partition
 * @chosen: false if the record is not to be printed; it then removes its key like a tombstone
 *
 * Return: KB_OK, or KB_REFUSED (reported) if the memory is used up.
 */
int kb_latest_put(struct kb_latest *latest, const struct kb_rec *rec, bool chosen);

/** kb_latest_print() - print the records of @topic in the order of their keys */
void kb_latest_print(const struct kb_latest *latest, const char *topic, struct kb_printer *printer);

#endif /* KBROKER_TOOL_LATEST_H */
