/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finds the data directory of a broker that may not be running. */
#ifndef KBROKER_SERVE_SEARCH_H
#define KBROKER_SERVE_SEARCH_H

#include <stdbool.h>

/** ks_search() - the directory with a log that --data and --port choose, or NULL (reported) */
const char *ks_search(void);
/** ks_search_temporary() - the directory of the one temporary broker, or NULL (reported) */
const char *ks_search_temporary(void);
/** ks_search_is_running() - whether a broker is running in the directory @path */
bool ks_search_is_running(const char *path);

#endif /* KBROKER_SERVE_SEARCH_H */
