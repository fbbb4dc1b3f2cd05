// SPDX-License-Identifier: GPL-2.0-only
/*
 * Restores a running broker's own files from its memory. They are rarely written, so a job that
 * deletes old files meets them first, and only the next start would miss them.
 */
#include <linux/printk.h>

#include "auth/acl.h"
#include "auth/user.h"
#include "broker/broker_checkpoint.h"
#include "broker/cluster.h"
#include "broker/disk_reserve.h"
#include "metadata/broker_dir.h"
#include "metadata/metadata.h"
#include "ops/entry_ops.h"
#include "ops/own_files.h"
#include "storage/checkpoint.h"

static int kbr_own_files_copy_configs(struct kbr_broker *broker)
{
	struct kbr_metadata_broker own;

	kbr_metadata_of_broker(broker, &own);
	kbr_metadata_copy_broker(broker, &own);
	return min_t(loff_t, kbr_dir_file_size(broker->dir, KBR_METADATA_COPY), 0);
}

/**
 * struct kbr_own_file - a file whose content the broker has in memory
 * @path: its name
 * @write: writes it
 * @rights: it has a checksum, and only a standalone broker uses it
 * @vital: a start fails without it
 */
struct kbr_own_file {
	const char *path;
	int (*write)(struct kbr_broker *broker);
	bool rights;
	bool vital;
};

static const struct kbr_own_file kbr_own_files[] = {
	{ ".acls", kbr_acls_rewrite, .rights = true, .vital = true },
	{ ".users", kbr_users_rewrite, .rights = true, .vital = true },
	{ ".entries", kbr_entries_rewrite, .rights = true, .vital = true },
	{ KBR_START_CHECKPOINT, kbr_broker_save_offsets },
	{ KBR_RECOVERY_CHECKPOINT, kbr_broker_save_offsets },
	{ KBR_HW_CHECKPOINT, kbr_broker_save_offsets },
	{ KBR_METADATA_COPY, kbr_own_files_copy_configs },
	{ KBR_META_PROPERTIES, kbr_broker_dir_rewrite, .vital = true },
};

/* Not every broker has every file, so one counts as removed only if it was there before. */
static bool kbr_own_file_is_removed(struct kbr_broker *broker, unsigned int i)
{
	loff_t size;

	if (!kbr_dir_is_exposed(broker->dir))
		return false;
	size = kbr_dir_file_size(broker->dir, kbr_own_files[i].path);
	if (size >= 0)
		broker->own_files_seen |= BIT(i);
	return size == -ENOENT && (broker->own_files_seen & BIT(i));
}

static int kbr_own_file_restore(struct kbr_broker *broker, unsigned int i, bool stopping)
{
	const struct kbr_own_file *file = &kbr_own_files[i];
	int fault = 0, err;

	if (file->rights && kbr_cluster_is_member(broker))
		return 0;
	if (kbr_own_file_is_removed(broker, i)) {
		fault = -ENOENT;
	} else if (file->rights && stopping) {
		fault = kbr_checkpoint_private_check(broker->dir, file->path, true);
		if (kbr_dir_is_exposed(broker->dir))
			kbr_checkpoint_private_touch(broker->dir, file->path);
	}
	if (!fault)
		return 0;
	err = file->write(broker);
	if (err == -ENOSPC && file->vital && kbr_reserve_spend(broker))
		err = file->write(broker);
	if (!err)
		pr_warn("%s: %s was changed or removed while the broker was running; wrote it again\n",
			broker->name, file->path);
	return file->vital && (fault == -ENOENT || fault == -EBADMSG) ? err : 0;
}

int kbr_own_files_restore(struct kbr_broker *broker, bool stopping)
{
	int err = kbr_metadata_restore(broker, stopping), ret;
	unsigned int i;

	for (i = 0; i < ARRAY_SIZE(kbr_own_files); i++) {
		ret = kbr_own_file_restore(broker, i, stopping);
		err = err ?: ret;
	}
	if (err && !broker->own_files_lost)
		pr_err("%s: cannot restore the broker's removed or corrupt files (%d)\n",
		       broker->name, err);
	broker->own_files_lost = err;
	return err;
}

void kbr_own_files_work(struct work_struct *work)
{
	struct kbr_broker *broker = container_of(work, struct kbr_broker, own_files);

	if (READ_ONCE(broker->state) == KBR_BROKER_RUNNING)
		kbr_own_files_restore(broker, false);
}
