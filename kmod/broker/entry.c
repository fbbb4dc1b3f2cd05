// SPDX-License-Identifier: GPL-2.0-only
/* Lists of entries of a cluster's metadata; see entry.h. */
#include <linux/mm.h>
#include <linux/slab.h>
#include <linux/string.h>
#include <linux/kbroker_netlink.h>

#include "broker/entry.h"

#define KBR_ENTRIES_FIRST	4u

static int kbr_entry_list_grow(struct kbr_entry_list *list)
{
	unsigned int room = max(2 * list->room, KBR_ENTRIES_FIRST);
	struct kbr_entry *more = kvmalloc_array(room, sizeof(*more), GFP_KERNEL);

	if (!more)
		return -ENOMEM;
	if (list->count)
		memcpy(more, list->entry, list->count * sizeof(*more));
	kvfree(list->entry);
	list->entry = more;
	list->room = room;
	return 0;
}

int kbr_entry_list_add(struct kbr_entry_list *list, const char *name, const char *value)
{
	struct kbr_entry entry = {};

	if (strlen(name) > KBROKER_ENTRY_MAX || (value && strlen(value) > KBROKER_ENTRY_MAX))
		return -ENAMETOOLONG;
	if (list->count == list->room && kbr_entry_list_grow(list))
		return -ENOMEM;
	entry.name = kstrdup(name, GFP_KERNEL);
	if (value)
		entry.value = kstrdup(value, GFP_KERNEL);
	if (!entry.name || (value && !entry.value)) {
		kfree(entry.name);
		kfree_sensitive(entry.value);
		return -ENOMEM;
	}
	list->entry[list->count++] = entry;
	return 0;
}

void kbr_entry_list_free(struct kbr_entry_list *list)
{
	unsigned int i;

	for (i = 0; i < list->count; i++) {
		kfree(list->entry[i].name);
		kfree_sensitive(list->entry[i].value);
	}
	kvfree(list->entry);
	memset(list, 0, sizeof(*list));
}
