/* SPDX-License-Identifier: GPL-2.0-only */
/* Reading ranges of the source's partitions, whole or by samples, and many partitions at a time. */
#ifndef KBROKER_MIRROR_SCAN_H
#define KBROKER_MIRROR_SCAN_H

#include "fetcher.h"
#include "record.h"
#include "source.h"

/**
 * struct kb_scan - the range of one partition
 * @topic: its topic
 * @partition: its number
 * @range: its offsets
 * @owner: for the callbacks
 * @state: likewise
 * @done: a callback sets it to give up the rest
 * @error: result: why the source has not sent the range, to be freed; or NULL
 */
struct kb_scan {
	const char *topic;
	int32_t partition;
	struct kb_range range;
	void *owner;
	void *state;
	bool done;
	char *error;
};

/**
 * struct kb_scanner - how ranges are read. A range is one window, or has several samples
 * @source: tells where a log begins after retention has overtaken the scan
 * @fetcher: a client that fetches nothing else
 * @what: a word for the progress
 * @samples: the number of windows; the last one ends with the range. 0 reads the whole range
 * @window: the offsets of a sample
 * @begin: a window begins, or begins again at a later offset
 * @take: gets each record of it, and returns false to end the window there
 * @end: the window ends before @reached
 * @finish: the scan of a partition is over, for whatever reason
 */
struct kb_scanner {
	struct kb_source *source;
	struct kb_fetcher *fetcher;
	const char *what;
	int64_t samples;
	int64_t window;
	void (*begin)(struct kb_scan *scan, struct kb_range window);
	bool (*take)(struct kb_scan *scan, const struct kbr_record *rec);
	void (*end)(struct kb_scan *scan, int64_t reached);
	void (*finish)(struct kb_scan *scan);
};

struct kb_scans {
	struct kb_scan *list;
	size_t count;
};

/** kb_scans_add() - add a range, unless it is empty */
void kb_scans_add(struct kb_scans *scans, const char *topic, int32_t partition, struct kb_range range, void *owner);
/** kb_scans_run() - read them all, and free the list; KB_OK, or KB_REFUSED (reported) after a signal */
int kb_scans_run(struct kb_scans *scans, const struct kb_scanner *scanner);

#endif /* KBROKER_MIRROR_SCAN_H */
