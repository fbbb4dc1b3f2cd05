/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Text that fits into a terminal. A width of SIZE_MAX leaves each text on one line. */
#ifndef KBROKER_TOOL_WRAP_H
#define KBROKER_TOOL_WRAP_H

#include <stddef.h>
#include <stdio.h>

/* The functions need lines of at least this many characters. */
#define KB_WRAP_COLUMNS_MIN 20

/**
 * kb_wrap_text() - print the rest of a line, broken between words
 * @text: text without control characters
 * @at: characters that the line has already
 * @indent: spaces before each additional line
 * @columns: characters that fit into a line
 */
void kb_wrap_text(const char *text, size_t at, size_t indent, size_t columns);

/**
 * kb_wrap_command() - print an indented command, broken so that a shell still reads the same words
 * @text: the command; only single quotes may enclose spaces
 * @columns: characters that fit into a line
 */
void kb_wrap_command(const char *text, size_t columns);

/**
 * struct kb_draft - output that is held back, so that it can be measured
 * @outer: the previous standard output
 * @text: the output, once the draft has ended; the caller frees it
 * @len: its length
 */
struct kb_draft {
	FILE *outer;
	char *text;
	size_t len;
};

/** kb_draft_begin() - redirect standard output into @draft; drafts can be nested */
void kb_draft_begin(struct kb_draft *draft);
/** kb_draft_end() - restore standard output, and return the number of lines of @draft */
size_t kb_draft_end(struct kb_draft *draft);

#endif /* KBROKER_TOOL_WRAP_H */
