// SPDX-License-Identifier: GPL-2.0-only
/* The value of one config: from text to a field of a structure, and back. */
#include <linux/ctype.h>
#include <linux/kernel.h>
#include <linux/string.h>

#include "control/config_value.h"

/* Digits with an optional minus, nothing else: kstrtoll() also takes "+1" and "1\n". */
static int kbr_config_parse_number(const char *text, s64 *value)
{
	const char *digits = text + (*text == '-');

	if (!*digits || digits[strspn(digits, "0123456789")])
		return -EINVAL;
	return kstrtoll(text, 10, value);
}

/* A list of "delete" and "compact", in any order; kbr_config_set_put() has removed spaces around commas */
static int kbr_config_parse_policy(const char *name, const char *text, s64 *value,
				   struct kbr_refusal *why)
{
	const char *at = text;
	size_t len;

	*value = 0;
	if (!*text)
		return 0;
	do {
		len = strcspn(at, ",");
		if (len == 6 && !memcmp(at, "delete", len))
			*value |= KBR_POLICY_DELETE;
		else if (len == 7 && !memcmp(at, "compact", len))
			*value |= KBR_POLICY_COMPACT;
		else
			len = 0;
		at += len;
	} while (len && *at++ == ',');
	if (len)
		return 0;
	return kbr_refuse(why, -EINVAL, 0,
			  "config %s must be delete, compact, or compact,delete, or empty, not \"%.40s\"",
			  name, text);
}

/* A Java class name also matches without its package prefix. */
static bool kbr_config_is_word(const char *word, const char *text)
{
	const char *class = strrchr(word, '.');

	return !strcmp(text, word) || (class && !strcmp(text, class + 1));
}

static int kbr_config_parse_word(const struct kbr_config_def *def, const char *name,
				 const char *text, s64 *value, struct kbr_refusal *why)
{
	*value = kbr_config_is_word(def->words[1], text);
	if (*value || !strcmp(text, def->words[0]))
		return 0;
	return kbr_refuse(why, -EINVAL, 0, "config %s must be %s or %s, not \"%.40s\"", name,
			  def->words[0][0] ? def->words[0] : "empty", def->words[1], text);
}

static int kbr_config_parse_choice(const struct kbr_config_def *def, const char *name,
				   const char *text, s64 *value, struct kbr_refusal *why)
{
	char words[100];
	size_t len = 0;
	unsigned int i;

	for (i = 0; i < KBR_WORDS_MAX && def->words[i]; i++) {
		*value = i;
		if (!strcmp(text, def->words[i]))
			return 0;
		len += scnprintf(words + len, sizeof(words) - len, "%s%s", i ? ", " : "",
				 def->words[i]);
	}
	return kbr_refuse(why, -EINVAL, 0, "config %s must be one of %s, not \"%.40s\"", name, words,
			  text);
}

static int kbr_config_parse_bool(const char *name, const char *text, s64 *value,
				 struct kbr_refusal *why)
{
	*value = !strcmp(text, "true");
	if (*value || !strcmp(text, "false"))
		return 0;
	return kbr_refuse(why, -EINVAL, 0, "config %s must be true or false, not \"%.40s\"",
			  name, text);
}

/* Parse a decimal number from 0 to 1. Digits after the ninth decimal place are ignored. */
static int kbr_config_parse_ratio(const char *name, const char *text, s64 *value,
				  struct kbr_refusal *why)
{
	size_t whole = strspn(text, "0123456789"), part = 0, i;
	const char *behind = text + whole;
	s64 unit = KBR_RATIO_UNIT;

	if (*behind == '.')
		part = strspn(++behind, "0123456789");
	*value = 0;
	for (i = 0; i < whole && *value <= KBR_RATIO_UNIT; i++)
		*value = *value * 10 + (text[i] - '0') * unit;
	for (i = 0; i < part; i++) {
		unit /= 10;
		*value += (behind[i] - '0') * unit;
	}
	if (whole + part && !behind[part] && *value <= KBR_RATIO_UNIT)
		return 0;
	return kbr_refuse(why, -EINVAL, 0, "config %s must be a number between 0 and 1, not \"%.40s\"",
			  name, text);
}

/* Print a ratio as Kafka does: "0.5", "1.0". */
static void kbr_config_print_ratio(u32 ratio, char *value, size_t size)
{
	size_t len = scnprintf(value, size, "%u.%09u", ratio / KBR_RATIO_UNIT,
			       ratio % KBR_RATIO_UNIT);

	while (len > 3 && value[len - 1] == '0' && value[len - 2] != '.')
		value[--len] = '\0';
}

/* Read a number up to @max at *@at, with the spaces around it. Return: -1 if there is none. */
static s64 kbr_config_get_number(const char **at, const char *end, s64 max)
{
	s64 number = -1;

	while (*at < end && isspace(**at))
		++*at;
	for (; *at < end && isdigit(**at) && number <= max; ++*at)
		number = (number < 0 ? 0 : number * 10) + **at - '0';
	while (*at < end && isspace(**at))
		++*at;
	return number > max ? -1 : number;
}

int kbr_throttled_parse(const char *text, size_t len, struct kbr_throttled *list)
{
	const char *end = text + len;
	s64 part, broker;
	int count;

	for (count = 0; !count || text < end; count++) {
		if (count && *text++ != ',')
			return 0;
		part = kbr_config_get_number(&text, end, KBR_TOPIC_PARTITIONS_MAX - 1);
		/* Refuse spaces around the colon, as Kafka does. */
		if (part < 0 || end - text < 2 || *text != ':' || !isdigit(text[-1]) ||
		    !isdigit(text[1]))
			return 0;
		text++;
		broker = kbr_config_get_number(&text, end, S32_MAX);
		if (broker < 0)
			return 0;
		if (list && count < KBR_THROTTLED_MAX)
			list->pair[count] = kbr_throttled_pair(part, broker);
	}
	return count;
}

static int kbr_config_parse_throttled(const char *name, const char *text,
				      struct kbr_throttled *list, struct kbr_refusal *why)
{
	int count;

	memset(list, 0, sizeof(*list));
	count = kbr_throttled_parse(text, strlen(text), list);
	/* Kafka's tools set an empty value to mean "none". */
	if (!*text || !strcmp(text, "none"))
		list->pair[0] = KBR_THROTTLED_NOBODY;
	else if (count > KBR_THROTTLED_MAX)
		memset(list, 0, sizeof(*list));
	else if (!count && strcmp(text, "*"))
		return kbr_refuse(why, -EINVAL, 0,
				  "config %s must be *, none or PARTITION:BROKER,..., not \"%.40s\"",
				  name, text);
	return 0;
}

/* Print the list in the syntax that kbr_config_parse_throttled() accepts. */
static void kbr_config_print_throttled(const struct kbr_throttled *list, char *value, size_t size)
{
	unsigned int i;
	size_t len = 0;
	u64 pair;

	if (!list->pair[0] || list->pair[0] == KBR_THROTTLED_NOBODY) {
		strscpy(value, list->pair[0] ? "none" : "*", size);
		return;
	}
	for (i = 0; i < KBR_THROTTLED_MAX && list->pair[i]; i++) {
		pair = list->pair[i] - 1;
		len += scnprintf(value + len, size - len, "%s%u:%d", i ? "," : "",
				 (u32)(pair >> 32), (s32)pair);
	}
}

static int kbr_config_parse_principals(const char *name, const char *text, struct kbr_refusal *why)
{
	const char *at = text + strspn(text, " ;");
	const char *next, *end;

	while (*at) {
		end = at + strcspn(at, ";");
		/* Refuse "User:a,User:b": names may contain commas, so this would silently be one principal. */
		next = strstr(at + 1, "User:");
		if (strncmp(at, "User:", 5) || end - at == 5 || (next && next < end))
			return kbr_refuse(why, -EINVAL, 0,
					  "config %s must have principals like User:admin, separated by semicolons, not \"%.60s\"",
					  name, text);
		at = end + strspn(end, " ;");
	}
	return 0;
}

static int kbr_config_parse_groups(const char *name, const char *text, struct kbr_refusal *why)
{
	unsigned int count;
	size_t len;

	for (count = 0; count < KBR_HOLD_GROUPS_MAX; count++) {
		len = strcspn(text, ",");
		if (!len || len > KBR_GROUP_NAME_MAX)
			return kbr_refuse(why, -EINVAL, 0,
					  "config %s must have names of 1 to %d bytes, with one comma between them",
					  name, KBR_GROUP_NAME_MAX);
		if (!text[len])
			return 0;
		text += len + 1;
	}
	return kbr_refuse(why, -EINVAL, 0, "config %s must not name more than %d groups", name, KBR_HOLD_GROUPS_MAX);
}

int kbr_config_parse(const struct kbr_config_def *def, const char *name, s64 factor,
		     const char *text, struct kbr_config_value *to, struct kbr_refusal *why)
{
	s64 *value = &to->number;

	switch (def->type) {
	case KBR_CONFIG_PRINCIPALS:
		*value = 0;
		return kbr_config_parse_principals(name, text, why);
	case KBR_CONFIG_LABEL:
	case KBR_CONFIG_TEXT:
		*value = !!*text;
		return 0;
	case KBR_CONFIG_GROUPS:
		*value = !!*text;
		return *text ? kbr_config_parse_groups(name, text, why) : 0;
	case KBR_CONFIG_THROTTLED:
		return kbr_config_parse_throttled(name, text, &to->throttled, why);
	case KBR_CONFIG_RATIO:
		return kbr_config_parse_ratio(name, text, value, why);
	case KBR_CONFIG_POLICY:
		return kbr_config_parse_policy(name, text, value, why);
	case KBR_CONFIG_WORD:
		return kbr_config_parse_word(def, name, text, value, why);
	case KBR_CONFIG_CHOICE:
		return kbr_config_parse_choice(def, name, text, value, why);
	case KBR_CONFIG_BOOL:
		return kbr_config_parse_bool(name, text, value, why);
	default:
		break;
	}
	if (kbr_config_parse_number(text, value))
		return kbr_refuse(why, -EINVAL, 0, "config %s must be a whole number, not \"%.40s\"",
				  name, text);
	if (*value != -1 && (*value > def->max / factor || *value < DIV_ROUND_UP(def->min, factor)))
		return kbr_refuse(why, -EINVAL, 0, "config %s must be between %lld and %lld, not %lld",
				  name, (long long)DIV_ROUND_UP(def->min, factor),
				  (long long)(def->max / factor), (long long)*value);
	if (*value == -1 && def->min > -1)
		return kbr_refuse(why, -EINVAL, 0, "config %s must be at least %lld", name,
				  (long long)DIV_ROUND_UP(def->min, factor));
	if (*value != -1)
		*value *= factor;
	return 0;
}

void kbr_config_store(const struct kbr_config_def *def, void *config,
		      const struct kbr_config_value *from)
{
	void *field = config + def->offset;
	struct kbr_throttled *list = field;
	struct kbr_log_config *log = field;
	s64 value = from->number;
	unsigned int i;

	switch (def->type) {
	case KBR_CONFIG_S64:
	case KBR_CONFIG_U64:
		WRITE_ONCE(*(s64 *)field, value);
		break;
	case KBR_CONFIG_U32:
	case KBR_CONFIG_CHOICE:
	case KBR_CONFIG_RATIO:
		WRITE_ONCE(*(u32 *)field, value);
		break;
	case KBR_CONFIG_BOOL:
	case KBR_CONFIG_LABEL:
	case KBR_CONFIG_GROUPS:
	case KBR_CONFIG_WORD:
		WRITE_ONCE(*(bool *)field, value);
		break;
	case KBR_CONFIG_POLICY:
		WRITE_ONCE(log->compact, value & KBR_POLICY_COMPACT);
		WRITE_ONCE(log->retain, value & KBR_POLICY_DELETE);
		break;
	case KBR_CONFIG_THROTTLED:
		for (i = 0; i < KBR_THROTTLED_MAX; i++)
			WRITE_ONCE(list->pair[i], from->throttled.pair[i]);
		break;
	case KBR_CONFIG_PRINCIPALS:
	case KBR_CONFIG_TEXT:
		break;
	}
}

void kbr_config_load(const struct kbr_config_def *def, const void *config,
		     struct kbr_config_value *to)
{
	const void *field = config + def->offset;
	const struct kbr_throttled *list = field;
	const struct kbr_log_config *log = field;
	unsigned int i;

	to->number = 0;
	switch (def->type) {
	case KBR_CONFIG_PRINCIPALS:
	case KBR_CONFIG_TEXT:
		break;
	case KBR_CONFIG_U32:
	case KBR_CONFIG_CHOICE:
	case KBR_CONFIG_RATIO:
		to->number = READ_ONCE(*(const u32 *)field);
		break;
	case KBR_CONFIG_BOOL:
	case KBR_CONFIG_LABEL:
	case KBR_CONFIG_GROUPS:
	case KBR_CONFIG_WORD:
		to->number = READ_ONCE(*(const bool *)field);
		break;
	case KBR_CONFIG_POLICY:
		to->number = (READ_ONCE(log->compact) ? KBR_POLICY_COMPACT : 0) |
			     (READ_ONCE(log->retain) ? KBR_POLICY_DELETE : 0);
		break;
	case KBR_CONFIG_THROTTLED:
		for (i = 0; i < KBR_THROTTLED_MAX; i++)
			to->throttled.pair[i] = READ_ONCE(list->pair[i]);
		break;
	default:
		to->number = READ_ONCE(*(const s64 *)field);
	}
}

void kbr_config_print(const struct kbr_config_def *def, const void *config, char *value)
{
	struct kbr_config_value loaded;
	s64 number;

	kbr_config_load(def, config, &loaded);
	number = loaded.number;
	if (def->type == KBR_CONFIG_PRINCIPALS || def->type == KBR_CONFIG_LABEL || def->type == KBR_CONFIG_GROUPS)
		value[0] = '\0';
	else if (def->type == KBR_CONFIG_THROTTLED)
		kbr_config_print_throttled(&loaded.throttled, value, KBR_CONFIG_VALUE_MAX + 1);
	else if (def->type == KBR_CONFIG_WORD || def->type == KBR_CONFIG_CHOICE ||
		 def->type == KBR_CONFIG_TEXT)
		strscpy(value, def->words[number], KBR_CONFIG_VALUE_MAX + 1);
	else if (def->type == KBR_CONFIG_RATIO)
		kbr_config_print_ratio(number, value, KBR_CONFIG_VALUE_MAX + 1);
	else if (def->type == KBR_CONFIG_POLICY)
		strscpy(value, !number ? "" : number == KBR_POLICY_DELETE ? "delete" :
			       number == KBR_POLICY_COMPACT ? "compact" : "compact,delete",
			KBR_CONFIG_VALUE_MAX + 1);
	else if (def->type == KBR_CONFIG_BOOL)
		strscpy(value, number ? "true" : "false", KBR_CONFIG_VALUE_MAX + 1);
	else
		snprintf(value, KBR_CONFIG_VALUE_MAX + 1, "%lld", (long long)number);
}
