/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Removes what editors and URLs add to text. */
#ifndef KBROKER_COMMON_TEXT_H
#define KBROKER_COMMON_TEXT_H

#include <stddef.h>

/* Editors on Windows put this byte order mark before UTF-8. */
#define KT_BOM		"\xef\xbb\xbf"
/* The end of a message about a file or a line that has a NUL */
#define KT_NOT_UTF8	"has a zero byte, as text in UTF-16 does; save the file as UTF-8"

/** kt_bom_len() - the length of the KT_BOM that begins @text, or 0 */
size_t kt_bom_len(const char *text, size_t len);
/** kt_bom_remove() - remove it in place, and put a NUL behind the text; returns the new length */
size_t kt_bom_remove(char *text, size_t len);
/** kt_text_trim() - put a NUL behind @len bytes, and return them without mark and outer spaces */
char *kt_text_trim(char *text, size_t len);

/* These are the characters of isspace(). */
#define KT_SPACES	" \t\n\v\f\r"

/** kt_trim_end() - remove the characters of @set from the end of @text; returns @text */
char *kt_trim_end(char *text, const char *set);
/** kt_trim() - like kt_trim_end(), but return the first character that is not in @set */
char *kt_trim(char *text, const char *set);

/** kt_text_unescape() - decode each %XX of a URL's path in place, except %00; returns @text */
char *kt_text_unescape(char *text);

#endif /* KBROKER_COMMON_TEXT_H */
