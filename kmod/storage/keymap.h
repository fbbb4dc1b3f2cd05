/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * A fixed-size table that maps each key to its newest offset, for compaction. It stores a randomly keyed
 * 128-bit hash instead of the key, so that clients cannot construct colliding keys.
 */
#ifndef _KBR_STORAGE_KEYMAP_H
#define _KBR_STORAGE_KEYMAP_H

#include <linux/types.h>

struct kbr_keymap;

/* Bytes of memory for each key */
#define KBR_KEYMAP_ENTRY	24

/**
 * kbr_keymap_create() - an empty map
 * @keys: the desired capacity
 * @bytes_max: memory limit, which overrides @keys
 *
 * The capacity is smaller if memory is short.
 * Return: the map, or NULL if out of memory.
 */
struct kbr_keymap *kbr_keymap_create(u64 keys, u64 bytes_max);
void kbr_keymap_destroy(struct kbr_keymap *map);

/** kbr_keymap_put() - record @offset as the key's newest offset; returns -ENOSPC if the map is full */
int kbr_keymap_put(struct kbr_keymap *map, const u8 *key, u32 len, s64 offset);
/** kbr_keymap_find() - returns the key's newest offset, or -1 if the key is not in the map */
s64 kbr_keymap_find(const struct kbr_keymap *map, const u8 *key, u32 len);

#endif /* _KBR_STORAGE_KEYMAP_H */
