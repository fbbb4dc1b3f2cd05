// SPDX-License-Identifier: GPL-2.0-only
/*
 * The order of minor numbers; see minors.h. A minor is the remainder of a count that only grows. The mark is a count
 * that has not been reached, so it is moved before the numbers below it are used.
 */
#define pr_fmt(fmt) "kbroker: " fmt

#include <linux/kstrtox.h>
#include <linux/math64.h>
#include <linux/moduleparam.h>
#include <linux/mutex.h>
#include <linux/printk.h>
#include <linux/random.h>
#include <linux/slab.h>

#include "broker/minors.h"
#include "storage/checkpoint.h"
#include "storage/file.h"

#define KBR_MINORS_FILE		"kbroker-minors"
#define KBR_MINORS_FILE_BYTES	24
/* Numbers for each write of the mark; an unload leaves the rest of them unused. */
#define KBR_MINORS_BLOCK	1024

static char *kbr_minors_dir = "/var/lib";
module_param_named(minors_dir, kbr_minors_dir, charp, 0444);
MODULE_PARM_DESC(minors_dir, "directory of the file " KBR_MINORS_FILE ", which says where minor numbers continue");

static DEFINE_MUTEX(kbr_minors_lock);
static u64 kbr_minors_count;
static u64 kbr_minors_mark;

static void kbr_minors_warn(int err)
{
	pr_warn_once("cannot keep the mark of device numbers in %s/%s (%d); an old copy of a device node may reach another topic\n",
		     kbr_minors_dir, KBR_MINORS_FILE, err);
}

struct kbr_dir *kbr_minors_open_dir(void)
{
	struct kbr_dir *dir;
	int err = kbr_dir_open_vfs(kbr_minors_dir, &dir);

	if (!err)
		return dir;
	kbr_minors_warn(err);
	return NULL;
}

/* 0 if it is not known */
static u64 kbr_minors_read_mark(struct kbr_dir *dir)
{
	u64 mark = 0;
	size_t len;
	char *text;
	int err;

	err = kbr_checkpoint_read(dir, KBR_MINORS_FILE, KBR_MINORS_FILE_BYTES, &text, &len);
	if (!err) {
		err = kstrtou64(text, 10, &mark) ? -EBADMSG : 0;
		kvfree(text);
	}
	if (err && err != -ENOENT)
		kbr_minors_warn(err);
	return mark;
}

static int kbr_minors_write_mark(struct kbr_dir *dir, u64 mark)
{
	char text[KBR_MINORS_FILE_BYTES];
	size_t len = scnprintf(text, sizeof(text), "%llu\n", mark);
	int err = kbr_checkpoint_replace(dir, KBR_MINORS_FILE, text, len);

	if (err)
		kbr_minors_warn(err);
	return err;
}

/* A distance that leads away from the numbers of the last load, and from 0, where versions without a mark begin */
static u32 kbr_minors_leap(void)
{
	return KBR_MINORS_END / 4 + get_random_u32() % (KBR_MINORS_END / 2);
}

static void kbr_minors_move_mark(struct kbr_dir *dir)
{
	bool first = !kbr_minors_mark;

	lockdep_assert_held(&kbr_minors_lock);
	if (dir)
		kbr_minors_count = max(kbr_minors_count, kbr_minors_read_mark(dir));
	if (!kbr_minors_count)
		kbr_minors_count = kbr_minors_leap();
	/* While the disk is full, each load finds the same mark. */
	if (dir && kbr_minors_write_mark(dir, kbr_minors_count + KBR_MINORS_BLOCK) && first)
		kbr_minors_count += kbr_minors_leap();
	kbr_minors_mark = kbr_minors_count + KBR_MINORS_BLOCK;
}

u32 kbr_minors_next(struct kbr_dir *dir)
{
	u32 minor;

	mutex_lock(&kbr_minors_lock);
	if (kbr_minors_count == kbr_minors_mark)
		kbr_minors_move_mark(dir);
	div_u64_rem(kbr_minors_count++, KBR_MINORS_END, &minor);
	mutex_unlock(&kbr_minors_lock);
	return minor;
}
