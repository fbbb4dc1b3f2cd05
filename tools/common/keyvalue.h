/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads the lines KEY=VALUE of the files that kbroker writes, such as daemon.conf and
 * meta.properties. The first "=" ends the key, and a line that begins with "#" is a comment. Spaces
 * around the key and the value do not count, nor does a byte order mark.
 *
 * Unlike in Java's properties, there are no escapes and no quotes: paths are stored as they are,
 * and the key "cluster\.id" of a standalone broker must not be read as "cluster.id".
 */
#ifndef KBROKER_COMMON_KEYVALUE_H
#define KBROKER_COMMON_KEYVALUE_H

#include <stdio.h>

/**
 * struct kt_keyvalue - one line
 * @key: its key; without @value, the whole line
 * @value: its value; NULL for a comment, and for a line without "="
 * @number: its number, from 1
 * @flaw: why it is not a line of text, as words that follow "the line"; or NULL
 */
struct kt_keyvalue {
	char *key;
	char *value;
	unsigned int number;
	const char *flaw;
};

/** kt_keyvalue_split() - split @line in place, which sets only the key and the value */
struct kt_keyvalue kt_keyvalue_split(char *line);

/**
 * kt_keyvalue_read() - pass each line of @file to @visit, until that returns other than 0
 *
 * Return: the last result of @visit. If it is 0 and feof() is false, errno has an error.
 */
int kt_keyvalue_read(FILE *file, int (*visit)(void *arg, const struct kt_keyvalue *line),
		     void *arg);

/** kt_keyvalue_get() - the last value of @key in the file @path, to be freed; or NULL */
char *kt_keyvalue_get(const char *path, const char *key);

#endif /* KBROKER_COMMON_KEYVALUE_H */
