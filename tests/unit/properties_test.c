// SPDX-License-Identifier: GPL-2.0-only
/* Configuration files give the same settings however people save them. */
#include <stdlib.h>
#include <string.h>

#include "cli/properties.h"
#include "tap.h"

#define COUNT(a)	(sizeof(a) / sizeof((a)[0]))
#define TEXT(s)		s, sizeof(s) - 1

/* each is log.dirs=/srv/a and num.partitions=3 */
static const struct {
	const char *how;
	const char *text;
	size_t size;
} same[] = {
	{ "plain", TEXT("log.dirs=/srv/a\nnum.partitions=3\n") },
	{ "without a last line end", TEXT("log.dirs=/srv/a\nnum.partitions=3") },
	{ "CRLF", TEXT("log.dirs=/srv/a\r\nnum.partitions=3\r\n") },
	{ "CR", TEXT("log.dirs=/srv/a\rnum.partitions=3\r") },
	{ "a byte order mark", TEXT("\xef\xbb\xbflog.dirs=/srv/a\nnum.partitions=3\n") },
	{ "blanks", TEXT("  log.dirs = /srv/a \t\n\tnum.partitions\t=\t3  \n") },
	{ "colons", TEXT("log.dirs:/srv/a\nnum.partitions : 3\n") },
	{ "blanks only", TEXT("log.dirs /srv/a\nnum.partitions\t3\n") },
	{ "quotes", TEXT("log.dirs=\"/srv/a\"\nnum.partitions=\"3\"\n") },
	{ "comments", TEXT("# log.dirs=/srv/b\\\n!x\nlog.dirs=/srv/a\n\n  #\n \nnum.partitions=3\n#") },
	{ "continued lines", TEXT("log.dirs=\\\n    /srv\\\n    /a\nnum.\\\npartitions=3\\\n") },
	{ "continued lines, CRLF", TEXT("log.dirs=\\\r\n\t/srv/a\r\nnum.partitions=3\\\r\n\r\n") },
	{ "blanks after the backslash", TEXT("log.dirs=/srv\\  \n/a\nnum.partitions=3\n") },
	{ "escapes", TEXT("log\\.dirs=\\/srv/\\u0061\nnum.partitions=\\u0033\n") },
	{ "joined files", TEXT("\xef\xbb\xbf#\nlog.dirs=/srv/a\n\xef\xbb\xbfnum.partitions=3\n") },
};

static const struct {
	const char *how;
	const char *text;
	size_t size;
	unsigned int line;
} wrong[] = {
	{ "no name", TEXT("a=1\n\n=2\n"), 3 },
	{ "no name after a continued line", TEXT("a=1\\\n2\r\n: 2\r\n"), 3 },
	{ "a bad escape", TEXT("#\na=\\u12g4\n"), 2 },
	{ "a short escape", TEXT("a=\\u12"), 1 },
	{ "a zero byte", TEXT("a=1\nb=\0\n"), 2 },
	{ "UTF-16", TEXT("\xff\xfe#\0\n\0a\0=\0b\0"), 1 },
};

static void test_same(void)
{
	struct kb_properties props;
	size_t i;

	for (i = 0; i < COUNT(same); i++) {
		tap_context("%s", same[i].how);
		expect(!kb_properties_parse(&props, same[i].text, same[i].size));
		if (expect(props.count == 2)) {
			expect(!strcmp(props.list[0].name, "log.dirs"));
			expect(!strcmp(props.list[0].value, "/srv/a"));
			expect(!strcmp(props.list[1].name, "num.partitions"));
			expect(!strcmp(props.list[1].value, "3"));
		}
		kb_properties_free(&props);
	}
}

static void test_wrong(void)
{
	struct kb_properties props;
	size_t i;

	for (i = 0; i < COUNT(wrong); i++) {
		tap_context("%s", wrong[i].how);
		expect(kb_properties_parse(&props, wrong[i].text, wrong[i].size));
		expect_eq(props.bad_line, wrong[i].line);
		kb_properties_free(&props);
	}
}

static void test_lines(void)
{
	static const char text[] = "\r\na=\\\r\n  1\r\n\r\nb\r\na=\xc3\xa9\\\\\r\nc=\\u20ac\n";
	struct kb_properties props;

	expect(!kb_properties_parse(&props, text, sizeof(text) - 1));
	if (expect(props.count == 4)) {
		expect_eq(props.list[0].line, 2);
		expect_eq(props.list[1].line, 5);
		expect_eq(props.list[2].line, 6);
		expect(!strcmp(props.list[1].value, ""));
		expect(!strcmp(props.list[2].value, "\xc3\xa9\\"));
		expect(!strcmp(props.list[3].value, "\xe2\x82\xac"));
		expect(kb_properties_find(&props, "a") == &props.list[2]);
		expect(!kb_properties_find(&props, "d"));
	}
	kb_properties_free(&props);
	expect(!kb_properties_parse(&props, "", 0));
	expect_eq(props.count, 0);
	kb_properties_free(&props);
}

/* Whatever a file contains, the parser stays within it */
static void test_random(void)
{
	static const char letters[] = "a=: \t\\\r\n#!u0f\"\0\xff\xfe";
	struct kb_properties props;
	char text[64], *exact;
	size_t len, i, n;

	for (n = 0; n < 20000; n++) {
		len = tap_random_below(sizeof(text));
		for (i = 0; i < len; i++)
			text[i] = letters[tap_random_below(sizeof(letters) - 1)];
		exact = malloc(len ? len : 1);
		memcpy(exact, text, len);
		if (!kb_properties_parse(&props, exact, len))
			for (i = 0; i < props.count; i++)
				expect(props.list[i].name[0] && strlen(props.list[i].value) <= 2 * len);
		kb_properties_free(&props);
		free(exact);
	}
}

const struct tap_case properties_cases[] = {
	{ "properties: the same settings however they are saved", test_same },
	{ "properties: a wrong line is named", test_wrong },
	{ "properties: lines, and which one counts", test_lines },
	{ "properties: random text", test_random },
	{ NULL, NULL }
};
