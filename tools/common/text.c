// SPDX-License-Identifier: GPL-2.0-or-later
/* Small operations on text; see text.h. */
#include <stdio.h>
#include <string.h>

#include "text.h"

size_t kt_bom_len(const char *text, size_t len)
{
	return len >= strlen(KT_BOM) && !memcmp(text, KT_BOM, strlen(KT_BOM)) ? strlen(KT_BOM) : 0;
}

size_t kt_bom_remove(char *text, size_t len)
{
	size_t mark = kt_bom_len(text, len);

	memmove(text, text + mark, len - mark);
	memset(text + len - mark, 0, mark + 1);
	return len - mark;
}

char *kt_text_trim(char *text, size_t len)
{
	text[len] = '\0';
	return kt_trim(text + kt_bom_len(text, len), KT_SPACES);
}

char *kt_trim_end(char *text, const char *set)
{
	size_t len = strlen(text);

	while (len && strchr(set, text[len - 1]))
		text[--len] = '\0';
	return text;
}

char *kt_trim(char *text, const char *set)
{
	return kt_trim_end(text + strspn(text, set), set);
}

char *kt_text_unescape(char *text)
{
	unsigned char byte;
	char *out = text;

	for (const char *at = text; *at; at++) {
		*out++ = *at;
		if (*at == '%' && strspn(at + 1, "0123456789abcdefABCDEF") >= 2 &&
		    sscanf(at + 1, "%2hhx", &byte) == 1 && byte) {
			out[-1] = (char)byte;
			at += 2;
		}
	}
	*out = '\0';
	return text;
}
