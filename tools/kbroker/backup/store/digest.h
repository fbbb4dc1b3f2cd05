/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The checksums of objects and of requests to S3, and their text. */
#ifndef KBROKER_TOOL_BACKUP_STORE_DIGEST_H
#define KBROKER_TOOL_BACKUP_STORE_DIGEST_H

#include <stddef.h>
#include <stdint.h>

#define KB_DIGEST_LEN		32
#define KB_MD5_LEN	16
#define KB_DIGEST_TEXT_SIZE	(2 * KB_DIGEST_LEN + 1)

/** kb_digest() - compute the SHA-256 of @data */
void kb_digest(const void *data, size_t len, uint8_t digest[KB_DIGEST_LEN]);
/** kb_digest_md5() - compute the MD5 that S3 wants with an upload */
void kb_digest_md5(const void *data, size_t len, uint8_t digest[KB_MD5_LEN]);
/** kb_hex_print() - write 2 * @len digits and a NUL; returns @text */
char *kb_hex_print(const void *data, size_t len, char *text);

#endif /* KBROKER_TOOL_BACKUP_STORE_DIGEST_H */
