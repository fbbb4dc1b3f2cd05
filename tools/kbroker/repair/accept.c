// SPDX-License-Identifier: GPL-2.0-or-later
/* The losses that a repair gives up only if --accept-loss names them. */
#include <stdlib.h>

#include "repair/repair.h"

#define OPTION	"accept-loss"

/* A partition can also be named like its directory. */
static bool names_log(const char *word, const struct kb_log *log)
{
	size_t len = strlen(log->topic);
	char number[16];

	snprintf(number, sizeof(number), "%d", log->partition);
	return !strncmp(word, log->topic, len) && (word[len] == '/' || word[len] == '-') &&
	       !strcmp(word + len + 1, number);
}

static bool names_file(const char *word, enum kb_rights_file which)
{
	return !strcasecmp(word + (*word == '.'), kb_rights_files[which] + 1);
}

bool kb_accepts_log(const struct kb_log *log)
{
	const char *word;
	size_t n;

	for (n = 0; (word = kb_opt_nth(OPTION, n)); n++)
		if (names_log(word, log))
			return true;
	return false;
}

bool kb_accepts_file(enum kb_rights_file which)
{
	const char *word;
	size_t n;

	for (n = 0; (word = kb_opt_nth(OPTION, n)); n++)
		if (names_file(word, which))
			return true;
	return false;
}

int kb_accept_check(const struct kb_repair *r)
{
	const char *word;
	size_t n, i;

	for (n = 0; (word = kb_opt_nth(OPTION, n)); n++) {
		bool known = false;

		for (i = 0; i < KB_RIGHTS_FILES; i++)
			known |= names_file(word, i);
		for (i = 0; i < r->inv.count; i++)
			known |= names_log(word, &r->inv.logs[i]);
		if (!known)
			return kb_usage("--" OPTION " %s: expected %s, or a TOPIC/PARTITION in %s",
					word, "acls, users, entries", r->inv.path);
	}
	return KB_OK;
}
