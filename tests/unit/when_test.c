// SPDX-License-Identifier: GPL-2.0-only
/* Points in time, as people and their tools write them. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "cli/when.h"
#include "tap.h"

#define COUNT(a)	(sizeof(a) / sizeof((a)[0]))
/* Thursday, 2026-12-24 05:53:54 UTC; 06:53:54 in the time zone of the tests */
#define NOW		1798091634000LL
#define HOUR		3600000LL
#define DAY		(24 * HOUR)
#define TODAY		(NOW - 7 * HOUR + 366000)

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
		/* people */
		{ "Monday 09:00", TODAY - 3 * DAY + 9 * HOUR },
		{ "Thursday 09:00", TODAY + 9 * HOUR },
		{ "friday", TODAY - 6 * DAY },
		{ "last Thursday", TODAY - 7 * DAY },
		{ "next Thursday at noon", TODAY + 7 * DAY + 12 * HOUR },
		{ "midnight", TODAY },
		{ "today utc", TODAY + HOUR },
		{ "09:00 GMT-3:30", TODAY + 27 * HOUR / 2 },
		{ "20261230", TODAY + 6 * DAY },
		{ "202612240653", NOW - 54000 },
		{ " 2 Hours Ago\r", NOW - 2 * HOUR },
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
		{ "tomorrow at 9am", TODAY + 33 * HOUR },
		{ "monday", TODAY + 4 * DAY },
		{ "thursday", TODAY + 7 * DAY },
		{ "noon", TODAY + 12 * HOUR },
		{ "midnight", TODAY + DAY },
		{ "09:00 UTC+2", TODAY + 8 * HOUR },
		/* The clock skips the first of these, and repeats the second. */
		{ "2027-03-28 02:30", TODAY + 94 * DAY + 5 * HOUR / 2 },
		{ "2027-10-31 02:30", TODAY + 311 * DAY + 3 * HOUR / 2 },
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

static void test_clock_changes(void)
{
	static const char east[] = "MEZ-1MESZ,M3.5.0,M10.5.0/3", west[] = "EST5EDT,M3.2.0,M11.1.0";
	/* These are the first occurrences of the repeated times below. */
	const int64_t oct = 1792888200000, nov = 1793511000000;
	const struct { const char *zone, *text; int64_t now, ms; bool skipped, repeated; } all[] = {
		{ east, "2026-03-29 02:30", NOW, 1774747800000, true, false },
		{ west, "2026-03-08 02:30", NOW, 1772955000000, true, false },
		{ east, "2026-10-25 02:30", NOW, oct + HOUR, false, true },
		{ east, "2026-10-25 02:30", oct, oct, false, true },
		{ east, "02:30", oct + HOUR - 1, oct, false, true },
		{ east, "02:30", oct + HOUR, oct + HOUR, false, true },
		{ west, "2026-11-01 01:30", NOW, nov, false, true },
		{ west, "2026-11-01 01:30", nov + HOUR, nov + HOUR, false, true },
		{ east, "2026-10-25 02:30 MESZ", NOW, oct, false, false },
		{ east, "2026-10-25 03:00", NOW, oct + 3 * HOUR / 2, false, false },
	};
	struct kb_when when;
	size_t i;

	for (i = 0; i < COUNT(all); i++) {
		setenv("TZ", all[i].zone, 1);
		tzset();
		tap_context("%s at %lld", all[i].text, (long long)all[i].now);
		expect(kb_when_read(all[i].text, all[i].now, &when));
		expect_eq(when.ms, all[i].ms);
		expect_eq(when.skipped, all[i].skipped);
		expect_eq(when.repeated, all[i].repeated);
	}
}

static void test_refused(void)
{
	/* what the message has to say */
	static const struct { const char *text, *why; } refused[] = {
		{ "1798091634", "if it is in seconds, write 1798091634000" },
		{ "1798091634250999", "if it is in microseconds, write 1798091634250" },
		{ "1798091634250999999", "if it is in nanoseconds, write 1798091634250" },
		{ "1798091634250.999", "if it is in milliseconds, write 1798091634250" },
		{ "5.5", "write it as a date" },
		{ "99999999999999999999", "too large" },
		{ "1969-12-31", "before 1970" },
		{ "2026-12-24 06:53:54 EST", "'EST' is not the time zone" },
		{ "-9999w", "before 1970" },
		{ "Mon 2026-12-24", "24 December 2026 is a Thursday, not a Monday" },
		{ "tomorrow Monday 09:00", "is a Friday" },
		{ "12:00+02:00 UTC", "two different zones" },
		{ "12:00 MEZ +0500", "two different zones" },
		{ "Monday midnight", "begin or end" },
		{ "2026", "complete date" },
		{ "0900", "complete date" },
		{ "20260231", "complete date" },
		{ "30122026", "complete date" },
		{ "12:00 +10 hours", "is not a time" },
		{ "12:00 UTC EST", "is not a time" },
		{ "09:00-13:00", "is not a time" },
		{ "Mon Tue 09:00", "is not a time" },
		{ "Jan 2 at 2030", "is not a time" },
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
		{ "0.0005h", 1800 }, { ".5s", 500 }, { "1H\r", HOUR }, { "1h30", -1 }, { "1M", -1 },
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

#define PICK(a)	((a)[tap_random_below(COUNT(a))])

/* Choose a zone, and a time from 2001 to 2036. One zone changes its clock at midnight. */
static int64_t random_time(void)
{
	static const char *const zones[] = {
		"UTC0", "IST-5:30", "MEZ-1MESZ,M3.5.0,M10.5.0/3", "PST8PDT,M3.2.0,M11.1.0",
		"LHST-10:30LHDT-11,M10.1.0,M4.1.0", "CST5CDT,M3.2.0/0,M11.1.0/1",
	};

	setenv("TZ", PICK(zones), 1);
	tzset();
	return (1000000000 + (int64_t)tap_random_below(1100000000)) * 1000;
}

static char *print(char text[100], const char *format, int64_t ms)
{
	time_t sec = ms / 1000;
	struct tm tm;

	strftime(text, 100, format, localtime_r(&sec, &tm));
	return text;
}

static void read_printed(void)
{
	static const char *const formats[] = {
		"%a %b %e %T %Z %Y", "%FT%T%z", "%a, %d %b %Y %T %z", "%F %T %z %Z", "%F %T %Z %z",
		"%Y%m%dT%H%M%S%z", "%A, %B %d, %Y at %I:%M:%S %p UTC%z", "%d/%b/%Y:%T %z",
	};
	static const char *const extras[] = {
		"%A", "%b", "%d", "%Y", "%R", "noon", "tomorrow", "ago", "hours", "soon", "at",
		"next", "+2h", "+07:15", "UTC+7", "[and more]",
	};
	int64_t ms = random_time();
	char text[100], extra[100], both[200];
	struct kb_when when;

	tap_context("%s in %s", print(text, PICK(formats), ms), getenv("TZ"));
	expect(kb_when_read(text, NOW, &when));
	expect_eq(when.ms, ms);
	print(extra, PICK(extras), ms + DAY * (2 + tap_random_below(4)));
	snprintf(both, sizeof(both), "%s %s", text, extra);
	tap_context("%s in %s", both, getenv("TZ"));
	expect(!kb_when_read(both, NOW, &when));
}

static void read_weekday(void)
{
	int64_t ms = random_time(), distance = tap_random_below(5 * DAY);
	char text[100], again[100], after[100];
	struct kb_when when;

	tap_context("%s at %lld in %s", print(text, "%A %T", ms), (long long)ms, getenv("TZ"));
	expect(kb_when_read(text, ms + distance, &when));
	expect(!strcmp(print(again, "%A %T", when.ms), text));
	if (!when.repeated)
		expect_eq(when.ms, ms);
	else
		expect(llabs(when.ms - ms) <= HOUR &&
		       strcmp(print(again, "%z", ms - HOUR), print(after, "%z", ms + HOUR)));
	expect(kb_when_read_ahead(text, ms - distance, &when));
	expect(when.ms <= ms && when.ms >= ms - HOUR);
	expect(!strcmp(print(again, "%A %T", when.ms), text));
}

static void test_printed(void)
{
	tap_for_seeds(5000, read_printed);
}

static void test_weekdays(void)
{
	tap_for_seeds(5000, read_weekday);
}

const struct tap_case when_cases[] = {
	{ "times in the forms of date, journalctl, Python and others", test_forms },
	{ "a time for later that lacks its day or year is the next such time", test_ahead },
	{ "a local time that the clock skips or repeats is accepted", test_clock_changes },
	{ "implausible and malformed times are refused with a reason", test_refused },
	{ "a whole time is read back in any zone, and refused with one part more", test_printed },
	{ "a weekday is the nearest one in any zone", test_weekdays },
	{ "durations", test_spans },
	{ 0 }
};
