// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * "kbroker serve logs"; see logs.h. At each start and after 4 MiB, the launcher renames KS_LOG to
 * KS_OLD_LOG and creates a new file. A reader keeps its file open, so it can finish that file after
 * the rename, and then continues with those that are newer.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/json.h"
#include "client.h"
#include "kbroker.h"
#include "kbroker-serve/directory/directory.h"
#include "kbroker-serve/directory/search.h"
#include "logs.h"
#include "serve/program.h"

#define FOLLOW_MS	200

/**
 * struct reader - a position in the log
 * @dir: the data directory
 * @out: the destination of the lines
 * @json: each line becomes an object
 * @follows: an incomplete line is left for the next pass
 * @file: the newest file that has been read, or NULL
 */
struct reader {
	const char *dir;
	FILE *out;
	bool json;
	bool follows;
	FILE *file;
};

/* Root may read another user's directory, so links and special files are refused. */
static int open_log(const struct reader *r, const char *name, FILE **file)
{
	char *path = kb_asprintf("%s/%s", r->dir, name);
	int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC), ret = KB_OK;
	struct stat st;

	*file = NULL;
	if (fd < 0 && errno != ENOENT && errno != ELOOP)
		ret = kb_fail(errno, errno == EACCES ? "run this as the broker's user or as root" :
			      NULL, "cannot read %s: %s", path, strerror(errno));
	else if (fd < 0 ? errno == ELOOP : fstat(fd, &st) || !S_ISREG(st.st_mode))
		ret = kb_fail(EINVAL, NULL, "%s is not a regular file", path);
	else if (fd >= 0)
		*file = fdopen(fd, "r");
	if (fd >= 0 && !*file)
		close(fd);
	free(path);
	return ret;
}

static bool is_same(FILE *one, FILE *other)
{
	struct stat a, b;

	return one && other && !fstat(fileno(one), &a) && !fstat(fileno(other), &b) &&
	       a.st_dev == b.st_dev && a.st_ino == b.st_ino;
}

/* The guest must not control the user's terminal. A power failure can leave zeros in the file. */
static void print_line(const struct reader *r, const char *raw, size_t len)
{
	char *line = kb_alloc(len + 1), *end = line;
	struct kb_json js;

	for (size_t i = 0; i < len; i++)
		if (raw[i] && raw[i] != '\r' && raw[i] != '\n')
			*end++ = raw[i] == '\t' ? ' ' : raw[i];
	*end = '\0';
	kb_disarm(line);
	if (r->json) {
		kb_json_init(&js, r->out, false);
		kb_json_object(&js, NULL);
		kb_json_string(&js, "message", line);
		kb_json_object_end(&js);
		kb_json_finish(&js);
	} else {
		fprintf(r->out, "%s\n", line);
	}
	free(line);
}

static int print_rest(const struct reader *r, bool may_grow)
{
	char *line = NULL;
	size_t size = 0;
	ssize_t len;

	if (!r->file)
		return KB_OK;
	clearerr(r->file);
	while ((len = getline(&line, &size, r->file)) > 0) {
		if (may_grow && line[len - 1] != '\n') {
			fseek(r->file, -len, SEEK_CUR);
			break;
		}
		print_line(r, line, len);
	}
	free(line);
	if (ferror(r->file))
		return kb_fail(errno, NULL, "cannot read the log in %s: %s", r->dir,
			       strerror(errno));
	return KB_OK;
}

/* Finishes the present file, and takes over *@next if that is another one. */
static int advance(struct reader *r, FILE **next)
{
	FILE *done = r->file;
	int ret;

	if (!*next || is_same(*next, done))
		return KB_OK;
	ret = print_rest(r, false);
	r->file = *next;
	*next = done;
	return ret;
}

/* The current file is opened first, so a rename in between makes both the same, and skips none. */
static int print_new(struct reader *r)
{
	FILE *current, *old = NULL;
	int ret = open_log(r, KS_LOG, &current);

	if (ret == KB_OK && !is_same(current, r->file))
		ret = open_log(r, KS_OLD_LOG, &old) ?: advance(r, &old) ?: advance(r, &current);
	if (current)
		fclose(current);
	if (old)
		fclose(old);
	return ret ?: print_rest(r, r->follows);
}

/* Returns the last @lines of what print_new() would print, to be freed; or NULL (reported). */
static char *read_last(struct reader *r, int lines)
{
	FILE *out = r->out;
	char *text, *start;
	size_t len;
	int ret;

	r->out = open_memstream(&text, &len);
	if (!r->out)
		abort();
	ret = print_new(r);
	fclose(r->out);
	r->out = out;
	if (ret != KB_OK) {
		free(text);
		return NULL;
	}
	for (start = text + len; start > text && (start[-1] != '\n' || lines--); start--)
		;
	return memmove(text, start, strlen(start) + 1);
}

char *ks_logs_read(const char *dir, int lines)
{
	struct reader r = { dir };
	char *text = read_last(&r, lines);

	if (r.file)
		fclose(r.file);
	return text;
}

static int print_last(struct reader *r, int lines)
{
	char *text = read_last(r, lines);

	if (!text)
		return KB_REFUSED;
	fputs(text, r->out);
	free(text);
	return kb_out_check();
}

static int follow(struct reader *r)
{
	struct pollfd output = { STDOUT_FILENO };
	bool is_deleted = false;

	while (!is_deleted) {
		is_deleted = access(r->dir, F_OK) && errno == ENOENT;
		r->follows = !is_deleted;
		if (print_new(r) || kb_out_check())
			return KB_REFUSED;
		/* A pipe that has lost its reader reports an error. */
		if (!is_deleted && poll(&output, 1, FOLLOW_MS) > 0)
			return KB_OK;
	}
	kb_remark("the log has ended, because %s was deleted", r->dir);
	return KB_OK;
}

/* The daemons log to the disk, which only the guest can read. */
static int print_daemons(const char *dir, int lines)
{
	static char script[] =
		"cd /var/lib/kbroker && ls daemon*/log >/dev/null 2>&1 || {\n"
		"	echo 'kbroker-serve logs: a standalone broker has no daemon;' \\\n"
		"		'leave out --daemon' >&2\n"
		"	exit 1\n"
		"}\n"
		"shopt -s nullglob\n"
		"for log in daemon*/log; do files+=(\"$log\".[1] \"$log\"); done\n"
		"exec tail -v \"$@\" \"${files[@]}\"";
	bool follows = kb_opt_has("follow");
	char *count = lines < 0 ? "-n+1" : kb_asprintf("-n%d", lines);
	char *option = follows ? "-f" : NULL;
	char **argv = (char *[]){ "bash", "-c", script, "logs", count, option, NULL };
	struct ks_command command = { argv, .follows_output = follows, .failed = KB_REFUSED };

	if (!ks_search_is_running(dir))
		return kb_fail(ECONNREFUSED, "start it, with --no-broker if it does not start",
			       "the daemons log to the disk, and no broker is running in %s", dir);
	kb_opt_set("data", dir);
	return ks_client_run(&command);
}

int kb_serve_logs(int argc, char **argv)
{
	struct reader r = { .out = stdout, .json = kb.json, .follows = kb_opt_has("follow") };
	int64_t lines = -1;

	if (kb_opt_has("lines") && kb_opt_s64("lines", 0, INT_MAX, &lines))
		return KB_USAGE;
	if (kb_opt_has("temporary") && (kb_opt_has("data") || kb_opt_has("port")))
		return kb_usage("--temporary cannot be used with --data or --port");
	if (kb_opt_has("daemon") && kb.json)
		return kb_usage("--daemon and --json cannot be used together");
	r.dir = kb_opt_has("temporary") ? ks_search_temporary() : ks_search();
	if (!r.dir)
		return KB_REFUSED;
	if (kb_opt_has("daemon"))
		return print_daemons(r.dir, lines);
	if (lines >= 0)
		return print_last(&r, lines) ?: r.follows ? follow(&r) : KB_OK;
	return r.follows ? follow(&r) : print_new(&r) ?: kb_out_check();
}
