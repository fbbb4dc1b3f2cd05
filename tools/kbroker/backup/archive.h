/* SPDX-License-Identifier: GPL-2.0-only */
/* The backups in a store: the keys of their manifests and objects, and reading them with checks. */
#ifndef KBROKER_TOOL_BACKUP_ARCHIVE_H
#define KBROKER_TOOL_BACKUP_ARCHIVE_H

#include "backup/manifest.h"
#include "backup/store.h"

#define KB_KEY_SIZE		160
#define KB_KEY_MANIFESTS	"backups/"
#define KB_KEY_RECORDS		"records/"
#define KB_KEY_STATE		"state/"

/**
 * struct kb_archive - an open store
 * @store: it
 * @ids: the ids of its backups, the oldest first
 * @sizes: of their manifests
 * @count: how many
 */
struct kb_archive {
	struct kb_store *store;
	char **ids;
	uint64_t *sizes;
	size_t count;
};

/* These report what fails, and return KB_OK, KB_USAGE or KB_REFUSED. */

/** enum kb_archive_need - what a place must have before it is opened */
enum kb_archive_need {
	KB_NEEDS_NOTHING,	/* a directory is created */
	KB_NEEDS_PLACE,
	KB_NEEDS_OBJECT,	/* a backup, or what an interrupted one has left */
	KB_NEEDS_BACKUP,
};

/** kb_archive_open() - open a store and list its backups */
int kb_archive_open(const char *location, enum kb_archive_need need, struct kb_archive *archive);
/** kb_archive_refresh() - list the backups again */
int kb_archive_refresh(struct kb_archive *archive);
void kb_archive_close(struct kb_archive *archive);
/** kb_archive_find() - the index of the backup that has this id or number */
int kb_archive_find(const struct kb_archive *archive, const char *text, size_t *index);
/** kb_archive_load() - kb_archive_read() */
int kb_archive_load(const struct kb_archive *archive, size_t index, bool whole, struct kb_manifest *manifest);
/** kb_archive_refuse() - report the last failure of the store with @err */
int kb_archive_refuse(int err);

/* These return 0 or a negative errno, and leave the cause in kb_store_error(). */

/** kb_archive_read() - read the manifest of a backup; @whole as for kb_manifest_parse() */
int kb_archive_read(const struct kb_archive *archive, size_t index, bool whole, struct kb_manifest *manifest);
int kb_archive_write(const struct kb_archive *archive, const struct kb_manifest *manifest);
int kb_archive_remove(const struct kb_archive *archive, const char *id);

/** struct kb_buffer - memory for one object; zero it to start, and free @data */
struct kb_buffer {
	uint8_t *data;
	size_t room;
};

/** kb_buffer_reserve() - make room for @size bytes; the content is lost */
void kb_buffer_reserve(struct kb_buffer *buffer, size_t size);

/** kb_object_read() - read the bytes of an object or a list, and compare their size and checksum */
int kb_object_read(struct kb_store *store, const char *key, const struct kb_run *run, void *buf);
/**
 * kb_run_read() - read an object, and check it against its manifest
 *
 * After a success the buffer has whole batches with rising offsets, from the run's first one to its end.
 * Return: 0; -ENOENT it is missing; -EBADMSG it is damaged, or is a lost list; errors of the store.
 */
int kb_run_read(struct kb_store *store, const char *key, const struct kb_run *run, struct kb_buffer *buffer);
/** kb_run_is_lost() - does this error of kb_run_read() concern only the object, and will it stay? */
bool kb_run_is_lost(const struct kb_store *store, int err);

char *kb_run_key(const struct kb_saved_topic *topic, int32_t partition, const struct kb_run *run,
		 char key[KB_KEY_SIZE]);
/** kb_key_is_run() - is it named like an object or a list of a backup? */
bool kb_key_is_run(const char *key);
/** kb_key_is_unfinished() - is it named like what an interrupted write of an object or a manifest leaves? */
bool kb_key_is_unfinished(const char *key);

/**
 * struct kb_stored - an object in the store
 * @name: the beginning of its key's SHA-256
 * @bytes: its size
 * @mark: for the caller; 0 at first
 */
struct kb_stored {
	uint8_t name[16];
	uint32_t bytes;
	uint32_t mark;
};

/** struct kb_inventory - all objects in the store; free @list */
struct kb_inventory {
	struct kb_stored *list;
	size_t count;
};

int kb_inventory_load(struct kb_store *store, struct kb_inventory *inventory);
struct kb_stored *kb_inventory_find(const struct kb_inventory *inventory, const char *key);

#endif /* KBROKER_TOOL_BACKUP_ARCHIVE_H */
