/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks the hidden files with a standalone broker's ACLs, users and other entries. */
#ifndef KBROKER_TOOL_LOG_RIGHTS_H
#define KBROKER_TOOL_LOG_RIGHTS_H

#include <stdbool.h>
#include <stddef.h>

enum kb_rights_file {
	KB_RIGHTS_ACLS,
	KB_RIGHTS_USERS,
	KB_RIGHTS_ENTRIES,
	KB_RIGHTS_FILES,
};

/* The files, and those that have their checksums */
extern const char *const kb_rights_files[KB_RIGHTS_FILES];
extern const char *const kb_rights_marks[KB_RIGHTS_FILES];

/**
 * kb_rights_check() - would a start take the file @which of @dir?
 * @strict: it must match its mark, even if the second mark is missing
 *
 * Return: 0; ENOENT it is missing; EBADMSG damaged; ESTALE it is well-formed, but not the one that
 * the broker has written last; or the errno of a read.
 */
int kb_rights_check(const char *dir, enum kb_rights_file which, bool strict);
/** kb_rights_sift_users() - drop the malformed lines of .users; the new length, 0 without a head */
size_t kb_rights_sift_users(char *text, size_t len);

#endif /* KBROKER_TOOL_LOG_RIGHTS_H */
