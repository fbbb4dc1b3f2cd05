/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * The description of each config, as Kafka's tools show it. tools/configs/generate creates config_text-gen.c from the
 * comments in config.c.
 */
#ifndef _KBR_CONTROL_CONFIG_TEXT_H
#define _KBR_CONTROL_CONFIG_TEXT_H

#include <linux/types.h>

enum kbr_config_kafka_type {
	KBR_CONFIG_TYPE_UNKNOWN = 0,
	KBR_CONFIG_TYPE_BOOLEAN = 1,
	KBR_CONFIG_TYPE_STRING = 2,
	KBR_CONFIG_TYPE_INT = 3,
	KBR_CONFIG_TYPE_LONG = 5,
	KBR_CONFIG_TYPE_DOUBLE = 6,
	KBR_CONFIG_TYPE_LIST = 7,
};

struct kbr_config_text {
	const char *name;
	s8 type;
	const char *text;
};

/* Sorted by name. A topic config and its broker-wide default have separate entries. */
extern const struct kbr_config_text kbr_config_texts[];
extern const unsigned int kbr_config_texts_count;

/** kbr_config_text_find() - the text of config @name, or NULL */
const struct kbr_config_text *kbr_config_text_find(const char *name);

#endif /* _KBR_CONTROL_CONFIG_TEXT_H */
