// SPDX-License-Identifier: GPL-2.0-only
/* Compares decisions with those of Kafka's authorizer, which tests/compat/kafka/Acls.java writes to standard input. */
#include <linux/slab.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "codec/auth/acl.h"

#define FIELDS_MAX	8

static struct kbr_str str(const char *text, bool filter)
{
	return (struct kbr_str){ .at = text, .len = filter && !*text ? -1 : (s32)strlen(text) };
}

static struct kbr_acl acl(char *const *field, bool filter)
{
	return (struct kbr_acl){
		.permission = atoi(field[1]), .operation = atoi(field[2]), .resource = atoi(field[3]),
		.pattern = atoi(field[4]), .host = str(field[5], filter), .principal = str(field[6], filter),
		.name = str(field[7], filter),
	};
}

static void change(struct kbr_acl_table **table, const struct kbr_acl *add, const struct kbr_acl *remove)
{
	struct kbr_acl_table *new = add ? kbr_acl_table_add(*table, add, 1) :
					  kbr_acl_table_remove(*table, remove, 1);

	if (!new || (add && kbr_acl_check(add, false)) || (remove && kbr_acl_check(remove, true)))
		abort();
	kbr_acl_table_free(*table);
	*table = new;
}

int main(void)
{
	char line[1000], copy[1000], users[100] = "", *field[FIELDS_MAX], *rest;
	struct kbr_acl_policy policy = { .super_users = users };
	unsigned long number = 0, asked = 0, allowed = 0;
	struct kbr_acl_table *table = NULL;
	struct kbr_acl_query query;
	struct kbr_acl one;
	int got = 0, want = 0, n;

	while (fgets(line, sizeof(line), stdin)) {
		number++;
		line[strcspn(line, "\n")] = '\0';
		strcpy(copy, line);
		rest = copy;
		for (n = 0; n < FIELDS_MAX; n++)
			field[n] = rest ? strsep(&rest, "\t") : "";
		query = (struct kbr_acl_query){ .principal = field[1], .host = field[2], .operation = atoi(field[3]),
			.resource = atoi(field[4]), .name = str(field[5], false) };
		got = 0;
		want = 0;
		switch (line[0]) {
		case 'N':
			snprintf(users, sizeof(users), "%s", field[1]);
			policy.allow_unnamed = atoi(field[2]);
			kbr_acl_table_free(table);
			table = kbr_acl_table_add(NULL, NULL, 0);
			break;
		case 'A':
			one = acl(field, false);
			change(&table, &one, NULL);
			break;
		case 'R':
			one = acl(field, true);
			change(&table, NULL, &one);
			break;
		case 'L':
			got = table->count;
			want = atoi(field[1]);
			break;
		case 'Q':
			got = kbr_acl_table_allows(table, &policy, &query);
			want = atoi(field[6]);
			break;
		case 'T':
			got = kbr_acl_table_allows_some(table, &policy, &query);
			want = atoi(field[5]);
			break;
		default:
			want = -1;
		}
		if (got != want) {
			printf("line %lu: %d, but Kafka has %d: %s\n", number, got, want, line);
			break;
		}
		asked += line[0] == 'Q' || line[0] == 'T';
		allowed += want && (line[0] == 'Q' || line[0] == 'T');
	}
	kbr_acl_table_free(table);
	/* both answers must have been common, or nothing was compared */
	printf("%lu questions, %lu of them allowed\n", asked, allowed);
	return got != want || allowed < asked / 10 || allowed > asked / 10 * 9 || !asked;
}
