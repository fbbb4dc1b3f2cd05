/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Changes to a broker's directory. Each is atomic, and durable when it returns. The first failure
 * is reported, and all later calls do nothing, so no step runs without those before it.
 */
#ifndef KBROKER_TOOL_REPAIR_DISK_H
#define KBROKER_TOOL_REPAIR_DISK_H

#include "log/dir.h"

/**
 * struct kb_disk - a broker's directory that is being changed
 * @top: its path
 * @uid: owner of the broker's files
 * @gid: their group
 * @failed: a change has failed
 * @key: the last key in the name of a directory that was set aside
 * @attic: the directory for files that are set aside, or NULL until it is needed
 */
struct kb_disk {
	const char *top;
	uid_t uid;
	gid_t gid;
	bool failed;
	uint64_t key;
	char *attic;
};

/** kb_disk_check() - fail with errno unless @ok. Return: whether all has gone well so far. */
bool kb_disk_check(struct kb_disk *disk, bool ok, const char *verb, const char *path);
void kb_disk_sync(struct kb_disk *disk, const char *dir);
void kb_disk_mkdir(struct kb_disk *disk, const char *path);
/** kb_disk_rename() - rename a directory within the broker's */
void kb_disk_rename(struct kb_disk *disk, const char *from, const char *to);
/** kb_disk_remove() - remove the file @name of @dir, if it is there */
void kb_disk_remove(struct kb_disk *disk, const char *dir, const char *name);

/** kb_disk_begin() - open a temporary file in @dir; NULL after a failure, which these all accept */
FILE *kb_disk_begin(struct kb_disk *disk, const char *dir, mode_t mode);
void kb_disk_put(struct kb_disk *disk, FILE *out, const void *data, size_t len);
/** kb_disk_copy() - append the bytes of @seg from @pos to before @end */
void kb_disk_copy(struct kb_disk *disk, FILE *out, struct kb_seg *seg, off_t pos, off_t end);
/** kb_disk_end() - close the temporary file, and give it the name @name */
void kb_disk_end(struct kb_disk *disk, FILE *out, const char *dir, const char *name);
/** kb_disk_end_copy() - like kb_disk_end(), for a copy of @seg, which keeps its age */
void kb_disk_end_copy(struct kb_disk *disk, FILE *out, const char *dir, const char *name,
		      const struct kb_seg *seg);
/** kb_disk_set_time() - set a segment's arrival time; a failure only keeps it longer */
void kb_disk_set_time(int fd, struct timespec mtime);
/** kb_disk_write() - create or replace a small file */
void kb_disk_write(struct kb_disk *disk, const char *dir, const char *name, const char *text);
void kb_disk_write_id(struct kb_disk *disk, const char *dir, const uint8_t id[16]);

/** kb_disk_aside_path() - a new path that the broker takes for a deleted replica, to be freed */
char *kb_disk_aside_path(struct kb_disk *disk, const char *topic, int32_t partition);
/** kb_disk_attic() - the directory for files that are set aside; it is made at the first call */
const char *kb_disk_attic(struct kb_disk *disk);
/** kb_disk_keep() - link the file @name of @dir into that directory as @as, if it is there */
void kb_disk_keep(struct kb_disk *disk, const char *dir, const char *name, const char *as);
/** kb_disk_set_aside() - move the broker's file @name into that directory, if it is there */
void kb_disk_set_aside(struct kb_disk *disk, const char *name);

#define KB_FILE_MODE	0640

#endif /* KBROKER_TOOL_REPAIR_DISK_H */
