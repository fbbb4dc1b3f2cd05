// SPDX-License-Identifier: GPL-2.0-only
/* The file partition.metadata, which names the topic that a log's directory belongs to. */
#include <linux/bitops.h>
#include <linux/mm.h>
#include <linux/slab.h>
#include <linux/string.h>

#include "base/base64.h"
#include "storage/checkpoint.h"
#include "storage/log_internal.h"

#define KBR_LOG_METADATA_ID	"topic_id: "

static int kbr_log_metadata_text(const u8 topic_id[16], char text[64])
{
	char id[KBR_UUID_TEXT_LEN + 1];

	kbr_uuid_print(topic_id, id);
	return scnprintf(text, 64, "version: 0\n" KBR_LOG_METADATA_ID "%s\n", id);
}

int kbr_log_put_metadata(struct kbr_dir *dir, const char *name, const u8 topic_id[16], bool sync)
{
	struct kbr_file *file;
	char text[64], *path;
	int err, len;

	len = kbr_log_metadata_text(topic_id, text);
	path = kasprintf(GFP_KERNEL, "%s/" KBR_LOG_METADATA_FILE, name);
	if (!path)
		return -ENOMEM;
	err = kbr_file_open(dir, path, KBR_FILE_CREATE | KBR_FILE_TRUNC, &file);
	kfree(path);
	if (err)
		return err;
	err = kbr_file_write(file, text, len, 0);
	if (!err && sync)
		err = kbr_file_sync(file);
	kbr_file_close(file);
	return err;
}

/* Topic ids are random, so a text that is one bit away from the right one is damaged. */
static bool kbr_log_is_one_bit_off(const char *buf, size_t len, const char *text)
{
	unsigned int bits = 0;

	if (len != strlen(text))
		return false;
	while (len--)
		bits += hweight8(buf[len] ^ text[len]);
	return bits == 1;
}

int kbr_log_check_metadata(struct kbr_log *log, const u8 topic_id[16])
{
	char text[64], *path, *buf;
	size_t len;
	int err;

	path = kbr_log_path(log, KBR_LOG_METADATA_FILE);
	if (!path)
		return -ENOMEM;
	err = kbr_checkpoint_read(log->env->dir, path, 4096, &buf, &len);
	kfree(path);
	if (!err) {
		kbr_log_metadata_text(topic_id, text);
		/* A crash after the file's creation leaves a prefix of the text, or zeros. */
		len = kbr_log_is_one_bit_off(buf, len, text) ? 0 : strlen(buf);
		if (strncmp(buf, text, len))
			err = -EBADMSG;
		else if (len < strlen(text))
			err = -ENOENT;
		kvfree(buf);
	}
	if (err == -ENOENT)
		err = kbr_log_put_metadata(log->env->dir, log->name, topic_id,
					   !log->env->presynced);
	/* On a full disk the log must open, so that it can be shortened. The next start retries. */
	return err == -ENOSPC ? 0 : err;
}

int kbr_log_read_topic_id(struct kbr_dir *dir, const char *name, u8 topic_id[16])
{
	char *path = kasprintf(GFP_KERNEL, "%s/" KBR_LOG_METADATA_FILE, name), *text, *id;
	int err;

	if (!path)
		return -ENOMEM;
	err = kbr_checkpoint_read(dir, path, 4096, &text, NULL);
	kfree(path);
	if (err)
		return err;
	id = strstr(text, KBR_LOG_METADATA_ID);
	err = -EBADMSG;
	if (id) {
		id += strlen(KBR_LOG_METADATA_ID);
		id[strcspn(id, "\r\n")] = '\0';
		err = kbr_uuid_parse(id, topic_id);
	}
	kvfree(text);
	return err;
}
