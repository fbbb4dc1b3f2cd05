// SPDX-License-Identifier: GPL-2.0-or-later
/* Describing a failed run; see fault.h. */
#include <stdarg.h>

#include "transform/fault.h"

bool kb_fault_set(struct kb_fault *fault, enum kb_fault_kind kind, const char *fmt, ...)
{
	va_list ap;

	*fault = (struct kb_fault){ .kind = kind };
	va_start(ap, fmt);
	vsnprintf(fault->why, sizeof(fault->why), fmt, ap);
	va_end(ap);
	return false;
}

bool kb_fault_hint(struct kb_fault *fault, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(fault->hint, sizeof(fault->hint), fmt, ap);
	va_end(ap);
	return false;
}
