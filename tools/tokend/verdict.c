// SPDX-License-Identifier: GPL-2.0-or-later
/* The result of a token's checks; see verdict.h. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "verdict.h"

bool kt_refuse(struct kt_verdict *verdict, const char *reason, const char *fmt, ...)
{
	va_list ap;

	verdict->reason = reason;
	verdict->wants_keys = false;
	verdict->lacks_key = false;
	va_start(ap, fmt);
	vsnprintf(verdict->detail, sizeof(verdict->detail), fmt, ap);
	va_end(ap);
	return false;
}

void kt_refuse_add(struct kt_verdict *verdict, size_t n, const char *word)
{
	size_t len = strlen(verdict->detail);

	snprintf(verdict->detail + len, sizeof(verdict->detail) - len, n ? ", '%s'" : "'%s'", word);
}
