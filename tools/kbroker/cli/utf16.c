// SPDX-License-Identifier: GPL-2.0-or-later
/* UTF-16 input; see utf16.h. */
#include <errno.h>
#include <string.h>

#include "cli/utf16.h"
#include "common/text.h"
#include "kbroker.h"

bool kb_utf16_is_marked(const char *text, size_t len)
{
	return len >= 2 && (!memcmp(text, "\xff\xfe", 2) || !memcmp(text, "\xfe\xff", 2));
}

const char *kb_utf16_open(iconv_t *converter)
{
	iconv_t opened = iconv_open("UTF-8", "UTF-16");

	if (opened == (iconv_t)-1)
		return "the C library lacks its gconv module for UTF-16; save the input as UTF-8";
	*converter = opened;
	return NULL;
}

const char *kb_utf16_convert(iconv_t converter, const char *text, size_t *len, char **result,
			     size_t *result_len)
{
	/* Two bytes become at most three. */
	size_t room = *len + *len / 2;
	char *from = (char *)text, *to = *result = kb_alloc(room + 1);
	bool good = iconv(converter, &from, len, &to, &room) != (size_t)-1 || errno == EINVAL;

	*to = '\0';
	*result_len = (size_t)(to - *result);
	return good ? NULL : "the input is not valid UTF-16";
}

char *kb_to_utf8(const char *text, size_t *len, const char **why)
{
	bool is_wide = kb_utf16_is_marked(text, *len);
	size_t left = *len;
	iconv_t converter;
	char *copy;

	*why = is_wide ? kb_utf16_open(&converter) : NULL;
	if (!is_wide || *why) {
		copy = memcpy(kb_alloc(*len + 1), text, *len);
		*len = kt_bom_remove(copy, *len);
		return copy;
	}
	*why = kb_utf16_convert(converter, text, &left, &copy, len) ?:
	       left ? KB_UTF16_TRUNCATED : NULL;
	iconv_close(converter);
	return copy;
}
