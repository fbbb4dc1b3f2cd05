// SPDX-License-Identifier: GPL-2.0-only
/* Hashes and MACs; see digest.h. */
#include <crypto/hash.h>
#include <linux/slab.h>

#include "base/digest.h"

int kbr_digest(const char *algorithm, const void *key, size_t key_len, const struct kvec *parts,
	       unsigned int count, u8 *digest)
{
	struct crypto_shash *hash = crypto_alloc_shash(algorithm, 0, 0);
	struct shash_desc *desc = NULL;
	unsigned int i;
	int err = 0;

	if (IS_ERR(hash))
		return PTR_ERR(hash);
	if (key)
		err = crypto_shash_setkey(hash, key, key_len);
	if (err)
		goto free;
	err = -ENOMEM;
	desc = kzalloc(sizeof(*desc) + crypto_shash_descsize(hash), GFP_KERNEL);
	if (!desc)
		goto free;
	desc->tfm = hash;
	err = crypto_shash_init(desc);
	for (i = 0; i < count && !err; i++)
		err = crypto_shash_update(desc, parts[i].iov_base, parts[i].iov_len);
	if (!err)
		err = crypto_shash_final(desc, digest);
free:
	kfree_sensitive(desc);
	crypto_free_shash(hash);
	return err;
}
