/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads a whole file of limited size, which may also be a pipe. */
#ifndef KBROKER_COMMON_FILE_H
#define KBROKER_COMMON_FILE_H

#include <stdio.h>

/**
 * kt_stream_read() - read @file to its end
 * @max: the most bytes that it may have
 * @size: gets their number
 *
 * Return: @max + 1 bytes, with zeros after the contents, to be freed; or NULL with errno, which is
 * EFBIG if the file is too large.
 */
char *kt_stream_read(FILE *file, size_t max, size_t *size);
/** kt_file_read() - like kt_stream_read(), for the file at @path */
char *kt_file_read(const char *path, size_t max, size_t *size);

/**
 * kt_text_file_read() - read a file of UTF-8 as a string, without its byte order mark
 * @why: after an error, gets the words that follow "cannot read PATH: "
 *
 * Return: like kt_file_read(); errno is EILSEQ if the file has a NUL, which would cut it short.
 */
char *kt_text_file_read(const char *path, size_t max, const char **why);

#endif /* KBROKER_COMMON_FILE_H */
