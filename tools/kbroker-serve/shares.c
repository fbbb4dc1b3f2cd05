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

void ks_shares_mark(const char *dir)
{
	struct flock mark = { .l_type = F_RDLCK, .l_start = MARK_AT, .l_len = 1 };
	int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (fd >= 0 && fcntl(fd, F_OFD_SETLK, &mark))
		close(fd);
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
