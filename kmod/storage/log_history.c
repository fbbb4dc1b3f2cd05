// SPDX-License-Identifier: GPL-2.0-only
/* The file with the history of a tiered log; see log_history.h. */
#include <linux/slab.h>

#include "codec/crc32c.h"
#include "kbr_unaligned.h"
#include "storage/checkpoint.h"
#include "storage/log_internal.h"

#define KBR_HISTORY_FILE	"tier-history"
#define KBR_HISTORY_HEAD	sizeof(__be32)

/* Returns NULL without memory. The result stays valid until the log is closed. */
static struct kbr_log_history *kbr_log_history_of(struct kbr_log *log)
{
	struct kbr_log_remote *remote;

	mutex_lock(&log->lock);
	remote = kbr_log_remote_locked(log);
	mutex_unlock(&log->lock);
	return remote ? &remote->history : NULL;
}

/* Use @file, which has a history of @len bytes. */
static void kbr_log_history_install(struct kbr_log *log, char *file, size_t len)
{
	struct kbr_log_history *history = &log->tier.remote->history;

	mutex_lock(&log->lock);
	kvfree(history->file);
	history->file = file;
	history->len = len;
	WRITE_ONCE(log->tier.history_sum, get_unaligned_be32(file));
	WRITE_ONCE(log->tier.version, log->tier.version + 1);
	mutex_unlock(&log->lock);
}

void kbr_log_history_load(struct kbr_log *log)
{
	struct kbr_log_history *history;
	char *path, *file = NULL;
	size_t len = 0;
	int err;

	if (!log->name)
		return;
	history = kbr_log_history_of(log);
	if (history && history->file)
		return;
	path = history ? kbr_log_path(log, KBR_HISTORY_FILE) : NULL;
	err = path ? kbr_checkpoint_read(log->env->dir, path,
					 KBR_HISTORY_HEAD + KBROKER_TIER_HISTORY_MAX, &file, &len) :
		     -ENOMEM;
	kfree(path);
	if (!err && len >= KBR_HISTORY_HEAD && get_unaligned_be32(file) ==
	    kbr_crc32c(0, file + KBR_HISTORY_HEAD, len - KBR_HISTORY_HEAD)) {
		kbr_log_history_install(log, file, len - KBR_HISTORY_HEAD);
	} else if (err != -ENOENT) {
		pr_warn("%s: tier-history is corrupt or unreadable (%d); rebuilding it\n",
			log->name, err ?: -EBADMSG);
		kvfree(file);
	}
}

int kbr_log_history_get(struct kbr_log *log, void **buf, size_t *len)
{
	mutex_lock(&log->lock);
	*len = log->tier.remote ? log->tier.remote->history.len : 0;
	*buf = kvmalloc(*len, GFP_KERNEL);
	if (*buf && *len)
		memcpy(*buf, log->tier.remote->history.file + KBR_HISTORY_HEAD, *len);
	mutex_unlock(&log->lock);
	return *buf ? 0 : -ENOMEM;
}

/*
 * A full disk must not stop the removal of local records, which makes room. The outdated file is
 * then removed, so that a start after a crash rebuilds the history.
 */
static int kbr_log_history_write(struct kbr_log *log, const char *file, size_t len)
{
	char *path = kbr_log_path(log, KBR_HISTORY_FILE);
	struct kbr_dir *dir = log->env->dir;
	int err = path ? kbr_checkpoint_replace(dir, path, file, KBR_HISTORY_HEAD + len) : -ENOMEM;

	lockdep_assert_held(&log->tier.remote->history.lock);
	WRITE_ONCE(log->tier.history_unsaved, err);
	if (err == -ENOSPC || err == -EDQUOT) {
		err = kbr_dir_unlink(dir, path);
		err = err == -ENOENT ? 0 : err ?: kbr_dir_sync(dir, log->name);
	}
	kfree(path);
	return err;
}

int kbr_log_history_set(struct kbr_log *log, const void *buf, size_t len)
{
	struct kbr_log_history *history;
	char *file;
	int err;

	if (len > KBROKER_TIER_HISTORY_MAX)
		return -EINVAL;
	history = kbr_log_history_of(log);
	file = history ? kvmalloc(KBR_HISTORY_HEAD + len, GFP_KERNEL_ACCOUNT) : NULL;
	if (!file)
		return -ENOMEM;
	put_unaligned_be32(kbr_crc32c(0, buf, len), file);
	memcpy(file + KBR_HISTORY_HEAD, buf, len);
	mutex_lock(&history->lock);
	err = kbr_log_history_write(log, file, len);
	if (err)
		kvfree(file);
	else
		kbr_log_history_install(log, file, len);
	mutex_unlock(&history->lock);
	return err;
}

void kbr_log_history_save(struct kbr_log *log)
{
	struct kbr_log_history *history;

	if (likely(!READ_ONCE(log->tier.history_unsaved)))
		return;
	history = kbr_log_history_of(log);
	if (!history || !mutex_trylock(&history->lock))
		return;
	if (history->file)
		kbr_log_history_write(log, history->file, history->len);
	mutex_unlock(&history->lock);
}
