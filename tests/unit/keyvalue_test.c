// SPDX-License-Identifier: GPL-2.0-only
/* Stored lines KEY=VALUE are read as they were written, also after an editor has saved them. */
#include <stdio.h>
#include <string.h>

#include "common/keyvalue.h"
#include "tap.h"

#define TEXT(s)		s, sizeof(s) - 1

static int describe(void *out, const struct kt_keyvalue *line)
{
	if (line->flaw)
		fprintf(out, "%u!", line->number);
	else if (line->value)
		fprintf(out, "<%s|%s>", line->key, line->value);
	return 0;
}

/* @wanted has "<KEY|VALUE>" for each setting, and "NUMBER!" for each flawed line. */
static bool reads_as(const char *text, size_t size, const char *wanted)
{
	char got[200] = "";
	FILE *in = fmemopen((char *)text, size, "r"), *out = fmemopen(got, sizeof(got), "w");

	kt_keyvalue_read(in, describe, out);
	fclose(in);
	fclose(out);
	return !strcmp(got, wanted);
}

static void test_literal(void)
{
	expect(reads_as(TEXT("dir=/a b\\t#c=d:\"e\"\\\nx=\n"), "<dir|/a b\\t#c=d:\"e\"\\><x|>"));
	expect(reads_as(TEXT("cluster\\.id=a\n"), "<cluster\\.id|a>"));
	expect(reads_as(TEXT("dir=/a\rb\n"), "<dir|/a\rb>"));
	expect(reads_as(TEXT("a=1\n\0\0\0"), "<a|1>"));
}

static void test_edited(void)
{
	expect(reads_as(TEXT("\xef\xbb\xbfmode = on \r\n\r\n # a=b\r\n\tkey=k"),
			"<mode|on><key|k>"));
	expect(reads_as(TEXT("a=1\n\xef\xbb\xbfmode=on\r"), "<a|1><mode|on>"));
}

static void test_flawed(void)
{
	expect(reads_as(TEXT("\xff\xfe#\0\n\0a\0=\0b\0"), "1!2!"));
	expect(reads_as(TEXT("\0a\0=\0b"), "1!"));
	expect(reads_as(TEXT("# c\ra=1\rb=2\r"), "1!"));
}

const struct tap_case keyvalue_cases[] = {
	{ "key=value: keys and values are literal", test_literal },
	{ "key=value: what editors add does not count", test_edited },
	{ "key=value: UTF-16 and lone CRs are flaws", test_flawed },
	{ NULL, NULL }
};
