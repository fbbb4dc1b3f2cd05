// SPDX-License-Identifier: GPL-2.0-or-later
/* Formats messages with strings from the remote cluster so that they are safe to print. */
#include <stdlib.h>

#include "text.h"

char *kb_text_format(const char *fmt, va_list ap)
{
	char *text;

	if (vasprintf(&text, fmt, ap) < 0)
		abort();
	return kb_disarm(text);
}

void kb_text_add(char **list, const char *fmt, ...)
{
	char *before = *list, *item;
	va_list ap;

	va_start(ap, fmt);
	item = kb_text_format(fmt, ap);
	va_end(ap);
	*list = kb_asprintf("%s%s%s", before ?: "", before ? ", " : "", item);
	free(before);
	free(item);
}
