// SPDX-License-Identifier: GPL-2.0-or-later
/* Changes to a broker's directory; see disk.h. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/replace.h"
#include "log/inventory.h"
#include "repair/disk.h"

#define TEMP		"%s/repair.tmp"
#define DIR_MODE	0750

bool kb_disk_check(struct kb_disk *disk, bool ok, const char *verb, const char *path)
{
	if (!ok && !disk->failed)
		disk->failed = kb_fail(errno, "correct that, and run the repair again",
				       "cannot %s %s: %s", verb, path, strerror(errno));
	return !disk->failed;
}

void kb_disk_sync(struct kb_disk *disk, const char *dir)
{
	int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	kb_disk_check(disk, fd >= 0 && !fsync(fd), "sync", dir);
	if (fd >= 0)
		close(fd);
}

void kb_disk_mkdir(struct kb_disk *disk, const char *path)
{
	if (!disk->failed && kb_disk_check(disk, !mkdir(path, DIR_MODE), "create", path))
		kb_disk_check(disk, geteuid() || !lchown(path, disk->uid, disk->gid), "own", path);
	kb_disk_sync(disk, disk->top);
}

void kb_disk_rename(struct kb_disk *disk, const char *from, const char *to)
{
	if (!disk->failed && kb_disk_check(disk, !rename(from, to), "rename", from))
		kb_disk_sync(disk, disk->top);
}

void kb_disk_remove(struct kb_disk *disk, const char *dir, const char *name)
{
	char *path = kb_asprintf("%s/%s", dir, name);

	if (!disk->failed && kb_disk_check(disk, !unlink(path) || errno == ENOENT, "remove", path))
		kb_disk_sync(disk, dir);
	free(path);
}

FILE *kb_disk_begin(struct kb_disk *disk, const char *dir, mode_t mode)
{
	FILE *out = NULL;
	char *temp;
	int fd;

	if (disk->failed)
		return NULL;
	temp = kb_asprintf(TEMP, dir);
	unlink(temp);
	fd = open(temp, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
	if (fd >= 0 && (geteuid() || !fchown(fd, disk->uid, disk->gid)))
		out = fdopen(fd, "w");
	if (!kb_disk_check(disk, out, "create", temp) && fd >= 0)
		close(fd);
	free(temp);
	return out;
}

void kb_disk_put(struct kb_disk *disk, FILE *out, const void *data, size_t len)
{
	if (!disk->failed && len)
		kb_disk_check(disk, fwrite(data, 1, len, out) == len, "write to", disk->top);
}

void kb_disk_copy(struct kb_disk *disk, FILE *out, struct kb_seg *seg, off_t pos, off_t end)
{
	char buf[65536];
	ssize_t part;

	for (; pos < end && !disk->failed; pos += part) {
		part = MIN(end - pos, (off_t)sizeof(buf));
		errno = ENODATA;
		kb_disk_check(disk, kb_seg_read(seg, buf, part, pos) == part, "read", seg->path);
		kb_disk_put(disk, out, buf, part);
	}
}

void kb_disk_end(struct kb_disk *disk, FILE *out, const char *dir, const char *name)
{
	char *temp = kb_asprintf(TEMP, dir), *path = kb_asprintf("%s/%s", dir, name);

	errno = kt_replace_end_as(out, temp, path, !disk->failed, KT_SYNC_ALL);
	kb_disk_check(disk, !errno, "write", path);
	free(path);
	free(temp);
}

void kb_disk_set_time(int fd, struct timespec mtime)
{
	futimens(fd, (struct timespec[]) { { .tv_nsec = UTIME_OMIT }, mtime });
}

void kb_disk_end_copy(struct kb_disk *disk, FILE *out, const char *dir, const char *name,
		      const struct kb_seg *seg)
{
	struct stat st;

	if (!disk->failed && kb_disk_check(disk, !fflush(out), "write to", disk->top) &&
	    !fstat(seg->fd, &st))
		kb_disk_set_time(fileno(out), st.st_mtim);
	kb_disk_end(disk, out, dir, name);
}

void kb_disk_write(struct kb_disk *disk, const char *dir, const char *name, const char *text)
{
	FILE *out = kb_disk_begin(disk, dir, KB_FILE_MODE);

	kb_disk_put(disk, out, text, strlen(text));
	kb_disk_end(disk, out, dir, name);
}

void kb_disk_write_id(struct kb_disk *disk, const char *dir, const uint8_t id[16])
{
	char text[KB_TOPIC_ID_SIZE];

	kb_disk_write(disk, dir, KB_TOPIC_ID_FILE, kb_topic_id_print(id, text));
}

/* "topic undelete" tells the copies of a partition apart by their milliseconds. */
char *kb_disk_aside_path(struct kb_disk *disk, const char *topic, int32_t partition)
{
	char *path = NULL, tail[64];
	int len;

	do {
		free(path);
		disk->key = MAX(disk->key + (1 << 16), (uint64_t)kb_now_ms() << 16);
		len = sprintf(tail, "-%d.deleted-%016" PRIx64 "-stray", partition, disk->key);
		path = kb_asprintf("%s/%.*s%s", disk->top, NAME_MAX - len, topic, tail);
	} while (!access(path, F_OK));
	return path;
}

const char *kb_disk_attic(struct kb_disk *disk)
{
	if (!disk->attic) {
		disk->attic = kb_disk_aside_path(disk, KB_REPAIR_TOPIC, 0);
		kb_disk_mkdir(disk, disk->attic);
	}
	return disk->attic;
}

void kb_disk_keep(struct kb_disk *disk, const char *dir, const char *name, const char *as)
{
	char *from, *to;

	if (!kb_file_exists(dir, name))
		return;
	from = kb_asprintf("%s/%s", dir, name);
	to = kb_asprintf("%s/%s", kb_disk_attic(disk), as);
	if (!disk->failed && kb_disk_check(disk, !link(from, to), "set aside", from))
		kb_disk_sync(disk, disk->attic);
	free(from);
	free(to);
}

void kb_disk_set_aside(struct kb_disk *disk, const char *name)
{
	kb_disk_keep(disk, disk->top, name, name);
	kb_disk_remove(disk, disk->top, name);
}
