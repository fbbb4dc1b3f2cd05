// SPDX-License-Identifier: GPL-2.0-or-later
/* The host's paths inside; see paths.h. Their strings last as long as the process. */
#include <errno.h>
#include <libgen.h>
#include <mntent.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/first_error.h"
#include "client.h"
#include "host/serve_socket.h"
#include "kbroker.h"
#include "kbroker-serve/files/shares.h"
#include "paths.h"

#define DISK		"/var/lib/kbroker"
#define HOST_ROOT	"lowerdir=/mnt/host"

/**
 * struct view - the guest's files
 * @shares: the shared directories
 * @own: the disk, and the directories of the devices
 * @host_files: the broker runs with --host-files
 */
static struct view {
	char **shares;
	char **own;
	bool host_files;
} view;

/* Mounts tell this of a broker of any version. */
static bool look_inside(void)
{
	struct ks_frame shares = { 0 }, own = { 0 };
	struct mntent *mount;
	FILE *file;
	char *text;

	if (view.shares)
		return true;
	text = ks_client_read("/proc/mounts");
	file = text ? fmemopen(text, strlen(text), "r") : NULL;
	if (!file)
		return false;
	ks_word(&own, DISK);
	while ((mount = getmntent(file)))
		if ((!strncmp(mount->mnt_type, "hostfs", 6) || !strcmp(mount->mnt_type, "9p")) &&
		    hasmntopt(mount, "rw"))
			ks_word(&shares, "%s", mount->mnt_dir);
		else if (!strcmp(mount->mnt_type, "kbroker"))
			ks_word(&own, "%s", mount->mnt_dir);
		else if (strstr(mount->mnt_opts, HOST_ROOT))
			view.host_files = true;
	fclose(file);
	free(text);
	view.shares = ks_words(&shares);
	view.own = ks_words(&own);
	return true;
}

static bool goes_up(const char *path)
{
	for (; (path = strstr(path, "/..")); path += 3)
		if (!path[3] || path[3] == '/')
			return true;
	return false;
}

static bool is_below(const char *path, char **dirs)
{
	for (; *dirs; dirs++)
		if (!strncmp(path, *dirs, strlen(*dirs)) && strchr("/", path[strlen(*dirs)]))
			return !goes_up(path);
	return false;
}

/* Like realpath(), but the last parts of the path need not exist. A dangling link fails. */
static char *resolve(const char *path)
{
	char *real = realpath(path, NULL);
	struct stat st;

	if (real || errno != ENOENT || !lstat(path, &st) || path[0] != '/')
		return real;
	real = resolve(dirname(kb_strdup(path)));
	if (!real)
		return NULL;
	return kb_asprintf("%s/%s", real[1] ? real : "", basename(kb_strdup(path)));
}

static bool is_directory(const char *path)
{
	struct stat st;

	return !stat(path, &st) && S_ISDIR(st.st_mode);
}

static const char *refuse(const char *text, char *real)
{
	const char *shown = strcmp(text, ".") ? text : "the current directory";
	const char *hint = "copy it to a directory that the broker shares with --share";

	while (!is_directory(real))
		real = dirname(real);
	if (real[1] && !is_below(real, (char *[]){ "/dev", "/proc", "/sys", "/etc", NULL }))
		hint = kb_asprintf("start the broker with --share %s", real);
	kb_fail(EINVAL, kb_asprintf("%s; for a file inside, use '%s exec kbroker'", hint, kb.via),
		"the broker cannot reach %s: it is on the host, and not in a shared directory",
		shown);
	return NULL;
}

bool ks_path_is_s3(const char *text)
{
	return !strncasecmp(text, "s3://", 5);
}

const char *ks_path_inside(const char *text)
{
	char **streams = (char *[]){ "/dev/null", "/dev/stdin", "/dev/stdout", "/dev/stderr", NULL };
	char *full = kb_full_path(ks_expand_home(text)), *real;

	if (!*text || ks_path_is_s3(text) || is_below(text, streams))
		return text;
	if (!look_inside())
		return NULL;
	if (is_below(text, view.own)) {
		if (access(text, F_OK))
			return text;
		kb_fail(EINVAL, kb_asprintf("'%s exec kbroker' uses the one inside", kb.via),
			"%s exists on the host, but means the broker's own files inside", text);
		return NULL;
	}
	real = resolve(full);
	if (!real) {
		kb_fail(errno, NULL, "cannot follow the path %s: %s", text, strerror(errno));
		return NULL;
	}
	if (!is_below(real, view.shares))
		return refuse(text, real);
	/* Links within a shared directory stay, because those of renewed certificates change. */
	return is_below(full, view.shares) ? full : real;
}

bool ks_path_is_reached(const char *text)
{
	bool reached;

	kb_errors_mute(true);
	reached = ks_path_inside(text);
	kb_errors_mute(false);
	return reached;
}

bool ks_path_is_shared(const char *path)
{
	return !look_inside() || ks_shares_reach(view.shares, true, path);
}

const char *ks_program_inside(const char *text)
{
	char *full = kb_full_path(text);

	if (!strcmp(text, "kbroker"))
		return text;
	if (!look_inside())
		return NULL;
	if (view.host_files) {
		text = strchr(text, '/') ? full : text;
	} else if (strchr(text, '/') && (is_below(text, view.own) ||
					 is_below(resolve(full) ?: "", view.shares))) {
		text = ks_path_inside(text);
	} else {
		kb_fail(EINVAL, kb_asprintf("start it with --host-files; '%s exec kbroker' %s",
					    kb.via, "runs the programs inside, bash and BusyBox"),
			"the broker cannot run %s: it cannot see the host's programs", text);
		return NULL;
	}
	return text;
}
