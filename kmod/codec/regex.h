/* SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later */
/*
 * Regular expressions for the names of topics, in RE2's syntax: consumers subscribe to them.
 * ListTransactions uses them for transactional ids.
 *
 * An expression must match a whole name. There is no backtracking: the time for a name is at most
 * its length times the size of the expression. Only "." matches bytes that are
 * not ASCII. Unicode classes (\p{...}) are refused.
 */
#ifndef _KBR_CODEC_REGEX_H
#define _KBR_CODEC_REGEX_H

#include <linux/types.h>

#include "codec/wire.h"

/* Longest expression, bytes */
#define KBR_REGEX_LEN_MAX	4096

struct kbr_regex;

/**
 * kbr_regex_compile() - compile a regular expression
 * @why: out, on error: the reason why the pattern is invalid, or NULL if out of memory
 *
 * Return: release it with kbr_regex_free(); NULL on error.
 */
struct kbr_regex *kbr_regex_compile(const struct kbr_str *pattern, const char **why);
void kbr_regex_free(struct kbr_regex *regex);
/** kbr_regex_match() - does @regex match all of @name? Modifies @regex, so callers must serialise. */
bool kbr_regex_match(struct kbr_regex *regex, const char *name, size_t len);

#endif /* _KBR_CODEC_REGEX_H */
