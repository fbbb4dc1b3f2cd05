/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Bytes as text: base64 in the URL alphabet without padding, as Kafka writes UUIDs. */
#ifndef _KBR_BASE_BASE64_H
#define _KBR_BASE_BASE64_H

#include <linux/errno.h>
#include <linux/types.h>

/* Characters for @len bytes, without the NUL */
#define KBR_BASE64_LEN(len)	(((len) * 8 + 5) / 6)
#define KBR_UUID_TEXT_LEN	KBR_BASE64_LEN(16)

/** kbr_base64_print() - write @len bytes as KBR_BASE64_LEN(@len) characters and a NUL */
void kbr_base64_print(const void *data, size_t len, char *text);

/**
 * kbr_base64_parse() - read @len bytes; false if @text has another length or other characters
 *
 * The last character may stand for more bits than are left. The surplus bits are ignored, as in Kafka, because many
 * cluster ids are 22 hand-picked characters in which those bits are not zero.
 */
bool kbr_base64_parse(const char *text, void *data, size_t len);

/** kbr_uuid_print() - the text of @id, with a NUL behind it */
static inline void kbr_uuid_print(const u8 id[16], char text[KBR_UUID_TEXT_LEN + 1])
{
	kbr_base64_print(id, 16, text);
}

/** kbr_uuid_parse() - the id that @text stands for; 0 or -EBADMSG */
static inline int kbr_uuid_parse(const char *text, u8 id[16])
{
	return kbr_base64_parse(text, id, 16) ? 0 : -EBADMSG;
}

#endif /* _KBR_BASE_BASE64_H */
