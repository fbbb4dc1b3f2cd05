// SPDX-License-Identifier: GPL-2.0-or-later
/* The test's directory and mounts, and cleaning up. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <poll.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "broker/all_brokers.h"
#include "selftest/selftest.h"

/* A broker in whose directory this is takes it for no partition. */
#define PREFIX		".kbroker-selftest."
/* A file that the worker makes once it has locked its directory. Without the lock it marks a killed test. */
#define RUNNING		"running"
/* With less room a disk counts as full: a broker may have freed some after its failure. */
#define FULL_BYTES	(8u << 20)
#define FULL_FILES	16

/** kb_test_dir() - the path of the test's directory, to be freed */
char *kb_test_dir(const struct kb_test *test)
{
	return kb_asprintf("%s/" PREFIX "%s", test->parent[1] ? test->parent : "", test->id);
}

/* Change to a test's directory, but to nothing that another user has put in its place; a descriptor or -1 */
static int enter_dir(const char *path)
{
	int fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC), err;
	struct stat st;

	if (fd < 0)
		return -1;
	err = fstat(fd, &st) || fchdir(fd) ? errno : st.st_uid ? EPERM : 0;
	if (!err)
		return fd;
	close(fd);
	errno = err;
	return -1;
}

static int remove_one(const char *path, const struct stat *st, int type, struct FTW *ftw)
{
	(void)st;
	(void)type;
	return ftw->level && remove(path) && errno != ENOENT ? -1 : 0;
}

/* Remove the current directory, which is @path; 0 or an errno */
static int remove_current(const char *path)
{
	return nftw(".", remove_one, 16, FTW_DEPTH | FTW_PHYS) || rmdir(path) ? errno : 0;
}

/* Does the test with this id have a broker, in any state? */
static bool has_brokers(const char *id)
{
	char *prefix = kb_asprintf(KB_TEST_BROKER "%s-", id);
	struct kb_pins pins = { 0 };
	struct kb_nl nl;
	bool has;
	size_t i;

	has = !kb_nl_connect(&nl) && kb_pins_get(&nl, &pins);
	for (i = 0; i < pins.count; i++)
		has |= !strncmp(pins.list[i].name, prefix, strlen(prefix));
	kb_pins_release(&pins);
	kb_nl_close(&nl);
	free(prefix);
	return has;
}

static void remove_those_of_killed_tests(const char *parent)
{
	DIR *dir = opendir(parent);
	struct dirent *entry;
	char *path;
	int fd;

	while (dir && (entry = readdir(dir))) {
		if (strncmp(entry->d_name, PREFIX, strlen(PREFIX)))
			continue;
		path = kb_asprintf("%s/%s", parent, entry->d_name);
		fd = enter_dir(path);
		if (fd >= 0 && !access(RUNNING, F_OK) && !flock(fd, LOCK_EX | LOCK_NB) &&
		    !has_brokers(entry->d_name + strlen(PREFIX)))
			remove_current(path);
		if (fd >= 0)
			close(fd);
		free(path);
	}
	if (dir)
		closedir(dir);
}

/* In another mount namespace /proc/self/exe may not lead to the kbrokerd beside this program. */
static void add_own_dir_to_path(void)
{
	char *exe = realpath("/proc/self/exe", NULL), *path;

	if (!exe)
		return;
	path = kb_asprintf("%.*s:%s", (int)(strrchr(exe, '/') - exe), exe, getenv("PATH") ?: "/usr/bin:/bin");
	setenv("PATH", path, 1);
	free(path);
	free(exe);
}

/** kb_test_setup() - the first step. A /run of its own hides the files of the machine's brokers and daemons. */
int kb_test_setup(struct kb_test *test)
{
	char *path = kb_test_dir(test);
	int fd, ret = KB_OK;

	kb_test_doing(test, "creating %s", path);
	add_own_dir_to_path();
	remove_those_of_killed_tests(test->parent);
	/* It stays open, and so locked. Where directories can't be locked, no test removes that of another. */
	fd = mkdir(path, 0700) ? -1 : enter_dir(path);
	if (fd < 0 || (!flock(fd, LOCK_EX) && mknod(RUNNING, S_IFREG | 0600, 0)))
		ret = kb_fail(errno, NULL, "cannot create %s: %s", path, strerror(errno));
	else if (unshare(CLONE_NEWNS) || mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) ||
		 mount("selftest", "/run", "tmpfs", 0, "mode=0700") || mkdir(KB_TEST_DIR, 0700) ||
		 mount(".", KB_TEST_DIR, NULL, MS_BIND, NULL))
		ret = kb_fail(errno, NULL, "cannot set up a mount namespace: %s", strerror(errno));
	free(path);
	return ret;
}

/** kb_test_note_space() - after a step has failed: say so if the disk is full, which not every error does */
void kb_test_note_space(void)
{
	struct statvfs fs;

	if (!statvfs(KB_TEST_DIR, &fs) && ((fs.f_blocks && (uint64_t)fs.f_bavail * fs.f_frsize < FULL_BYTES) ||
					   (fs.f_files && fs.f_favail < FULL_FILES)))
		kb_fail(ENOSPC, NULL, "the disk is full: it has almost no space or no inodes left");
}

static void crash_broker(const struct kb_test_node *node)
{
	struct nl_msg *msg;
	struct kb_nl nl;

	if (setns(node->netns, CLONE_NEWNET) || kb_nl_connect(&nl))
		return;
	msg = kb_nl_request(&nl, KBROKER_CMD_BROKER_DEL, 0);
	kb_put_text(msg, KBROKER_A_BROKER_NAME, node->name);
	nla_put_flag(msg, KBROKER_A_BROKER_CRASH);
	kb_nl_exchange(&nl, msg, NULL, NULL);
	nlmsg_free(msg);
	kb_nl_close(&nl);
}

/**
 * kb_test_clean() - stop the brokers, wait for the end of all processes, and remove the directory
 * @test: the test
 * @worker: pidfd of the worker, which was killed; or -1
 * @keep: leave the directory, also to later tests
 */
int kb_test_clean(struct kb_test *test, int worker, bool keep)
{
	struct pollfd end = { worker, POLLIN };
	char *path = kb_test_dir(test);
	bool ended;
	int i, err;

	/* A process may wait for a broker, and until it has ended it may start one. */
	for (;;) {
		ended = worker < 0 || poll(&end, 1, 0) > 0;
		kb_test_doing(test, "waiting for the test's %s to exit",
			      ended ? "brokers" : "processes");
		for (i = 0; i < KB_TEST_NODES; i++)
			crash_broker(&test->nodes[i]);
		if (ended && !has_brokers(test->id))
			break;
		kb_test_pause();
	}
	kb_test_doing(test, "removing the directory");
	if (enter_dir(path) < 0)
		err = errno;
	else
		err = !keep ? remove_current(path) : unlink(RUNNING) ? errno : 0;
	free(path);
	return err && err != ENOENT ? kb_fail(err, NULL, "cannot remove the directory: %s", strerror(err)) : KB_OK;
}
