// SPDX-License-Identifier: GPL-2.0-only
/* Points in time, as people and their tools write them. */
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "tap.h"
#include "when.h"

#define COUNT(a)	(sizeof(a) / sizeof((a)[0]))
/* Thursday, 2026-12-24 05:53:54 UTC; 06:53:54 in the time zone of the tests */
#define NOW		1798091634000LL
#define HOUR		3600000LL

/* "MEZ" in winter, "MESZ" in summer, as in Central Europe */
static void set_zone(void)
{
	setenv("TZ", "MEZ-1MESZ,M3.5.0,M10.5.0/3", 1);
	tzset();
}

static void test_forms(void)
{
	static const struct { const char *text; int64_t ms; } forms[] = {
		/* date, with and without -u, -I, -R and --rfc-3339 */
		{ "Thu Dec 24 06:53:54 MEZ 2026", NOW },
		{ "Thu Dec 24 06:53:54 AM MEZ 2026", NOW },
		{ "Thu Dec 24 05:53:54 UTC 2026", NOW },
		{ "2026-12-24", NOW - 7 * HOUR + 366000 },
		{ "2026-12-24T06:53:54+01:00", NOW },
		{ "2026-12-24T06:53:54,250999999+01:00", NOW + 250 },
		{ "Thu, 24 Dec 2026 06:53:54 +0100", NOW },
		{ "2026-12-24 06:53:54.250999999+01:00", NOW + 250 },
		/* journalctl: short, short-full, short-iso, short-unix, and what --since takes */
		{ "Dec 24 06:53:54", NOW },
		{ "Dec 31 06:53:54", NOW - 358 * 24 * HOUR },
		{ "Thu 2026-12-24 06:53:54 MEZ", NOW },
		{ "2026-12-24T06:53:54+0100", NOW },
		{ "1798091634.250000", NOW + 250 },
		{ "06:53", NOW - 54000 },
		{ "today", NOW - 7 * HOUR + 366000 },
		{ "yesterday", NOW - 31 * HOUR + 366000 },
		{ "tomorrow", NOW + 17 * HOUR + 366000 },
		{ "-1h30min", NOW - 3 * HOUR / 2 },
		{ "2 hours ago", NOW - 2 * HOUR },
		{ "+5m", NOW + 300000 },
		{ "in 5 minutes", NOW + 300000 },
		{ "yesterday 06:53:54", NOW - 24 * HOUR },
		{ "7am", NOW + 366000 },
		/* Python: time.time(), ctime(), str() and isoformat() of a datetime, logging */
		{ "1798091634.2509987", NOW + 250 },
		{ "Thu Dec 24 06:53:54 2026", NOW },
		{ "2026-12-24 05:53:54.250999+00:00", NOW + 250 },
		{ "2026-12-24T06:53:54.250999", NOW + 250 },
		{ "2026-12-24 06:53:54,250", NOW + 250 },
		/* others: Java, Go, PostgreSQL, web servers */
		{ "2026-12-24T05:53:54.250Z", NOW + 250 },
		{ "2026-12-24T06:53:54+01:00[Europe/Berlin]", NOW },
		{ "2026-12-24 06:53:54.250999999 +0100 CET", NOW + 250 },
		{ "2026-12-24 05:53:54.25+00", NOW + 250 },
		{ "24/Dec/2026:06:53:54 +0100", NOW },
		/* summer time, which is not that of today */
		{ "2026-07-01 12:00:00", 1782900000000LL },
		{ "2026-07-01 11:00:00 MEZ", 1782900000000LL },
		{ "2026-02-28T24:00", -1 },
		{ "1798091634250", NOW + 250 },
		{ "now", NOW },
		{ "0", 0 },
		{ "1000", 1000 },
		{ "1970-01-01T00:00:05Z", 5000 },
	};
	struct kb_when when;
	size_t i;

	set_zone();
	for (i = 0; i < COUNT(forms); i++) {
		tap_context("%s", forms[i].text);
		if (forms[i].ms < 0) {
			expect(!kb_when_read(forms[i].text, NOW, &when));
			continue;
		}
		expect(kb_when_read(forms[i].text, NOW, &when));
		expect_eq(when.ms, forms[i].ms);
	}
}

static void test_ahead(void)
{
	static const struct { const char *text; int64_t ms; } forms[] = {
		{ "07:53:54", NOW + HOUR },
		{ "06:53", NOW - 54000 },
		{ "05:53:54", NOW + 23 * HOUR },
		{ "7 PM", NOW + 12 * HOUR + 366000 },
		{ "22:53:54-08:00", NOW + HOUR },
		{ "today 05:53:54", NOW - HOUR },
		{ "Tomorrow 07:53:54", NOW + 25 * HOUR },
		{ "Saturday 06:53:54", NOW + 48 * HOUR },
		{ "Thu 05:53:54", NOW + 167 * HOUR },
		{ "Dec 31 06:53:54", NOW + 7 * 24 * HOUR },
		{ "Jan 2 06:53:54", NOW + 9 * 24 * HOUR },
		{ "Wed Dec 23 06:53:54 2026", NOW - 24 * HOUR },
	};
	struct kb_when when;
	size_t i;

	set_zone();
	for (i = 0; i < COUNT(forms); i++) {
		tap_context("%s", forms[i].text);
		expect(kb_when_read_ahead(forms[i].text, NOW, &when));
		expect_eq(when.ms, forms[i].ms);
	}
}

static void test_refused(void)
{
	/* what the message has to say */
	static const struct { const char *text, *why; } refused[] = {
		{ "1798091634", "if it counts seconds, write 1798091634000" },
		{ "1798091634250999", "if it counts microseconds, write 1798091634250" },
		{ "1798091634250999999", "if it counts nanoseconds, write 1798091634250" },
		{ "1798091634250.999", "if it counts milliseconds, write 1798091634250" },
		{ "5.5", "write it as a date" },
		{ "99999999999999999999", "too large" },
		{ "1969-12-31", "before 1970" },
		{ "2026-12-24 06:53:54 EST", "'EST' is not the time zone" },
		{ "2026-02-31", "is not a time" },
		{ "2026-13-01", "is not a time" },
		{ "2026-12-24T25:00", "is not a time" },
		{ "12/24/2026", "is not a time" },
		{ "24 Dec 25 2026", "is not a time" },
		{ "2026-12-24 06:53 07:53", "is not a time" },
		{ "-", "is not a time" },
		{ "", "is not a time" },
		{ "2h", "is not a time" },
		{ "13pm", "is not a time" },
		{ "tomorrow Dec 24", "is not a time" },
		{ "in 2h ago", "is not a time" },
		{ "-2x", "is not a time" },
		{ "-2h ago", "is not a time" },
		{ "-99999999999999999h", "is not a time" },
		{ "2026-", "is not a time" },
		{ "2026-12-24T06:53:54+", "is not a time" },
		{ "2026-12-24T06:53:54+01:00[", "is not a time" },
	};
	struct kb_when when;
	size_t i;

	set_zone();
	for (i = 0; i < COUNT(refused); i++) {
		tap_context("%s", refused[i].text);
		expect(!kb_when_read(refused[i].text, NOW, &when));
		if (!strstr(when.why, refused[i].why))
			tap_fail(__FILE__, __LINE__, "the reason is: %s", when.why);
	}
}

static void test_spans(void)
{
	static const struct { const char *text; int64_t ms; } spans[] = {
		{ "500ms", 500 }, { "90s", 90000 }, { "1.5h", 5400000 }, { "1h 30min", 5400000 },
		{ "2 days", 48 * HOUR }, { "1w", 168 * HOUR },
		{ "7", -1 }, { "", -1 }, { "h", -1 }, { "5 parsecs", -1 },
	};
	size_t i;

	for (i = 0; i < COUNT(spans); i++) {
		int64_t ms = -1;

		tap_context("%s", spans[i].text);
		expect(kb_when_read_span(spans[i].text, &ms) == (spans[i].ms >= 0));
		if (spans[i].ms >= 0)
			expect_eq(ms, spans[i].ms);
	}
}

const struct tap_case when_cases[] = {
	{ "times in the forms of date, journalctl, Python and others", test_forms },
	{ "a time for later that lacks its day or year is the next such time", test_ahead },
	{ "implausible and malformed times are refused with a reason", test_refused },
	{ "durations", test_spans },
	{ 0 }
};
