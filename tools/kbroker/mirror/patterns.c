// SPDX-License-Identifier: GPL-2.0-only
/* Patterns of the shell, for builds without transfer/catalog.c */
#include <fnmatch.h>

#include "kbroker.h"
#include "transfer/catalog.h"

__attribute__((weak)) bool kb_name_matches(const char *pattern, const char *name)
{
	return !fnmatch(pattern, name, 0);
}

__attribute__((weak)) int kb_check_pattern(const char *pattern)
{
	return pattern[0] == '^' ? kb_usage("'%s' is no pattern of the shell", pattern) : KB_OK;
}
