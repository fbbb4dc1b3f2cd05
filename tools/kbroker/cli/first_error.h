/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The cause of the command's failure, which error.c keeps. */
#ifndef KBROKER_TOOL_FIRST_ERROR_H
#define KBROKER_TOOL_FIRST_ERROR_H

#include <stdbool.h>

/** kb_first_error() - the first error that this thread has reported, with its hint; or "" */
const char *kb_first_error(void);
/** kb_first_errno() - the positive errno of that error, or 0 */
int kb_first_errno(void);
/** kb_errors_mute() - stop printing this thread's errors and forget its first one, or go on */
void kb_errors_mute(bool mute);

#endif /* KBROKER_TOOL_FIRST_ERROR_H */
