/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads the log that machine/console.c writes into the data directory. */
#ifndef KBROKER_SERVE_LOGS_H
#define KBROKER_SERVE_LOGS_H

/** ks_logs_read() - return the last @lines of the log in @dir, to be freed; or NULL (reported) */
char *ks_logs_read(const char *dir, int lines);

#endif /* KBROKER_SERVE_LOGS_H */
