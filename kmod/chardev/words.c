// SPDX-License-Identifier: GPL-2.0-only
/* Parses the answers of J19: VERB [PARTITION:OFFSET] [TIME] [--] [REASON]. */
#include <linux/ctype.h>
#include <linux/kbroker.h>
#include <linux/kernel.h>
#include <linux/math64.h>
#include <linux/string.h>
#include <linux/time64.h>

#include "chardev/words.h"

/* isspace() is true for 0xa0 as well, which is part of many characters in UTF-8. */
#define KBR_WORDS_BLANKS	" \t\r\n"
#define KBR_WORDS_DIGITS	"0123456789"

static const char * const kbr_words_verbs[] = {
	[KBR_SHARE_ACCEPT] = "accept", [KBR_SHARE_RELEASE] = "retry", [KBR_SHARE_REJECT] = "reject",
	[KBR_SHARE_RENEW] = "renew", [KBR_SHARE_LATER] = "later",
};

/* A unit may be abbreviated, and the first one that matches counts. */
static const struct {
	const char *name;
	u32 ms;
} kbr_words_units[] = {
	{ "seconds", 1000 }, { "secs", 1000 }, { "minutes", 60000 }, { "mins", 60000 }, { "msecs", 1 },
	{ "milliseconds", 1 }, { "hours", 3600000 }, { "hrs", 3600000 }, { "days", 86400000 }, { "weeks", 604800000 },
};

static const char *kbr_words_skip(const char *at)
{
	return at + strspn(at, KBR_WORDS_BLANKS);
}

/* If the next word is @word, in any case, move @at to the word after it. */
static bool kbr_words_take(const char **at, const char *word)
{
	size_t len = strcspn(*at, KBR_WORDS_BLANKS);

	if (!word || len != strlen(word) || strncasecmp(*at, word, len))
		return false;
	*at = kbr_words_skip(*at + len);
	return true;
}

/* Read the digits at @at. A number above @max becomes @max. */
static u64 kbr_words_number(const char **at, u64 max)
{
	u64 value = 0;

	for (; isdigit(**at); (*at)++)
		value = value > S64_MAX / 10 ? max : min(value * 10 + **at - '0', max);
	return value;
}

/* Add one term of a time, such as "30m" or "1.5 hours", to @ms. Returns false if @next has none. */
static bool kbr_words_take_time(const char **next, u64 *ms)
{
	const char *at = *next;
	u64 millionths = kbr_words_number(&at, U32_MAX) * USEC_PER_SEC;
	u32 place = USEC_PER_SEC;
	size_t len, i;

	if (!isdigit((*next)[**next == '.']))
		return false;
	if (*at == '.')
		for (at++; isdigit(*at); at++)
			millionths += (*at - '0') * (place /= 10);
	at = kbr_words_skip(at);
	len = strcspn(at, KBR_WORDS_BLANKS KBR_WORDS_DIGITS);
	for (i = 0; len && i < ARRAY_SIZE(kbr_words_units); i++) {
		if (!strncasecmp(at, kbr_words_units[i].name, len)) {
			*ms += mul_u64_u32_div(millionths, kbr_words_units[i].ms, USEC_PER_SEC);
			*ms = min_t(u64, *ms, U32_MAX);
			*next = kbr_words_skip(at + len);
			return true;
		}
	}
	return false;
}

/* Whether @at begins with a number or a signed time, which must not pass for a reason. */
static bool kbr_words_like_time(const char *at)
{
	const char *rest = at + (*at == '+' || *at == '-');
	u64 ms = 0;

	return isdigit(*at) || kbr_words_take_time(&rest, &ms);
}

/* If the next word is a job's name, move @next to the word after it. */
static void kbr_words_take_job(const char **next, s32 *partition, s64 *offset)
{
	const char *at = *next;
	s32 number = kbr_words_number(&at, S32_MAX);

	if (at == *next || *at++ != ':' || !isdigit(*at))
		return;
	*offset = kbr_words_number(&at, S64_MAX);
	if (strcspn(at, KBR_WORDS_BLANKS))
		return;
	*partition = number;
	*next = kbr_words_skip(at);
}

int kbr_words_parse(const char *text, size_t len, s32 *partition, struct kbr_share_ack *ack)
{
	const char *at = kbr_words_skip(text + str_has_prefix(text, "\xef\xbb\xbf")), *end = text + len;
	u64 ms = 0;

	*ack = (struct kbr_share_ack) {};
	*partition = -1;
	while (!kbr_words_take(&at, kbr_words_verbs[ack->type]))
		if (++ack->type == ARRAY_SIZE(kbr_words_verbs))
			return -EINVAL;
	kbr_words_take_job(&at, partition, &ack->first);
	if (ack->type == KBR_SHARE_LATER ||
	    (ack->type == KBR_SHARE_RELEASE && kbr_words_like_time(at))) {
		do {
			if (!kbr_words_take_time(&at, &ms))
				return -EINVAL;
		} while (kbr_words_like_time(at));
		/* A delay of 0 would select the group's backoff. */
		ack->delay_ms = ms ?: 1;
	}
	kbr_words_take(&at, "--");
	while (end > at && strspn(end - 1, KBR_WORDS_BLANKS))
		end--;
	ack->reason = (struct kbr_str) { at, end - at };
	return 0;
}
