// SPDX-License-Identifier: GPL-2.0-only
/*
 * A hash table with linear probing; see keymap.h. A quarter of the slots stays free, so that probe sequences are short.
 */
#include <linux/kernel.h>
#include <linux/random.h>
#include <linux/siphash.h>
#include <linux/slab.h>

#include "storage/keymap.h"

#define KBR_KEYMAP_SLOTS_MIN	64

/**
 * struct kbr_keymap_entry - one key
 * @hash: 128-bit hash of the key
 * @next: offset of the key's newest record, plus 1; 0 if the entry is free
 */
struct kbr_keymap_entry {
	u64 hash[2];
	s64 next;
};

static_assert(sizeof(struct kbr_keymap_entry) == KBR_KEYMAP_ENTRY);

/**
 * struct kbr_keymap - see keymap.h
 * @secret: SipHash keys for the two halves of a hash
 * @slots: entries
 * @left: number of keys that may still be added
 * @entry: the table
 */
struct kbr_keymap {
	siphash_key_t secret[2];
	u32 slots;
	u32 left;
	struct kbr_keymap_entry *entry;
};

struct kbr_keymap *kbr_keymap_create(u64 keys, u64 bytes_max)
{
	struct kbr_keymap *map = kzalloc(sizeof(*map), GFP_KERNEL_ACCOUNT);
	u64 slots = min3(keys + keys / 3 + 1, bytes_max / KBR_KEYMAP_ENTRY, (u64)U32_MAX);

	if (!map)
		return NULL;
	get_random_bytes(map->secret, sizeof(map->secret));
	slots = max_t(u64, slots, KBR_KEYMAP_SLOTS_MIN);
	for (;;) {
		map->entry = kvcalloc(slots, sizeof(*map->entry), GFP_KERNEL_ACCOUNT | __GFP_NOWARN |
									  __GFP_RETRY_MAYFAIL);
		if (map->entry)
			break;
		if (slots == KBR_KEYMAP_SLOTS_MIN) {
			kfree(map);
			return NULL;
		}
		slots = max_t(u64, slots / 2, KBR_KEYMAP_SLOTS_MIN);
	}
	map->slots = slots;
	map->left = slots - slots / 4;
	return map;
}

void kbr_keymap_destroy(struct kbr_keymap *map)
{
	if (!map)
		return;
	kvfree(map->entry);
	kfree(map);
}

/* The entry of a key, or the free one that it would get */
static struct kbr_keymap_entry *kbr_keymap_slot(const struct kbr_keymap *map, const u8 *key,
						u32 len, u64 hash[2])
{
	struct kbr_keymap_entry *entry;
	u32 i;

	hash[0] = siphash(key, len, &map->secret[0]);
	hash[1] = siphash(key, len, &map->secret[1]);
	for (i = reciprocal_scale(hash[0], map->slots);; i = i + 1 < map->slots ? i + 1 : 0) {
		entry = &map->entry[i];
		if (!entry->next || (entry->hash[0] == hash[0] && entry->hash[1] == hash[1]))
			return entry;
	}
}

int kbr_keymap_put(struct kbr_keymap *map, const u8 *key, u32 len, s64 offset)
{
	struct kbr_keymap_entry *entry;
	u64 hash[2];

	entry = kbr_keymap_slot(map, key, len, hash);
	if (!entry->next) {
		if (!map->left)
			return -ENOSPC;
		map->left--;
		entry->hash[0] = hash[0];
		entry->hash[1] = hash[1];
	}
	entry->next = offset + 1;
	return 0;
}

s64 kbr_keymap_find(const struct kbr_keymap *map, const u8 *key, u32 len)
{
	u64 hash[2];

	return kbr_keymap_slot(map, key, len, hash)->next - 1;
}
