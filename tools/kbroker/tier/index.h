/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The records of tiered partitions in a store; README.rst has the format. The listing of a
 * partition's folder is its index.
 *
 * Unless noted, a function that returns an int returns 0 or a negative errno, prints nothing, and
 * leaves the cause in kb_store_error(). Several threads can use one store.
 */
#ifndef KBROKER_TOOL_TIER_INDEX_H
#define KBROKER_TOOL_TIER_INDEX_H

#include "backup/format/archive.h"
#include "tier/history.h"

#define KB_TIER_TOPICS		KB_KEY_TIER "topics/"
#define KB_TIER_ID_SIZE		23
#define KB_TIER_KEY_SIZE	288
#define KB_TIER_FINGERPRINT_LEN	8

#define KB_CONFIG_TIER_LOCATION	"remote.log.storage.location"
#define KB_CONFIG_TIER_ENABLE	"remote.storage.enable"
#define KB_CONFIG_TIER_ID	"remote.storage.id"

/**
 * struct kb_tier_folder - a partition in a store
 * @store: the store
 * @id: the tier id of its topic
 * @partition: its number
 */
struct kb_tier_folder {
	struct kb_store *store;
	char id[KB_TIER_ID_SIZE];
	int32_t partition;
};

/**
 * struct kb_tier_writer - the session that has written a key
 * @generation: above all that the session has found in the folder
 * @epoch: its leader epoch
 */
struct kb_tier_writer {
	uint32_t generation;
	int32_t epoch;
};

/**
 * struct kb_tier_object - batches that cover a range of offsets
 * @writer: the session that has written it
 * @branch: the branch that it belongs to
 * @first: the first offset of the range; the first batch can begin later
 * @end: the offset after its last batch
 * @newest_ms: its largest timestamp, or 0
 * @last_batch: the base offset of its last batch that comes from the log; @end if there is none
 * @uploaded_ms: when it was written
 * @bytes: its size
 * @fingerprint: identifies the header of the batch at @last_batch
 * @digest: the checksum of its table, or of all its bytes if it has none; blinded as in a backup
 */
struct kb_tier_object {
	struct kb_tier_writer writer;
	struct kb_tier_branch branch;
	int64_t first;
	int64_t end;
	int64_t newest_ms;
	int64_t last_batch;
	int64_t uploaded_ms;
	uint32_t bytes;
	uint8_t fingerprint[KB_TIER_FINGERPRINT_LEN];
	uint8_t digest[KB_DIGEST_LEN];
};

/** kb_tier_object_time() - when retention starts: old records are no older than their upload */
static inline int64_t kb_tier_object_time(const struct kb_tier_object *object)
{
	return object->newest_ms > object->uploaded_ms ? object->newest_ms : object->uploaded_ms;
}

/**
 * struct kb_tier_marker - the beginning of a partition
 * @writer: the session that has written it
 * @start: the log start
 * @kept: objects that end at or below this offset may have been removed on purpose
 */
struct kb_tier_marker {
	struct kb_tier_writer writer;
	int64_t start;
	int64_t kept;
};

/**
 * struct kb_tier_piece - the offsets for which one object counts
 * @first: the first one
 * @end: the offset after the last one
 * @object: its place among the objects of the index
 */
struct kb_tier_piece {
	int64_t first;
	int64_t end;
	size_t object;
};

/**
 * struct kb_tier_index - the content of a folder; zero it to start
 * @objects: all objects, also superseded ones
 * @count: number of @objects
 * @pieces: in ascending order, without overlaps; offsets between two of them are lost
 * @piece_count: number of @pieces
 * @markers: in ascending order, so that the last one counts
 * @marker_count: number of @markers
 * @leftovers: the keys of interrupted writes to a directory
 * @leftover_count: number of @leftovers
 * @generation: the highest one of the objects and markers, or 0
 * @bytes: the size of all objects
 * @history: the history of a log; build the index again after a change
 * @history_end: below this offset, only the objects that @history names count
 */
struct kb_tier_index {
	struct kb_tier_object *objects;
	size_t count;
	struct kb_tier_piece *pieces;
	size_t piece_count;
	struct kb_tier_marker *markers;
	size_t marker_count;
	char **leftovers;
	size_t leftover_count;
	uint32_t generation;
	uint64_t bytes;
	struct kb_tier_history history;
	int64_t history_end;
};

/* place.c */

/**
 * kb_tier_open() - kb_store_open(), with /etc/kbroker/s3.conf as the default of --s3-config
 *
 * Return: KB_OK, KB_USAGE or KB_REFUSED (reported).
 */
int kb_tier_open(const char *location, bool create, struct kb_store **store);
/** kb_tier_id_of() - the tier id of a topic whose configs are loaded; returns @id */
char *kb_tier_id_of(const struct kb_topic *topic, char id[KB_TIER_ID_SIZE]);
/** kb_tier_is_enabled() - is this topic, whose configs are loaded, tiered? */
bool kb_tier_is_enabled(const struct kb_topic *topic);

/* keys.c: no I/O */

enum kb_tier_key_kind {
	KB_TIER_KEY_OTHER,
	KB_TIER_KEY_OBJECT,
	KB_TIER_KEY_MARKER,
	KB_TIER_KEY_LEFTOVER,
};

/**
 * struct kb_tier_key - the meaning of a key in a partition's folder
 * @folder: the folder, without its store
 * @object: for an object; without its size and the time of its upload
 * @marker: for a marker
 */
struct kb_tier_key {
	struct kb_tier_folder folder;
	struct kb_tier_object object;
	struct kb_tier_marker marker;
};

/* These return @key. The key of a folder ends with "/". */
char *kb_tier_folder_key(const struct kb_tier_folder *folder, char key[KB_TIER_KEY_SIZE]);
char *kb_tier_object_key(const struct kb_tier_folder *folder, const struct kb_tier_object *object,
			 char key[KB_TIER_KEY_SIZE]);
char *kb_tier_marker_key(const struct kb_tier_folder *folder, const struct kb_tier_marker *marker,
			 char key[KB_TIER_KEY_SIZE]);
/** kb_tier_key_parse() - find out what a whole key names; only the exact spelling counts */
enum kb_tier_key_kind kb_tier_key_parse(const char *key, struct kb_tier_key *parsed);
/** kb_tier_is_id() - is @text spelled like a topic's id? The keys of other folders are ignored. */
bool kb_tier_is_id(const char *text);
/** kb_tier_writer_compare() - positive if the keys of @a supersede those of @b, 0 if equal */
int kb_tier_writer_compare(struct kb_tier_writer a, struct kb_tier_writer b);

/* index.c: only the first function does I/O */

/** kb_tier_index_load() - list a folder; free @index also after a failure */
int kb_tier_index_load(const struct kb_tier_folder *folder, struct kb_tier_index *index);
/** kb_tier_index_take() - add a key of a listing; a kb_store_visit for one folder's index */
int kb_tier_index_take(void *index, const char *key, uint64_t size, struct kb_listed about);
/** kb_tier_index_build() - sort the objects and markers, and compute the pieces and the totals */
void kb_tier_index_build(struct kb_tier_index *index);
/** kb_tier_index_follow() - build an index again, after it has got the history of a broker */
void kb_tier_index_follow(struct kb_tier_index *index);
/** kb_tier_index_add() - add an object to an index that is built */
void kb_tier_index_add(struct kb_tier_index *index, const struct kb_tier_object *object);
/** kb_tier_index_mark() - add a marker that supersedes the others */
void kb_tier_index_mark(struct kb_tier_index *index, const struct kb_tier_marker *marker);
void kb_tier_index_free(struct kb_tier_index *index);

/** kb_tier_branch_of() - the id by which a history names @object, also in the first format */
uint64_t kb_tier_branch_of(const struct kb_tier_object *object);
/**
 * kb_tier_index_history() - make the history that names the pieces from @first up to @end
 *
 * A hole keeps the branch that the history of @index has there.
 */
void kb_tier_index_history(const struct kb_tier_index *index, int64_t first, int64_t end,
			   struct kb_tier_history *history);

/** kb_tier_index_seek() - the place of the first piece that ends above @offset, or piece_count */
size_t kb_tier_index_seek(const struct kb_tier_index *index, int64_t offset);
/** kb_tier_index_marker() - the marker that counts, or NULL */
const struct kb_tier_marker *kb_tier_index_marker(const struct kb_tier_index *index);
/**
 * kb_tier_index_end() - where the partition ends, if there is no log to compare it with
 *
 * Pieces from there on are the remains of a log that was cut. The result is at least the start in
 * the marker, and 0 for an empty folder.
 */
int64_t kb_tier_index_end(const struct kb_tier_index *index);
/**
 * kb_tier_index_hole() - find the first offsets from @from up to @to that no piece has
 * @hole: result; its object is not set
 */
bool kb_tier_index_hole(const struct kb_tier_index *index, int64_t from, int64_t to,
			struct kb_tier_piece *hole);

/* table.c */

/** kb_tier_batch_bytes() - the size of the batches with which an object begins */
size_t kb_tier_batch_bytes(const struct kb_tier_object *object);

/* object.c */

/**
 * kb_tier_object_read() - read an object into @buffer, and verify it
 *
 * kb_run_is_lost() tells whether an error means that the object is missing or damaged.
 * -ENOKEY and -EKEYREJECTED mean that --key-file is missing or wrong.
 */
int kb_tier_object_read(const struct kb_tier_folder *folder, const struct kb_tier_object *object,
			struct kb_buffer *buffer);
/** kb_tier_object_write() - store the described object in @buffer, read it back, and compare it */
int kb_tier_object_write(const struct kb_tier_folder *folder, const struct kb_tier_object *object,
			 struct kb_buffer *buffer);

/* The size of a batch without records */
#define KB_TIER_FILLER_LEN	61

/**
 * struct kb_tier_clip - the batches of an object that lie in a range
 * @at: where they begin in the object
 * @len: their bytes; can be 0
 * @end: the offset after them, or the beginning of the range if there are none
 * @cut: the end of the range, or else the offset from which its records are in a batch that ends
 *	behind it. Those records are left out, so no filler may stand for them
 */
struct kb_tier_clip {
	size_t at;
	size_t len;
	int64_t end;
	int64_t cut;
};

/**
 * kb_tier_clip() - find the batches of a verified object that end above @first, and up to @end
 *
 * The first of them can begin below @first.
 */
struct kb_tier_clip kb_tier_clip(const uint8_t *data, size_t len, int64_t first, int64_t end);
/** kb_tier_filler() - write a batch without records that ends at @end, from @first at the least */
void kb_tier_filler(uint8_t batch[KB_TIER_FILLER_LEN], int64_t first, int64_t end);
/** kb_tier_fingerprint() - compute the fingerprint of the batch that begins with @header */
void kb_tier_fingerprint(const struct kb_store *store, const uint8_t *header,
			 uint8_t fingerprint[KB_TIER_FINGERPRINT_LEN]);
/**
 * kb_tier_object_describe() - check batches from a log, and fill in the rest of their object
 * @data: the batches, with room for a filler and a table, which are appended as needed
 * @object: has its branch, its first offset, its end and its bytes
 */
int kb_tier_object_describe(const struct kb_store *store, uint8_t *data,
			    struct kb_tier_object *object);

#endif /* KBROKER_TOOL_TIER_INDEX_H */
