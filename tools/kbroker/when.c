// SPDX-License-Identifier: GPL-2.0-only
/*
 * Reading points in time: the forms of date(1), journalctl(1), log files, Python and
 * other languages, and numbers since 1970.
 *
 * Numbers are refused if they are implausible in their unit, since the usual mistake is
 * another unit: seconds taken for milliseconds are in January 1970, and nanoseconds far
 * in the future.
 */
#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include "when.h"

#define ARRAY_SIZE(a)	(sizeof(a) / sizeof((a)[0]))
#define MINUTE_MS	60000
#define DAY_MS		86400000LL
/* numbers must be between the beginnings of these years */
#define MS_1980		315532800000LL
#define MS_2100		4102444800000LL

/* ---- durations ---- */

static const struct {
	const char *names[5];
	int64_t ms;
} units[] = {
	{ { "ms", "msec", "msecs", "millisecond", "milliseconds" }, 1 },
	{ { "s", "sec", "secs", "second", "seconds" }, 1000 },
	{ { "m", "min", "mins", "minute", "minutes" }, 60000 },
	{ { "h", "hr", "hrs", "hour", "hours" }, 3600000 },
	{ { "d", "day", "days" }, DAY_MS },
	{ { "w", "week", "weeks" }, 7 * DAY_MS },
};

/* the length of the unit that *@text begins with, and the text behind it; 0 if there is none */
static int64_t take_unit(const char **text)
{
	const char *at = *text;
	size_t len = 0, i, j;

	while (isalpha((unsigned char)at[len]))
		len++;
	for (i = 0; i < ARRAY_SIZE(units); i++) {
		for (j = 0; j < ARRAY_SIZE(units[i].names) && units[i].names[j]; j++) {
			if (strlen(units[i].names[j]) == len && !strncmp(units[i].names[j], at, len)) {
				*text = at + len;
				return units[i].ms;
			}
		}
	}
	return 0;
}

/* digits as a number; false if there is none or it is too large for any use */
static bool take_number(const char **text, int64_t *n)
{
	const char *at = *text;

	for (*n = 0; isdigit((unsigned char)*at); at++) {
		if (*n > INT64_MAX / 10 - 1)
			return false;
		*n = *n * 10 + (*at - '0');
	}
	if (at == *text)
		return false;
	*text = at;
	return true;
}

/* the digits behind a decimal point, as thousandths */
static int64_t take_fraction(const char **text)
{
	int64_t ms = 0, scale = 100;

	for (; isdigit((unsigned char)**text); ++*text, scale /= 10)
		ms += (**text - '0') * scale;
	return ms;
}

static const char *skip_spaces(const char *at)
{
	while (*at == ' ')
		at++;
	return at;
}

/* durations like "90s", "1.5h", "1h30m" or "2 days 4 hours"; false if *@text begins with none */
static bool take_span(const char **text, int64_t *ms)
{
	const char *at = skip_spaces(*text);
	int64_t n, part, unit;
	bool any = false;

	for (*ms = 0; isdigit((unsigned char)*at); at = skip_spaces(at)) {
		if (!take_number(&at, &n))
			return false;
		part = 0;
		if (*at == '.' && at++)
			part = take_fraction(&at);
		at = skip_spaces(at);
		unit = take_unit(&at);
		if (!unit || n > INT64_MAX / 4 / unit || *ms > INT64_MAX / 4)
			return false;
		*ms += n * unit + part * unit / 1000;
		any = true;
		*text = at;
	}
	return any;
}

/**
 * kb_when_read_span() - read a duration
 * @text: "500ms", "90s", "1h30m", "2 days"
 * @ms: result
 */
bool kb_when_read_span(const char *text, int64_t *ms)
{
	return take_span(&text, ms) && !*skip_spaces(text);
}

/* ---- dates ---- */

/**
 * struct date - the parts of a date, in the order in which they are found
 * @tm: the fields; -1 where none was found yet
 * @ms: fraction of the second
 * @zone: minutes east of Greenwich
 * @zoned: there is a @zone
 * @pm: "AM" or "PM" was found, and this is the number of hours to add
 * @near: the index of a word of near_days[] that was found, or -1
 */
struct date {
	struct tm tm;
	int64_t ms;
	int zone;
	bool zoned;
	int pm;
	int near;
};

static const char *const near_days[] = { "yesterday", "today", "tomorrow" };

static int find_name(const char *const *names, size_t count, const char *word, size_t len)
{
	size_t i;

	for (i = 0; i < count; i++)
		if (len >= 3 && len <= strlen(names[i]) && !strncasecmp(names[i], word, len))
			return (int)i;
	return -1;
}

/* up to @digits digits; -1 if there are none, or more */
static int take_digits(const char **text, int digits)
{
	int n = 0, i;

	for (i = 0; isdigit((unsigned char)(*text)[i]); i++) {
		if (i == digits)
			return -1;
		n = n * 10 + ((*text)[i] - '0');
	}
	*text += i;
	return i ? n : -1;
}

/* the time of the day, of which the hour was read already */
static bool take_clock(const char **text, struct date *d, int hour)
{
	if (d->tm.tm_hour >= 0)
		return false;
	d->tm.tm_hour = hour;
	++*text;
	d->tm.tm_min = take_digits(text, 2);
	d->tm.tm_sec = 0;
	if (**text == ':') {
		++*text;
		d->tm.tm_sec = take_digits(text, 2);
		/* a comma in "date -Ins" and in Python's logs */
		if ((**text == '.' || **text == ',') && isdigit((unsigned char)(*text)[1])) {
			++*text;
			d->ms = take_fraction(text);
		}
	}
	return hour <= 23 && d->tm.tm_min >= 0 && d->tm.tm_min <= 59 && d->tm.tm_sec >= 0 && d->tm.tm_sec <= 60;
}

static bool take_figures(const char **text, struct date *d)
{
	const char *at = *text;
	int n = take_digits(&at, 4);
	bool year = at - *text == 4;

	if (n < 0)
		return false;
	*text = at;
	if (year && *at == '-') {
		/* 2026-01-31, and the T before a time */
		if (d->tm.tm_year >= 0 || d->tm.tm_mon >= 0 || d->tm.tm_mday >= 0)
			return false;
		d->tm.tm_year = n;
		++*text;
		d->tm.tm_mon = take_digits(text, 2) - 1;
		if (*(*text)++ != '-')
			return false;
		d->tm.tm_mday = take_digits(text, 2);
		if ((**text == 'T' || **text == 't') && isdigit((unsigned char)(*text)[1]))
			++*text;
		return d->tm.tm_mon >= 0 && d->tm.tm_mday >= 0;
	}
	if (year) {
		if (d->tm.tm_year >= 0)
			return false;
		d->tm.tm_year = n;
		/* "31/Jan/2026:12:00:00" in the logs of web servers */
		*text += *at == ':';
		return true;
	}
	if (*at == ':')
		return take_clock(text, d, n);
	at = skip_spaces(at);
	if (d->tm.tm_hour < 0 && (!strncasecmp(at, "AM", 2) || !strncasecmp(at, "PM", 2))) {
		d->tm.tm_hour = n;
		d->tm.tm_min = 0;
		d->tm.tm_sec = 0;
		return true;
	}
	if (d->tm.tm_mday >= 0)
		return false;
	d->tm.tm_mday = n;
	return true;
}

/* +01:00, +0100 or +01 */
static bool take_offset(const char **text, struct date *d)
{
	int sign = *(*text)++ == '-' ? -1 : 1;
	int n, minutes = 0;
	const char *at = *text;

	n = take_digits(text, 4);
	if (*text - at == 4) {
		minutes = n % 100;
		n /= 100;
	} else if (*text - at == 2 && **text == ':') {
		++*text;
		minutes = take_digits(text, 2);
	} else if (*text - at != 2) {
		return false;
	}
	if (d->zoned || d->tm.tm_hour < 0 || n > 15 || minutes < 0 || minutes > 59)
		return false;
	d->zoned = true;
	d->zone = sign * (n * 60 + minutes);
	return true;
}

static bool take_word(const char **text, struct date *d, struct kb_when *when)
{
	static const char *const months[] = { "January", "February", "March", "April", "May", "June", "July",
		"August", "September", "October", "November", "December" };
	static const char *const days[] = { "Sunday", "Monday", "Tuesday", "Wednesday", "Thursday", "Friday",
		"Saturday" };
	const char *word = *text;
	size_t len = 0;
	int i;

	while (isalpha((unsigned char)word[len]))
		len++;
	*text += len;
	i = find_name(days, ARRAY_SIZE(days), word, len);
	if (i >= 0) {
		d->tm.tm_wday = i;
		return true;
	}
	i = find_name(near_days, ARRAY_SIZE(near_days), word, len);
	if (i >= 0 && d->near < 0) {
		d->near = i;
		return true;
	}
	i = find_name(months, ARRAY_SIZE(months), word, len);
	if (i >= 0 && d->tm.tm_mon < 0) {
		d->tm.tm_mon = i;
		return true;
	}
	if (len == 2 && (!strncasecmp(word, "AM", 2) || !strncasecmp(word, "PM", 2)) && d->tm.tm_hour >= 1 &&
	    d->tm.tm_hour <= 12 && d->pm < 0) {
		d->pm = toupper((unsigned char)*word) == 'P' ? 12 : 0;
		return true;
	}
	if (d->tm.tm_mday < 0 && d->tm.tm_hour < 0)
		return false;
	/* the zone's name behind its offset, as Go writes it */
	if (d->zoned)
		return true;
	if ((len == 1 && toupper((unsigned char)*word) == 'Z') ||
	    (len == 3 && (!strncmp(word, "UTC", 3) || !strncmp(word, "GMT", 3)))) {
		d->zoned = true;
		return true;
	}
	tzset();
	for (i = 0; i < 2; i++) {
		if (strlen(tzname[i]) == len && !strncmp(tzname[i], word, len)) {
			d->tm.tm_isdst = i;
			return true;
		}
	}
	if (len < 3 || !isupper((unsigned char)*word))
		return false;
	snprintf(when->why, sizeof(when->why),
		 "'%.*s' is not the time zone of this machine; write an offset like +01:00 instead", (int)len, word);
	return false;
}

/* the parts that are missing: "12:00" is today, and "Jan 31 12:00" the last one that there was */
static bool complete(struct date *d, int64_t now, bool *guessed)
{
	time_t sec = (time_t)(now / 1000);
	struct tm today;

	if (d->zoned) {
		sec += d->zone * 60;
		gmtime_r(&sec, &today);
	} else {
		localtime_r(&sec, &today);
	}
	*guessed = d->tm.tm_year < 0;
	d->tm.tm_year = d->tm.tm_year < 0 ? today.tm_year : d->tm.tm_year - 1900;
	if (*guessed && d->tm.tm_mon < 0 && d->tm.tm_mday < 0 && d->tm.tm_hour >= 0) {
		d->tm.tm_mon = today.tm_mon;
		d->tm.tm_mday = today.tm_mday;
		*guessed = false;
	}
	if (d->pm >= 0)
		d->tm.tm_hour = d->tm.tm_hour % 12 + d->pm;
	if (d->tm.tm_hour < 0) {
		d->tm.tm_hour = 0;
		d->tm.tm_min = 0;
		d->tm.tm_sec = 0;
	}
	return d->tm.tm_mon >= 0 && d->tm.tm_mday >= 0;
}

static int64_t date_ms(const struct date *d)
{
	struct tm tm = d->tm;

	return ((int64_t)(d->zoned ? timegm(&tm) : mktime(&tm)) - d->zone * 60) * 1000 + d->ms;
}

/* The day of @d with its fields in their ranges, and with its weekday */
static struct tm day_of(const struct date *d)
{
	struct tm day = { .tm_year = d->tm.tm_year, .tm_mon = d->tm.tm_mon, .tm_mday = d->tm.tm_mday };

	timegm(&day);
	return day;
}

/* "09:00" and "Friday 09:00" are the next such time. The minute that is running counts. */
static void move_ahead(struct date *d, int64_t now)
{
	while (date_ms(d) <= now - MINUTE_MS || (d->tm.tm_wday >= 0 && day_of(d).tm_wday != d->tm.tm_wday))
		d->tm.tm_mday++;
}

static bool read_date(const char *text, int64_t now, bool ahead, struct kb_when *when)
{
	struct date d = {
		.tm = { .tm_year = -1, .tm_mon = -1, .tm_mday = -1, .tm_wday = -1, .tm_hour = -1, .tm_isdst = -1 },
		.pm = -1, .near = -1,
	};
	const char *all = text;
	bool guessed, dayless, ok;

	while (*text) {
		if (strchr(" ,/", *text)) {
			text++;
			continue;
		}
		if (isdigit((unsigned char)*text))
			ok = take_figures(&text, &d);
		else if (*text == '+' || *text == '-')
			ok = take_offset(&text, &d);
		else if (isalpha((unsigned char)*text))
			ok = take_word(&text, &d, when);
		else
			/* the zone's name behind its offset, as Java writes it */
			ok = *text == '[' && d.zoned && text[strlen(text) - 1] == ']' && (text += strlen(text));
		if (!ok)
			return false;
	}
	dayless = d.tm.tm_mday < 0;
	if ((d.near >= 0 && !dayless) || !complete(&d, now, &guessed))
		return false;
	if (guessed && ahead && date_ms(&d) < now - DAY_MS)
		d.tm.tm_year++;
	else if (guessed && !ahead && date_ms(&d) > now + DAY_MS)
		d.tm.tm_year--;
	/* 31 February would become 3 March */
	if (day_of(&d).tm_mday != d.tm.tm_mday || day_of(&d).tm_mon != d.tm.tm_mon)
		return false;
	if (d.near >= 0)
		d.tm.tm_mday += d.near - 1;
	else if (ahead && dayless)
		move_ahead(&d, now);
	when->ms = date_ms(&d);
	if (when->ms < 0)
		snprintf(when->why, sizeof(when->why), "'%.60s' is before 1970", all);
	return when->ms >= 0;
}

/* ---- numbers ---- */

static bool plausible(int64_t ms)
{
	return ms >= MS_1980 && ms < MS_2100;
}

/* the unit in which a number is a plausible time, or NULL */
static const char *guess_unit(int64_t n, int64_t *ms)
{
	static const struct { const char *name; int64_t times, by; } others[] = {
		{ "seconds", 1000, 1 }, { "milliseconds", 1, 1 }, { "microseconds", 1, 1000 },
		{ "nanoseconds", 1, 1000000 },
	};
	size_t i;

	for (i = 0; i < ARRAY_SIZE(others); i++) {
		if (n > INT64_MAX / others[i].times)
			continue;
		*ms = n * others[i].times / others[i].by;
		if (plausible(*ms))
			return others[i].name;
	}
	return NULL;
}

/**
 * kb_when_guess() - whether a number is a plausible time, in any unit
 * @n: number
 * @ms: result: the time, in ms since 1970
 */
bool kb_when_guess(int64_t n, int64_t *ms)
{
	return guess_unit(n, ms);
}

/* Say what is wrong with a number, and in which unit it would be right. */
static bool refuse_number(const char *text, int64_t n, bool seconds, struct kb_when *when)
{
	const char *unit = seconds ? "seconds" : "milliseconds", *other;
	int64_t ms;

	other = guess_unit(n, &ms);
	if (other)
		snprintf(when->why, sizeof(when->why),
			 "%.40s %s since 1970 is not a plausible time; if it counts %s, write %lld", text, unit, other,
			 (long long)ms);
	else
		snprintf(when->why, sizeof(when->why),
			 "%.40s %s since 1970 is not a plausible time; if it is right, write it as a date", text, unit);
	return false;
}

/* milliseconds, or seconds with a fraction, as Python's time.time() returns them */
static bool read_number(const char *text, struct kb_when *when)
{
	const char *end = text;
	int64_t n, ms, part = 0;
	bool seconds;

	if (!take_number(&end, &n)) {
		snprintf(when->why, sizeof(when->why), "%.30s is too large", text);
		return false;
	}
	seconds = *end == '.';
	if (seconds) {
		end++;
		part = take_fraction(&end);
	}
	/* A number that is no likely time in any unit is taken as it is. */
	if (seconds ? n > MS_2100 / 1000 || !plausible(n * 1000) : !plausible(n) && guess_unit(n, &ms))
		return refuse_number(text, n, seconds, when);
	when->ms = seconds ? n * 1000 + part : n;
	return true;
}

/* ---- all forms ---- */

/* "now", "-2h", "2 hours ago", "+5m", "in 5 minutes", "today" and its neighbours */
static bool read_relative(const char *text, int64_t now, struct kb_when *when)
{
	bool in = !strncasecmp(text, "in ", 3), forward = in || *text == '+', prefixed = forward || *text == '-';
	const char *rest = text + (in ? 3 : prefixed);
	time_t sec = (time_t)(now / 1000);
	struct tm tm;
	int64_t span;
	size_t i;

	when->ms = now;
	if (!strcasecmp(text, "now"))
		return true;
	for (i = 0; i < ARRAY_SIZE(near_days); i++) {
		if (strcasecmp(text, near_days[i]))
			continue;
		localtime_r(&sec, &tm);
		tm.tm_mday += (int)i - 1;
		tm.tm_hour = 0;
		tm.tm_min = 0;
		tm.tm_sec = 0;
		tm.tm_isdst = -1;
		when->ms = (int64_t)mktime(&tm) * 1000;
		return true;
	}
	if (!take_span(&rest, &span))
		return false;
	rest = skip_spaces(rest);
	if (strcmp(rest, prefixed ? "" : "ago"))
		return false;
	when->ms = forward ? now + span : now - span;
	return true;
}

static bool read_any(const char *text, int64_t now, bool ahead, struct kb_when *when)
{
	size_t digits = strspn(text, "0123456789"), fraction = 0;

	when->why[0] = '\0';
	if (digits && text[digits] == '.')
		fraction = 1 + strspn(text + digits + 1, "0123456789");
	if (digits && !text[digits + fraction])
		return read_number(text, when);
	if (read_relative(text, now, when) || read_date(text, now, ahead, when))
		return true;
	if (!when->why[0])
		snprintf(when->why, sizeof(when->why),
			 "'%.60s' is not a time like 2026-01-31T12:00:00Z, %s or a number of ms since 1970",
			 text, ahead ? "09:00, +2h" : "-2h, now");
	return false;
}

/**
 * kb_when_read() - read a point in time
 * @text: see TIME in kbroker(8)
 * @now: the current time, ms since 1970
 * @when: result
 */
bool kb_when_read(const char *text, int64_t now, struct kb_when *when)
{
	return read_any(text, now, false, when);
}

/** kb_when_read_ahead() - like kb_when_read(), but a time without a day or a year is the next such time */
bool kb_when_read_ahead(const char *text, int64_t now, struct kb_when *when)
{
	return read_any(text, now, true, when);
}
