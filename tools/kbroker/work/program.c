// SPDX-License-Identifier: GPL-2.0-or-later
/* Finding the command's program, and explaining its failure to start; see program.h. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "kbroker.h"
#include "work/channel.h"
#include "work/program.h"

static int check_file(const char *path)
{
	struct stat st;

	if (stat(path, &st) || eaccess(path, X_OK))
		return errno;
	return S_ISDIR(st.st_mode) ? EISDIR : 0;
}

/* Returns 0 or an errno. */
static int find(const char *name)
{
	const char *dir = getenv("PATH") ?: "/bin:/usr/bin";
	int err;

	if (strchr(name, '/'))
		return check_file(name);
	do {
		int len = (int)strcspn(dir, ":");
		char *path = kb_asprintf("%.*s%s%s", len, dir, len ? "/" : "", name);

		err = check_file(path);
		free(path);
		dir += len;
	} while (err && *dir++);
	return err ? ENOENT : 0;
}

int kb_program_check(const char *program)
{
	int err = kb_channel_is_inside() ? 0 : find(program);

	return err ? kb_work_cannot_run(program, err) : KB_OK;
}

bool kb_program_may_run_later(int err)
{
	return err == EAGAIN || err == ENOMEM || err == ENFILE || err == ETXTBSY;
}

int kb_work_cannot_run(const char *program, int err)
{
	const char *hint = NULL;

	if (kb_channel_is_inside())
		return KB_NOT_FOUND;
	if (err == ENOENT && !find(program))
		hint = "its interpreter is missing: check its first line, also for carriage returns";
	else if (err == ENOENT && !access(program, F_OK))
		hint = "a program in this directory needs ./ before its name";
	else if (err == ENOENT && strchr(program, ' '))
		hint = "no shell runs the command: give its words separately, or use sh -c '...'";
	else if (err == EACCES)
		hint = "'chmod +x' makes a file executable";
	kb_fail(err, hint, "cannot run %s: %s", program, strerror(err));
	return KB_NOT_FOUND;
}
