// SPDX-License-Identifier: GPL-2.0-or-later
/* Small lists on the disk, with one entry in each line, in which a start notes what it has set. */
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/keyvalue.h"
#include "guest.h"

char **split_lines(char *text)
{
	struct ks_frame lines = { 0 };

	for (char *line; (line = strsep(&text, "\n"));)
		if (*line)
			ks_word(&lines, "%s", line);
	return ks_words(&lines);
}

bool has_word(char *const words[], const char *word)
{
	while (*words && strcmp(*words, word))
		words++;
	return *words;
}

/* A missing file is an empty list. */
char **notes_read(const char *path)
{
	FILE *file = fopen(path, "re");
	char *text = NULL;
	size_t size;

	if (!file && errno != ENOENT)
		err(1, "cannot read %s", path);
	if (file && getdelim(&text, &size, '\0', file) < 0)
		text = NULL;
	if (file)
		fclose(file);
	return split_lines(text);
}

static bool has_all(char *const words[], char *const others[])
{
	while (*others && has_word(words, *others))
		others++;
	return !*others;
}

/* A broker must start on a full disk, too, so a list that is unchanged is not written. */
void notes_write(const char *path, char *const words[])
{
	char **old = notes_read(path);
	const char *next = TEXT("%s.new", path);
	int fd, dir;

	if (has_all(old, words) && has_all(words, old))
		return;
	fd = open(next, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	while (fd >= 0 && *words && dprintf(fd, "%s\n", *words) > 0)
		words++;
	dir = open(dirname(TEXT("%s", path)), O_RDONLY | O_CLOEXEC);
	if (fd < 0 || *words || fsync(fd) || rename(next, path) || fsync(dir))
		err(1, "cannot write %s", path);
	close(fd);
	close(dir);
}

/* Returns the value of a line KEY=VALUE, or "". It is not freed. */
const char *stored(const char *path, const char *key)
{
	return kt_keyvalue_get(path, key) ?: "";
}
