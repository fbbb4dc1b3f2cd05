// SPDX-License-Identifier: GPL-2.0-or-later
/* Reads whole files; see file.h. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "file.h"
#include "text.h"

char *kt_stream_read(FILE *file, size_t max, size_t *size)
{
	char *data = calloc(1, max + 1);
	int err;

	if (!data)
		return NULL;
	*size = fread(data, 1, max + 1, file);
	err = ferror(file) ? errno : *size > max ? EFBIG : 0;
	if (!err)
		return data;
	free(data);
	errno = err;
	return NULL;
}

char *kt_file_read(const char *path, size_t max, size_t *size)
{
	FILE *file = fopen(path, "re");
	char *data;
	int err;

	if (!file)
		return NULL;
	data = kt_stream_read(file, max, size);
	err = errno;
	fclose(file);
	errno = err;
	return data;
}

char *kt_text_file_read(const char *path, size_t max, const char **why)
{
	size_t size;
	char *text = kt_file_read(path, max, &size);

	if (!text) {
		*why = strerror(errno);
		return NULL;
	}
	if (strlen(text) == size) {
		kt_bom_remove(text, size);
		return text;
	}
	explicit_bzero(text, size);
	free(text);
	*why = "it " KT_NOT_UTF8;
	errno = EILSEQ;
	return NULL;
}
