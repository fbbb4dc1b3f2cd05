// SPDX-License-Identifier: GPL-2.0-only
/*
 * Syncs files, and drops their clean page cache; see file.h and file_vfs.c.
 *
 * Each file is fsynced, unless kbr_vfs_sync_init() has established that one flush
 * of one device covers all files. Then they share it, as in syncfs(2), but with the
 * data of these files only: start writing all of them, wait for all, then call
 * sync_fs() of the file system once, which makes one commit.
 *
 * A file system that was aborted may have nothing left to commit, and then
 * reports success: kbr_vfs_check_alive() asks it after each sync.
 */
#include <linux/backing-dev.h>
#include <linux/buffer_head.h>
#include <linux/fs.h>
#include <linux/jbd2.h>
#include <linux/magic.h>
#include <linux/mm.h>
#include <linux/pagemap.h>
#include <linux/seq_file.h>
#include <linux/slab.h>
#include <linux/writeback.h>

#include "kbr_blkdev.h"
#include "kbr_compat.h"
#include "storage/file_vfs.h"

/* Where ext4's superblock is on its device, and where it has the inode number of an internal journal */
#define KBR_EXT4_SB_POS		1024
#define KBR_EXT4_SB_JOURNAL	0xe0
/* A sync tells Linux that a file is clean if it has counted as dirty for this long. */
#define KBR_VFS_DIRTY_AGE	(2 * HZ)

/*
 * The mount options of ext4 and XFS that keep all data and the journal on one device, and do not change how a
 * sync works. An external log and a realtime device are examples of options that do.
 */
static const char *const kbr_vfs_plain_options[] = {
	"acl", "allocsize", "attr2", "barrier", "commit", "data", "delalloc", "dioread_nolock", "discard",
	"errors", "filestreams", "gqnoenforce", "grpid", "grpjquota", "grpquota", "i_version", "init_itable",
	"inode32", "inode64", "inode_readahead_blks", "journal_checksum", "jqfmt", "largeio", "logbsize",
	"logbufs", "max_batch_time", "mb_optimize_scan", "min_batch_time", "no_prefetch_block_bitmaps",
	"noalign", "noauto_da_alloc", "nodelalloc", "nodioread_nolock", "nodiscard", "noinit_itable",
	"nombcache", "noquota", "nouuid", "pqnoenforce", "prjquota", "quota", "resgid", "resuid", "stripe",
	"sunit", "swalloc", "swidth", "uqnoenforce", "user_xattr", "usrjquota", "usrquota",
};

static bool kbr_vfs_has_plain_options(struct super_block *sb)
{
	struct seq_file text = { .buf = kzalloc(PAGE_SIZE, GFP_KERNEL), .size = PAGE_SIZE - 1 };
	char *rest = text.buf, *option;
	bool plain;

	down_read(&sb->s_umount);
	plain = text.buf && !sb->s_op->show_options(&text, sb->s_root) && !seq_has_overflowed(&text);
	up_read(&sb->s_umount);
	while (plain && (option = strsep(&rest, ","))) {
		option[strcspn(option, "=")] = '\0';
		plain = !*option || match_string(kbr_vfs_plain_options, ARRAY_SIZE(kbr_vfs_plain_options), option) >= 0;
		if (!plain)
			pr_info("%s has the mount option %s, so each of its files is synced separately\n",
				sb->s_id, option);
	}
	kfree(text.buf);
	return plain;
}

/*
 * The buffer of the superblock of ext4's journal, which jbd2 uses too. NULL unless the journal is on
 * the file system's own device, and in use: only then is its inode in memory.
 */
static struct buffer_head *kbr_vfs_ext4_journal(struct super_block *sb)
{
	struct buffer_head *bh = sb_bread(sb, KBR_EXT4_SB_POS / sb->s_blocksize);
	struct inode *inode;
	sector_t block = 0;
	u32 ino;

	if (!bh)
		return NULL;
	ino = le32_to_cpup((__le32 *)(bh->b_data + KBR_EXT4_SB_POS % sb->s_blocksize + KBR_EXT4_SB_JOURNAL));
	brelse(bh);
	inode = ino ? ilookup(sb, ino) : NULL;
	if (!inode)
		return NULL;
	bh = !bmap(inode, &block) && block ? sb_bread(sb, block) : NULL;
	iput(inode);
	return bh;
}

static __be32 kbr_vfs_journal_errno(const struct kbr_vfs_dir *dir)
{
	return READ_ONCE(((const journal_superblock_t *)dir->journal->b_data)->s_errno);
}

/**
 * kbr_vfs_sync_init() - find out how the files of a directory are synced
 * @dir: the directory; its path is set
 */
void kbr_vfs_sync_init(struct kbr_vfs_dir *dir)
{
	struct super_block *sb = dir->path.dentry->d_sb;

	dir->group = KBR_VFS_GROUP_NONE;
	if (!sb->s_bdev || !sb->s_op->sync_fs || !sb->s_op->show_options)
		return;
	dir->ext4 = sb->s_magic == EXT4_SUPER_MAGIC;
	dir->bdev_err = filemap_sample_wb_err(kbr_bdev_mapping(sb->s_bdev));
	dir->journal = dir->ext4 ? kbr_vfs_ext4_journal(sb) : NULL;
	if (dir->journal)
		dir->journal_errno = kbr_vfs_journal_errno(dir);
	if ((dir->journal || sb->s_magic == XFS_SUPER_MAGIC) && kbr_vfs_has_plain_options(sb))
		dir->group = dir->ext4 ? KBR_VFS_GROUP_EXT4 : KBR_VFS_GROUP_XFS;
}

/** kbr_vfs_sync_exit() - undo kbr_vfs_sync_init(); the path must still be held */
void kbr_vfs_sync_exit(struct kbr_vfs_dir *dir)
{
	brelse(dir->journal);
}

/** kbr_vfs_journal_lives() - does the file system have an internal ext4 journal that has not been aborted? */
bool kbr_vfs_journal_lives(const struct kbr_vfs_dir *dir)
{
	return dir->journal && kbr_vfs_journal_errno(dir) == dir->journal_errno;
}

/**
 * kbr_vfs_check_alive() - did the file system write what it was just told to sync?
 * @dir: the directory
 * @inode: any inode of its file system
 *
 * After an abort ext4 has nothing to commit, and its sync_fs() and even fsync()
 * may succeed. It shows in one of three ways: the file system is read-only (before
 * 6.12), it refuses to write inodes, or, until its next change, only the journal's
 * superblock says so.
 *
 * Without a journal, ext4 reports a failed write of a block that files share, such as a table of
 * inodes, to at most one of them. These blocks are in the device's page cache, so any error there
 * counts as an abort.
 *
 * Context: after a sync that succeeded. Return: 0 or -EIO.
 */
int kbr_vfs_check_alive(struct kbr_vfs_dir *dir, struct inode *inode)
{
	/* For this mode ext4 checks its state and does nothing else. */
	struct writeback_control wbc = { .sync_mode = WB_SYNC_NONE };

	if (sb_rdonly(inode->i_sb))
		return -EIO;
	if (!dir->ext4)
		return 0;
	if (dir->journal && !kbr_vfs_journal_lives(dir))
		return -EIO;
	if (!dir->journal &&
	    filemap_check_wb_err(kbr_bdev_mapping(inode->i_sb->s_bdev), dir->bdev_err))
		return -EIO;
	return inode->i_sb->s_op->write_inode(inode, &wbc);
}

/*
 * kbr_file_write_cached() does not update the mtime, so the sync does. A frozen file system is skipped: its
 * data is on disk already, and the update would block until the thaw.
 */
static void kbr_vfs_stamp(struct kbr_vfs_file *file)
{
	struct super_block *sb = file_inode(file->filp)->i_sb;

	if (!READ_ONCE(file->tail))
		return;
	if (sb_start_write_trylock(sb)) {
		file_update_time(file->filp);
		sb_end_write(sb);
	}
	kbr_vfs_set_tail(file, NULL);
}

/*
 * Linux writes a file back 30 seconds after its first write, whatever was synced since. Writers
 * would wait while it does so for all busy logs at once. Doing its work here restarts that time.
 * The sync that follows reports an error, or writes the pages that a lack of memory left dirty.
 */
static void kbr_vfs_reset_age(struct kbr_vfs_file *file)
{
	struct inode *inode = file_inode(file->filp);
	/* A stale time only moves the work to another sync. */
	unsigned long dirtied = data_race(inode->dirtied_when);
	int err;

	if (kbr_vfs_dir(file->file.dir)->group == KBR_VFS_GROUP_NONE || file->direct ||
	    time_is_after_jiffies(dirtied + KBR_VFS_DIRTY_AGE))
		return;
	err = write_inode_now(inode, 0);
	if (err != -ENOMEM)
		mapping_set_error(inode->i_mapping, err);
}

int kbr_vfs_sync(struct kbr_file *f)
{
	struct kbr_vfs_dir *dir = kbr_vfs_dir(f->dir);
	struct kbr_vfs_file *file = kbr_vfs_file(f);
	struct inode *inode = file_inode(file->filp);
	int err;

	kbr_vfs_stamp(file);
	kbr_vfs_reset_age(file);
	err = vfs_fsync(file->filp, 1);
	/* Before Linux 7.3, ext4's fsync can flush only the device of an external journal. */
	if (!err && dir->ext4 && !dir->journal)
		err = blkdev_issue_flush(inode->i_sb->s_bdev);
	return kbr_vfs_err(err ?: kbr_vfs_check_alive(dir, inode));
}

/* Commit and flush once, for data whose writeback has completed. */
static int kbr_vfs_sync_fs(struct kbr_vfs_dir *dir)
{
	struct super_block *sb = dir->path.dentry->d_sb;
	int err;

	down_read(&sb->s_umount);
	err = sb_rdonly(sb) ? -EIO : sb->s_op->sync_fs(sb, 1);
	up_read(&sb->s_umount);
	/* If an earlier commit has emptied XFS's log, sync_fs() does not flush the device. */
	if (!err && dir->group == KBR_VFS_GROUP_XFS)
		err = blkdev_issue_flush(sb->s_bdev);
	return err ?: kbr_vfs_check_alive(dir, d_inode(dir->path.dentry));
}

/*
 * Start writeback of whole pages only: the first page may hold other appends, and the next append would have to
 * wait for the last page. If ext4 cannot allocate blocks, it drops the pages and only returns the error, so
 * record that error for the sync.
 */
void kbr_vfs_start_sync(struct kbr_file *f, loff_t pos, size_t len)
{
	struct address_space *mapping = kbr_vfs_file(f)->filp->f_mapping;
	loff_t start = round_up(pos, PAGE_SIZE), end = round_down(pos + len, PAGE_SIZE);

	if (start < end)
		mapping_set_error(mapping, filemap_fdatawrite_range(mapping, start, end - 1));
}

int kbr_vfs_sync_many(struct kbr_dir *d, struct kbr_file **files, int *errs, unsigned int n)
{
	struct kbr_vfs_dir *dir = kbr_vfs_dir(d);
	struct file *filp;
	int err, ret = 0;
	unsigned int i;

	if (n == 1 || dir->group == KBR_VFS_GROUP_NONE) {
		for (i = 0; i < n; i++) {
			errs[i] = kbr_vfs_sync(files[i]);
			ret = ret ?: errs[i];
		}
		return ret;
	}

	for (i = 0; i < n; i++) {
		filp = kbr_vfs_file(files[i])->filp;
		kbr_vfs_stamp(kbr_vfs_file(files[i]));
		kbr_vfs_reset_age(kbr_vfs_file(files[i]));
		errs[i] = filemap_fdatawrite(filp->f_mapping);
	}
	for (i = 0; i < n; i++) {
		filp = kbr_vfs_file(files[i])->filp;
		/* Wait even after an error, to collect the file's writeback error. */
		err = file_fdatawait_range(filp, 0, LLONG_MAX);
		errs[i] = errs[i] ?: err;
	}
	err = kbr_vfs_sync_fs(dir);
	for (i = 0; i < n; i++) {
		errs[i] = kbr_vfs_err(errs[i] ?: err);
		ret = ret ?: errs[i];
	}
	return ret;
}

/* Directory entries are metadata, so one commit covers all directories. */
int kbr_vfs_sync_dirs(struct kbr_dir *d, const char *const *paths, unsigned int n)
{
	struct kbr_vfs_dir *dir = kbr_vfs_dir(d);
	unsigned int i;
	int err = 0;

	if (n > 1 && dir->group != KBR_VFS_GROUP_NONE)
		return kbr_vfs_err(kbr_vfs_sync_fs(dir));
	for (i = 0; i < n && !err; i++)
		err = kbr_vfs_sync_dir(d, paths[i]);
	return err;
}

int kbr_vfs_sync_all(struct kbr_dir *d)
{
	struct kbr_vfs_dir *dir = kbr_vfs_dir(d);
	struct super_block *sb = dir->path.dentry->d_sb;
	int err;

	if (dir->group == KBR_VFS_GROUP_NONE)
		return -EOPNOTSUPP;
	down_read(&sb->s_umount);
	err = sync_filesystem(sb);
	up_read(&sb->s_umount);
	return kbr_vfs_err(err ?: kbr_vfs_sync_fs(dir));
}

bool kbr_vfs_is_clean(struct kbr_file *f)
{
	struct address_space *mapping = kbr_vfs_file(f)->filp->f_mapping;

	return !mapping_tagged(mapping, PAGECACHE_TAG_DIRTY) &&
	       !mapping_tagged(mapping, PAGECACHE_TAG_WRITEBACK);
}

/*
 * If ext4 cannot allocate blocks, it drops the pages and tells only the thread that writes them
 * back. Later syncs succeed, and a hole is left. Other file systems may store zeros as holes.
 */
int kbr_vfs_verify(struct kbr_file *f, loff_t from, loff_t to)
{
	struct kbr_vfs_file *file = kbr_vfs_file(f);
	struct inode *inode = file_inode(file->filp);

	if (!READ_ONCE(inode->i_nlink) || READ_ONCE(file->shortened) || i_size_read(inode) < to)
		return -ESTALE;
	if (from < to && kbr_vfs_dir(f->dir)->ext4 && vfs_llseek(file->filp, from, SEEK_HOLE) < to)
		return -EIO;
	return 0;
}

/*
 * The file system keeps the pages that it has yet to write (-EBUSY). With ext4's data=journal
 * that includes synced bytes, which are in the journal and not yet in their place.
 */
int kbr_vfs_invalidate(struct kbr_file *f, loff_t from)
{
	struct address_space *mapping = kbr_vfs_file(f)->filp->f_mapping;
	int err;

	/* On a memory file system, the page cache is the only copy. */
	if (!mapping_can_writeback(mapping))
		return 0;
	err = invalidate_inode_pages2_range(mapping, from >> PAGE_SHIFT, -1);
	return err == -EBUSY ? 0 : kbr_vfs_err(err);
}
