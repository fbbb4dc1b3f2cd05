/* SPDX-License-Identifier: GPL-2.0-only */
/* The values of a manifest that JSON has no type for: bytes, names that need not be UTF-8, and Unix ids. */
#ifndef KBROKER_TOOL_BACKUP_VALUES_H
#define KBROKER_TOOL_BACKUP_VALUES_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define KB_DIGEST_LEN		32
#define KB_DIGEST_TEXT_SIZE	(2 * KB_DIGEST_LEN + 1)

/** kb_digest() - SHA-256 */
void kb_digest(const void *data, size_t len, uint8_t digest[KB_DIGEST_LEN]);
/** kb_hex_print() - write 2 * @len digits and a NUL; returns @text */
char *kb_hex_print(const void *data, size_t len, char *text);

json_t *kb_value_from_bytes(const void *data, size_t len);
/** kb_value_bytes() - the number of bytes written to @buf; -1 if @value is no bytes, or has more than @room */
int kb_value_bytes(const json_t *value, void *buf, size_t room);

json_t *kb_value_from_text(const char *text);
/** kb_value_text() - a copy to free; NULL if @value is no text, or is longer than @max */
char *kb_value_text(const json_t *value, size_t max);

/** kb_value_number() - is @value an integer from @min to @max? Then it is in *@number */
bool kb_value_number(const json_t *value, int64_t min, int64_t max, int64_t *number);

/** kb_value_from_id() - a uid, or with @group a gid, with its name on this machine */
json_t *kb_value_from_id(uint32_t id, bool group);
bool kb_value_is_id(const json_t *value);
/** kb_value_has_local_name() - does this machine have the name in @value? */
bool kb_value_has_local_name(const json_t *value, bool group);
/** kb_value_local_id() - the id that the name in @value has on this machine; without one, its number */
uint32_t kb_value_local_id(const json_t *value, bool group);

#endif /* KBROKER_TOOL_BACKUP_VALUES_H */
