/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * An input of the fuzzer is text, one step a line:
 *
 *	OPERATION SLOT KEY=VALUE...
 *
 * An operation is a Kafka request, a netlink command, an ioctl or one of the fuzzer's verbs. The slot is the
 * number of the connection, the open or the netlink socket that it uses. What a step does not say has a default
 * that makes a valid request (words.c). "KEY:2=VALUE" holds for the third element of an array alone. In a value:
 *
 *	%		the number of the array's element, plus that of the turn if the step has times=N
 *	&		the number of the element alone
 *	#		the slot
 *	\xNN		a byte
 *	TEXT*N		TEXT, repeated or cut to N bytes
 *	$NAME		what a reply in this slot has last said; $NAME@2: in slot 2; $NAME+1, $NAME-1: beside it
 *	id:TOPIC	the topic's id
 *	ints:1,2	big-endian numbers of 32 bits
 *	null		a null string or array, or an attribute that is left out
 *
 * The first line can be "cluster", for two brokers. After the line "brief", lists, values and turns are cut
 * short, and the input ends early.
 */
#ifndef _KBR_FUZZ_STEP_H
#define _KBR_FUZZ_STEP_H

#include <linux/types.h>

#include "codec/wire.h"

#define SLOTS		4
/* The fuzzer's own netlink sockets, one for each broker, come behind those of the input. */
#define OWN_SLOT	SLOTS
#define ALL_SLOTS	(SLOTS + 2)
#define STEPS_MAX	64
#define ARGS_MAX	40
#define KEYS_MAX	128
#define OPS_MAX		256
#define VALUE_MAX	(6 << 20)

#define COUNT_OF(array)	(sizeof(array) / sizeof(*(array)))

/** struct key - something that an operation has asked a step for; @words are worth trying, between blanks */
struct key {
	const char *name;
	const char *preset;
	const char *words;
	bool number, count;
};

/**
 * struct op - an operation
 * @name: in inputs
 * @run: does the current step
 * @data: for @run
 * @weight: how often the mutator chooses it
 * @served: the module has answered it without an error, at least once
 * @keys: what it has asked for so far
 * @keys_count: how many
 */
struct op {
	const char *name;
	void (*run)(const void *data);
	const void *data;
	unsigned int weight;
	bool served;
	struct key keys[KEYS_MAX];
	unsigned int keys_count;
};

struct step {
	struct op *op;
	unsigned int slot;
	unsigned int turn;
	unsigned int element;
	unsigned int count;
	struct {
		const char *key, *value;
	} args[ARGS_MAX];
};

extern struct op ops[OPS_MAX];
extern unsigned int ops_count;
/* The step that runs */
extern struct step *step;
/* Each step and reply is printed. */
extern bool verbose;
/* The input has said "brief". */
extern bool brief;

void op_add(const char *name, void (*run)(const void *data), const void *data, unsigned int weight);
struct op *op_find(const char *name);

/* Cuts @line into words. False: it is no step. */
bool step_parse(struct step *to, char *line);
/* Does a step of the fuzzer's own. */
void perform(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* What the step says for @key; else the preset in words.c; else @preset. Strings last until the input ends. */
struct kbr_str ask_str(const char *key, const char *preset);
const char *ask_text(const char *key, const char *preset);
s64 ask_number(const char *key, const char *preset);
s64 ask_range(const char *key, const char *preset, s64 least, s64 most);
/* Like ask_range(), for the number of elements of a list: the mutator makes these large. */
s64 ask_count(const char *key, const char *preset, s64 least, s64 most);
/* The number of the word among @words; the first is the default. */
unsigned int ask_choice(const char *key, const char *words);
bool step_has(const char *key);

void remember(unsigned int slot, const char *name, const void *bytes, size_t len);
void remember_number(unsigned int slot, const char *name, s64 number);
/* Terminated; empty if nothing is remembered */
struct kbr_str recall(unsigned int slot, const char *name);
s64 recall_number(unsigned int slot, const char *name);
void forget(unsigned int slot, const char *prefix);

/* Memory that lasts until steps_reset(), which forgets all that replies have said, too. */
void *scratch(size_t size);
void steps_reset(void);
/* Has the input used more memory than it may? It ends then. */
bool steps_exhausted(void);

/* words.c */
void words_find(const char *op, const char *key, const char **preset, const char **words);

/* The module has broken a rule: says so, and aborts. */
void finding(const char *format, ...) __attribute__((format(printf, 1, 2), noreturn));
void trace(const char *format, ...) __attribute__((format(printf, 1, 2)));

#endif
