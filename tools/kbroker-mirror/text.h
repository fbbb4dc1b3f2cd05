/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Formatting of text that quotes the remote side, made safe for terminals. The caller frees the results. */
#ifndef KBROKER_MIRROR_TEXT_H
#define KBROKER_MIRROR_TEXT_H

#include <stdarg.h>

#include "kbroker.h"

char *kb_text_format(const char *fmt, va_list ap) kb_printf(1, 0);
/** kb_text_add() - append an item to a list with commas; NULL is the empty list */
void kb_text_add(char **list, const char *fmt, ...) kb_printf(2, 3);

#endif /* KBROKER_MIRROR_TEXT_H */
