/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Input that may be UTF-16 with a byte order mark, as PowerShell saves it. iconv() converts it. */
#ifndef KBROKER_TOOL_CLI_UTF16_H
#define KBROKER_TOOL_CLI_UTF16_H

#include <iconv.h>
#include <stddef.h>

#define KB_UTF16_TRUNCATED "the UTF-16 input is truncated"

/** kb_utf16_is_marked() - does @text begin with the byte order mark of UTF-16? */
bool kb_utf16_is_marked(const char *text, size_t len);

/** kb_utf16_open() - begin a text, which iconv_close() ends; NULL, or an error message */
const char *kb_utf16_open(iconv_t *converter);

/**
 * kb_utf16_convert() - convert the next bytes of that text to UTF-8
 * @len: their number; gets the number of those at the end that were not converted, because they
 *	are a part of a character, or because of an error
 * @result: gets the UTF-8 up to there and a NUL, to be freed even after an error
 * @result_len: gets its length
 *
 * Return: NULL, or an error message.
 */
const char *kb_utf16_convert(iconv_t converter, const char *text, size_t *len, char **result,
			     size_t *result_len);

/**
 * kb_to_utf8() - copy a whole text in UTF-8 or UTF-16, as UTF-8 without a byte order mark
 * @len: its length; gets that of the copy
 * @why: gets an error message, or NULL
 *
 * Return: the copy with a NUL behind it, to be freed even after an error.
 */
char *kb_to_utf8(const char *text, size_t *len, const char **why);

#endif /* KBROKER_TOOL_CLI_UTF16_H */
