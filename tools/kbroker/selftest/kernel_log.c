// SPDX-License-Identifier: GPL-2.0-or-later
/* Watching the kernel's log and its taint. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <syslog.h>
#include <unistd.h>

#include "selftest/selftest.h"

/* Words of the first line of a report. A kernel that has the taint already shows a bug only by these. */
static const char *const bug_words[] = {
	"WARNING:", "BUG:", "BUG at", "Oops", "general protection fault", "Unable to handle kernel", "UBSAN:",
	"blocked for more than", "detected stall", "refcount_t:",
};

static unsigned long read_taint(void)
{
	FILE *file = fopen("/proc/sys/kernel/tainted", "re");
	unsigned long taint;

	if (!file || fscanf(file, "%lu", &taint) != 1)
		taint = 0;
	if (file)
		fclose(file);
	return taint;
}

/** kb_test_log_open() - begin to watch; what has happened before does not count */
void kb_test_log_open(struct kb_test *test)
{
	test->taint = read_taint();
	test->kmsg = open("/dev/kmsg", O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	if (test->kmsg < 0 || lseek(test->kmsg, 0, SEEK_END) < 0)
		test->kmsg = -errno;
}

static void show(struct kb_test *test, const char *line)
{
	if (test->log_count < KB_TEST_LOG_MAX)
		test->log[test->log_count++] = kb_strdup(line);
}

/* Keeps a line that is worth showing; true if it fails the test. */
static bool take_line(struct kb_test *test, int level, const char *line)
{
	const char *broker = strstr(line, KB_TEST_BROKER);
	bool ours = broker && strstr(broker, test->id), bug = false;
	size_t i;

	if (level > LOG_WARNING)
		return false;
	for (i = 0; i < ARRAY_SIZE(bug_words); i++)
		bug |= !!strstr(line, bug_words[i]);
	if (bug || ours || level <= LOG_ERR)
		show(test, line);
	return bug || (ours && level <= LOG_ERR);
}

/** kb_test_log_complaint() - the first complaint of the kernel since the last call, to be freed; or NULL */
char *kb_test_log_complaint(struct kb_test *test)
{
	unsigned long taint = read_taint(), added = taint & ~test->taint;
	char record[8192], *complaint = NULL, *line;
	ssize_t len;

	/* Each read returns "PRIORITY,...;LINE\n", and perhaps more lines about a device. */
	while (test->kmsg >= 0 && (len = read(test->kmsg, record, sizeof(record) - 1))) {
		if (len < 0 && errno != EPIPE)
			break;
		if (len < 0) {
			show(test, "(some lines were overwritten before the test could read them)");
			continue;
		}
		record[len] = '\0';
		record[strcspn(record, "\n")] = '\0';
		line = strchr(record, ';');
		if (line && take_line(test, LOG_PRI(atoi(record)), line + 1) && !complaint)
			complaint = kb_asprintf("the kernel has logged \"%s\"", line + 1);
	}
	if (added && !complaint)
		complaint = kb_asprintf("the kernel's taint has changed from %lu to %lu", test->taint, taint);
	test->taint = taint;
	test->complained |= !!complaint;
	return complaint;
}
