/* SPDX-License-Identifier: GPL-2.0-only */
/* The value of one config, as a row of the tables in config.c describes it. */
#ifndef _KBR_CONTROL_CONFIG_VALUE_H
#define _KBR_CONTROL_CONFIG_VALUE_H

#include <linux/types.h>

#include "base/refusal.h"
#include "control/config.h"

/* Most words that a config can have */
#define KBR_WORDS_MAX	6

enum kbr_config_type {
	KBR_CONFIG_S64,
	KBR_CONFIG_U64,
	KBR_CONFIG_U32,
	KBR_CONFIG_BOOL,
	KBR_CONFIG_WORD,	/* one of two @words; stored as bool: is it the second? */
	KBR_CONFIG_CHOICE,	/* one of @words; stored as u32: which one */
	KBR_CONFIG_RATIO,	/* 0 to 1, stored as u32 in KBR_RATIO_UNIT */
	KBR_CONFIG_POLICY,	/* a list of delete and compact; a mask of the bits below */
	KBR_CONFIG_THROTTLED,	/* *, none or PARTITION:BROKER,... */
	KBR_CONFIG_PRINCIPALS,	/* like User:a;User:b; it has no field, see kbr_config_set_get() */
	KBR_CONFIG_LABEL,	/* any text, which only the set has; stored as bool: is it not empty? */
	KBR_CONFIG_TEXT,	/* the owner of its table parses it; @words has the default */
};

/* kbr_log_config.retain and .compact */
#define KBR_POLICY_DELETE	1
#define KBR_POLICY_COMPACT	2

/**
 * struct kbr_config_def - one config
 * @name: a topic's name, or a broker's in the broker table
 * @broker: name of the broker-wide default of a topic's or a group's config, NULL none
 * @type: how it is stored
 * @offset: where, in struct kbr_topic_config, kbr_broker_config or kbr_share_config
 * @min: smallest value
 * @max: largest value
 * @initial: default
 * @words: the accepted words of KBR_CONFIG_WORD and KBR_CONFIG_CHOICE
 * @else_why: why a KBR_CONFIG_BOOL cannot be true; NULL: it can
 * @local: it decides who may do what, so Kafka clients cannot change it
 * @memory: it limits the kernel's memory, of which each unit can take about this many bytes
 * @level: from which all brokers of a cluster know it; 0: see kbd_config_level()
 */
struct kbr_config_def {
	const char *name;
	const char *broker;
	enum kbr_config_type type;
	unsigned int offset;
	s64 min;
	s64 max;
	s64 initial;
	const char *words[KBR_WORDS_MAX];
	const char *else_why;
	bool local;
	u16 memory;
	u8 level;
};

/**
 * struct kbr_config_value - a value under way
 * @number: of all types but one
 * @throttled: of KBR_CONFIG_THROTTLED
 */
struct kbr_config_value {
	s64 number;
	struct kbr_throttled throttled;
};

/**
 * kbr_config_parse() - take the value from @text
 * @name: what messages call the config
 * @factor: how many units of @def one unit of @name is
 */
int kbr_config_parse(const struct kbr_config_def *def, const char *name, s64 factor,
		     const char *text, struct kbr_config_value *to, struct kbr_refusal *why);
/**
 * kbr_config_store() - write the value to its field of the structure @config
 *
 * Appends and readers look at these without a lock while they are altered: each field is one
 * word, and any mixture of old and new is valid.
 */
void kbr_config_store(const struct kbr_config_def *def, void *config,
		      const struct kbr_config_value *from);
/** kbr_config_load() - read it back */
void kbr_config_load(const struct kbr_config_def *def, const void *config,
		     struct kbr_config_value *to);
/** kbr_config_print() - the value in @config as text, which has room for KBR_CONFIG_VALUE_MAX and a NUL */
void kbr_config_print(const struct kbr_config_def *def, const void *config, char *value);

#endif /* _KBR_CONTROL_CONFIG_VALUE_H */
