// SPDX-License-Identifier: GPL-2.0-or-later
/* The cluster's secret; see secret.h. */
#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "secret.h"
#include "text.h"

/* Parse a line of hexadecimal digits. Return: 0 or -EINVAL. */
static int parse(const char *digits, unsigned char secret[KBD_SECRET_SIZE])
{
	unsigned int i;

	if (strcspn(digits, "\r\n") != 2 * KBD_SECRET_SIZE)
		return -EINVAL;
	for (i = 0; i < KBD_SECRET_SIZE; i++) {
		char two[3] = { digits[2 * i], digits[2 * i + 1] };

		if (!isxdigit((unsigned char)two[0]) || !isxdigit((unsigned char)two[1]))
			return -EINVAL;
		secret[i] = (unsigned char)strtoul(two, NULL, 16);
	}
	return 0;
}

int kbd_secret_read(const char *path, unsigned char secret[KBD_SECRET_SIZE], char *why, size_t size)
{
	char text[8 * KBD_SECRET_SIZE];
	FILE *file = fopen(path, "re");
	struct stat st;
	bool has_nul;
	size_t len;
	int err;

	if (!file) {
		err = -errno;
		snprintf(why, size, "cannot read %s: %s", path, strerror(-err));
		return err;
	}
	if (fstat(fileno(file), &st) || st.st_mode & 077) {
		fclose(file);
		snprintf(why, size, "%s can be read by other users: change its mode with 'chmod 600'", path);
		return -EPERM;
	}
	len = fread(text, 1, sizeof(text) - 2, file);
	fclose(file);
	has_nul = memchr(text, 0, len);
	err = parse(kt_text_trim(text, len), secret);
	explicit_bzero(text, sizeof(text));
	if (err && has_nul)
		snprintf(why, size, "%s " KT_NOT_UTF8, path);
	else if (err)
		snprintf(why, size, "%s must have %d hexadecimal digits", path, 2 * KBD_SECRET_SIZE);
	return err;
}
