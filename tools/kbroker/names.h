/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Warnings about names in ACLs, users, mappings and quotas. The broker compares them byte for byte, so
 * a pattern, a list or another spelling matches nobody. Such names are valid, and are stored as typed.
 */
#ifndef KBROKER_TOOL_NAMES_H
#define KBROKER_TOOL_NAMES_H

/** kb_warn_name() - of a group, a client id or the like; @what: where it was given */
void kb_warn_name(const char *what, const char *name);
/** kb_warn_user() - the same of a user or the subject of a certificate, without "User:" */
void kb_warn_user(const char *what, const char *name);
/** kb_warn_super_users() - the same of each principal in a value of super.users */
void kb_warn_super_users(const char *value);
/** kb_warn_unmatched() - the warning itself */
void kb_warn_unmatched(const char *what, const char *name, const char *why);
/** kb_name_doubt() - why @name hardly is what was meant; NULL if nothing speaks against it */
const char *kb_name_doubt(const char *name);

#endif /* KBROKER_TOOL_NAMES_H */
