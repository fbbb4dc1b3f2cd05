// SPDX-License-Identifier: GPL-2.0-only OR LGPL-2.1-or-later
/*
 * Regular expressions; see regex.h.
 *
 * An expression is compiled to instructions whose jumps are relative, so that a part can be moved
 * and copied. A match follows all paths at once (Thompson's algorithm): for each character there is
 * a list of the instructions that may come next.
 */
#include <linux/kernel.h>
#include <linux/slab.h>
#include <linux/string.h>

#include "codec/regex.h"

/* Limits on the number of instructions, the nesting of groups, and the count of a repetition */
#define KBR_REGEX_CODE_MAX	1024
#define KBR_REGEX_DEPTH_MAX	100
#define KBR_REGEX_REPEAT_MAX	1000
/* This value represents any non-ASCII character. */
#define KBR_REGEX_FOREIGN	0x80
#define KBR_REGEX_SET_WORDS	4

enum kbr_regex_op {
	KBR_REGEX_CHAR,		/* match the character @x */
	KBR_REGEX_ANY,
	KBR_REGEX_SET,		/* match a character of set @x */
	KBR_REGEX_SPLIT,	/* continue at both @x and @y */
	KBR_REGEX_JUMP,		/* continue at @x */
	KBR_REGEX_START,	/* assert the start of the name */
	KBR_REGEX_END,		/* assert the end of the name */
	KBR_REGEX_WORD,		/* assert a word boundary */
	KBR_REGEX_NO_WORD,	/* assert that there is no word boundary */
	KBR_REGEX_MATCH,
};

/** struct kbr_regex_step - an instruction; @x and @y of jumps are relative to it */
struct kbr_regex_step {
	u16 op;
	s16 x;
	s16 y;
};

/**
 * struct kbr_regex - a compiled expression
 * @count: instructions
 * @sets_count: entries of @sets
 * @round: generation number of the current list
 * @code: instructions
 * @seen: for each instruction, the @round in which it was last added
 * @now: the instructions that can consume the next character
 * @next: the list for the character after that
 * @stack: work stack of kbr_regex_follow()
 * @sets: the character sets, each with a bit for every ASCII character
 */
struct kbr_regex {
	unsigned int count;
	unsigned int sets_count;
	u32 round;
	struct kbr_regex_step code[KBR_REGEX_CODE_MAX];
	u32 seen[KBR_REGEX_CODE_MAX];
	u16 now[KBR_REGEX_CODE_MAX];
	u16 next[KBR_REGEX_CODE_MAX];
	u16 stack[KBR_REGEX_CODE_MAX];
	u32 sets[][KBR_REGEX_SET_WORDS];
};

/**
 * struct kbr_regex_group - a group that was not closed yet
 * @start: its first instruction
 * @branch: first instruction of the present alternative
 * @jumps: index + 1 of the last jump to the group's end, or 0; each jump holds the distance to the previous one
 * @fold: the case-insensitivity to restore when the group closes
 */
struct kbr_regex_group {
	u16 start;
	u16 branch;
	u16 jumps;
	bool fold;
};

/**
 * struct kbr_regex_parser - an expression being compiled
 * @regex: result
 * @at: next character
 * @end: end of the expression
 * @atom: first instruction of the last atom, which a repetition applies to; -1 none
 * @fold: ignore case
 * @quoted: between \Q and \E
 * @depth: open groups
 * @groups: the open groups; the first is the whole expression
 * @why: the first error message
 */
struct kbr_regex_parser {
	struct kbr_regex *regex;
	const u8 *at;
	const u8 *end;
	int atom;
	bool fold;
	bool quoted;
	unsigned int depth;
	struct kbr_regex_group groups[KBR_REGEX_DEPTH_MAX];
	const char *why;
};

static bool kbr_regex_fail(struct kbr_regex_parser *p, const char *why)
{
	if (!p->why)
		p->why = why;
	return false;
}

static bool kbr_regex_is_word(u32 c)
{
	return (c >= '0' && c <= '9') || (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z') || c == '_';
}

static u32 kbr_regex_lower(u32 c)
{
	return c >= 'A' && c <= 'Z' ? c + 'a' - 'A' : c;
}

/* ---- instructions ---- */

/* Check that @count more instructions fit, leaving one for the final MATCH. */
static bool kbr_regex_room(struct kbr_regex_parser *p, unsigned int count)
{
	if (p->regex->count + count > KBR_REGEX_CODE_MAX - 1)
		return kbr_regex_fail(p, "the expression is too large");
	return true;
}

static bool kbr_regex_emit(struct kbr_regex_parser *p, enum kbr_regex_op op, int x, int y)
{
	if (!kbr_regex_room(p, 1))
		return false;
	p->regex->code[p->regex->count++] = (struct kbr_regex_step) { .op = op, .x = x, .y = y };
	return true;
}

/* Insert a SPLIT instruction at index @at. */
static bool kbr_regex_insert(struct kbr_regex_parser *p, unsigned int at, int x, int y)
{
	struct kbr_regex *re = p->regex;

	if (!kbr_regex_room(p, 1))
		return false;
	memmove(&re->code[at + 1], &re->code[at], (re->count - at) * sizeof(*re->code));
	re->code[at] = (struct kbr_regex_step) { .op = KBR_REGEX_SPLIT, .x = x, .y = y };
	re->count++;
	return true;
}

/* Emit a literal character. A negative operand means that case is ignored. */
static bool kbr_regex_emit_char(struct kbr_regex_parser *p, u32 c)
{
	p->atom = p->regex->count;
	return kbr_regex_emit(p, KBR_REGEX_CHAR, p->fold ? -(int)kbr_regex_lower(c) - 1 : (int)c, 0);
}

static void kbr_regex_set_add(u32 *set, u32 first, u32 last)
{
	u32 c;

	for (c = first; c <= last && c < KBR_REGEX_FOREIGN; c++)
		set[c / 32] |= 1u << (c % 32);
}

static bool kbr_regex_set_has(const u32 *set, u32 c)
{
	return c < KBR_REGEX_FOREIGN && set[c / 32] & (1u << (c % 32));
}

/* Add the other case of each letter in @set. */
static void kbr_regex_set_fold(u32 *set)
{
	u32 c, capital;

	for (c = 'a'; c <= 'z'; c++) {
		capital = c - 'a' + 'A';
		if (!kbr_regex_set_has(set, c) && !kbr_regex_set_has(set, capital))
			continue;
		kbr_regex_set_add(set, c, c);
		kbr_regex_set_add(set, capital, capital);
	}
}

static void kbr_regex_set_invert(u32 *set)
{
	unsigned int i;

	for (i = 0; i < KBR_REGEX_SET_WORDS; i++)
		set[i] = ~set[i];
}

/* A set takes at least two characters of the pattern, so the allocation always has room for it. */
static bool kbr_regex_emit_set(struct kbr_regex_parser *p, const u32 *set)
{
	struct kbr_regex *re = p->regex;

	memcpy(re->sets[re->sets_count], set, sizeof(*re->sets));
	p->atom = re->count;
	return kbr_regex_emit(p, KBR_REGEX_SET, re->sets_count++, 0);
}

/* ---- characters ---- */

static bool kbr_regex_next_is(const struct kbr_regex_parser *p, const char *text)
{
	size_t len = strlen(text);

	return (size_t)(p->end - p->at) >= len && !memcmp(p->at, text, len);
}

/* Consume the next character, which must exist. Any non-ASCII character gives KBR_REGEX_FOREIGN. */
static u32 kbr_regex_take(struct kbr_regex_parser *p)
{
	u32 c = *p->at++;

	if (c < KBR_REGEX_FOREIGN)
		return c;
	while (p->at < p->end && (*p->at & 0xc0) == 0x80)
		p->at++;
	return KBR_REGEX_FOREIGN;
}

/* Add the class \d, \w or \s, or its complement \D, \W or \S, to @set. Returns false for another @c. */
static bool kbr_regex_class(u32 c, u32 *set)
{
	u32 has[KBR_REGEX_SET_WORDS] = { 0 };
	unsigned int i;

	switch (c | 0x20) {
	case 'd':
		kbr_regex_set_add(has, '0', '9');
		break;
	case 'w':
		for (i = 0; i < KBR_REGEX_FOREIGN; i++)
			if (kbr_regex_is_word(i))
				kbr_regex_set_add(has, i, i);
		break;
	case 's':
		kbr_regex_set_add(has, '\t', '\n');
		kbr_regex_set_add(has, '\f', '\r');
		kbr_regex_set_add(has, ' ', ' ');
		break;
	default:
		return false;
	}
	if (c < 'a')
		kbr_regex_set_invert(has);
	for (i = 0; i < KBR_REGEX_SET_WORDS; i++)
		set[i] |= has[i];
	return true;
}

static int kbr_regex_digit(u32 c)
{
	if (c >= '0' && c <= '9')
		return c - '0';
	c = kbr_regex_lower(c);
	return c >= 'a' && c <= 'f' ? (int)c - 'a' + 10 : 16;
}

/* Parse up to @max digits in @base. */
static u32 kbr_regex_number(struct kbr_regex_parser *p, int base, int max)
{
	u32 value = 0;

	for (; max && p->at < p->end && kbr_regex_digit(*p->at) < base; max--)
		value = value * base + kbr_regex_digit(*p->at++);
	return value < KBR_REGEX_FOREIGN ? value : KBR_REGEX_FOREIGN;
}

/* Parse a hexadecimal escape such as \x7e or \x{7e}. */
static bool kbr_regex_hex(struct kbr_regex_parser *p, u32 *c)
{
	const u8 *start = p->at;

	if (!kbr_regex_next_is(p, "{")) {
		*c = kbr_regex_number(p, 16, 2);
		return p->at == start + 2 || kbr_regex_fail(p, "invalid escape sequence");
	}
	p->at++;
	*c = kbr_regex_number(p, 16, 6);
	if (p->at == start + 1 || !kbr_regex_next_is(p, "}"))
		return kbr_regex_fail(p, "invalid escape sequence");
	p->at++;
	return true;
}

/* Parse an escape sequence after its backslash, and store its character in *@c. */
static bool kbr_regex_escape(struct kbr_regex_parser *p, u32 *c)
{
	static const char names[] = "afnrtv", values[] = "\a\f\n\r\t\v";
	const char *name;

	if (p->at == p->end)
		return kbr_regex_fail(p, "trailing backslash");
	*c = kbr_regex_take(p);
	if (*c == 'x')
		return kbr_regex_hex(p, c);
	if (*c == '0') {
		*c = kbr_regex_number(p, 8, 2);
		return true;
	}
	name = *c && *c < KBR_REGEX_FOREIGN ? strchr(names, (int)*c) : NULL;
	if (name) {
		*c = values[name - names];
		return true;
	}
	if ((*c >= '1' && *c <= '9') || *c == 'k')
		return kbr_regex_fail(p, "backreferences are not supported");
	if (*c == 'p' || *c == 'P')
		return kbr_regex_fail(p, "Unicode classes are not supported");
	if (kbr_regex_is_word(*c) && *c != '_')
		return kbr_regex_fail(p, "invalid escape sequence");
	return true;
}

/* ---- sets ---- */

/* Parse a POSIX class such as [:alpha:] within a set. */
static bool kbr_regex_posix(struct kbr_regex_parser *p, u32 *set)
{
	static const struct {
		const char *name;
		const char *ranges;	/* first and last characters */
	} classes[] = {
		{ "alnum:]", "09AZaz" }, { "alpha:]", "AZaz" }, { "ascii:]", "\x01\x7f" },
		{ "blank:]", "\t\t  " }, { "cntrl:]", "\x01\x1f\x7f\x7f" }, { "digit:]", "09" },
		{ "graph:]", "!~" }, { "lower:]", "az" }, { "print:]", " ~" },
		{ "punct:]", "!/:@[`{~" }, { "space:]", "\t\r  " }, { "upper:]", "AZ" },
		{ "word:]", "09AZaz__" }, { "xdigit:]", "09AFaf" },
	};
	u32 has[KBR_REGEX_SET_WORDS] = { 0 };
	const char *range;
	unsigned int i, n;
	bool invert;

	p->at += 2;
	invert = kbr_regex_next_is(p, "^");
	p->at += invert;
	for (i = 0; i < ARRAY_SIZE(classes); i++) {
		if (!kbr_regex_next_is(p, classes[i].name))
			continue;
		p->at += strlen(classes[i].name);
		for (range = classes[i].ranges; *range; range += 2)
			kbr_regex_set_add(has, range[0], range[1]);
		if (invert)
			kbr_regex_set_invert(has);
		for (n = 0; n < KBR_REGEX_SET_WORDS; n++)
			set[n] |= has[n];
		return true;
	}
	return kbr_regex_fail(p, "invalid character class");
}

/* Parse one character of a set into *@c. A class such as \d is added to @set instead, and sets *@class. */
static bool kbr_regex_set_item(struct kbr_regex_parser *p, u32 *set, u32 *c, bool *class)
{
	*class = false;
	if (!kbr_regex_next_is(p, "\\")) {
		*c = kbr_regex_take(p);
		return true;
	}
	p->at++;
	if (p->at < p->end && kbr_regex_class(*p->at, set)) {
		p->at++;
		*class = true;
		return true;
	}
	return kbr_regex_escape(p, c);
}

/* Parse a character set after its opening bracket. */
static bool kbr_regex_set(struct kbr_regex_parser *p)
{
	u32 set[KBR_REGEX_SET_WORDS] = { 0 };
	bool invert = kbr_regex_next_is(p, "^"), first = true, class;
	u32 from, to;

	p->at += invert;
	for (; first || !kbr_regex_next_is(p, "]"); first = false) {
		if (p->at == p->end)
			return kbr_regex_fail(p, "missing closing ]");
		if (kbr_regex_next_is(p, "[:")) {
			if (!kbr_regex_posix(p, set))
				return false;
			continue;
		}
		if (!kbr_regex_set_item(p, set, &from, &class))
			return false;
		if (class)
			continue;
		to = from;
		if (kbr_regex_next_is(p, "-") && !kbr_regex_next_is(p, "-]") && p->at + 1 < p->end) {
			p->at++;
			if (!kbr_regex_set_item(p, set, &to, &class))
				return false;
			if (class || to < from)
				return kbr_regex_fail(p, "invalid character class range");
		}
		kbr_regex_set_add(set, from, to);
	}
	p->at++;
	if (p->fold)
		kbr_regex_set_fold(set);
	if (invert)
		kbr_regex_set_invert(set);
	return kbr_regex_emit_set(p, set);
}

/* ---- groups ---- */

/* Parse the flags of "(?i)" or "(?i:". The second form opens a group and sets *@group. */
static bool kbr_regex_flags(struct kbr_regex_parser *p, bool *group)
{
	bool on = true;

	for (; p->at < p->end; p->at++) {
		switch (*p->at) {
		case 'i':
			p->fold = on;
			break;
		case 'm':
		case 's':
		case 'U':
			/* These flags have no effect: names have no lines, and greediness is irrelevant. */
			break;
		case '-':
			on = false;
			break;
		case ':':
		case ')':
			*group = *p->at++ == ':';
			return true;
		default:
			return kbr_regex_fail(p, "invalid or unsupported group (?...)");
		}
	}
	return kbr_regex_fail(p, "missing closing )");
}

/* Parse the start of a group after its opening parenthesis. */
static bool kbr_regex_open(struct kbr_regex_parser *p)
{
	bool fold = p->fold, group = true;

	if (kbr_regex_next_is(p, "?P<") ||
	    (kbr_regex_next_is(p, "?<") && !kbr_regex_next_is(p, "?<=") && !kbr_regex_next_is(p, "?<!"))) {
		while (p->at < p->end && *p->at != '>')
			p->at++;
		if (p->at == p->end)
			return kbr_regex_fail(p, "invalid named group");
		p->at++;
	} else if (kbr_regex_next_is(p, "?")) {
		p->at++;
		if (!kbr_regex_flags(p, &group))
			return false;
	}
	p->atom = -1;
	/* Flags without a group, as in (?i), apply until the enclosing group ends. */
	if (!group)
		return true;
	if (p->depth == KBR_REGEX_DEPTH_MAX)
		return kbr_regex_fail(p, "too many nested groups");
	p->groups[p->depth++] = (struct kbr_regex_group) {
		.start = p->regex->count, .branch = p->regex->count, .fold = fold,
	};
	return true;
}

/* Finish the alternative before a "|": put a SPLIT in front of it, and a JUMP to the group's end after it. */
static bool kbr_regex_alternate(struct kbr_regex_parser *p)
{
	struct kbr_regex_group *group = &p->groups[p->depth - 1];
	struct kbr_regex *re = p->regex;
	int at;

	if (!kbr_regex_insert(p, group->branch, 1, 0))
		return false;
	at = re->count;
	if (!kbr_regex_emit(p, KBR_REGEX_JUMP, group->jumps ? at - (group->jumps - 1) : 0, 0))
		return false;
	re->code[group->branch].y = re->count - group->branch;
	group->jumps = at + 1;
	group->branch = re->count;
	p->atom = -1;
	return true;
}

static void kbr_regex_close(struct kbr_regex_parser *p)
{
	struct kbr_regex_group *group = &p->groups[--p->depth];
	struct kbr_regex *re = p->regex;
	int at = (int)group->jumps - 1, distance;

	while (at >= 0) {
		distance = re->code[at].x;
		re->code[at].x = re->count - at;
		at = distance ? at - distance : -1;
	}
	p->atom = group->start;
	p->fold = group->fold;
}

/* ---- repetitions ---- */

/* Repeat the last atom @min to @max times. A @max of -1 means no limit. */
static bool kbr_regex_repeat(struct kbr_regex_parser *p, int min, int max)
{
	struct kbr_regex *re = p->regex;
	int start = p->atom, len = re->count - start, from = start, copies, i;

	if (start < 0)
		return kbr_regex_fail(p, "nothing to repeat");
	p->atom = -1;
	if (!max) {
		re->count = start;
		return true;
	}
	copies = max > 0 ? max : min > 0 ? min : 1;
	for (i = 0; i < copies; i++) {
		bool optional = i >= min;

		if (!i && optional) {
			if (!kbr_regex_insert(p, start, 1, len + 1))
				return false;
			from = start + 1;
		} else if (i) {
			if ((optional && !kbr_regex_emit(p, KBR_REGEX_SPLIT, 1, len + 1)) ||
			    !kbr_regex_room(p, len))
				return false;
			memcpy(&re->code[re->count], &re->code[from], len * sizeof(*re->code));
			re->count += len;
		}
	}
	if (max > 0)
		return true;
	if (min)	/* repeat the last copy, or continue */
		return kbr_regex_emit(p, KBR_REGEX_SPLIT, -len, 1);
	re->code[start].y = len + 2;
	return kbr_regex_emit(p, KBR_REGEX_JUMP, -(len + 1), 0);
}

/* Parse {2}, {2,} or {2,5}. Returns false for anything else, in which case the brace is a literal. */
static bool kbr_regex_counts(struct kbr_regex_parser *p, int *min, int *max)
{
	const u8 *at = p->at + 1;
	int *to = min;

	*min = 0;
	*max = -1;
	if (at == p->end || *at < '0' || *at > '9')
		return false;
	for (; at < p->end; at++) {
		if (*at >= '0' && *at <= '9') {
			if (*to < 0)
				*to = 0;
			if (*to <= KBR_REGEX_REPEAT_MAX)
				*to = 10 * *to + (*at - '0');
		} else if (*at == ',' && to == min) {
			to = max;
		} else {
			break;
		}
	}
	if (at == p->end || *at != '}')
		return false;
	if (to == min)
		*max = *min;
	p->at = at + 1;
	return true;
}

/* Parse a repetition operator if one follows, and report that in *@repeated. */
static bool kbr_regex_maybe_repeat(struct kbr_regex_parser *p, bool *repeated)
{
	int min = 0, max = -1;

	*repeated = true;
	if (kbr_regex_next_is(p, "*") || kbr_regex_next_is(p, "+") || kbr_regex_next_is(p, "?")) {
		min = *p->at == '+';
		max = *p->at == '?' ? 1 : -1;
		p->at++;
	} else if (!kbr_regex_next_is(p, "{") || !kbr_regex_counts(p, &min, &max)) {
		*repeated = false;
		return true;
	}
	if (min > KBR_REGEX_REPEAT_MAX || max > KBR_REGEX_REPEAT_MAX || (max >= 0 && max < min))
		return kbr_regex_fail(p, "invalid repetition count");
	/* A non-greedy operator matches the same names. */
	if (kbr_regex_next_is(p, "?"))
		p->at++;
	return kbr_regex_repeat(p, min, max);
}

/* ---- the parser ---- */

/* Parse an escape sequence outside a set, after its backslash. */
static bool kbr_regex_backslash(struct kbr_regex_parser *p)
{
	u32 set[KBR_REGEX_SET_WORDS] = { 0 }, c = p->at < p->end ? *p->at : 0;

	p->atom = -1;
	if (kbr_regex_class(c, set)) {
		p->at++;
		return kbr_regex_emit_set(p, set);
	}
	switch (c) {
	case 'Q':
		p->at++;
		p->quoted = true;
		return true;
	case 'A':
		p->at++;
		return kbr_regex_emit(p, KBR_REGEX_START, 0, 0);
	case 'z':
		p->at++;
		return kbr_regex_emit(p, KBR_REGEX_END, 0, 0);
	case 'b':
	case 'B':
		p->at++;
		return kbr_regex_emit(p, c == 'b' ? KBR_REGEX_WORD : KBR_REGEX_NO_WORD, 0, 0);
	case 'C':
		p->at++;
		p->atom = p->regex->count;
		return kbr_regex_emit(p, KBR_REGEX_ANY, 0, 0);
	default:
		return kbr_regex_escape(p, &c) && kbr_regex_emit_char(p, c);
	}
}

static bool kbr_regex_parse_quoted(struct kbr_regex_parser *p)
{
	if (kbr_regex_next_is(p, "\\E")) {
		p->at += 2;
		p->quoted = false;
		return true;
	}
	return kbr_regex_emit_char(p, kbr_regex_take(p));
}

static bool kbr_regex_parse_one(struct kbr_regex_parser *p)
{
	u32 c = kbr_regex_take(p);

	switch (c) {
	case '\\':
		return kbr_regex_backslash(p);
	case '[':
		return kbr_regex_set(p);
	case '(':
		return kbr_regex_open(p);
	case ')':
		if (p->depth < 2)
			return kbr_regex_fail(p, "unexpected )");
		kbr_regex_close(p);
		return true;
	case '|':
		return kbr_regex_alternate(p);
	case '.':
		p->atom = p->regex->count;
		return kbr_regex_emit(p, KBR_REGEX_ANY, 0, 0);
	case '^':
	case '$':
		p->atom = p->regex->count;
		return kbr_regex_emit(p, c == '^' ? KBR_REGEX_START : KBR_REGEX_END, 0, 0);
	default:
		return kbr_regex_emit_char(p, c);
	}
}

static bool kbr_regex_parse(struct kbr_regex_parser *p)
{
	bool repeated = false, ok = true;

	p->groups[p->depth++] = (struct kbr_regex_group) { .start = 0 };
	while (ok && p->at < p->end) {
		if (p->quoted) {
			ok = kbr_regex_parse_quoted(p);
			repeated = false;
			continue;
		}
		if (repeated && (*p->at == '*' || *p->at == '+' || *p->at == '?'))
			return kbr_regex_fail(p, "a repetition of a repetition");
		ok = kbr_regex_maybe_repeat(p, &repeated);
		if (ok && !repeated)
			ok = kbr_regex_parse_one(p);
	}
	if (ok && p->depth > 1)
		return kbr_regex_fail(p, "missing closing )");
	if (!ok)
		return false;
	kbr_regex_close(p);
	/* kbr_regex_room() has reserved this instruction. */
	p->regex->code[p->regex->count++] = (struct kbr_regex_step) { .op = KBR_REGEX_MATCH };
	return true;
}

struct kbr_regex *kbr_regex_compile(const struct kbr_str *pattern, const char **why)
{
	struct kbr_regex_parser *p;
	struct kbr_regex *regex;
	bool ok;

	*why = NULL;
	if (pattern->len < 0 || pattern->len > KBR_REGEX_LEN_MAX) {
		*why = "the expression is too long";
		return NULL;
	}
	regex = kvmalloc(sizeof(*regex) + (pattern->len / 2 + 1) * sizeof(*regex->sets),
			 GFP_KERNEL_ACCOUNT);
	p = kvmalloc(sizeof(*p), GFP_KERNEL_ACCOUNT);
	if (!regex || !p) {
		kvfree(regex);
		kvfree(p);
		return NULL;
	}
	regex->count = 0;
	regex->sets_count = 0;
	regex->round = 0;
	memset(regex->seen, 0, sizeof(regex->seen));
	memset(p, 0, sizeof(*p));
	p->regex = regex;
	p->at = (const u8 *)pattern->at;
	p->end = p->at + pattern->len;
	p->atom = -1;
	ok = kbr_regex_parse(p);
	*why = p->why;
	kvfree(p);
	if (ok)
		return regex;
	kvfree(regex);
	return NULL;
}

void kbr_regex_free(struct kbr_regex *regex)
{
	kvfree(regex);
}

/* ---- matching ---- */

static bool kbr_regex_takes(const struct kbr_regex *re, const struct kbr_regex_step *step, u8 c)
{
	switch (step->op) {
	case KBR_REGEX_ANY:
		return true;
	case KBR_REGEX_SET:
		return kbr_regex_set_has(re->sets[step->x], c);
	default:
		return step->x < 0 ? (int)kbr_regex_lower(c) == -step->x - 1 : c == step->x;
	}
}

/* Does the assertion @op hold at position @pos? */
static bool kbr_regex_holds(u16 op, const u8 *name, size_t len, size_t pos)
{
	bool before = pos && kbr_regex_is_word(name[pos - 1]);
	bool behind = pos < len && kbr_regex_is_word(name[pos]);

	switch (op) {
	case KBR_REGEX_START:
		return !pos;
	case KBR_REGEX_END:
		return pos == len;
	case KBR_REGEX_WORD:
		return before != behind;
	default:
		return before == behind;
	}
}

static unsigned int kbr_regex_push(struct kbr_regex *re, unsigned int depth, int at)
{
	if (re->seen[at] == re->round)
		return depth;
	re->seen[at] = re->round;
	re->stack[depth] = at;
	return depth + 1;
}

/* Add the consuming instructions that are reachable from @at to @list. Returns true if MATCH is reachable. */
static bool kbr_regex_follow(struct kbr_regex *re, int at, u16 *list, unsigned int *count,
			     const u8 *name, size_t len, size_t pos)
{
	unsigned int depth = kbr_regex_push(re, 0, at);
	const struct kbr_regex_step *step;
	bool over = false;

	while (depth) {
		at = re->stack[--depth];
		step = &re->code[at];
		switch (step->op) {
		case KBR_REGEX_CHAR:
		case KBR_REGEX_ANY:
		case KBR_REGEX_SET:
			list[(*count)++] = at;
			break;
		case KBR_REGEX_SPLIT:
			depth = kbr_regex_push(re, depth, at + step->y);
			depth = kbr_regex_push(re, depth, at + step->x);
			break;
		case KBR_REGEX_JUMP:
			depth = kbr_regex_push(re, depth, at + step->x);
			break;
		case KBR_REGEX_MATCH:
			over = true;
			break;
		default:
			if (kbr_regex_holds(step->op, name, len, pos))
				depth = kbr_regex_push(re, depth, at + 1);
		}
	}
	return over;
}

bool kbr_regex_match(struct kbr_regex *regex, const char *text, size_t len)
{
	const u8 *name = (const u8 *)text;
	unsigned int count = 0, more, i;
	size_t pos;
	bool over;

	regex->round++;
	over = kbr_regex_follow(regex, 0, regex->now, &count, name, len, 0);
	for (pos = 0; pos < len && count; pos++) {
		regex->round++;
		more = 0;
		over = false;
		for (i = 0; i < count; i++) {
			int at = regex->now[i];

			if (kbr_regex_takes(regex, &regex->code[at], name[pos]))
				over |= kbr_regex_follow(regex, at + 1, regex->next, &more, name, len,
							 pos + 1);
		}
		memcpy(regex->now, regex->next, more * sizeof(*regex->now));
		count = more;
	}
	return over && pos == len;
}
