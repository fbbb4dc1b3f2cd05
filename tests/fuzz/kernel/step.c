// SPDX-License-Identifier: GPL-2.0-only
/* Steps, their values, and what replies have said; see step.h. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "machine.h"

#define SCRATCH_MAX	(48 << 20)
#define MEMORY_MAX	160
#define BRIEF_VALUE	200000
#define BRIEF_COUNT	40

struct op ops[OPS_MAX];
unsigned int ops_count;
struct step *step;
bool verbose, brief;

/* Only a step that began within the limit takes more, so this is room enough. */
static char arena[4 * SCRATCH_MAX] __attribute__((aligned(8)));
static size_t arena_used;

static struct {
	char name[40];
	struct kbr_str value;
} memory[ALL_SLOTS][MEMORY_MAX];
static unsigned int memory_count[ALL_SLOTS];

void finding(const char *format, ...)
{
	va_list args;

	va_start(args, format);
	fputs("FINDING: ", stderr);
	vfprintf(stderr, format, args);
	fputc('\n', stderr);
	va_end(args);
	abort();
}

void trace(const char *format, ...)
{
	va_list args;

	if (!verbose)
		return;
	va_start(args, format);
	vfprintf(stderr, format, args);
	va_end(args);
}

void *scratch(size_t size)
{
	char *at = arena + arena_used;

	arena_used += (size + 8) & ~7UL;
	if (arena_used > sizeof(arena))
		finding("the fuzzer has run out of its own memory");
	return memset(at, 0, size + 1);
}

bool steps_exhausted(void)
{
	return arena_used > SCRATCH_MAX;
}

void steps_reset(void)
{
	arena_used = 0;
	brief = false;
	memset(memory_count, 0, sizeof(memory_count));
}

/* ---- what replies have said ---- */

static unsigned int memory_find(unsigned int slot, const char *name)
{
	unsigned int i;

	for (i = 0; i < memory_count[slot] && strcmp(memory[slot][i].name, name); i++)
		;
	return i;
}

void remember(unsigned int slot, const char *name, const void *bytes, size_t len)
{
	unsigned int i = memory_find(slot, name);

	if (i == MEMORY_MAX || (steps_exhausted() && slot < OWN_SLOT))
		return;
	memory_count[slot] += i == memory_count[slot];
	snprintf(memory[slot][i].name, sizeof(memory[slot][i].name), "%s", name);
	memory[slot][i].value = (struct kbr_str) { memcpy(scratch(len), bytes, len), len };
}

void remember_number(unsigned int slot, const char *name, s64 number)
{
	char text[24];

	remember(slot, name, text, sprintf(text, "%lld", number));
}

struct kbr_str recall(unsigned int slot, const char *name)
{
	unsigned int i = memory_find(slot, name);

	return i < memory_count[slot] ? memory[slot][i].value : (struct kbr_str) { "", 0 };
}

s64 recall_number(unsigned int slot, const char *name)
{
	return strtoll(recall(slot, name).at, NULL, 0);
}

void forget(unsigned int slot, const char *prefix)
{
	unsigned int i = 0;

	while (i < memory_count[slot])
		if (!strncmp(memory[slot][i].name, prefix, strlen(prefix)))
			memory[slot][i] = memory[slot][--memory_count[slot]];
		else
			i++;
}

/* ---- operations and steps ---- */

void op_add(const char *name, void (*run)(const void *data), const void *data, unsigned int weight)
{
	if (ops_count == OPS_MAX || op_find(name))
		finding("no room for the operation %s", name);
	ops[ops_count++] = (struct op) { .name = name, .run = run, .data = data, .weight = weight };
}

struct op *op_find(const char *name)
{
	for (unsigned int i = 0; i < ops_count; i++)
		if (!strcmp(ops[i].name, name))
			return &ops[i];
	return NULL;
}

bool step_parse(struct step *to, char *line)
{
	char *rest, *word = strtok_r(line, " \t\r", &rest), *equals;

	*to = (struct step) { .op = word ? op_find(word) : NULL };
	if (!to->op)
		return false;
	while ((word = strtok_r(NULL, " \t\r", &rest)) && to->count < ARGS_MAX) {
		equals = strchr(word, '=');
		if (!equals) {
			to->slot = strtoul(word, NULL, 10) % ALL_SLOTS;
			continue;
		}
		*equals = 0;
		to->args[to->count].key = word;
		to->args[to->count++].value = equals + 1;
	}
	return true;
}

void perform(const char *format, ...)
{
	struct step own, *outer = step;
	char line[8192];
	va_list args;

	va_start(args, format);
	vsnprintf(line, sizeof(line), format, args);
	va_end(args);
	trace("    (%s)\n", line);
	if (!step_parse(&own, line))
		finding("no such operation: %s", line);
	step = &own;
	own.op->run(own.op->data);
	step = outer;
}

/* ---- values ---- */

static const char *step_find(const char *key)
{
	const char *value = NULL, *name;
	size_t len = strlen(key);

	for (unsigned int i = 0; i < step->count; i++) {
		name = step->args[i].key;
		if (strncmp(name, key, len))
			continue;
		if (!name[len])
			value = step->args[i].value;
		else if (name[len] == ':' && strtoul(name + len + 1, NULL, 10) == step->element)
			return step->args[i].value;
	}
	return value;
}

bool step_has(const char *key)
{
	return step_find(key);
}

/* The mutator learns from this which keys an operation has. */
static const char *step_value(const char *name, const char *preset, const char *words, bool number)
{
	struct op *op = step->op;
	struct key *key;

	for (key = op->keys; key < op->keys + op->keys_count && strcmp(key->name, name); key++)
		;
	if (key == op->keys + KEYS_MAX)
		finding("%s has too many keys", op->name);
	if (key == op->keys + op->keys_count) {
		*key = (struct key) { .name = strdup(name), .words = words, .number = number };
		if (!words)
			words_find(op->name, name, &key->preset, &key->words);
		op->keys_count++;
	}
	return step_find(name) ?: key->preset ?: preset;
}

static struct kbr_str expand_recalled(char *name)
{
	char *sign = strpbrk(name, "+"), *at, *text;
	unsigned int slot = step->slot;
	struct timespec now;
	struct kbr_str value;
	s64 beside = 0;

	/* Names of netlink have hyphens, but no digit follows these. */
	for (at = name; !sign && (at = strchr(at, '-')); at++)
		if (at[1] >= '0' && at[1] <= '9')
			sign = at;
	if (sign) {
		beside = strtoll(sign, NULL, 10);
		*sign = 0;
	}
	at = strchr(name, '@');
	if (at) {
		*at = 0;
		slot = strtoul(at + 1, NULL, 10) % ALL_SLOTS;
	}
	if (!strcmp(name, "now")) {
		clock_gettime(CLOCK_REALTIME, &now);
		remember_number(slot, name, now.tv_sec * 1000LL + now.tv_nsec / 1000000);
	}
	value = recall(slot, name);
	if (!sign)
		return value;
	text = scratch(24);
	return (struct kbr_str) { text, sprintf(text, "%lld", (s64)(strtoull(value.at, NULL, 0) + beside)) };
}

static struct kbr_str expand_ints(const char *text)
{
	u8 *bytes = scratch(4 * strlen(text));
	char *end = (char *)text;
	s32 len = 0;

	for (; *end; len += 4) {
		u32 number = __builtin_bswap32(strtol(end, &end, 10));

		memcpy(bytes + len, &number, 4);
		end += !!*end;
	}
	return (struct kbr_str) { (char *)bytes, len };
}

static struct kbr_str expand(const char *value)
{
	const char *star = strrchr(value, '*'), *end = value + strlen(value);
	char text[2048], *to;
	size_t len = 0, whole, most = brief ? BRIEF_VALUE : VALUE_MAX;
	unsigned int byte;

	if (!strcmp(value, "null"))
		return (struct kbr_str) { NULL, -1 };
	if (star && star[1] && !star[1 + strspn(star + 1, "0123456789")])
		end = star;
	for (const char *at = value; at < end && len < sizeof(text) - 16; at++) {
		if (*at == '%' || *at == '#') {
			len += sprintf(text + len, "%u", *at == '#' ? step->slot : step->element + step->turn);
		} else if (*at == '&') {
			len += sprintf(text + len, "%u", step->element);
		} else if (end - at >= 4 && *at == '\\' && sscanf(at, "\\x%2x", &byte) == 1) {
			text[len++] = byte;
			at += 3;
		} else {
			text[len++] = *at;
		}
	}
	text[len] = 0;
	if (value[0] == '$')
		return expand_recalled(text + 1);
	if (!strncmp(value, "ints:", 5) && len >= 5)
		return expand_ints(text + 5);
	if (!strncmp(value, "id:", 3) && len >= 3)
		return (struct kbr_str) { memcpy(scratch(16), topic_id(text + 3), 16), 16 };
	whole = end == star && len && !steps_exhausted() ? strtoul(star + 1, NULL, 10) : len;
	whole = whole < most ? whole : most;
	to = memcpy(scratch(whole), text, len < whole ? len : whole);
	for (size_t done = len; done < whole; done *= 2)
		memcpy(to + done, to, done < whole - done ? done : whole - done);
	return (struct kbr_str) { to, whole };
}

struct kbr_str ask_str(const char *key, const char *preset)
{
	return expand(step_value(key, preset, NULL, false));
}

const char *ask_text(const char *key, const char *preset)
{
	return ask_str(key, preset).at ?: "";
}

s64 ask_number(const char *key, const char *preset)
{
	struct kbr_str value = expand(step_value(key, preset, NULL, true));

	/* What no reply has said yet is -1, as for a producer without an id. */
	return value.len > 0 ? (s64)strtoull(value.at, NULL, 0) : -1;
}

s64 ask_range(const char *key, const char *preset, s64 least, s64 most)
{
	s64 number = ask_number(key, preset);

	return number < least ? least : number > most ? most : number;
}

s64 ask_count(const char *key, const char *preset, s64 least, s64 most)
{
	s64 count = ask_range(key, preset, least, brief ? BRIEF_COUNT : most);
	struct key *asked = step->op->keys;

	while (strcmp(asked->name, key))
		asked++;
	asked->count = true;
	return count;
}

unsigned int ask_choice(const char *key, const char *words)
{
	const char *value = step_value(key, "", words, false);
	unsigned int n = 0;

	for (size_t len; *words; words += len + !!words[len], n++) {
		len = strcspn(words, " ");
		if (len == strlen(value) && !strncmp(words, value, len))
			return n;
	}
	return 0;
}
