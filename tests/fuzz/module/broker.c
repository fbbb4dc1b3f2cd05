// SPDX-License-Identifier: GPL-2.0-only
/* The broker around the parsers; see broker.h. */
#include "broker.h"

#include "base/digest.h"
#include "codec/auth/acl.h"
#include "codec/auth/quota.h"

void fuzz_broker_init(struct kbr_broker *broker, const void *text, size_t len)
{
	*broker = (struct kbr_broker){ .name = "fuzz" };
	kbr_users_init(broker);
	kbr_mappings_init(broker);
	kbr_entries_init(broker);
	kbr_checkpoint_replace_private(broker->dir, "", text, len);
}

void fuzz_broker_free(struct kbr_broker *broker)
{
	kbr_entries_free(broker);
	kbr_mappings_free(broker);
	kbr_users_free(broker);
	free(broker->dir->text);
}

static bool same_password(struct kbr_broker *a, struct kbr_broker *b, const char *name, enum kbr_scram_kind kind)
{
	struct kbr_credential x, y;

	return !kbr_user_credential(a, name, kind, &x) && !kbr_user_credential(b, name, kind, &y) &&
	       x.iterations == y.iterations && x.salt_len == y.salt_len && !memcmp(x.salt, y.salt, x.salt_len) &&
	       !memcmp(x.stored_key, y.stored_key, kbr_scram_size(kind)) &&
	       !memcmp(x.server_key, y.server_key, kbr_scram_size(kind));
}

bool fuzz_same_users(struct kbr_broker *a, struct kbr_broker *b)
{
	struct kbr_user_info last = {}, info;
	unsigned int count = 0;

	for (; kbr_user_next(a, last.name, &info); last = info, count++)
		if (!same_password(a, b, info.name, KBR_SCRAM_SHA_256) ||
		    !same_password(a, b, info.name, KBR_SCRAM_SHA_512))
			return false;
	return count == a->users->count && count == b->users->count;
}

static bool same_ids(const struct cred *a, const struct cred *b)
{
	return a->fsuid == b->fsuid && a->fsgid == b->fsgid && a->group_info->ngroups == b->group_info->ngroups &&
	       !memcmp(a->group_info->gid, b->group_info->gid, a->group_info->ngroups * sizeof(kgid_t));
}

bool fuzz_same_mappings(struct kbr_broker *a, struct kbr_broker *b)
{
	char name[KBROKER_SUBJECT_MAX + 1] = "", other[KBROKER_SUBJECT_MAX + 1] = "";

	for (;;) {
		const struct cred *x = kbr_mapping_next(a, name), *y = kbr_mapping_next(b, other);
		bool same = x && y && !strcmp(name, other) && same_ids(x, y);

		if (x)
			put_cred(x);
		if (y)
			put_cred(y);
		if (!same)
			return !x && !y;
	}
}

struct kbr_entry fuzz_entry(const u8 *data, size_t size)
{
	struct kbr_entry entry = { .name = strndup((const char *)data, size) };
	size_t skip = strlen(entry.name) + 1;

	if (skip <= size)
		entry.value = strndup((const char *)data + skip, size - skip);
	return entry;
}

/* ---- the rest of the module ---- */

static char *copy_of(const void *text, size_t len)
{
	return memcpy(calloc(1, len + 1), text, len);
}

int kbr_checkpoint_read(struct kbr_dir *dir, const char *path, size_t max, char **buf, size_t *len)
{
	if (dir->len > max)
		return -EFBIG;
	*buf = copy_of(dir->text, dir->len);
	if (len)
		*len = dir->len;
	return 0;
}

int kbr_checkpoint_replace_private(struct kbr_dir *dir, const char *path, const void *buf, size_t len)
{
	free(dir->text);
	dir->text = copy_of(buf, len);
	dir->len = len;
	return 0;
}

void kbr_audit_note_entry(struct kbr_broker *broker, const char *resource, const char *name, const char *value,
			  bool deleted)
{
	assert(*name && (deleted || *value));
}

/* Only the salts of users that do not exist are made with it. */
int kbr_digest(const char *algorithm, const void *key, size_t key_len, const struct kvec *parts,
	       unsigned int count, u8 *digest)
{
	memcpy(digest, key, key_len);
	return 0;
}

int kbr_quota_set_entry(struct kbr_broker *broker, char *name, char *value)
{
	static struct kbr_quota_entity entity;
	struct kbr_quota_limits limits;

	return kbr_quota_parse_entity(name, &entity) ?: value ? kbr_quota_parse_limits(value, &limits) : 0;
}

int kbr_acl_set_entry(struct kbr_broker *broker, char *name, char *value)
{
	struct kbr_acl acl;

	return kbr_acl_parse(name, &acl) ? 0 : -EBADMSG;
}

int kbr_user_set_entry(struct kbr_broker *broker, char *name, char *value)
{
	struct kbr_user_change change;

	return kbr_user_parse_entry(name, value, &change) ?: kbr_user_take(broker, &change);
}
