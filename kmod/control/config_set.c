// SPDX-License-Identifier: GPL-2.0-only
/*
 * Sets of configs as a user has given them: sorted, bounded lists of unique
 * names with their values as text. config.c interprets the values.
 */
#include <linux/ctype.h>
#include <linux/slab.h>
#include <linux/string.h>

#include "control/config_set.h"

/* This exceeds the number of configs with an effect, so an unknown name is reported as such. */
#define KBR_CONFIGS_MAX		128

/* Return the index of @name, or the index at which to insert it. */
static unsigned int kbr_config_set_find(const struct kbr_config_set *set, const char *name,
					bool *found)
{
	unsigned int i;
	int order = -1;

	for (i = 0; i < set->count; i++) {
		order = strcmp(set->entries[i].name, name);
		if (order >= 0)
			break;
	}
	*found = i < set->count && !order;
	return i;
}

/*
 * Kafka ignores white space around a value and around the commas of a list, the case of
 * booleans, and a plus sign. Stored without all that, a value is one that every release accepts.
 */
static void kbr_config_tidy(char *value)
{
	char *from = strim(value), *to = value;

	if (*from == '+' && from[1] && !from[1 + strspn(from + 1, "0123456789")])
		from++;
	for (; *from; from++) {
		if (isspace(*from) && (skip_spaces(from)[0] == ',' || (to > value && to[-1] == ',')))
			continue;
		*to++ = *from;
	}
	*to = '\0';
	if (!strcasecmp(value, "true") || !strcasecmp(value, "false"))
		for (; *value; value++)
			*value = tolower(*value);
}

/**
 * kbr_config_set_put() - set a config, replacing what was there
 * @set: set
 * @name: copied
 * @value: copied, and tidied up
 *
 * Return: 0; -EINVAL a name or value that is empty or too long; -E2BIG too
 * many names; -ENOMEM.
 */
int kbr_config_set_put(struct kbr_config_set *set, const char *name, const char *value)
{
	struct kbr_config_entry *entries, fresh;
	unsigned int at;
	bool found;

	if (!*name || strlen(name) > KBR_CONFIG_NAME_MAX || strlen(value) > KBR_CONFIG_VALUE_MAX)
		return -EINVAL;
	fresh.value = kstrdup(value, GFP_KERNEL_ACCOUNT);
	if (!fresh.value)
		return -ENOMEM;
	kbr_config_tidy(fresh.value);
	at = kbr_config_set_find(set, name, &found);
	if (found) {
		kfree(set->entries[at].value);
		set->entries[at].value = fresh.value;
		return 0;
	}
	if (set->count >= KBR_CONFIGS_MAX) {
		kfree(fresh.value);
		return -E2BIG;
	}
	fresh.name = kstrdup(name, GFP_KERNEL_ACCOUNT);
	entries = krealloc_array(set->entries, set->count + 1, sizeof(*entries),
				 GFP_KERNEL_ACCOUNT);
	if (entries)
		set->entries = entries;
	if (!fresh.name || !entries) {
		kfree(fresh.name);
		kfree(fresh.value);
		return -ENOMEM;
	}
	memmove(entries + at + 1, entries + at, (set->count - at) * sizeof(*entries));
	entries[at] = fresh;
	set->count++;
	return 0;
}

/* kbr_config_set_del() - take @name out; 0, or -ENOENT if it was not set */
int kbr_config_set_del(struct kbr_config_set *set, const char *name)
{
	unsigned int at;
	bool found;

	at = kbr_config_set_find(set, name, &found);
	if (!found)
		return -ENOENT;
	kfree(set->entries[at].name);
	kfree(set->entries[at].value);
	set->count--;
	memmove(set->entries + at, set->entries + at + 1,
		(set->count - at) * sizeof(*set->entries));
	if (!set->count) {
		kfree(set->entries);
		set->entries = NULL;
	}
	return 0;
}

/* kbr_config_set_get() - the value of @name, owned by @set, or NULL */
const char *kbr_config_set_get(const struct kbr_config_set *set, const char *name)
{
	unsigned int at;
	bool found;

	at = kbr_config_set_find(set, name, &found);
	return found ? set->entries[at].value : NULL;
}

/* kbr_config_set_copy() - make @to (overwritten, not freed) a copy of @from; 0 or -ENOMEM and @to is empty */
int kbr_config_set_copy(struct kbr_config_set *to, const struct kbr_config_set *from)
{
	unsigned int i;
	int err;

	memset(to, 0, sizeof(*to));
	for (i = 0; i < from->count; i++) {
		err = kbr_config_set_put(to, from->entries[i].name, from->entries[i].value);
		if (err) {
			kbr_config_set_free(to);
			return err;
		}
	}
	return 0;
}

int kbr_config_set_merge(struct kbr_config_set *to, const struct kbr_config_set *from,
			 const struct kbr_config_set *set, const struct kbr_config_set *del,
			 int (*known)(const char *name, struct kbr_refusal *why),
			 struct kbr_refusal *why)
{
	int err = kbr_config_set_copy(to, from);
	unsigned int i;

	for (i = 0; !err && i < del->count; i++) {
		err = known(del->entries[i].name, why);
		if (!err)
			kbr_config_set_del(to, del->entries[i].name);
	}
	for (i = 0; !err && i < set->count; i++)
		err = kbr_config_set_put(to, set->entries[i].name, set->entries[i].value);
	if (err)
		kbr_config_set_free(to);
	return err;
}

/* kbr_config_list_find() - the position of @word, which has @len bytes, in the comma-separated @list; or NULL */
char *kbr_config_list_find(const char *list, const char *word, size_t len)
{
	while (*list) {
		size_t n = strcspn(list, ",");

		if (n == len && !memcmp(list, word, len))
			return (char *)list;
		list += n + (list[n] == ',');
	}
	return NULL;
}

/* kbr_config_set_free() - free what is in @set and leave it empty */
void kbr_config_set_free(struct kbr_config_set *set)
{
	unsigned int i;

	for (i = 0; i < set->count; i++) {
		kfree(set->entries[i].name);
		kfree(set->entries[i].value);
	}
	kfree(set->entries);
	memset(set, 0, sizeof(*set));
}
