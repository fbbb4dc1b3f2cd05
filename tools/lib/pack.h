/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Compression for libkbroker, with levels and reusable contexts. The module uses codec/compress/pack.h instead. */
#ifndef _KB_LIB_PACK_H
#define _KB_LIB_PACK_H

#include <stddef.h>
#include <linux/types.h>

/* The state of one codec, kept from batch to batch */
struct kbl_packer;

/** kbl_packer_new() - create a compressor; 0, -EINVAL for an unknown codec or level; -ENOMEM */
int kbl_packer_new(struct kbl_packer **packer, int codec, int level);
void kbl_packer_free(struct kbl_packer *packer);

/** kbl_pack_bound() - maximum compressed size of @len bytes */
size_t kbl_pack_bound(const struct kbl_packer *packer, size_t len);

/**
 * kbl_pack() - compress @len bytes into @dst, of kbl_pack_bound(@len) bytes
 * Return: bytes written; -ENOMEM.
 */
ssize_t kbl_pack(struct kbl_packer *packer, const u8 *src, size_t len, u8 *dst);

#endif /* _KB_LIB_PACK_H */
