// SPDX-License-Identifier: GPL-2.0-only
/*
 * ACLs, which a broker reads from its disk or gets from the cluster's controller. The first byte
 * selects one ACL, a file, or the lines of a file, which get the right head. What is accepted fits
 * the buffers of its users, and has the same meaning after it was written again.
 */
#include <stdio.h>
#include <string.h>
#include <linux/slab.h>

#include "codec/auth/acl.h"
#include "codec/crc32c.h"
#include "fuzz.h"

#define ACLS_MAX	1000

static void check_acl(const struct kbr_acl *acl)
{
	char line[KBR_ACL_LINE_MAX + 1], texts[KBR_ACL_TEXT_MAX];
	struct kbr_acl again, kept = *acl;

	FUZZ_HOLDS(!kbr_acl_check(acl, false) && kbr_acl_matches(&kbr_acl_any, acl));
	FUZZ_HOLDS(kbr_acl_keep(&kept, texts) <= sizeof(texts) && !kbr_acl_order(acl, &kept));
	kbr_acl_print(acl, line);
	FUZZ_HOLDS(!strchr(line, '\n') && kbr_acl_parse(line, &again) && !kbr_acl_order(acl, &again));
}

static void fuzz_one(const char *data, size_t size)
{
	char *text = strndup(data, size);
	struct kbr_acl acl;

	if (kbr_acl_parse(text, &acl))
		check_acl(&acl);
	free(text);
}

/* The table finds each of its denials. */
static void check_denial(const struct kbr_acl_table *table, const struct kbr_acl *acl)
{
	const struct kbr_acl_policy policy = { .super_users = "", .allow_unnamed = true };
	char *principal = strndup(acl->principal.at, acl->principal.len), *host = strndup(acl->host.at, acl->host.len);
	const struct kbr_acl_query query = {
		.principal = principal, .host = host, .resource = acl->resource, .name = acl->name, .granted = true,
		.operation = acl->operation == KBR_ACL_ALL ? KBR_ACL_READ : acl->operation,
	};

	FUZZ_HOLDS(!kbr_acl_table_allows(table, &policy, &query));
	free(principal);
	free(host);
}

static void fuzz_file(const char *text, size_t len)
{
	struct kbr_acl_table *table, *again;
	char *written;
	u32 i;

	if (kbr_acl_table_parse(text, len, ACLS_MAX, &table))
		return;
	written = kbr_acl_table_print(table, &len);
	FUZZ_HOLDS(!kbr_acl_table_parse(written, len, ACLS_MAX, &again) && again->count == table->count);
	for (i = 0; i < table->count; i++) {
		FUZZ_HOLDS(!kbr_acl_order(&table->acl[i], &again->acl[i]));
		check_acl(&table->acl[i]);
		if (table->acl[i].permission == KBR_ACL_DENY)
			check_denial(table, &table->acl[i]);
	}
	kvfree(written);
	kbr_acl_table_free(again);
	kbr_acl_table_free(table);
}

static void fuzz_lines(const char *lines, size_t size)
{
	unsigned int count = 0;
	char head[32], *text;
	size_t i, len;

	for (i = 0; i < size; i++)
		count += lines[i] == '\n';
	len = snprintf(head, sizeof(head), "1\n%u %x\n", count, kbr_crc32c(0, lines, size));
	text = malloc(len + size);
	memcpy(text, head, len);
	memcpy(text + len, lines, size);
	fuzz_file(text, len + size);
	free(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const char *text = (const char *)data + 1;

	if (!size)
		return 0;
	if (data[0] % 3 == 0)
		fuzz_one(text, size - 1);
	else if (data[0] % 3 == 1)
		fuzz_file(text, size - 1);
	else
		fuzz_lines(text, size - 1);
	return 0;
}
