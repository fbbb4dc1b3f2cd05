// SPDX-License-Identifier: GPL-2.0-only
/*
 * What only the VFS implementation of the file seam has to promise: nothing of
 * the calling process shows (limit on file sizes, umask, a fatal signal, an
 * exit halfway through), and the credentials are those of whoever took the
 * directory.
 */
#include <kunit/test.h>
#include <linux/blkdev.h>
#include <linux/buffer_head.h>
#include <linux/bvec.h>
#include <linux/cred.h>
#include <linux/delay.h>
#include <linux/fs.h>
#include <linux/fs_struct.h>
#include <linux/jbd2.h>
#include <linux/namei.h>
#include <linux/pagemap.h>
#include <linux/part_stat.h>
#include <linux/prandom.h>
#include <linux/sched/signal.h>
#include <linux/sched/task.h>
#include <linux/slab.h>
#include <linux/uio.h>
#include <linux/vmalloc.h>

#include "kbr_compat.h"
#include "storage/file.h"
#include "storage/file_vfs.h"

/* A directory that anybody may write, and one of ours in it */
#define VFS_TOP		"/dev/shm"
#define VFS_NAME	"kbroker-kunit-vfs"
#define VFS_DIR		VFS_TOP "/" VFS_NAME
#define VFS_BYTES	300000
/* Where the user-mode machine has its ext4 disk, as its first process sees it */
#define VFS_DISK	"/run/rw/root/var/lib/kbroker"

struct vfs_env {
	struct kbr_dir *top;
	struct kbr_dir *dir;
	u8 *buf;
	u8 *back;
};

static int vfs_env_init(struct kunit *test)
{
	struct vfs_env *env = kunit_kzalloc(test, sizeof(*env), GFP_KERNEL);
	int i, err;

	KUNIT_ASSERT_NOT_NULL(test, env);
	err = kbr_dir_open_vfs(VFS_TOP, &env->top);
	if (err == -ENOENT)
		kunit_skip(test, VFS_TOP " is not there");
	KUNIT_ASSERT_EQ(test, err, 0);
	test->priv = env;
	KUNIT_ASSERT_EQ(test, kbr_dir_mkdir(env->top, VFS_NAME), 0);
	KUNIT_ASSERT_EQ(test, kbr_dir_open_vfs(VFS_DIR, &env->dir), 0);
	env->buf = kvmalloc(VFS_BYTES, GFP_KERNEL);
	env->back = kvmalloc(VFS_BYTES, GFP_KERNEL);
	KUNIT_ASSERT_TRUE(test, env->buf && env->back);
	for (i = 0; i < VFS_BYTES; i++)
		env->buf[i] = i * 11 + i / 253;
	return 0;
}

static int vfs_remove(void *arg, const struct kbr_dirent *ent)
{
	struct vfs_env *env = arg;

	return ent->is_dir ? kbr_dir_rmdir(env->dir, ent->name) :
			     kbr_dir_unlink(env->dir, ent->name);
}

static void vfs_env_exit(struct kunit *test)
{
	struct vfs_env *env = test->priv;

	if (!env)
		return;
	if (env->dir)
		KUNIT_EXPECT_EQ(test, kbr_dir_list(env->dir, "", vfs_remove, env), 0);
	kbr_dir_put(env->dir);
	KUNIT_EXPECT_EQ(test, kbr_dir_rmdir(env->top, VFS_NAME), 0);
	kbr_dir_put(env->top);
	kvfree(env->buf);
	kvfree(env->back);
}

static struct kbr_file *vfs_make(struct kunit *test, const char *path)
{
	struct vfs_env *env = test->priv;
	struct kbr_file *file = NULL;

	KUNIT_ASSERT_EQ(test, kbr_file_open(env->dir, path, KBR_FILE_CREATE, &file), 0);
	return file;
}

static void vfs_expect_content(struct kunit *test, struct kbr_file *file, size_t len)
{
	struct vfs_env *env = test->priv;

	KUNIT_EXPECT_EQ(test, kbr_file_size(file), len);
	KUNIT_EXPECT_EQ(test, kbr_file_read(file, env->back, len, 0), len);
	KUNIT_EXPECT_EQ(test, memcmp(env->buf, env->back, len), 0);
}

static void vfs_file_limit(struct kunit *test)
{
	struct rlimit *limit = &current->signal->rlim[RLIMIT_FSIZE], old = *limit;
	struct kbr_file *file = vfs_make(test, "f");
	struct vfs_env *env = test->priv;

	limit->rlim_cur = 1000;
	limit->rlim_max = 1000;
	KUNIT_EXPECT_EQ(test, kbr_file_write(file, env->buf, 900, 0), 0);
	KUNIT_EXPECT_EQ(test, kbr_file_write(file, env->buf + 900, 200, 900), 0);
	KUNIT_EXPECT_EQ(test, kbr_file_write(file, env->buf + 1100, VFS_BYTES - 1100, 1100), 0);
	vfs_expect_content(test, file, VFS_BYTES);
	KUNIT_EXPECT_EQ(test, kbr_file_truncate(file, VFS_BYTES + 5000), 0);
	KUNIT_EXPECT_EQ(test, kbr_file_size(file), VFS_BYTES + 5000);
	KUNIT_EXPECT_EQ(test, kbr_file_truncate(file, VFS_BYTES), 0);
	vfs_expect_content(test, file, VFS_BYTES);
	/* The process would have got SIGXFSZ. */
	KUNIT_EXPECT_FALSE(test, signal_pending(current));
	*limit = old;
	kbr_file_close(file);
}

static umode_t vfs_mode(struct kbr_file *file)
{
	return file_inode(kbr_vfs_file(file)->filp)->i_mode & 07777;
}

static void vfs_umask(struct kunit *test)
{
	struct vfs_env *env = test->priv;
	struct kbr_file *file;
	umode_t old;

	KUNIT_ASSERT_EQ(test, unshare_fs_struct(), 0);
	old = current->fs->umask;
	current->fs->umask = 0777;
	file = vfs_make(test, "f");
	KUNIT_EXPECT_EQ(test, vfs_mode(file), 0640);
	kbr_file_close(file);
	KUNIT_EXPECT_EQ(test, kbr_dir_mkdir(env->dir, "d"), 0);
	file = vfs_make(test, "d/f");
	KUNIT_EXPECT_EQ(test, vfs_mode(file), 0640);
	kbr_file_close(file);
	current->fs->umask = old;
	KUNIT_EXPECT_EQ(test, kbr_dir_unlink(env->dir, "d/f"), 0);
}

/* The last close of a device may come when the process has let go of its umask and root. */
static void vfs_exiting(struct kunit *test)
{
	struct vfs_env *env = test->priv;
	struct kbr_file *file = NULL;
	struct fs_struct *fs;
	int err[7];

	task_lock(current);
	fs = current->fs;
	current->fs = NULL;
	task_unlock(current);
	err[0] = kbr_dir_mkdir(env->dir, "d");
	err[1] = kbr_file_open(env->dir, "d/f", KBR_FILE_CREATE, &file);
	err[2] = err[1] ?: kbr_file_write(file, env->buf, 5000, 0);
	err[3] = err[1] ?: kbr_file_sync(file);
	err[4] = kbr_dir_rename(env->dir, "d/f", "d/g");
	err[5] = kbr_dir_sync(env->dir, "d");
	if (!err[1])
		kbr_file_close(file);
	err[6] = kbr_file_open(env->dir, "d/g", 0, &file);
	task_lock(current);
	current->fs = fs;
	task_unlock(current);
	KUNIT_EXPECT_NULL(test, memchr_inv(err, 0, sizeof(err)));
	if (!err[6]) {
		vfs_expect_content(test, file, 5000);
		kbr_file_close(file);
	}
	KUNIT_EXPECT_EQ(test, kbr_dir_unlink(env->dir, "d/g"), 0);
}

/* A write in the page cache is whole, also for a process that is being killed. */
static void vfs_killed(struct kunit *test)
{
	struct kbr_file *file = vfs_make(test, "f");
	struct vfs_env *env = test->priv;
	int err;
	ssize_t len;

	spin_lock_irq(&current->sighand->siglock);
	sigaddset(&current->pending.signal, SIGKILL);
	set_tsk_thread_flag(current, TIF_SIGPENDING);
	spin_unlock_irq(&current->sighand->siglock);
	err = kbr_file_write(file, env->buf, VFS_BYTES, 0);
	len = kbr_file_read(file, env->back, VFS_BYTES, 0);
	KUNIT_EXPECT_TRUE(test, fatal_signal_pending(current));
	flush_signals(current);
	KUNIT_EXPECT_EQ(test, err, 0);
	KUNIT_EXPECT_EQ(test, len, VFS_BYTES);
	vfs_expect_content(test, file, VFS_BYTES);
	kbr_file_close(file);
}

/* Made as somebody else, used as root: what is made belongs to somebody else. */
static void vfs_credentials(struct kunit *test)
{
	struct vfs_env *env = test->priv;
	struct kbr_dir *dir, *none;
	const struct cred *old;
	struct kbr_file *file;
	struct cred *cred;
	int err, denied;

	cred = prepare_creds();
	KUNIT_ASSERT_NOT_NULL(test, cred);
	cred->fsuid = KUIDT_INIT(1000);
	cred->fsgid = KGIDT_INIT(1000);
	cred->cap_effective = (kernel_cap_t){};
	old = override_creds(cred);
	err = kbr_dir_open_vfs(VFS_TOP, &dir);
	denied = kbr_dir_open_vfs(VFS_DIR, &none);
	revert_creds(old);
	put_cred(cred);
	KUNIT_EXPECT_EQ(test, denied, -EACCES);
	KUNIT_ASSERT_EQ(test, err, 0);

	KUNIT_EXPECT_EQ(test, kbr_file_open(dir, VFS_NAME "-user", KBR_FILE_CREATE, &file), 0);
	KUNIT_EXPECT_TRUE(test, uid_eq(file_inode(kbr_vfs_file(file)->filp)->i_uid,
				       KUIDT_INIT(1000)));
	kbr_file_close(file);
	/* Root's directory: none of the calls gets in. */
	kbr_file_close(vfs_make(test, "f"));
	KUNIT_EXPECT_EQ(test, kbr_file_open(dir, VFS_NAME "/f", 0, &file), -EACCES);
	KUNIT_EXPECT_EQ(test, kbr_file_open(dir, VFS_NAME "/g", KBR_FILE_CREATE, &file), -EACCES);
	KUNIT_EXPECT_EQ(test, kbr_dir_mkdir(dir, VFS_NAME "/d"), -EACCES);
	KUNIT_EXPECT_EQ(test, kbr_dir_unlink(dir, VFS_NAME "/f"), -EACCES);
	KUNIT_EXPECT_EQ(test, kbr_dir_rename(dir, VFS_NAME "/f", VFS_NAME "/g"), -EACCES);
	KUNIT_EXPECT_EQ(test, kbr_dir_list(dir, VFS_NAME, vfs_remove, env), -EACCES);
	KUNIT_EXPECT_EQ(test, kbr_dir_unlink(dir, VFS_NAME "-user"), 0);
	kbr_dir_put(dir);
	KUNIT_EXPECT_EQ(test, kbr_dir_open_vfs(VFS_DIR "/f", &none), -ENOTDIR);
	KUNIT_EXPECT_EQ(test, kbr_dir_open_vfs(VFS_DIR "/x", &none), -ENOENT);
}

static int vfs_symlink_make(const char *path, const char *target)
{
	struct path parent;
	struct dentry *dentry = kern_path_create(AT_FDCWD, path, &parent, 0);
	int err;

	if (IS_ERR(dentry))
		return PTR_ERR(dentry);
	err = vfs_symlink(kbr_mnt_idmap(parent.mnt), d_inode(parent.dentry), dentry, target);
	done_path_create(&parent, dentry);
	return err;
}

/* A symbolic link leads nowhere: not to other files, and not out of the directory. */
static void vfs_symlinks(struct kunit *test)
{
	struct vfs_env *env = test->priv;
	struct kbr_file *file;

	KUNIT_ASSERT_EQ(test, vfs_symlink_make(VFS_DIR "/link", "target"), 0);
	KUNIT_ASSERT_EQ(test, vfs_symlink_make(VFS_DIR "/up", ".."), 0);
	kbr_file_close(vfs_make(test, "target"));
	KUNIT_EXPECT_EQ(test, kbr_file_open(env->dir, "link", 0, &file), -ELOOP);
	KUNIT_EXPECT_EQ(test, kbr_file_open(env->dir, "link", KBR_FILE_CREATE, &file), -ELOOP);
	KUNIT_EXPECT_EQ(test, kbr_file_open(env->dir, "up/" VFS_NAME, 0, &file), -ENOENT);
	KUNIT_EXPECT_EQ(test, kbr_dir_mkdir(env->dir, "up/d"), -ENOTDIR);
	KUNIT_EXPECT_EQ(test, kbr_dir_rename(env->dir, "target", "up/t"), -ENOTDIR);
	KUNIT_EXPECT_EQ(test, kbr_dir_unlink(env->dir, "link"), 0);
	KUNIT_EXPECT_EQ(test, kbr_dir_unlink(env->dir, "up"), 0);
	KUNIT_EXPECT_EQ(test, kbr_file_open(env->dir, "target", 0, &file), 0);
	KUNIT_EXPECT_TRUE(test, kbr_vfs_file(file)->filp->f_flags & O_NOATIME);
	kbr_file_close(file);
}

/* ext4's disk of the machine, or NULL */
static struct kbr_dir *vfs_open_ext4(void)
{
	struct kbr_dir *dir;

	if (kbr_dir_open_vfs(VFS_DISK, &dir))
		return NULL;
	if (kbr_vfs_dir(dir)->group == KBR_VFS_GROUP_EXT4)
		return dir;
	kbr_dir_put(dir);
	return NULL;
}

/*
 * ext4's journal was aborted and the file system has not noticed: no sync
 * succeeds, though the disk takes everything. Only the note in memory is changed.
 */
static void vfs_aborted(struct kunit *test)
{
	struct kbr_dir *dir = vfs_open_ext4();
	struct kbr_file *files[2];
	struct kbr_vfs_dir *vfs;
	__be32 *note, old;
	int errs[2], i;

	if (!dir)
		kunit_skip(test, VFS_DISK " is not on ext4");
	vfs = kbr_vfs_dir(dir);
	KUNIT_ASSERT_NOT_NULL(test, vfs->journal);
	KUNIT_ASSERT_EQ(test, kbr_file_open(dir, "a", KBR_FILE_CREATE, &files[0]), 0);
	KUNIT_ASSERT_EQ(test, kbr_file_open(dir, "b", KBR_FILE_CREATE, &files[1]), 0);
	KUNIT_EXPECT_EQ(test, kbr_file_write(files[0], "a", 1, 0), 0);
	KUNIT_EXPECT_EQ(test, kbr_file_sync_many(dir, files, errs, 2), 0);

	note = &((journal_superblock_t *)vfs->journal->b_data)->s_errno;
	old = *note;
	*note = cpu_to_be32(-EIO);
	KUNIT_EXPECT_EQ(test, kbr_file_sync_many(dir, files, errs, 2), -EIO);
	KUNIT_EXPECT_EQ(test, errs[0], -EIO);
	KUNIT_EXPECT_EQ(test, errs[1], -EIO);
	KUNIT_EXPECT_EQ(test, kbr_file_sync(files[0]), -EIO);
	KUNIT_EXPECT_EQ(test, kbr_dir_sync(dir, ""), -EIO);
	*note = old;
	KUNIT_EXPECT_EQ(test, kbr_file_sync_many(dir, files, errs, 2), 0);

	for (i = 0; i < 2; i++)
		kbr_file_close(files[i]);
	KUNIT_EXPECT_EQ(test, kbr_dir_unlink(dir, "a"), 0);
	KUNIT_EXPECT_EQ(test, kbr_dir_unlink(dir, "b"), 0);
	kbr_dir_put(dir);
}

/* What the cache and what the disk have of @file */
static void vfs_expect_stored(struct kunit *test, struct kbr_file *file)
{
	vfs_expect_content(test, file, VFS_BYTES);
	KUNIT_EXPECT_EQ(test, kbr_file_sync(file), 0);
	KUNIT_EXPECT_EQ(test, kbr_file_invalidate(file, 0), 0);
	vfs_expect_content(test, file, VFS_BYTES);
}

/* Small writes into pages that wait to be written back, and into others, reach the disk. */
static void vfs_overwrites(struct kunit *test)
{
	struct vfs_env *env = test->priv;
	struct kbr_dir *dir = vfs_open_ext4();
	struct kbr_file *file;
	struct rnd_state rnd;
	unsigned int i;
	u32 pos, len;

	if (!dir)
		kunit_skip(test, VFS_DISK " is not on ext4");
	prandom_seed_state(&rnd, 1);
	memset(env->buf, 0, VFS_BYTES);
	KUNIT_ASSERT_EQ(test, kbr_file_open(dir, "o", KBR_FILE_CREATE, &file), 0);
	KUNIT_EXPECT_EQ(test, kbr_file_write(file, env->buf, VFS_BYTES, 0), 0);
	for (i = 1; i <= 3000; i++) {
		pos = prandom_u32_state(&rnd) % VFS_BYTES;
		len = min_t(u32, 1 + prandom_u32_state(&rnd) % 700, VFS_BYTES - pos);
		prandom_bytes_state(&rnd, env->buf + pos, len);
		KUNIT_EXPECT_EQ(test, kbr_file_write(file, env->buf + pos, len, pos), 0);
		if (i % 100 == 0)
			KUNIT_EXPECT_EQ(test, kbr_file_sync(file), 0);
		if (i % 1000 == 0)
			vfs_expect_stored(test, file);
	}
	/* what was cut off does not come back */
	KUNIT_EXPECT_EQ(test, kbr_file_truncate(file, 5000), 0);
	KUNIT_EXPECT_EQ(test, kbr_file_write(file, env->buf + 4990, 100, 4990), 0);
	KUNIT_EXPECT_EQ(test, kbr_file_size(file), 5090);
	KUNIT_EXPECT_EQ(test, kbr_file_write(file, env->buf + 5090, VFS_BYTES - 5090, 5090), 0);
	vfs_expect_stored(test, file);
	kbr_file_close(file);
	KUNIT_EXPECT_EQ(test, kbr_dir_unlink(dir, "o"), 0);
	kbr_dir_put(dir);
}

/* The page of the last small write is remembered: not beyond a cut or a sync. */
static void vfs_remembered_page(struct kunit *test)
{
	struct vfs_env *env = test->priv;
	struct kbr_dir *dir = vfs_open_ext4();
	struct kbr_file *file;
	char got[4] = "";

	if (!dir)
		kunit_skip(test, VFS_DISK " is not on ext4");
	memset(env->buf, 0, 2 * PAGE_SIZE);
	KUNIT_ASSERT_EQ(test, kbr_file_open(dir, "r", KBR_FILE_CREATE, &file), 0);
	KUNIT_EXPECT_EQ(test, kbr_file_write(file, env->buf, 2 * PAGE_SIZE, 0), 0);
	KUNIT_EXPECT_EQ(test, kbr_file_write(file, "old", 3, PAGE_SIZE), 0);
	KUNIT_EXPECT_EQ(test, kbr_file_read(file, got, 3, PAGE_SIZE), 3);
	KUNIT_EXPECT_STREQ(test, got, "old");
	KUNIT_EXPECT_EQ(test, kbr_file_read(file, got, 3, 0), 3);
	KUNIT_EXPECT_STREQ(test, got, "");

	KUNIT_EXPECT_EQ(test, kbr_file_truncate(file, PAGE_SIZE), 0);
	KUNIT_EXPECT_EQ(test, kbr_file_write(file, "new", 3, PAGE_SIZE), 0);
	KUNIT_EXPECT_EQ(test, kbr_file_read(file, got, 3, PAGE_SIZE), 3);
	KUNIT_EXPECT_STREQ(test, got, "new");
	KUNIT_EXPECT_EQ(test, kbr_file_sync(file), 0);

	/* The first write makes the page dirty, the second is made in place. */
	KUNIT_EXPECT_EQ(test, kbr_file_write(file, "one", 3, PAGE_SIZE), 0);
	KUNIT_EXPECT_EQ(test, kbr_file_write(file, "two", 3, PAGE_SIZE), 0);
	/* A page that the file system has yet to write is never dropped. */
	KUNIT_EXPECT_EQ(test, kbr_file_invalidate(file, PAGE_SIZE), 0);
	KUNIT_EXPECT_EQ(test, kbr_file_read(file, got, 3, PAGE_SIZE), 3);
	KUNIT_EXPECT_STREQ(test, got, "two");
	KUNIT_EXPECT_EQ(test, kbr_file_sync(file), 0);
	KUNIT_EXPECT_EQ(test, kbr_file_invalidate(file, PAGE_SIZE), 0);
	KUNIT_EXPECT_EQ(test, kbr_vfs_file(file)->filp->f_mapping->nrpages, 1UL);
	KUNIT_EXPECT_EQ(test, kbr_file_read(file, got, 3, PAGE_SIZE), 3);
	KUNIT_EXPECT_STREQ(test, got, "two");
	kbr_file_close(file);
	KUNIT_EXPECT_EQ(test, kbr_dir_unlink(dir, "r"), 0);
	kbr_dir_put(dir);
}

/* Take the pages of @len bytes at @pos as a connection does. Return: how many of them are active. */
static unsigned int vfs_send(struct kunit *test, struct kbr_file *file, loff_t pos, size_t len)
{
	unsigned int active = 0;
	struct bio_vec vec;

	while (len) {
		KUNIT_ASSERT_EQ(test, kbr_file_get_pages(file, pos, len, &vec, 1), 1);
		active += folio_test_active(page_folio(vec.bv_page));
		pos += vec.bv_len;
		len -= vec.bv_len;
		kbr_file_put_pages(&vec, 1);
	}
	return active;
}

/* A cold range is read as a whole in advance; sending it makes no page active, and keeps the read-ahead going. */
static void vfs_backlog(struct kunit *test)
{
	const size_t len = VFS_BYTES - 3 * PAGE_SIZE;
	struct vfs_env *env = test->priv;
	struct kbr_dir *dir = vfs_open_ext4();
	struct address_space *mapping;
	struct kbr_file *file;
	unsigned long pages;

	if (!dir)
		kunit_skip(test, VFS_DISK " is not on ext4");
	KUNIT_ASSERT_EQ(test, kbr_file_open(dir, "c", KBR_FILE_CREATE, &file), 0);
	mapping = kbr_vfs_file(file)->filp->f_mapping;
	KUNIT_EXPECT_EQ(test, kbr_file_write(file, env->buf, VFS_BYTES, 0), 0);
	KUNIT_EXPECT_EQ(test, kbr_file_sync(file), 0);
	KUNIT_EXPECT_EQ(test, kbr_file_invalidate(file, 0), 0);
	KUNIT_EXPECT_EQ(test, mapping->nrpages, 0UL);
	kbr_file_read_ahead(file, PAGE_SIZE - 1, len);
	KUNIT_EXPECT_EQ(test, mapping->nrpages, DIV_ROUND_UP(PAGE_SIZE - 1 + len, PAGE_SIZE));
	KUNIT_EXPECT_EQ(test, kbr_file_fill_cache(file, 0, len), len);
	KUNIT_EXPECT_EQ(test, vfs_send(test, file, 0, len), 0);
	KUNIT_EXPECT_EQ(test, vfs_send(test, file, 0, len), 0);
	vfs_expect_content(test, file, VFS_BYTES);

	/* A read of the first page brings a few more, of which the second has the mark. */
	KUNIT_EXPECT_EQ(test, kbr_file_invalidate(file, 0), 0);
	KUNIT_EXPECT_EQ(test, kbr_file_fill_cache(file, 0, 1), 1);
	pages = mapping->nrpages;
	KUNIT_ASSERT_GT(test, pages, 1UL);
	folio_put(read_mapping_folio(mapping, 1, NULL));
	vfs_send(test, file, PAGE_SIZE, PAGE_SIZE);
	KUNIT_EXPECT_GT(test, mapping->nrpages, pages);
	kbr_file_close(file);
	KUNIT_EXPECT_EQ(test, kbr_dir_unlink(dir, "c"), 0);
	kbr_dir_put(dir);
}

static struct kbr_file *vfs_make_on_ext4(struct kunit *test, unsigned int flags)
{
	struct kbr_dir *dir = vfs_open_ext4();
	struct kbr_file *file;

	if (!dir)
		kunit_skip(test, VFS_DISK " is not on ext4");
	KUNIT_ASSERT_EQ(test, kbr_file_open(dir, "e", KBR_FILE_CREATE | flags, &file), 0);
	return file;
}

static void vfs_drop_on_ext4(struct kunit *test, struct kbr_file *file)
{
	struct kbr_dir *dir = file->dir;

	kbr_file_close(file);
	KUNIT_EXPECT_EQ(test, kbr_dir_unlink(dir, "e"), 0);
	kbr_dir_put(dir);
}

/* Whole pages of either kind of memory bypass the cache, and other writes mix with them. */
static void vfs_direct(struct kunit *test)
{
	struct kbr_file *file = vfs_make_on_ext4(test, KBR_FILE_DIRECT);
	struct address_space *mapping = kbr_vfs_file(file)->filp->f_mapping;
	size_t len = round_down(VFS_BYTES, PAGE_SIZE);
	struct vfs_env *env = test->priv;
	u8 *mapped = vmalloc(len);

	KUNIT_ASSERT_NOT_NULL(test, mapped);
	KUNIT_EXPECT_EQ(test, kbr_file_write(file, env->buf, len, 0), 0);
	KUNIT_EXPECT_EQ(test, mapping->nrpages, 0UL);
	vfs_expect_content(test, file, len);
	KUNIT_EXPECT_EQ(test, kbr_file_write(file, "dirty", 5, PAGE_SIZE), 0);
	get_random_bytes(env->buf, len);
	memcpy(mapped, env->buf, len);
	KUNIT_EXPECT_EQ(test, kbr_file_write(file, mapped, len, 0), 0);
	KUNIT_EXPECT_EQ(test, mapping->nrpages, 0UL);
	KUNIT_EXPECT_EQ(test, kbr_file_write(file, env->buf + len, VFS_BYTES - len, len), 0);
	vfs_expect_stored(test, file);
	vfree(mapped);
	vfs_drop_on_ext4(test, file);
}

/* Make a synced write at the start of @file, and return the number of the disk's flushes. */
static unsigned long vfs_write_synced(struct kunit *test, struct kbr_file *file, size_t len)
{
	struct block_device *disk = bdev_whole(file_inode(kbr_vfs_file(file)->filp)->i_sb->s_bdev);
	unsigned long flushes = part_stat_read(disk, ios[STAT_FLUSH]);
	struct vfs_env *env = test->priv;

	get_random_bytes(env->buf, len);
	KUNIT_EXPECT_EQ(test, kbr_file_write_synced(file, env->buf, len, 0), 0);
	KUNIT_EXPECT_TRUE(test, kbr_file_is_clean(file));
	return part_stat_read(disk, ios[STAT_FLUSH]) - flushes;
}

/* A synced write flushes the disk, unless it is a direct overwrite on a disk with FUA. */
static void vfs_synced(struct kunit *test)
{
	struct kbr_file *file = vfs_make_on_ext4(test, KBR_FILE_DIRECT);
	struct block_device *disk = file_inode(kbr_vfs_file(file)->filp)->i_sb->s_bdev;

	KUNIT_EXPECT_GT(test, vfs_write_synced(test, file, VFS_BYTES), 0UL);
	KUNIT_EXPECT_EQ(test, !vfs_write_synced(test, file, PAGE_SIZE), bdev_fua(disk));
	/* A part of a page goes to the page cache. */
	KUNIT_EXPECT_GT(test, vfs_write_synced(test, file, 100), 0UL);
	kbr_vfs_file(file)->direct = false;
	KUNIT_EXPECT_GT(test, vfs_write_synced(test, file, PAGE_SIZE), 0UL);
	vfs_expect_stored(test, file);
	vfs_drop_on_ext4(test, file);
}

/* Commit the file system's journal, and return the sectors that its disk has written so far. */
static unsigned long vfs_commit(struct kunit *test, struct kbr_dir *dir)
{
	KUNIT_EXPECT_EQ(test, kbr_dir_sync_many(dir, (const char *[]) { "", "" }, 2), 0);
	return part_stat_read(kbr_vfs_dir(dir)->path.dentry->d_sb->s_bdev, sectors[STAT_WRITE]);
}

/* An append sets the mtime, but leaves nothing to commit unless the clock ticks within it. */
static void vfs_append_time(struct kunit *test)
{
	struct kbr_file *file = vfs_make_on_ext4(test, 0);
	unsigned int i, free = 0;
	unsigned long sectors;
	s64 ms;

	for (i = 0; i < 10; i++) {
		ms = kbr_file_mtime_ms(file);
		sectors = vfs_commit(test, file->dir);
		msleep(30);
		KUNIT_EXPECT_EQ(test, kbr_file_write(file, "x", 1, i), 0);
		KUNIT_EXPECT_GT(test, kbr_file_mtime_ms(file), ms);
		free += vfs_commit(test, file->dir) == sectors;
	}
	KUNIT_EXPECT_GT(test, free, 0U);
	vfs_drop_on_ext4(test, file);
}

/* The sync after a write in place keeps a time that was set since. */
static void vfs_ages_despite_sync(struct kunit *test)
{
	struct kbr_file *file = vfs_make_on_ext4(test, 0);

	KUNIT_EXPECT_EQ(test, kbr_file_write(file, "x", 1, 0), 0);
	/* This disk's blocks are too small for such a write, so leave the tail as it would. */
	kbr_vfs_file(file)->tail = kbr_filemap_get_folio(kbr_vfs_file(file)->filp->f_mapping, 0);
	kbr_file_set_mtime(file, 1000000000000);
	KUNIT_EXPECT_EQ(test, kbr_file_sync(file), 0);
	KUNIT_EXPECT_EQ(test, kbr_file_mtime_ms(file), 1000000000000);
	vfs_drop_on_ext4(test, file);
}

/* After either kind of sync, Linux counts a file's age from the next write. */
static void vfs_dirty_age(struct kunit *test)
{
	struct kbr_file *file = vfs_make_on_ext4(test, 0), *files[] = { file, file };
	struct inode *inode = file_inode(kbr_vfs_file(file)->filp);
	unsigned long began = jiffies;
	int n, errs[2];

	KUNIT_EXPECT_EQ(test, kbr_file_write(file, "x", 1, 0), 0);
	for (n = 1; n <= 2; n++) {
		inode->dirtied_when = began - 10 * HZ;
		KUNIT_EXPECT_EQ(test, kbr_file_sync_many(file->dir, files, errs, n), 0);
		KUNIT_EXPECT_EQ(test, kbr_file_write(file, "x", 1, n), 0);
		KUNIT_EXPECT_TRUE(test, time_after_eq(inode->dirtied_when, began));
	}
	vfs_drop_on_ext4(test, file);
}

/* Errnos with another meaning above are not let through. */
static void vfs_errnos(struct kunit *test)
{
	KUNIT_EXPECT_EQ(test, kbr_vfs_err(-EROFS), -EIO);
	KUNIT_EXPECT_EQ(test, kbr_vfs_err(-EDQUOT), -ENOSPC);
	KUNIT_EXPECT_EQ(test, kbr_vfs_err(-ENOSPC), -ENOSPC);
	KUNIT_EXPECT_EQ(test, kbr_vfs_err(5), 5);
}

static struct kunit_case vfs_tests[] = {
	KUNIT_CASE(vfs_file_limit),
	KUNIT_CASE(vfs_umask),
	KUNIT_CASE(vfs_exiting),
	KUNIT_CASE(vfs_killed),
	KUNIT_CASE(vfs_credentials),
	KUNIT_CASE(vfs_symlinks),
	KUNIT_CASE(vfs_aborted),
	KUNIT_CASE(vfs_overwrites),
	KUNIT_CASE(vfs_remembered_page),
	KUNIT_CASE(vfs_backlog),
	KUNIT_CASE(vfs_direct),
	KUNIT_CASE(vfs_synced),
	KUNIT_CASE(vfs_append_time),
	KUNIT_CASE(vfs_ages_despite_sync),
	KUNIT_CASE(vfs_dirty_age),
	KUNIT_CASE(vfs_errnos),
	{}
};

static struct kunit_suite vfs_suite = {
	.name = "kbroker_file_vfs",
	.init = vfs_env_init,
	.exit = vfs_env_exit,
	.test_cases = vfs_tests,
};

kunit_test_suite(vfs_suite);
