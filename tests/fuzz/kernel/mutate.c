// SPDX-License-Identifier: GPL-2.0-only
/*
 * What libFuzzer calls. It keeps the corpus and chooses the inputs; the mutations here know the form of a step,
 * and learn the keys of each operation from the inputs that have run.
 *
 * $KBROKER_FUZZ_STATE names a directory of the host. The input that runs is in its file "current", since a crash
 * takes the fuzzer with it. The fuzzer ends when the file "stop" appears there.
 */
#include <fcntl.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <x86intrin.h>

#include "machine.h"
#include "probe/probe.h"

#define LINE_MAX_BYTES	1000
#define STEPS_USUAL	40
#define LONG_LIST	3000
/* Inputs that are not brief get one part in so many of the time. */
#define LARGE_SHARE	3
#define MANY_PARTITIONS	"CreatePartitions 3 topics.count=400"

int LLVMFuzzerInitialize(int *argc, char ***argv);
int LLVMFuzzerTestOneInput(const u8 *data, size_t size);
size_t LLVMFuzzerMutate(u8 *data, size_t size, size_t room);
size_t LLVMFuzzerCustomMutator(u8 *data, size_t size, size_t room, unsigned int seed);
size_t LLVMFuzzerCustomCrossOver(const u8 *one, size_t one_size, const u8 *other, size_t other_size, u8 *out,
				 size_t room, unsigned int seed);

static u8 counters[PROBE_COUNTERS + sizeof(rule_grades)]
	__attribute__((used, aligned(64), section("__libfuzzer_extra_counters")));
static int state, current;
/* Cycles of the processor that mutated inputs have taken, for the machine's clock stands still */
static u64 cycles_all, cycles_large;
static bool mutating;

struct program {
	bool cluster, brief;
	unsigned int count;
	char lines[STEPS_MAX][LINE_MAX_BYTES];
};

static unsigned int below(unsigned int limit)
{
	return limit ? random() % limit : 0;
}

static void load(struct program *program, const u8 *data, size_t size)
{
	const u8 *end = data + size, *next;

	program->cluster = size >= 8 && !memcmp(data, "cluster\n", 8);
	program->count = 0;
	for (data += program->cluster ? 8 : 0; data < end && program->count < STEPS_MAX; data = next + 1) {
		next = memchr(data, '\n', end - data) ?: end;
		if (next > data && *data != '#' && (next - data != 5 || memcmp(data, "brief", 5)))
			snprintf(program->lines[program->count++], LINE_MAX_BYTES, "%.*s", (int)(next - data), data);
	}
}

static size_t store(const struct program *program, u8 *data, size_t room)
{
	size_t size = sprintf((char *)data, "%s%s", program->cluster ? "cluster\n" : "",
			      program->brief ? "brief\n" : ""), len;

	for (unsigned int i = 0; i < program->count && size + (len = strlen(program->lines[i])) < room; i++) {
		memcpy(data + size, program->lines[i], len);
		size += len;
		data[size++] = '\n';
	}
	return size;
}

static void insert(struct program *program, unsigned int at, const char *line)
{
	char copy[LINE_MAX_BYTES];

	strcpy(copy, line);
	program->count -= program->count == STEPS_MAX;
	at = at < program->count ? at : program->count;
	memmove(program->lines + at + 1, program->lines + at, (program->count++ - at) * LINE_MAX_BYTES);
	strcpy(program->lines[at], copy);
}

static void cut(struct program *program, unsigned int at)
{
	memmove(program->lines + at, program->lines + at + 1, (--program->count - at) * LINE_MAX_BYTES);
}

static void choose_word(char *to, const char *words)
{
	unsigned int count = 1;

	for (const char *at = words; (at = strchr(at, ' ')); at++)
		count++;
	for (count = below(count); count; count--)
		words = strchr(words, ' ') + 1;
	sprintf(to, "%.*s", (int)strcspn(words, " "), words);
}

static void choose_value(char value[400], const struct key *key)
{
	u8 bytes[64];
	size_t len;

	if (key->words && below(5)) {
		choose_word(value, key->words);
	} else if (key->number) {
		choose_word(value, below(4) ? "0 0 1 1 1 2 2 3 4 5 -1 -1 %" :
			    "-2 6 7 8 16 33 100 127 128 255 256 1000 4000 32767 65536 2147483647 -2147483648 4294967296 "
			    "9223372036854775807 -9223372036854775808");
		if (!below(8))
			sprintf(value, "%u", below(200));
	} else if (below(2)) {
		choose_word(value,
			    "null  x \\x00 \\xff\\xfe a/b x*255 x*256 x*4000 x*32767 x*32768 x*200000 x*4500000 %");
	} else {
		choose_word(value, key->words ?: key->preset ?: "x");
		len = strnlen(value, sizeof(bytes));
		memcpy(bytes, value, len);
		len = LLVMFuzzerMutate(bytes, len ?: 1, sizeof(bytes));
		*value = 0;
		for (size_t i = 0; i < len; i++)
			value += sprintf(value, bytes[i] > ' ' && bytes[i] < 127 ? "%c" : "\\x%02x", bytes[i]);
	}
}

/* Sets a key of the step, or with @unset takes one away. */
static void change(char *line, bool unset)
{
	char copy[LINE_MAX_BYTES], value[400], name[120], out[2 * LINE_MAX_BYTES], *end;
	const struct key *key;
	struct step parsed;

	if (!step_parse(&parsed, strcpy(copy, line)))
		return;
	key = &parsed.op->keys[below(parsed.op->keys_count)];
	/* Damage gets a request refused, and the fuzzers of the parsers do more of it. */
	if (key->name && (strstr(key->name, "flip") || strstr(key->name, "tags") || strstr(key->name, "cut_")))
		key = &parsed.op->keys[below(parsed.op->keys_count)];
	if (!key->name || (unset && !parsed.count)) {
		parsed.slot = below(SLOTS);
		unset = true;
	}
	if (unset)
		snprintf(name, sizeof(name), "%s", parsed.count ? parsed.args[below(parsed.count)].key : "");
	else
		snprintf(name, sizeof(name), strchr(key->name, '.') && !below(5) ? "%s:%u" : "%s", key->name, below(3));
	end = out + sprintf(out, "%s %u", parsed.op->name, below(12) ? parsed.slot : below(SLOTS));
	for (unsigned int i = 0; i < parsed.count; i++)
		if (strcmp(parsed.args[i].key, name))
			end += sprintf(end, " %s=%s", parsed.args[i].key, parsed.args[i].value);
	if (!unset) {
		choose_value(value, key);
		sprintf(end, " %s=%s", name, value);
	}
	if (strlen(out) < LINE_MAX_BYTES)
		strcpy(line, out);
}

static void invent(char *line, const struct op *op)
{
	unsigned int weight = 0;

	for (unsigned int i = 0; i < ops_count && !op; i++)
		weight += ops[i].weight;
	weight = below(weight);
	for (unsigned int i = 0; !op; weight -= ops[i++].weight)
		if (weight < ops[i].weight)
			op = &ops[i];
	sprintf(line, "%s %u", op->name, below(2) ? 0 : below(SLOTS));
	for (unsigned int n = below(4); n; n--)
		change(line, false);
}

/* ---- large inputs: what is not linear or not charged shows only in these ---- */

/* Of two values for a key the later one counts. */
static void __attribute__((format(printf, 2, 3))) append(char *line, const char *format, ...)
{
	char more[200];
	va_list args;

	va_start(args, format);
	if (strlen(line) + vsnprintf(more, sizeof(more), format, args) < LINE_MAX_BYTES)
		strcat(line, more);
	va_end(args);
}

static const struct op *op_of(const char *line)
{
	char copy[LINE_MAX_BYTES];
	struct step parsed;

	return step_parse(&parsed, strcpy(copy, line)) ? parsed.op : NULL;
}

/* One of the operation's counts, or one of its texts; NULL if it has none */
static const struct key *choose_size(const struct op *op, bool count)
{
	const struct key *chosen = NULL;
	unsigned int seen = 0;

	for (const struct key *key = op->keys; key < op->keys + op->keys_count; key++)
		if ((count ? key->count : !key->number) && !below(++seen))
			chosen = key;
	return chosen;
}

/* The first name that an operation asks for says what it is about: a group, a transaction, a topic. */
static const struct key *subject_of(const struct op *op)
{
	for (const struct key *key = op->keys; key < op->keys + op->keys_count; key++)
		if (!key->number && key->preset && key->words && strcmp(key->preset, "null"))
			return key;
	return NULL;
}

/* What to add to a step so that @key is a long text or a long list. lighten() knows the latter by its blank. */
static void grow(char *growth, const struct op *op, const struct key *key)
{
	if (!key->count) {
		append(growth, " %s=x*%u", key->name, below(2) ? 30000 : 200000);
		return;
	}
	append(growth, " %s=%u ", key->name, LONG_LIST);
	/* The next text is that of its elements, which mostly differ. */
	while (key < op->keys + op->keys_count && key->number)
		key++;
	if (key < op->keys + op->keys_count && below(8))
		append(growth, " %s=n%%", key->name);
}

/* Inserts other steps about the same kind of thing as @op, each with a long list. */
static void follow(struct program *program, unsigned int at, const struct op *op)
{
	const struct key *subject = subject_of(op), *other, *key;
	unsigned int first = below(ops_count), count = 0;
	char line[LINE_MAX_BYTES];

	for (unsigned int i = 0; subject && i < ops_count && count < 16; i++) {
		const struct op *next = &ops[(first + i) % ops_count];

		other = subject_of(next);
		key = choose_size(next, true);
		if (next == op || !key || !other || strcmp(other->preset, subject->preset))
			continue;
		sprintf(line, "%s %u %s=%u ", next->name, below(SLOTS), key->name, LONG_LIST);
		insert(program, at + below(++count), line);
	}
}

/* All steps of @op grow alike: by @key, or without one by their turns. Returns the place behind one of them. */
static unsigned int swell(struct program *program, const struct op *op, const struct key *key)
{
	const struct key *subject = subject_of(op);
	char growth[LINE_MAX_BYTES] = "";
	unsigned int seen = 0, at = 0;

	if (key)
		grow(growth, op, key);
	else
		append(growth, " times=%u", below(2) ? 30 : 200);
	if (!key && subject && below(2))
		append(growth, " %s=%s%%", subject->name, subject->preset);
	for (unsigned int i = 0; i < program->count; i++) {
		if (op_of(program->lines[i]) != op)
			continue;
		if (key || !strstr(program->lines[i], " times="))
			append(program->lines[i], "%s", growth);
		at = below(++seen) ? at : i;
	}
	return at + 1;
}

/* Before the step at @at come copies of it, in each of which another text is long. */
static void spread(struct program *program, unsigned int at, const struct op *op)
{
	char line[LINE_MAX_BYTES];

	for (const struct key *key = op->keys; key < op->keys + op->keys_count && at < STEPS_MAX - 1; key++) {
		if (key->number)
			continue;
		strcpy(line, program->lines[at]);
		append(line, " %s=x*200000", key->name);
		insert(program, at++, line);
	}
}

/* Chance would take hours: so as soon as an operation is met, its texts are made long once, and each list twice. */
static bool swell_untried(struct program *program)
{
	static u8 tries[OPS_MAX][KEYS_MAX];
	static bool texts_tried[OPS_MAX];
	unsigned int first = below(program->count);

	for (unsigned int i = 0; i < program->count; i++) {
		unsigned int at = (first + i) % program->count;
		const struct op *op = op_of(program->lines[at]);

		if (op && subject_of(op) && !texts_tried[op - ops]) {
			texts_tried[op - ops] = true;
			spread(program, at, op);
			return true;
		}
		for (unsigned int k = 0; op && subject_of(op) && k < op->keys_count; k++) {
			if (!op->keys[k].count || tries[op - ops][k] == 2)
				continue;
			tries[op - ops][k]++;
			follow(program, swell(program, op, &op->keys[k]), op);
			return true;
		}
	}
	return false;
}

static void swell_any(struct program *program, const struct op *op)
{
	const struct key *key = below(8) ? choose_size(op, below(2)) : NULL;
	unsigned int at = swell(program, op, key);

	if ((!key || key->count) && below(2))
		follow(program, at, op);
}

/* ---- mutations ---- */

static void invent_fault(char *line)
{
	static const char *const kinds[] = { "alloc", "alloc", "alloc", "sync", "slow" };

	/* Other orders of the tasks refuse nothing, so they may last. */
	if (!below(3))
		sprintf(line, "fail 0 what=yield skip=%u count=%u", below(30), below(3) ? 2000 : 1 + below(3));
	else
		sprintf(line, "fail 0 what=%s skip=%u count=%u", kinds[below(COUNT_OF(kinds))],
			below(1 + below(30)), below(4) ? 1 : 1 + below(100));
}

static void mutate(struct program *program)
{
	unsigned int at = below(program->count), choice = program->count ? below(100) : 0;
	char line[LINE_MAX_BYTES];

	if (choice < 24) {
		invent(line, NULL);
		insert(program, below(2) ? program->count : below(program->count + 1), line);
	} else if (choice < 34) {
		invent_fault(line);
		insert(program, at, line);
	} else if (choice < 41 && !program->brief && op_of(program->lines[at])) {
		swell_any(program, op_of(program->lines[at]));
	} else if (choice < 42 && !program->brief) {
		insert(program, 0, MANY_PARTITIONS);
	} else if (choice < 70) {
		change(program->lines[at], false);
	} else if (choice < 76) {
		change(program->lines[at], true);
	} else if (choice < 86) {
		strcpy(line, program->lines[at]);
		if (below(2))
			change(line, false);
		insert(program, at + 1 + below(program->count - at), line);
	} else if (choice < 90) {
		strcpy(line, program->lines[at]);
		cut(program, at);
		insert(program, below(program->count + 1), line);
	} else if (choice < 99) {
		cut(program, at);
	} else {
		program->cluster ^= 1;
	}
}

/* libFuzzer does not know what an input costs, so most children lose what has made their parent slow. */
static void lighten(struct program *program)
{
	char *times, *list, *rest, pattern[16];

	program->brief = cycles_large * LARGE_SHARE > cycles_all;
	if (!program->brief && !below(4))
		return;
	for (unsigned int i = program->count; i--;)
		if (!strcmp(program->lines[i], MANY_PARTITIONS))
			cut(program, i);
	while (program->count > STEPS_USUAL)
		cut(program, program->count - 1 - below(1 + below(program->count)));
	sprintf(pattern, "=%u ", LONG_LIST);
	for (unsigned int i = 0; i < program->count; i++) {
		while ((list = strstr(program->lines[i], pattern)))
			memmove(list + 2, strchr(list, ' '), strlen(strchr(list, ' ')) + 1);
		times = strstr(program->lines[i], " times=");
		if (!times || strspn(times + 7, "0123456789") < (strncmp(program->lines[i], "restart", 7) ? 2U : 1U))
			continue;
		times[7] = '2';
		rest = strchrnul(times + 7, ' ');
		memmove(times + 8, rest, strlen(rest) + 1);
	}
}

size_t LLVMFuzzerCustomMutator(u8 *data, size_t size, size_t room, unsigned int seed)
{
	static struct program program;

	srandom(seed);
	mutating = true;
	load(&program, data, size);
	lighten(&program);
	if (swell_untried(&program)) {
		program.brief = false;
		return store(&program, data, room);
	}
	/* An input costs far more than its mutations. */
	for (unsigned int n = 1 + below(8); n; n--)
		mutate(&program);
	return store(&program, data, room);
}

/* Some steps of the other input go in between. */
size_t LLVMFuzzerCustomCrossOver(const u8 *one, size_t one_size, const u8 *other, size_t other_size, u8 *out,
				 size_t room, unsigned int seed)
{
	static struct program program, guest;
	unsigned int from, at;

	srandom(seed);
	load(&program, one, one_size);
	load(&guest, other, other_size);
	lighten(&program);
	lighten(&guest);
	at = below(program.count + 1);
	from = below(2) ? 0 : below(guest.count);
	for (unsigned int n = 1 + below(12); n && from < guest.count; n--, at += 1 + !below(4))
		insert(&program, at, guest.lines[from++]);
	return store(&program, out, room);
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
	machine_init();
	state = open(getenv("KBROKER_FUZZ_STATE") ?: ".", O_RDONLY);
	current = openat(state, "current", O_WRONLY | O_CREAT | O_TRUNC, 0644);
	if (probe < 0 || current < 0)
		finding("the fuzzer lacks the probe or its directory");
	return 0;
}

int LLVMFuzzerTestOneInput(const u8 *data, size_t size)
{
	static unsigned int runs;
	u64 cycles = __rdtsc();

	/* libFuzzer prints its figures and exits. */
	if (++runs % 8 == 0 && !faccessat(state, "stop", F_OK, 0))
		raise(SIGINT);
	if (pwrite(current, data, size, 0) < 0 || ftruncate(current, size))
		finding("cannot store the input: %m");
	machine_run(data, size);
	if (read(probe, counters, PROBE_COUNTERS) != PROBE_COUNTERS)
		finding("the probe: %m");
	memcpy(counters + PROBE_COUNTERS, rule_grades, sizeof(rule_grades));
	cycles = mutating ? __rdtsc() - cycles : 0;
	cycles_all += cycles;
	cycles_large += brief ? 0 : cycles;
	return 0;
}
