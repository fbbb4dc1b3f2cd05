// SPDX-License-Identifier: GPL-2.0-or-later
/* "kbroker repair": finds and locks the directory, shows the plan, asks, and carries it out. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "backup/store/store.h"
#include "broker/config_file.h"
#include "kernel/device.h"
#include "node/daemon.h"
#include "repair/repair.h"

#define RESERVE_FILE	".reserve"

static const struct kb_opt repair_opts[] = {
	{ "dir", 'd', "DIR", "the broker's directory (default: the node's, or /var/lib/kbroker)" },
	{ "dry-run", 'n', NULL, "only print what would be done" },
	{ "yes", 'y', NULL, "do not ask" },
	{ "accept-loss", 0, "WHAT",
	  "also repair TOPIC/PARTITION, or acls, users or entries (repeatable)" },
	KB_OPT_DAEMON_DIR,
	KB_OPTS_STORE,
	{ 0 }
};

static char *configured_dir(void)
{
	const struct kb_property *found;
	struct kb_properties props = { 0 };
	size_t len;
	char *text = kb_file_read(KB_SERVICE_FILE, KB_SMALL_FILE_MAX, &len), *dir;
	const char *why = text ? kb_properties_parse(&props, text, len) : NULL;

	found = kb_properties_find(&props, "log.dirs") ?: kb_properties_find(&props, "log.dir");
	/* The directory may be named in a line that cannot be read. */
	if (why)
		kb_warn("%s, line %u: %s", KB_SERVICE_FILE, props.bad_line, why);
	dir = why ? NULL : kb_strdup(found ? found->value : "/var/lib/kbroker");
	kb_properties_free(&props);
	free(text);
	return dir;
}

static bool is_same_dir(const char *one, const char *other)
{
	struct stat a, b;

	return !stat(one, &a) && !stat(other, &b) && a.st_dev == b.st_dev && a.st_ino == b.st_ino;
}

/* Return: the broker's directory, to be freed; NULL if it is unknown. Sets @r->daemon. */
static char *find_dir(struct kb_repair *r, const char *given)
{
	char *daemon = kb_daemon_dir();
	struct kb_daemon_conf conf = kb_daemon_conf_read(daemon);

	if (!given && conf.dir[0])
		given = conf.dir;
	if (conf.dir[0] ? is_same_dir(given, conf.dir) : kb_opt_has("daemon-dir"))
		r->daemon = daemon;
	else
		free(daemon);
	if (given)
		return kb_strdup(given);
	return strcmp(kb_broker_name(), KB_BROKER_DEFAULT) ? NULL : configured_dir();
}

static int not_a_broker(const char *dir)
{
	return kb_fail(ENOENT, "specify the broker's directory with --dir, and mount its disk",
		       "%s is not a broker's directory", dir);
}

/* The lock is held until the program ends. A dry run also works on a read-only disk. */
static int lock_dir(const char *dir, struct kb_disk *disk)
{
	bool dry = kb_opt_has("dry-run"), fresh = !kb_file_exists(dir, ".lock");
	struct flock lock = { .l_type = dry ? F_RDLCK : F_WRLCK };
	struct stat st;
	char *path;
	int fd;

	if (access(dir, R_OK | X_OK) || stat(dir, &st))
		return kb_fail_errno(errno, "cannot read %s", dir);
	if (!kb_is_broker_dir(dir))
		return not_a_broker(dir);
	/* With a clock that is behind, the next start would take new copies for expired ones. */
	disk->key = (uint64_t)MAX(st.st_mtime, 0) * 1000 << 16;
	if (dry && fresh)
		return KB_OK;
	path = kb_asprintf("%s/.lock", dir);
	fd = open(path, (dry ? O_RDONLY : O_RDWR | O_CREAT) | O_NOFOLLOW | O_CLOEXEC, KB_FILE_MODE);
	free(path);
	if (fd < 0 || (fresh ? !geteuid() && fchown(fd, st.st_uid, st.st_gid) : fstat(fd, &st)))
		return kb_fail_errno(errno, "cannot lock %s", dir);
	if (fcntl(fd, F_SETLK, &lock))
		return errno == ENOLCK ? kb_fail_errno(errno, "cannot lock %s", dir) :
			kb_fail(EBUSY, "run 'kbroker broker stop' first",
				"%s is in use by a broker or another repair", dir);
	disk->top = dir;
	disk->uid = st.st_uid;
	disk->gid = st.st_gid;
	return KB_OK;
}

/* A file that this user may not read is not damaged. */
static int check_inventory(const struct kb_brokerdir *inv)
{
	int err = inv->error ?: inv->meta.error == EACCES ? EACCES : 0, i;

	for (i = 0; i < KB_CHECKPOINTS; i++)
		if (inv->tables[i].error == EACCES)
			err = EACCES;
	if (err)
		return kb_fail_errno(err, "cannot read all of %s", inv->path);
	if (!inv->own)
		return not_a_broker(inv->path);
	if (inv->meta.version > KB_META_VERSION_MAX || inv->metadata.unknown)
		return kb_fail(EPROTONOSUPPORT, "if a newer version has written it, use that one",
			       "cannot read %s/%s", inv->path,
			       inv->metadata.unknown ? KB_METADATA_LOG : KB_META_FILE);
	return KB_OK;
}

/* @reserve: set if the broker's reserve is needed, which a start makes again */
static int check_space(const struct kb_repair *r, bool *reserve)
{
	char *path = kb_asprintf("%s/" RESERVE_FILE, r->inv.path), has[16], wants[16];
	uint64_t needed = kb_rewrite_space(r), available = needed;
	struct statvfs fs;
	struct stat st;

	if (!statvfs(r->inv.path, &fs) && fs.f_blocks)
		available = (uint64_t)fs.f_bavail * fs.f_frsize;
	*reserve = available < needed && !stat(path, &st);
	if (*reserve)
		available += (uint64_t)st.st_blocks * 512;
	free(path);
	if (available >= needed)
		return KB_OK;
	return kb_fail(ENOSPC,
		       "free disk space; a running broker can delete records of intact topics",
		       "the repair needs %s of free space in %s, but there is only %s",
		       kb_human_bytes(needed, wants), r->inv.path, kb_human_bytes(available, has));
}

/* The damage of these logs goes last, since a repeated repair judges the others by them. */
static bool goes_last(const struct kb_log *log)
{
	return kb_log_is_metadata(log) || !strcmp(log->topic, KB_TXN_TOPIC);
}

static void rewrite_logs(struct kb_repair *r, bool last)
{
	size_t i = r->count;

	while (i-- && !r->disk.failed)
		if (!r->plans[i].left && goes_last(r->plans[i].log) == last)
			kb_rewrite_log(r, &r->plans[i]);
}

static int carry_out(struct kb_repair *r, bool reserve)
{
	/* The plan has the last known values of the settings that it replaces. */
	if (kb_out_check())
		return KB_REFUSED;
	if (!kb_opt_has("yes") && !kb_confirm("Repair?"))
		return kb_fail(ECANCELED, "--yes repairs without asking", "nothing was changed");
	if (reserve)
		kb_disk_remove(&r->disk, r->inv.path, RESERVE_FILE);
	kb_files_begin(r);
	rewrite_logs(r, false);
	rewrite_logs(r, true);
	kb_files_finish(r);
	if (r->disk.failed)
		return KB_REFUSED;
	if (r->disk.attic && !kb.json)
		printf("The files that were set aside are in %s.\n", r->disk.attic);
	if (!r->left && !kb.json)
		printf("%s is repaired. Start the broker.\n", r->inv.path);
	return KB_OK;
}

static int repair(struct kb_repair *r)
{
	bool dry = kb_opt_has("dry-run"), reserve;
	int ret;

	ret = check_inventory(&r->inv) ?: kb_accept_check(r) ?: kb_plan_logs(r) ?: kb_plan_files(r);
	if (ret)
		return ret;
	if (!kb.json)
		kb_repair_print(r);
	if (r->steps_count > r->left)
		ret = check_space(r, &reserve) ?: dry ? KB_OK : carry_out(r, reserve);
	if (kb.json)
		kb_repair_print_json(r, !dry && ret == KB_OK);
	else if (!r->steps_count)
		printf("%s needs no repair.\n", r->inv.path);
	else if (dry)
		puts("\nThis was a dry run, so nothing was changed.");
	if (ret == KB_OK && r->left)
		return kb_fail(EUCLEAN, NULL, "some corruption remains in %s", r->inv.path);
	return ret;
}

static void release(struct kb_repair *r)
{
	while (r->count)
		kb_log_plan_release(&r->plans[--r->count]);
	while (r->steps_count--) {
		free(r->steps[r->steps_count].subject);
		free(r->steps[r->steps_count].text);
	}
	kb_brokerdir_release(&r->inv);
	free(r->plans);
	free(r->steps);
	free(r->disk.attic);
	free(r->daemon);
}

static int cmd_repair(int argc, char **argv)
{
	struct kb_repair r = { 0 };
	char *dir;
	int ret;

	if (argc && kb_opt_has("dir"))
		return kb_usage("specify the directory only once");
	dir = find_dir(&r, argc ? argv[0] : kb_opt_get("dir"));
	ret = dir ? lock_dir(dir, &r.disk) :
		    kb_usage("specify the directory of broker %s with --dir", kb_broker_name());
	if (ret == KB_OK) {
		kb_brokerdir_take(dir, &r.inv);
		ret = repair(&r);
	}
	release(&r);
	free(dir);
	return ret;
}

const struct kb_cmd kb_cmds_repair[] = {
	{ NULL, "[DIR]", "report corrupt and lost data, and repair it after confirmation",
	  repair_opts,
	  cmd_repair },
	{ 0 }
};
