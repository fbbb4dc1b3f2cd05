// SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later
/* Conversions of quotas to and from text and the doubles in requests; see quota.h. */
#include <linux/errno.h>
#include <linux/kernel.h>
#include <linux/string.h>

#include "codec/auth/quota.h"

static const char *const kbr_quota_part_names[] = { "user", "client-id", "ip", "cgroup" };

static const char *const kbr_quota_kind_names[] = {
	"producer_byte_rate", "consumer_byte_rate", "request_percentage", "connection_creation_rate",
	"controller_mutation_rate",
};

const char *kbr_quota_part_name(enum kbr_quota_part part)
{
	return kbr_quota_part_names[part];
}

const char *kbr_quota_kind_name(enum kbr_quota_kind kind)
{
	return kbr_quota_kind_names[kind];
}

bool kbr_quota_kind_fits(enum kbr_quota_kind kind, u8 parts)
{
	if (parts == 1 << KBR_QUOTA_CGROUP)
		return kind == KBR_QUOTA_PRODUCE || kind == KBR_QUOTA_FETCH;
	return (kind == KBR_QUOTA_CONNECT) == (parts == 1 << KBR_QUOTA_IP);
}

bool kbr_quota_is_entity(u8 parts)
{
	return parts && (parts <= 1 << KBR_QUOTA_IP || parts == 1 << KBR_QUOTA_CGROUP);
}

bool kbr_quota_tidy_cgroup(char *path)
{
	const char *from = path;
	unsigned int depth = 0;
	char *to = path;
	size_t len;

	if (*from != '/')
		return false;
	for (; *from; from += len) {
		while (*from == '/')
			from++;
		for (len = 0; from[len] && from[len] != '/'; len++)
			;
		if (!len)
			break;
		if (++depth > KBR_QUOTA_DEPTH_MAX || (len <= 2 && from[0] == '.' && from[len - 1] == '.'))
			return false;
		*to++ = '/';
		memmove(to, from, len);
		to += len;
	}
	to[!depth] = '\0';
	return true;
}

/* ---- entities ---- */

/* An output buffer; @full is set when it overflows. */
struct kbr_quota_text {
	char *at;
	char *end;
	bool full;
};

static void kbr_quota_put(struct kbr_quota_text *text, char c)
{
	if (text->at < text->end)
		*text->at++ = c;
	else
		text->full = true;
}

static void kbr_quota_puts(struct kbr_quota_text *text, const char *word)
{
	while (*word)
		kbr_quota_put(text, *word++);
}

static void kbr_quota_put_name(struct kbr_quota_text *text, const char *name)
{
	static const char digits[] = "0123456789ABCDEF";

	for (; *name; name++) {
		u8 c = *name;

		if (c > ' ' && c != '%' && c != 0x7f) {
			kbr_quota_put(text, c);
			continue;
		}
		kbr_quota_put(text, '%');
		kbr_quota_put(text, digits[c >> 4]);
		kbr_quota_put(text, digits[c & 15]);
	}
}

int kbr_quota_print_entity(const struct kbr_quota_entity *entity, char out[KBR_QUOTA_TEXT_MAX + 1])
{
	struct kbr_quota_text text = { .at = out, .end = out + KBR_QUOTA_TEXT_MAX };
	unsigned int part;

	for (part = 0; part < KBR_QUOTA_PARTS; part++) {
		if (!(entity->parts >> part & 1))
			continue;
		if (text.at > out)
			kbr_quota_put(&text, ' ');
		kbr_quota_puts(&text, kbr_quota_part_names[part]);
		if (!entity->name[part][0])
			continue;
		kbr_quota_put(&text, '=');
		kbr_quota_put_name(&text, entity->name[part]);
	}
	*text.at = '\0';
	return text.full ? -ENAMETOOLONG : text.at - out;
}

static int kbr_quota_digit(char c)
{
	return c >= '0' && c <= '9' ? c - '0' : c >= 'A' && c <= 'F' ? c - 'A' + 10 : -1;
}

/* Decode a percent-encoded name of @len bytes. Returns false if it is malformed. */
static bool kbr_quota_get_name(const char *text, size_t len, char name[KBR_QUOTA_NAME_MAX + 1])
{
	size_t n = 0;

	for (; len; len--, text++) {
		int c = (u8)*text;

		if (c == '%') {
			if (len < 3 || kbr_quota_digit(text[1]) < 0 || kbr_quota_digit(text[2]) < 0)
				return false;
			c = kbr_quota_digit(text[1]) << 4 | kbr_quota_digit(text[2]);
			text += 2;
			len -= 2;
		}
		if (!c || n == KBR_QUOTA_NAME_MAX)
			return false;
		name[n++] = c;
	}
	name[n] = '\0';
	return n;
}

/* Returns the index in @names of the word from @text to @end, or @count if it is not there. */
static unsigned int kbr_quota_name_index(const char *const *names, unsigned int count, const char *text,
					 const char *end)
{
	unsigned int i;

	for (i = 0; i < count; i++)
		if (strlen(names[i]) == end - text && !memcmp(names[i], text, end - text))
			break;
	return i;
}

/* Returns the end of the word at @text. *@equals is set to the word's first "=", or else to its end. */
static const char *kbr_quota_word(const char *text, const char **equals)
{
	const char *end = text;

	*equals = NULL;
	for (; *end && *end != ' '; end++)
		if (*end == '=' && !*equals)
			*equals = end;
	if (!*equals)
		*equals = end;
	return end;
}

/* Only the normalised path is valid, so that each cgroup has a single spelling. */
static bool kbr_quota_is_cgroup(char *path)
{
	size_t len = strlen(path);

	return kbr_quota_tidy_cgroup(path) && strlen(path) == len;
}

int kbr_quota_parse_entity(const char *text, struct kbr_quota_entity *entity)
{
	const char *end, *equals;
	unsigned int part;

	memset(entity, 0, sizeof(*entity));
	for (; *text; text = *end ? end + 1 : end) {
		end = kbr_quota_word(text, &equals);
		/* A double space gives an empty word, which is refused. */
		part = kbr_quota_name_index(kbr_quota_part_names, KBR_QUOTA_PARTS, text, equals);
		if (part == KBR_QUOTA_PARTS || entity->parts >> part ||
		    (equals < end &&
		     !kbr_quota_get_name(equals + 1, end - equals - 1, entity->name[part])))
			return -EBADMSG;
		entity->parts |= 1 << part;
	}
	if (entity->parts >> KBR_QUOTA_CGROUP && !kbr_quota_is_cgroup(entity->name[KBR_QUOTA_CGROUP]))
		return -EBADMSG;
	return kbr_quota_is_entity(entity->parts) ? 0 : -EBADMSG;
}

/* ---- limits ---- */

static void kbr_quota_put_number(struct kbr_quota_text *text, u64 value, unsigned int width)
{
	char digits[20];
	unsigned int n = 0;

	for (; value || n < width; value /= 10)
		digits[n++] = '0' + value % 10;
	while (n)
		kbr_quota_put(text, digits[--n]);
}

int kbr_quota_print_limits(const struct kbr_quota_limits *limits, char out[KBR_QUOTA_TEXT_MAX + 1])
{
	struct kbr_quota_text text = { .at = out, .end = out + KBR_QUOTA_TEXT_MAX };
	unsigned int kind;

	for (kind = 0; kind < KBR_QUOTA_KINDS; kind++) {
		unsigned int per = kbr_quota_fraction(kind);
		u64 limit = limits->limit[kind];

		if (!limit)
			continue;
		if (text.at > out)
			kbr_quota_put(&text, ' ');
		kbr_quota_puts(&text, kbr_quota_kind_names[kind]);
		kbr_quota_put(&text, '=');
		kbr_quota_put_number(&text, limit / per, 1);
		if (limit % per) {
			kbr_quota_put(&text, '.');
			kbr_quota_put_number(&text, limit % per, 3);
		}
	}
	*text.at = '\0';
	return text.at - out;
}

/* Parse decimal digits and advance *@text. Returns false if there are none or the value is too large. */
static bool kbr_quota_get_number(const char **text, const char *end, u64 *value)
{
	const char *from = *text;

	for (*value = 0; *text < end && **text >= '0' && **text <= '9'; (*text)++) {
		*value = *value * 10 + **text - '0';
		if (*value > KBR_QUOTA_LIMIT_MAX)
			return false;
	}
	return *text > from;
}

static bool kbr_quota_get_limit(const char *text, const char *end, enum kbr_quota_kind kind, u64 *limit)
{
	const char *dot;
	u64 more = 0;

	if (!kbr_quota_get_number(&text, end, limit))
		return false;
	if (kbr_quota_fraction(kind) > 1) {
		*limit *= kbr_quota_fraction(kind);
		if (text < end && *text == '.') {
			dot = text++;
			if (!kbr_quota_get_number(&text, end, &more) || text - dot != 4)
				return false;
			*limit += more;
		}
	}
	return text == end && *limit && *limit <= KBR_QUOTA_LIMIT_MAX;
}

int kbr_quota_parse_limits(const char *text, struct kbr_quota_limits *limits)
{
	const char *end, *equals;
	unsigned int kind;

	memset(limits, 0, sizeof(*limits));
	for (; *text; text = *end ? end + 1 : end) {
		end = kbr_quota_word(text, &equals);
		kind = kbr_quota_name_index(kbr_quota_kind_names, KBR_QUOTA_KINDS, text, equals);
		if (kind == KBR_QUOTA_KINDS || limits->limit[kind] || equals == end ||
		    !kbr_quota_get_limit(equals + 1, end, kind, &limits->limit[kind]))
			return -EBADMSG;
	}
	return 0;
}

/* ---- doubles in requests ---- */

u64 kbr_quota_from_double(enum kbr_quota_kind kind, u64 bits)
{
	unsigned int per = kbr_quota_fraction(kind), exponent = bits >> 52, shift;
	u64 number = (bits & ((1ull << 52) - 1)) | 1ull << 52, limit;

	/* Refuse values below 2^-11 or from 2^53 on, negative values (sign bit in @exponent), and NaN. */
	if (exponent < 1023 - 11 || exponent >= 1023 + 53)
		return 0;
	shift = 1023 + 52 - exponent;
	if (per == 1 && shift > 52)
		return 0;
	if (per > 1) {
		number *= per;
		limit = shift ? (number + (1ull << (shift - 1))) >> shift : number;
		return limit <= KBR_QUOTA_LIMIT_MAX ? limit : 0;
	}
	limit = number >> shift;
	return limit << shift == number ? limit : 0;
}

u64 kbr_quota_to_double(enum kbr_quota_kind kind, u64 limit)
{
	unsigned int per = kbr_quota_fraction(kind);
	u64 number = limit / per;
	unsigned int rest = limit % per, exponent = 1023 + 53;

	if (!limit)
		return 0;
	/* Compute one bit more than a double's mantissa has, for rounding. */
	while (!(number >> 53)) {
		rest *= 2;
		number = number << 1 | (rest >= per);
		if (rest >= per)
			rest -= per;
		exponent--;
	}
	number = (number >> 1) + (number & 1 && (rest || number & 2));
	/* If rounding overflows the mantissa, the addition carries into the exponent. */
	return ((u64)exponent << 52) + number - (1ull << 52);
}
