// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * Text output: tables, named fields, sizes and times.
 *
 * A terminal gets aligned columns with a bold heading; a pipe gets the same cells
 * separated by tabs, for cut(1) and awk(1).
 */
#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>
#include <wchar.h>

#include "kbroker.h"

/* replaces the beginning of a text that is too long */
#define CUT		"..."
/* texts of this length are never cut */
#define TEXT_MIN	12

/**
 * struct kb_table - a table to be printed
 * @columns: cells of a row
 * @heads: names of the columns; one that begins with '>' is aligned right
 * @cells: all cells so far, row by row
 * @count: cells so far
 * @room: cells allocated
 * @width: characters that fit into a line
 * @spare: heads of columns that may be left out, the least important first; NULL is the last
 */
struct kb_table {
	size_t columns;
	const char *const *heads;
	char **cells;
	size_t count;
	size_t room;
	size_t width;
	const char *const *spare;
};

struct kb_table *kb_table_new(const char *const *heads, size_t columns)
{
	struct kb_table *tab = kb_alloc(sizeof(*tab));

	tab->columns = columns;
	tab->heads = heads;
	tab->width = SIZE_MAX;
	return tab;
}

/**
 * kb_table_fit() - make a table fit into a terminal
 * @tab: table
 * @width: characters of a line
 * @spare: heads of columns that may be left out, the least important first; NULL is the last
 *
 * If the table is still too wide without them, long texts lose their beginnings, since names often
 * differ at the end.
 */
void kb_table_fit(struct kb_table *tab, size_t width, const char *const *spare)
{
	tab->width = width;
	tab->spare = spare;
}

/**
 * kb_disarm() - replace control characters, including those of UTF-8, by question marks
 * @text: text of unknown origin, such as a process's name
 *
 * Keeps such a text from controlling the user's terminal.
 */
char *kb_disarm(char *text)
{
	unsigned char *p = (unsigned char *)text;

	for (; *p; p++) {
		if (*p < 0x20 || *p == 0x7f) {
			*p = '?';
		} else if (*p == 0xc2 && p[1] >= 0x80 && p[1] < 0xa0) {
			p[0] = '?';
			p[1] = '?';
		}
	}
	return text;
}

void kb_table_cell(struct kb_table *tab, const char *fmt, ...)
{
	va_list ap;

	if (tab->count == tab->room) {
		tab->room = tab->room ? tab->room * 2 : 64;
		tab->cells = kb_realloc(tab->cells, tab->room * sizeof(*tab->cells));
	}
	va_start(ap, fmt);
	if (vasprintf(&tab->cells[tab->count], fmt, ap) < 0)
		abort();
	va_end(ap);
	kb_disarm(tab->cells[tab->count++]);
}

/* a dash if @number is negative: not known */
void kb_table_known(struct kb_table *tab, int64_t number)
{
	if (number < 0)
		kb_table_cell(tab, "-");
	else
		kb_table_cell(tab, "%" PRId64, number);
}

/* A terminal gets a time as people read it, a pipe in milliseconds. */
void kb_table_span(struct kb_table *tab, int64_t ms)
{
	char text[24];

	if (kb.out_tty || ms < 0)
		kb_table_cell(tab, "%s", kb_human_span(ms, text));
	else
		kb_table_cell(tab, "%" PRId64, ms);
}

static size_t text_width(const char *s)
{
	size_t n = mbstowcs(NULL, s, 0);

	return n == (size_t)-1 ? strlen(s) : n;
}

/* the last @count characters of @text */
static const char *text_tail(const char *text, size_t count)
{
	size_t have = text_width(text);
	int bytes;

	for (; have > count && *text; have--) {
		bytes = mblen(text, MB_CUR_MAX);
		text += bytes > 0 ? bytes : 1;
	}
	return text;
}

static void print_cell(const char *text, size_t width, bool right, bool last)
{
	size_t have = text_width(text);
	size_t pad = width > have ? width - have : 0;

	if (right)
		printf("%*s%s", (int)pad, "", text);
	else if (have > width)
		printf(CUT "%s", text_tail(text, width - strlen(CUT)));
	else if (last)
		fputs(text, stdout);
	else
		printf("%s%*s", text, (int)pad, "");
	if (!last)
		fputs("  ", stdout);
}

static const char *head_text(const char *head)
{
	return head[0] == '>' ? head + 1 : head;
}

/* Columns that do not fit into the terminal get the width 0. */
static void fit(const struct kb_table *tab, size_t *widths)
{
	const char *const *spare = tab->spare;
	size_t total = 0, col;

	for (col = 0; col < tab->columns; col++)
		total += widths[col] + (col ? 2 : 0);
	for (; total > tab->width && spare && *spare; spare++) {
		for (col = 1; strcmp(head_text(tab->heads[col]), *spare); )
			col++;
		total -= widths[col] + 2;
		widths[col] = 0;
	}
	for (; total > tab->width; total--) {
		size_t widest = 0;

		for (col = 1; col < tab->columns; col++)
			if (tab->heads[col][0] != '>' && widths[col] > widths[widest])
				widest = col;
		if (widths[widest] <= TEXT_MIN)
			break;
		widths[widest]--;
	}
}

static void print_column(const struct kb_table *tab, const size_t *widths, size_t col, const char *text)
{
	if (!kb.out_tty)
		printf("%s%s", col ? "\t" : "", text);
	else if (widths[col])
		print_cell(text, widths[col], tab->heads[col][0] == '>', col == tab->columns - 1);
}

/**
 * kb_table_print() - print and free a table
 * @tab: table
 *
 * Return: KB_OK, or KB_REFUSED if standard output takes no more.
 */
int kb_table_print(struct kb_table *tab)
{
	size_t *widths = kb_alloc(tab->columns * sizeof(*widths));
	size_t i, col;

	for (col = 0; col < tab->columns; col++)
		widths[col] = text_width(head_text(tab->heads[col]));
	for (i = 0; i < tab->count; i++) {
		size_t n = text_width(tab->cells[i]);

		if (n > widths[i % tab->columns])
			widths[i % tab->columns] = n;
	}
	fit(tab, widths);
	fputs(kb_color(KB_BOLD), stdout);
	for (col = 0; col < tab->columns; col++)
		print_column(tab, widths, col, head_text(tab->heads[col]));
	printf("%s\n", kb_color(KB_RESET));
	for (i = 0; i < tab->count; i++) {
		col = i % tab->columns;
		print_column(tab, widths, col, tab->cells[i]);
		if (col == tab->columns - 1)
			putchar('\n');
	}
	free(widths);
	kb_table_free(tab);
	return kb_out_check();
}

void kb_table_free(struct kb_table *tab)
{
	size_t i;

	for (i = 0; i < tab->count; i++)
		free(tab->cells[i]);
	free(tab->cells);
	free(tab);
}

/**
 * kb_field() - one "name: value" line of a description
 * @name: name
 * @fmt: value
 */
void kb_field(const char *name, const char *fmt, ...)
{
	char *text, *shown;
	va_list ap;

	if (kb.out_tty)
		printf("  %s%-16s%s ", kb_color(KB_DIM), name, kb_color(KB_RESET));
	else
		printf("%s\t", name);
	va_start(ap, fmt);
	if (vasprintf(&text, fmt, ap) < 0)
		abort();
	va_end(ap);
	shown = kb_advice(text);
	puts(kb_disarm(shown));
	free(shown);
	free(text);
}

/**
 * kb_section() - print a heading
 * @fmt: heading
 */
void kb_section(const char *fmt, ...)
{
	char *text;
	va_list ap;

	va_start(ap, fmt);
	if (vasprintf(&text, fmt, ap) < 0)
		abort();
	va_end(ap);
	printf("%s%s%s\n", kb_color(KB_BOLD), kb_disarm(text), kb_color(KB_RESET));
	free(text);
}

/**
 * kb_prose() - the stream for sentences that accompany a table
 *
 * A terminal shows them with the table. Scripts parse a pipe, so they go to standard error then.
 */
FILE *kb_prose(void)
{
	if (kb.out_tty)
		return stdout;
	/* Keep the order if both streams go to one file. */
	fflush(stdout);
	return stderr;
}

/**
 * kb_color() - @code if standard output is in colour, else ""
 * @code: KB_BOLD and the like
 */
const char *kb_color(const char *code)
{
	return kb.color ? code : "";
}

/**
 * kb_host_port() - "HOST:PORT", with brackets around an IPv6 address
 * @buf: result
 * @size: its size
 * @host: name or address
 * @port: port
 */
const char *kb_host_port(char *buf, size_t size, const char *host, int64_t port)
{
	snprintf(buf, size, strchr(host, ':') ? "[%s]:%" PRId64 : "%s:%" PRId64, host, port);
	return buf;
}

const char *kb_human_bytes(uint64_t bytes, char buf[16])
{
	static const char units[] = "BKMGTPE";
	double val = (double)bytes;
	unsigned int unit = 0;

	while (val >= 1024 && unit < sizeof(units) - 2) {
		val /= 1024;
		unit++;
	}
	if (!unit)
		snprintf(buf, 16, "%" PRIu64 " B", bytes);
	else
		snprintf(buf, 16, "%.1f %ciB", val, units[unit]);
	return buf;
}

/**
 * kb_human_time() - a timestamp in UTC, to the millisecond
 * @ms: since the epoch; negative is "-"
 * @buf: room for it
 */
const char *kb_human_time(int64_t ms, char buf[40])
{
	time_t sec = ms / 1000;
	struct tm tm;
	size_t n;

	if (ms < 0 || !gmtime_r(&sec, &tm)) {
		strcpy(buf, "-");
		return buf;
	}
	n = strftime(buf, 32, "%Y-%m-%dT%H:%M:%S", &tm);
	snprintf(buf + n, 40 - n, ".%03dZ", (int)(ms % 1000));
	return buf;
}

const char *kb_human_span(int64_t ms, char buf[24])
{
	if (ms < 0)
		strcpy(buf, "-");
	else if (ms < 1000)
		snprintf(buf, 24, "%" PRId64 " ms", ms);
	else if (ms < 120 * 1000)
		snprintf(buf, 24, "%.1f s", (double)ms / 1000);
	else if (ms < 120 * 60 * 1000LL)
		snprintf(buf, 24, "%" PRId64 " min", ms / 60000);
	else if (ms < 48 * 3600 * 1000LL)
		snprintf(buf, 24, "%.1f h", (double)ms / 3600e3);
	else
		snprintf(buf, 24, "%.1f days", (double)ms / 86400e3);
	return buf;
}

static int output_failed(void)
{
	static bool reported;
	int err = errno;

	/* EPIPE is no error: the reader of the pipe has all it wanted */
	if (!reported && err != EPIPE)
		kb_fail(err, NULL, "cannot write the output: %s", strerror(err));
	reported = true;
	return KB_REFUSED;
}

/**
 * kb_out_check() - flush standard output
 *
 * Return: KB_OK, or KB_REFUSED after a write error.
 */
int kb_out_check(void)
{
	if (fflush(stdout) || ferror(stdout))
		return output_failed();
	return KB_OK;
}

/**
 * kb_out_close() - close standard output, which may be when a full disk is noticed
 *
 * Return: KB_OK or KB_REFUSED.
 */
int kb_out_close(void)
{
	int ret = kb_out_check();

	if (fclose(stdout) && ret == KB_OK && errno != EBADF)
		ret = output_failed();
	return ret;
}

/** kb_print_word() - print a space, and @word as an argument that a shell takes */
void kb_print_word(const char *word)
{
	static const char safe[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_./:=,@%+-[]";

	if (word[0] && !word[strspn(word, safe)]) {
		printf(" %s", word);
		return;
	}
	fputs(" '", stdout);
	for (; *word; word++)
		fputs(*word == '\'' ? "'\\''" : (char[]){ *word, 0 }, stdout);
	putchar('\'');
}
