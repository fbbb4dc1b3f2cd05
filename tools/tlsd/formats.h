/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Recognizes what people give in the place of a certificate or a private key in PEM form. */
#ifndef KBROKER_TLSD_FORMATS_H
#define KBROKER_TLSD_FORMATS_H

#include <stdbool.h>
#include <stddef.h>

/**
 * kt_format_explain() - what a file is that could not be used, and how to convert it
 * @data: its contents; a NUL follows them
 * @size: their length
 * @key: a private key was expected, not a certificate
 *
 * Return: the rest of a sentence, from its colon on; or "".
 */
const char *kt_format_explain(const unsigned char *data, size_t size, bool key);

#endif /* KBROKER_TLSD_FORMATS_H */
