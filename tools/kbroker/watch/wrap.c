// SPDX-License-Identifier: GPL-2.0-or-later
/* Text that fits into a terminal; see wrap.h. Widths are counted in bytes, which are never fewer than the columns. */
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "watch/wrap.h"

/* the number of bytes of @text, which is longer than @room, that stay on this line */
static size_t first_line(const char *text, size_t room)
{
	const char *space = memrchr(text, ' ', room + 1);

	if (space)
		return (size_t)(space - text);
	/* A word that is longer than the line is cut between two characters of UTF-8. */
	while (room > 1 && (text[room] & 0xc0) == 0x80)
		room--;
	return room;
}

void kb_wrap_text(const char *text, size_t at, size_t indent, size_t columns)
{
	size_t len;

	for (; strlen(text) > columns - at; at = indent) {
		len = first_line(text, columns - at);
		printf("%.*s\n%*s", (int)len, text, (int)indent, "");
		text += len + (text[len] == ' ');
	}
	puts(text);
}

static size_t shell_word_len(const char *text)
{
	bool quoted = false;
	size_t len;

	for (len = 0; text[len] && (quoted || text[len] != ' '); len++)
		quoted ^= text[len] == '\'';
	return len;
}

void kb_wrap_command(const char *text, size_t columns)
{
	size_t at = (size_t)printf("    ");
	bool quoted = false;

	/* Each line keeps two columns for its continuation. */
	for (; *text; text++) {
		if (*text == ' ' && !quoted && at + 1 + shell_word_len(text + 1) + 2 > columns) {
			fputs(" \\\n", stdout);
			at = (size_t)printf("     ");
		} else if (at + 1 + 2 > columns) {
			/* An indent would divide the word, and a backslash within quotes would be a part of it. */
			fputs(quoted ? "'\\\n'" : "\\\n", stdout);
			at = quoted;
		}
		quoted ^= *text == '\'';
		putchar(*text);
		at++;
	}
	putchar('\n');
}

void kb_draft_begin(struct kb_draft *draft)
{
	/* glibc's standard streams are variables */
	draft->outer = stdout;
	stdout = open_memstream(&draft->text, &draft->len);
	if (!stdout)
		abort();
}

size_t kb_draft_end(struct kb_draft *draft)
{
	size_t lines = 0, i;

	if (fclose(stdout))
		abort();
	stdout = draft->outer;
	for (i = 0; i < draft->len; i++)
		lines += draft->text[i] == '\n';
	return lines;
}
