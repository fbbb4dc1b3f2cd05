/* SPDX-License-Identifier: GPL-2.0-only */
/* The value of one config, as a row of the tables in config.c describes it. */
#ifndef _KBR_CONTROL_CONFIG_VALUE_H
#define _KBR_CONTROL_CONFIG_VALUE_H

#include <linux/types.h>

#include "base/refusal.h"
#include "control/config.h"

/* Most keywords that an enumerated config can accept as its value */
#define KBR_WORDS_MAX	6

enum kbr_config_type {
	KBR_CONFIG_S64,
	KBR_CONFIG_U64,
	KBR_CONFIG_U32,
	KBR_CONFIG_BOOL,
	KBR_CONFIG_WORD,	/* one of two @words; stored as bool, true for the second */
	KBR_CONFIG_CHOICE,	/* one of @words; stored as its u32 index */
	KBR_CONFIG_RATIO,	/* 0 to 1, stored as u32 in KBR_RATIO_UNIT */
	/* The types from here on are shown as they were set. */
	KBR_CONFIG_POLICY,	/* a list of delete and compact; a mask of the bits below */
	KBR_CONFIG_THROTTLED,	/* *, none or PARTITION:BROKER,... */
	KBR_CONFIG_PRINCIPALS,	/* like User:a;User:b; it has no field, see kbr_config_set_get() */
	KBR_CONFIG_LABEL,	/* any text, kept only in the set; stored as bool, true if not empty */
	KBR_CONFIG_GROUPS,	/* names of groups with commas between them; stored like KBR_CONFIG_LABEL */
	KBR_CONFIG_TEXT,	/* parsed by the code that uses it; @words has the default */
};

/* Bits of a parsed cleanup.policy; they are stored as kbr_log_config.retain and kbr_log_config.compact */
#define KBR_POLICY_DELETE	1
#define KBR_POLICY_COMPACT	2

/**
 * struct kbr_config_def - one config
 * @name: the config's name
 * @broker: name of the broker-wide default of a topic's or a group's config, NULL none
 * @type: how it is stored
 * @offset: offset of the field in struct kbr_topic_config, kbr_broker_config or kbr_group_config
 * @min: smallest value
 * @max: largest value
 * @initial: default
 * @words: the accepted words of KBR_CONFIG_WORD and KBR_CONFIG_CHOICE
 * @local: the config controls access, so Kafka clients cannot change it
 * @memory: if the config limits kernel memory, the approximate bytes per unit of its value; otherwise 0
 * @level: cluster level from which all brokers know the config; 0 if they do at every level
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
	bool local;
	u16 memory;
	u8 level;
};

/**
 * struct kbr_config_value - a parsed value of any type
 * @number: value of all types except KBR_CONFIG_THROTTLED
 * @throttled: value of KBR_CONFIG_THROTTLED
 */
struct kbr_config_value {
	s64 number;
	struct kbr_throttled throttled;
};

/**
 * kbr_throttled_parse() - parse the @len bytes of "PARTITION:BROKER,..." at @text
 * @list: gets as many pairs as fit; may be NULL
 *
 * Return: the number of pairs, or 0 if the text is no such list.
 */
int kbr_throttled_parse(const char *text, size_t len, struct kbr_throttled *list);
/**
 * kbr_config_parse() - parse and validate @text
 * @name: the config's name for error messages
 * @factor: multiplier from the unit of @name to that of @def, such as 60000 from minutes to ms
 */
int kbr_config_parse(const struct kbr_config_def *def, const char *name, s64 factor,
		     const char *text, struct kbr_config_value *to, struct kbr_refusal *why);
/**
 * kbr_config_store() - write the value to its field of the structure @config
 *
 * Writers and readers of topics use the fields without a lock while they are altered: each field is one word, and any
 * mixture of old and new is valid.
 */
void kbr_config_store(const struct kbr_config_def *def, void *config,
		      const struct kbr_config_value *from);
/** kbr_config_load() - read the value from its field of the structure @config */
void kbr_config_load(const struct kbr_config_def *def, const void *config,
		     struct kbr_config_value *to);
/** kbr_config_print() - print the value in @config to @value, which has KBR_CONFIG_VALUE_MAX + 1 bytes */
void kbr_config_print(const struct kbr_config_def *def, const void *config, char *value);

#endif /* _KBR_CONTROL_CONFIG_VALUE_H */
