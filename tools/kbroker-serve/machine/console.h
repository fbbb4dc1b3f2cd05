/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The kernel's messages. All go to DATA/kernel.log, and the last ones explain a crash. */
#ifndef KBROKER_SERVE_CONSOLE_H
#define KBROKER_SERVE_CONSOLE_H

#include <stdbool.h>
#include <stddef.h>

#define KS_LINE_MAX	1200
#define KS_LAST_LINES	4

/**
 * struct ks_console - the reader of the messages
 * @dir: the data directory
 * @log: the log, or -1
 * @logged: the bytes in it
 * @line: the incomplete line
 * @len: its length
 * @last: the latest lines, as a ring
 * @kept: the number of lines that have gone into @last
 * @has_booted: process 1 has begun
 * @has_halted: QEMU has stopped the guest for good, but does not end
 * @has_panicked: the kernel has said why it ends, and only its stack follows
 */
struct ks_console {
	int dir;
	int log;
	size_t logged;
	char line[KS_LINE_MAX];
	size_t len;
	char last[KS_LAST_LINES][KS_LINE_MAX];
	size_t kept;
	bool has_booted;
	bool has_halted;
	bool has_panicked;
};

void ks_console_open(struct ks_console *console, int dir);
/** ks_console_read() - take what @fd has; returns false if that was nothing */
bool ks_console_read(struct ks_console *console, int fd);
/** ks_console_print_last() - show the user what the kernel said before it ended */
void ks_console_print_last(const struct ks_console *console);

#endif /* KBROKER_SERVE_CONSOLE_H */
