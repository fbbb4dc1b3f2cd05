/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The backups in a store: the keys of their manifests and objects, and reading them with checks. */
#ifndef KBROKER_TOOL_BACKUP_ARCHIVE_H
#define KBROKER_TOOL_BACKUP_ARCHIVE_H

#include "backup/format/manifest.h"
#include "backup/store/store.h"

#define KB_KEY_SIZE		288

/**
 * struct kb_archive - an open store
 * @store: the store
 * @ids: the ids of its backups, the oldest first
 * @sizes: of their manifests
 * @count: number of backups
 * @missing: the ids of backups that have a receipt but no manifest. If no manifest is newer, such
 *	a backup is in @ids instead, so that no command takes an older one for the newest.
 * @missing_count: number of @missing
 */
struct kb_archive {
	struct kb_store *store;
	char **ids;
	uint64_t *sizes;
	size_t count;
	char **missing;
	size_t missing_count;
};

/* These functions report their failures, and return KB_OK, KB_USAGE or KB_REFUSED. */

/** enum kb_archive_need - the content that a store needs in order to be opened */
enum kb_archive_need {
	KB_NEEDS_NOTHING,	/* a missing directory is created */
	KB_NEEDS_PLACE,		/* the location must exist, but may be empty */
	KB_NEEDS_OBJECT,	/* a backup, a history, or the remains of an interrupted backup */
	KB_NEEDS_BACKUP,
};

/** kb_archive_open() - open a store and list its backups */
int kb_archive_open(const char *location, enum kb_archive_need need, struct kb_archive *archive);
/** kb_archive_refresh() - reload the list of backups */
int kb_archive_refresh(struct kb_archive *archive);
bool kb_store_has_history(struct kb_store *store);
void kb_archive_close(struct kb_archive *archive);
/** kb_archive_find() - set *@index to the backup whose id, or the number at the start of its id, is @text */
int kb_archive_find(const struct kb_archive *archive, const char *text, size_t *index);
/** kb_archive_load() - kb_archive_read() that reports a failure */
int kb_archive_load(const struct kb_archive *archive, size_t index, bool whole, struct kb_manifest *manifest);
/** kb_archive_refuse() - print this thread's last store error with a hint for the errno @err; returns KB_REFUSED */
int kb_archive_refuse(int err);
/** kb_archive_warn_missing() - name the backups in @archive->missing */
void kb_archive_warn_missing(const struct kb_archive *archive);

/* These return 0 or a negative errno, and leave the cause in kb_store_error(). */

/** kb_archive_list() - kb_archive_refresh() that prints nothing; it needs only the store */
int kb_archive_list(struct kb_archive *archive);
/** kb_archive_forget() - free the list of backups, and leave the store open */
void kb_archive_forget(struct kb_archive *archive);
/** kb_archive_read() - read the manifest of a backup; @whole as for kb_manifest_parse() */
int kb_archive_read(const struct kb_archive *archive, size_t index, bool whole, struct kb_manifest *manifest);
int kb_archive_write(const struct kb_archive *archive, const struct kb_manifest *manifest);
/** kb_archive_confirm() - write a backup's receipt, by which a loss of its manifest is noticed */
int kb_archive_confirm(const struct kb_archive *archive, const char *id);
int kb_archive_remove(const struct kb_archive *archive, const char *id);

/** struct kb_buffer - memory for one object; zero it to start, and free @data */
struct kb_buffer {
	uint8_t *data;
	size_t room;
};

/** kb_buffer_reserve() - make room for @size bytes; the content is lost */
void kb_buffer_reserve(struct kb_buffer *buffer, size_t size);

/** kb_object_read() - read the object @key into @buf, and verify its size and checksum against @run */
int kb_object_read(struct kb_store *store, const char *key, const struct kb_run *run, void *buf);
/**
 * kb_run_read() - read an object, and check it against its manifest
 *
 * After a success the buffer has whole batches with rising offsets, from @run->first up to @run->end.
 * Return: 0; -ENOENT it is missing; -EBADMSG it is damaged, or is an unreadable index object; errors of the store.
 */
int kb_run_read(struct kb_store *store, const char *key, const struct kb_run *run, struct kb_buffer *buffer);
/** kb_run_is_lost() - does @err from kb_run_read() mean that this object is missing or damaged for good? */
bool kb_run_is_lost(const struct kb_store *store, int err);
/** kb_run_is_archived() - does @err mean that the object must be restored in its bucket first? */
bool kb_run_is_archived(const struct kb_store *store, int err);

char *kb_run_key(const struct kb_saved_topic *topic, int32_t partition, const struct kb_run *run,
		 char key[KB_KEY_SIZE]);
/** kb_key_is_run() - is @key the name of a backup's data object or index object? */
bool kb_key_is_run(const char *key);
/** kb_key_is_unfinished() - is @key the leftover of an interrupted write of an object or a manifest? */
bool kb_key_is_unfinished(const char *key);

/**
 * struct kb_stored - an object in the store
 * @name: the beginning of its key's SHA-256
 * @bytes: its size
 * @mark: for the caller; 0 at first
 * @archived: as in struct kb_listed
 */
struct kb_stored {
	uint8_t name[16];
	uint32_t bytes;
	uint8_t mark;
	bool archived;
};

/** struct kb_inventory - all objects in the store; free @list */
struct kb_inventory {
	struct kb_stored *list;
	size_t count;
};

int kb_inventory_load(struct kb_store *store, struct kb_inventory *inventory);
struct kb_stored *kb_inventory_find(const struct kb_inventory *inventory, const char *key);

#endif /* KBROKER_TOOL_BACKUP_ARCHIVE_H */
