// SPDX-License-Identifier: GPL-2.0-or-later
/* Entries of the cluster's metadata; see entries.h. */
#include <stdlib.h>
#include <string.h>

#include "entries.h"

static char *copy_text(const char *text)
{
	char *copy = strdup(text);

	if (!copy)
		abort();
	return copy;
}

/* Return the index of @name, or the index at which to insert it. *@there is set to whether the entry exists. */
static unsigned int place_of(const struct kbd_entries *entries, const char *name, bool *there)
{
	unsigned int low = 0, high = entries->count;

	*there = false;
	while (low < high) {
		unsigned int middle = (low + high) / 2;
		int order = strcmp(name, entries->entry[middle].name);

		if (!order) {
			*there = true;
			return middle;
		}
		if (order < 0)
			high = middle;
		else
			low = middle + 1;
	}
	return low;
}

static void free_value(char *value)
{
	explicit_bzero(value, strlen(value));
	free(value);
}

const struct kbd_entry *kbd_entries_find(const struct kbd_entries *entries, const char *name)
{
	bool there;
	unsigned int at = place_of(entries, name, &there);

	return there ? &entries->entry[at] : NULL;
}

bool kbd_entries_has_changed(const struct kbd_entries *entries, const char *name, const char *value,
			     u64 base)
{
	const struct kbd_entry *entry = kbd_entries_find(entries, name);
	unsigned int i;

	if (entry)
		return entry->changed > base && (!value || strcmp(entry->value, value));
	if (!value)
		return false;
	for (i = 0; i < entries->gones; i++)
		if (entries->gone[i].index > base && !strcmp(entries->gone[i].name, name))
			return true;
	return entries->forgotten > base;
}

void kbd_entries_remember(struct kbd_entries *entries, const char *name, u64 index)
{
	if (entries->gones == KBD_GONE_MAX) {
		entries->forgotten = entries->gone[0].index;
		free(entries->gone[0].name);
		entries->gones--;
		memmove(&entries->gone[0], &entries->gone[1], entries->gones * sizeof(entries->gone[0]));
	}
	entries->gone[entries->gones++] = (struct kbd_gone){ .name = copy_text(name), .index = index };
}

static void delete_at(struct kbd_entries *entries, unsigned int at)
{
	free(entries->entry[at].name);
	free_value(entries->entry[at].value);
	entries->count--;
	memmove(&entries->entry[at], &entries->entry[at + 1],
		(entries->count - at) * sizeof(*entries->entry));
}

static struct kbd_entry *insert_at(struct kbd_entries *entries, unsigned int at, const char *name,
				   const char *value)
{
	if (entries->count == entries->room) {
		entries->room = entries->room ? entries->room * 2 : 16;
		entries->entry = reallocarray(entries->entry, entries->room, sizeof(*entries->entry));
		if (!entries->entry)
			abort();
	}
	memmove(&entries->entry[at + 1], &entries->entry[at],
		(entries->count - at) * sizeof(*entries->entry));
	entries->count++;
	entries->entry[at] = (struct kbd_entry){ .name = copy_text(name), .value = copy_text(value) };
	return &entries->entry[at];
}

struct kbd_entry *kbd_entries_set(struct kbd_entries *entries, const char *name, const char *value,
				  u64 index)
{
	struct kbd_entry *entry;
	bool there;
	unsigned int at = place_of(entries, name, &there);

	if (!value) {
		if (there) {
			delete_at(entries, at);
			kbd_entries_remember(entries, name, index);
		}
		return NULL;
	}
	if (there) {
		entry = &entries->entry[at];
		free_value(entry->value);
		entry->value = copy_text(value);
	} else {
		if (entries->count == KBD_ENTRIES_MAX)
			return NULL;
		entry = insert_at(entries, at, name, value);
		entry->created = index;
	}
	entry->changed = index;
	return entry;
}

void kbd_entries_clear(struct kbd_entries *entries)
{
	unsigned int i;

	for (i = 0; i < entries->count; i++) {
		free(entries->entry[i].name);
		free_value(entries->entry[i].value);
	}
	free(entries->entry);
	for (i = 0; i < entries->gones; i++)
		free(entries->gone[i].name);
	memset(entries, 0, sizeof(*entries));
}

void kbd_entries_copy(struct kbd_entries *to, const struct kbd_entries *from)
{
	unsigned int i;

	kbd_entries_clear(to);
	for (i = 0; i < from->count; i++)
		insert_at(to, i, from->entry[i].name, from->entry[i].value)->created = from->entry[i].created;
	to->index = from->index;
}

bool kbd_entries_each(const struct kbd_entries *now, const struct kbd_entries *was, unsigned int at[2],
		      struct kbd_entry *entry)
{
	while (at[0] < now->count || at[1] < was->count) {
		const struct kbd_entry *a = at[0] < now->count ? &now->entry[at[0]] : NULL;
		const struct kbd_entry *b = at[1] < was->count ? &was->entry[at[1]] : NULL;
		int order = !a ? 1 : !b ? -1 : strcmp(a->name, b->name);

		at[0] += order <= 0;
		at[1] += order >= 0;
		if (!order && a->created == b->created && !strcmp(a->value, b->value))
			continue;
		*entry = order <= 0 ? *a : (struct kbd_entry){ .name = b->name };
		return true;
	}
	return false;
}

void kbd_entries_follow(struct kbd_entries *was, unsigned int at[2], const struct kbd_entry *entry)
{
	bool there;
	unsigned int place = place_of(was, entry->name, &there);

	if (there) {
		delete_at(was, place);
		at[1]--;
	}
	if (entry->value) {
		insert_at(was, place, entry->name, entry->value)->created = entry->created;
		at[1]++;
	}
}
