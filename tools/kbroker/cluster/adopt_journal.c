// SPDX-License-Identifier: GPL-2.0-only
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
		ret = kb_fail(EBUSY, "wait until it has ended", "another 'kbroker cluster init' is running");
	free(path);
	return ret;
}

static void print_listener(FILE *out, const void *data, size_t len)
{
	char *text = kb_alloc(KBR_BASE64_LEN(len) + 1);

	kbr_base64_print(data, len, text);
	fprintf(out, "listener=%s\n", text);
	free(text);
}

/** kb_adopt_journal_write() - store @adoption durably in the daemon's directory @daemon, and lock it */
int kb_adopt_journal_write(const char *daemon, struct kb_adoption *adoption)
{
	const struct kb_restart *broker = &adoption->broker;
	size_t size, i;
	char *text;
	FILE *out = open_memstream(&text, &size);
	int ret;

	if (!out)
		return kb_fail_errno(errno, KB_ADOPT_FAILS);
	fprintf(out, "name=%s\ndir=%s\nid=%s\ncleanup=%s\nflush=%s\n", broker->name, broker->dir, adoption->id,
		adoption->policy[0], adoption->policy[1]);
	for (i = 0; i < broker->listener_count; i++)
		print_listener(out, broker->listeners[i].data, broker->listeners[i].len);
	for (i = 0; i < broker->mount_count; i++)
		fprintf(out, "mount=%s\n", broker->mounts[i]);
	ret = fclose(out) ? kb_fail_errno(errno, KB_ADOPT_FAILS) :
	      kb_daemon_file_write(daemon, KB_ADOPT_JOURNAL ".new", text) ?:
	      kb_daemon_file_rename(daemon, KB_ADOPT_JOURNAL ".new", KB_ADOPT_JOURNAL) ?: lock(daemon, adoption);
	free(text);
	return ret;
}

static bool parse_listener(struct kb_restart *broker, const char *text)
{
	size_t len = strlen(text) * 6 / 8, at = broker->listener_count++;

	broker->listeners = kb_realloc(broker->listeners, broker->listener_count * sizeof(*broker->listeners));
	broker->listeners[at].data = kb_alloc(len + 1);
	broker->listeners[at].len = len;
	return kbr_base64_parse(text, broker->listeners[at].data, len);
}

/** kb_adopt_journal_read() - lock the journal in the daemon's directory @daemon, and fill @adoption from it */
int kb_adopt_journal_read(const char *daemon, struct kb_adoption *adoption)
{
	struct kb_restart *broker = &adoption->broker;
	char *line = NULL;
	size_t room = 0;
	bool good;

	if (lock(daemon, adoption))
		return KB_REFUSED;
	kb_read_key(daemon, KB_ADOPT_JOURNAL, "name", broker->name, sizeof(broker->name));
	kb_read_key(daemon, KB_ADOPT_JOURNAL, "dir", broker->dir, sizeof(broker->dir));
	kb_read_key(daemon, KB_ADOPT_JOURNAL, "id", adoption->id, sizeof(adoption->id));
	kb_read_key(daemon, KB_ADOPT_JOURNAL, "cleanup", adoption->policy[0], sizeof(adoption->policy[0]));
	kb_read_key(daemon, KB_ADOPT_JOURNAL, "flush", adoption->policy[1], sizeof(adoption->policy[1]));
	good = broker->name[0] && broker->dir[0] && adoption->id[0];
	while (good && getline(&line, &room, adoption->lock) > 0) {
		line[strcspn(line, "\n")] = '\0';
		if (!strncmp(line, "listener=", 9)) {
			good = parse_listener(broker, line + 9);
		} else if (!strncmp(line, "mount=", 6)) {
			broker->mounts = kb_realloc(broker->mounts, (broker->mount_count + 1) * sizeof(char *));
			broker->mounts[broker->mount_count++] = kb_strdup(line + 6);
		}
	}
	free(line);
	if (good)
		return KB_OK;
	return kb_fail(EBADMSG, "see A BROKER WITH TOPICS in kbroker-cluster(8)", "%s/" KB_ADOPT_JOURNAL " is damaged",
		       daemon);
}

/** kb_adoption_free() - free @adoption, and unlock its journal */
void kb_adoption_free(struct kb_adoption *adoption)
{
	kb_restart_free(&adoption->broker);
	if (adoption->lock)
		fclose(adoption->lock);
}
