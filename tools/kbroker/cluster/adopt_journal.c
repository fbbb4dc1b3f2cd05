// SPDX-License-Identifier: GPL-2.0-or-later
/* The file with which the next "cluster init" completes or undoes an adoption; see adopt.h. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "cluster/adopt.h"

static int lock(const char *daemon, struct kb_adoption *adoption)
{
	char *path = kb_asprintf("%s/" KB_ADOPT_JOURNAL, daemon);
	int ret = KB_OK;

	adoption->lock = fopen(path, "re");
	if (!adoption->lock)
		ret = kb_fail_errno(errno, "cannot read %s", path);
	else if (flock(fileno(adoption->lock), LOCK_EX | LOCK_NB))
		ret = kb_fail(EBUSY, "wait until it has finished",
			      "another 'kbroker cluster init' is running");
	free(path);
	return ret;
}

/** kb_adopt_journal_write() - store @adoption durably in the daemon's directory @daemon, and lock it */
int kb_adopt_journal_write(const char *daemon, struct kb_adoption *adoption)
{
	char *broker = kb_restart_text(&adoption->broker);
	char *text = kb_asprintf("%sid=%s\ncleanup=%s\nflush=%s\n", broker, adoption->id,
				 adoption->policy[0], adoption->policy[1]);
	int ret;

	free(broker);
	ret = kb_daemon_file_write(daemon, KB_ADOPT_JOURNAL ".new", text) ?:
	      kb_daemon_file_rename(daemon, KB_ADOPT_JOURNAL ".new", KB_ADOPT_JOURNAL) ?: lock(daemon, adoption);
	free(text);
	return ret;
}

/** kb_adopt_journal_read() - lock the journal in the daemon's directory @daemon, and fill @adoption from it */
int kb_adopt_journal_read(const char *daemon, struct kb_adoption *adoption)
{
	if (lock(daemon, adoption))
		return KB_REFUSED;
	kb_read_key(daemon, KB_ADOPT_JOURNAL, "id", adoption->id, sizeof(adoption->id));
	kb_read_key(daemon, KB_ADOPT_JOURNAL, "cleanup", adoption->policy[0], sizeof(adoption->policy[0]));
	kb_read_key(daemon, KB_ADOPT_JOURNAL, "flush", adoption->policy[1], sizeof(adoption->policy[1]));
	if (kb_restart_parse(&adoption->broker, adoption->lock) && adoption->id[0])
		return KB_OK;
	return kb_fail(EBADMSG, "see A BROKER WITH TOPICS in kbroker-cluster(8)", "%s/" KB_ADOPT_JOURNAL " is corrupt",
		       daemon);
}

/** kb_adoption_free() - free @adoption, and unlock its journal */
void kb_adoption_free(struct kb_adoption *adoption)
{
	kb_restart_free(&adoption->broker);
	if (adoption->lock)
		fclose(adoption->lock);
}
