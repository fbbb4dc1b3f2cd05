// SPDX-License-Identifier: GPL-2.0-only
/*
 * The users of a broker, in memory and in its directory; see user.h.
 *
 * The file has a line with its version, one with the key for decoys, and one for each
 * password. Each change writes a new file and renames it to this one. In a cluster, a
 * password is an entry of its metadata: "user SCRAM-SHA-256 alice" has the rest of the line.
 */
#include <linux/mm.h>
#include <linux/random.h>
#include <linux/slab.h>
#include <linux/string.h>

#include "auth/audit.h"
#include "auth/user.h"
#include "base/base64.h"
#include "base/digest.h"
#include "base/kunit.h"
#include "base/limits.h"
#include "broker/broker.h"
#include "broker/cluster.h"
#include "broker/entry.h"
#include "storage/checkpoint.h"

#define KBR_USERS_FILE		".users"
#define KBR_USERS_VERSION	"1"
/* Longest line without the name and its end: mechanism, iterations, salt, two keys, spaces */
#define KBR_USERS_LINE \
	(13 + 10 + KBR_BASE64_LEN(KBROKER_SALT_MAX) + 2 * KBR_BASE64_LEN(KBR_SCRAM_DIGEST_MAX) + 5)
#define KBR_USERS_BYTES_MAX \
	(64 + (size_t)KBR_USERS_MAX * KBR_SCRAM_KINDS * (KBR_USERS_LINE + KBR_USER_NAME_MAX + 1))

static_assert(KBR_SCRAM_DIGEST_MAX == KBROKER_DIGEST_MAX);
static_assert(KBR_USERS_LINE + KBR_USER_NAME_MAX + sizeof(KBR_USER_ENTRY) <= KBROKER_ENTRY_MAX);
static_assert(KBR_USER_NAME_MAX == KBROKER_USER_NAME_MAX);
static_assert(KBR_USER_NAME_MAX == KBR_SCRAM_USER_MAX);
static_assert(BIT(KBR_SCRAM_SHA_256) == KBROKER_SASL_MECHANISM_SCRAM_SHA_256);
static_assert(BIT(KBR_SCRAM_SHA_512) == KBROKER_SASL_MECHANISM_SCRAM_SHA_512);

/**
 * struct kbr_user - one user
 * @node: in kbr_users.names
 * @credentials: by mechanism
 * @name: its name
 */
struct kbr_user {
	struct rb_node node;
	struct kbr_credential credentials[KBR_SCRAM_KINDS];
	char name[];
};

const char *kbr_scram_kind_name(enum kbr_scram_kind kind)
{
	return kind == KBR_SCRAM_SHA_256 ? "SCRAM-SHA-256" : "SCRAM-SHA-512";
}
KBR_EXPORT_IF_KUNIT(kbr_scram_kind_name);

size_t kbr_scram_size(enum kbr_scram_kind kind)
{
	return kind == KBR_SCRAM_SHA_256 ? 32 : 64;
}
KBR_EXPORT_IF_KUNIT(kbr_scram_size);

/* ---- in memory ---- */

static struct kbr_user *kbr_user_alloc(const char *name)
{
	size_t size = strlen(name) + 1;
	struct kbr_user *user = kzalloc(struct_size(user, name, size), GFP_KERNEL_ACCOUNT);

	if (user)
		memcpy(user->name, name, size);
	return user;
}

static struct kbr_user *kbr_users_find(const struct kbr_users *users, const char *name)
{
	struct rb_node *node = users->names.rb_node;

	while (node) {
		struct kbr_user *user = rb_entry(node, struct kbr_user, node);
		int order = strcmp(name, user->name);

		if (!order)
			return user;
		node = order < 0 ? node->rb_left : node->rb_right;
	}
	return NULL;
}

/* Its name is free. */
static void kbr_users_insert(struct kbr_users *users, struct kbr_user *user)
{
	struct rb_node **link = &users->names.rb_node, *parent = NULL;

	while (*link) {
		parent = *link;
		link = strcmp(user->name, rb_entry(parent, struct kbr_user, node)->name) < 0 ?
			&parent->rb_left : &parent->rb_right;
	}
	rb_link_node(&user->node, parent, link);
	rb_insert_color(&user->node, &users->names);
	WRITE_ONCE(users->count, users->count + 1);
}

static void kbr_users_note_iterations(struct kbr_users *users, const struct kbr_user *user)
{
	unsigned int kind;

	for (kind = 0; kind < KBR_SCRAM_KINDS; kind++)
		users->iterations_max[kind] = max(users->iterations_max[kind],
						  user->credentials[kind].iterations);
}

/* A password with @gone iterations was replaced or deleted: it may have been the slowest one. */
static void kbr_users_lower_iterations(struct kbr_users *users, enum kbr_scram_kind kind, u32 gone)
{
	struct rb_node *node;
	u32 most = 0;

	if (gone != users->iterations_max[kind] || gone <= KBROKER_ITERATIONS_MIN)
		return;
	for (node = rb_first(&users->names); node && most < gone; node = rb_next(node))
		most = max(most, rb_entry(node, struct kbr_user, node)->credentials[kind].iterations);
	users->iterations_max[kind] = most;
}

void kbr_users_init(struct kbr_broker *broker)
{
	init_rwsem(&broker->users->lock);
	broker->users->names = RB_ROOT;
	get_random_bytes(broker->users->decoy_key, sizeof(broker->users->decoy_key));
}

void kbr_users_free(struct kbr_broker *broker)
{
	struct kbr_user *user, *next;

	rbtree_postorder_for_each_entry_safe(user, next, &broker->users->names, node)
		kfree_sensitive(user);
	memzero_explicit(broker->users->decoy_key, sizeof(broker->users->decoy_key));
}

static void kbr_user_describe(const struct kbr_user *user, struct kbr_user_info *info)
{
	unsigned int kind;

	strscpy(info->name, user->name, sizeof(info->name));
	for (kind = 0; kind < KBR_SCRAM_KINDS; kind++)
		info->iterations[kind] = user->credentials[kind].iterations;
}

bool kbr_user_next(struct kbr_broker *broker, const char *name, struct kbr_user_info *info)
{
	struct kbr_users *users = broker->users;
	struct kbr_user *next = NULL;
	struct rb_node *node;

	down_read(&users->lock);
	for (node = users->names.rb_node; node;) {
		struct kbr_user *user = rb_entry(node, struct kbr_user, node);

		if (strcmp(name, user->name) < 0) {
			next = user;
			node = node->rb_left;
		} else {
			node = node->rb_right;
		}
	}
	if (next)
		kbr_user_describe(next, info);
	up_read(&users->lock);
	return next;
}
KBR_EXPORT_IF_KUNIT(kbr_user_next);

bool kbr_user_find(struct kbr_broker *broker, const char *name, struct kbr_user_info *info)
{
	struct kbr_users *users = broker->users;
	struct kbr_user *user;

	down_read(&users->lock);
	user = kbr_users_find(users, name);
	if (user)
		kbr_user_describe(user, info);
	up_read(&users->lock);
	return user;
}
KBR_EXPORT_IF_KUNIT(kbr_user_find);

/* Random bytes that are always the same for @name, with every broker of a cluster */
static int kbr_users_decoy(struct kbr_broker *broker, const char *name, enum kbr_scram_kind kind,
			   u8 random[32])
{
	struct kvec parts[] = {
		{ .iov_base = "salt", .iov_len = 4 },
		{ .iov_base = (void *)kbr_scram_kind_name(kind), .iov_len = 13 },
		{ .iov_base = (void *)name, .iov_len = strlen(name) },
	};
	const struct kbr_users *users = broker->users;

	static_assert(KBR_CLUSTER_MAC_SIZE == 32);
	if (kbr_cluster_is_member(broker))
		return kbr_cluster_prove(broker, parts, ARRAY_SIZE(parts), random);
	return kbr_digest("hmac(sha256)", users->decoy_key, sizeof(users->decoy_key), parts + 1,
			  ARRAY_SIZE(parts) - 1, random);
}

int kbr_user_credential(struct kbr_broker *broker, const char *name, enum kbr_scram_kind kind,
			struct kbr_credential *credential)
{
	struct kbr_users *users = broker->users;
	char salt[KBR_SCRAM_SALT_LEN + 1];
	const struct kbr_user *user;
	u8 random[32];
	int err;

	memset(credential, 0, sizeof(*credential));
	/* Made for all, or the time would tell who exists. */
	err = kbr_users_decoy(broker, name, kind, random);
	if (err)
		return err;
	credential->iterations = KBROKER_ITERATIONS_MIN;
	credential->salt_len = kbr_scram_salt(random, salt);
	memcpy(credential->salt, salt, credential->salt_len);
	get_random_bytes(credential->stored_key, sizeof(credential->stored_key));
	get_random_bytes(credential->server_key, sizeof(credential->server_key));
	down_read(&users->lock);
	user = kbr_users_find(users, name);
	if (user && user->credentials[kind].iterations)
		*credential = user->credentials[kind];
	up_read(&users->lock);
	return 0;
}
KBR_EXPORT_IF_KUNIT(kbr_user_credential);

u32 kbr_users_iterations_max(struct kbr_broker *broker, enum kbr_scram_kind kind)
{
	u32 iterations;

	down_read(&broker->users->lock);
	iterations = broker->users->iterations_max[kind];
	up_read(&broker->users->lock);
	return max_t(u32, iterations, KBROKER_ITERATIONS_MIN);
}

/* ---- as text ---- */

/* Write "ITERATIONS SALT KEY KEY" at @text; what follows it */
static char *kbr_credential_print(const struct kbr_credential *credential, enum kbr_scram_kind kind,
				  char *text)
{
	text += sprintf(text, "%u ", credential->iterations);
	kbr_base64_print(credential->salt, credential->salt_len, text);
	text += strlen(text);
	*text++ = ' ';
	kbr_base64_print(credential->stored_key, kbr_scram_size(kind), text);
	text += strlen(text);
	*text++ = ' ';
	kbr_base64_print(credential->server_key, kbr_scram_size(kind), text);
	return text + strlen(text);
}

/* Write the passwords of @user at @text; what follows them */
static char *kbr_user_print(const struct kbr_user *user, char *text)
{
	unsigned int kind;

	for (kind = 0; kind < KBR_SCRAM_KINDS; kind++) {
		const struct kbr_credential *credential = &user->credentials[kind];

		if (!credential->iterations)
			continue;
		text += sprintf(text, "%s ", kbr_scram_kind_name(kind));
		text = kbr_credential_print(credential, kind, text);
		text += sprintf(text, " %s\n", user->name);
	}
	return text;
}

/* Write all users, with @fresh (may be NULL) in the place of the one that is called @name. */
static int kbr_users_save(struct kbr_broker *broker, const char *name, const struct kbr_user *fresh)
{
	struct kbr_users *users = broker->users;
	size_t size = 64 + KBR_BASE64_LEN(sizeof(users->decoy_key));
	struct rb_node *node;
	char *text, *at;
	int err;

	for (node = rb_first(&users->names); node; node = rb_next(node))
		size += KBR_SCRAM_KINDS *
			(KBR_USERS_LINE + strlen(rb_entry(node, struct kbr_user, node)->name) + 2);
	size += KBR_SCRAM_KINDS * (KBR_USERS_LINE + strlen(name) + 2);
	text = kvmalloc(size, GFP_KERNEL);
	if (!text)
		return -ENOMEM;
	at = text + sprintf(text, KBR_USERS_VERSION "\ndecoy ");
	kbr_base64_print(users->decoy_key, sizeof(users->decoy_key), at);
	at += strlen(at);
	*at++ = '\n';
	for (node = rb_first(&users->names); node; node = rb_next(node)) {
		const struct kbr_user *user = rb_entry(node, struct kbr_user, node);

		if (strcmp(user->name, name))
			at = kbr_user_print(user, at);
	}
	if (fresh)
		at = kbr_user_print(fresh, at);
	err = kbr_checkpoint_replace_private(broker->dir, KBR_USERS_FILE, text, at - text);
	kvfree_sensitive(text, size);
	return err;
}

/* Bytes in base64, whose number the text tells; -EBADMSG: none, or more than @max */
static int kbr_users_get_bytes(char **line, u8 *data, size_t max)
{
	const char *text = strsep(line, " ");
	size_t len = text ? strlen(text) * 6 / 8 : 0;

	if (!len || len > max || !kbr_base64_parse(text, data, len))
		return -EBADMSG;
	return len;
}

static int kbr_users_parse_credential(char **line, enum kbr_scram_kind kind,
				      struct kbr_credential *credential)
{
	const char *iterations = strsep(line, " ");
	int len;

	if (!iterations || kstrtou32(iterations, 10, &credential->iterations) ||
	    !credential->iterations)
		return -EBADMSG;
	len = kbr_users_get_bytes(line, credential->salt, sizeof(credential->salt));
	if (len < 0)
		return len;
	credential->salt_len = len;
	if (kbr_users_get_bytes(line, credential->stored_key, kbr_scram_size(kind)) !=
	    kbr_scram_size(kind) ||
	    kbr_users_get_bytes(line, credential->server_key, kbr_scram_size(kind)) !=
	    kbr_scram_size(kind))
		return -EBADMSG;
	return 0;
}

/* The mechanism that is called @word, or KBR_SCRAM_KINDS */
static unsigned int kbr_scram_kind_parse(const char *word)
{
	unsigned int kind;

	for (kind = 0; kind < KBR_SCRAM_KINDS && strcmp(word, kbr_scram_kind_name(kind)); kind++)
		;
	return kind;
}

/* A password; @line is not NULL */
static int kbr_users_parse_line(struct kbr_users *users, char *line)
{
	unsigned int kind = kbr_scram_kind_parse(strsep(&line, " "));
	struct kbr_credential credential = {};
	struct kbr_user *user;
	int err;

	if (kind == KBR_SCRAM_KINDS)
		return -EBADMSG;
	err = kbr_users_parse_credential(&line, kind, &credential);
	if (err)
		return err;
	/* what is left is the name, which may have spaces */
	if (!line || !kbr_scram_is_name(line, strlen(line)))
		return -EBADMSG;
	user = kbr_users_find(users, line);
	if (!user) {
		if (users->count >= KBR_USERS_MAX)
			return -EBADMSG;
		user = kbr_user_alloc(line);
		if (!user)
			return -ENOMEM;
		kbr_users_insert(users, user);
	}
	user->credentials[kind] = credential;
	kbr_users_note_iterations(users, user);
	memzero_explicit(&credential, sizeof(credential));
	return 0;
}

/* ---- the file ---- */

static int kbr_users_parse(struct kbr_users *users, char *text, struct kbr_refusal *why)
{
	char *version = strsep(&text, "\n"), *line = strsep(&text, "\n");
	unsigned int number = 2;
	int err = 0;

	if (strcmp(version, KBR_USERS_VERSION))
		return kbr_refuse(why, -EPROTONOSUPPORT, 0,
				  KBR_USERS_FILE " has version \"%.20s\", but this module only supports version "
				  KBR_USERS_VERSION, version);
	if (!line || strncmp(line, "decoy ", 6) ||
	    !kbr_base64_parse(line + 6, users->decoy_key, sizeof(users->decoy_key)))
		err = -EBADMSG;
	while (!err && (line = strsep(&text, "\n"))) {
		number++;
		if (*line)
			err = kbr_users_parse_line(users, line);
		/* Without its end, a line was cut, and the name would be another one. */
		if (!err && *line && !text)
			err = -EBADMSG;
		cond_resched();
	}
	if (err == -EBADMSG)
		return kbr_refuse(why, err, 0, "line %u of " KBR_USERS_FILE
				  " is malformed; delete the line, or restore the file", number);
	return err;
}

int kbr_users_load(struct kbr_broker *broker, struct kbr_refusal *why)
{
	size_t len;
	char *text;
	int err;

	/* A member may still have the file, if it was standalone once. */
	if (kbr_cluster_is_member(broker))
		return 0;
	err = kbr_checkpoint_read(broker->dir, KBR_USERS_FILE, KBR_USERS_BYTES_MAX, &text, &len);
	if (err == -ENOENT)
		return 0;
	if (err)
		return kbr_refuse(why, err, 0, "cannot read " KBR_USERS_FILE);
	/* A zero would hide the users behind it. */
	if (memchr(text, 0, len)) {
		err = kbr_refuse(why, -EBADMSG, 0, KBR_USERS_FILE " is damaged: it has a zero byte");
	} else {
		down_write(&broker->users->lock);
		err = kbr_users_parse(broker->users, text, why);
		up_write(&broker->users->lock);
	}
	kvfree_sensitive(text, len);
	return err;
}

/* ---- changes ---- */

/* What @old (may be NULL) is once @change is made; NULL: no password is left, or -ENOMEM in *@err */
static struct kbr_user *kbr_user_merge(const struct kbr_user *old,
				       const struct kbr_user_change *change, int *err)
{
	struct kbr_user *fresh = kbr_user_alloc(change->name);
	bool any = false;
	unsigned int kind;

	*err = fresh ? 0 : -ENOMEM;
	if (!fresh)
		return NULL;
	for (kind = 0; kind < KBR_SCRAM_KINDS; kind++) {
		if (change->put & BIT(kind))
			fresh->credentials[kind] = change->credentials[kind];
		else if (old && !(change->del & BIT(kind)))
			fresh->credentials[kind] = old->credentials[kind];
		any |= fresh->credentials[kind].iterations;
	}
	if (any)
		return fresh;
	kfree(fresh);
	return NULL;
}

static int kbr_user_check_credentials(const struct kbr_user_change *change,
				      struct kbr_refusal *why)
{
	unsigned int kind;

	for (kind = 0; kind < KBR_SCRAM_KINDS; kind++) {
		u32 iterations = change->credentials[kind].iterations;

		if (!(change->put & BIT(kind)))
			continue;
		if (iterations < KBROKER_ITERATIONS_MIN || iterations > KBROKER_ITERATIONS_MAX)
			return kbr_refuse(why, -EINVAL, 0,
					  "a password must be hashed with %d to %d iterations, not %u",
					  KBROKER_ITERATIONS_MIN, KBROKER_ITERATIONS_MAX, iterations);
		if (!change->credentials[kind].salt_len)
			return kbr_refuse(why, -EINVAL, 0, "a password needs a salt");
	}
	return 0;
}

int kbr_user_check(struct kbr_broker *broker, const struct kbr_user_change *change,
		   struct kbr_refusal *why)
{
	struct kbr_user_info info;
	bool there = kbr_user_find(broker, change->name, &info);
	u8 has = 0;
	unsigned int kind;

	if (!kbr_scram_is_name(change->name, strlen(change->name)))
		return kbr_refuse(why, -EINVAL, 0,
				  "a user's name must have 1 to %d bytes, and no control characters",
				  KBR_USER_NAME_MAX);
	for (kind = 0; there && kind < KBR_SCRAM_KINDS; kind++)
		has |= info.iterations[kind] ? BIT(kind) : 0;
	if (change->del && !(change->del & has))
		return there ? kbr_refuse(why, -ENOENT, 0, "user %.80s has no such password", change->name) :
			       kbr_refuse(why, -ENOENT, 0, "user %.80s does not exist", change->name);
	if (!there && READ_ONCE(broker->users->count) >= KBR_USERS_MAX)
		return kbr_refuse(why, -E2BIG, 0, "a broker can have at most %d users", KBR_USERS_MAX);
	return kbr_user_check_credentials(change, why);
}
KBR_EXPORT_IF_KUNIT(kbr_user_check);

/* Note the passwords in which @old and @fresh differ; either may be NULL. */
static void kbr_users_audit(struct kbr_broker *broker, const struct kbr_user *old, const struct kbr_user *fresh)
{
	unsigned int kind;
	bool had, has;

	for (kind = 0; kind < KBR_SCRAM_KINDS; kind++) {
		had = old && old->credentials[kind].iterations;
		has = fresh && fresh->credentials[kind].iterations;
		if (had != has || (has && memcmp(old->credentials[kind].stored_key,
						 fresh->credentials[kind].stored_key, kbr_scram_size(kind))))
			kbr_audit_note_entry(broker, "user", has ? fresh->name : old->name,
					     kbr_scram_kind_name(kind), !has);
	}
}

/* @fresh, or none, in the place of @old, or of none */
static void kbr_users_replace(struct kbr_broker *broker, struct kbr_user *old, struct kbr_user *fresh)
{
	struct kbr_users *users = broker->users;
	unsigned int kind;

	kbr_users_audit(broker, old, fresh);
	down_write(&users->lock);
	if (old) {
		rb_erase(&old->node, &users->names);
		WRITE_ONCE(users->count, users->count - 1);
	}
	if (fresh) {
		kbr_users_insert(users, fresh);
		kbr_users_note_iterations(users, fresh);
	}
	for (kind = 0; old && kind < KBR_SCRAM_KINDS; kind++)
		kbr_users_lower_iterations(users, kind, old->credentials[kind].iterations);
	up_write(&users->lock);
	kfree_sensitive(old);
}

int kbr_user_apply(struct kbr_broker *broker, const struct kbr_user_change *change,
		   struct kbr_refusal *why)
{
	struct kbr_users *users = broker->users;
	struct kbr_user *old = kbr_users_find(users, change->name), *fresh;
	int err;

	fresh = kbr_user_merge(old, change, &err);
	if (err)
		return err;
	err = kbr_users_save(broker, change->name, fresh);
	if (err) {
		kfree_sensitive(fresh);
		return kbr_refuse(why, err, 0, "cannot write " KBR_USERS_FILE);
	}
	kbr_users_replace(broker, old, fresh);
	return 0;
}
KBR_EXPORT_IF_KUNIT(kbr_user_apply);

/* ---- in a cluster ---- */

static int kbr_user_add_entry(struct kbr_entry_list *list, const struct kbr_user_change *change,
			      enum kbr_scram_kind kind)
{
	char name[sizeof(KBR_USER_ENTRY) + 14 + KBR_USER_NAME_MAX + 1], *value = NULL;
	int err;

	if (change->put & BIT(kind)) {
		value = kmalloc(KBR_USERS_LINE, GFP_KERNEL);
		if (!value)
			return -ENOMEM;
		kbr_credential_print(&change->credentials[kind], kind, value);
	}
	snprintf(name, sizeof(name), KBR_USER_ENTRY " %s %s", kbr_scram_kind_name(kind), change->name);
	err = kbr_entry_list_add(list, name, value);
	kfree_sensitive(value);
	return err;
}

int kbr_user_add_entries(const struct kbr_user_change *change, struct kbr_entry_list *list)
{
	unsigned int kind;
	int err = 0;

	/* Also a password that this broker does not know: others may. */
	for (kind = 0; !err && kind < KBR_SCRAM_KINDS; kind++)
		if ((change->put | change->del) & BIT(kind))
			err = kbr_user_add_entry(list, change, kind);
	return err;
}
KBR_EXPORT_IF_KUNIT(kbr_user_add_entries);

int kbr_user_parse_entry(char *name, char *value, struct kbr_user_change *change)
{
	unsigned int kind = kbr_scram_kind_parse(strsep(&name, " "));

	memset(change, 0, sizeof(*change));
	if (kind == KBR_SCRAM_KINDS || !name || !kbr_scram_is_name(name, strlen(name)))
		return -EBADMSG;
	strscpy(change->name, name, sizeof(change->name));
	if (!value) {
		change->del = BIT(kind);
		return 0;
	}
	change->put = BIT(kind);
	return kbr_users_parse_credential(&value, kind, &change->credentials[kind]) ?:
	       value ? -EBADMSG : 0;
}
KBR_EXPORT_IF_KUNIT(kbr_user_parse_entry);

int kbr_user_take(struct kbr_broker *broker, const struct kbr_user_change *change)
{
	struct kbr_users *users = broker->users;
	struct kbr_user *old = kbr_users_find(users, change->name), *fresh;
	int err;

	fresh = kbr_user_merge(old, change, &err);
	if (!err)
		kbr_users_replace(broker, old, fresh);
	return err;
}
KBR_EXPORT_IF_KUNIT(kbr_user_take);
