// SPDX-License-Identifier: GPL-2.0-or-later
/* A store that encrypts and authenticates the objects of another one, with libsodium. README.rst has the format. */
#include <errno.h>
#include <fcntl.h>
#include <nettle/base16.h>
#include <nettle/base64.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "backup/store/digest.h"
#include "backup/store/store.h"
#include "common/text.h"
#include "host/loader.h"
#include "kbroker.h"

#define KEY_LEN		32
#define TAG_LEN		16
#define FILE_BYTES_MAX	1024
#define HINT_KEY	"'head -c 32 /dev/urandom | base64' prints a new key"

/* Each encrypted object begins with this header. */
struct header {
	char magic[sizeof(KB_ENCRYPTED_MAGIC) - 1];
	uint8_t key_id[8];
	uint8_t nonce[24];
};

#define OVERHEAD	(sizeof(struct header) + TAG_LEN)

/* The calls have been the same since libsodium 1.0.12, so building needs no header of it. */
static struct sodium_calls {
	int (*init)(void);
	void (*random)(void *buf, size_t len);
	int (*derive)(uint8_t *subkey, size_t len, uint64_t id, const char context[8], const uint8_t *key);
	int (*hash)(uint8_t *out, size_t len, const uint8_t *in, unsigned long long in_len, const uint8_t *key,
		    size_t key_len);
	int (*encrypt)(uint8_t *out, unsigned long long *out_len, const uint8_t *in, unsigned long long in_len,
		       const uint8_t *ad, unsigned long long ad_len, const uint8_t *unused, const uint8_t *nonce,
		       const uint8_t *key);
	int (*decrypt)(uint8_t *out, unsigned long long *out_len, uint8_t *unused, const uint8_t *in,
		       unsigned long long in_len, const uint8_t *ad, unsigned long long ad_len, const uint8_t *nonce,
		       const uint8_t *key);
} sodium;

#define CALL(member, name) { name, offsetof(struct sodium_calls, member) }

static const struct kb_library_call calls[] = {
	CALL(init, "sodium_init"), CALL(random, "randombytes_buf"), CALL(derive, "crypto_kdf_derive_from_key"),
	CALL(hash, "crypto_generichash"), CALL(encrypt, "crypto_aead_xchacha20poly1305_ietf_encrypt"),
	CALL(decrypt, "crypto_aead_xchacha20poly1305_ietf_decrypt"), { 0 }
};

static const struct kb_library libsodium = {
	.files = { "libsodium.so.23", "libsodium.so.26" },
	.need = "encrypted backups need libsodium",
	.hint = "'apt install libsodium23' installs it",
	.calls = calls,
};

/**
 * struct crypt_store - the store
 * @store: its common part
 * @inner: where the encrypted objects are
 * @path: the key's file
 * @key: encrypts
 * @name_key: hides the checksums in the names of objects
 * @key_id: its first bytes tell a wrong key from damage
 */
struct crypt_store {
	struct kb_store store;
	struct kb_store *inner;
	const char *path;
	uint8_t key[KEY_LEN];
	uint8_t name_key[KEY_LEN];
	uint8_t key_id[16];
};

static bool begins(const char *key, const char *prefix)
{
	return !strncmp(key, prefix, strlen(prefix));
}

/* An object stays authentic when it is copied into the history. */
static const char *name_of(const char *key)
{
	return begins(key, KB_KEY_HISTORY) ? key + strlen(KB_KEY_HISTORY) : key;
}

/* Only the names of locks and marks count. */
static bool is_encrypted(const char *key)
{
	key = name_of(key);
	return begins(key, KB_KEY_MANIFESTS) || begins(key, KB_KEY_RECORDS) ||
	       begins(key, KB_KEY_STATE) || begins(key, KB_KEY_RESTORES) ||
	       begins(key, KB_KEY_TIER);
}

static int crypt_put(struct kb_store *store, const char *key, const void *data, size_t len)
{
	struct crypt_store *s = (struct crypt_store *)store;
	struct header *header;
	int err;

	if (!is_encrypted(key)) {
		err = s->inner->ops->put(s->inner, key, data, len);
		store->versioned = s->inner->versioned;
		return err;
	}
	header = kb_realloc(NULL, len + OVERHEAD);
	memcpy(header->magic, KB_ENCRYPTED_MAGIC, sizeof(header->magic));
	memcpy(header->key_id, s->key_id, sizeof(header->key_id));
	sodium.random(header->nonce, sizeof(header->nonce));
	sodium.encrypt((uint8_t *)(header + 1), NULL, data, len, (const uint8_t *)name_of(key),
		       strlen(name_of(key)), NULL, header->nonce, s->key);
	err = s->inner->ops->put(s->inner, key, header, len + OVERHEAD);
	free(header);
	return err;
}

/*
 * Only a manifest or an object of a tier can be under another key: the other objects are found
 * through one that was authentic.
 */
static int decrypt(struct crypt_store *s, const char *key, const struct header *header, size_t len, void *buf)
{
	bool marked = len >= OVERHEAD && !memcmp(header->magic, KB_ENCRYPTED_MAGIC, sizeof(header->magic));
	const char *place = s->store.location, *name = name_of(key);

	if (marked && !sodium.decrypt(buf, NULL, NULL, (const uint8_t *)(header + 1), len - sizeof(*header),
				      (const uint8_t *)name, strlen(name), header->nonce, s->key))
		return 0;
	if ((begins(key, KB_KEY_MANIFESTS) && len >= strlen(KB_MANIFEST_MAGIC) &&
	     begins((const char *)header, KB_MANIFEST_MAGIC)) ||
	    (begins(key, KB_KEY_TIER) && len && header->magic[0] == '{'))
		return kb_store_fail(-ENOKEY, "%s/%s is not encrypted, so it is refused with a key", place, key);
	if ((begins(key, KB_KEY_MANIFESTS) || begins(key, KB_KEY_TIER)) && marked &&
	    memcmp(header->key_id, s->key_id, sizeof(header->key_id)))
		return kb_store_fail(-EKEYREJECTED,
				     "the key in %s is wrong: %s/%s is encrypted with another one",
				     s->path, place, key);
	return kb_store_fail(-EBADMSG, "%s/%s is damaged, or somebody has changed it", place, key);
}

static int crypt_get(struct kb_store *store, const char *key, void *buf, size_t room, size_t *len)
{
	struct crypt_store *s = (struct crypt_store *)store;
	struct header *header;
	size_t whole = 0;
	int err;

	if (!is_encrypted(key))
		return s->inner->ops->get(s->inner, key, buf, room, len);
	header = kb_realloc(NULL, room + OVERHEAD);
	err = s->inner->ops->get(s->inner, key, header, room + OVERHEAD, &whole) ?: decrypt(s, key, header, whole, buf);
	*len = whole > OVERHEAD ? whole - OVERHEAD : 0;
	free(header);
	return err;
}

struct listing {
	kb_store_visit visit;
	void *arg;
};

static int visit_object(void *arg, const char *key, uint64_t size, struct kb_listed about)
{
	const struct listing *listing = arg;

	return listing->visit(listing->arg, key, is_encrypted(key) && size >= OVERHEAD ? size - OVERHEAD : size,
			      about);
}

static int crypt_list(struct kb_store *store, const char *prefix, kb_store_visit visit, void *arg)
{
	struct kb_store *inner = ((struct crypt_store *)store)->inner;

	return inner->ops->list(inner, prefix, visit_object, &(struct listing) { visit, arg });
}

static int crypt_remove(struct kb_store *store, const char *key)
{
	struct kb_store *inner = ((struct crypt_store *)store)->inner;

	return inner->ops->remove(inner, key);
}

static int crypt_copy(struct kb_store *store, const char *from, const char *to)
{
	struct kb_store *inner = ((struct crypt_store *)store)->inner;

	return inner->ops->copy(inner, from, to);
}

static void crypt_close(struct kb_store *store)
{
	struct crypt_store *s = (struct crypt_store *)store;

	s->inner->ops->close(s->inner);
	explicit_bzero(s, sizeof(*s));
	free(s);
}

static void crypt_blind(const struct kb_store *store, uint8_t *digest)
{
	uint8_t plain[KB_DIGEST_LEN];

	memcpy(plain, digest, sizeof(plain));
	sodium.hash(digest, KB_DIGEST_LEN, plain, sizeof(plain), ((const struct crypt_store *)store)->name_key,
		    KEY_LEN);
}

static const struct kb_store_ops crypt_ops = {
	.put = crypt_put,
	.get = crypt_get,
	.list = crypt_list,
	.remove = crypt_remove,
	.close = crypt_close,
	.blind = crypt_blind,
	.copy = crypt_copy,
};

/* @key has room for FILE_BYTES_MAX bytes. */
static bool parse_key(const char *text, uint8_t *key)
{
	struct base16_decode_ctx hex;
	struct base64_decode_ctx base64;
	size_t len;

	base16_decode_init(&hex);
	if (base16_decode_update(&hex, &len, key, strlen(text), text) && base16_decode_final(&hex) && len == KEY_LEN)
		return true;
	base64_decode_init(&base64);
	return base64_decode_update(&base64, &len, key, strlen(text), text) && len == KEY_LEN;
}

static int read_key(struct crypt_store *s)
{
	FILE *file = fopen(s->path, "re");
	uint8_t key[FILE_BYTES_MAX];
	char text[FILE_BYTES_MAX];
	struct stat st = { 0 };
	int err = errno;
	size_t len = 0;
	bool valid;

	if (file) {
		setbuf(file, NULL);
		len = fread(text, 1, sizeof(text) / 2, file);
		err = ferror(file) || fstat(fileno(file), &st) ? errno : 0;
		fclose(file);
	}
	if (err)
		return kb_fail(err, NULL, "cannot read the key in %s: %s", s->path, strerror(err));
	valid = parse_key(kt_text_trim(text, len, sizeof(text)), key);
	if (valid) {
		sodium.derive(s->key, sizeof(s->key), 1, "kbbackup", key);
		sodium.derive(s->name_key, sizeof(s->name_key), 2, "kbbackup", key);
		sodium.derive(s->key_id, sizeof(s->key_id), 3, "kbbackup", key);
	}
	explicit_bzero(text, sizeof(text));
	explicit_bzero(key, sizeof(key));
	if (!valid)
		return kb_fail(EINVAL, HINT_KEY, "%s has no key: that is 32 random bytes in base64 or hexadecimal",
			       s->path);
	if (S_ISREG(st.st_mode) && st.st_mode & 0004)
		kb_warn("every user of this machine can read the secret key in %s: change its mode with 'chmod 600'",
			s->path);
	return KB_OK;
}

int kb_store_open_encrypted(const char *location, bool create, const char *key_file, struct kb_store **store)
{
	struct crypt_store *s = kb_alloc(sizeof(*s));
	int ret = kb_library_load(&libsodium, &sodium);

	s->path = key_file;
	if (ret == KB_OK && sodium.init() < 0)
		ret = kb_fail(EIO, NULL, "cannot start libsodium");
	ret = ret ?: read_key(s) ?: kb_store_open_plain(location, create, &s->inner);
	if (ret != KB_OK) {
		explicit_bzero(s, sizeof(*s));
		free(s);
		return ret;
	}
	s->store.ops = &crypt_ops;
	s->store.location = s->inner->location;
	s->store.remote = s->inner->remote;
	s->store.expiry = s->inner->expiry;
	*store = &s->store;
	return KB_OK;
}
