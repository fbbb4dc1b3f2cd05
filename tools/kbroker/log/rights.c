// SPDX-License-Identifier: GPL-2.0-or-later
/* Checks a standalone broker's hidden files; see rights.h. */
#include <errno.h>
#include <regex.h>
#include <stdlib.h>
#include <string.h>

#include "codec/auth/acl.h"
#include "codec/auth/scram.h"
#include "codec/crc32c.h"
#include "kbroker.h"
#include "log/dir.h"
#include "log/rights.h"

#define BASE64		"[-_A-Za-z0-9]"
#define USERS_HEAD	"^1\ndecoy " BASE64 "{43}\n"
#define KEYS(len)	" [1-9][0-9]{0,8} " BASE64 "+ " BASE64 "{" #len "} " BASE64 "{" #len "} "
#define USERS_LINE	"^SCRAM-SHA-(256" KEYS(43) "|512" KEYS(86) ")"

const char *const kb_rights_files[KB_RIGHTS_FILES] = { ".acls", ".users", ".entries" };
const char *const kb_rights_marks[KB_RIGHTS_FILES] = {
	"acls.required", "users.required", "entries.required",
};

size_t kb_rights_sift_users(char *text, size_t len)
{
	char *line, *end, *to = text;
	regex_t head, user;
	regmatch_t match;
	bool good;

	if (regcomp(&head, USERS_HEAD, REG_EXTENDED) || regcomp(&user, USERS_LINE, REG_EXTENDED))
		abort();
	if (!regexec(&head, text, 1, &match, 0))
		to += match.rm_eo;
	for (line = to; to > text && (end = memchr(line, '\n', text + len - line)); line = end) {
		*end = '\0';
		good = line == end ||
		       (!regexec(&user, line, 1, &match, 0) &&
			kbr_scram_is_name(line + match.rm_eo, end - line - match.rm_eo));
		*end++ = '\n';
		if (good)
			to = (char *)memmove(to, line, end - line) + (end - line);
	}
	regfree(&head);
	regfree(&user);
	return to - text;
}

/* Each line that is not empty has a name, a tab and a value. */
static bool has_only_entries(const char *line)
{
	const char *end;

	for (; (end = strchr(line, '\n')); line = end + 1)
		if (end > line && !memchr(line, '\t', end - line))
			return false;
	return !*line;
}

static bool is_well_formed(enum kb_rights_file which, char *text, size_t len)
{
	char head[sizeof("2\n01234567\n")];
	const size_t skip = sizeof(head) - 1;
	struct kbr_acl_table *table;

	if (which == KB_RIGHTS_USERS)
		return len && kb_rights_sift_users(text, len) == len;
	if (which == KB_RIGHTS_ACLS) {
		if (kbr_acl_table_parse(text, len, KBR_ACLS_MAX, &table))
			return false;
		kbr_acl_table_free(table);
		return true;
	}
	if (!strncmp(text, "1\n", 2))
		return strlen(text) == len && has_only_entries(text + 2);
	if (len < skip)
		return false;
	snprintf(head, sizeof(head), "2\n%08x\n", kbr_crc32c(0, text + skip, len - skip));
	return !memcmp(text, head, skip);
}

/* Return: the mark's serial number; 0 if it is missing, empty or damaged. */
static uint32_t read_mark(const char *dir, const char *name, uint32_t *crc)
{
	size_t len;
	char *mark = kb_file_read_in(dir, name, &len);
	uint32_t serial = 0;

	if (mark && len == 12 && (kb_be(mark, 4) ^ kb_be(mark + 4, 4)) == ~kb_be(mark + 8, 4)) {
		*crc = (uint32_t)kb_be(mark, 4);
		serial = (uint32_t)kb_be(mark + 4, 4);
	}
	free(mark);
	return serial;
}

/* Any file fits without the first mark, and also without the second unless @strict. */
static bool fits_marks(const char *dir, enum kb_rights_file which, uint32_t crc, bool strict)
{
	char *name = kb_asprintf("%s.tmp", kb_rights_files[which]);
	uint32_t sums[2] = { 0 };
	uint32_t first = read_mark(dir, kb_rights_marks[which], &sums[0]);
	uint32_t second = read_mark(dir, name, &sums[1]);

	free(name);
	return !first || !(second || strict) || crc == sums[second > first];
}

int kb_rights_check(const char *dir, enum kb_rights_file which, bool strict)
{
	size_t len;
	char *text = kb_file_read_in(dir, kb_rights_files[which], &len);
	int err = text ? 0 : errno;

	if (err)
		return err != ENOENT || kb_file_exists(dir, kb_rights_marks[which]) ? err : 0;
	if (!is_well_formed(which, text, len))
		err = EBADMSG;
	else if (!fits_marks(dir, which, kbr_crc32c(0, text, len), strict))
		err = ESTALE;
	explicit_bzero(text, len);
	free(text);
	return err;
}
