/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which of the host's paths a guest can change. The guest's own word does not settle that. */
#ifndef KBROKER_SERVE_SHARES_H
#define KBROKER_SERVE_SHARES_H

#include <stdbool.h>

/** ks_shares_mark() - let other processes see that @dir is shared, while this one runs */
void ks_shares_mark(const char *dir);
/**
 * ks_shares_reach() - whether the way to @path, with all of its links, passes a shared directory
 * @shares: the real paths of shared directories, and a NULL
 * @marked: the directories of ks_shares_mark() count, too
 * @path: a file, which need not exist
 */
bool ks_shares_reach(char **shares, bool marked, const char *path);
/** ks_shares_have() - ks_shares_reach() for the directories that this process has marked */
bool ks_shares_have(const char *path);
/** ks_shares_pin() - allocate the full @path, or the path outside to which its shared links lead */
char *ks_shares_pin(const char *path);

#endif /* KBROKER_SERVE_SHARES_H */
