/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Recognizes common file formats that users supply by mistake instead of a PEM certificate or private key. */
#ifndef KBROKER_COMMON_FORMATS_H
#define KBROKER_COMMON_FORMATS_H

#include <stdbool.h>
#include <stddef.h>

/**
 * kt_format_explain() - describe the format of an unusable file, and how to convert it
 * @data: its contents; a NUL follows them
 * @size: their length
 * @key: a private key was expected, not a certificate
 *
 * Return: text that begins with a colon, for the caller to append to its error message; or "".
 */
const char *kt_format_explain(const unsigned char *data, size_t size, bool key);

#endif /* KBROKER_COMMON_FORMATS_H */
