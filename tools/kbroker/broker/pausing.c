// SPDX-License-Identifier: GPL-2.0-or-later
/* The pause of a broker that restarts; see pausing.h. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "broker/pausing.h"
#include "kernel/objects.h"
#include "node/daemon.h"

#define LOCK_FILE	KB_PAUSE_DIR "/restart.lock"
#define PAUSE_MS_MAX	(24 * 3600 * 1000)

int kb_pause_opt(int64_t *ms)
{
	return kb_arg_span("--return-within", kb_opt_get("return-within"), 1, PAUSE_MS_MAX, ms);
}

int kb_pause_note(const struct kb_restart *restart)
{
	const char *name = kb_pause_path() + sizeof(KB_PAUSE_DIR);
	char *text = kb_restart_text(restart), *draft = kb_asprintf("%s.new", name);
	int ret;

	mkdir(KB_PAUSE_DIR, 0755);
	ret = kb_daemon_file_write(KB_PAUSE_DIR, draft, text) ?:
	      kb_daemon_file_rename(KB_PAUSE_DIR, draft, name);
	free(draft);
	free(text);
	return ret;
}

bool kb_pause_recall(struct kb_restart *restart)
{
	FILE *in = fopen(kb_pause_path(), "re");
	bool good;

	memset(restart, 0, sizeof(*restart));
	if (!in)
		return false;
	good = kb_restart_parse(restart, in);
	fclose(in);
	return good;
}

void kb_pause_forget(void)
{
	unlink(kb_pause_path());
}

/* Each network namespace has a byte of the file. */
int kb_pause_lock(void)
{
	struct flock lock = { .l_type = F_WRLCK, .l_start = (off_t)kb_netns_cookie(), .l_len = 1 };
	int fd;

	mkdir(KB_PAUSE_DIR, 0755);
	fd = open(LOCK_FILE, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	if (fd < 0 && errno == EACCES)
		return kb_fail(EPERM, "run this as root", "cannot restart the broker");
	if (fd < 0)
		return kb_fail_errno(errno, "cannot open %s", LOCK_FILE);
	if (fcntl(fd, F_SETLK, &lock))
		return kb_fail(EBUSY, "wait until it has finished",
			       "another 'kbroker broker restart' is running");
	return KB_OK;
}
