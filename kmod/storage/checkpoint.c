// SPDX-License-Identifier: GPL-2.0-only
/*
 * Small files that are replaced atomically, and Kafka's offset checkpoints in
 * them; see checkpoint.h. The callers decide what the offsets mean.
 *
 * An offset checkpoint (version 0) is text: a line with the version, a line
 * with the number of entries, then a line "<topic> <partition> <offset>" for
 * each entry.
 */
#include <linux/ctype.h>
#include <linux/kernel.h>
#include <linux/mm.h>
#include <linux/slab.h>
#include <linux/string.h>

#include "base/limits.h"
#include "codec/crc32c.h"
#include "storage/checkpoint.h"

#define KBR_CHECKPOINT_TMP	".tmp"
/* The longest path, which has two components */
#define KBR_CHECKPOINT_PATH_MAX	512
/* A topic's name, a partition, an offset with its sign, two spaces, a newline */
#define KBR_CHECKPOINT_LINE_MAX	(KBR_TOPIC_NAME_MAX + 10 + 20 + 3)
/* Two for each possible partition, and the metadata log, a serial number and a checksum */
#define KBR_CHECKPOINT_ENTRIES_MAX (2 * KBR_BROKER_PARTITIONS_MAX + 3)
#define KBR_CHECKPOINT_BYTES_MAX ((size_t)KBR_CHECKPOINT_ENTRIES_MAX * KBR_CHECKPOINT_LINE_MAX)

static int kbr_checkpoint_replace_with(struct kbr_dir *dir, const char *path, const void *buf,
				       size_t len, unsigned int flags)
{
	const char *slash = strchr(path, '/');
	struct kbr_file *file;
	char *tmp, *parent;
	int err;

	if (strlen(path) >= KBR_CHECKPOINT_PATH_MAX)
		return -ENAMETOOLONG;
	tmp = kasprintf(GFP_KERNEL, "%s%s", path, KBR_CHECKPOINT_TMP);
	parent = kstrndup(path, slash ? slash - path : 0, GFP_KERNEL);
	if (!tmp || !parent) {
		err = -ENOMEM;
		goto out_free;
	}
	err = kbr_file_open(dir, tmp, KBR_FILE_CREATE | KBR_FILE_TRUNC | flags, &file);
	if (err)
		goto out_free;
	err = kbr_file_write(file, buf, len, 0);
	if (!err)
		err = kbr_file_sync(file);
	kbr_file_close(file);
	if (!err)
		err = kbr_dir_rename(dir, tmp, path);
	if (err) {
		kbr_dir_unlink(dir, tmp);
		goto out_free;
	}
	err = kbr_dir_sync(dir, parent);
out_free:
	kfree(parent);
	kfree(tmp);
	return err;
}

int kbr_checkpoint_replace(struct kbr_dir *dir, const char *path, const void *buf, size_t len)
{
	return kbr_checkpoint_replace_with(dir, path, buf, len, 0);
}

int kbr_checkpoint_copy(struct kbr_dir *dir, const char *from, const char *to)
{
	size_t len;
	char *buf;
	int err;

	err = kbr_checkpoint_read(dir, from, KBR_CHECKPOINT_BYTES_MAX, &buf, &len);
	if (err)
		return err;
	err = kbr_checkpoint_replace(dir, to, buf, len);
	kvfree(buf);
	return err;
}

/* 0 if the file can be opened with @flags */
static int kbr_checkpoint_touch(struct kbr_dir *dir, const char *path, unsigned int flags)
{
	struct kbr_file *file;
	int err = kbr_file_open(dir, path, flags, &file);

	if (!err)
		kbr_file_close(file);
	return err;
}

bool kbr_checkpoint_private_lost(struct kbr_dir *dir, const char *path)
{
	int err = kbr_checkpoint_touch(dir, path, KBR_FILE_RDONLY);
	char mark[32];

	snprintf(mark, sizeof(mark), "%s" KBR_REQUIRED_SUFFIX, path + 1);
	if (err)
		return err == -ENOENT && !kbr_checkpoint_touch(dir, mark, KBR_FILE_RDONLY);
	/* If the disk is full or the power fails, the next start creates the mark. */
	kbr_checkpoint_touch(dir, mark, KBR_FILE_CREATE);
	return false;
}

/*
 * The checksum of the hidden file ".NAME" is in two marks: "NAME.required" and ".NAME.tmp". The
 * second is also the file's temporary name. So a file that was stored without a checksum has no
 * second mark, even if the first mark still has the checksum of its previous content.
 */
struct kbr_private_mark {
	char path[32];
	bool valid;
	u32 crc;
	u32 serial;
};

static void kbr_private_mark_read(struct kbr_dir *dir, const char *name, const char *suffix,
				  struct kbr_private_mark *mark)
{
	__be32 disk[3] = {};
	size_t len;
	char *buf;

	snprintf(mark->path, sizeof(mark->path), "%s%s", name, suffix);
	if (!kbr_checkpoint_read(dir, mark->path, sizeof(disk), &buf, &len)) {
		if (len == sizeof(disk))
			memcpy(disk, buf, len);
		kvfree(buf);
	}
	mark->valid = be32_to_cpu(disk[0] ^ disk[1] ^ disk[2]) == U32_MAX;
	mark->crc = be32_to_cpu(disk[0]);
	mark->serial = mark->valid ? be32_to_cpu(disk[1]) : 0;
}

static int kbr_private_mark_write(struct kbr_dir *dir, const struct kbr_private_mark *mark,
				  unsigned int flags, const void *buf, size_t len)
{
	struct kbr_file *file;
	int err = kbr_file_open(dir, mark->path, flags, &file);

	if (err)
		return err == -ENOENT ? 0 : err;
	err = kbr_file_truncate(file, 0);
	if (!err && len)
		err = kbr_file_write(file, buf, len, 0);
	err = err ?: kbr_file_sync(file);
	kbr_file_close(file);
	return err;
}

/* After an error, the next start or stop writes the marks. */
static void kbr_private_marks_renew(struct kbr_dir *dir, const struct kbr_private_mark *first,
				    const struct kbr_private_mark *second, u32 crc)
{
	u32 serial = max(first->serial, second->serial) + 1;
	__be32 disk[] = { cpu_to_be32(crc), cpu_to_be32(serial), cpu_to_be32(~(crc ^ serial)) };

	kbr_private_mark_write(dir, first, KBR_FILE_CREATE, disk, sizeof(disk));
	kbr_private_mark_write(dir, second, KBR_FILE_CREATE | KBR_FILE_PRIVATE, disk, sizeof(disk));
	kbr_dir_sync(dir, "");
}

int kbr_checkpoint_replace_private(struct kbr_dir *dir, const char *path, const void *buf,
				   size_t len)
{
	struct kbr_private_mark first, second;
	int err;

	kbr_private_mark_read(dir, path + 1, KBR_REQUIRED_SUFFIX, &first);
	kbr_private_mark_read(dir, path, KBR_CHECKPOINT_TMP, &second);
	/* The new content must not inherit the owner or mode of a copied file. */
	kbr_dir_unlink(dir, second.path);
	/* An empty mark accepts both contents. */
	err = kbr_private_mark_write(dir, &first, 0, NULL, 0) ?:
	      kbr_checkpoint_replace_with(dir, path, buf, len, KBR_FILE_PRIVATE);
	if (!err)
		kbr_private_marks_renew(dir, &first, &second, kbr_crc32c(0, buf, len));
	return err;
}

int kbr_checkpoint_private_check(struct kbr_dir *dir, const char *path, bool strict)
{
	struct kbr_private_mark first, second;
	size_t len;
	char *buf;
	u32 crc;
	int err;

	err = kbr_checkpoint_read(dir, path, KBR_CHECKPOINT_BYTES_MAX, &buf, &len);
	if (err)
		return err == -ENOENT && !kbr_checkpoint_private_lost(dir, path) ? 0 : err;
	crc = kbr_crc32c(0, buf, len);
	kvfree_sensitive(buf, len);
	kbr_private_mark_read(dir, path + 1, KBR_REQUIRED_SUFFIX, &first);
	kbr_private_mark_read(dir, path, KBR_CHECKPOINT_TMP, &second);
	if (first.valid && (second.valid || strict) &&
	    crc != (second.serial > first.serial ? second.crc : first.crc))
		return -EBADMSG;
	if (!first.valid || first.serial != second.serial)
		kbr_private_marks_renew(dir, &first, &second, crc);
	return 0;
}

void kbr_checkpoint_private_touch(struct kbr_dir *dir, const char *path)
{
	struct kbr_file *file;
	char mark[32], first;

	snprintf(mark, sizeof(mark), "%s" KBR_REQUIRED_SUFFIX, path + 1);
	if (kbr_file_open(dir, mark, 0, &file))
		return;
	if (kbr_file_read(file, &first, 1, 0) == 1 && !kbr_file_write(file, &first, 1, 0))
		kbr_file_sync(file);
	kbr_file_close(file);
}

/* ---- many files ---- */

/* Does @new have content to write, and no error so far? */
static bool kbr_replacement_goes_on(const struct kbr_replacement *new)
{
	return new->buf && !new->err;
}

/* Returns the path under which @new is written, to be kfree()d. */
static char *kbr_replacement_tmp(const struct kbr_replacement *new)
{
	return kasprintf(GFP_KERNEL, "%s/%s%s", new->dir, new->name,
			 new->fresh ? "" : KBR_CHECKPOINT_TMP);
}

/* Write the content of @new, and leave the file open for the sync. */
static void kbr_replacement_write(struct kbr_dir *dir, struct kbr_replacement *new)
{
	char *tmp = kbr_replacement_tmp(new);

	new->file = NULL;
	new->err = -ENOMEM;
	if (tmp)
		new->err = kbr_file_open(dir, tmp, KBR_FILE_CREATE | KBR_FILE_TRUNC, &new->file);
	if (!new->err)
		new->err = kbr_file_write(new->file, new->buf, new->len, 0);
	kfree(tmp);
}

/* Close the file, and rename it to its final name unless a step has failed. */
static void kbr_replacement_rename(struct kbr_dir *dir, struct kbr_replacement *new)
{
	char *path = kasprintf(GFP_KERNEL, "%s/%s", new->dir, new->name);
	char *tmp = kbr_replacement_tmp(new);

	kbr_file_close(new->file);
	if (!new->err && !new->fresh)
		new->err = path && tmp ? kbr_dir_rename(dir, tmp, path) : -ENOMEM;
	if (new->err && !new->fresh && tmp)
		kbr_dir_unlink(dir, tmp);
	kfree(path);
	kfree(tmp);
}

/* @files, @errs and @dirs have room for @count. */
static void kbr_replacements_run(struct kbr_dir *dir, struct kbr_replacement *all,
				 unsigned int count, struct kbr_file **files, int *errs,
				 const char **dirs)
{
	unsigned int i, n = 0;
	int err;

	for (i = 0; i < count; i++) {
		if (!all[i].buf)
			continue;
		kbr_replacement_write(dir, &all[i]);
		if (!all[i].err)
			files[n++] = all[i].file;
	}
	kbr_file_sync_many(dir, files, errs, n);
	for (i = 0, n = 0; i < count; i++)
		if (kbr_replacement_goes_on(&all[i]))
			all[i].err = errs[n++];
	for (i = 0, n = 0; i < count; i++) {
		if (!all[i].buf)
			continue;
		kbr_replacement_rename(dir, &all[i]);
		if (!all[i].err)
			dirs[n++] = all[i].dir;
	}
	err = kbr_dir_sync_many(dir, dirs, n);
	for (i = 0; i < count; i++)
		if (kbr_replacement_goes_on(&all[i]))
			all[i].err = err;
}

void kbr_checkpoint_replace_many(struct kbr_dir *dir, struct kbr_replacement *all,
				 unsigned int count)
{
	struct kbr_file **files = kvmalloc_array(count, sizeof(*files), GFP_KERNEL);
	const char **dirs = kvmalloc_array(count, sizeof(*dirs), GFP_KERNEL);
	int *errs = kvmalloc_array(count, sizeof(*errs), GFP_KERNEL);
	unsigned int i;

	if (files && dirs && errs)
		kbr_replacements_run(dir, all, count, files, errs, dirs);
	else
		for (i = 0; i < count; i++)
			all[i].err = -ENOMEM;
	kvfree(files);
	kvfree(dirs);
	kvfree(errs);
}

/* ---- reading ---- */

int kbr_checkpoint_read(struct kbr_dir *dir, const char *path, size_t max, char **buf, size_t *len)
{
	struct kbr_file *file;
	ssize_t got = 0;
	loff_t size;
	char *text;
	int err;

	err = kbr_file_open(dir, path, KBR_FILE_RDONLY, &file);
	if (err)
		return err;
	size = kbr_file_size(file);
	err = -EFBIG;
	if (size > max)
		goto out_close;
	err = -ENOMEM;
	text = kvmalloc(size + 1, GFP_KERNEL);
	if (!text)
		goto out_close;
	if (size)
		got = kbr_file_read(file, text, size, 0);
	if (got < 0) {
		err = got;
		kvfree(text);
		goto out_close;
	}
	text[got] = '\0';
	*buf = text;
	if (len)
		*len = got;
	err = 0;
out_close:
	kbr_file_close(file);
	return err;
}

struct kbr_checkpoint_text {
	char *buf;
	size_t len;
	size_t size;
};

static int kbr_checkpoint_room(struct kbr_checkpoint_text *text, size_t room)
{
	size_t size = max(text->size * 2, text->len + room + 1);
	char *buf;

	if (text->len + room < text->size)
		return 0;
	buf = kvmalloc(size, GFP_KERNEL);
	if (!buf)
		return -ENOMEM;
	if (text->len)
		memcpy(buf, text->buf, text->len);
	kvfree(text->buf);
	text->buf = buf;
	text->size = size;
	return 0;
}

int kbr_checkpoint_write_offsets(struct kbr_dir *dir, const char *path,
				 int (*next)(void *arg, struct kbr_offset_entry *ent), void *arg)
{
	struct kbr_checkpoint_text body = {};
	struct kbr_offset_entry ent;
	char head[32];
	size_t headlen;
	u32 n = 0;
	int err;

	/* The header has the number of entries, so it is written last. Reserve room for it. */
	err = kbr_checkpoint_room(&body, PAGE_SIZE - sizeof(head));
	if (err)
		return err;
	body.len = sizeof(head);
	while ((err = next(arg, &ent)) > 0) {
		if (n == KBR_CHECKPOINT_ENTRIES_MAX) {
			err = -E2BIG;
			break;
		}
		if (!*ent.topic || strlen(ent.topic) > KBR_TOPIC_NAME_MAX ||
		    strpbrk(ent.topic, " \t\n\r") || ent.partition > S32_MAX) {
			err = -EINVAL;
			break;
		}
		err = kbr_checkpoint_room(&body, KBR_CHECKPOINT_LINE_MAX);
		if (err)
			break;
		body.len += scnprintf(body.buf + body.len, body.size - body.len, "%s %u %lld\n",
				      ent.topic, ent.partition, ent.offset);
		n++;
	}
	if (!err) {
		headlen = scnprintf(head, sizeof(head), "0\n%u\n", n);
		memcpy(body.buf + sizeof(head) - headlen, head, headlen);
		err = kbr_checkpoint_replace(dir, path, body.buf + sizeof(head) - headlen,
					     body.len - sizeof(head) + headlen);
	}
	kvfree(body.buf);
	return err;
}

/* The next line, without its newline; NULL if there is no whole one left. */
static char *kbr_checkpoint_line(char **rest)
{
	char *line = *rest, *end = strchr(line, '\n');

	if (!end)
		return NULL;
	*end = '\0';
	*rest = end + 1;
	return line;
}

static int kbr_checkpoint_parse_entry(char *line, struct kbr_offset_entry *ent)
{
	char *partition, *offset;

	ent->topic = strsep(&line, " ");
	partition = strsep(&line, " ");
	offset = strsep(&line, " ");
	if (!partition || !offset || line)
		return -EBADMSG;
	if (!*ent->topic || strlen(ent->topic) > KBR_TOPIC_NAME_MAX)
		return -EBADMSG;
	/* kstrto*() would accept a plus sign, which no writer of this format produces. */
	if (!isdigit(*partition) || (!isdigit(*offset) && *offset != '-'))
		return -EBADMSG;
	if (kstrtou32(partition, 10, &ent->partition) || ent->partition > S32_MAX)
		return -EBADMSG;
	if (kstrtos64(offset, 10, &ent->offset))
		return -EBADMSG;
	return 0;
}

int kbr_checkpoint_read_offsets(struct kbr_dir *dir, const char *path,
				int (*entry)(void *arg, const struct kbr_offset_entry *ent),
				void *arg)
{
	char *text, *rest, *line;
	struct kbr_offset_entry ent;
	u32 version, count, i;
	size_t len;
	int err;

	err = kbr_checkpoint_read(dir, path, KBR_CHECKPOINT_BYTES_MAX, &text, &len);
	if (err)
		return err;
	err = -EBADMSG;
	/* A NUL byte means a hole or garbage, and would hide the rest of the file from the parser. */
	if (memchr(text, '\0', len))
		goto out_free;
	rest = text;
	line = kbr_checkpoint_line(&rest);
	if (!line || !isdigit(*line) || kstrtou32(line, 10, &version))
		goto out_free;
	if (version) {
		err = -EPROTONOSUPPORT;
		goto out_free;
	}
	line = kbr_checkpoint_line(&rest);
	if (!line || !isdigit(*line) || kstrtou32(line, 10, &count))
		goto out_free;
	for (i = 0; i < count; i++) {
		line = kbr_checkpoint_line(&rest);
		err = line ? kbr_checkpoint_parse_entry(line, &ent) : -EBADMSG;
		if (!err)
			err = entry(arg, &ent);
		if (err)
			goto out_free;
	}
	err = *rest ? -EBADMSG : 0;
out_free:
	kvfree(text);
	return err;
}
