// SPDX-License-Identifier: GPL-2.0-only
/* Access control lists: super users, and their file. tests/compat/kafka compares decisions with Kafka's. */
#include <errno.h>
#include <linux/kernel.h>
#include <linux/slab.h>
#include <stdio.h>
#include <string.h>

#include "codec/auth/acl.h"
#include "tap.h"

static struct kbr_str str(const char *text)
{
	return (struct kbr_str){ .at = text, .len = text ? (s32)strlen(text) : -1 };
}

static struct kbr_acl acl(u8 permission, const char *principal, u8 operation, u8 resource, u8 pattern,
			  const char *name)
{
	return (struct kbr_acl){ .resource = resource, .pattern = pattern, .operation = operation,
		.permission = permission, .name = str(name), .principal = str(principal), .host = str("*") };
}

static void add(struct kbr_acl_table **table, const struct kbr_acl *acl)
{
	struct kbr_acl_table *new = kbr_acl_table_add(*table, acl, 1);

	kbr_acl_table_free(*table);
	*table = new;
}

static bool may(const struct kbr_acl_table *table, const struct kbr_acl_policy *policy, const char *principal,
		enum kbr_acl_operation operation, const char *name)
{
	const struct kbr_acl_query query = { principal, "10.0.0.1", operation, KBR_ACL_TOPIC, str(name) };

	return kbr_acl_table_allows(table, policy, &query);
}

static void test_policy(void)
{
	const struct kbr_acl other = acl(KBR_ACL_ALLOW, "User:b", KBR_ACL_READ, KBR_ACL_TOPIC, KBR_ACL_LITERAL, "t");
	struct kbr_acl_policy policy = { .super_users = " User:root; User:x y ;;" };
	struct kbr_acl_table *table = NULL;

	add(&table, &other);
	expect(may(table, &policy, "User:root", KBR_ACL_ALTER, "t"));
	expect(may(table, &policy, "User:x y", KBR_ACL_ALTER, "t"));
	expect(!may(table, &policy, "User:x", KBR_ACL_READ, "t"));
	expect(!may(table, &policy, "", KBR_ACL_READ, "t"));
	policy.allow_unnamed = true;
	expect(may(table, &policy, "User:a", KBR_ACL_READ, "u"));
	expect(!may(table, &policy, "User:a", KBR_ACL_READ, "t"));
	kbr_acl_table_free(table);
}

/* Several at once: new ones before, between and behind those that are there, and one that is there */
static void test_several(void)
{
	static const char *const old[] = { "b", "d", "f" }, *const new[] = { "a", "b", "c", "e", "g", "h" };
	struct kbr_acl acls[ARRAY_SIZE(new)], filters[2];
	struct kbr_acl_table *table = NULL, *more, *less;
	size_t i;

	for (i = 0; i < ARRAY_SIZE(old); i++) {
		acls[0] = acl(KBR_ACL_DENY, "User:a", KBR_ACL_READ, KBR_ACL_TOPIC, KBR_ACL_LITERAL, old[i]);
		add(&table, &acls[0]);
	}
	for (i = 0; i < ARRAY_SIZE(new); i++)
		acls[i] = acl(KBR_ACL_DENY, "User:a", KBR_ACL_READ, KBR_ACL_TOPIC, KBR_ACL_LITERAL, new[i]);
	more = kbr_acl_table_add(table, acls, ARRAY_SIZE(acls));
	expect_eq(more->count, 8);
	for (i = 0; i < more->count; i++)
		expect(more->acl[i].name.len == 1 && more->acl[i].name.at[0] == "abcdefgh"[i]);
	filters[0] = acls[0];
	filters[1] = acls[5];
	less = kbr_acl_table_remove(more, filters, 2);
	expect_eq(less->count, 6);
	for (i = 0; i < less->count; i++)
		expect(less->acl[i].name.at[0] == "bcdefg"[i]);
	kbr_acl_table_free(less);
	kbr_acl_table_free(more);
	kbr_acl_table_free(table);
}

/* Names of many lengths, and changes in any order: what is in the file is what was added. */
static void test_file(void)
{
	struct kbr_acl_table *table = NULL, *again;
	char name[40], *text;
	struct kbr_acl one;
	size_t len, i;
	int err;

	for (i = 0; i < 300; i++) {
		snprintf(name, sizeof(name), "%.*s%zu", (int)(i % 20), "abcdefghijklmnopqrst", i * 7919 % 250);
		one = acl(KBR_ACL_DENY + i % 2, i % 3 ? "User:a" : "User:b c", KBR_ACL_ALL + i % 11,
			  KBR_ACL_TOPIC + i % 2, KBR_ACL_LITERAL + i % 2, name);
		add(&table, &one);
		add(&table, &one);
	}
	expect_eq(table->count, 300);
	text = kbr_acl_table_print(table, &len);
	err = kbr_acl_table_parse(text, len, 300, &again);
	expect_eq(err, 0);
	expect_eq(again->count, table->count);
	expect_eq(again->lengths_count, table->lengths_count);
	for (i = 0; i < 300; i++)
		expect(kbr_acl_matches(&table->acl[i], &again->acl[i]));
	kbr_acl_table_free(again);
	expect_eq(kbr_acl_table_parse(text, len, 299, &again), -EBADMSG);
	for (i = 0; i < len; i++) {
		expect_eq(kbr_acl_table_parse(text, i, 300, &again), -EBADMSG);
		text[i] ^= 4;
		err = kbr_acl_table_parse(text, len, 300, &again);
		expect(err == -EBADMSG || (i < 2 && err == -EPROTONOSUPPORT));
		text[i] ^= 4;
	}
	kvfree(text);
	kbr_acl_table_free(table);
}

const struct tap_case acl_cases[] = {
	{ "ACLs: super users, and resources without ACLs", test_policy },
	{ "ACLs: several are added and removed at once", test_several },
	{ "ACLs: a file has all of them, or is refused", test_file },
	{ NULL, NULL }
};
