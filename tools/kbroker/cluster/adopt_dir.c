// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * The directory of a broker that a cluster adopts; see adopt.h. The broker has just run with these
 * files, so it has checked or written them.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cluster/adopt.h"
#include "codec/journal.h"
#include "log/dir.h"

#define META		"meta.properties"
/* Size of a request with entries at which the next one begins */
#define ENTRIES_BYTES	65536

/* The files whose lines become entries of the cluster's metadata */
enum store { USERS, ACLS, ENTRIES, STORES };

static const char *const stores[STORES] = { "users", "acls", "entries" };

/* Return: the file, to be freed, or NULL with errno set. @lines gets what follows its head, or NULL. */
static char *store_read(const char *dir, enum store store, size_t *len, char **lines)
{
	char *path = kb_asprintf("%s/.%s", dir, stores[store]), *text = kb_file_read(path, KB_SMALL_FILE_MAX, len);

	free(path);
	*lines = text;
	/* The head has two lines, but for version 1 of .entries. */
	if (text && (strcmp(strsep(lines, "\n"), "1") || store != ENTRIES))
		strsep(lines, "\n");
	return text;
}

static void store_free(char *text, size_t len)
{
	if (text)
		explicit_bzero(text, len);
	free(text);
}

static bool store_has_lines(const char *dir, enum store store)
{
	size_t len = 0;
	char *lines, *text = store_read(dir, store, &len, &lines);
	bool some = lines && *lines;

	store_free(text, len);
	return some;
}

/** kb_adopt_dir_has_users() - whether the standalone broker of @dir has users */
bool kb_adopt_dir_has_users(const char *dir)
{
	return store_has_lines(dir, USERS);
}

/** kb_adopt_dir_has_more() - whether it has users, ACLs, other entries or deleted topics */
bool kb_adopt_dir_has_more(const char *dir)
{
	bool some = store_has_lines(dir, USERS) || store_has_lines(dir, ACLS) || store_has_lines(dir, ENTRIES);
	DIR *files = opendir(dir);
	struct dirent *file;

	while (!some && files && (file = readdir(files)))
		some = !strncmp(file->d_name, "deleted-", 8);
	if (files)
		closedir(files);
	return some;
}

/* Cut @line up. Return: the name of its entry, to be freed; NULL if it is malformed. */
static char *parse_entry(enum store store, char *line, const char **value)
{
	char *first;
	int i;

	*value = "";
	if (store == ACLS)
		return kb_asprintf("acl %s", line);
	first = strsep(&line, store == USERS ? " " : "\t");
	*value = line;
	if (store == ENTRIES)
		return line ? kb_strdup(first) : NULL;
	/* MECHANISM ITERATIONS SALT KEY KEY NAME */
	for (i = 0; i < 4 && line; i++)
		line = *line ? strchr(line + 1, ' ') : NULL;
	if (!line)
		return NULL;
	*line = '\0';
	return kb_asprintf("user %s %s", first, line + 1);
}

/* Have the daemon commit @request, if there is one, and free it. */
static int commit(struct kbd_buf *request)
{
	struct kb_answer answer;

	if (!request->len)
		return KB_OK;
	if (kb_daemon_ask(request, &answer, KB_ADOPT_FAILS))
		return KB_REFUSED;
	kb_answer_free(&answer);
	return KB_OK;
}

static int add_entry(struct kbd_buf *request, const char *name, const char *value)
{
	size_t nest;

	if (!request->len) {
		kbd_begin(request, KBD_REQUEST);
		kbd_put_u8(request, KBROKER_A_REQUEST_KIND, KBROKER_REQUEST_KIND_ENTRIES);
	}
	nest = kbd_nest(request, KBROKER_A_REQUEST_ENTRY);
	kbd_put_text(request, KBROKER_A_ENTRY_NAME, name);
	kbd_put_text(request, KBROKER_A_ENTRY_VALUE, value);
	kbd_nest_end(request, nest);
	return request->len < ENTRIES_BYTES ? KB_OK : commit(request);
}

static int store_commit(const char *dir, enum store store)
{
	struct kbd_buf request = { 0 };
	size_t len = 0;
	char *lines, *line, *name, *text = store_read(dir, store, &len, &lines);
	const char *value;
	int ret = KB_OK;

	if (!text && errno != ENOENT)
		return kb_fail_errno(errno, "cannot read %s/.%s", dir, stores[store]);
	while (ret == KB_OK && (line = strsep(&lines, "\n"))) {
		if (!*line)
			continue;
		name = parse_entry(store, line, &value);
		ret = name ? add_entry(&request, name, value) :
			     kb_fail(EBADMSG, "restore the file",
				     "%s/.%s is corrupt", dir, stores[store]);
		free(name);
	}
	ret = ret ?: commit(&request);
	kbd_buf_free(&request);
	store_free(text, len);
	return ret;
}

/* The highest leader epoch that clients have seen; the logs have only those in which they got records. */
static uint32_t highest_epoch(const char *dir)
{
	size_t len;
	char *path = kb_asprintf("%s/highest-leader-epoch", dir), *text = kb_file_read(path, KB_SMALL_FILE_MAX, &len);
	uint32_t epoch;

	if (!text || sscanf(text, "%*u %*u %*s %*u %" SCNu32, &epoch) != 1)
		epoch = 0;
	free(text);
	free(path);
	return epoch;
}

static int check_no_marker(const char *dir, const char *name)
{
	char *path = kb_asprintf("%s/%s", dir, name);
	DIR *files = opendir(path);
	struct dirent *file;
	int ret = KB_OK;

	while (ret == KB_OK && files && (file = readdir(files)))
		if (kbr_journal_marker_parse(file->d_name))
			ret = kb_fail(EUCLEAN,
				      "run 'kbroker log check' on that directory, follow its advice, and try again",
				      KB_ADOPT_FAILS ": the journal has not restored the newest records of %s", path);
	if (files)
		closedir(files);
	free(path);
	return ret;
}

/* A log that keeps its marker at a stop may lack records, and the new cluster has no other replica of it. */
static int check_no_markers(const char *dir)
{
	DIR *logs = opendir(dir);
	int ret = logs ? KB_OK : kb_fail_errno(errno, "cannot read %s", dir);
	struct dirent *log;

	while (ret == KB_OK && (log = readdir(logs)))
		if (strcmp(log->d_name, ".") && strcmp(log->d_name, ".."))
			ret = check_no_marker(dir, log->d_name);
	if (logs)
		closedir(logs);
	return ret;
}

/* The version stays: after a stop that has failed, it makes the next start look for a journal. */
static int write_meta(int dir, const struct kb_adoption *adoption, int64_t node)
{
	char version[16];
	struct stat st;
	int fd, ret = KB_OK;

	kb_read_key(adoption->broker.dir, META, "version", version, sizeof(version));
	unlinkat(dir, META ".tmp", 0);
	fd = openat(dir, META ".tmp", O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd < 0 || fstatat(dir, META, &st, 0) || fchown(fd, st.st_uid, st.st_gid) || fchmod(fd, st.st_mode & 0777) ||
	    dprintf(fd, "version=%d\nnode.id=%" PRId64 "\ndirectory.id=%s\ncluster.id=%s\n", atoi(version) ?: 1,
		    node, adoption->id, adoption->id) < 0 || fsync(fd))
		ret = kb_fail_errno(errno, "cannot write %s/" META, adoption->broker.dir);
	if (fd >= 0)
		close(fd);
	return ret ?: kb_daemon_file_rename(adoption->broker.dir, META ".tmp", META);
}

/**
 * kb_adopt_dir_hand_over() - commit a stopped broker's metadata to the daemon's log, and then make it a member
 * @adoption: the broker
 * @node: its node.id
 * @defaults: request from kb_adopt_read_configs()
 * @adopt: the other request from kb_adopt_read_configs()
 */
int kb_adopt_dir_hand_over(const struct kb_adoption *adoption, int64_t node, struct kbd_buf *defaults,
			   struct kbd_buf *adopt)
{
	const char *path = adoption->broker.dir;
	int dir = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC), ret = KB_OK;
	int lock = dir < 0 ? -1 : openat(dir, ".lock", O_RDWR | O_CLOEXEC);
	enum store store;

	/* The lock keeps brokers from starting. */
	if (lock < 0 || lockf(lock, F_TLOCK, 0))
		ret = kb_fail(errno, "stop the broker that has been started there", "cannot lock %s: %s", path,
			      strerror(errno));
	ret = ret ?: check_no_markers(path);
	for (store = 0; ret == KB_OK && store < STORES; store++)
		ret = store_commit(path, store);
	kbd_put_u32(adopt, KBD_A_EPOCH_FLOOR, highest_epoch(path));
	ret = ret ?: commit(defaults) ?: commit(adopt) ?: write_meta(dir, adoption, node);
	if (lock >= 0)
		close(lock);
	if (dir >= 0)
		close(dir);
	return ret;
}

/** kb_adopt_dir_tidy() - remove the files from @path that only a standalone broker reads */
int kb_adopt_dir_tidy(const char *path)
{
	int dir = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC), ret = KB_OK;
	char mark[32], file[32];
	enum store store;

	if (dir < 0)
		return kb_fail_errno(errno, "cannot open %s", path);
	for (store = 0; ret == KB_OK && store < STORES; store++) {
		snprintf(mark, sizeof(mark), ".%s.tmp", stores[store]);
		unlinkat(dir, mark, 0);
		snprintf(mark, sizeof(mark), "%s.required", stores[store]);
		snprintf(file, sizeof(file), ".%s", stores[store]);
		/* A mark without its file would keep the broker from starting. */
		if ((unlinkat(dir, mark, 0) && errno != ENOENT) || fsync(dir) ||
		    (unlinkat(dir, file, 0) && errno != ENOENT))
			ret = kb_fail_errno(errno, "cannot remove %s/%s", path, file);
	}
	close(dir);
	return ret;
}
