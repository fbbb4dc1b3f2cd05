/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The status of mirrors of both directions: a running mirror publishes it, and "mirror list", "top", the
 * page and the metrics read it.
 *
 * Each mirror replaces the file KT_MIRROR_RUN_DIR/BROKER/NAME.json about once a second, and holds a
 * lock on it, so the file of a mirror that died shows as not running. Every user may read it: it
 * must have no secret.
 */
#ifndef KBROKER_TOOL_MIRROR_STATUS_H
#define KBROKER_TOOL_MIRROR_STATUS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/expiry.h"

/* A running mirror that has published nothing for this long shows as KB_MIRROR_STALLED. */
#define KB_MIRROR_STALL_MS	60000

enum kb_mirror_direction {
	KB_MIRROR_FROM,
	KB_MIRROR_TO,
};

/**
 * enum kb_mirror_state - state of a mirror and its link
 * @KB_MIRROR_CONNECTING: it has not reached its peer yet, and nothing has failed
 * @KB_MIRROR_UP: its peer answers
 * @KB_MIRROR_DOWN: its peer does not answer, or refuses it
 * @KB_MIRROR_STALLED: set by readers: the process exists, but publishes nothing
 * @KB_MIRROR_ENDED: set by readers: the process is gone, and the figures are its last ones
 */
enum kb_mirror_state {
	KB_MIRROR_CONNECTING,
	KB_MIRROR_UP,
	KB_MIRROR_DOWN,
	KB_MIRROR_STALLED,
	KB_MIRROR_ENDED,
};

/**
 * struct kb_mirror_part - a partition that a mirror copies; offsets are the source's
 * @topic: name of the local topic
 * @partition: its number; -1 for a whole topic that is not copied
 * @position: everything before this offset is copied and committed; -1 unknown
 * @end: the end of the source's committed records, as last seen; -1 unknown
 * @lag_ms: age of the oldest record that is not copied; -1 unknown
 * @at_risk: offsets that are not copied, and that retention will remove soon
 * @lost: offsets that the source removed before they were copied
 * @lost_ms: when the source last did so, since the epoch; 0 unknown
 * @stopped: why it is not copied, and what to do; NULL while it is
 * @waiting: the cause of an unusually long wait, or NULL
 */
struct kb_mirror_part {
	const char *topic;
	int32_t partition;
	int64_t position;
	int64_t end;
	int64_t lag_ms;
	int64_t at_risk;
	int64_t lost;
	int64_t lost_ms;
	const char *stopped;
	const char *waiting;
};

/**
 * struct kb_mirror_status - a mirror
 * @name: its name, which must be a file name; the name passed to kb_mirror_status_open() is the one published
 * @direction: whether it copies from its peer or to it
 * @peer: the bootstrap servers
 * @state: enum kb_mirror_state
 * @error: why the link is down, or NULL
 * @records: records copied by this process
 * @bytes: bytes of their keys, values and headers
 * @parts: its partitions; readers get them sorted by topic and number
 * @parts_count: number of @parts
 * @pid: set by kb_mirror_status_publish(): the process
 * @since_ms: set by the same function: when @state began, since the epoch
 * @updated_ms: set by the same function: when it was published
 * @rate: set by the same function: recent records per second
 */
struct kb_mirror_status {
	const char *name;
	enum kb_mirror_direction direction;
	const char *peer;
	enum kb_mirror_state state;
	const char *error;
	int64_t records;
	int64_t bytes;
	struct kb_mirror_part *parts;
	size_t parts_count;
	int64_t pid;
	int64_t since_ms;
	int64_t updated_ms;
	double rate;
};

/* status_write.c: the mirror's side. Nothing here prints. */
struct kb_mirror_publisher;

/**
 * kb_mirror_status_open() - become the only process of the mirror @name
 * @broker: kb_broker_name()
 *
 * Return: 0; -EBUSY another process is that mirror; -EINVAL a name is no file name; errors of open(2).
 */
int kb_mirror_status_open(struct kb_mirror_publisher **pub, const char *broker, const char *name);
/** kb_mirror_status_due() - has a second passed since the last kb_mirror_status_publish()? */
bool kb_mirror_status_due(const struct kb_mirror_publisher *pub);
/** kb_mirror_status_publish() - replace the status; @status stays the caller's. Return: 0 or -errno */
int kb_mirror_status_publish(struct kb_mirror_publisher *pub, const struct kb_mirror_status *status);
/** kb_mirror_status_expiries() - publish the dates of its certificates. Return: 0 or -errno */
int kb_mirror_status_expiries(struct kb_mirror_publisher *pub, const struct kt_expiries *all);
/**
 * kb_mirror_status_close() - give up the mirror's name and stop publishing
 * @forget: remove its status, because its work is over; otherwise it shows as not running
 */
void kb_mirror_status_close(struct kb_mirror_publisher *pub, bool forget);

/* status.c: the readers' side */

/** struct kb_mirrors - the mirrors of a broker, by name; their texts are safe for terminals */
struct kb_mirrors {
	struct kb_mirror_status *list;
	size_t count;
};

/** kb_mirrors_read() - read all mirrors that have run since boot; malformed files are left out */
void kb_mirrors_read(const char *broker, struct kb_mirrors *mirrors);
/** kb_mirrors_add_missing() - add the saved "mirror --to" mirrors that have not run since boot, as KB_MIRROR_ENDED */
void kb_mirrors_add_missing(const char *broker, struct kb_mirrors *mirrors);
const struct kb_mirror_status *kb_mirrors_find(const struct kb_mirrors *mirrors, const char *name);
void kb_mirrors_free(struct kb_mirrors *mirrors);

/**
 * struct kb_mirror_sum - totals over a mirror's partitions
 * @partitions: number of partitions, without the entries for whole topics
 * @stopped: entries that are stopped
 * @lag: offsets that are not copied; -1 unless that is known of each partition that is not stopped
 * @lag_ms: age of the oldest record that is not copied yet; -1 if unknown
 * @at_risk: number of offsets that are not copied, and that retention will remove soon
 * @lost: number of offsets that the source removed before they were copied
 */
struct kb_mirror_sum {
	size_t partitions;
	size_t stopped;
	int64_t lag;
	int64_t lag_ms;
	int64_t at_risk;
	int64_t lost;
};

/** kb_mirror_part_lag() - offsets that are not copied, or -1 */
int64_t kb_mirror_part_lag(const struct kb_mirror_part *part);
struct kb_mirror_sum kb_mirror_sum(const struct kb_mirror_part *parts, size_t count);
const char *kb_mirror_state_name(enum kb_mirror_state state);
const char *kb_mirror_direction_name(enum kb_mirror_direction direction);

/* status_print.c */
struct kb_json;
struct kb_table;

#define KB_MIRROR_COLUMNS 11
extern const char *const kb_mirror_heads[KB_MIRROR_COLUMNS];
void kb_mirror_row(struct kb_table *tab, const struct kb_mirror_status *mirror);
/** kb_mirror_part_name() - "TOPIC/PARTITION", or "TOPIC"; to be freed */
char *kb_mirror_part_name(const struct kb_mirror_part *part);

void kb_mirror_part_json(struct kb_json *js, const struct kb_mirror_part *part);
/** kb_mirror_json() - write a mirror as an object of an array, with its partitions if @parts */
void kb_mirror_json(struct kb_json *js, const struct kb_mirror_status *mirror, bool parts);
/**
 * kb_mirrors_print() - the output of "mirror list": a table and each mirror's troubles, or JSON with --json
 * @parts: a row for each partition, not for each mirror
 *
 * Return: KB_OK, or KB_REFUSED (reported) if the output failed.
 */
int kb_mirrors_print(const struct kb_mirrors *mirrors, bool parts);

#endif /* KBROKER_TOOL_MIRROR_STATUS_H */
