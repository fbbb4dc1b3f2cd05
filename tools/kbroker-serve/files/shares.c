// SPDX-License-Identifier: GPL-2.0-or-later
/* Shared directories; see shares.h. The mark is a lock on a byte that no other program locks. */
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "kbroker.h"
#include "shares.h"

#define MARK_AT		0x6b627368
#define LINKS_MAX	40

static char **own;
static size_t own_count;

void ks_shares_mark(const char *dir)
{
	struct flock mark = { .l_type = F_RDLCK, .l_start = MARK_AT, .l_len = 1 };
	int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (fd >= 0 && fcntl(fd, F_OFD_SETLK, &mark))
		close(fd);
	own = kb_realloc(own, (own_count + 2) * sizeof(*own));
	own[own_count++] = kb_strdup(dir);
	own[own_count] = NULL;
}

static bool is_share(char **shares, bool marked, const char *dir)
{
	struct flock mark = { .l_type = F_WRLCK, .l_start = MARK_AT, .l_len = 1 };
	bool found;
	int fd;

	for (; *shares; shares++)
		if (!strcmp(*shares, dir))
			return true;
	fd = marked ? open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
	if (fd < 0)
		return false;
	found = !fcntl(fd, F_OFD_GETLK, &mark) && mark.l_type != F_UNLCK && mark.l_start == MARK_AT;
	close(fd);
	return found;
}

/* Follows @path from the real directory @at, which is "" for the root, and moves @at along. */
static bool walk(char **shares, bool marked, char at[PATH_MAX], const char *path, int *links)
{
	char target[PATH_MAX];

	if (*path == '/')
		at[0] = '\0';
	while (*(path += strspn(path, "/"))) {
		size_t len = strcspn(path, "/"), used = strlen(at);
		ssize_t size;

		if (len == 2 && !strncmp(path, "..", 2)) {
			*(strrchr(at, '/') ?: at) = '\0';
		} else if (len != 1 || *path != '.') {
			if (is_share(shares, marked, used ? at : "/") || used + len + 2 > PATH_MAX)
				return true;
			sprintf(at + used, "/%.*s", (int)len, path);
			size = readlink(at, target, sizeof(target) - 1);
			if (size > 0) {
				target[size] = '\0';
				at[used] = '\0';
				if (++*links > LINKS_MAX || walk(shares, marked, at, target, links))
					return true;
			}
		}
		path += len;
	}
	return false;
}

bool ks_shares_reach(char **shares, bool marked, const char *path)
{
	char at[PATH_MAX] = "", *cwd = *path == '/' ? NULL : getcwd(NULL, 0);
	char *full = kb_asprintf("%s/%s", cwd ?: "", path);
	int links = 0;
	bool reached = walk(shares, marked, at, full, &links);

	free(full);
	free(cwd);
	return reached;
}

bool ks_shares_have(const char *path)
{
	return own && ks_shares_reach(own, false, path);
}

/* Returns the full @path with its first link replaced by the target, or NULL if it has none. */
static char *follow_link(const char *path)
{
	char target[PATH_MAX];

	for (const char *at = path; *at; at += 1 + strcspn(at + 1, "/")) {
		const char *rest = at + 1 + strcspn(at + 1, "/");
		char *part = kb_asprintf("%.*s", (int)(rest - path), path);
		ssize_t size = readlink(part, target, sizeof(target));

		free(part);
		if (size > 0)
			return kb_asprintf("%.*s%.*s%s", *target == '/' ? 0 : (int)(at + 1 - path),
					   path, (int)size, target, rest);
	}
	return NULL;
}

char *ks_shares_pin(const char *path)
{
	char *at = kb_full_path(path);

	for (int links = 0; at && ks_shares_have(at); links++) {
		char *next = links < LINKS_MAX ? follow_link(at) : NULL;

		free(at);
		at = next;
	}
	return at ?: kb_full_path(path);
}
